// The answer first: did it go well, what failed, and how to run it again.

import { causes } from "#page/application.js";
import { card } from "#page/board.js";
import { copyButton } from "#page/copy_button.js";
import { element, mark } from "#page/dom.js";
import { brokenPromise, guaranteeOf } from "#page/promises.js";
import { count, grouped } from "#page/words.js";

/** The verdict on a run in one sentence. */
export function verdict({ application, cases, violation, promises }) {
  const failed = cases.filter((it) => it.failure !== null).length;
  if (application) {
    if (failed) return { good: false, words: "Your application failed" };
    const lost = application.requests - application.answered;
    const although = lost > 0 ? `, although ${count(lost, "request")} failed` : "";
    return { good: true, words: `Your application survived${although}` };
  }
  if (violation) {
    return { good: false, words: `Guarantee violated: ${guaranteeOf(violation, promises).title}` };
  }
  if (failed) return { good: false, words: `${failed} of ${count(cases.length, "step")} failed` };
  return { good: true, words: "No guarantee was violated" };
}

/** What there is to say about it: what failed and why, or how much went well. */
function details({ application, cases, violation, warnings, promises, output }, go) {
  const failed = cases.filter((it) => it.failure !== null);
  const why = (...words) => element("p", {}, words);
  return [
    failed.map((it) => why(element("code", {}, it.name), ` ${it.failure}`)),
    application && element("p", {}, answered(application)),
    warnings.map((it) => why(element("strong", {}, "Warning: "), it)),
    application?.causes.length > 0 && causes(application.causes),
    output && applicationOutput(output),
    application &&
      violation &&
      why(mark(false), "Meridian violated one of its own guarantees. Please report this as a bug."),
    violation && brokenPromise(violation, promises, go),
    !application &&
      cases.length > 0 &&
      !failed.length &&
      element("p", {}, `${count(cases.length, "step")} had the expected result.`),
  ];
}

/** The box starts scrolled to its end, which is where programs print their error. */
function applicationOutput(output) {
  const box = { "class": "output", "tabindex": 0, "role": "group", "aria-labelledby": "output" };
  return [
    element("h2", { id: "output" }, "Application output (last lines)"),
    element("div", box, element("pre", {}, output.trimEnd())),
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
  if (!requests) return "It sent no KMS requests.";
  const late = refusals.filter((it) => it.answered_after_ms !== null).length;
  const retried = late ? `, ${grouped(late)} of them after a retry` : "";
  return `${grouped(answered)} of ${count(requests, "request")} succeeded${retried}.`;
}

function again(replay) {
  const command = element("code", {}, replay);
  const copy = copyButton("Copy", replay, () => command, { class: "small" });
  return element("div", { class: "again" }, element("span", {}, "Reproduce"), command, copy);
}
