// Draws the document that the page holds.

import { held } from "./dom.js";
import { sections } from "./sections.js";

const report = held();
document.title = `${report.name} · Meridian`;
document.body.append(...sections(report));
