// Real troubles of others, each with a report that is there at once, and a button that plays it here.

import { button, element, folded, table, update } from "../dom.js";
import { list } from "../words.js";

const PLAYING_MS = 500;

/**
 * The troubles as an `element` that unfolds, and a line that says what is `playing`. `showKey` gets
 * the key of one that was started here.
 */
export function gallery(api, act, showKey) {
  const words = element("span", { role: "status" });
  const left = element("span", { class: "soft" });
  const end = button("Stop", stop);
  const playing = element("p", { class: "playing", hidden: true }, words, left, end);
  const host = element("div", {});
  let replays;
  let isPlaying = false;
  let wantsKey = false;
  let timer;

  const all = async () => (replays ??= (await api.administer("GET", "/replays")).replays);

  async function ask() {
    const told = await api.administer("GET", "/playing");
    isPlaying = Boolean(told.name) && !told.end;
    playing.hidden = !told.name || (playing.hidden && !isPlaying && !wantsKey);
    update(words, `${told.name} ${told.end ?? "is being played"}.`);
    update(end, isPlaying ? "Stop" : "Close");
    for (const it of host.querySelectorAll("button")) it.disabled = isPlaying;
    if (wantsKey && told.key) showKey(told.key);
    wantsKey &&= isPlaying && !told.key;
    const lastsMs = isPlaying && (await all()).find((it) => it.name === told.name).lasts_ms;
    update(left, lastsMs > told.for_ms && `${roughly(lastsMs - told.for_ms)} left`);
  }

  async function watch() {
    // Not every cluster plays them, and the headline says if it does not answer.
    await ask().catch(() => {});
    clearTimeout(timer);
    if (isPlaying) timer = setTimeout(watch, PLAYING_MS);
  }

  async function play(name) {
    const begin = () => api.administer("POST", `/replays/${name}/play`);
    wantsKey = Boolean(await act(`Play ${name}`, begin, "It has begun."));
    await watch();
    if (playing.hidden) return;
    end.focus({ preventScroll: true });
    scrollTo({ top: 0 });
  }

  function stop() {
    if (isPlaying) act("Stop the replay", () => api.administer("DELETE", "/playing"));
    else playing.hidden = true;
  }

  function fill() {
    const instead = ({ status, message }) =>
      status === 403 ? message : "Only a cluster that `meridian up` has started can play them.";
    all()
      .then((it) => troubles(it, play), instead)
      .then((it) => host.append(it))
      .then(watch);
    return host;
  }

  watch();
  return { element: folded("Real troubles, to see and to play", fill), playing };
}

const roughly = (ms) =>
  ms < 90_000 ? `${Math.ceil(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`;

function troubles(replays, play) {
  const rows = replays.map(({ name, what, reports, lasts_ms, advances }) => [
    what,
    element("a", { href: `/replays/${name}`, target: "_blank" }, "see it"),
    [
      button("play it here", () => play(name), {
        "class": "link",
        "aria-label": `play it here: ${name}`,
      }),
      element(
        "small",
        { class: "soft" },
        roughly(lasts_ms),
        advances.length > 0 && `; moves all clocks ${list(advances)} ahead`,
      ),
    ],
    reports.map((it, number) => [
      element("a", { href: it, target: "_blank", rel: "noreferrer" }, `report ${number + 1}`),
      " ",
    ]),
  ]);
  return table(["What happened", "In virtual time", "On this cluster", "Who met it"], rows);
}
