// The requests that the page has received, in bounded memory, and how they are filtered.

import { keyAlias } from "#page/cluster_state.js";
import { matcher } from "#page/live/filters.js";

/** @import { Cluster, Place, RequestRecord } from "#page/live/types.js" */

/** Separate limits keep a flood of successful requests from evicting the failed ones. */
export const SUCCEEDED_MAX = 4000;
export const FAILED_MAX = 2000;

/** @param {RequestRecord} record */
export const hasFailed = (record) => record.result !== "ok";

/**
 * A new list, newest first. The cluster repeats its records after a reconnect.
 * @param {RequestRecord[]} records
 * @param {RequestRecord[]} batch Oldest first.
 */
export function merged(records, batch) {
  const known = new Set(records.map((it) => it.id));
  const added = batch.filter((it) => !known.has(it.id)).reverse();
  if (!added.length) return records;
  const room = { failed: FAILED_MAX, succeeded: SUCCEEDED_MAX };
  return [...added, ...records]
    .sort((one, other) => other.time_ms - one.time_ms)
    .filter((it) => room[hasFailed(it) ? "failed" : "succeeded"]-- > 0);
}

/**
 * The key of a request as `ACCOUNT/KEY_ID`, if the cluster resolved it.
 * @param {RequestRecord} record
 */
export function keyOf({ key_arn = "" }) {
  const [, account, id] = /:(\d{12}):key\/(.+)$/.exec(key_arn) ?? [];
  return id ? `${account}/${id}` : undefined;
}

/**
 * @param {RequestRecord} record
 * @param {Cluster} cluster
 * @returns {string | undefined}
 */
export function aliasOf(record, cluster) {
  const life = cluster.keys.get(keyOf(record) ?? "");
  const alias = life && keyAlias(life);
  return alias && `alias/${alias}`;
}

/** @param {Record<string, string>} [context] */
export function contextPairs(context = {}) {
  return Object.entries(context).map(([name, value]) => `${name}=${value}`);
}

/**
 * @param {RequestRecord[]} records
 * @param {Place & { showsOwnReads?: boolean }} filters
 * @param {Cluster} cluster
 */
export function filtered(records, { filter, region, result, showsOwnReads }, cluster) {
  const matches = matcher(filter);
  const text = (/** @type {RequestRecord} */ it) =>
    [
      [it.id, it.region, it.caller, it.user_agent, it.operation, it.key_id, it.key_arn],
      [aliasOf(it, cluster), it.result, it.message, (it.reason ?? it.explanation)?.text],
      contextPairs(it.encryption_context),
      contextPairs(it.destination_encryption_context),
    ]
      .flat()
      .join("\n");
  return records.filter(
    (it) =>
      (showsOwnReads || !it.lookup) &&
      (!region || it.region === region) &&
      (!result || result === (hasFailed(it) ? "failed" : "succeeded")) &&
      (!matches || matches(text(it))),
  );
}
