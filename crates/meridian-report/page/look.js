// What somebody looks at: a key, a moment, a part of the time. It stands in the address of the page,
// so that it can be shared.

const MOMENTS = ["at", "other", "to"];
/** The console's view, its key, and the filters of its lists. */
const TEXTS = ["view", "key", "filter", "region", "result"];
const NUMBERS = [...MOMENTS, "length", "since"];

/** Somebody looks at the newest moment, and goes on with it. */
export const NOW = { at: undefined, other: undefined, to: undefined };

/** A gesture is over after such a pause. */
const REST_MS = 300;

/** Reads what an address says, and tells `changed` what is new. */
export function looking(changed) {
  let writing;
  const write = () => history.replaceState(null, "", `#${written(look)}`);
  const look = {
    /** The key, or nothing for the one that changed last. */
    key: undefined,
    /** The moment, or nothing for the newest. */
    at: undefined,
    /** A moment to compare with. */
    other: undefined,
    /** The end and the length of the part of the time that is shown. */
    to: undefined,
    length: undefined,
    /** The time of day from which the moments count. Each start of each node has its own. */
    since: undefined,
    countFrom(since) {
      for (const name of MOMENTS) {
        if (look[name] !== undefined) look[name] += (look.since ?? since) - since;
      }
      look.since = since;
    },
    /** `goesOn` while somebody drags: browsers limit how often a page may change its address. */
    set(news, { goesOn } = {}) {
      Object.assign(look, news);
      clearTimeout(writing);
      // A link or Back changes the URL before `hashchange` fires, and must not be overwritten.
      const { hash } = location;
      if (goesOn) writing = setTimeout(() => location.hash === hash && write(), REST_MS);
      else write();
      changed(look);
    },
  };
  const read = () => Object.assign(look, parsed(location.hash.slice(1)));
  addEventListener("hashchange", () => {
    read();
    changed(look);
  });
  read();
  return look;
}

export function parsed(text) {
  const fields = new URLSearchParams(text);
  const number = (name) => (/^-?\d{1,14}$/.test(fields.get(name)) ? +fields.get(name) : undefined);
  const numbers = NUMBERS.map((name) => [name, number(name)]);
  const texts = TEXTS.map((name) => [name, fields.get(name) ?? undefined]);
  return Object.fromEntries([...texts, ...numbers]);
}

export function written(look) {
  const isSet = (name) => look[name] !== undefined && (name !== "since" || MOMENTS.some(isSet));
  const fields = [...TEXTS, ...NUMBERS].filter(isSet);
  const text = (it) => (typeof it === "number" ? Math.round(it) : it);
  return new URLSearchParams(fields.map((name) => [name, text(look[name])])).toString();
}
