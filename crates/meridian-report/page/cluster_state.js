// A cluster as its events tell it: what keys were where, what was wrong, and how calls ended. A
// report holds the events of a run, and a running cluster sends them.

import { addCalls, KEPT_MS } from "#page/calls.js";
import { addRefusal } from "#page/refusals.js";
import { firstAfter } from "#page/time.js";
import { keyName, short } from "#page/words.js";

/** A cluster of which nothing is known but its regions. */
export function nothing(regions = []) {
  return {
    regions,
    /** How many events have told of it. */
    learned: 0,
    /** When it began, in milliseconds since 1970; a recorded run does not say. */
    beganMs: undefined,
    /** The events do not say; a page knows it if somebody had to sign in. */
    checksSignatures: false,
    fromMs: 0,
    toMs: 0,
    keys: new Map(),
    keysLeftOut: 0,
    /** What became of keys, each with its time, key and region. */
    changes: [],
    faults: [],
    /** For each region, the times in which nothing was heard of it. */
    silences: [],
    /** By region and operation. */
    calls: new Map(),
    refusals: [],
    /** The same, but those that repeat one another are one. */
    refusalRuns: [],
  };
}

/** Takes one event in. */
export function learn(cluster, event) {
  cluster.toMs = Math.max(cluster.toMs, event.at_ms ?? 0);
  LEARN[event.type]?.(cluster, event);
  for (const [key, status] of Object.entries(event.statuses ?? {})) {
    const statuses = cluster.keys.get(key)?.statuses;
    // The clocks of two processes may differ.
    const at_ms = Math.max(event.at_ms, statuses?.at(-1)?.at_ms ?? -Infinity);
    statuses?.push({ ...status, at_ms });
  }
  for (const [key, actions] of Object.entries(event.actions ?? {})) {
    if (cluster.keys.has(key)) cluster.keys.get(key).actions = actions;
  }
  cluster.learned += 1;
}

const LEARN = {
  begin(cluster, { began_ms, at_ms, regions, keys_left_out }) {
    const known = { beganMs: began_ms, fromMs: at_ms, toMs: at_ms, keysLeftOut: keys_left_out };
    Object.assign(cluster, nothing(regions), known);
  },

  now(cluster, { at_ms, date_ms, skipped_ms }) {
    cluster.now = { at_ms, date_ms, skipped_ms };
  },

  saw(cluster, { at_ms, region, key, earlier, changes = [] }) {
    const life = cluster.keys.get(key.key) ?? newLife(key.key);
    cluster.keys.set(key.key, life);
    const spans = (life.spans[region] ??= []);
    const last = spans.at(-1);
    const before = last?.to_ms === Infinity ? last.snapshot : undefined;
    // Another node of the region tells again what is known.
    if (earlier && before && timeless(before) === timeless(key)) return;
    life.changes += 1;
    life.changedMs = Math.max(life.changedMs, earlier ? 0 : at_ms);
    life.learned = cluster.learned;
    for (const { id } of key.materials) {
      if (!life.materials.includes(id)) life.materials.push(id);
    }
    // What is told about the time before is no change.
    const isNews = before || (!earlier && at_ms !== (last?.to_ms ?? cluster.fromMs));
    const place = { at_ms, region, key: key.key, atPrimary: (before ?? key).author };
    if (isNews) note(cluster, place, changes.map(asCall));
    end(spans, at_ms);
    spans.push(spanOf(key, at_ms, earlier));
  },

  gone(cluster, { at_ms, region, key }) {
    const spans = cluster.keys.get(key)?.spans[region];
    if (spans?.at(-1).to_ms === Infinity) note(cluster, { at_ms, region, key }, [{ type: "gone" }]);
    end(spans, at_ms);
  },

  region_added(cluster, { name }) {
    cluster.regions = [...cluster.regions, name];
  },

  has_only(cluster, { at_ms, region, keys }) {
    const there = new Set(keys);
    for (const key of cluster.keys.keys()) {
      if (!there.has(key)) LEARN.gone(cluster, { at_ms, region, key });
    }
  },

  contact(cluster, { at_ms, region, answers }) {
    const spans = (cluster.silences[region] ??= []);
    end(spans, at_ms);
    if (!answers) spans.push({ from_ms: at_ms, to_ms: Infinity });
  },

  /** The region tells what it has now in the events that follow. */
  put_back(cluster, { at_ms, region }) {
    for (const { spans } of cluster.keys.values()) end(spans[region], at_ms);
  },

  fault_began(cluster, { at_ms, id, kind, site, fault, words }) {
    const same = cluster.faults.findLast((it) => it.id === id);
    // One that begins again the moment it ends goes on, unless another one has taken its place.
    if (same?.ended_ms === at_ms && JSON.stringify(same.fault) === JSON.stringify(fault)) {
      same.ended_ms = null;
      return;
    }
    const about = { id, kind, fault, words, places: placesOf(site) };
    cluster.faults.push({ ...about, began_ms: at_ms, ended_ms: null, struck: 0 });
  },

  fault_ended(cluster, { at_ms, id, struck }) {
    const fault = cluster.faults.findLast((it) => it.id === id && it.ended_ms === null);
    if (fault) Object.assign(fault, { ended_ms: at_ms, struck: fault.struck + struck });
  },

  calls(cluster, { at_ms, lasted_ms, sums }) {
    const from_ms = at_ms - lasted_ms;
    for (const { region, operation, outcome, count } of sums) {
      const calls = { from_ms, to_ms: at_ms, answered: 0, refused: 0, unknown: 0 };
      calls[became(outcome)] = count;
      addCalls(cluster.calls, cluster.regions[region], operation, calls);
    }
  },

  refused(cluster, { at_ms, region, operation, key_id, code, message, reason, explanation }) {
    const named = key_id && [...cluster.keys.keys()].find((it) => key_id.endsWith(keyName(it)));
    const where = cluster.regions[region];
    const cause = message || reason?.text || "";
    const [key, id] = [explanation?.key ?? named, explanation?.alias];
    addRefusal(cluster, { at_ms, region: where, operation, key, id, code, cause, explanation });
    for (const list of [cluster.refusals, cluster.refusalRuns]) {
      while (list[0].at_ms < at_ms - KEPT_MS) list.shift();
    }
  },
};

/** What a region says of a key, without what changes only because time passes. */
const timeless = (snapshot) => JSON.stringify({ ...snapshot, days_until_deletion: undefined });

/** A change with the members that the page's own calls have. */
const asCall = (it) => ({ ...it, isNew: it.new, isMultiRegion: it.multi_region });

function note({ changes, regions, beganMs }, { region, ...place }, found) {
  for (const it of found) {
    const change = { ...place, region: regions[region], ...it };
    const comesAfter = (other) => other?.at_ms === change.at_ms && turn(other) > turn(change);
    let at = firstAfter(changes, change.at_ms);
    while (beganMs !== undefined && comesAfter(changes[at - 1])) at -= 1;
    changes.splice(at, 0, change);
  }
}

/** What a running cluster notices in several regions at once has happened in this order. */
function turn({ type, atPrimary }) {
  // An alias that moves leaves the one key before it comes to the other.
  if (type === "DeleteAlias") return -1;
  if (["MaterialReady", "RotateKeyOnDemand"].includes(type)) return 2;
  return atPrimary ? 0 : 1;
}

function became(outcome) {
  if (outcome === "ok") return "answered";
  return outcome === "Cancelled" ? "unknown" : "refused";
}

const newLife = (key) => ({
  key,
  materials: [],
  changes: 0,
  changedMs: 0,
  spans: [],
  statuses: [],
  actions: [],
});

function end(spans, at_ms) {
  const last = spans?.at(-1);
  if (last?.to_ms === Infinity) last.to_ms = at_ms;
}

/** What a key is for a while, in short, and everything that its region says of it. */
function spanOf(snapshot, from_ms, isOlder) {
  const pending = snapshot.materials.find((it) => it.state.startsWith("PENDING"));
  return {
    from_ms,
    /** It began at some time before. */
    isOlder,
    to_ms: Infinity,
    state: snapshot.state,
    primary: snapshot.author && !snapshot.handing_over_to,
    current: snapshot.materials.find((it) => it.state === "CURRENT")?.id ?? null,
    /** New material that the region has heard of: it has imported it, or not. */
    next: pending?.held ? pending.id : undefined,
    lacks: pending?.held === false ? pending.id : undefined,
    rotating_to: snapshot.rotation?.[0] ?? null,
    snapshot,
  };
}

/** The regions of a fault by their numbers: none for all, two for a link. */
function placesOf(site) {
  if (site === "everywhere") return [];
  return [Object.values(site)[0]].flat();
}

/** The date at which `at_ms` was zero. It differs from `beganMs` once a reset has undone a skip. */
export function originMs({ beganMs, now }) {
  const ms = now?.date_ms - now?.at_ms;
  // Rounding alone must not give an event different times in two tabs.
  return Math.abs(ms - beganMs) > 100 ? ms : beganMs;
}

/** What each region says of a key at a moment; nothing where it has none. */
export function keyAt(life, ms) {
  const then = (spans) => spans?.findLast((it) => it.from_ms <= ms);
  return Array.from(life.spans, (spans) => {
    const span = then(spans);
    return span && span.to_ms > ms ? span : undefined;
  });
}

/** What the cluster says about a key at a moment: its `level`, `sentences` and `undelivered` messages. */
export function statusAt({ statuses }, ms) {
  return statuses[firstAfter(statuses, ms) - 1] ?? { level: "ok", sentences: [] };
}

/** The regions that do not answer at a moment. */
export function silentAt({ regions, silences }, ms) {
  return regions.filter((_, at) => silences[at]?.some((it) => it.from_ms <= ms && it.to_ms > ms));
}

/** The faults that are active at a moment. */
export function faultsAt(cluster, ms) {
  return cluster.faults.filter((it) => it.began_ms <= ms && (it.ended_ms ?? Infinity) > ms);
}

/** What people call a key: its newest alias in any region, its name in a scenario, or nothing. */
export function keyAlias(life) {
  const snapshots = life.spans.map((spans) => spans.at(-1).snapshot);
  const alias = snapshots.flatMap((it) => it.aliases ?? [])[0];
  return alias?.replace(/^alias\//, "") ?? life.scenarioName;
}

/** What to call a key in a sentence. */
export function nameOf(life) {
  return keyAlias(life) ?? short(keyName(life.key));
}

/** The keys that are there or were there: first those that changed last. */
export function keysByChange({ keys }) {
  return [...keys.values()].sort(
    (one, other) => other.changedMs - one.changedMs || other.learned - one.learned,
  );
}

/** The key that somebody has chosen, or else the one that changed last. */
export const shownKey = (cluster, { key }) => cluster.keys.get(key) ?? keysByChange(cluster)[0];
