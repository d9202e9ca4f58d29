// The live list of requests. It reads GET /requests/stream only while it is visible.

import { card, heading } from "#page/board.js";
import { button, element, tag, update } from "#page/dom.js";
import { follow } from "#page/live/events.js";
import { searchBox, selectBox } from "#page/live/filters.js";
import { filtered, hasFailed, merged } from "#page/live/request_log.js";
import { COLUMNS, requestRow } from "#page/live/request_row.js";
import { count, grouped } from "#page/words.js";

/** @import { Api, CallError, Cluster, Look, RequestRecord, View } from "#page/live/types.js" */
/** @import { RequestRow } from "#page/live/request_row.js" */

const PAGE_ROWS = 100;

/**
 * @param {Api} api
 * @param {Look} look
 * @param {() => void} redraw
 * @returns {View}
 */
export function requestsView(api, look, redraw) {
  const stream = requestStream(api, redraw);
  /** @type {RequestRecord[] | undefined} The list at the time of the pause. */
  let paused;
  let limit = PAGE_ROWS;
  /**
   * @type {{ records?: RequestRecord[], filters?: string, limit?: number, cluster?: Cluster,
   *   learned?: number }}
   */
  let drawn = {};

  const search = searchBox(look, "Filter requests", "Filter by operation, key, caller, context…");
  const region = selectBox(look, "region", "Region", "All regions");
  const result = selectBox(look, "result", "Result", "All results");
  /** @type {HTMLInputElement} */
  const ownReads = element("input", { type: "checkbox" });
  ownReads.addEventListener("change", redraw);
  const pause = button("Pause", () => setPaused(!paused), { class: "pause" });
  const more = button("Show older requests", () => {
    limit += PAGE_ROWS;
    setPaused(true);
  });
  const totals = element("span", { class: "soft totals" });
  const isPaused = tag("soft", "Paused");
  const notes = element("div", { role: "status" });
  const empty = element("p", { class: "empty soft" });
  const rows = requestTable(() => setPaused(true));

  /** @param {boolean} is */
  function setPaused(is) {
    // What the user clicked is in the list that is drawn, which may be a batch behind the stream.
    paused = is ? (paused ?? drawn.records) : undefined;
    if (!is) limit = PAGE_ROWS;
    redraw();
  }

  /** @param {Cluster} cluster */
  function drawList(cluster) {
    const records = paused ?? stream.records;
    const filters = JSON.stringify([look.filter, look.region, look.result, ownReads.checked]);
    // Aliases come with the events, which may arrive after the requests that they name.
    const { learned } = cluster;
    const hasNewEvents = !paused && (cluster !== drawn.cluster || learned !== drawn.learned);
    if (filters !== drawn.filters) limit = PAGE_ROWS;
    else if (records === drawn.records && limit === drawn.limit && !hasNewEvents) return;
    drawn = { records, filters, limit, cluster, learned };
    const found = filtered(records, { ...look, showsOwnReads: ownReads.checked }, cluster);
    rows.draw(found.slice(0, limit), cluster);
    const failed = grouped(found.filter(hasFailed).length);
    update(totals, `${count(found.length, "request")}, ${failed} failed`);
    more.hidden = found.length <= limit;
  }

  function emptyText() {
    if (!stream.isLoaded) return stream.error ? "" : "Loading requests…";
    if (look.filter || look.region || look.result) return "No request matches the filter.";
    const variable = element("code", {}, `export AWS_ENDPOINT_URL_KMS=${location.origin}`);
    return ["No requests yet. Point your application at this cluster:", variable];
  }

  return {
    element: card(
      "list requests",
      heading("Requests", isPaused, totals),
      element(
        "div",
        { class: "filters" },
        [search.element, region.element, result.element],
        element("label", {}, ownReads, " Meridian's lookups"),
        pause,
      ),
      [notes, rows.element, empty, more],
    ),
    find: search.focus,
    draw(cluster) {
      stream.open();
      search.draw();
      region.draw(cluster.regions);
      result.draw(["failed", "succeeded"]);
      drawList(cluster);
      update(pause, paused ? "Resume" : "Pause");
      isPaused.hidden = !paused;
      pause.classList.toggle("main", Boolean(paused));
      update(notes, streamNotes(stream));
      update(empty, emptyText());
      empty.hidden = !rows.element.hidden;
    },
    leave() {
      stream.close();
      paused = undefined;
      drawn.cluster = undefined;
    },
  };
}

/**
 * @param {Api} api
 * @param {() => void} changed
 */
function requestStream(api, changed) {
  /** @type {AbortController | undefined} */
  let connection;
  const stream = {
    /** @type {RequestRecord[]} */
    records: [],
    dropped: 0,
    isLoaded: false,
    /** @type {CallError | undefined} */
    error: undefined,
    open() {
      if (connection || document.hidden) return;
      connection = new AbortController();
      const request = (/** @type {AbortSignal} */ signal) => api.open("/requests/stream", signal);
      follow(request, take, onState, connection.signal);
    },
    close() {
      connection?.abort();
      connection = undefined;
    },
  };

  /** @param {{ data: { requests: RequestRecord[], dropped: number } }[]} events */
  function take(events) {
    stream.records = merged(
      stream.records,
      events.flatMap((it) => it.data.requests),
    );
    stream.dropped = events[events.length - 1].data.dropped;
    stream.isLoaded = true;
    changed();
  }

  /**
   * @param {string} state
   * @param {CallError} [reason]
   */
  function onState(state, reason) {
    stream.error = state === "lost" ? (reason ?? new Error("The stream ended.")) : undefined;
    // Retries would only fill the audit log. Opening the view again makes a new attempt.
    if (reason?.status === 403) connection?.abort();
    changed();
  }

  // A browser has only six connections to a host for all its tabs.
  document.addEventListener("visibilitychange", () =>
    document.hidden ? stream.close() : changed(),
  );
  return stream;
}

/** @param {{ error?: CallError, dropped: number }} stream */
function streamNotes({ error, dropped }) {
  const problem =
    error?.status === 403
      ? "You need the meridian:ReadHistory permission to see requests."
      : "The request log is disconnected. Retrying.";
  const sampled = "not logged: the log samples requests under heavy load.";
  return [
    error && element("p", { class: "notice bad" }, `${problem} ${error.message}`),
    dropped > 0 && element("p", { class: "notice" }, `${count(dropped, "request")} ${sampled}`),
  ];
}

/**
 * A table that keeps the elements of its rows, and with them focus, selection and open details.
 * @param {() => void} onOpen
 */
function requestTable(onOpen) {
  const headings = Object.entries(COLUMNS).map(([name, title]) =>
    element("th", { role: "columnheader", class: `of-${name}` }, title),
  );
  const head = element("thead", { role: "rowgroup" }, element("tr", { role: "row" }, headings));
  /** @type {HTMLElement} */
  const table = element("table", { role: "table", hidden: true }, head);
  /** @type {Map<string, RequestRow>} */
  let rows = new Map();
  return {
    element: table,
    /**
     * @param {RequestRecord[]} records
     * @param {Cluster} cluster
     */
    draw(records, cluster) {
      const old = rows;
      rows = new Map(
        records.map((it) => [it.id, old.get(it.id) ?? requestRow(it, cluster, onOpen)]),
      );
      for (const [id, row] of old) if (!rows.has(id)) row.element.remove();
      let previous = head;
      for (const row of rows.values()) {
        row.updateAlias(cluster);
        if (previous.nextSibling !== row.element) previous.after(row.element);
        previous = row.element;
      }
      table.hidden = !records.length;
    },
  };
}
