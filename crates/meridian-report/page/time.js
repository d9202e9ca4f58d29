// An axis of time: where a moment is, and which ones are written at it.

import { mark, roundMoment } from "#page/words.js";

const STEPS_MS = [
  1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 3e4, 6e4, 12e4, 3e5, 6e5, 12e5, 18e5,
  36e5,
  // Skipped time can make a history years long.
  ...[2, 6, 12].map((hours) => hours * 36e5),
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000].map((days) => days * 864e5),
];
const TICKS_MAX = 9;

/** From moments to shares of the axis, and back. */
export function axis(fromMs, toMs) {
  const length = Math.max(toMs - fromMs, 1);
  const share = (ms) => Math.min(1, Math.max(0, (ms - fromMs) / length));
  return {
    fromMs,
    toMs,
    share,
    /** Where a span is, for the style sheet. */
    place: (it) => ({ "--at": share(it.from_ms), "--length": share(it.to_ms) - share(it.from_ms) }),
    moment: (share) => fromMs + share * length,
    /** Does any of this show? */
    shows: (span) => span.from_ms <= toMs && span.to_ms >= fromMs,
  };
}

/** The shortest round time that divides an axis into fewer parts than this. */
export function step({ fromMs, toMs }, partsMax) {
  return STEPS_MS.find((it) => (toMs - fromMs) / it < partsMax) ?? toMs - fromMs;
}

/** The shortest round time that is about as long as this one, or longer. */
export function roundLength(ms) {
  return STEPS_MS.find((it) => it >= ms * 0.9) ?? ms;
}

/** Round moments of an axis with their words. */
export function ticks(axis) {
  const apart = step(axis, TICKS_MAX);
  const found = [];
  for (let ms = roundMoment(axis.fromMs, apart); ms <= axis.toMs; ms += apart) {
    found.push({ ms, words: mark(ms, apart) });
  }
  return found;
}

/** In a list that is in order of time, the place of the first item after a moment. */
export function firstAfter(list, ms) {
  let from = 0;
  let to = list.length;
  if (to === 0 || list[to - 1].at_ms <= ms) return to;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (list[middle].at_ms > ms) to = middle;
    else from = middle + 1;
  }
  return from;
}

/** Adds an item to such a list. Each process of a cluster tells its own past, one after the other. */
export function insert(list, item) {
  list.splice(firstAfter(list, item.at_ms), 0, item);
}
