// Real troubles of others, each with a report that is there at once, and a button that plays it here.

import { button, element, folded, table } from "../dom.js";

const PLAYING_MS = 1000;

/** The troubles as a part of the page that unfolds. */
export function gallery(api, act) {
  const status = element("p", { class: "soft", role: "status" });
  const watch = async () => {
    const { playing, trouble } = await api.administer("GET", "/replays");
    if (playing) status.textContent = `${playing} is being played: the timeline shows it.`;
    else status.textContent = trouble ? `It stopped: ${trouble}` : "It is over.";
    if (playing) setTimeout(watch, PLAYING_MS);
  };
  const play = (name) =>
    act(`play ${name}`, () => api.administer("POST", `/replays/${name}/play`)).then(watch);
  const host = element("div", {});
  const fill = async () => {
    const { replays } = await api.administer("GET", "/replays");
    host.replaceChildren(status, list(replays, play));
  };
  return folded("Real troubles, to see and to play", () => {
    fill().catch(() =>
      host.replaceChildren("Only a cluster that `meridian up` has started can play them."),
    );
    return host;
  });
}

function list(replays, play) {
  const rows = replays.map(({ name, what, reports }) => [
    what,
    element("a", { href: `/replays/${name}`, target: "_blank" }, "see it"),
    button("play it here", () => play(name), {
      "class": "link",
      "aria-label": `play ${name} here`,
    }),
    reports.map((it, number) => [
      element("a", { href: it, target: "_blank", rel: "noreferrer" }, `report ${number + 1}`),
      " ",
    ]),
  ]);
  return table(["What happened", "In virtual time", "On this cluster", "Who met it"], rows);
}
