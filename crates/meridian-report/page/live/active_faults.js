// The faults that are active, with the time they have left, and the ways to end them.

import { faultsAt } from "#page/cluster_state.js";
import { button, element, folded, show, update } from "#page/dom.js";
import { url } from "#page/escape.js";
import { profile, PROFILES } from "#page/profiles.js";
import { count, countdown } from "#page/words.js";

/** More faults than this are folded. */
const LINES_MAX = 8;

/** How long new faults last, in milliseconds. */
const LENGTHS = { "until ended": undefined, "10 s": 10_000, "30 s": 30_000, "2 min": 120_000 };

const HINT =
  "Click a link or region to inject a fault, or drag a link to cut it. Click a node to stop it; the filled one is the leader.";

const FORBIDDEN = "set allow_chaos = true in the node configuration.";

/** Ends one fault. */
export const ended = (api, id) =>
  api.administer("DELETE", `/chaos/faults/${url(id)}`);

export function activeFaults({ api, change, changed, clock, refuse }) {
  let faults = [];
  /** When faults end that end by themselves, by the clock of the page. */
  let ends = new Map();
  /** The skipped time when they were requested. */
  let skippedMs = 0;
  let requests = 0;
  let isAllowed = true;
  let shown;

  const lines = element("ul");
  const hint = element("p", { class: "soft" }, HINT);
  const why = element("p", { class: "soft" });
  const lags = choice("profile", PROFILES, (name) =>
    change(`Set the profile ${name}`, () => api.administer("PUT", `/chaos/profile/${name}`)),
  );
  const length = choice("length", Object.keys(LENGTHS));
  const endAll = () => change("End all faults", () => api.administer("DELETE", "/chaos/faults"));
  const all = button("End all", endAll, { class: "small" });
  const profiles = element("label", { inert: true }, "Profile ", lags);
  const choices = element(
    "div",
    { class: "choices", inert: true },
    element("label", {}, "Fault duration ", length),
    all,
  );

  async function ask() {
    const request = ++requests;
    if (skippedMs !== clock.skippedMs()) ends = new Map();
    skippedMs = clock.skippedMs();
    const told = await api.administer("GET", "/chaos/faults").catch(() => ({ faults: [] }));
    if (request !== requests) return;
    // Taken after the response, so that a skip to the end of a fault never stops short of it.
    const now = performance.now();
    isAllowed = told.allowed !== false;
    if (!isAllowed) refuse(FORBIDDEN);
    const timed = told.faults.filter((it) => it.duration_ms !== undefined);
    ends = new Map(timed.map((it) => [it.id, now + Number(it.duration_ms)]));
    changed();
  }

  const leftMs = (id) => ends.get(id) - performance.now();

  function line({ id, words: { place, effect } }, canEnd) {
    const words = `${place}: ${effect}`;
    const end = () => change(`End the fault on ${place}`, () => ended(api, id));
    const label = `Skip the wait: ${words}`;
    const skip = { "id": `skip ${id}`, "class": "quiet skip", "aria-label": label, "hidden": true };
    return element(
      "li",
      {},
      element("span", {}, place, " ", element("b", {}, effect)),
      element("span", { "class": "soft left", "data-id": id }),
      button("Skip", () => clock.skip(leftMs(id)), skip),
      canEnd &&
        button("End", end, { "id": `end ${id}`, "class": "quiet", "aria-label": `End ${words}` }),
    );
  }

  return {
    element: element("div", { class: "active" }, element("div", {}, lines, hint, why), choices),
    profile: profiles,
    faults: () => faults,
    isAllowed: () => isAllowed,
    /** How long a new fault lasts, and that in words if it ends by itself. */
    lasting() {
      const ms = LENGTHS[length.value];
      return { ms, words: ms ? ` for ${length.value}` : "" };
    },

    /** Draws the lines only when they change: one may be about to be pressed. */
    draw(known, ms, { isNow, refusal }) {
      faults = faultsAt(known, ms);
      const canChange = isNow && !refusal;
      const looks = JSON.stringify([canChange, faults.map((it) => [it.id, it.began_ms])]);
      if (looks !== shown) {
        shown = looks;
        if (isNow) ask();
        const single = faults.filter((it) => !profile(it));
        const items = single.map((it) => line(it, canChange));
        const more = items.splice(LINES_MAX);
        const rest = folded(count(more.length, "more fault"), () => element("ul", {}, more));
        show(lines, items, more.length > 0 && element("li", {}, rest));
        lags.value = faults.map(profile).find(Boolean) ?? "instant";
        all.disabled = !faults.length;
        choices.inert = profiles.inert = !canChange;
      }
      if (isNow && skippedMs !== clock.skippedMs()) ask();
      hint.hidden = !canChange || faults.length > 0;
      update(why, reason({ isNow, refusal }));
      for (const it of lines.querySelectorAll(".left")) {
        it.textContent = isNow ? timeLeft(leftMs(it.dataset.id)) : "";
        it.parentNode.querySelector(".skip").hidden = !it.textContent;
      }
    },
  };
}

/** Why no fault can be made or ended. */
function reason({ isNow, refusal }) {
  if (refusal) return `Fault injection is not available: ${refusal}`;
  return isNow ? "" : "You are viewing the past. Go back to now to inject faults.";
}

function choice(id, names, choose) {
  const options = names.map((it) => element("option", {}, it));
  const select = element("select", { id, class: "small" }, options);
  select.addEventListener("change", () => choose?.(select.value));
  return select;
}

/** Nothing if there is no end. */
function timeLeft(ms) {
  if (!(ms > 0)) return "";
  if (ms >= 7_200_000) return `${countdown(ms)} left`;
  const s = Math.ceil(ms / 1000);
  return s < 120 ? `${s} s left` : `${Math.floor(s / 60)} min left`;
}
