// The answer first: did it go well, what failed, and how to run it again.

import { causes } from "#page/application.js";
import { card } from "#page/board.js";
import { copyButton } from "#page/copy_button.js";
import { element, folded, mark } from "#page/dom.js";
import { brokenPromise, guaranteeOf } from "#page/promises.js";
import { inline } from "#page/prose.js";
import { serviceSection } from "#page/service.js";
import { count, grouped } from "#page/words.js";

/** The verdict on a run in one sentence. */
export function verdict(report) {
  const { good, words } = unqualified(report);
  return good && report.qualifier ? { good: "partly", words: words + report.qualifier } : { good, words };
}

function unqualified({ application, service, cases, violation, promises, seen }) {
  const failed = cases.filter((it) => it.failure !== null).length;
  if (service) return { good: !failed, words: `Your service ${failed ? "failed" : "survived"}` };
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
  if (seen === 0 && cases.length > 0) return { good: true, words: "The scenario passed" };
  return { good: true, words: "No guarantee was violated" };
}

/** What there is to say about it: what failed and why, or how much went well. */
function details(report, go) {
  const { application, service, cases, violation, gaps, warnings, promises, output } = report;
  const failed = cases.filter((it) => it.failure !== null);
  const why = (...words) => element("p", {}, words);
  const repeats = new Map();
  for (const { name, failure } of failed) {
    const times = (repeats.get(name + failure)?.times ?? 0) + 1;
    repeats.set(name + failure, { name, failure, times });
  }
  const failures = [...repeats.values()].map(({ name, failure, times }) =>
    why(element("code", {}, name), " ", inline(failure), times > 1 && ` (${times} times)`),
  );
  const requests = () => causes(application.causes);
  return [
    service ? serviceSection(service, [failures, gapList(gaps)], report.events) : failures,
    report.unresolved_waits.map(({ lines: [wait, ...rest] }) =>
      why(element("strong", {}, `It ${wait}.`), ` ${rest.join(" ")}`),
    ),
    application && !service && element("p", {}, answered(application)),
    !service && gapList(gaps),
    warnings.slice(gaps.length).map((it) => why(element("strong", {}, "Warning: "), inline(it))),
    application?.causes.length > 0 && (service ? folded("Failed KMS requests", requests) : requests()),
    output && applicationOutput(output),
    application &&
      violation &&
      why(mark(false), "Meridian violated one of its own guarantees. Please report this as a bug."),
    violation && brokenPromise(violation, promises, go),
    !application &&
      !service &&
      cases.length > 0 &&
      !failed.length &&
      element("p", {}, `${count(cases.length, "step")} had the expected result.`),
  ];
}

function gapList(gaps) {
  const entry = (it) =>
    element("li", {}, inline(it.what), element("div", { class: "soft" }, "Fix: ", inline(it.remedy)));
  const list = element("ol", {}, gaps.map(entry));
  return gaps.length > 0 && element("div", { class: "gaps" }, element("h2", {}, "Not checked"), list);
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

function answered({ answered, requests, refusals, waits }) {
  if (!requests) return waits.length ? "It only watched keys." : "It sent no KMS requests.";
  const late = refusals.filter((it) => it.answered_after_ms !== null).length;
  const retried = late ? `, ${grouped(late)} of them after a retry` : "";
  return `${grouped(answered)} of ${count(requests, "request")} succeeded${retried}.`;
}

function again(replay) {
  const command = element("code", {}, replay);
  const copy = copyButton("Copy", replay, () => command, { class: "small" });
  return element("div", { class: "again" }, element("span", {}, "Reproduce"), command, copy);
}
