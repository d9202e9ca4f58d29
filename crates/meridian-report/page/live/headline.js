// The state of the cluster in one sentence.

import { backToNow, bar } from "../board.js";
import { faultsAt, keyAt, keysByChange, nameOf, silentAt } from "../cluster_state.js";
import { button, element, mark, tag } from "../dom.js";
import { isAgreed } from "../material.js";
import { profile } from "../profiles.js";
import { count, list, moment } from "../words.js";

/** What the bar holds. `shown` is the key on the page. The last argument has what its buttons do. */
export function headline(
  known,
  ms,
  { look, shown, leaderless, isConnected = true },
  { now, help, show } = {},
) {
  const { good, words, about } = verdict(known, ms, isConnected, leaderless);
  const faults = faultsAt(known, ms).filter((it) => !profile(it)).length;
  const isPast = (look.at ?? look.to) !== undefined;
  const time = moment(Math.round(ms));
  const isElsewhere = about && !about.includes(shown);
  const clock = { class: isConnected && !isPast ? "clock live" : "clock" };
  return bar({
    said: [element("h1", {}, mark(good), words), isElsewhere && showButton(about[0], show)],
    state: [
      faults > 0 && tag("bad", count(faults, "fault")),
      element("span", clock, look.at === undefined ? time.slice(0, 8) : time),
    ],
    back: isPast && backToNow("Back to now", now),
    help,
  });
}

function showButton(life, show) {
  return button(`Show ${nameOf(life)}`, () => show?.(life.key), {
    id: `show ${life.key}`,
    class: "small",
  });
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
  return { good: !trouble, words: "The regions agree", ...trouble };
}

/** Words, and the keys that they are `about`. */
function keyTrouble(known, ms) {
  const keys = keysByChange(known).map((life) => ({ life, spans: keyAt(life, ms) }));
  const open = keys.filter((it) => !isAgreed(known.regions, it.spans)).map((it) => it.life);
  if (open.length) {
    return { words: `The regions disagree about ${some(open.map(nameOf), "key")}`, about: open };
  }
  const [lacks, isUnusable] = [(it) => it?.lacks, (it) => it && it.state !== "Enabled"];
  for (const { life, spans } of keys) {
    const said = (words, is) => {
      const regions = known.regions.filter((_, at) => is(spans[at]));
      return { words: `${nameOf(life)} ${words} ${some(regions, "region")}`, about: [life] };
    };
    if (!spans.some((it) => it?.state === "Enabled")) continue;
    if (spans.some(isUnusable)) return said("cannot be used in", isUnusable);
    if (spans.some(lacks)) return said("waits for", lacks);
  }
  return undefined;
}
