// Where on the map a fault is.

/** The name of what one region sends to another. */
export const way = (from, to) => `${from} → ${to}`;

/** Faults by where they are: by the way between two regions, or by the region. */
export function bySite(faults) {
  const found = new Map();
  for (const it of faults) {
    for (const site of sitesOf(it.fault)) {
      if (!found.has(site)) found.set(site, []);
      found.get(site).push(it);
    }
  }
  return (site) => found.get(site) ?? [];
}

function sitesOf({ link, node, region, calls, keys }) {
  if (link && !link.from.includes("/")) {
    const there = way(link.from, link.to);
    return link.both_directions ? [there, way(link.to, link.from)] : [there];
  }
  const name = region ?? calls?.region ?? keys?.region ?? (node ?? link?.from)?.split("/")[0];
  return name ? [name] : [];
}
