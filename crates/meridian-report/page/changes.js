// What has changed for a key in one region between two looks at it. A change that a call makes has
// the name of its operation as type; the others come about by themselves.

const EMPTY = {
  aliases: [],
  replicas: {},
  materials: [],
  rotation: null,
  handing_over_to: null,
  on_demand_rotations: 0,
};

/** The changes from what a region said of a key to what it says; `before` is missing for a new one. */
export function changes(before, after) {
  const { author, external, enabled, state } = after;
  const old = before ?? { ...EMPTY, author, enabled, state };
  const isMultiRegion = after.key.includes("/mrk-");
  const kind = { external, isMultiRegion, ...specOf(after) };
  return [
    !before && (author ? { type: "CreateKey", ...kind } : { type: "joined" }),
    ...names(old.aliases ?? [], after.aliases ?? []),
    ...(external ? bytes(old, after) : []),
    usability(old, after),
    !old.author && author && { type: "became primary" },
    ...(old.author ? decisions(old, after) : []),
    ...encryption(old, after),
  ].filter(Boolean);
}

/** Nothing for a symmetric encryption key. */
export const specOf = ({ spec, usage = "ENCRYPT_DECRYPT" }) =>
  spec === "SYMMETRIC_DEFAULT" ? {} : { spec, usage };

function names(old, now) {
  const added = now.filter((it) => !old.includes(it));
  const removed = old.filter((it) => !now.includes(it));
  return [
    ...added.map((alias) => ({ type: "CreateAlias", alias })),
    ...removed.map((alias) => ({ type: "DeleteAlias", alias })),
  ];
}

/** What came of the bytes of imported material. */
function bytes(old, now) {
  const held = ({ materials }) => materials.filter((it) => it.held);
  const isIn = (materials, { id }) => materials.some((it) => it.id === id);
  const imported = held(now).filter((it) => !isIn(held(old), it));
  const lost = held(old).filter((it) => !isIn(held(now), it));
  return [
    ...imported.map((it) => {
      const isNew = now.author && !isIn(old.materials, it);
      return { type: "ImportKeyMaterial", material: it.id, isNew, expires: it.expires };
    }),
    ...lost.map(({ id }) => {
      // Material that has expired keeps its date, and material that was deleted does not.
      const expires = now.materials.find((it) => it.id === id)?.expires;
      // Pending material that the primary region deletes is gone everywhere.
      const isForgotten = !now.author && !isIn(now.materials, { id });
      const type = isForgotten ? "forgot" : expires ? "expired" : "DeleteImportedKeyMaterial";
      return { type, material: id };
    }),
  ];
}

export const isDeleting = ({ state }) => /^Pending(Replica)?Deletion$/.test(state);

function usability(old, now) {
  if (isDeleting(old) !== isDeleting(now)) {
    if (isDeleting(old)) return { type: "CancelKeyDeletion" };
    return { type: "ScheduleKeyDeletion", days: now.days_until_deletion };
  }
  if (old.state === "Creating" && now.state !== "Creating") {
    return { type: "was made", state: now.state };
  }
  // An import enables the key, too.
  const isImport = now.external && bytes(old, now).length > 0;
  if (old.enabled === now.enabled || isImport) return undefined;
  return { type: now.enabled ? "EnableKey" : "DisableKey" };
}

/** What only the primary region decides. */
function decisions(old, now) {
  const joined = Object.keys(now.replicas).filter((it) => !old.replicas[it] && it !== old.primary);
  // All of a hand-over may lie between two looks.
  const to = now.author ? now.handing_over_to : now.primary;
  const isAsked = now.on_demand_rotations > old.on_demand_rotations;
  const isReady = ({ id, state }) =>
    state === "PENDING_ROTATION" && !old.materials.some((it) => it.id === id && it.state === state);
  const ready =
    now.external && !joined.length && Object.keys(now.replicas).length
      ? now.materials.filter(isReady)
      : [];
  return [
    ...joined.map((to) => ({ type: "ReplicateKey", to })),
    to && to !== old.handing_over_to && { type: "UpdatePrimaryRegion", to },
    isAsked && { type: "RotateKeyOnDemand", material: now.rotation?.[0] ?? undefined },
    !isAsked && !old.rotation && now.rotation && { type: "rotates by itself" },
    ...ready.map(({ id }) => ({ type: "can rotate", material: id })),
  ];
}

function encryption(old, now) {
  const current = ({ materials }) => materials.find((it) => it.state === "CURRENT")?.id;
  const [from, to] = [current(old), current(now)];
  return from && to && from !== to ? [{ type: "encrypts", material: to }] : [];
}
