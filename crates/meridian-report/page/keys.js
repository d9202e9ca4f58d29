// The life of a key: what it was in each region, from when to when.

import { element, styled } from "./dom.js";
import { isBefore, materialName } from "./material.js";
import { duration, moment, short } from "./words.js";

export const LEGEND =
  "M1 is the first key material of a key. A line on top marks the primary region. " +
  "A hatched key cannot be used. Dots below mark a region that the others wait for.";

/** Bars in a row, at most. */
const BARS_MAX = 800;
/** A bar with a smaller share of the axis has no room for words. */
const WORDS_MIN = 0.03;
/** Every change takes a moment to arrive. That is shown from this share of the axis on. */
const BEHIND_MIN = 0.005;

/** The words on a span, the most important ones first. What is usual is not said. */
export function spanLabels(key, span) {
  const materials = [span.current, span.rotating_to].filter(Boolean);
  return [
    materials.map((id) => materialName(key, id)).join(" → "),
    span.state !== "Enabled" && span.state,
    span.isBehind && "behind",
    span.lacks && `lacks ${materialName(key, span.lacks)}`,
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
    span.lacks && `Has not imported ${material(span.lacks)}`,
    span.isBehind && "Has not heard the newest changes",
  ].filter(Boolean);
}

/** Spans in a row that look the same are one. The last one ends with what is known. */
export function merged(spans, endMs) {
  const found = [];
  for (const span of spans) {
    const last = found.at(-1);
    const isSame = ["state", "primary", "current", "rotating_to", "lacks", "isBehind"].every(
      (it) => last?.[it] === span[it],
    );
    const to_ms = Math.min(span.to_ms, endMs);
    if (isSame && last.to_ms === span.from_ms) last.to_ms = to_ms;
    else found.push({ ...span, to_ms });
  }
  return found;
}

/** The spans of each region. One is split where the primary knew more for at least so long. */
export function withDelays({ spans }, minMs, endMs) {
  const news = spans.flat().filter((it) => it.snapshot.author);
  news.sort((one, other) => one.from_ms - other.from_ms);
  const split = (span) => {
    const latestMs = Math.min(span.to_ms, endMs) - minMs;
    const isNewer = (it) =>
      it.to_ms > span.from_ms && isBefore(span.snapshot.version, it.snapshot.version);
    const newer = span.from_ms < latestMs && news.find(isNewer);
    if (!newer || newer.from_ms >= latestMs) return span;
    const from_ms = Math.max(newer.from_ms, span.from_ms);
    const behind = { ...span, from_ms, isBehind: true };
    return from_ms > span.from_ms ? [{ ...span, to_ms: from_ms }, behind] : behind;
  };
  return spans.map((it) => it.flatMap(split));
}

/** A row of a picture for each region that has had the key. */
export function lifeRows(cluster, key, axis) {
  const all = withDelays(key, BEHIND_MIN * (axis.toMs - axis.fromMs), cluster.toMs);
  return cluster.regions.flatMap((region, place) => {
    const spans = merged(all[place] ?? [], cluster.toMs);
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
    const looks = [
      material,
      span.primary && "primary",
      span.state !== "Enabled" && "unusable",
      (span.lacks || span.isBehind) && "late",
    ];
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
