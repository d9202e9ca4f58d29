// Draws the present with as little script as it takes: first the map, then one key. Everything that
// can be pressed, and the past, are loaded after that.

import { beside, board, card, heading } from "../board.js";
import { shownKey } from "../cluster_state.js";
import { element, held, nextFrame, show } from "../dom.js";
import { keyView } from "../key_view.js";
import { parsed } from "../look.js";
import { regionMap } from "../map.js";
import { tellTimeOfDay } from "../words.js";
import { headline } from "./headline.js";
import { presentOf } from "./present.js";

/** How long the table waits for the map at most. */
const PAINTED_MS = 150;

async function draw(known) {
  const look = parsed(location.hash.slice(1));
  const key = shownKey(known, look);
  const map = regionMap({ hasTable: false });
  tellTimeOfDay(known.beganMs);
  map.draw(known, known.toMs, { key });
  const table = element("div", { class: "key" });
  const regions = card("map", heading("Regions"), map.element);
  document.body.append(
    element("header", { class: "bar" }, headline(known, known.toMs, { look, shown: key })),
    element("main", { "aria-busy": "true" }, board(beside(regions, card("", table)))),
  );
  await painted();
  show(table, keyView(known, key, known.toMs));
  // The browser tells the benchmark when this is on the screen.
  table.querySelector("h2").setAttribute("elementtiming", "key");
  await nextFrame();
}

/** Until then the browser needs its processors for the map. It may not tell of a hidden tab. */
function painted() {
  return new Promise((resolve) => {
    new PerformanceObserver(resolve).observe({ type: "paint", buffered: true });
    setTimeout(resolve, PAINTED_MS);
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
