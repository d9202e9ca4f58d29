// Where things are on the map. Nothing here draws.

/** With more regions than this, they stand in two columns. */
const RING_MAX = 8;

const LETTER = 6.9;
const LINE = 16;

/** The places of so many regions, with the size of it all. The first one is at the top left. */
export function layout(count, width) {
  return count > RING_MAX ? columns(count, width) : ring(count, width);
}

/** How far the places of a ring are above and below its middle. */
const DOWN = [0, 0, 0, 84, 84, 100, 112, 128, 132];

function ring(count, width) {
  const radius = count > 5 ? 24 : 33;
  const across = Math.min(width / 2 - 44, 170);
  // Names with more lines than usual reach into the free space around the map.
  const [top, bottom] = [radius + 64, radius + 46];
  const down = DOWN[count];
  // The names of eight would touch if two of them were side by side.
  const turned = count === RING_MAX ? 0 : 1 / count;
  const angleOf = (at) => ((2 * at) / count - turned - 1 / 2) * Math.PI;
  const places = Array.from({ length: count }, (_, at) => {
    const [x, y] = count === 1 ? [0, 0] : [Math.cos(angleOf(at)), Math.sin(angleOf(at))];
    return {
      x: width / 2 + x * across,
      y: top + (y - Math.sin(angleOf(0))) * down,
      names: y < 0.01 ? "above" : "below",
    };
  });
  return { places, radius, width, height: Math.max(...places.map((it) => it.y)) + bottom };
}

const ROW = 44;

/** The columns are bent, so that no link runs through a region. */
function columns(count, width) {
  const radius = 16;
  const rows = Math.ceil(count / 2);
  const across = Math.max(46, width / 2 - 132);
  const places = Array.from({ length: count }, (_, at) => {
    const isLeft = at < rows;
    const row = at % rows;
    const bent = 20 * ((2 * row) / (rows - 1) - 1) ** 2;
    return {
      x: width / 2 + (isLeft ? -1 : 1) * (across - bent),
      y: 30 + row * ROW,
      names: isLeft ? "left" : "right",
    };
  });
  return { places, radius, width, height: 60 + (rows - 1) * ROW };
}

/** The room that lines of words take around their middle. */
export function sizeOf(lines) {
  const letters = Math.max(0, ...lines.map((it) => it.length));
  return { width: letters * LETTER, height: lines.length * LINE };
}

/** The room of a region with its name. */
export function roomOf({ x, y, names }, radius) {
  const name = {
    above: [-50, -radius - 24, 50, radius],
    below: [-50, -radius, 50, radius + 24],
    left: [-110, -radius, radius, radius],
    right: [-radius, -radius, 110, radius],
  };
  const [left, top, right, bottom] = name[names];
  return { left: x + left, right: x + right, top: y + top, bottom: y + bottom };
}

const overlap = (one, other) =>
  Math.max(0, Math.min(one.right, other.right) - Math.max(one.left, other.left)) *
  Math.max(0, Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top));

/** Whether the straight line through two places has corners of the box on both sides. */
function crosses([from, to], { left, right, top, bottom }) {
  const side = (x, y) => (to.x - from.x) * (y - from.y) > (to.y - from.y) * (x - from.x);
  return new Set([left, right].flatMap((x) => [side(x, top), side(x, bottom)])).size > 1;
}

const SHARES = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74, 0.2, 0.8];

/**
 * The share of a line at which words are least in the way of what is there, and whether they are in
 * its way at all. Takes that room. They never lie on the `others`, each a link's two ends.
 */
export function roomFor(lines, from, to, taken, others = []) {
  const { width, height } = sizeOf(lines);
  const tried = SHARES.map((share) => {
    const { x, y } = between(from, to, share);
    const box = {
      left: x - width / 2,
      right: x + width / 2,
      top: y - height / 2,
      bottom: y + height / 2,
    };
    const lost = taken.reduce((sum, it) => sum + overlap(box, it), 0);
    return { share, box, lost };
  });
  const [best] = tried
    .filter((it) => it.lost < (width * height) / 8 && !others.some((link) => crosses(link, it.box)))
    .sort((one, other) => one.lost - other.lost);
  const fits = Boolean(best);
  if (fits) taken.push(best.box);
  return { share: fits ? best.share : 0.5, fits };
}

export function between(from, to, share) {
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}

/** Half of the gap that words need in a line in this direction. */
export function gapFor(lines, { x, y }) {
  const { width, height } = sizeOf(lines);
  return Math.min(width / 2 / Math.abs(x), height / 2 / Math.abs(y)) + 5;
}
