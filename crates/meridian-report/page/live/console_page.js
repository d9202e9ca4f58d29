// What the page of a running cluster shows: everything that the events have told, at the moment that
// somebody looks at.

import { learn, nothing, shownKey } from "../cluster_state.js";
import { element, show, update } from "../dom.js";
import { eventList } from "../event_list.js";
import { finder } from "../find.js";
import { beside, keyView } from "../key_view.js";
import { looking, NOW } from "../look.js";
import { shortcuts } from "../shortcuts.js";
import { timeline } from "../timeline.js";
import { tellTimeOfDay } from "../words.js";
import { acting } from "./acting.js";
import { inFrames } from "./frames.js";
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
 * Functions that take events and the state of the connection. Until the events have told everything
 * until now, the page shows the `present`, if that is known. `signal` ends all drawing.
 */
export function consolePage(api, present, signal) {
  let known;
  /** What the events have told since `begin`, as long as they have not come to `now`. */
  let coming;
  const look = looking(() => drawSoon());
  look.length ??= LENGTH_MS;
  const now = () => look.set(NOW);

  const { status, tell, act } = acting();
  const replays = gallery(api, act, (key) => look.set({ ...NOW, key }));
  const top = element("header", {});
  const map = liveMap({ api, act, changed: () => drawSoon() });
  const key = element("section", { class: "key" });
  const actions = keyActions({ api, look, act, tell });
  const record = recording();
  const time = timeline(look, { isLive: true });
  const events = eventList(look, { endpoint: location.origin });
  const past = element("section", {}, element("p", { class: "soft" }, "Reading the past …"));
  const finding = finder(look);
  const find = () => known && finding.open(known, look.at ?? known.toMs);

  /** The time of the cluster is the page's own, less this. */
  let ahead;
  let isConnected = true;
  /** The first picture stays until there is as much to take its place. */
  let isShown = false;
  /** Nobody could click something that goes away in between. */
  let isPressed = false;

  const drawSoon = inFrames(drawing, () => !known || isPressed || signal.aborted);

  function* drawing() {
    const cluster = known;
    look.countFrom(cluster.beganMs);
    const nowMs = Math.floor(performance.now() - ahead);
    if (isConnected) cluster.toMs = Math.max(cluster.toMs, nowMs);
    const ms = look.at ?? cluster.toMs;
    const chosen = shownKey(cluster, look);
    const leaderless = look.at === undefined ? map.leaderless() : [];
    update(top, headline(cluster, { look, now, leaderless }, ms, isConnected));
    yield "key";
    const isUnknown = look.key && chosen && chosen.key !== look.key;
    update(
      key,
      keyView(cluster, chosen, ms, find),
      isUnknown &&
        element("p", { class: "soft" }, "The cluster does not know the key in this address."),
    );
    yield "actions";
    actions.draw(cluster, chosen);
    yield "map";
    map.draw(cluster, ms, { key: chosen, now: look.at === undefined });
    if (!isShown) {
      yield "page";
      document.body.replaceChildren(...elements);
      isShown = true;
    }
    if (cluster === present) return;
    yield* time.drawing(cluster, chosen);
    yield "events";
    events.draw(cluster);
    yield "record";
    record.draw(cluster);
    if (!time.element.isConnected) show(past, time.element, events.element, record.element);
  }

  function released() {
    isPressed = false;
    drawSoon();
  }

  const pressed = ({ button, target }) => (isPressed = button === 0 && !target.closest(".picture"));
  addEventListener("pointerdown", pressed, true);
  // The click comes after this.
  for (const end of ["pointerup", "pointercancel", "contextmenu"])
    addEventListener(end, () => setTimeout(released));

  setInterval(() => document.hidden || drawSoon(), STEP_MS);
  const elements = [
    top,
    element(
      "main",
      {},
      replays.playing,
      beside(map.element, element("div", {}, key, actions.element)),
      past,
      element("section", { class: "rest" }, replays.element),
      status,
    ),
    element(
      "footer",
      {},
      "The dots in a region are its nodes; the large one leads. ",
      element("kbd", {}, "?"),
      " lists what the keyboard does.",
    ),
    finding.element,
    shortcuts({ "/": { words: "find a key", run: find }, ...time.shortcuts }, now),
  ];

  /** It is this late in the cluster, at least. */
  const hearTime = (ms) => (ahead = Math.min(ahead, performance.now() - ms));

  function turnTo(cluster) {
    if (cluster.beganMs !== known?.beganMs) ahead = Infinity;
    known = cluster;
    known.checksSignatures = api.isSignedIn;
    hearTime(known.toMs);
    tellTimeOfDay(known.beganMs);
    drawSoon();
  }

  if (present) turnTo(present);
  return {
    take(events) {
      for (const { data } of events) {
        if (data.type === "begin") coming = nothing();
        learn(coming ?? known, data);
        if (data.type === "now") {
          turnTo(coming);
          coming = undefined;
        } else if (!coming) hearTime(data.at_ms);
      }
      if (coming) return;
      actions.hear(known);
      drawSoon();
    },
    connected(is) {
      isConnected = is;
      if (!is && !known) {
        document.body.replaceChildren(element("h1", {}, verdict(known, 0, is).words));
      }
      drawSoon();
    },
  };
}
