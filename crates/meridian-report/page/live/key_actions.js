// What can be done with a key now: first what its state asks for, and the rest folded, each with the
// reason if it is not possible.

import { keyAt, nameOf } from "#page/cluster_state.js";
import { copyButtons } from "#page/copy_button.js";
import { copies } from "#page/copying.js";
import { button, element, show, unbroken } from "#page/dom.js";
import { NOW } from "#page/look.js";
import { actions } from "#page/live/actions.js";
import { newKey } from "#page/live/new_key.js";
import { performing } from "#page/live/performing.js";

/** Buttons that stand in front, at most. */
const NEXT_MAX = 4;

/** Actions on keys. `draw(cluster, life)` shows those of a key, if it is not the past that is shown. */
export function keyActions({ api, look, act, tell }) {
  const next = element("div", { class: "buttons", tabindex: -1 });
  const rows = element("dl", {});
  const copying = element("input", { type: "checkbox" });
  const copied = element("div", {});
  const all = element(
    "details",
    {},
    element("summary", {}, "All actions"),
    rows,
    element("label", {}, copying, " Show commands instead of running them"),
    copied,
  );
  const waiting = new Set();
  let cluster;
  let life;
  let shown;

  /** Resolves once this holds for what is known of the cluster. */
  const until = (holds) =>
    new Promise((resolve) => (holds(cluster) ? resolve() : waiting.add({ holds, resolve })));
  const perform = performing(api, until, tell);
  const create = newKey(async (words, calls) => {
    const key = await act(words, () => perform.run(calls));
    if (key) look.set({ ...NOW, key });
  });

  /** The page follows the key that changed last, but not from under somebody's hand. */
  const stay = () => life && !look.key && look.set({ key: life.key });
  for (const host of [next, all]) {
    for (const type of ["pointermove", "focusin"]) host.addEventListener(type, stay);
  }

  function press({ words, calls }) {
    if (!all.open || !copying.checked) {
      const done = calls[0].type === "UpdatePrimaryRegion" ? "Started." : undefined;
      return act(`${nameOf(life)}: ${words}`, () => perform.run(calls), done);
    }
    const texts = copies(cluster, calls, location.origin);
    return show(copied, element("p", {}, words), copyButtons(texts, "copied"));
  }

  /** Something has happened. */
  function hear(known) {
    cluster = known;
    for (const it of waiting) {
      if (!it.holds(known)) continue;
      waiting.delete(it);
      it.resolve();
    }
  }

  function draw(known, chosen) {
    cluster = known;
    life = chosen;
    create.draw(known);
    // What was cannot be changed.
    const spans = life && look.at === undefined ? keyAt(life, known.toMs) : [];
    const places = known.regions.map((_, at) => spans[at]);
    const found = actions(known, life, places, perform.isMade);
    const looks = JSON.stringify([life?.key, found]);
    if (looks === shown || next.matches(":active") || rows.matches(":active")) return;
    shown = looks;
    all.hidden = !found.length;
    const first = found.filter((it) => it.isNext && !it.why).slice(0, NEXT_MAX);
    const isAt = (host) => host.contains(document.activeElement);
    const wasAt = [next, rows].some(isAt);
    show(
      next,
      first.map((it, at) =>
        button(it.words, () => press(it), { id: `next ${it.words}`, class: !at && "main" }),
      ),
      found
        .filter((it) => it.isAwaited && it.why)
        .map(({ words, why }) => [
          button(words, undefined, { disabled: true }),
          element("small", { class: "soft" }, why),
        ]),
      missingBytes(found),
    );
    const names = [...new Set(found.map((it) => it.row))];
    const choices = (name) => found.filter((it) => it.row === name);
    show(rows, names.map(choices).map(line));
    // Somebody's button is gone. The Tab key leads from here to what comes next.
    if (wasAt && ![next, rows].some(isAt)) next.focus({ preventScroll: true });
  }

  /** Says why the Import buttons are missing, and how to go on. */
  function missingBytes(found) {
    const lacking = found.find((it) => it.lacksBytes);
    if (!lacking) return undefined;
    const { name, calls } = lacking;
    const discard = found.find((it) => it.isDiscard && it.name === name && !it.why);
    const { meridian } = Object.fromEntries(copies(cluster, calls, location.origin));
    const command = meridian.replace(/(?<=--material )\S+/, "FILE");
    return element(
      "p",
      { class: "missing-bytes" },
      `This tab cannot import ${name}. It has only the key material that it generated since it was last loaded. If you have the bytes, run:`,
      element("code", {}, unbroken(command)),
      discard && [
        "Otherwise, discard it and import new key material. ",
        button(discard.words, () => press(discard), { id: "discard", class: "small" }),
      ],
    );
  }

  function line(choices) {
    const name = choices[0].row;
    const reasons = new Set(choices.map((it) => it.why).filter(Boolean));
    const possible = choices.filter((it) => !it.why);
    const buttons = possible.map((it) => {
      const attributes = {
        "id": `all ${it.words}`,
        "class": "small",
        "aria-label": `${name}: ${it.where}`,
      };
      return button(it.where, () => press(it), attributes);
    });
    const whys = [...reasons].map((it) => element("span", { class: "soft" }, it));
    return element("div", {}, element("dt", {}, name), element("dd", {}, buttons, whys));
  }

  return {
    element: element("div", { class: "actions" }, next, all, create.element),
    draw,
    hear,
  };
}
