// The calls of an application as lanes: answered ones stand on a line, the others hang from it.

import { drawn, element } from "./dom.js";
import { firstAfter, insert, roundLength, step } from "./time.js";
import { count, duration, list, moment, percent } from "./words.js";

/** Parts of an axis, at most. */
const BUCKETS_MAX = 120;

/** With more lanes than this, a lane is for a whole region. */
const LANES_MAX = 9;

/** The parts of a lane above and below its line, in the units of its drawing. */
export const ABOVE = 13;
export const BELOW = 10;

/** Long axes are drawn from sums of this length: all calls of an hour take too long to add up. */
const SUM_MS = 10_000;

/** Calls that ended longer ago than this are in the sums alone, and what refused them is forgotten. */
export const KEPT_MS = 3_600_000;

/** Adds calls that ended between two moments. */
export function addCalls(lanes, region, operation, calls) {
  const name = `${region} ${operation}`;
  if (!lanes.has(name)) {
    lanes.set(name, { region, operation, calls: [], sums: [], finestMs: 1, keptFromMs: -Infinity });
  }
  const lane = lanes.get(name);
  insert(lane.calls, calls, "to_ms");
  lane.finestMs = Math.max(lane.finestMs, calls.to_ms - calls.from_ms);
  while (lane.calls[0].to_ms < calls.to_ms - KEPT_MS) lane.keptFromMs = lane.calls.shift().to_ms;
  const from_ms = startOf(calls, SUM_MS);
  let sum = lane.sums[firstAfter(lane.sums, from_ms, "from_ms") - 1];
  if (sum?.from_ms !== from_ms) {
    sum = { from_ms, to_ms: from_ms + SUM_MS, ...NONE };
    insert(lane.sums, sum, "from_ms");
  }
  add(sum, calls);
}

const NONE = { answered: 0, refused: 0, unknown: 0 };

function add(sum, calls) {
  sum.answered += calls.answered;
  sum.refused += calls.refused;
  sum.unknown += calls.unknown;
}

/** Time has parts of this length: the beginning of the one that calls are in. */
const startOf = ({ from_ms, to_ms }, lengthMs) =>
  Math.floor((from_ms + to_ms) / 2 / lengthMs) * lengthMs;

/** The calls of an axis in buckets: a lane for each region and operation, or for each region. */
export function lanesOf({ calls, regions }, axis) {
  const shown = [...calls.values()].filter(({ sums }) => {
    const last = sums.findLast((it) => it.from_ms <= axis.toMs);
    return last && axis.shows(last);
  });
  const finest = (lane) => (axis.fromMs < lane.keptFromMs ? SUM_MS : lane.finestMs);
  const finestMs = Math.max(1, ...shown.map(finest));
  const bucketMs = Math.max(step(axis, BUCKETS_MAX), roundLength(finestMs));
  const isWhole = shown.length > LANES_MAX;
  const found = new Map();
  for (const { region, operation, calls, sums } of shown) {
    const name = isWhole ? region : `${region} ${operation}`;
    const lane = found.get(name) ?? { region, buckets: new Map() };
    if (!isWhole) lane.operation = operation;
    found.set(name, lane);
    const parts = bucketMs < SUM_MS ? calls : sums;
    for (let at = parts.length - 1; at >= 0 && parts[at].to_ms >= axis.fromMs; at--) {
      if (parts[at].from_ms <= axis.toMs) addTo(lane.buckets, parts[at], bucketMs);
    }
  }
  const lanes = [...found.values()]
    .filter(({ buckets }) => buckets.size)
    .map((it) => ({ ...it, buckets: inOrder(it.buckets) }));
  // In each region the operation that was called first comes first.
  lanes.sort(
    (one, other) =>
      regions.indexOf(one.region) - regions.indexOf(other.region) ||
      one.buckets[0].at_ms - other.buckets[0].at_ms,
  );
  return { bucketMs, lanes };
}

const inOrder = (buckets) => [...buckets.values()].sort((one, other) => one.at_ms - other.at_ms);

function addTo(buckets, calls, bucketMs) {
  const at_ms = startOf(calls, bucketMs);
  let bucket = buckets.get(at_ms);
  if (!bucket) buckets.set(at_ms, (bucket = { at_ms, ...NONE }));
  add(bucket, calls);
}

/** The lanes as rows of a picture. */
export function callRows(cluster, axis) {
  const { bucketMs, lanes } = lanesOf(cluster, axis);
  return lanes.map((lane, at) => {
    const sum = (how) => lane.buckets.reduce((sum, it) => sum + it[how], 0);
    const answered = sum("answered");
    const total = answered + sum("refused") + sum("unknown");
    const isSame = lane.region === lanes[at - 1]?.region;
    return {
      kind: `calls${answered < total ? " lacking" : ""}`,
      label: [
        element("span", { class: isSame ? "region same" : "region" }, lane.region),
        element("span", {}, lane.operation ?? "all calls"),
      ],
      end: percent(answered, total),
      drawing: strip(lane, axis, bucketMs),
      items: lane.buckets.map((bucket) => ({
        from_ms: bucket.at_ms,
        to_ms: bucket.at_ms + bucketMs,
        words: () => bucketWords(lane, bucket, bucketMs, cluster.refusals),
      })),
    };
  });
}

function strip(lane, axis, bucketMs) {
  const width = (axis.toMs - axis.fromMs) / bucketMs;
  const shapes = Object.entries(bars(lane, { from_ms: axis.fromMs, bucket_ms: bucketMs }));
  const box = { viewBox: `0 0 ${width} ${ABOVE + BELOW + 1}`, preserveAspectRatio: "none" };
  return drawn(
    "svg",
    box,
    shapes.filter(([, d]) => d).map(([kind, d]) => drawn("path", { class: kind, d })),
  );
}

/** How tall a bar is, from 0 to 1: one call can be seen beside a thousand. */
export function tall(calls, most) {
  return calls ? 0.35 + 0.65 * Math.sqrt(calls / most) : 0;
}

/** The bars of a lane as three paths; one unit of width is one bucket. */
export function bars(lane, { from_ms, bucket_ms }) {
  const most = Math.max(...lane.buckets.map((it) => it.answered + it.refused + it.unknown));
  const paths = { answered: "", refused: "", unknown: "" };
  const bar = (x, y, height) => `M${x} ${y}h.8v${height.toFixed(1)}h-.8z`;
  for (const bucket of lane.buckets) {
    const x = (bucket.at_ms - from_ms) / bucket_ms + 0.1;
    const up = ABOVE * tall(bucket.answered, most);
    const refused = BELOW * tall(bucket.refused, most);
    const unknown = BELOW * tall(bucket.unknown, most);
    if (up) paths.answered += bar(x, ABOVE, -up);
    if (refused) paths.refused += bar(x, ABOVE + 1, refused);
    if (unknown) paths.unknown += bar(x, ABOVE + 1 + (refused && refused + 1), unknown);
  }
  return paths;
}

/** What a bucket shows, in words, with the refusals that began in it. */
export function bucketWords(lane, bucket, bucketMs, refusals) {
  const parts = [
    [bucket.answered, "answered"],
    [bucket.refused, "refused"],
    [bucket.unknown, "without an answer"],
  ];
  const became = parts
    .filter(([calls]) => calls)
    .map(([calls, how]) => `${count(calls, "call")} ${how}`);
  const causes = refusals
    .filter((it) => it.region === lane.region)
    .filter((it) => !lane.operation || it.operation === lane.operation)
    .filter((it) => it.at_ms >= bucket.at_ms && it.at_ms < bucket.at_ms + bucketMs)
    .map((it) => `${it.code}: ${it.cause}`);
  return [
    `${lane.operation ?? "Calls"} in ${lane.region}`,
    `${moment(bucket.at_ms)}, for ${duration(bucketMs)}: ${list(became)}`,
    ...new Set(causes.slice(0, 2)),
  ];
}
