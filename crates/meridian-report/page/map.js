// The regions and the links between them, as they are at a moment.

import { drawn, element, show, table } from "#page/dom.js";
import { layout, roomOf } from "#page/map_layout.js";
import {
  linkItem,
  linkShapes,
  newsItem,
  newsShapes,
  nodeShapes,
  regionItem,
  regionShapes,
} from "#page/map_shapes.js";
import { scene, sceneWords } from "#page/scene.js";
import { count } from "#page/words.js";

/** Links that are put into words below the map, at most. */
const UNSAID_MAX = 4;

/** With more links than this, those without a fault are drawn thinly. */
const CROWDED = 15;

/**
 * An empty map. `draw` shows a cluster at a moment, with `nodes` by region if they are known. What is
 * on it can be pressed if `press` is there: it gets the ID, such as `eu-west-1/2`, and the element.
 */
export function regionMap({ press } = {}) {
  const layers = ["news", "links", "regions", "nodes"].map((name) => drawn("g", { class: name }));
  const picture = drawn("svg", { role: press ? "group" : "img" }, layers);
  /** What has no room in the picture. */
  const below = element("div", { class: "soft" });
  const inWords = element("div", { class: "unseen" });
  const host = element("div", { class: "regions-map" }, picture, below, inWords);
  const [keepNews, ...keepers] = layers.map((layer, at) => keeping(layer, at > 0 && press));
  const [keepLinks, keepRegions, keepNodes] = keepers;
  /** Nothing is drawn before the browser has told it. */
  let width;
  let shown;
  let told;

  function tell(rows) {
    if (told !== rows.join()) show(inWords, table(["Region or link", "Status"], rows));
    told = rows.join();
  }

  /** `known` may have the `nodes` by region, and the `key` whose state is shown. */
  function draw(cluster, ms, known = {}) {
    shown = [cluster, ms, known];
    if (!width) return;
    const seen = scene(cluster, ms, known.key);
    const { places, radius, height } = layout(cluster.regions.length, width);
    const at = new Map(cluster.regions.map((name, place) => [name, places[place]]));
    const regions = seen.regions.map((it) =>
      regionItem(it, at.get(it.id), { radius, width }, known.nodes?.get(it.id)),
    );
    const taken = places.map((it) => roomOf(it, radius));
    const ends = seen.links.map((it) => it.ends.map((end) => at.get(end)));
    const links = seen.links.map((it, index) =>
      linkItem(it, ends[index], radius, taken, ends.toSpliced(index, 1)),
    );
    picture.classList.toggle("crowded", links.length > CROWDED);
    picture.setAttribute("viewBox", `0 0 ${width} ${height}`);
    picture.setAttribute(
      "aria-label",
      `Regions and links. ${sceneWords(seen) || "No active faults."}`,
    );
    keepNews(
      seen.regions
        .filter((it) => it.changed !== undefined)
        .map((it) => newsItem(it, at.get(it.id), radius)),
      newsShapes,
    );
    keepLinks(links, linkShapes);
    keepRegions(regions, regionShapes);
    keepNodes(
      regions.flatMap((it) => it.nodes),
      nodeShapes,
    );
    tell(rowsOf(regions, links));
    show(
      below,
      unsaid(seen, press ? [] : links).map((it) => element("p", {}, it)),
    );
  }

  new ResizeObserver(([{ contentRect }]) => {
    const now = Math.round(contentRect.width);
    if (!now || now === width) return;
    width = now;
    if (shown) draw(...shown);
  }).observe(host);
  return { element: host, picture, draw };
}

function rowsOf(regions, links) {
  const said = ({ lines, nodes }) => [
    ...lines.slice(1).map(([words]) => words),
    ...nodes.map((it) => it.told),
  ];
  const rows = [...regions.map((it) => [it.id, said(it)]), ...links.map((it) => [it.id, it.words])];
  return rows.map(([id, words]) => [id, words.join("; ") || "healthy"]);
}

/** What there is to say about links that has no room at them. */
function unsaid({ alike }, links) {
  const said = alike.length ? [`Every link: ${alike.join(", ")}`] : [];
  const others = links.filter((it) => it.lines.length < it.words.length).map((it) => it.told);
  const more = others.length - UNSAID_MAX;
  return [
    ...said,
    ...others.slice(0, UNSAID_MAX),
    ...(more > 0 ? [`and ${count(more, "more link")}`] : []),
  ];
}

/** Draws again only what has changed. Who is at something stays there, and what moves goes on. */
function keeping(layer, press) {
  const kept = new Map();
  return (items, shapes) => {
    const ids = new Set(items.map((it) => it.id));
    for (const [id, { group }] of kept) {
      if (ids.has(id)) continue;
      group.remove();
      kept.delete(id);
    }
    for (const item of items) {
      const looks = JSON.stringify(item);
      if (kept.get(item.id)?.looks === looks) continue;
      const group = kept.get(item.id)?.group ?? layer.appendChild(made(item.id, press));
      kept.set(item.id, { group, looks });
      group.setAttribute("class", item.kind);
      if (press) group.setAttribute("aria-label", item.told);
      // Its name says it all.
      group.replaceChildren(drawn("g", { "aria-hidden": "true" }, shapes(item)));
    }
  };
}

function made(id, press) {
  if (!press) return drawn("g");
  const group = drawn("g", {
    "id": `map ${id}`,
    "data-id": id,
    "role": "button",
    "tabindex": "-1",
  });
  group.addEventListener("click", () => press(id, group));
  return group;
}
