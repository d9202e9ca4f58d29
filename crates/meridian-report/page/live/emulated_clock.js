// The cluster's emulated clock: how far it is ahead, and how to skip time.

import { parser } from "#page/live/events.js";
import { countdown } from "#page/words.js";

/**
 * @import { Api } from "#page/live/types.js"
 * @typedef {{ at_ms: number, date_ms: number, skipped_ms: number }} NowEvent
 * @typedef {{ region: string, clock_offset_ms: number, nodes: { reachable: boolean }[] }} RegionStatus
 * @typedef {(what: string, run: () => Promise<unknown>) => Promise<unknown>} Act
 * @typedef {ReturnType<typeof emulatedClock>} EmulatedClock
 */

/**
 * `onTime` gets the current `at_ms` after the clock has moved.
 * @param {{ api: Api, act: Act, onTime: (ms: number) => void }} page
 */
export function emulatedClock({ api, act, onTime }) {
  /** @type {Map<string, number>} Skipped and advanced time, of the regions that respond. */
  let offsets = new Map();
  /** How far the cluster's machine is ahead of the browser's. */
  let skewMs = -Infinity;
  let skippedMs = 0;
  let isStale = false;
  let isSkipping = false;

  /** @param {NowEvent} now */
  function setNow({ date_ms, skipped_ms }) {
    // The event that took the least time to arrive gives the best estimate.
    skewMs = Math.max(skewMs, date_ms - skipped_ms - Date.now());
    skippedMs = skipped_ms;
  }

  /** A skip in which nothing happens causes no event, so the page has to ask. */
  async function readTime() {
    isStale = false;
    try {
      const text = await (await api.open("/events/now")).text();
      const [{ data }] = parser()(text.slice(text.lastIndexOf("\ndata:")));
      setNow(data);
      onTime(data.at_ms);
    } catch {
      isStale = true;
    }
  }

  /** @param {RegionStatus[]} regions The response of GET /regions. */
  async function setRegions(regions) {
    const running = regions.filter((it) => it.nodes.some((node) => node.reachable));
    isStale ||= running.some((it) => it.clock_offset_ms !== (offsets.get(it.region) ?? 0));
    offsets = new Map(running.map((it) => [it.region, it.clock_offset_ms]));
    if (isStale) await readTime();
  }

  /** @param {number} milliseconds */
  async function requestSkip(milliseconds) {
    const { incomplete } = await api.administer("POST", "/clock/skip", { milliseconds });
    isStale = true;
    await setRegions(await api.administer("GET", "/regions").catch(() => []));
    if (incomplete) {
      throw new Error(`the time was skipped, but a region has not caught up: ${incomplete}`);
    }
  }

  return {
    setNow,
    setRegions,
    skippedMs: () => skippedMs,
    offsets: () => offsets,

    /**
     * A region's date in milliseconds since 1970, unless it does not respond.
     * @param {string} region
     */
    dateMs(region) {
      const ms = Date.now() + skewMs + (offsets.get(region) ?? NaN);
      return Number.isFinite(ms) ? ms : undefined;
    },

    /** @param {number} ms */
    async skip(ms) {
      // A double click must not skip a wait twice.
      if (isSkipping || !(ms > 0)) return;
      isSkipping = true;
      const words = ms < 1000 ? `${Math.ceil(ms)} ms` : countdown(ms);
      await act(`Skip ${words}`, () => requestSkip(Math.ceil(ms)));
      isSkipping = false;
    },
  };
}
