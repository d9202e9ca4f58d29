// The state of the cluster in one sentence.

import { faultsAt, keyAt, keysByChange, nameOf, silentAt } from "../cluster_state.js";
import { button, element, mark } from "../dom.js";
import { profile } from "../faults.js";
import { isAgreed } from "../material.js";
import { count, list, moment } from "../words.js";

export function headline(known, { look, now }, ms, isConnected) {
  const { good, words } = verdict(known, ms, isConnected);
  const faults = faultsAt(known, ms).filter((it) => !profile(it)).length;
  return [
    element(
      "p",
      { class: "name" },
      element("b", {}, "Meridian"),
      ` ${moment(Math.round(ms)).slice(0, 8)}`,
      (look.at ?? look.to) !== undefined && button("Back to now", now, { id: "now" }),
      faults > 0 && element("span", { class: "bad" }, ` ${count(faults, "fault")}`),
    ),
    element("h1", {}, mark(good), words),
  ];
}

/** How many keys are named when regions disagree about them. */
const NAMED = 2;

export function verdict(known, ms, isConnected) {
  if (!isConnected) return { good: false, words: "The cluster does not answer" };
  if (ms < known.fromMs) return { good: false, words: "The cluster has forgotten this moment" };
  const silent = silentAt(known, ms);
  if (silent.length) return { good: false, words: `No answer from ${list(silent)}` };
  const open = keysByChange(known).filter((life) => !isAgreed(known.regions, keyAt(life, ms)));
  if (!open.length) return { good: true, words: "The regions agree" };
  const named = open.slice(0, NAMED).map(nameOf);
  const more = open.length > NAMED ? [count(open.length - NAMED, "more key")] : [];
  return { good: false, words: `The regions disagree about ${list([...named, ...more])}` };
}
