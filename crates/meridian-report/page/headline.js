// The answer first: did it go well, what failed, and how to run it again.

import { copyButton } from "./copy_button.js";
import { element, mark } from "./dom.js";
import { count } from "./words.js";

/** The verdict on a run in one sentence. */
export function verdict({ application, cases, violation }) {
  const failed = cases.filter((it) => it.failure !== null).length;
  if (application) {
    return {
      good: !failed,
      words: failed ? "Your application did not survive" : "Your application survived",
    };
  }
  if (violation) return { good: false, words: `Meridian broke a promise: ${violation.promise}` };
  if (failed)
    return { good: false, words: `${failed} of ${count(cases.length, "step")} went wrong` };
  return { good: true, words: "Every promise was kept" };
}

/** What there is to say about it: what failed and why, or how much went well. */
function details({ application, cases, violation }) {
  const failed = cases.filter((it) => it.failure !== null);
  const why = (...words) => element("p", { class: "why" }, words);
  return [
    failed.map((it) => why(element("code", {}, it.name), ` ${it.failure}`)),
    application && element("p", {}, answered(application)),
    application &&
      violation &&
      why(mark(false), "Meridian broke a promise of its own. Please report it."),
    !application && violation && why(violation.what),
    !application &&
      cases.length > 0 &&
      !failed.length &&
      element("p", {}, `${count(cases.length, "step")} went as expected.`),
  ];
}

export function headline(report) {
  const { good, words } = verdict(report);
  const { name, replay } = report;
  return element(
    "header",
    {},
    element("p", { class: "name" }, element("b", {}, "Meridian"), ` ${name}`),
    element("h1", {}, mark(good), words),
    details(report),
    replay && again(replay),
  );
}

function answered({ answered, requests, refusals }) {
  if (!requests) return "It made no requests.";
  const late = refusals.filter((it) => it.answered_after_ms !== null).length;
  const retried = late ? `, ${late} of them only after a retry` : "";
  return `${answered} of ${count(requests, "request")} answered${retried}.`;
}

function again(replay) {
  const command = element("code", {}, replay);
  const copy = copyButton("Copy", replay, () => command);
  return element("div", { class: "again" }, element("span", {}, "Run it again"), command, copy);
}
