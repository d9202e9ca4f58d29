// Asks who somebody is, where the cluster wants to know. The access key stays in this tab: requests
// are signed here.

import { card } from "../board.js";
import { element } from "../dom.js";
import { subtle } from "./signing.js";

const KEPT = "meridian credentials";

/** The credentials that this tab was given before, if it was. */
export function credentials() {
  return JSON.parse(sessionStorage.getItem(KEPT) ?? "null") ?? undefined;
}

export function forget() {
  sessionStorage.removeItem(KEPT);
}

/** A form for an access key. It says why it asks. */
export function signingIn(why, done) {
  try {
    subtle();
  } catch ({ message }) {
    const reasons = [why, message].map((it) => element("p", {}, it));
    return element("main", {}, card("sign-in", element("h1", {}, "Not at this address"), reasons));
  }
  const field = (name, words, type) =>
    element(
      "label",
      {},
      words,
      element("input", { name, type, required: true, autocomplete: "off" }),
    );
  const form = element(
    "form",
    { class: "card sign-in" },
    element("h1", {}, "Sign in"),
    element("p", { class: "soft" }, why),
    field("accessKeyId", "Access key ID", "text"),
    field("secretAccessKey", "Secret access key", "password"),
    element("button", { class: "main" }, "Sign in"),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const given = Object.fromEntries(new FormData(form));
    sessionStorage.setItem(KEPT, JSON.stringify(given));
    done(given);
  });
  return element("main", {}, form);
}
