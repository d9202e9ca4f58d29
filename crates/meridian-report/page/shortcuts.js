// Keys that work everywhere on the page, and the dialog that lists them.

import { element } from "./dom.js";

const READING = [
  ["← → ↑ ↓", "read a picture that is in focus"],
  ["Enter", "go to the moment that is read; with Shift, compare it with the one before"],
  ["Esc", "go back to the newest moment"],
  ["?", "show this list"],
];

/** Listens for keys; `actions` has for each one what it does, in words, and a function. */
export function shortcuts(actions, leave) {
  const own = Object.entries(actions).map(([key, { words }]) => [key, words]);
  const rows = [...own, ...READING].map(([keys, words]) =>
    element("div", {}, element("dt", {}, element("kbd", {}, keys)), element("dd", {}, words)),
  );
  const dialog = element("dialog", { "aria-label": "Keys" }, element("dl", {}, rows));
  dialog.addEventListener("click", () => dialog.close());
  addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || isWriting(event.target)) return;
    if (!dialog.isConnected || document.querySelector("dialog[open]")) return;
    const { run } = (!event.defaultPrevented && actions[event.key]) || {};
    if (!run && event.key !== "?" && event.key !== "Escape") return;
    if (event.key === "Escape") return leave();
    event.preventDefault();
    if (run) run();
    else dialog.showModal();
  });
  return dialog;
}

/** The field of a dialog has the focus for a moment longer than the dialog is open. */
const isWriting = (target) =>
  target.matches?.("input, textarea, select") && !target.closest("dialog");
