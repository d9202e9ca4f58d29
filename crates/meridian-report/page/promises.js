// What Meridian promises of itself, and whether it kept it.

import { button, element, folded, mark, table } from "./dom.js";
import { count, moment } from "./words.js";

/** Each promise in a sentence, by the name that the judge gives to it. */
export const MEANINGS = {
  "R1 import before rotate": "A key rotates to imported material only once every region has it.",
  "R2 decryptable everywhere": "A region that has the key and its material opens every ciphertext.",
  "R3 never backwards": "No region goes back to an older version of a key.",
  "R4 one primary": "Only one region at a time may change what the regions of a key share.",
  "R5 nothing acknowledged is lost": "What a client was told has happened stays so.",
  "R6 bytes stay home": "Imported key material never leaves its region.",
  "R7 convergence": "Once nothing is wrong any more, all regions agree.",
  "R7 convergence in bounded time": "While nothing is wrong, a change reaches all regions soon.",
  "R8 independence": "A region whose links are cut or bad goes on serving its keys.",
  "an ambiguous ReplicateKey": "A ReplicateKey without an answer leaves a working replica or none.",
  "key states": "The state of a key changes only as AWS documents it.",
  "linearizable per key": "The answers about a key fit one order of all calls.",
  "materials of a set": "A key has one current material and at most one that is pending.",
  "mixed window": "While nothing is wrong, regions soon encrypt under the same material.",
  "no read is staler than allowed": "A read is never older than the faults of the run allow.",
  "one ID for the same bytes": "The same key material has the same ID in every region.",
  "one state per index": "All nodes of a region come to the same state.",
  "sessions": "A client that stays at one node never sees a key go back.",
};

/** The promises, with the checks of their parts: `R5, …` is a part of the first promise R5. */
export function wholePromises(promises) {
  const number = (it) => /^R\d+/.exec(it.promise)?.[0];
  const isPart = (it) => /^R\d+, /.test(it.promise);
  const whole = promises.filter((it) => !isPart(it)).map((it) => ({ ...it }));
  for (const part of promises.filter(isPart)) {
    const of = whole.find((it) => number(it) === number(part));
    if (of) of.checked = Math.max(of.checked, part.checked);
  }
  return whole;
}

/** One line that unfolds. */
export function promisesSection({ promises, violation }) {
  const all = wholePromises(promises);
  const tested = all.filter((it) => it.checked).length;
  const line = violation
    ? `Meridian's ${count(all.length, "promise")}`
    : `Meridian kept its ${count(all.length, "promise")}, ${tested} of them put to the test`;
  return folded(line, () => list(all));
}

/** How a promise was broken, and what led to it. `go` shows a moment. */
export function brokenPromise({ promise, what, at_ms, key, causes }, go) {
  const link = (ms) => button(moment(ms), () => go(ms), { class: "link" });
  const rows = causes.map((it) => [it.at_ms !== null && link(it.at_ms), it.what, String(it.line)]);
  return [
    element("p", {}, `${MEANINGS[promise] ?? ""} Not so at `, link(at_ms), `: ${what}`),
    key &&
      !what.includes(key) &&
      element("p", {}, "It is about the key ", element("code", {}, key), "."),
    rows.length > 0 && element("h2", {}, "What led to it"),
    rows.length > 0 && table(["Time", "What happened", "Line"], rows),
  ];
}

function list(promises) {
  const verdict = ({ verdict, checked }) => {
    if (verdict === "broken") return [mark(false), "broken"];
    return checked
      ? [mark(true), `kept, ${count(checked, "time")}`]
      : element("span", { class: "soft" }, "not tested");
  };
  const rows = promises.map((it) => [it.promise, MEANINGS[it.promise] ?? "", verdict(it)]);
  return table(["Promise", "What it means", "In this run"], rows);
}
