// The waits of an application as bars, with a row for each region.

import { element, styled } from "#page/dom.js";

/**
 * @typedef {object} Wait
 * @property {string} region
 * @property {number} began_ms
 * @property {number} ended_ms
 * @property {boolean} unresolved
 * @property {string[]} lines
 * @typedef {{ from_ms: number, to_ms: number }} Span
 */

/**
 * @param {{ regions: string[], waits?: Wait[] }} cluster
 * @param {{ shows: (span: Span) => boolean, place: (span: Span) => object }} axis
 */
export function waitRows({ regions, waits = [] }, axis) {
  return regions.flatMap((region) => {
    const items = waits
      .filter((it) => it.region === region)
      .map((it) => ({ ...it, from_ms: it.began_ms, to_ms: it.ended_ms, words: () => it.lines }))
      .filter((it) => axis.shows(it));
    const bars = items.map((it) =>
      styled(element("i", { class: it.unresolved ? "unresolved" : "" }), axis.place(it)),
    );
    const label = [element("span", { class: "region" }, region), element("span", {}, "waits")];
    return items.length ? [{ kind: "wait-bars", label, drawing: element("div", {}, bars), items }] : [];
  });
}
