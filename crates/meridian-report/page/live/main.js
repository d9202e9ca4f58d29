// Draws the first picture with as little script as it takes. Everything that can be pressed, and the
// past, are loaded once it is on the screen.

import { shownKey } from "../cluster_state.js";
import { element } from "../dom.js";
import { beside, keyView } from "../key_view.js";
import { parsed } from "../look.js";
import { regionMap } from "../map.js";
import { tellTimeOfDay } from "../words.js";
import { headline } from "./headline.js";
import { NOW, presentOf } from "./present.js";

function firstPicture(known) {
  const look = parsed(location.hash.slice(1));
  const key = shownKey(known, look);
  const map = regionMap({ hasTable: false });
  tellTimeOfDay(known.beganMs);
  map.draw(known, known.toMs, { key });
  const table = element("section", { class: "key" }, keyView(known, key, known.toMs));
  return [
    element("header", {}, headline(known, { look }, known.toMs, true)),
    element("main", { "aria-busy": "true" }, beside(map.element, table)),
  ];
}

/** Not every browser tells when it has painted, and a tab in the background does not paint. */
const PAINTED_WITHIN_MS = 150;

function painted() {
  return new Promise((resolve) => {
    const heard = (entries) => entries.getEntriesByName("first-contentful-paint")[0] && resolve();
    new PerformanceObserver(heard).observe({ type: "paint", buffered: true });
    setTimeout(resolve, PAINTED_WITHIN_MS);
  });
}

async function main() {
  // The document has asked for this already.
  const present = await presentOf(fetch(NOW));
  if (present) {
    document.body.replaceChildren(...firstPicture(present));
    await painted();
  }
  const style = element("link", { rel: "stylesheet", href: "/console/live/live.css" });
  const styled = new Promise((resolve) => style.addEventListener("load", resolve));
  document.head.append(style);
  const [{ start }] = await Promise.all([import("./start.js"), styled]);
  start(present);
}

main();
