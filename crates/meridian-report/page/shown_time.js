// Which part of the time is shown, and where zooming and moving aside lead.

/** The shortest part of the time that can be shown. */
const LENGTH_MIN_MS = 100;

/** The part of the time that is shown. */
export function shownTime(cluster, { to, length }) {
  const toMs = to > cluster.fromMs ? to : cluster.toMs;
  return { fromMs: Math.max(cluster.fromMs, toMs - (length ?? Infinity)), toMs };
}

/** So many times as much time. The moment `around` stays where it is. */
export function zoomed(cluster, look, by, around) {
  const { fromMs, toMs } = shownTime(cluster, look);
  const before = Math.max(1, toMs - fromMs);
  const length = Math.max(LENGTH_MIN_MS, before * by);
  const fixed = around >= fromMs && around <= toMs ? around : (fromMs + toMs) / 2;
  return within(cluster, length, fixed + ((toMs - fixed) * length) / before);
}

/** Later by a share of what is shown, or earlier. */
export function panned(cluster, look, share) {
  const { fromMs, toMs } = shownTime(cluster, look);
  return within(cluster, look.length, toMs + (toMs - fromMs) * share);
}

/** A part that ends with the newest moment goes on with it. */
function within({ fromMs, toMs }, length, end) {
  const to = Math.max(end, fromMs + (length ?? Infinity));
  return { length, to: to < toMs ? to : undefined };
}
