// Starts the page of a running cluster, and asks who somebody is if the cluster wants to know.

import { element, nextFrame } from "../dom.js";
import { cluster } from "./cluster.js";
import { consolePage } from "./console_page.js";
import { follow, parser } from "./events.js";
import { first } from "./main.js";
import { presentOf } from "./present.js";
import { credentials, forget, signingIn } from "./signing_in.js";

/** Nothing if it is refused: whoever asks for all events next will hear why. */
async function askedPresent(api) {
  const text = api.open("/events/now").then((it) => it.text());
  return presentOf(parser()(await text.catch(() => "")).map((it) => it.data));
}

async function begin(who, present) {
  const api = cluster({ credentials: who });
  present ??= await askedPresent(api);
  const stop = new AbortController();
  const page = await consolePage(api, present, stop.signal);
  const state = (state, reason) => {
    if (reason?.status !== 403) return page.connected(state === "connected");
    stop.abort();
    forget();
    document.body.replaceChildren(signingIn(who && reason.message, begin));
  };
  const open = (signal, last) => api.open("/events", signal, last);
  await nextFrame();
  follow(open, page.take, state, stop.signal);
}

document.head.append(element("link", { rel: "icon", href: "/console/icon.svg" }));
nextFrame().then(() => begin(credentials(), first));
