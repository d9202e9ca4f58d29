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
  // The first of these frames paints the map.
  await frame().then(frame);
  show(table, keyView(known, key, known.toMs));
  // The browser tells the benchmark when this is on the screen.
  table.firstChild.setAttribute("elementtiming", "key");
  await frame();
}

const frame = () => new Promise(requestAnimationFrame);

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
