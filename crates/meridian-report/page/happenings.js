// What happened, in words and in order: calls and their consequences, faults, refusals, and what
// led to a refusal.

import { faultsAt, keyAlias } from "#page/cluster_state.js";
import { materialName } from "#page/material.js";
import { profile } from "#page/profiles.js";
import { codeName } from "#page/refusals.js";
import { firstAfter } from "#page/time.js";
import { count, duration, keyName, short } from "#page/words.js";

const WORDS = {
  "CreateKey": ({ region, key }) => `${region} created key ${key}`,
  "CreateAlias": ({ region, id, alias }) => `${region} created ${alias} for key ${id}`,
  "DeleteAlias": ({ region, alias }) => `${region} deleted ${alias}`,
  "ReplicateKey": ({ region, key, to }) => `${region} replicated ${key} to ${to}`,
  "UpdatePrimaryRegion": ({ region, key, to }) =>
    `${region} started changing the primary region of ${key} to ${to}`,
  "ImportKeyMaterial": ({ region, key, material }) => `${region} imported ${material} of ${key}`,
  "DeleteImportedKeyMaterial": ({ region, key, material }) =>
    `${region} deleted ${material} of ${key}`,
  "RotateKeyOnDemand": ({ region, key }) => `${region} started rotating ${key}`,
  "EnableKey": ({ region, key }) => `${region} enabled ${key}`,
  "DisableKey": ({ region, key }) => `${region} disabled ${key}`,
  "ScheduleKeyDeletion": ({ region, key }) => `${region} scheduled the deletion of ${key}`,
  "CancelKeyDeletion": ({ region, key }) => `${region} cancelled the deletion of ${key}`,
  "ReplicaCreated": ({ region, key }) => `${region} received its replica of ${key}`,
  "ReplicaReady": ({ region, key }) => `${region} finished creating its replica of ${key}`,
  "BecamePrimary": ({ region, key }) => `${region} became the primary region of ${key}`,
  "MaterialReady": ({ region, key, material }) =>
    `${region} received every region's acknowledgement of ${material} of ${key}`,
  "AutomaticRotation": ({ region, key }) => `${region} started an automatic rotation of ${key}`,
  "MaterialCurrent": ({ region, key, material }) => `${region} switched ${key} to ${material}`,
  "MaterialExpired": ({ region, key, material }) => `${material} of ${key} expired in ${region}`,
  "MaterialDiscarded": ({ region, key, material }) => `${region} discarded ${material} of ${key}`,
  "gone": ({ region, key }) => `${key} was deleted from ${region}`,
};

function faultSentence({ words, began_ms, ended_ms }) {
  const lasted = ended_ms === null ? "" : ` for ${duration(ended_ms - began_ms)}`;
  return `${words.place}: ${words.effect}${lasted}`;
}

/** One happening as a sentence. */
export function sentence(cluster, it) {
  const lags = it.fault && profile(it.fault);
  if (lags) return `Profile ${lags} ${it.type === "fault began" ? "started" : "ended"}`;
  if (it.type === "fault began") return faultSentence(it.fault);
  if (it.type === "fault ended") {
    return `${it.fault.words.place}: fault ended after ${duration(it.at_ms - it.fault.began_ms)}`;
  }
  if (it.type === "refused") {
    // Of many refusals, a running cluster tells only some.
    const some = cluster.beganMs === undefined ? "" : " at least";
    const times = it.times > 1 ? `${some} ${count(it.times, "time")}` : "";
    const cause = shortenArns(cluster, it.cause, it.region);
    // AWS sends some errors, such as InvalidCiphertextException, without a message.
    const error = [codeName(it.code), cause].filter(Boolean).join(": ");
    return `${it.operation} in ${it.region} failed${times}: ${error}`;
  }
  const life = cluster.keys.get(it.key);
  const id = short(keyName(it.key));
  const material = it.material && materialName(life, it.material);
  return WORDS[it.type]({ ...it, id, key: keyAlias(life) ?? id, material });
}

/** Up to so many things that happened around a moment, the newest first. */
export function happenings(cluster, ms, lengths) {
  const parts = [
    near(cluster.changes, ms, lengths),
    near(faultTurns(cluster), ms, lengths),
    near(cluster.refusalRuns, ms, lengths).map((it) => ({ ...it, ...named(it.cause) })),
  ];
  const all = parts.flat().sort((one, other) => one.at_ms - other.at_ms);
  return near(all, ms, lengths).reverse();
}

/** Those of a sorted list that are last before a moment, and first after it. */
function near(list, ms, { before, after }) {
  const next = firstAfter(list, ms);
  return list.slice(Math.max(0, next - before), next + after);
}

/** Faults as they begin and end; those of a profile are one. */
export function faultTurns({ faults }) {
  const turns = faults.flatMap((fault) => [
    { at_ms: fault.began_ms, type: "fault began", fault },
    ...(fault.ended_ms === null ? [] : [{ at_ms: fault.ended_ms, type: "fault ended", fault }]),
  ]);
  const seen = new Set();
  const isFirst = ({ at_ms, type, fault }) => {
    const turn = profile(fault) && `${profile(fault)} ${type} ${at_ms}`;
    return !turn || (!seen.has(turn) && seen.add(turn));
  };
  return turns.filter(isFirst).sort((one, other) => one.at_ms - other.at_ms);
}

const ARN = /arn:[\w-]+:kms:([\w-]+):(\d{12}):(key|alias)\/([\w/-]+)/;

/** The key or the alias in an error message, for the command that repeats the request. */
function named(message) {
  const [, , account, kind, id] = ARN.exec(message) ?? [];
  if (!id) return {};
  return kind === "key" ? { key: `${account}/${id}` } : { id: `alias/${id}` };
}

/**
 * A message with names in place of ARNs. A name says its region if the message involves another
 * region than the request's, and ARNs that would get the same name stay as they are.
 * @param {{ keys: Map<string, object> }} cluster
 * @param {string} message
 * @param {string} requestRegion
 * @returns {string}
 */
function shortenArns({ keys }, message, requestRegion) {
  const pattern = new RegExp(ARN, "g");
  const arns = [...message.matchAll(pattern)];
  const isLocal = arns.every(([, region]) => region === requestRegion);
  const names = new Map();
  for (const [arn, region, account, kind, id] of arns) {
    const life = keys.get(`${account}/${id}`);
    const name = kind === "alias" ? id : (life && keyAlias(life)) || short(id);
    names.set(arn, isLocal ? name : `${name} in ${region}`);
  }
  return message.replaceAll(pattern, (arn) => {
    const same = [...names.values()].filter((it) => it === names.get(arn));
    return same.length > 1 ? arn : names.get(arn);
  });
}

/** What tells a happening from the others. It is an ID of an element, too. */
export function idOf({ at_ms, type, region, key, material, to, alias, fault, operation }) {
  const parts = [at_ms, type, region, key, material, to, alias, fault?.id, operation];
  return parts
    .filter((it) => it !== undefined)
    .join("-")
    .replaceAll(/[^\w-]/g, "_");
}

/** For each cause, the changes in the request's region that lead to it, and those that end it. */
const CHANGES = {
  key_disabled: [["DisableKey", "CancelKeyDeletion"], ["EnableKey"]],
  key_pending_deletion: [["ScheduleKeyDeletion"], ["CancelKeyDeletion"]],
  key_not_found: [["gone"], ["CreateKey", "ReplicaCreated"]],
  key_not_replicated: [["ReplicateKey"], []],
  alias_not_found: [["DeleteAlias"], ["CreateAlias"]],
  replica_creating: [["ReplicaCreated"], []],
  primary_changing: [["UpdatePrimaryRegion"], []],
  material_missing: [
    ["DeleteImportedKeyMaterial", "MaterialExpired", "CreateKey", "ReplicaCreated"],
    ["ImportKeyMaterial"],
  ],
  import_missing: [["ImportKeyMaterial"], []],
  import_not_replicated: [["ImportKeyMaterial"], []],
  rotation_pending: [["ImportKeyMaterial"], []],
};

/** The event for what the explanation of a failed request names: a fault, or else a change. */
export function causeOf({ faults, changes }, { at_ms, region, explanation }) {
  if (!explanation) return undefined;
  // A running cluster reports a request at once, and a fault or a change a little later.
  const blamed = faults.filter((it) => explanation.faults.includes(it.id));
  const fault = blamed.findLast((it) => it.began_ms <= at_ms) ?? blamed[0];
  if (fault) return { at_ms: fault.began_ms, type: "fault began", fault };
  const [begins, ends] = CHANGES[explanation.cause] ?? [[], []];
  const related = changes.filter(
    (it) =>
      (it.region === region || it.to === region) &&
      (explanation.alias ? it.alias === explanation.alias : it.key === explanation.key) &&
      (begins.includes(it.type) || ends.includes(it.type)),
  );
  const next = firstAfter(related, at_ms);
  return [related[next - 1], related[next]].find((it) => begins.includes(it?.type));
}

/** The faults that were there when something happened, and may have to do with it. */
export function meanwhile(cluster, { at_ms, region, fault }) {
  const place = cluster.regions.indexOf(region);
  const touches = ({ places }) => !places.length || places.includes(place);
  const there = fault ? [] : faultsAt(cluster, at_ms).filter(touches);
  return there.map((fault) => ({ at_ms: fault.began_ms, type: "fault began", fault }));
}

/** Changes that cancel each other. */
const OPPOSITES = [
  ["CreateAlias", "DeleteAlias"],
  ["EnableKey", "DisableKey"],
  ["ScheduleKeyDeletion", "CancelKeyDeletion"],
  ["ImportKeyMaterial", "DeleteImportedKeyMaterial"],
  ["ImportKeyMaterial", "MaterialExpired"],
  ["ImportKeyMaterial", "MaterialDiscarded"],
];

const undoes = (one, other) =>
  one.type !== other.type &&
  ["key", "alias", "material"].every((it) => one[it] === other[it]) &&
  OPPOSITES.some((pair) => pair.includes(one.type) && pair.includes(other.type));

/** What changed between two moments and was not undone, in sentences for each region. */
export function differences(cluster, fromMs, toMs) {
  const { changes, regions } = cluster;
  const between = changes.slice(firstAfter(changes, fromMs), firstAfter(changes, toMs));
  return regions.map((region) => {
    const left = [];
    for (const it of between.filter((change) => change.region === region)) {
      const undone = left.findLastIndex((earlier) => undoes(it, earlier));
      if (undone < 0) left.push(it);
      else left.splice(undone, 1);
    }
    return { region, changed: left.map((it) => sentence(cluster, it)) };
  });
}
