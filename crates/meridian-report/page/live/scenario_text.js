// A part of what happened, as the text of a scenario: the keys as they were, and then each call and
// each fault at its time.

import { faultsAt, keyAt, statusAt } from "#page/cluster_state.js";
import { faultTurns } from "#page/happenings.js";
import { expecting, label, numberOf, step } from "#page/operations.js";
import { profile, profileAfter } from "#page/profiles.js";
import { flow, span } from "#page/writing.js";

/** Shorter times between two steps are not written down. */
const PAUSE_MIN_MS = 200;
/** A longer pause becomes a `skip` step, so that a replay does not wait for it. */
const SKIP_MIN_MS = 60_000;
/** How long a scenario may take without saying so, and how long it may go on after its last step. */
const LENGTH_MS = 600_000;
const REST_MS = 60_000;

/** Calls of which the other regions of a key hear. */
const SPREADS = /Replicate|Primary|Material|Rotate/;

/** Everything that somebody did after one moment and until another. */
export function scenarioText(cluster, fromMs, toMs) {
  const isThen = ({ at_ms }) => at_ms > fromMs && at_ms <= toMs;
  const lags = profileAt(cluster, fromMs);
  const faults = [...faultsOf(cluster, fromMs, toMs), ...profileChanges(cluster).filter(isThen)];
  const done = [...cluster.changes.filter(isThen), ...faults].sort(
    (one, other) => one.at_ms - other.at_ms,
  );
  const lives = [...cluster.keys.values()].filter(({ key }) => done.some((it) => it.key === key));
  const nameOf = names(lives);
  const there = lives.map((life) => asItWas(cluster, life, fromMs, nameOf)).filter(Boolean);
  const begun = there.flatMap(({ calls }) => calls.map((it) => step(cluster, it, nameOf)));
  const steps = begun.filter((it) => it.call);
  /** Keys whose other regions may not have heard of an earlier step. */
  const spreading = new Set(steps.length ? lives : []);
  let lastMs = fromMs;
  for (const it of done) {
    const made = step(cluster, it, nameOf);
    if (!made.call && !it.fault) continue;
    // The first step need not wait for somebody to begin.
    const pauseMs = steps.length ? it.at_ms - lastMs : 0;
    const isSkipped = pauseMs >= SKIP_MIN_MS;
    if (isSkipped) steps.push({ skip: span(pauseMs) });
    const delay = pauseMs >= PAUSE_MIN_MS && !isSkipped ? span(pauseMs) : undefined;
    const life = cluster.keys.get(it.key);
    const heard = spreading.has(life) && heardBefore(cluster, life, it);
    if (heard) steps.push({ delay, ...expecting({ key: nameOf(life), ...heard }) }, made);
    else steps.push({ delay, ...made });
    if (heard?.converged) spreading.delete(life);
    if (SPREADS.test(it.type)) spreading.add(life);
    lastMs = it.at_ms;
  }
  const lines = (items) => items.map((it) => `  - ${flow(it)}\n`).join("");
  const lengthMs = toMs - fromMs + REST_MS;
  return [
    `version: ${steps.some((it) => it.skip) ? 6 : 1}\nname: recorded\n`,
    `topology: ${flow({ regions: cluster.regions })}\n`,
    lags && `profile: ${lags}\n`,
    lengthMs > LENGTH_MS && `time_limit: ${span(lengthMs)}\n`,
    there.length > 0 && `keys:\n${lines(there.map((it) => it.key))}`,
    steps.length > 0 && `timeline:\n${lines(steps)}`,
  ]
    .filter(Boolean)
    .join("");
}

/** The faults that were there and belong to no profile; none lasts longer than the scenario. */
function faultsOf({ faults }, fromMs, toMs) {
  const there = faults.filter((it) => it.began_ms <= toMs && (it.ended_ms ?? Infinity) > fromMs);
  const single = there.filter((it) => !profile(it));
  return single.map((fault) => {
    const began_ms = Math.max(fault.began_ms, fromMs);
    const ended_ms = Math.min(fault.ended_ms ?? toMs, toMs);
    return { at_ms: began_ms, type: "fault began", fault: { ...fault, began_ms, ended_ms } };
  });
}

const profileAt = (cluster, ms) => faultsAt(cluster, ms).map(profile).findLast(Boolean);

/** A profile that ends because another one begins is no change of its own. */
function profileChanges(cluster) {
  return faultTurns(cluster).filter((it) => {
    const [before, after] = [profileAt(cluster, it.at_ms - 1), profileAt(cluster, it.at_ms)];
    return before !== after && profileAfter(it) === (after ?? "instant");
  });
}

/** A short name for each key that no other one has. */
function names(lives) {
  const all = new Map();
  for (const [at, life] of lives.entries()) {
    const name = label(life).startsWith("mrk-") || /^\d/.test(label(life)) ? "key" : label(life);
    const isTaken = name === "key" || [...all.values()].includes(name);
    all.set(life.key, isTaken ? `${name}-${at + 1}` : name);
  }
  return (life) => all.get(life.key);
}

/** A key as scenarios make one, with the calls that lead from there to how it was at a moment. */
function asItWas(cluster, life, ms, nameOf) {
  const spans = keyAt(life, ms);
  const home = spans.findIndex((it) => it?.snapshot.author);
  if (home < 0) return undefined;
  const { snapshot } = spans[home];
  const { aliases = [], spec, usage = "ENCRYPT_DECRYPT" } = snapshot;
  const used = snapshot.materials.filter((it) => !it.state.startsWith("PENDING"));
  const places = [home, ...spans.keys()].filter(
    (it, at, all) => spans[it] && all.indexOf(it) === at,
  );
  const key = {
    name: nameOf(life),
    origin: snapshot.external ? "external" : "generated",
    region: cluster.regions[home],
    replicas: places.length > 1 ? places.slice(1).map((it) => cluster.regions[it]) : undefined,
    aliases: aliases.length ? aliases : undefined,
    multi_region: life.key.includes("/mrk-") ? undefined : false,
    ...(spec !== "SYMMETRIC_DEFAULT" && { spec, usage }),
    materials: snapshot.external ? used.map((it) => numberOf(life, it.id)) : undefined,
  };
  const calls = places.flatMap((place) => {
    const where = { region: cluster.regions[place], key: life.key };
    return setUp(spans[place].snapshot, aliases, used).map((it) => ({ ...where, ...it }));
  });
  return { key, calls };
}

/** The calls that lead to a snapshot from a new key with these aliases and materials. */
function setUp(snapshot, given, used) {
  const { author, aliases = [], days_until_deletion: days, handing_over_to: to } = snapshot;
  const held = snapshot.materials.filter((it) => it.held).map((it) => it.id);
  const [has, wants] = snapshot.external ? [used.map((it) => it.id), held] : [[], []];
  const without = (all, others) => all.filter((it) => !others.includes(it));
  const imports = { type: "ImportKeyMaterial", isNew: author, waits: !author };
  return [
    ...without(aliases, given).map((alias) => ({ type: "CreateAlias", alias })),
    ...without(given, aliases).map((alias) => ({ type: "DeleteAlias", alias })),
    ...without(wants, has).map((material) => ({ ...imports, material })),
    ...without(has, wants).map((material) => ({ type: "DeleteImportedKeyMaterial", material })),
    snapshot.state === "Disabled" && { type: "DisableKey" },
    days !== undefined && { type: "ScheduleKeyDeletion", days },
    author && to && { type: "UpdatePrimaryRegion", to },
  ].filter(Boolean);
}

/** What regions had heard when a call was made. When it is played, they may be slower. */
function heardBefore(cluster, life, { type, at_ms, region, material, isNew }) {
  const { regions } = cluster;
  const known = { in: [region], material: numberOf(life, material) };
  if (type === "ImportKeyMaterial" && !isNew) return known;
  const [before, after] = [keyAt(life, at_ms - 1), keyAt(life, at_ms)];
  const isExternal = after.some((it) => it?.snapshot.external);
  if (type === "RotateKeyOnDemand" && material && isExternal) {
    return { ...known, material_state: "PENDING_ROTATION" };
  }
  const isBusy = (it) => it && (it.snapshot.rotation || /Creating|Updating/.test(it.state));
  const isAtRest = (ms) => !statusAt(life, ms).undelivered && !keyAt(life, ms).some(isBusy);
  const members = regions.filter((it, place) => before[place] || it === region);
  // Without faults, a call is answered once the other regions have heard of it.
  const isInstant = !faultsAt(cluster, at_ms).length && !after.some((it) => it?.snapshot.rotation);
  const hadAgreed = members.length > 1 && (isInstant || [at_ms - 1, at_ms].some(isAtRest));
  return hadAgreed ? { in: members, converged: true } : undefined;
}
