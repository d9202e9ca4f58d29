// Which item of a picture somebody looks at. A picture has rows, and a row has items in order of
// time. Nothing here draws.

const distance = (item, ms) => Math.max(item.from_ms - ms, ms - item.to_ms, 0);

/** The item of a row at a moment, or the nearest one within reach. */
export function nearest(items, ms, reachMs = Infinity) {
  let best = -1;
  items.forEach((item, at) => {
    const is = distance(item, ms);
    if (is <= reachMs && (best < 0 || is <= distance(items[best], ms))) best = at;
  });
  return best;
}

/** Where a key leads from here; nowhere if it leads nowhere. */
export function moved(rows, cursor, key) {
  const filled = rows.flatMap((items, row) => (items.length ? [row] : []));
  if (!filled.length) return undefined;
  // What somebody was at may have left the picture.
  if (cursor && !rows[cursor.row]?.[cursor.item]) return moved(rows, undefined, key);
  const { row, item } = cursor ?? { row: filled[0], item: -1 };
  const last = rows[row].length - 1;
  const at = (to) => ({ row, item: Math.min(last, Math.max(0, to)) });
  const other = (by) => {
    const to = filled[filled.indexOf(row) + by] ?? row;
    return { row: to, item: nearest(rows[to], rows[row][Math.max(0, item)].from_ms) };
  };
  const ways = {
    ArrowLeft: () => at(item - 1),
    ArrowRight: () => at(item + 1),
    Home: () => at(0),
    End: () => at(last),
    ArrowUp: () => other(-1),
    ArrowDown: () => other(cursor ? 1 : 0),
  };
  return ways[key]?.();
}
