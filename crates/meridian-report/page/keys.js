// The life of a key: what it was in each region, from when to when.

import { element, styled } from "./dom.js";
import { materialName } from "./material.js";
import { duration, moment, short } from "./words.js";

export const LEGEND =
  "M1 is the first key material of a key. A line on top marks the primary region. " +
  "A hatched key cannot be used.";

/** Bars in a row, at most. */
const BARS_MAX = 800;
/** A bar with a smaller share of the axis has no room for words. */
const WORDS_MIN = 0.03;

/** The words on a span, the most important ones first. What is usual is not said. */
export function spanLabels(key, span) {
  const materials = [span.current, span.rotating_to].filter(Boolean);
  return [
    materials.map((id) => materialName(key, id)).join(" → "),
    span.state !== "Enabled" && span.state,
    span.primary && "primary",
  ].filter(Boolean);
}

/** All about a span. */
export function spanWords(key, region, span) {
  const material = (id) => `${materialName(key, id)} (${short(id)})`;
  return [
    `${region}: ${span.state}${span.primary ? ", primary" : ""}`,
    `${moment(span.from_ms)}, for ${duration(span.to_ms - span.from_ms)}`,
    span.current ? `Encrypts under ${material(span.current)}` : "Has no material that encrypts",
    span.rotating_to && `A rotation to ${material(span.rotating_to)} is under way`,
  ].filter(Boolean);
}

/** Spans in a row that look the same are one. The last one ends with what is known. */
export function merged(spans, endMs) {
  const found = [];
  for (const span of spans) {
    const last = found.at(-1);
    const isSame = ["state", "primary", "current", "rotating_to"].every(
      (it) => last?.[it] === span[it],
    );
    const to_ms = Math.min(span.to_ms, endMs);
    if (isSame && last.to_ms === span.from_ms) last.to_ms = to_ms;
    else found.push({ ...span, to_ms });
  }
  return found;
}

/** A row of a picture for each region that has had the key. */
export function lifeRows(cluster, key, axis) {
  return cluster.regions.flatMap((region, place) => {
    const spans = merged(key.spans[place] ?? [], cluster.toMs);
    return spans.length ? [row(key, region, spans, axis)] : [];
  });
}

function row(key, region, spans, axis) {
  const shown = spans.filter((span) => axis.shows(span));
  const place = (ms) => Math.floor(axis.share(ms) * BARS_MAX);
  // A bar that the next one covers is left out.
  const seen = shown.filter((it, at) => place(it.from_ms) !== place(shown[at + 1]?.from_ms));
  const bars = seen.map((span) => {
    const material = span.current ? `m${key.materials.indexOf(span.current) % 6}` : "none";
    const looks = [material, span.primary && "primary", span.state !== "Enabled" && "unusable"];
    const from = axis.share(span.from_ms);
    const length = axis.share(span.to_ms) - from;
    const labels = length > WORDS_MIN && spanLabels(key, span).map((it) => element("span", {}, it));
    const made = element("div", { class: looks.filter(Boolean).join(" ") }, labels);
    return styled(made, { "--at": from, "--length": length });
  });
  return {
    kind: "life",
    label: element("span", { class: "region" }, region),
    drawing: element("div", {}, bars),
    get items() {
      return shown.map((span) => ({ ...span, words: () => spanWords(key, region, span) }));
    },
  };
}
