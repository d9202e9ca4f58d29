// The cluster as it is now. That is quick to read, however much has happened before.

import { learn, nothing } from "../cluster_state.js";
import { parsed } from "../look.js";

/** What these events tell. Nothing if some are missing, or if somebody wants to see an earlier moment. */
export function presentOf(events) {
  const isWanted = parsed(location.hash.slice(1)).at === undefined;
  if (!isWanted || events.at(-1)?.type !== "now") return undefined;
  const known = nothing();
  for (const event of events) learn(known, event);
  return known;
}
