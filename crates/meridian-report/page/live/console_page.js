// What the page of a running cluster shows: everything that the events have told, at the moment that
// somebody looks at.

import { beside, board, card } from "../board.js";
import { learn, nothing, shownKey } from "../cluster_state.js";
import { element, nextFrame, styled, update } from "../dom.js";
import { eventList } from "../event_list.js";
import { finder } from "../find.js";
import { keyView } from "../key_view.js";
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
export async function consolePage(api, present, signal) {
  let known;
  /** What the events have told since `begin`, as long as they have not come to `now`. */
  let coming;
  let isHeld = false;
  const look = looking(() => {
    if (known) holdHeight(look.at !== undefined);
    drawSoon();
  });
  look.length ??= LENGTH_MS;
  const now = () => look.set(NOW);

  const drawSoon = inFrames(drawing, () => !known || isPressed || signal.aborted);

  // Code that runs for the first time is slow, so the parts are made in several frames.
  await nextFrame();
  const { status, tell, act } = acting();
  const replays = gallery(api, act, (key) => look.set({ ...NOW, key }));
  await nextFrame();
  const top = element("header", { class: "bar" });
  const map = liveMap({ api, act, changed: () => drawSoon() });
  const key = element("div", { class: "key" });
  const actions = keyActions({ api, look, act, tell });
  const moment = beside(map.element, card("", key, actions.element));
  await nextFrame();
  const record = recording();
  const time = timeline(look, { isLive: true, title: "Timeline", withoutCalls: invitation() });
  const events = eventList(look, { endpoint: location.origin, recording: record });
  const finding = finder(look);
  const find = () => known && finding.open(known, look.at ?? known.toMs);
  const keyboard = shortcuts(
    { "/": { words: "find a key", run: find }, ...events.shortcuts, ...time.shortcuts },
    now,
  );
  const presses = { now, help: () => keyboard.showModal(), show: (key) => look.set({ key }) };

  /** The time of the cluster is the page's own, less this. */
  let ahead;
  let isConnected = true;
  /** The first picture stays until there is as much to take its place. */
  let isShown = false;
  /** Nobody could click something that goes away in between. */
  let isPressed = false;

  function* drawing() {
    const cluster = known;
    look.countFrom(cluster.beganMs);
    const nowMs = Math.floor(performance.now() - ahead);
    if (isConnected) cluster.toMs = Math.max(cluster.toMs, nowMs);
    const ms = look.at ?? cluster.toMs;
    const chosen = shownKey(cluster, look);
    const leaderless = look.at === undefined ? map.leaderless() : [];
    update(top, headline(cluster, ms, { look, shown: chosen, leaderless, isConnected }, presses));
    yield "key";
    const isUnknown = look.key && chosen && chosen.key !== look.key;
    update(
      key,
      keyView(cluster, chosen, ms, { find, other: look.other }),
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
    replays.load();
  }

  /** An earlier moment has no buttons, and the timeline below them must stay under the hand. */
  function holdHeight(is) {
    if (is === isHeld) return;
    styled(moment, { "--held": `${is ? moment.getBoundingClientRect().height : 0}px` });
    isHeld = is;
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
      board([moment, time.element], events.element),
      replays.element,
      status,
    ),
    finding.element,
    keyboard,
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

function invitation() {
  const variable = element("code", {}, `export AWS_ENDPOINT_URL_KMS=${location.origin}`);
  return [
    "The calls of your application appear here, once it is pointed at this cluster:",
    variable,
  ];
}
