// One key as each of its regions has it at a moment, and what is going on between them.

import { keyAlias, keyAt, nameOf, silentAt } from "./cluster_state.js";
import { button, element, table } from "./dom.js";
import { isAgreed, matrix, situation } from "./material.js";
import { keyName, list, short } from "./words.js";

const CELLS = {
  has: ["has it", "good"],
  missing: ["missing", "bad"],
  unheard: ["missing", "bad"],
  none: ["no key", "soft"],
};

/** The map, and beside it all about one key. */
export const beside = (map, key) =>
  element("div", { class: "now" }, element("section", { class: "map" }, map), key);

/** The heading, which chooses another key, the table of its materials, and sentences. */
export function keyView(cluster, life, ms, find) {
  if (!life) return element("p", { class: "soft" }, "There are no keys yet.");
  const spans = cluster.regions.map((_, place) => keyAt(life, ms)[place]);
  const isOneState = new Set(spans.filter(Boolean).map((it) => it.state)).size === 1;
  const agreed = isOneState && isAgreed(cluster.regions, spans);
  const silent = silentAt(cluster, ms);
  const told = silent.length
    ? [`Of ${list(silent)}, this is only what was heard last, if anything.`]
    : situation(cluster.regions, life, spans);
  return [
    element(
      "h2",
      {},
      nameOf(life),
      " ",
      keyAlias(life) &&
        element("code", { class: "soft", title: life.key }, short(keyName(life.key))),
      cluster.keys.size > 1 &&
        button(["other keys ", element("kbd", {}, "/")], find, { id: "find", class: "quiet" }),
    ),
    keyTable(cluster.regions, life, spans),
    ...told.map((it) => element("p", { class: "why" }, it)),
    agreed && !told.length && element("p", { class: "soft" }, "All its regions say the same."),
    !isOneState &&
      !told.length &&
      element("p", { class: "soft" }, "Each region has a key state of its own."),
  ];
}

/** With more regions than this, each one that has the key gets a row instead of a column. */
const COLUMNS_MAX = 4;

function keyTable(regions, life, spans) {
  const known = matrix(life, spans);
  const rows = [states(spans), ...materials(life, known)];
  if (regions.length <= COLUMNS_MAX) return table(["Region", ...regions], rows);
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
  const state = (span) => {
    if (!span) return element("span", { class: "soft" }, "no key");
    const isUsable = span.state === "Enabled";
    return [
      element("span", { class: isUsable ? "" : "bad" }, span.state),
      span.primary && element("span", { class: "soft" }, ", primary"),
    ];
  };
  return ["Key state", ...spans.map((it) => [state(it)].flat().filter(Boolean))];
}

function materials(life, known) {
  return known.map((row) => [
    [
      element("b", { class: `material m${life.materials.indexOf(row.id) % 6}` }, row.name),
      element("code", { class: "soft", title: row.id }, short(row.id)),
      ` ${row.words}`,
    ],
    ...row.cells.map((it, place) => [
      element("span", { class: CELLS[it][1] }, CELLS[it][0]),
      it === "unheard" && element("small", { class: "soft" }, "not heard of it"),
      row.notes[place].map((note) => element("small", { class: "soft" }, note)),
    ]),
  ]);
}
