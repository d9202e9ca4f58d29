// What happened around the chosen moment, newest first. The arrow keys go from one to the next and
// take the moment along.

import { copies } from "./copying.js";
import { copyButtons } from "./copy_button.js";
import { button, element, show, table } from "./dom.js";
import { causeOf, differences, happenings, idOf, meanwhile, sentence } from "./happenings.js";
import { shownTime } from "./shown_time.js";
import { moment } from "./words.js";

/** How many are shown before a moment and after it. */
const AROUND = { before: 8, after: 4 };
/** What is said of a region at most when two moments are compared. */
const SAID_MAX = 6;

/** A list. `draw(cluster)` shows it; `endpoint` is that of a running cluster. */
export function eventList(look, { endpoint } = {}) {
  const host = element("div", { class: "events" });
  /** What was looked at and what is shown, so that nothing is drawn again without need. */
  let looked;
  let shown;
  let cluster;
  let chosenId;
  let { before } = AROUND;

  function showMore() {
    before *= 2;
    look.set({});
  }

  function choose(it) {
    chosenId = idOf(it);
    const { fromMs, toMs } = shownTime(cluster, look);
    const half = (toMs - fromMs) / 2;
    const isShown = it.at_ms >= fromMs && it.at_ms <= toMs;
    const to = isShown ? toMs : Math.min(cluster.toMs, it.at_ms + half);
    look.set({ key: it.key ?? look.key, at: it.at_ms, other: undefined, to });
  }

  function draw(known) {
    const { at, other } = look;
    const looks = [known.learned, at, other, chosenId, before].join();
    if (known === cluster && looks === looked) return;
    cluster = known;
    const found = happenings(cluster, at ?? Infinity, { ...AROUND, before: before + 1 });
    const hasMore = found.filter((it) => it.at_ms <= (at ?? Infinity)).length > before;
    if (hasMore) found.pop();
    const chosen = at === undefined ? undefined : pick(found, chosenId, at);
    const told = found.map((it) => [idOf(it), it === chosen, sentence(cluster, it)]);
    const now = JSON.stringify([at, other, told, hasMore]);
    if (host.querySelector("table:active")) return;
    looked = looks;
    if (now === shown) return;
    shown = now;
    const rows = found.map((it) => row(it, it === chosen, it === (chosen ?? found[0])));
    show(
      host,
      other !== undefined && comparison(cluster, at, other),
      found.length
        ? table(["Time", "What happened"], rows)
        : element("p", { class: "soft" }, "Nothing has happened yet."),
      hasMore && button("Show earlier ones", showMore, { id: "earlier", class: "link" }),
    );
  }

  /** The Tab key stops at one row; the arrow keys lead to the others. */
  function row(it, isChosen, isStop) {
    const id = idOf(it);
    const attributes = { id, "aria-current": isChosen && "true", "tabindex": isStop ? 0 : -1 };
    const time = button(moment(Math.round(it.at_ms)), () => choose(it), attributes);
    return [time, [sentence(cluster, it), isChosen && details(it, id)].filter(Boolean)];
  }

  function details(it, id) {
    const link = (words, to) =>
      element(
        "p",
        {},
        `${words} `,
        button(sentence(cluster, to), () => choose(to), { class: "link", id: `${id}-${idOf(to)}` }),
      );
    const cause = it.type === "refused" && causeOf(cluster, it);
    const texts = copies(cluster, it, endpoint);
    const others = meanwhile(cluster, it).filter((other) => other.fault !== cause?.fault);
    return element(
      "div",
      { class: "details" },
      cause && link("Because", cause),
      others.slice(-2).map((other) => link("Meanwhile", other)),
      texts.length > 0 && copyButtons(texts, id),
    );
  }

  host.addEventListener("keydown", (event) => {
    const times = [...host.querySelectorAll("td:first-child button")];
    const by = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const next = by && times[times.indexOf(event.target) + by];
    if (!next || !times.includes(event.target)) return;
    event.preventDefault();
    next.focus();
    next.click();
  });

  return { element: host, draw };
}

/** The one that was chosen, or the last one before the moment. */
function pick(found, id, at) {
  const before = found.filter((it) => it.at_ms <= at);
  return before.find((it) => idOf(it) === id && it.at_ms === at) ?? before[0];
}

function comparison(cluster, at, other) {
  const [from, to] = [Math.min(at, other), Math.max(at, other)];
  const rows = differences(cluster, from, to).map(({ region, changed }) => {
    const said = changed.slice(0, SAID_MAX);
    if (changed.length > SAID_MAX) said.push(`${changed.length - SAID_MAX} more changes`);
    return [
      region,
      said.length ? said.map((it) => element("p", {}, it)) : "The same at both moments.",
    ];
  });
  const times = [from, to].map((ms) => moment(Math.round(ms)));
  return [
    element("h3", {}, `From ${times[0]} to ${times[1]}`),
    table(["Region", "What changed"], rows),
  ];
}
