// One key as each of its regions has it at a moment, and what is going on between them.

import { heading } from "#page/board.js";
import { keyAlias, keyAt, nameOf, silentAt, statusAt } from "#page/cluster_state.js";
import { button, element, table, tag, unbroken } from "#page/dom.js";
import { materialColour, matrix } from "#page/material.js";
import { grouped, keyName, list, moment, short } from "#page/words.js";

const CELLS = {
  has: (span) => tag("good", span.snapshot.external ? "imported" : "present"),
  unacknowledged: () => [tag("soft", "imported"), element("small", { class: "bad" }, "not acknowledged")],
  missing: () => tag("bad", "missing"),
  unheard: () => [tag("bad", "missing"), element("small", { class: "soft" }, "ID not replicated")],
  none: () => element("span", { class: "soft" }, "no key"),
};

/**
 * The heading with a button to `find` another key, the table of its materials, and sentences. With an
 * `other` moment it is a table for each of the two. A `link` stands beside the button.
 */
export function keyView(cluster, life, ms, { find, other, link } = {}) {
  if (!life)
    return [heading("No keys"), element("p", { class: "soft" }, "The cluster has no keys yet.")];
  const spansAt = (ms) => cluster.regions.map((_, place) => keyAt(life, ms)[place]);
  const tableAt = (ms) => keyTable(cluster.regions, life, spansAt(ms));
  const timed = (ms) => [element("h3", {}, `At ${moment(Math.round(ms))}`), tableAt(ms)];
  const id = element("code", { class: "soft", title: life.key }, short(keyName(life.key)));
  const others = { id: "find", class: "small", title: "Find a key (/)" };
  return [
    heading(
      [nameOf(life), " ", keyAlias(life) && id],
      link,
      cluster.keys.size > 1 && button(`Switch key (${grouped(cluster.keys.size)})`, find, others),
    ),
    other === undefined
      ? [tableAt(ms), sentences(cluster, life, spansAt(ms), ms)]
      : [Math.min(ms, other), Math.max(ms, other)].map(timed),
  ];
}

function sentences(cluster, life, spans, ms) {
  const silent = silentAt(cluster, ms);
  let told = statusAt(life, ms).sentences;
  if (!spans.some(Boolean)) told = ["The key does not exist in any region at this time."];
  if (silent.length) told = [`No response from ${list(silent)}: showing the last known state.`];
  const lines = told.map((it) => element("p", {}, unbroken(it)));
  if (lines.length) return element("div", { class: "situation" }, lines);
  const isOneState = new Set(spans.filter(Boolean).map((it) => it.state)).size === 1;
  const usual = isOneState
    ? "The key is in sync in all its regions."
    : "The key state differs between regions.";
  return element("p", { class: "soft" }, usual);
}

/** With more regions than this, each one that has the key gets a row instead of a column. */
const COLUMNS_MAX = 4;

function keyTable(regions, life, spans) {
  const known = matrix(life, spans, regions);
  const rows = [states(spans), ...known.map((it) => materialRow(life, spans, it))];
  if (regions.length <= COLUMNS_MAX) {
    return element("div", { class: "by-material" }, table(["Region", ...regions], rows));
  }
  const turned = regions.map((region, at) => [region, ...rows.map((row) => row[at + 1])]);
  return element(
    "div",
    { class: "by-region" },
    rows.slice(1).map(([material]) => element("p", {}, material)),
    table(
      ["Region", "Key state", ...known.map((it) => it.name)],
      turned.filter((_, at) => spans[at]),
    ),
  );
}

function states(spans) {
  const state = (span) => [
    element("span", { class: span.state === "Enabled" ? "" : "bad" }, span.state),
    span.primary && element("span", { class: "soft" }, ", primary"),
  ];
  return ["Key state", ...spans.map((it) => (it ? state(it) : CELLS.none()))];
}

function materialRow(life, spans, { id, name, state, words, cells, notes }) {
  const isPending = state.startsWith("PENDING");
  const looks = `material ${materialColour(life, id)}${isPending ? " pending" : ""}`;
  // AWS's name of the state is long, and may break after any word.
  const named = state.split(/(?<=_)/).map((it) => [it, element("wbr")]);
  return [
    [
      element("b", { class: looks }, name),
      `${words} `,
      id && element("code", { class: "soft", title: id }, short(id)),
      isPending && element("code", { class: "soft state" }, named),
    ],
    ...cells.map((it, place) => [
      CELLS[it](spans[place]),
      notes[place].map((note) => element("small", { class: "soft" }, note)),
    ]),
  ];
}
