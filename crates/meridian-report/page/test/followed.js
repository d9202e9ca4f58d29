// A running cluster, and what the page would know of it.

import { after } from "node:test";

import { Cluster } from "../../../../clients/javascript/index.js";
import { learn, nothing } from "../cluster_state.js";
import { cluster } from "../live/cluster.js";
import { follow } from "../live/events.js";
import { performing } from "../live/performing.js";

const WAIT_MAX_MS = 30_000;

/** `until(holds)` resolves once something holds of what is `known`. */
export async function followed(regions) {
  const running = await Cluster.start({ regions });
  const { endpoint } = running;
  const page = cluster({ endpoint });
  const known = nothing();
  const waiting = new Set();
  async function until(holds) {
    if (holds(known)) return;
    const late = new Error(`this did not come to hold: ${holds}`);
    await new Promise((resolve, reject) => {
      waiting.add({ holds, resolve });
      setTimeout(reject, WAIT_MAX_MS, late).unref();
    });
  }
  const take = (events) => {
    for (const { data } of events) learn(known, data);
    for (const it of waiting) if (it.holds(known)) it.resolve(waiting.delete(it));
  };
  const isOver = new AbortController();
  const open = (signal, last) => page.open("/events", signal, last);
  follow(open, take, () => {}, isOver.signal);
  after(async () => {
    isOver.abort();
    await running.stop();
  });
  return { endpoint, known, page, until, perform: performing(page, until, () => {}) };
}
