// What the regions say about the material of a key, and what its next rotation waits for.

import { list, short } from "./words.js";

/** `M1` for the first material of a key. */
export function materialName(life, id) {
  return `M${life.materials.indexOf(id) + 1}`;
}

/** The class that gives a material its colour. */
export function materialColour(life, id) {
  return id ? `m${life.materials.indexOf(id) % 6}` : "none";
}

/** The words on a span, the most important ones first. What is usual is not said. */
export function spanLabels(life, span) {
  const materials = [span.current, span.rotating_to].filter(Boolean);
  return [
    span.state === "Enabled"
      ? materials.map((id) => materialName(life, id)).join(" → ")
      : span.state,
    span.isBehind && "behind",
    span.lacks && `lacks ${materialName(life, span.lacks)}`,
    span.primary && "primary",
  ].filter(Boolean);
}

const STATES = {
  CURRENT: "encrypts",
  NON_CURRENT: "opens old ciphertexts",
  PENDING_ROTATION: "ready for the rotation",
  PENDING_MULTI_REGION_IMPORT_AND_ROTATION: "waits for every region",
};

/** With more old materials than this, those of which there is nothing to say share a row. */
const OLD_MAX = 2;

/** A row for each material that a region knows, and a cell for each region. */
export function matrix(life, spans) {
  const known = life.materials.filter((id) => spans.some((it) => it && materialIn(it, id)));
  const rows = known.map((id) => {
    const author = spans.find((it) => it?.snapshot.author);
    const told = materialIn(author, id) ?? spans.map((it) => materialIn(it, id)).find(Boolean);
    return {
      id,
      name: materialName(life, id),
      state: told.state,
      words: STATES[told.state] ?? told.state,
      cells: spans.map((span) => cell(span, id)),
      notes: spans.map((span) => notes(materialIn(span, id), told)),
    };
  });
  const isUsual = (cell) => cell === "has" || cell === "none";
  const old = rows.filter(
    (it) => it.state === "NON_CURRENT" && it.cells.every(isUsual) && !it.notes.flat().length,
  );
  if (old.length <= OLD_MAX) return rows;
  const shared = {
    ...old[0],
    id: undefined,
    name: `${old.length} older`,
    words: "open old ciphertexts",
  };
  return [shared, ...rows.filter((it) => !old.includes(it))];
}

function materialIn(span, id) {
  return span?.snapshot.materials.find((it) => it.id === id);
}

/** What one region says of a material: `has` it, is `missing` it, has not `heard` of it, or has no key. */
function cell(span, id) {
  if (!span) return "none";
  const material = materialIn(span, id);
  if (!material) return "unheard";
  return material.held ? "has" : "missing";
}

/** What else a region says of a material: a state that is not the primary's, and when it expires. */
function notes(material, told) {
  if (!material) return [];
  const { state, expires, held } = material;
  const date = expires && new Date(expires).toISOString().slice(0, 16).replace("T", " ");
  return [
    state !== told.state && `${STATES[state]} here`,
    date && `${held ? "expires" : "expired"} ${date} UTC`,
  ].filter(Boolean);
}

/** What is going on between the regions of a key, in sentences; the first one matters most. */
export function situation(regions, life, spans) {
  const author = spans.findIndex((it) => it?.snapshot.author);
  if (author < 0)
    return [
      spans.some(Boolean) ? "No region is primary." : "No region has the key at this moment.",
    ];
  const primaries = regions.filter((_, at) => spans[at]?.primary);
  if (primaries.length > 1)
    return [`${list(primaries)} each take themselves for the primary region.`];
  const { snapshot } = spans[author];
  const members = Object.keys(snapshot.replicas);
  const others = members.map((name) => regions.indexOf(name));
  const name = (id) => `${materialName(life, id)} (${short(id)})`;
  return [
    ...lacking(regions, spans, name),
    ...rotation(snapshot, name),
    ...pending(regions, spans, snapshot, { author, others, name }),
    ...behind(regions, spans, snapshot, others),
    snapshot.handing_over_to &&
      `${snapshot.handing_over_to} is about to become the primary region.`,
    snapshot.external && !snapshot.materials.length && "It waits for its first key material.",
  ].filter(Boolean);
}

/** Regions that cannot use the key, because they lack a material that has encrypted. */
function lacking(regions, spans, name) {
  return spans.flatMap((span, place) => {
    if (span?.state !== "PendingImport") return [];
    const used = span.snapshot.materials.filter((it) => !it.state.startsWith("PENDING"));
    const names = used.filter((it) => !it.held).map((it) => name(it.id));
    return names.length
      ? [`${regions[place]} cannot use the key until it has imported ${list(names)}.`]
      : [];
  });
}

function rotation({ rotation }, name) {
  if (!rotation) return [];
  const [to] = rotation;
  return [`A rotation${to ? ` to ${name(to)}` : ""} is under way.`];
}

function pending(regions, spans, snapshot, { author, others, name }) {
  const [rotatingTo] = snapshot.rotation ?? [];
  return snapshot.materials.flatMap(({ id, state }) => {
    if (id === rotatingTo) return [];
    if (state === "PENDING_ROTATION") {
      return [`Every region has ${name(id)}: RotateKeyOnDemand makes it the one that encrypts.`];
    }
    if (state !== "PENDING_MULTI_REGION_IMPORT_AND_ROTATION") return [];
    const all = [author, ...others];
    const without = all.filter((it) => !materialIn(spans[it], id)?.held);
    if (without.length) {
      const who = list(without.map((it) => regions[it]));
      return [`The next rotation waits until ${who} ${has(without)} imported ${name(id)}.`];
    }
    const untold = others.filter((it) => !snapshot.reported[regions[it]]?.includes(id));
    const who = list(untold.map((it) => regions[it]));
    return untold.length
      ? [`Every region has ${name(id)}, but ${regions[author]} has not heard so from ${who} yet.`]
      : [];
  });
}

const has = (regions) => (regions.length > 1 ? "have" : "has");

/** Regions that do not know the newest version yet. */
function behind(regions, spans, { version }, others) {
  const late = others.filter((it) => spans[it] && isBefore(spans[it].snapshot.version, version));
  const absent = others.filter((it) => !spans[it]);
  return [
    late.length &&
      `${list(late.map((it) => regions[it]))} ${has(late)} not heard the newest changes.`,
    absent.length &&
      `${list(absent.map((it) => regions[it]))} ${has(absent)} not made the replica yet.`,
  ];
}

/** Whether the one version of a key is older than the other. */
export function isBefore(one, other) {
  return one.epoch < other.epoch || (one.epoch === other.epoch && one.number < other.number);
}

/** Whether the regions of a key know the same about it. */
export function isAgreed(regions, spans) {
  const author = spans.find((it) => it?.snapshot.author);
  if (!author) return !spans.some(Boolean);
  if (spans.filter((it) => it?.primary).length > 1) return false;
  const others = Object.keys(author.snapshot.replicas).map((name) => spans[regions.indexOf(name)]);
  return others.every((it) => it && !isBefore(it.snapshot.version, author.snapshot.version));
}
