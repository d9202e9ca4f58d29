// The waits of a key that time ends, each with a countdown and a button that skips it.

import { keyAt } from "#page/cluster_state.js";
import { button, element, show, update } from "#page/dom.js";
import { countdown } from "#page/words.js";

/**
 * @import { EmulatedClock } from "#page/live/emulated_clock.js"
 * @import { KeyLife } from "#page/live/types.js"
 * @typedef {{ name: string, region: string, endsMs: number }} Wait `endsMs` is by the region's clock.
 */

/**
 * @param {string[]} regions
 * @param {({ snapshot: { rotation_ends?: number, creating_until?: number } } | undefined)[]} spans
 * @returns {Wait[]}
 */
export function waitsOf(regions, spans) {
  return regions.flatMap((region, at) => {
    const { rotation_ends, creating_until } = spans[at]?.snapshot ?? {};
    const ends = { Rotation: rotation_ends, [`Replica creation in ${region}`]: creating_until };
    return Object.entries(ends).flatMap(([name, endsMs]) => (endsMs ? { name, region, endsMs } : []));
  });
}

/** @param {EmulatedClock} clock */
export function keyWaits(clock) {
  const lines = element("ul", { class: "waits" });
  let shown = "";

  /** @param {Wait} wait */
  const leftMs = ({ region, endsMs }) => endsMs - (clock.dateMs(region) ?? Infinity);

  /** @param {Wait} wait */
  function skipButton(wait) {
    const label = `Skip the wait: ${wait.name}`;
    const attributes = { "id": label, "class": "small", "aria-label": label };
    return button("Skip", () => clock.skip(leftMs(wait)), attributes);
  }

  return {
    element: lines,
    /**
     * @param {{ regions: string[], toMs: number }} cluster
     * @param {KeyLife | undefined} life
     * @param {{ isNow: boolean, canSkip: boolean }} state
     */
    draw({ regions, toMs }, life, { isNow, canSkip }) {
      const all = life && isNow ? waitsOf(regions, keyAt(life, toMs)) : [];
      // What is overdue waits for something else, which the key's status names.
      const waits = all.filter((it) => leftMs(it) > 0);
      const looks = JSON.stringify([waits, canSkip]);
      if (looks !== shown) {
        shown = looks;
        const items = waits.map((it) => element("li", {}, element("span"), canSkip && skipButton(it)));
        show(lines, items);
      }
      for (const [at, it] of waits.entries()) {
        update(lines.children[at].firstChild, `${it.name}: ${countdown(leftMs(it))} left`);
      }
    },
  };
}
