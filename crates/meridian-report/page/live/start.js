// Starts the page of a running cluster, and asks who somebody is if the cluster wants to know.

import { cluster } from "./cluster.js";
import { consolePage } from "./console_page.js";
import { follow } from "./events.js";
import { NOW, presentOf } from "./present.js";
import { credentials, forget, signingIn } from "./signing_in.js";

/** `present` is what the first picture shows, if there is one. */
export const start = (present) => begin(credentials(), present);

async function begin(who, present) {
  const api = cluster({ credentials: who });
  if (who) present ??= await presentOf(api.open(NOW));
  const stop = new AbortController();
  const state = (state, reason) => {
    if (reason?.status !== 403) return page.connected(state === "connected");
    stop.abort();
    forget();
    document.body.replaceChildren(signingIn(reason.message, begin));
  };
  const open = (signal, last) => api.open("/events", signal, last);
  follow(open, (events) => page.take(events), state, stop.signal);
  // The first events are on their way while it is made.
  const page = consolePage(api, present);
}
