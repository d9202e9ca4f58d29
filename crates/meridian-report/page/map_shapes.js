// The links, regions and nodes of a map: an item says how each one looks, and its shapes draw that.

import { drawn, styled } from "#page/dom.js";
import { between, gapFor, roomFor, sizeOf } from "#page/map_layout.js";

/** How far the ends of a cut link are from its words. */
const CUT_GAP = 9;

/** How far the two directions of a link are from its middle when only one is cut. */
const LANE = 3.5;

/** From one line of words to the next. */
const LINE = 15;

/** Faults under the name of a region, at most. */
const LINES_MAX = 2;
const LETTERS_MAX = 24;

/** Lines beside a region, at most: the next region is below. */
const LINES_BESIDE = 3;
const isBeside = ({ names }) => names === "left" || names === "right";

export function linkItem({ id, words, cut, ends, off }, [from, to], radius, taken, others) {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const way = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const [start, end] = [between(from, to, radius / length), between(to, from, radius / length)];
  /** As many of the first lines as there is room for. */
  const fitted = (lines) => {
    if (!lines.length) return { lines, share: 0.5 };
    const { fits, share } = roomFor(lines, start, end, taken, others);
    return fits ? { lines, share } : fitted(lines.slice(0, -1));
  };
  const room = fitted(words);
  const share = off ? besides(off, ends, length - 2 * radius) : room.share;
  const { lines } = room;
  const isCut = cut[0] && cut[1];
  const gap = (lines.length ? gapFor(lines, way) : 0) + (isCut ? CUT_GAP : 0);
  return {
    id,
    kind: `link${cut.some(Boolean) ? " cut" : ""}${words.length ? " wrong" : ""}`,
    told: `${id}${words.length ? `: ${words.join(", ")}` : ""}`,
    words,
    lines,
    start,
    end,
    way,
    middle: between(start, end, share),
    gap: Math.min(gap, Math.min(share, 1 - share) * (length - 2 * radius) * 0.85),
    isCut,
    /** The direction in which messages still pass while the other one is cut: 1 to the second end. */
    open: isCut ? 0 : cut[1] - cut[0],
  };
}

/** A region that is cut off lets go of its links where it is. */
function besides(off, ends, length) {
  const share = Math.min(0.5, (CUT_GAP + 7) / length);
  return off === ends[0] ? share : 1 - share;
}

export function linkShapes({ start, end, middle, gap, way, lines, isCut, open }) {
  const aside = ({ x, y }, by) => ({ x: x - way.y * by, y: y + way.x * by });
  const along = (by) => ({ x: middle.x + way.x * by, y: middle.y + way.y * by });
  const cap = (by, lane) => line(aside(along(by), lane - 6), aside(along(by), lane + 6));
  /** One side of the link, which a cut pulls away from the other one. */
  const half = (from, by, lane, isTorn) => {
    const d = line(aside(from, lane), aside(along(by), lane)) + (isTorn ? cap(by, lane) : "");
    const moves = { "--x": `${-way.x * by}px`, "--y": `${-way.y * by}px` };
    return styled(drawn("path", { class: isTorn ? "half torn" : "half", d }), moves);
  };
  const lane = (by, isTorn) => [half(start, -gap, by, isTorn), half(end, gap, by, isTorn)];
  return [
    drawn("path", { class: "reach", d: line(start, end) }),
    open
      ? [lane(-LANE, true), lane(LANE, false), arrow(open > 0 ? end : start, way, open)]
      : lane(0, isCut),
    lines.map((words, at) => {
      const y = middle.y + 4 + (at - (lines.length - 1) / 2) * LINE;
      return drawn("text", { x: middle.x, y }, words);
    }),
  ];
}

/** Where one direction is cut, an arrow shows the one that is not. */
function arrow({ x, y }, way, open) {
  const at = (back, aside) => ({
    x: x - way.x * back * open - way.y * (LANE + aside),
    y: y - way.y * back * open + way.x * (LANE + aside),
  });
  return drawn("path", {
    class: "half",
    d: line(at(10, -5), at(2, 0)) + line(at(2, 0), at(10, 5)),
  });
}

const line = (from, to) => `M${point(from)}L${point(to)}`;
const point = ({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`;

export function regionItem(
  { id, words: faulty, isDown, key, material, colour },
  place,
  { radius, width },
  nodes,
) {
  const words = wrongWith(nodes ?? [], faulty);
  const faults = words.slice(0, LINES_MAX).map(brief);
  if (words.length > LINES_MAX) faults[LINES_MAX - 1] = `${words.length - LINES_MAX + 1} more`;
  // Without nodes there is room for the material in the region itself.
  const inside = nodes?.length ? undefined : material;
  const role = key !== inside && key?.replace(`${inside} · `, "");
  const lines = [
    [id, "name"],
    ...(role ? [[role, "key"]] : []),
    ...faults.map((it) => [it, "what"]),
  ];
  return {
    id,
    kind: `region${isDown ? " down" : ""} ${colour ?? "none"}`,
    inside,
    told: [...lines.map(([words]) => words), ...(inside ? [inside] : [])].join(" "),
    lines: isBeside(place) ? lines.slice(0, LINES_BESIDE) : lines,
    ...place,
    radius,
    width,
    nodes: (nodes ?? []).map((node, at) => nodeItem(node, at, nodes.length, place, radius)),
  };
}

/** Without the details, if they would run into the words of the next region. */
const brief = (words) => (words.length > LETTERS_MAX ? words.replace(/ \(.*\)/, "") : words);

/** A ring that spreads from a region when the key changes there. */
export function newsItem({ id, changed, colour }, { x, y }, radius) {
  return { id, changed, kind: `news ${colour}`, x, y, radius };
}

export function newsShapes({ x, y, radius }) {
  return drawn("circle", { cx: x, cy: y, r: radius });
}

/** What is wrong with a region: its faults, and what they do not say of its nodes. */
function wrongWith(nodes, faulty) {
  if (nodes.length && nodes.every((it) => !it.answers))
    return faulty.length ? faulty : ["unreachable"];
  const isSaid = ({ number }) => faulty.some((it) => it.startsWith(`node ${number} `));
  const wrong = nodes.filter((it) => !isSaid(it) && (!it.answers || it.behind));
  return [
    ...(nodes.length && !nodes.some((it) => it.leads) ? ["no leader"] : []),
    ...faulty,
    ...wrong.map((it) => `node ${it.number} ${it.answers ? `${it.behind} behind` : "down"}`),
  ];
}

export function regionShapes({ x, y, radius, names, lines, width, inside, nodes }) {
  const [aside, anchor] = { left: [-radius - 8, "end"], right: [radius + 8, "start"] }[names] ?? [
    0,
    "middle",
  ];
  const first = { above: -radius - 9 - (lines.length - 1) * LINE, below: radius + 18 }[names] ?? 4;
  return [
    drawn("circle", { cx: x, cy: y, r: radius }),
    nodes.length > 1 && drawn("polygon", { class: "group", points: nodes.map(point).join(" ") }),
    lines.map(([words, kind], at) => {
      const half = anchor === "middle" ? sizeOf([words]).width / 2 : -Infinity;
      const within = Math.min(Math.max(x + aside, half), width - half);
      const place = { "x": within, "y": y + first + at * LINE, "text-anchor": anchor };
      return drawn("text", { ...place, class: kind }, `${words} `);
    }),
    inside && drawn("text", { x, "y": y + 5, "text-anchor": "middle", "class": "inside" }, inside),
  ];
}

function nodeItem({ id, leads, answers, behind, told }, at, count, { x, y }, radius) {
  const angle = ((2 * at) / count - 1 / 2) * Math.PI;
  const away = count === 1 ? 0 : radius * 0.5;
  return {
    id,
    kind: `node${leads ? " leads" : ""}${answers ? "" : " away"}${behind ? " behind" : ""}`,
    told,
    x: x + Math.cos(angle) * away,
    y: y + Math.sin(angle) * away,
    reach: radius * 0.42,
    radius: radius * 0.17,
  };
}

export function nodeShapes({ x, y, radius, reach, told }) {
  const [a, b] = [radius * 0.55, -radius * 0.55];
  return [
    drawn("circle", { class: "reach", cx: x, cy: y, r: reach }, drawn("title", {}, told)),
    drawn("circle", { class: "dot", cx: x, cy: y, r: radius }),
    drawn("path", {
      class: "cross",
      d: `M${x + a} ${y + a}L${x + b} ${y + b}M${x + a} ${y + b}L${x + b} ${y + a}`,
    }),
  ];
}
