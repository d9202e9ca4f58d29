// What the regions say about the material of a key.

/** `M1` for the first material of a key. */
export function materialName(life, id) {
  return `M${life.materials.indexOf(id) + 1}`;
}

/**
 * The length in bytes of new symmetric key material.
 * @param {string} region
 * @returns {number}
 */
export function materialLength(region) {
  return region.startsWith("cn-") ? 16 : 32;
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
    span.isBehind && "lagging",
    span.lacks && `lacks ${materialName(life, span.lacks)}`,
    span.primary && "primary",
  ].filter(Boolean);
}

const STATES = {
  CURRENT: "current",
  NON_CURRENT: "decrypt only",
  PENDING_ROTATION: "ready for rotation",
  PENDING_MULTI_REGION_IMPORT_AND_ROTATION: "pending import",
};

/** With more old materials than this, those of which there is nothing to say share a row. */
const OLD_MAX = 2;

/** A row for each material that a region knows, and a cell for each region. */
export function matrix(life, spans, regions = []) {
  const known = life.materials.filter((id) => spans.some((it) => it && materialIn(it, id)));
  const rows = known.map((id) => {
    const author = spans.find((it) => it?.snapshot.author);
    const told = materialIn(author, id) ?? spans.map((it) => materialIn(it, id)).find(Boolean);
    const isAwaited = (place) =>
      told.state === "PENDING_MULTI_REGION_IMPORT_AND_ROTATION" &&
      author?.snapshot.external &&
      author.snapshot.replicas[regions[place]] &&
      !author.snapshot.reported?.[regions[place]]?.includes(id);
    return {
      id,
      name: materialName(life, id),
      state: told.state,
      words: STATES[told.state] ?? told.state,
      cells: spans
        .map((span) => cell(span, id))
        .map((it, place) => (it === "has" && isAwaited(place) ? "unacknowledged" : it)),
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
    words: "decrypt only",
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

/** Whether the one version of a key is older than the other. */
export function isBefore(one, other) {
  return one.epoch < other.epoch || (one.epoch === other.epoch && one.number < other.number);
}
