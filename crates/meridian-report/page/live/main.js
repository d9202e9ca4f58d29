// Draws the present with as little script as it takes: first the map, then one key. Everything that
// can be pressed, and the past, are loaded after that.

import { shownKey } from "../cluster_state.js";
import { element, held, show } from "../dom.js";
import { beside, keyView } from "../key_view.js";
import { parsed } from "../look.js";
import { regionMap } from "../map.js";
import { tellTimeOfDay } from "../words.js";
import { headline } from "./headline.js";
import { presentOf } from "./present.js";

async function draw(known) {
  const look = parsed(location.hash.slice(1));
  const key = shownKey(known, look);
  const map = regionMap({ hasTable: false });
  tellTimeOfDay(known.beganMs);
  map.draw(known, known.toMs, { key });
  const table = element("section", { class: "key" });
  document.body.append(
    element("header", {}, headline(known, { look }, known.toMs, true)),
    element("main", { "aria-busy": "true" }, beside(map.element, table)),
  );
  await painted();
  show(table, keyView(known, key, known.toMs));
  // The browser tells the benchmark when this is on the screen.
  table.firstChild.setAttribute("elementtiming", "key");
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

function loadTheRest() {
  const script = element("script", { src: "/console/start.js" });
  script.addEventListener("error", () => {
    const words = "The rest of this page did not arrive. Load it again when the cluster runs.";
    document.body.prepend(element("p", { class: "bad", role: "alert" }, words));
  });
  document.head.append(script);
}

/** What the first picture shows, if there is one. */
export const first = presentOf(held());

if (first) draw(first).then(loadTheRest);
else loadTheRest();
