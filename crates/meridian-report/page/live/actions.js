// What can be done with a key in its state, where, and why not if it cannot. The rules are those of
// KMS as far as the events tell what they ask for; a region has the last word.

import { isDeleting } from "../changes.js";
import { materialName } from "../material.js";
import { list } from "../words.js";

const ROTATIONS_MAX = 25;
const ONE_MATERIAL = "Only symmetric encryption keys rotate.";
const OWN_MATERIAL = "This page makes material for symmetric encryption keys only.";

/** Why a state refuses an operation. */
const STATES = {
  Disabled: (region) => `It is disabled in ${region}.`,
  PendingImport: (region) => `It lacks key material in ${region}.`,
  PendingDeletion: (region) => `It is being deleted in ${region}.`,
  Creating: (region) => `${region} is still making its replica.`,
  Updating: () => "Its primary region is changing.",
  Unavailable: (region) => `Its key store does not answer ${region}.`,
};

const USE = ["Disabled", "PendingDeletion", "PendingImport", "Creating", "Unavailable"];
const REFUSED_IN = {
  ImportKeyMaterial: ["PendingDeletion", "Creating", "Updating"],
  DeleteImportedKeyMaterial: ["Creating", "Updating"],
  RotateKeyOnDemand: USE,
  ReplicateKey: [...USE, "Updating"],
  UpdatePrimaryRegion: USE,
  EnableKey: ["PendingDeletion", "PendingImport", "Creating", "Updating"],
  DisableKey: ["PendingDeletion", "PendingImport", "Creating", "Updating"],
  ScheduleKeyDeletion: ["PendingDeletion", "Updating"],
  CancelKeyDeletion: [],
};

function stateWhy(type, region, span) {
  const state = isDeleting(span) ? "PendingDeletion" : span.state;
  return REFUSED_IN[type].includes(state) ? STATES[state](region) : undefined;
}

/**
 * Rows of actions: each has a name, and choices with `words`, the `calls`, and perhaps `why` it is not
 * possible. `isNext` marks what this state asks for, but for choices that are `isRare`; a row that
 * `isAwaited` is asked for although it may not be possible yet. `isMade` tells whether this page has
 * the bytes of a material.
 */
export function actions({ regions }, life, spans, isMade) {
  const place = spans.findIndex((it) => it?.snapshot.author);
  if (place < 0) return [];
  const here = {
    key: life.key,
    regions,
    life,
    home: regions[place],
    primary: spans[place],
    snapshot: spans[place].snapshot,
    members: regions.flatMap((region, at) => (spans[at] ? [{ region, span: spans[at] }] : [])),
    isMade,
  };
  return [cancel, enable, missing, rotate, newMaterial, discard, replicate, move, disable, schedule]
    .map((row) => row(here))
    .filter((row) => row.choices.length || row.why);
}

/** A choice that one call makes, in the region that is called. */
function choice(here, type, region, span, { words, where, why, ...more }) {
  const call = { type, region, key: here.key, ...more };
  return {
    words,
    where: where ?? more.to ?? region,
    calls: [call],
    why: stateWhy(type, region, span) ?? (why || undefined),
  };
}

const pendingOf = ({ materials }) => materials.find((it) => it.state.startsWith("PENDING"));

function newMaterial(here) {
  const { home, primary, snapshot, members, life } = here;
  const row = { name: "Import new material", choices: [] };
  if (!snapshot.external) return { ...row, why: "KMS makes the material of this key itself." };
  if (snapshot.spec !== "SYMMETRIC_DEFAULT") return { ...row, why: OWN_MATERIAL };
  const pending = pendingOf(snapshot);
  const why =
    pending && `${materialName(life, pending.id)} has to be rotated to or discarded first.`;
  const into = (words, where) =>
    choice(here, "ImportKeyMaterial", home, primary, { words, where, why, isNew: true });
  const all = into("Import new material everywhere", "into every region");
  const only = into(`Import new material only into ${home}`, `only into ${home}`);
  only.isRare = true;
  const others = members.filter((it) => it.region !== home);
  for (const { region, span } of others) {
    all.why ??= stateWhy("ImportKeyMaterial", region, span);
    all.calls.push({ type: "ImportKeyMaterial", region, key: here.key, isNew: false, waits: true });
  }
  return { ...row, isNext: !pending, choices: others.length ? [all, only] : [all] };
}

function discard(here) {
  const { home, primary, snapshot, life } = here;
  const row = { name: "Discard new material", choices: [] };
  const material = snapshot.external && pendingOf(snapshot)?.id;
  if (!material) return row;
  const where = materialName(life, material);
  const what = { words: `Discard ${where}`, where, material };
  return { ...row, choices: [choice(here, "DeleteImportedKeyMaterial", home, primary, what)] };
}

function missing(here) {
  const { snapshot, members, life, isMade } = here;
  const lacking = (snapshot.external ? snapshot.materials : []).flatMap(({ id }) => {
    const lacks = ({ span }) => !span.snapshot.materials.find((it) => it.id === id)?.held;
    return members.filter(lacks).map((it) => ({ ...it, id, name: materialName(life, id) }));
  });
  const choices = lacking.map(({ region, span, id, name }) => {
    const isHeard = span.snapshot.materials.some((it) => it.id === id);
    const why = !isMade(id)
      ? `This page did not make ${name}, so it does not have its bytes.`
      : !isHeard && `${region} has not heard of ${name} yet.`;
    const words = `Import ${name} into ${region}`;
    const where = `${name} into ${region}`;
    return choice(here, "ImportKeyMaterial", region, span, {
      where,
      words,
      why,
      material: id,
      isNew: false,
    });
  });
  return { name: "Import what is missing", isNext: true, choices };
}

function rotate(here) {
  const { home, primary, snapshot, life } = here;
  const pending = pendingOf(snapshot);
  const words = pending ? `Rotate to ${materialName(life, pending.id)}` : "Rotate";
  const why = rotateWhy(here, pending);
  return {
    name: "Rotate",
    isNext: true,
    isAwaited: Boolean(pending),
    choices: [choice(here, "RotateKeyOnDemand", home, primary, { where: "now", words, why })],
  };
}

function rotateWhy({ home, snapshot, members, life }, pending) {
  if (snapshot.spec !== "SYMMETRIC_DEFAULT") return ONE_MATERIAL;
  if (snapshot.rotation) return "A rotation is under way.";
  if (snapshot.on_demand_rotations >= ROTATIONS_MAX) {
    return `It was rotated on demand ${ROTATIONS_MAX} times, and AWS allows no more.`;
  }
  if (!snapshot.external || pending?.state === "PENDING_ROTATION") return undefined;
  if (!pending) return "It needs new material first.";
  const name = materialName(life, pending.id);
  const lacks = ({ span }) => !span.snapshot.materials.find((it) => it.id === pending.id)?.held;
  const without = members.filter(lacks).map((it) => it.region);
  return without.length
    ? `${list(without)} ${without.length > 1 ? "have" : "has"} not imported ${name} yet.`
    : `${home} has not heard yet that every region has ${name}.`;
}

const isMultiRegion = ({ key }) => key.includes("/mrk-");
const ONE_REGION = "It is not a multi-Region key.";

function replicate(here) {
  const { home, primary, snapshot, regions } = here;
  const row = { name: "Replicate to", choices: [] };
  if (!isMultiRegion(here)) return { ...row, why: ONE_REGION };
  const free = regions.filter((it) => it !== home && !snapshot.replicas[it]);
  if (!free.length) return { ...row, why: "Every region has it." };
  const choices = free.map((to) =>
    choice(here, "ReplicateKey", home, primary, { words: `Replicate to ${to}`, to }),
  );
  return { ...row, isNext: !Object.keys(snapshot.replicas).length, choices };
}

function move(here) {
  const { home, primary, snapshot, members } = here;
  const row = { name: "Make primary", choices: [] };
  if (!isMultiRegion(here)) return { ...row, why: ONE_REGION };
  const others = members.filter((it) => it.region !== home);
  if (!others.length) return { ...row, why: "No other region has it." };
  const choices = others.map(({ region: to, span }) => {
    const why = snapshot.handing_over_to
      ? STATES.Updating()
      : snapshot.rotation
        ? "A rotation is under way."
        : stateWhy("UpdatePrimaryRegion", to, span);
    return choice(here, "UpdatePrimaryRegion", home, primary, {
      words: `Make ${to} the primary region`,
      why,
      to,
    });
  });
  return { ...row, choices };
}

/** A row for what each region does on its own. */
function everyRegion(here, type, { name, isNext, words, isFor }) {
  const members = here.members.filter(({ span }) => isFor(span));
  const choices = members.map(({ region, span }) =>
    choice(here, type, region, span, { words: `${words} ${region}` }),
  );
  return { name, isNext, choices };
}

const enable = (here) =>
  everyRegion(here, "EnableKey", {
    name: "Enable",
    isNext: true,
    words: "Enable it in",
    isFor: (span) => span.state === "Disabled",
  });

const disable = (here) =>
  everyRegion(here, "DisableKey", {
    name: "Disable",
    words: "Disable it in",
    isFor: (span) => span.state !== "Disabled",
  });

const cancel = (here) =>
  everyRegion(here, "CancelKeyDeletion", {
    name: "Cancel the deletion",
    isNext: true,
    words: "Cancel its deletion in",
    isFor: isDeleting,
  });

const schedule = (here) =>
  everyRegion(here, "ScheduleKeyDeletion", {
    name: "Delete in 7 days",
    words: "Delete it in 7 days in",
    isFor: (span) => !isDeleting(span),
  });
