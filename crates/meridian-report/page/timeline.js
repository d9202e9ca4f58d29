// Everything over time: faults, calls, and the life of the chosen key. A click goes to a moment.

import { callRows } from "./calls.js";
import { button, element } from "./dom.js";
import { faultRows } from "./faults.js";
import { LEGEND, lifeRows } from "./keys.js";
import { picture } from "./picture.js";
import { axis } from "./time.js";
import { duration, moment } from "./words.js";

/** The shortest part of the time that can be shown. */
const LENGTH_MIN_MS = 100;

/** A timeline. `draw(cluster, life)` shows it. */
export function timeline(look, { isLive }) {
  let cluster;
  let key;
  const zoom = (by, around) => {
    const { fromMs, toMs } = shownTime(cluster, look);
    const length = Math.max(LENGTH_MIN_MS, (toMs - fromMs) * by);
    const whole = cluster.toMs - cluster.fromMs;
    const middle =
      around ?? look.at ?? (look.to === undefined && isLive ? toMs : (fromMs + toMs) / 2);
    const end = Math.min(cluster.toMs, toMs - (toMs - middle) * (1 - by));
    const follows = isLive && look.to === undefined && look.at === undefined;
    if (length >= whole && !isLive) look.set({ to: undefined, length: undefined });
    else look.set({ length: Math.min(length, whole), to: follows ? undefined : end });
  };
  const choose = (ms, compares) => {
    const { toMs } = shownTime(cluster, look);
    if (compares && look.at !== undefined) look.set({ other: ms });
    else look.set({ key, at: ms, other: undefined, to: look.to ?? (isLive ? toMs : undefined) });
  };
  const drawn = picture("Faults, calls and the life of a key over time", { choose, zoom });
  const legend = element("p", { class: "legend" });
  const tools = element(
    "div",
    { class: "tools" },
    button("−", () => zoom(2), { "aria-label": "Show more time", "title": "Show more time (−)" }),
    button("+", () => zoom(0.5), { "aria-label": "Show less time", "title": "Show less time (+)" }),
  );
  return {
    element: element("div", { class: "timeline" }, tools, drawn.element, legend, drawn.asTable),
    shortcuts: {
      "+": { words: "show less time", run: () => zoom(0.5) },
      "-": { words: "show more time", run: () => zoom(2) },
    },
    draw(known, life, marks = []) {
      cluster = known;
      key = life?.key;
      const time = axis(...Object.values(shownTime(cluster, look)));
      const calls = callRows(cluster, time);
      const lives = life ? lifeRows(cluster, life, time) : [];
      drawn.draw(time, [...faultRows(cluster, time), ...calls, ...lives], {
        marks: [...marks, ...chosen(look)],
        end: calls.length ? "answered" : "",
      });
      legend.replaceChildren(...(calls.length ? samples() : []), ...(lives.length ? [LEGEND] : []));
    },
  };
}

/** The part of the time that is shown. */
export function shownTime(cluster, { to, length }) {
  const toMs = to ?? cluster.toMs;
  return { fromMs: Math.max(cluster.fromMs, toMs - (length ?? Infinity)), toMs };
}

function chosen({ at, other }) {
  if (at === undefined) return [];
  const apart = other === undefined ? "" : `, ${duration(Math.abs(Math.round(other - at)))} apart`;
  return [
    { ms: at, words: moment(Math.round(at)), kind: "chosen" },
    ...(other === undefined
      ? []
      : [{ ms: other, words: moment(Math.round(other)) + apart, kind: "chosen" }]),
  ];
}

function samples() {
  const kinds = { answered: "answered", refused: "refused", unknown: "without an answer" };
  return Object.entries(kinds).map(([kind, words]) =>
    element("span", {}, element("i", { class: `sample ${kind}` }), words),
  );
}
