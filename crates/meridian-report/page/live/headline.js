// The state of the cluster in one sentence.

import { faultsAt, keyAt, keysByChange, nameOf, silentAt } from "../cluster_state.js";
import { button, element, mark } from "../dom.js";
import { profile } from "../faults.js";
import { isAgreed } from "../material.js";
import { count, list, moment } from "../words.js";

export function headline(known, { look, now, leaderless }, ms, isConnected) {
  const { good, words } = verdict(known, ms, isConnected, leaderless);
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

/** How many keys or regions are named. */
const NAMED = 2;

function some(names, noun) {
  const more = names.length > NAMED ? [count(names.length - NAMED, `more ${noun}`)] : [];
  return list([...names.slice(0, NAMED), ...more]);
}

export function verdict(known, ms, isConnected, leaderless = []) {
  if (!isConnected) return { good: false, words: "The cluster does not answer" };
  if (ms < known.fromMs) return { good: false, words: "The cluster has forgotten this moment" };
  const silent = silentAt(known, ms);
  if (silent.length) return { good: false, words: `No answer from ${list(silent)}` };
  if (leaderless.length)
    return { good: false, words: `No leader in ${some(leaderless, "region")}` };
  const trouble = keyTrouble(known, ms);
  return { good: !trouble, words: trouble ?? "The regions agree" };
}

function keyTrouble(known, ms) {
  const keys = keysByChange(known).map((life) => ({ life, spans: keyAt(life, ms) }));
  const open = keys.filter((it) => !isAgreed(known.regions, it.spans)).map((it) => nameOf(it.life));
  if (open.length) return `The regions disagree about ${some(open, "key")}`;
  const [lacks, isUnusable] = [(it) => it?.lacks, (it) => it && it.state !== "Enabled"];
  for (const { life, spans } of keys) {
    const where = (is) =>
      some(
        known.regions.filter((_, at) => is(spans[at])),
        "region",
      );
    if (!spans.some((it) => it?.state === "Enabled")) continue;
    if (spans.some(isUnusable)) return `${nameOf(life)} cannot be used in ${where(isUnusable)}`;
    if (spans.some(lacks)) return `${nameOf(life)} waits for ${where(lacks)}`;
  }
  return undefined;
}
