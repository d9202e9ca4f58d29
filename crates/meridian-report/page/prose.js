// The little of Markdown that the pages of replays are written in.

import { element } from "#page/dom.js";

/** The elements of a text: headings, paragraphs, lists, and code that is indented. */
export function prose(text) {
  return text
    .trim()
    .split(/\n{2,}/)
    .map(block);
}

function block(text) {
  const heading = /^#+ (.*)$/.exec(text);
  if (heading) return element("h2", {}, heading[1]);
  if (text.startsWith("    ")) return element("pre", {}, text.replaceAll(/^ {4}/gm, ""));
  if (!text.startsWith("- ")) return element("p", {}, inline(text));
  const items = text.slice(2).split(/\n- /);
  return element(
    "ul",
    {},
    items.map((it) => element("li", {}, inline(it))),
  );
}

/** Parts of a text with their kind: code, links, and what is between them. */
export function parts(text) {
  const found = text.replaceAll(/\s*\n\s*/g, " ").split(/(`[^`]+`|\[[^\]]+\]\([^)]+\))/);
  return found.filter(Boolean).map((part) => {
    if (part.startsWith("`")) return { code: part.slice(1, -1) };
    const [, words, href] = /^\[(.+)\]\((.+)\)$/.exec(part) ?? [];
    return href?.startsWith("https://") ? { words, href } : { words: words ?? part };
  });
}

export function inline(text) {
  return parts(text).map(({ code, words, href }) => {
    if (code) return element("code", {}, code);
    return href ? element("a", { href, rel: "noreferrer" }, words) : words;
  });
}
