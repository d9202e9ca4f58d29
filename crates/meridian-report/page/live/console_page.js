// What the page of a running cluster shows: everything that the events have told, at the moment that
// somebody looks at.

import { keysByChange, learn, nothing } from "../cluster_state.js";
import { element, show } from "../dom.js";
import { eventList } from "../event_list.js";
import { finder } from "../find.js";
import { keyView } from "../key_view.js";
import { looking } from "../look.js";
import { shortcuts } from "../shortcuts.js";
import { timeline } from "../timeline.js";
import { tellTimeOfDay } from "../words.js";
import { acting } from "./acting.js";
import { gallery } from "./gallery.js";
import { headline, verdict } from "./headline.js";
import { keyActions } from "./key_actions.js";
import { liveMap } from "./map.js";
import { recording } from "./recording.js";

/** The newest part of the time, which is shown until somebody asks for another. */
const LENGTH_MS = 120_000;
/** How often the picture moves on while nothing happens. */
const STEP_MS = 1000;

/**
 * Functions that take events and the state of the connection. The page is shown once the events have
 * told everything until now.
 */
export function consolePage(api) {
  const known = nothing();
  const look = looking(() => drawSoon());
  look.length ??= LENGTH_MS;
  const now = () => look.set({ at: undefined, other: undefined, to: undefined });

  const status = element("p", { class: "status", role: "status" });
  const act = acting(status);
  const top = element("header", {});
  const map = liveMap({ api, act, changed: () => drawSoon() });
  const key = element("section", { class: "key" });
  const actions = keyActions({ api, look, act, tell: (words) => show(status, words) });
  const record = recording();
  const time = timeline(look, { isLive: true });
  const events = eventList(look, { endpoint: location.origin });
  const finding = finder(look);
  const find = () => finding.open(known, look.at ?? known.toMs);

  /** The time of the cluster is the page's own, less this. */
  let ahead;
  let isConnected = false;
  let isDue = false;
  /** Nobody could click something that goes away in between. */
  let isPressed = false;

  function drawSoon() {
    if (isDue) return;
    isDue = true;
    requestAnimationFrame(() => {
      isDue = false;
      if (ahead !== undefined && !isPressed) draw();
    });
  }

  function released() {
    isPressed = false;
    drawSoon();
  }

  addEventListener("pointerdown", (event) => (isPressed = event.button === 0), true);
  // The click comes after this.
  for (const end of ["pointerup", "pointercancel", "contextmenu"])
    addEventListener(end, () => setTimeout(released));

  function draw() {
    if (isConnected) known.toMs = Math.max(known.toMs, performance.now() - ahead);
    const ms = look.at ?? known.toMs;
    const chosen = known.keys.get(look.key) ?? keysByChange(known)[0];
    show(top, headline(known, { look, now }, ms, isConnected));
    if (chosen) show(key, keyView(known, chosen, ms, find));
    else show(key, element("p", { class: "soft" }, "There are no keys yet."));
    map.draw(known, ms, { key: chosen, now: look.at === undefined });
    actions.draw(known, chosen);
    // The first picture is of the present. What led to it comes with the next frame.
    if (!top.isConnected) return drawSoon();
    time.draw(known, chosen);
    record.draw(known);
    events.draw(known);
  }

  setInterval(() => document.hidden || drawSoon(), STEP_MS);
  const elements = [
    top,
    element(
      "main",
      {},
      element(
        "div",
        { class: "now" },
        element("section", { class: "map" }, map.element),
        element("div", {}, key, actions.element),
      ),
      element("section", {}, time.element, record.element, events.element),
      element("section", { class: "rest" }, gallery(api, act)),
      status,
    ),
    finding.element,
    shortcuts({ "/": { words: "find a key", run: find }, ...time.shortcuts }, now),
  ];
  return {
    take(events) {
      const isBeginning = ahead === undefined;
      for (const { data } of events) {
        learn(known, data);
        if (data.type === "begin") {
          tellTimeOfDay(data.began_ms);
          ahead = undefined;
        } else if (data.type === "now" || ahead !== undefined) {
          ahead = Math.min(ahead ?? Infinity, performance.now() - data.at_ms);
        }
      }
      actions.hear(known);
      if (!isBeginning) return drawSoon();
      if (ahead === undefined) return;
      draw();
      if (!top.isConnected) document.body.replaceChildren(...elements);
    },
    connected(is) {
      isConnected = is;
      if (!is && !top.isConnected) {
        document.body.replaceChildren(element("h1", {}, verdict(known, 0, is).words));
      }
      drawSoon();
    },
  };
}
