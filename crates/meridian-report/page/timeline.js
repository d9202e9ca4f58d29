// Everything over time: faults, calls, and the life of the chosen key. A click goes to a moment.

import { card, heading } from "./board.js";
import { callRows } from "./call_rows.js";
import { button, element, update } from "./dom.js";
import { faultRows } from "./faults.js";
import { lifeRows } from "./keys.js";
import { lanesOf } from "./lanes.js";
import { picture } from "./picture.js";
import { panned, shownTime, zoomed } from "./shown_time.js";
import { axis } from "./time.js";
import { duration, moment } from "./words.js";

const CALLS_LEGEND = { answered: "answered", refused: "refused", unknown: "without an answer" };
const LIFE_LEGEND = {
  primary: "primary",
  unusable: "cannot be used",
  pending: "has the next material",
  late: "the others wait for it",
};

/**
 * A timeline. `drawing(cluster, life)` is a generator that shows it part by part. `withoutCalls`
 * stands below it as long as the cluster has had none.
 */
export function timeline(look, { isLive, title, withoutCalls }) {
  let cluster;
  let key;
  /** What the rows show: they stay while only the moment moves. */
  let shown;
  // While somebody looks at a moment, time does not carry it out of the picture.
  const go = ({ length, to }, how) =>
    look.set({ length, to: to ?? (isLive && look.at !== undefined ? cluster.toMs : to) }, how);
  const zoom = (by, around, how) => {
    const newest = isLive && look.to === undefined ? cluster.toMs : undefined;
    go(zoomed(cluster, look, by, around ?? look.at ?? newest), how);
  };
  const pan = (share, how) => go(panned(cluster, look, share), how);
  const choose = (ms, compares, how) => {
    const to = look.to ?? (isLive ? cluster.toMs : undefined);
    const isSecond = compares && look.at !== undefined;
    look.set(isSecond ? { other: ms } : { key, at: ms, other: undefined, to }, how);
  };
  const drawn = picture("Faults, calls and the life of a key over time", { choose, zoom, pan });
  const legend = element("p", { class: "legend" }, "Reading the past …");
  const tool = (sign, words, run) => ({ sign, words, run: () => cluster && run() });
  const shortcuts = {
    ",": tool("‹", "show earlier time", () => pan(-0.5)),
    "-": tool("−", "show more time", () => zoom(2)),
    "+": tool("+", "show less time", () => zoom(0.5)),
    ".": tool("›", "show later time", () => pan(0.5)),
  };
  const buttons = Object.entries(shortcuts).map(([key, { sign, words, run }]) =>
    button(sign, run, { "class": "small", "aria-label": words, "title": `${words} (${key})` }),
  );
  const length = element("small", { class: "soft" });
  const empty = element("p", { class: "empty soft", hidden: true }, withoutCalls);

  function* drawingRows(time, life) {
    yield "lanes";
    const lanes = lanesOf(cluster, time);
    yield "calls";
    const calls = callRows(lanes, time, cluster.refusals);
    yield "life";
    const lives = [];
    for (const make of life ? lifeRows(cluster, life, time) : []) {
      yield "region";
      lives.push(make());
    }
    yield "picture";
    const rows = [...faultRows(cluster, time), ...calls, ...lives];
    drawn.draw(time, rows, calls.length ? "answered" : "");
    update(length, duration(Math.round((time.toMs - time.fromMs) / 100) * 100));
    update(legend, samples({ ...(calls[0] && CALLS_LEGEND), ...(lives[0] && LIFE_LEGEND) }));
    empty.hidden = !withoutCalls || cluster.calls.size > 0;
  }

  return {
    element: card(
      "timeline",
      heading(title, length, buttons),
      drawn.element,
      empty,
      element("div", { class: "below" }, legend, drawn.asTable),
    ),
    shortcuts,
    *drawing(known, life, marks = []) {
      if (known !== cluster) shown = undefined;
      cluster = known;
      key = life?.key;
      const { fromMs, toMs } = shownTime(cluster, look);
      const looks = [fromMs, toMs, key, cluster.learned].join();
      if (looks !== shown) yield* drawingRows(axis(fromMs, toMs), life);
      shown = looks;
      drawn.mark([...marks, ...chosen(look)]);
    },
  };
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

function samples(kinds) {
  return Object.entries(kinds).map(([kind, words]) =>
    element("span", {}, element("i", { class: `sample ${kind}` }), words),
  );
}
