// What the application did: what was refused and why, and what it may lose.

import { card, heading } from "#page/board.js";
import { element, folded, table, unbroken } from "#page/dom.js";
import { count, duration, keyName, list, moment } from "#page/words.js";

export function advice(application) {
  const risks = application.at_risk;
  return [
    risks.length > 0 && card("", heading("Ciphertexts at risk"), risks.map(risk)),
    application.habits.length > 0 && card("", habits(application.habits)),
  ];
}

export function operations({ operations }) {
  const rows = operations.map((it) => [
    it.region,
    it.operation,
    `${it.answered} of ${it.requests}`,
    it.longest_outage_ms ? duration(it.longest_outage_ms) : "",
  ]);
  return table(["Region", "Operation", "Succeeded", "Longest outage"], rows);
}

/** More causes than this are folded, so that the application's output stays in view. */
const CAUSES_SHOWN = 4;

const RESULTS = {
  failed: "failed",
  old_data: "returned old data",
  resolved: "resolved later",
  handled: "handled",
  retried: "succeeded on retry",
};

const withCode = (text) =>
  text.split("`").map((it, at) => (at % 2 ? element("code", {}, it) : unbroken(it)));

/** The requests that failed or returned old data, by cause. */
export function causes(summaries) {
  const rows = summaries.map((it) => {
    const hasFailed = it.result === "failed";
    const line = ({ text, advice }) => (advice ? `${text} ${advice}` : text);
    return [
      unbroken(`${it.operation} in ${it.region}`),
      it.error ? element("code", {}, it.error) : "",
      it.explanations.map((each) => element("span", { class: "cause" }, withCode(line(each)))),
      String(it.requests),
      moment(it.first_at_ms),
      element("span", { class: hasFailed ? "bad" : "" }, RESULTS[it.result]),
    ];
  });
  const headings = ["Request", "Error", "Cause", "Count", "First at", "Outcome"];
  const more = rows.splice(CAUSES_SHOWN);
  return element(
    "div",
    { class: "causes" },
    element("h2", {}, "Errors, stale reads and their causes"),
    table(headings, rows),
    more.length > 0 && folded(count(more.length, "more cause"), () => table(headings, more)),
  );
}

function habits(habits) {
  const rows = habits.map((it) => [it.seen, it.risk, it.instead]);
  return [
    heading("AWS best practices"),
    table(["Observed", "Risk", "Recommendation"], rows),
  ];
}

function risk({ region, ciphertexts, of, keys }) {
  const names = keys.slice(0, 3).map(keyName);
  const more = keys.length > 3 ? [`${keys.length - 3} more`] : [];
  return element(
    "p",
    {},
    `If ${region} were lost now, ${ciphertexts} of ${count(of, "ciphertext")} could never be decrypted again.`,
    ` No other region has the key material of ${list([...names, ...more])}.`,
  );
}
