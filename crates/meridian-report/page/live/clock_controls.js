// Shows the emulated clock when it is ahead, and skips a duration that the user enters.

import { element, update } from "#page/dom.js";
import { countdown } from "#page/words.js";
import { localTime } from "#page/live/facts.js";

/** @import { EmulatedClock } from "#page/live/emulated_clock.js" */

/** @type {Record<string, number>} */
const UNITS_MS = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };
const PART = /(\d+(?:\.\d+)?)\s*(ms|min|[smhd])/g;
const EXPECTED = "Enter a duration such as 500ms, 90s, 1h 30m or 7d.";

/**
 * The milliseconds of a text such as `1h 30m`, if it is a positive duration.
 * @param {string} text
 */
export function parseDuration(text) {
  if (text.replaceAll(PART, "").trim()) return undefined;
  const parts = [...text.matchAll(PART)].map(([, number, unit]) => Number(number) * UNITS_MS[unit]);
  const ms = Math.round(parts.reduce((sum, it) => sum + it, 0));
  return ms > 0 && Number.isSafeInteger(ms) ? ms : undefined;
}

/**
 * The clock that is furthest ahead, if one is. `clock advance` can move a single region.
 * @param {EmulatedClock} clock
 */
export function furthestAhead(clock) {
  const all = [...clock.offsets()].sort((one, other) => other[1] - one[1]);
  if (!all.length || all[0][1] <= 0) return undefined;
  const [region, ms] = all[0];
  const where = all.every((it) => it[1] === ms) ? "" : ` in ${region}`;
  return { words: `${countdown(ms)} ahead${where}`, where, dateMs: clock.dateMs(region) };
}

/** @param {EmulatedClock} clock */
export function clockControls(clock) {
  const date = element("small", { class: "soft" });
  const input = element("input", { "value": "1m", "title": EXPECTED, "aria-label": "Time to skip" });
  const form = element("form", {}, input, element("button", { class: "small" }, "Skip time"));
  input.addEventListener("input", () =>
    input.setCustomValidity(parseDuration(input.value) ? "" : EXPECTED),
  );
  form.addEventListener("submit", (/** @type {Event} */ event) => {
    event.preventDefault();
    clock.skip(parseDuration(input.value) ?? 0);
  });
  return {
    element: element("div", { class: "skip-time" }, date, form),
    /** @param {{ isNow: boolean, canSkip: boolean }} state */
    draw({ isNow, canSkip }) {
      const ahead = furthestAhead(clock);
      const words = ahead?.dateMs && `Emulated time${ahead.where}: ${localTime(ahead.dateMs).slice(0, 19)}`;
      update(date, words);
      // Both keep their space, so that the timeline does not move under the pointer.
      date.inert = !isNow;
      form.inert = !canSkip;
    },
  };
}
