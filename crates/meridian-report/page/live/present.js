// The cluster as it is now. That is quick to read, however much has happened before.

import { learn, nothing } from "../cluster_state.js";
import { parsed } from "../look.js";
import { parser } from "./events.js";

export const NOW = "/events/now";

/**
 * What an answer from there tells. Nothing if somebody wants to see an earlier moment, or if there is
 * no such answer: whoever asks for all events next will hear why.
 */
export async function presentOf(answer) {
  const text = await answer.then((it) => (it.ok ? it.text() : "")).catch(() => "");
  const events = parser()(text);
  const isWanted = parsed(location.hash.slice(1)).at === undefined;
  if (!isWanted || events.at(-1)?.data.type !== "now") return undefined;
  const known = nothing();
  for (const { data } of events) learn(known, data);
  return known;
}
