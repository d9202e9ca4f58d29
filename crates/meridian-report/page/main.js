// Draws the document that the page holds.

import { held } from "./dom.js";
import { sections } from "./sections.js";
import { unpack } from "./unpack.js";

unpack(held()).then((report) => {
  document.title = `${report.name} · Meridian`;
  document.body.append(...sections(report));
});
