// The answer first: did it go well, what failed, and how to run it again.

import { card } from "./board.js";
import { copyButton } from "./copy_button.js";
import { element, mark } from "./dom.js";
import { brokenPromise } from "./promises.js";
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
function details({ application, cases, violation, warnings }, go) {
  const failed = cases.filter((it) => it.failure !== null);
  const why = (...words) => element("p", {}, words);
  return [
    failed.map((it) => why(element("code", {}, it.name), ` ${it.failure}`)),
    application && element("p", {}, answered(application)),
    warnings.map((it) => why(element("strong", {}, "Warning: "), it)),
    application &&
      violation &&
      why(mark(false), "Meridian broke a promise of its own. Please report it."),
    violation && brokenPromise(violation, go),
    !application &&
      cases.length > 0 &&
      !failed.length &&
      element("p", {}, `${count(cases.length, "step")} went as expected.`),
  ];
}

/** `go` shows a moment. A replay that went as it should is first of all about its `trouble`. */
export function headline(report, go, trouble) {
  const { good, words } = verdict(report);
  const verdictAs = (name) => element(name, {}, mark(good), words);
  const { replay } = report;
  return card(
    "verdict",
    good && trouble ? element("h1", {}, report.name) : verdictAs("h1"),
    trouble && element("div", { class: "story" }, trouble),
    good && trouble && verdictAs("p"),
    details(report, go),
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
  const copy = copyButton("Copy", replay, () => command, { class: "small" });
  return element("div", { class: "again" }, element("span", {}, "Run it again"), command, copy);
}
