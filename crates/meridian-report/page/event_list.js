// What happened around the chosen moment, newest first. The arrow keys go from one to the next and
// take the moment along.

import { fitted } from "#page/activity.js";
import { card, heading } from "#page/board.js";
import { copyButtons } from "#page/copy_button.js";
import { copies } from "#page/copying.js";
import { button, element, show, unbroken } from "#page/dom.js";
import {
  causeOf,
  differences,
  faultTurns,
  happenings,
  idOf,
  meanwhile,
  sentence,
} from "#page/happenings.js";
import { shownTime } from "#page/shown_time.js";
import { moment } from "#page/words.js";

/** How many are shown from the chosen one down, and above it. */
const BELOW = 12;
const ABOVE = 4;
/** So many things may happen in the millisecond of the chosen one. */
const AT_ONCE_MAX = 100;
/** What is said of faults, or of a region, at most when two moments are compared. */
const SAID_MAX = 6;

/** The classes by which things that did not happen to a key get another sign. */
const KINDS = { "refused": "refusal", "fault began": "fault-began", "fault ended": "fault-ended" };

/**
 * A list. `draw(cluster)` shows it. A running cluster has an `endpoint`, and a `recording` that stands
 * above the list. `requestsLink(refusal)` leads to the failed requests with their reasons.
 */
export function eventList(look, { endpoint, recording, requestsLink } = {}) {
  const host = element("div", { class: "events" });
  const whole = card("", heading("Events", recording?.button), recording?.element, host);
  /** What was looked at and what is shown, so that nothing is drawn again without need. */
  let looked;
  let shown;
  let cluster;
  let chosenId;
  let below = BELOW;
  /** Somebody has chosen another one since the list was drawn. */
  let hasMoved = false;

  function showMore() {
    below *= 2;
    look.set({});
  }

  function choose(it) {
    chosenId = idOf(it);
    hasMoved = true;
    const { fromMs, toMs } = shownTime(cluster, fitted(cluster, look));
    const half = (toMs - fromMs) / 2;
    const isShown = it.at_ms >= fromMs && it.at_ms <= toMs;
    const to = isShown ? toMs : Math.min(cluster.toMs, it.at_ms + half);
    look.set({ key: it.key ?? look.key, at: it.at_ms, other: undefined, to });
  }

  function draw(known) {
    const { at, other } = look;
    const looks = [known.learned, at, other, chosenId, below].join();
    if (known === cluster && looks === looked) return;
    cluster = known;
    const { all, place } = around(at);
    const chosen = at === undefined ? undefined : all[place];
    const found = all.slice(Math.max(0, place - ABOVE), place + below);
    const hasMore = all.length > place + below;
    const told = found.map((it) => [idOf(it), it === chosen, sentence(cluster, it)]);
    const now = JSON.stringify([at, other, told, hasMore]);
    if (host.querySelector("ul:active")) return;
    looked = looks;
    if (now === shown) return;
    shown = now;
    const rows = found.map((it) => row(it, it === chosen, it === (chosen ?? found[0])));
    const hasFocus = host.contains(document.activeElement);
    show(
      host,
      other !== undefined && comparison(cluster, at, other),
      found.length
        ? element("ul", {}, rows)
        : element("p", { class: "soft" }, "No events yet."),
      hasMore && button("Show earlier events", showMore, { id: "earlier", class: "link" }),
    );
    if (hasMoved && chosen) reveal(rows[found.indexOf(chosen)], hasFocus);
    hasMoved = false;
  }

  /** The list may scroll, but not the page: somebody may be looking at the map. */
  function reveal(item, takesFocus) {
    if (takesFocus) item.firstChild.focus({ preventScroll: true });
    // Its place is known without extra work once the browser has laid the page out.
    const observer = new IntersectionObserver(
      ([{ boundingClientRect: box, rootBounds }]) => {
        observer.disconnect();
        whole.scrollTop +=
          Math.min(0, box.top - rootBounds.top) ||
          Math.max(0, box.bottom - Math.min(rootBounds.bottom, innerHeight));
      },
      { root: whole },
    );
    observer.observe(item);
  }

  /** The Tab key stops at one row; the arrow keys lead to the others. */
  function row(it, isChosen, isStop) {
    const id = idOf(it);
    const made = button(
      [element("time", {}, moment(Math.round(it.at_ms))), " ", unbroken(sentence(cluster, it))],
      () => choose(it),
      {
        id,
        "class": `event ${KINDS[it.type] ?? ""}`,
        "aria-current": isChosen && "true",
        "tabindex": isStop ? 0 : -1,
      },
    );
    return element("li", {}, made, isChosen && details(it, id));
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
      it.explanation &&
        !it.cause.startsWith(it.explanation.text) &&
        element("p", {}, `${it.explanation.text} ${it.explanation.advice ?? ""}`),
      cause && link(it.explanation.certainty === "certain" ? "Cause:" : "Possible cause:", cause),
      it.type === "refused" && requestsLink && element("p", {}, requestsLink(it)),
      others.slice(-2).map((other) => link("Active fault:", other)),
      texts.length > 0 && copyButtons(texts, id),
    );
  }

  /** What happened around a moment, and the place of the chosen one or of the last one before it. */
  function around(at = Infinity) {
    const before = below + 1 + (at === Infinity ? 0 : AT_ONCE_MAX);
    const all = happenings(cluster, at, { before, after: ABOVE });
    const chosen = all.findIndex((it) => it.at_ms === at && idOf(it) === chosenId);
    return { all, place: chosen < 0 ? all.findLastIndex((it) => it.at_ms > at) + 1 : chosen };
  }

  /** Goes to what happened next after the moment, or last before it. */
  function step(isLater) {
    if (!cluster) return;
    const { all, place } = around(look.at);
    const next = all[isLater ? place - 1 : all[place]?.at_ms === look.at ? place + 1 : place];
    if (next) choose(next);
  }

  host.addEventListener("keydown", (event) => {
    if (!event.target.matches(".event") || !["ArrowUp", "ArrowDown"].includes(event.key)) return;
    event.preventDefault();
    step(event.key === "ArrowUp");
  });

  return {
    element: whole,
    draw,
    shortcuts: {
      ArrowLeft: { written: "←", words: "Go to the previous event", run: () => step(false) },
      ArrowRight: { written: "→", words: "Go to the next event", run: () => step(true) },
    },
  };
}

function comparison(cluster, at, other) {
  const [from, to] = [Math.min(at, other), Math.max(at, other)];
  const isBetween = (it) => it.at_ms > from && it.at_ms <= to;
  const faults = faultTurns(cluster)
    .filter(isBetween)
    .map((it) => sentence(cluster, it));
  const regions = differences(cluster, from, to).map(({ region, changed }) =>
    changed.length ? changed : [`${region} did not change`],
  );
  const lists = [faults, ...regions]
    .filter((it) => it.length)
    .map((all) => {
      const said = all.slice(0, SAID_MAX);
      if (all.length > SAID_MAX) said.push(`and ${all.length - SAID_MAX} more`);
      return element(
        "ul",
        {},
        said.map((it) => element("li", {}, it)),
      );
    });
  const times = [from, to].map((ms) => moment(Math.round(ms)));
  return element(
    "div",
    { class: "comparison" },
    element("h3", {}, `Changes from ${times[0]} to ${times[1]}`),
    lists,
  );
}
