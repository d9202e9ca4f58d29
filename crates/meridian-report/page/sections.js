// The whole page of a run, and the parts of it that most readers leave folded.

import { advice, operations } from "#page/application.js";
import { backToNow, bar, beside, board, card, heading } from "#page/board.js";
import { addCalls } from "#page/calls.js";
import { learn, nothing } from "#page/cluster_state.js";
import { element, folded, table, update } from "#page/dom.js";
import { eventList } from "#page/event_list.js";
import { finder } from "#page/find.js";
import { headline } from "#page/headline.js";
import { keyView } from "#page/key_view.js";
import { looking } from "#page/look.js";
import { regionMap } from "#page/map.js";
import { profile } from "#page/profiles.js";
import { promisesSection } from "#page/promises.js";
import { prose } from "#page/prose.js";
import { addRefusal } from "#page/refusals.js";
import { shortcuts } from "#page/shortcuts.js";
import { timeline } from "#page/timeline.js";
import { count, duration, grouped, keyName, list, moment } from "#page/words.js";

/** Everything about a run, from its JSON document. */
export function sections(report) {
  // A run on another process's cluster has no history.
  if (report.regions.length === 0) return [element("main", {}, headline(report))];
  const cluster = clusterOf(report);
  const look = looking(() => draw());
  const { application, violation } = report;
  const time = timeline(look, { isLive: false, title: title(report) });
  const events = eventList(look);
  const keys = card("key");
  const map = regionMap();
  const when = element("small", { class: "soft" });
  const top = element("header", { class: "bar" });
  const finding = finder(look);
  const find = () => finding.open(cluster, look.at ?? cluster.toMs);
  const toEnd = () => look.set({ at: undefined, other: undefined });
  const keyboard = shortcuts(
    { "/": { words: "Find a key", run: find }, ...events.shortcuts, ...time.shortcuts },
    toEnd,
  );
  const draw = () => {
    const key = chosenKey(cluster, look, violation);
    const marks = violation ? [{ ms: violation.at_ms, words: "violation" }] : [];
    Array.from(time.drawing(cluster, key, marks));
    events.draw(cluster);
    const ms = look.at ?? cluster.toMs;
    const name = element("span", { class: "run soft" }, report.name);
    const back = look.at !== undefined && backToNow("Back to the end", toEnd);
    update(top, bar({ said: name, back, help: () => keyboard.showModal() }));
    update(when, look.at === undefined ? "At the end of the run" : `At ${moment(Math.round(ms))}`);
    update(keys, keyView(cluster, key, ms, { find, other: look.other }));
    map.draw(cluster, ms, { key });
  };
  const go = (ms) => {
    look.set({ at: ms, other: undefined });
    time.element.scrollIntoView({ behavior: "smooth" });
  };
  // The first part of a story says what happened, and is all that one needs for the picture.
  const [, happened, ...story] = report.story?.split(/^## /m) ?? [];
  const trouble = happened && prose(happened).slice(1);
  const told = (part) => card("story", prose(`## ${part}`));
  const regions = card("map", heading("Regions", when), map.element);
  draw();
  return [
    top,
    element(
      "main",
      {},
      headline(report, go, trouble),
      board([time.element, beside(regions, keys)], events.element),
      story.length > 0 && element("div", { class: "stories" }, story.map(told)),
      application && advice(application),
      card(
        "rest",
        application?.operations.length > 0 &&
          folded("Requests by operation", () => operations(application)),
        promisesSection(report),
        cluster.faults.length > 0 &&
          folded(faultsTitle(cluster.faults), () => faults(cluster.faults)),
        report.unknown.length > 0 &&
          folded(`${count(report.unknown.length, "request")} with an unknown outcome`, () =>
            unknown(report.unknown),
          ),
        report.timings.convergence.count > 0 &&
          folded("Replication and rotation lag", () => timings(report)),
      ),
    ),
    footer(report),
    finding.element,
    keyboard,
  ];
}

/** Meridian ends all faults after the command, which must not change the final state. */
function untilEndOfCommand(events, endMs) {
  return events.flatMap((event) => {
    if (event.type === "fault_ended" && event.at_ms >= endMs) return { ...event, at_ms: endMs + 1 };
    return event.at_ms <= endMs ? event : [];
  });
}

/** What the events of a run say, with its calls. */
function clusterOf({ regions, events, application, clients, length_ms, key_names, violation }) {
  const cluster = nothing(regions);
  const endMs = (violation ? null : application?.ended_ms) ?? Infinity;
  for (const event of untilEndOfCommand(events, endMs)) learn(cluster, event);
  for (const life of cluster.keys.values()) life.scenarioName = key_names?.[keyName(life.key)];
  cluster.toMs = length_ms;
  const { calls, refusals } = application ?? clients;
  if (application && (calls.lanes.length || application.waits.length)) {
    const { waits, ended_ms } = application;
    const firstCallMs = calls.lanes.length ? calls.from_ms : Infinity;
    const fromMs = Math.min(firstCallMs, waits[0]?.began_ms ?? Infinity);
    // The wait for the regions to agree, after the application has ended, is not its own time.
    Object.assign(cluster, { waits, fromMs, toMs: ended_ms ?? calls.to_ms });
  }
  for (const { region, operation, buckets } of calls.lanes) {
    for (const { at_ms, ...became } of buckets) {
      const span = { from_ms: at_ms, to_ms: at_ms + calls.bucket_ms };
      addCalls(cluster.calls, region, operation, { ...span, ...became });
    }
  }
  for (const refusal of refusals) addRefusal(cluster, refusal);
  return cluster;
}

/** The key that is chosen, else the one that a violation is about, else the one that changed most. */
function chosenKey({ keys }, look, violation) {
  const busiest = [...keys.values()].sort((one, other) => other.changes - one.changes);
  return keys.get(look.key) ?? keys.get(violation?.key) ?? busiest[0];
}

const title = ({ application }) => (application ? "Requests and faults over time" : "Timeline");

/** A profile consists of many faults, which the user has not injected. */
function faultsTitle(faults) {
  const injected = faults.filter((it) => !profile(it)).length;
  const profiles = [...new Set(faults.map(profile).filter(Boolean))].map((it) => `profile ${it}`);
  const title = [...(injected ? [count(injected, "fault")] : []), ...profiles].join(" and ");
  return title[0].toUpperCase() + title.slice(1);
}

function faults(faults) {
  const rows = faults.map((it) => [
    moment(it.began_ms),
    it.ended_ms === null ? "until the end" : duration(it.ended_ms - it.began_ms),
    it.words.effect,
    it.words.place,
    it.ended_ms === null ? "" : count(it.struck, "time"),
  ]);
  return table(["Started", "Duration", "Fault", "Target", "Triggered"], rows);
}
function unknown(calls) {
  const rows = calls.map((it) => [
    moment(it.began_ms),
    it.ended_ms === null ? "the run ended" : `${duration(it.ended_ms - it.began_ms)}`,
    `${it.operation} in ${it.region}`,
    it.key ?? "",
    it.took_effect ? "took effect" : "no effect observed",
  ]);
  return table(["Started", "Timed out after", "Request", "Key", "Actual outcome"], rows);
}

function timings({ timings, timing_titles: titles }) {
  const pairs = Object.entries(timings.mixed_window_by_pair);
  const measured = [
    ...["convergence", "convergence_after_healing", "mixed_window"].map((name) => [
      titles[name],
      timings[name],
    ]),
    ...pairs.map(([pair, it]) => [`${titles.mixed_window}, ${pair}`, it]),
  ];
  const rows = measured
    .filter(([, it]) => it.count)
    .map(([what, it]) => [
      what,
      String(it.count),
      ...[it.median_ms, it.p99_ms, it.max_ms].map(duration),
    ]);
  return table(["Measure", "Samples", "Median", "99th percentile", "Maximum"], rows);
}

function footer({ regions, length_ms, seen, digest }) {
  const facts = [
    ["Regions", list(regions)],
    ["Duration", duration(length_ms)],
    ["Events", grouped(seen)],
    ["Digest", digest],
  ].filter(([, it]) => it !== null);
  return element(
    "footer",
    {},
    element(
      "dl",
      {},
      facts.map(([name, it]) => element("div", {}, element("dt", {}, name), element("dd", {}, it))),
    ),
  );
}
