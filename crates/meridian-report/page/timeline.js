// Everything over time: faults, calls, and the life of the chosen key. A click goes to a moment.

import { fitted } from "#page/activity.js";
import { card, heading } from "#page/board.js";
import { callRows } from "#page/call_rows.js";
import { button, element, update } from "#page/dom.js";
import { faultRows } from "#page/faults.js";
import { lifeRows } from "#page/keys.js";
import { lanesOf } from "#page/lanes.js";
import { picture } from "#page/picture.js";
import { panned, shownTime, zoomed } from "#page/shown_time.js";
import { axis } from "#page/time.js";
import { waitRows } from "#page/wait_rows.js";
import { duration, moment } from "#page/words.js";

const CALLS_LEGEND = { answered: "succeeded", refused: "failed", unknown: "no response" };

/**
 * A timeline. `drawing(cluster, life)` is a generator that shows it part by part. `withoutCalls`
 * stands below it as long as the cluster has had none.
 */
export function timeline(look, { isLive, title, withoutCalls, controls }) {
  let cluster;
  let key;
  /** What the rows show: they stay while only the moment moves. */
  let shown;
  const end = () => fitted(cluster, look).to ?? cluster.toMs;
  // While somebody looks at a moment, time does not carry it out of the picture.
  const go = ({ length, to }, how) =>
    look.set({ length, to: to ?? (isLive && look.at !== undefined ? cluster.toMs : to) }, how);
  const zoom = (by, around, how) => {
    const newest = isLive && look.to === undefined ? end() : undefined;
    go(zoomed(cluster, fitted(cluster, look), by, around ?? look.at ?? newest), how);
  };
  const pan = (share, how) => go(panned(cluster, fitted(cluster, look), share), how);
  const choose = (ms, compares, how) => {
    const to = look.to ?? (isLive ? end() : undefined);
    const isSecond = compares && look.at !== undefined;
    look.set(isSecond ? { other: ms } : { key, at: ms, other: undefined, to }, how);
  };
  const drawn = picture("Faults, requests and key states over time", { choose, zoom, pan });
  const legend = element("p", { class: "legend" }, "Loading history…");
  const tool = (sign, words, run) => ({ sign, words, run: () => cluster && run() });
  const shortcuts = {
    ",": tool("‹", "Move back in time", () => pan(-0.5)),
    "-": tool("−", "Zoom out", () => zoom(2)),
    "+": tool("+", "Zoom in", () => zoom(0.5)),
    ".": tool("›", "Move forward in time", () => pan(0.5)),
  };
  const buttons = Object.entries(shortcuts).map(([key, { sign, words, run }]) =>
    button(sign, run, { "class": "small", "aria-label": words, "title": `${words} (${key})` }),
  );
  const length = element("small", { class: "soft" });
  const empty = element("p", { class: "empty soft", hidden: true }, withoutCalls);

  function* drawingRows(time, life) {
    // Events arrive between the parts, and move the newest moment on.
    const isIdle = look.to === undefined && time.toMs < cluster.toMs;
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
    const rows = [...faultRows(cluster, time), ...calls, ...waitRows(cluster, time), ...lives];
    drawn.draw(time, rows, calls.length ? "success" : "");
    const idle = isIdle ? `idle since ${moment(Math.round(time.toMs)).slice(0, 8)} · ` : "";
    update(length, idle + duration(Math.round((time.toMs - time.fromMs) / 100) * 100));
    const outcomes = Object.entries(CALLS_LEGEND).filter(([kind]) =>
      lanes.lanes.some((it) => it.sum[kind]),
    );
    update(legend, samples([...outcomes, ...lives.flatMap((it) => it.legend)]));
    empty.hidden = !withoutCalls || cluster.calls.size > 0;
  }

  return {
    element: card(
      "timeline",
      heading(title, length, buttons, controls),
      drawn.element,
      empty,
      element("div", { class: "below" }, legend, drawn.asTable),
    ),
    shortcuts,
    *drawing(known, life, marks = []) {
      if (known !== cluster) shown = undefined;
      cluster = known;
      key = life?.key;
      const { fromMs, toMs } = shownTime(cluster, fitted(cluster, look));
      const looks = [fromMs, toMs, toMs < cluster.toMs, key, cluster.learned].join();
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

/** One entry for each meaning, with a sample of each colour in which it is drawn. */
function samples(entries) {
  const kinds = new Map(entries.map(([, words]) => [words, new Set()]));
  for (const [kind, words] of entries) kinds.get(words).add(kind);
  const sample = (kind) => element("i", { class: `sample ${kind}` });
  return [...kinds].map(([words, all]) => element("span", {}, [...all].map(sample), words));
}
