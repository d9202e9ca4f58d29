// Makes faults at places of the map, and ends them.

import { bySite, way } from "#page/effects.js";
import { profile } from "#page/profiles.js";
import { endsOf } from "#page/scene.js";
import { ended } from "#page/live/active_faults.js";

const EFFECTS_OF_LINK = (one, other) => {
  const both = { link: { from: one, to: other, both_directions: true } };
  const only = (from, to) => ({ link: { from, to } });
  return [
    ["Cut (network partition)", { ...both, cut: {} }],
    [`Cut only to ${other}`, { ...only(one, other), cut: {} }],
    [`Cut only to ${one}`, { ...only(other, one), cut: {} }],
    ["Add 200 ms latency", { ...both, delay: { by_ms: 200 } }],
    ["Add 2 s latency", { ...both, delay: { by_ms: 2000 } }],
    ["Drop 50% of messages", { ...both, lose: {}, probability: 0.5 }],
  ];
};

const EFFECTS_OF_REGION = (region) => [
  ["Cut off from the other regions", { region, cut: {} }],
  ["Stop all its nodes", { region, crash: {} }],
  ["Add 1 s latency to requests", { calls: { region }, delay: { by_ms: 1000 } }],
  [
    "Throttle 50% of requests",
    { calls: { region }, refuse: { code: "ThrottlingException" }, probability: 0.5 },
  ],
  ["Serve reads 5 s stale", { region, stale: { by_ms: 5000 } }],
  ["Hold import acknowledgements (hold-material)", { keys: { region }, hold_material: {} }],
];

/** What a node does not answer under. */
const STOPS = ["crash", "replace", "pause"];

export function faultMaker({ api, change, active }) {
  /** Begins a fault in the place of the one that was made there before. */
  const begin = (what, id, fault) => {
    const { words, ms } = active.lasting();
    // An ID that needs no quotes in commands and addresses.
    const lasting = { id: id.replaceAll(/[^\w-]+/g, "_"), ...fault, duration_ms: ms };
    return change(`${what}${words}`, () => api.administer("POST", "/chaos/faults", lasting));
  };
  const end = (what, faults) =>
    change(what, () => Promise.all(faults.map(({ id }) => ended(api, id))));

  /** The faults at a region or link, without those of a profile. */
  function at(id) {
    const faultsOf = bySite(active.faults().filter((it) => !profile(it)));
    const [one, other] = endsOf(id);
    if (!other) return faultsOf(one);
    return [...new Set([...faultsOf(way(one, other)), ...faultsOf(way(other, one))])];
  }

  const heal = (id) => end(`Heal ${id}`, at(id));

  return {
    isCut: (id) => at(id).some(({ fault }) => "cut" in fault),
    cut: (id) => begin(`Cut ${id}`, id, EFFECTS_OF_LINK(...endsOf(id))[0][1]),
    heal,

    /** What can be done at a region or link: words, and the function that does it. */
    choices(id) {
      const ends = endsOf(id);
      const effects = ends.length > 1 ? EFFECTS_OF_LINK(...ends) : EFFECTS_OF_REGION(id);
      const lasting = active.lasting().words;
      return [
        ...(at(id).length ? [["Heal", () => heal(id)]] : []),
        ...effects.map(([words, fault]) => [
          words + lasting,
          () => begin(`${id}: ${words}`, id, fault),
        ]),
      ];
    },

    /** Stops a node, or starts it again. */
    toggle({ id, answers }) {
      const places = [id, id.split("/")[0]];
      const stopped = active
        .faults()
        .filter(
          ({ fault }) =>
            STOPS.some((it) => it in fault) && places.includes(fault.node ?? fault.region),
        );
      if (stopped.length) return end(`Restart ${id}`, stopped);
      if (answers) return begin(`Stop ${id}`, id, { node: id, crash: {} });
      const why = new Error("this node was not stopped by a fault. Start its process on its host.");
      return change(`Restart ${id}`, () => Promise.reject(why));
    },
  };
}
