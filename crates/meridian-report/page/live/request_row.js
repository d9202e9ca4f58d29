// One request in the table: a summary, the reason if it failed, and details on demand.

import { element, tag, unbroken, update } from "#page/dom.js";
import { copyable, facts, latency, localTime, muted } from "#page/live/facts.js";
import { link } from "#page/live/navigation.js";
import { aliasOf, contextPairs, hasFailed, keyOf } from "#page/live/request_log.js";
import { short } from "#page/words.js";

/** @import { Cluster, RequestRecord } from "#page/live/types.js" */
/** @typedef {{ element: HTMLElement, updateAlias: (cluster: Cluster) => void }} RequestRow */

export const COLUMNS = {
  time: "Time",
  region: "Region",
  caller: "Caller",
  operation: "Operation",
  key: "Key",
  context: "Encryption context",
  result: "Result",
  latency: "Latency",
};

/** @param {string} text */
export const reasonText = (text) => [element("b", {}, "Reason: "), unbroken(text)];

/**
 * @param {RequestRecord} record
 * @param {Cluster} cluster
 * @param {() => void} onOpen
 * @returns {RequestRow}
 */
export function requestRow(record, cluster, onOpen) {
  const time = localTime(record.time_ms).slice(11);
  const toggle = element("button", { "type": "button", "aria-expanded": "false" }, time);
  const context = contextPairs(record.encryption_context).join(", ");
  let alias = aliasOf(record, cluster);
  /** @type {Record<string, [unknown, (string | undefined)?]>} The content, and the full text. */
  const cells = {
    time: [toggle],
    region: [record.region],
    caller: [callerName(record), record.caller],
    operation: [record.operation, record.operation],
    key: [keyLink(record, alias), record.key_arn ?? record.key_id],
    context: [context && element("code", {}, context), context],
    result: [hasFailed(record) ? tag("bad", record.result) : tag("good", "OK"), record.result],
    latency: [latency(record.latency_ms)],
  };
  const summary = element(
    "tr",
    { class: "summary", role: "row" },
    Object.entries(cells).map(([name, [content, title]]) =>
      element("td", { role: "cell", class: `of-${name}`, title: title || undefined }, content),
    ),
  );
  const reason = record.reason ?? record.explanation;
  const group = element(
    "tbody",
    { class: hasFailed(record) && "failed", role: "rowgroup" },
    summary,
    reason && wideRow("reason", reasonText(reason.text)),
  );
  summary.addEventListener("click", (/** @type {MouseEvent} */ { target }) => {
    if (target instanceof HTMLAnchorElement) return;
    const open = group.querySelector(".opened");
    toggle.setAttribute("aria-expanded", String(!open));
    if (open) return open.remove();
    group.append(wideRow("opened", details(record)));
    onOpen();
  });
  return {
    element: group,
    updateAlias(cluster) {
      const current = aliasOf(record, cluster);
      if (current === alias) return;
      alias = current;
      update(summary.querySelector(".of-key"), keyLink(record, alias));
    },
  };
}

/**
 * @param {string} kind
 * @param {unknown} content
 */
function wideRow(kind, content) {
  const cell = element("td", { role: "cell", colspan: Object.keys(COLUMNS).length }, content);
  return element("tr", { class: kind, role: "row" }, cell);
}

/** @param {RequestRecord} record */
function callerName({ caller, client }) {
  const name = caller?.split(":").slice(5).join(":") || caller;
  return [name, client === "console" && muted(" (console)")];
}

/**
 * @param {RequestRecord} record
 * @param {string | undefined} alias
 */
function keyLink(record, alias) {
  const key = keyOf(record);
  const given = (record.key_id ?? record.key_arn)?.replace(/^arn:([^:]*:){4}(key\/)?/, "");
  if (!key) return given;
  const name = given?.startsWith("alias/") ? given : alias;
  return link({ view: "key", key }, name ?? short(key.split("/")[1]));
}

/** @param {RequestRecord} record */
function details(record) {
  const lines = (/** @type {Record<string, string> | undefined} */ context) =>
    context && contextPairs(context).map((it) => element("div", {}, element("code", {}, it)));
  return facts([
    ["Request ID", copyable(record.id)],
    ["Time", localTime(record.time_ms)],
    ["Caller", copyable(record.caller)],
    ["User agent", record.user_agent],
    ["KeyId as sent", copyable(record.key_id)],
    ["Key ARN", copyable(record.key_arn)],
    ["Encryption context", lines(record.encryption_context) ?? muted("none")],
    ["Destination context", lines(record.destination_encryption_context)],
    ["Error code", hasFailed(record) && record.result],
    ["Error message", hasFailed(record) && (record.message || muted("none"))],
  ]);
}
