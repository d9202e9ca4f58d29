// What the application did: what was refused and why, and what it may lose.

import { card, heading } from "./board.js";
import { element, table } from "./dom.js";
import { kinds, outcome, requests } from "./refusals.js";
import { count, duration, keyName, list, moment } from "./words.js";

export function advice(application) {
  const { refusals: refused, at_risk: risks } = application;
  return [
    refused.length > 0 && card("", refusals(refused)),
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
  return table(["Region", "Operation", "Answered", "Longest outage"], rows);
}

function refusals(refusals) {
  const rows = kinds(refusals).map((kind) => {
    const [first] = kind;
    const lost = first.answered_after_ms === null;
    return [
      requests(kind),
      String(kind.length),
      moment(first.at_ms),
      element("code", {}, first.then ? `${first.code}, then ${first.then}` : first.code),
      first.cause,
      element("span", { class: lost ? "bad" : "" }, outcome(kind)),
    ];
  });
  return [
    heading("What was refused, and why"),
    table(["Request", "Times", "First at", "First answer", "Cause", "In the end"], rows),
  ];
}

function habits(habits) {
  const rows = habits.map((it) => [it.seen, it.risk, it.instead]);
  return [
    heading("What AWS advises against"),
    table(["Seen", "Why it is a risk", "Instead"], rows),
  ];
}

function risk({ region, ciphertexts, of, keys }) {
  const names = keys.slice(0, 3).map(keyName);
  const more = keys.length > 3 ? [`${keys.length - 3} more`] : [];
  return element(
    "p",
    {},
    `If ${region} were lost now, ${ciphertexts} of ${count(of, "ciphertext")} could never be opened again.`,
    ` No other region has the material of ${list([...names, ...more])}.`,
  );
}
