//! The result of `meridian test` on the terminal: the application first, then Meridian, then the line
//! that repeats the run.

use meridian_analysis::{CauseSummary, RequestResult};
use meridian_harness::Status;

use crate::commands::test::run::Run;
use crate::console::{Console, bad, bold, counted, dim, good, without_repeats};
use crate::service_output;
use crate::table::Table;
use crate::verdict::{Checks, violated};

/// Causes that the terminal lists for each result, at most.
const CAUSES_MAX: usize = 8;

/// Tells of one run.
pub fn show(console: Console, run: &Run, verbose: bool) {
    let (result, name) = (&run.result, conditions(run));
    let application = &result.application;
    let why = result.failure().unwrap_or_default();
    let service = result.service_result();
    let subject = service.map_or("your application", |_| "your service");
    console.say("");
    console.say(match result.status() {
        Status::Survived if !result.gaps.is_empty() => bold(
            &result
                .gaps
                .headline(&format!("{subject} survives under {name}")),
        ),
        Status::Survived => format!("{} under {name}", good(&format!("{subject} survives"))),
        Status::NoCalls => format!(
            "{} under {name}: the command {why}",
            bad("nothing was tested")
        ),
        _ => format!(
            "{} under {name}: it {why}",
            bad(&format!("{subject} fails"))
        ),
    });
    for line in application.unresolved_wait_lines() {
        console.say(meridian_escape::terminal(&line));
    }
    if let Some(service) = service {
        service_output::print(console, service, result.output.as_deref());
    }
    // A service that fails over has many failed requests, which its users do not see.
    let shows_requests = service.is_none() || verbose;
    if result.no_calls_causes().is_empty() {
        let (answered, requests) = (application.answered, application.requests);
        let requests = counted(requests, "request");
        if application.requests == 0 && application.streams() > 0 {
            console.say(format!(
                "it opened {}, and sent no other request",
                counted(application.streams(), "stream")
            ));
        } else if shows_requests {
            console.say(format!("{answered} of {requests} succeeded"));
        }
    } else if service.is_none_or(|it| it.failure.is_none()) {
        console
            .say("no request reached the cluster (--allow-no-calls permits that). What was seen:");
        for cause in result.no_calls_causes() {
            console.say(format!("  - {cause}"));
        }
    }
    if shows_requests {
        show_causes(console, &application.causes);
    }
    let has_ended_early = service.is_some_and(|it| it.failure.is_some());
    let failures = result
        .expectations()
        .filter(|_| !has_ended_early)
        .filter_map(|it| Some(format!("{}: {}", it.name, it.failure.as_ref()?)));
    for line in without_repeats(failures) {
        console.say(format!("  {} {line}", bad("✗")));
    }
    for risk in &application.at_risk {
        let (region, made) = (&risk.region, counted(risk.of, "ciphertext"));
        console.say(format!(
            "  note: if {region} were lost, {} of {made} could never be decrypted again",
            risk.ciphertexts
        ));
        console.say(match risk.replicated {
            0 => "      only that region has the key; to survive its loss, use a multi-Region key with a replica",
            _ => "      a replica key lacks the key material; import it into every region of the key",
        });
    }
    for it in &application.habits {
        console.say(format!("  AWS advises against this: {}", it.seen));
        console.say(format!("      {}; {}", it.risk, it.instead));
    }
    for fault in result
        .faults
        .iter()
        .filter(|it| shows_requests && it.warning.is_none())
    {
        let (fault, counts) = (&fault.fault, fault.counts);
        console.say(match (counts.affected_attempts, counts.prolonged_waits) {
            (0, waits @ 1..) => format!("the fault `{fault}` prolonged {}", counted(waits, "wait")),
            (attempts, _) => format!(
                "the fault `{fault}` affected {} (each SDK retry of a request is an attempt)",
                counted(attempts, "attempt")
            ),
        });
    }
    result.gaps.lines().iter().for_each(|it| console.say(it));
    for warning in &result.setup_warnings {
        console.say(format!("{} {warning}", bold("warning:")));
    }
    if let (Some(keys), Some(line)) = (result.missing_keys_text(), &run.write_seed_file) {
        console.say(format!(
            "{keys}\n  if the tests expect them to exist, write a seed file: {line}"
        ));
    }
    let violation = result.outcome.violation.as_ref();
    Checks::new(&result.outcome.checked, violation).show(console, verbose);
    if let Some(it) = violation {
        let what = violated(it.promise, it.at_ms, &it.what);
        console.say(format!("{} {what}", bad("bug in Meridian:")));
    }
    for line in result.time.summary().into_iter().chain(result.time.hint()) {
        console.say(line);
    }
    run.hints.iter().for_each(|it| console.say(it));
    console.say(dim(&format!("random seed: {}", run.random_seed)));
    console.say(dim(&format!("again: {}", run.again)));
}

fn show_causes(console: Console, causes: &[CauseSummary]) {
    for group in causes.chunk_by(|one, other| one.result == other.result) {
        let mark = match group[0].result {
            RequestResult::Failed => bad("✗"),
            RequestResult::OldData => bold("!"),
            RequestResult::Resolved | RequestResult::Handled => dim("·"),
            RequestResult::Retried => continue,
        };
        for cause in group.iter().take(CAUSES_MAX) {
            console.say(format!("  {mark} {}", cause.title()));
            cause
                .lines()
                .for_each(|it| console.say(format!("      {it}")));
        }
        if let Some(more @ 1..) = group.len().checked_sub(CAUSES_MAX) {
            console.say(format!("  and {more} more; --report DIR lists them all"));
        }
    }
}

/// The profile or scenario, and the faults that started.
fn conditions(run: &Run) -> String {
    let started = run.result.faults.iter().filter(|it| it.began);
    let faults: Vec<&str> = started.map(|it| it.fault.as_str()).collect();
    let with = match faults.as_slice() {
        [] => String::new(),
        [one] => format!(" with the fault `{one}`"),
        [one, two] => format!(" with the faults `{one}` and `{two}`"),
        more => format!(" with {} injected faults", more.len()),
    };
    format!("{}{with}", run.name)
}

/// A line for each run, if there were several.
pub fn compare(console: Console, runs: &[Run]) {
    if runs.len() < 2 {
        return;
    }
    console.say("");
    let mut table = Table::new(["PROFILE", "RESULT", "SUCCEEDED"]);
    for run in runs {
        let application = &run.result.application;
        table.row([
            run.name.clone(),
            run.result
                .failure()
                .unwrap_or_else(|| run.result.gaps.headline("survives")),
            match run.result.service_result() {
                Some(it) => format!("{} of {} probes", it.succeeded, it.probes),
                None => format!("{} of {}", application.answered, application.requests),
            },
        ]);
    }
    console.table(&table);
}
