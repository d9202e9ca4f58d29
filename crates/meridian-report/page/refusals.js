// Requests that were not answered at once. An outage refuses many for one cause: they are one line.

import { firstAfter, insert } from "#page/time.js";

/** Refusals of one kind are one run, if no more than this lies between them. */
const TOGETHER_MS = 2000;
/** A run ends after this time, or one that goes on would not be among the newest events. */
const RUN_MAX_MS = 60_000;

/** Adds a refusal to those of a cluster, and to its run. */
export function addRefusal({ refusals, refusalRuns: runs }, refusal) {
  const { at_ms, region, operation, key, code, cause, explanation } = refusal;
  const kind = [region, operation, key, code, cause, explanation?.text].join();
  const recent = runs.slice(firstAfter(runs, at_ms - RUN_MAX_MS), firstAfter(runs, at_ms));
  const run = recent.findLast((it) => it.kind === kind && at_ms - it.last_ms <= TOGETHER_MS);
  if (run) Object.assign(run, { last_ms: Math.max(run.last_ms, at_ms), times: run.times + 1 });
  else insert(runs, { ...refusal, type: "refused", kind, times: 1, last_ms: at_ms });
  insert(refusals, refusal);
}

/** An error code as it is shown. Programs match on the one in the JSON document. */
export const codeName = (code) => (code === "no answer" ? "no response" : code);
