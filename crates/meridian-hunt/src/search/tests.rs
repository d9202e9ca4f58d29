//! Whole hunts on scripted applications.

use std::collections::BTreeSet;
use std::time::Duration;

use meridian_harness::trace::Returned;
use meridian_scenario::{TestEffect, TestFault};

use super::scripted::Reaction::{
    self, FailsRunner, Handles, Outlasts, Raises, Returns, SkipsTest, Sleeps, Swallows,
};
use super::scripted::{Scripted, Situation};
use crate::baseline::Baseline;
use crate::finding::Severity;
use crate::kind::Kind;
use crate::plan::State;
use crate::report::{Report, Status};
use crate::suite::hash;

const WRONG: Reaction = Returns(Returned::Plain);
const ENCRYPT: &str = "a us Encrypt app:1";
const REPLICATED: &str = "a us Encrypt app:1 replicated";
const NEW_ALIAS: &str = "a us CreateAlias app:1; a us Encrypt app:2";

/// Reacts in this way if one of the test's faults matches.
fn when(
    matches: impl Fn(&TestFault) -> bool,
    reaction: Reaction,
) -> impl Fn(&Situation<'_>) -> Reaction {
    move |it| {
        if it.faults.iter().any(|it| matches(it)) {
            reaction
        } else {
            Handles
        }
    }
}

fn hunt(kind: Kind, fault_free: &str, reaction: Reaction) -> Report {
    Scripted::new(fault_free, &when(|_| true, reaction)).hunt(&[kind])
}

/// The rules of the findings, with `?` after a warning.
fn found(report: &Report) -> String {
    let rules = report.findings.iter().map(|it| {
        format!(
            "{}{}",
            it.rule.name(),
            if it.severity == Severity::Warning {
                "?"
            } else {
                ""
            }
        )
    });
    let mut rules: Vec<_> = rules.collect();
    rules.dedup();
    rules.join(" ")
}

fn ids(report: &Report) -> BTreeSet<String> {
    assert!(report.is_complete(), "{:?}", report.summary());
    report.findings.iter().map(|it| it.id.clone()).collect()
}

#[test]
fn every_kind_finds_its_mistake_and_nothing_after_the_repair() {
    let many_keys = ["a us CreateKey app:1"; 20].join(";");
    for kind in Kind::ALL {
        let (fault_free, reaction, expected) = match kind {
            Kind::RegionsDown | Kind::DisabledKeys => (REPLICATED, Raises, "no-failover"),
            Kind::Recovery | Kind::CombinedFaults => (REPLICATED, WRONG, "error-handling"),
            Kind::PersistentErrors => (ENCRYPT, WRONG, "error-handling"),
            Kind::StaleRead => (NEW_ALIAS, WRONG, "stale-read"),
            Kind::ReplicationLag => (
                "a us ImportKeyMaterial app:1 replicated; a eu DescribeKey app:2",
                WRONG,
                "replication-lag",
            ),
            Kind::LostResponse => (NEW_ALIAS, Raises, "not-idempotent"),
            Kind::RefusedCalls => (ENCRYPT, Raises, "no-retries"),
            Kind::SlowCalls | Kind::HungCalls => (ENCRYPT, Raises, "timeout"),
            Kind::Rotations => ("a us Decrypt app:1 replicated imported", WRONG, "rotation"),
            Kind::ExpiredMaterial => (
                "a us Encrypt app:1 replicated imported",
                Raises,
                "no-failover",
            ),
            Kind::ShortPages => ("a us ListKeys app:1", WRONG, "pagination"),
            Kind::UnreadableKeys => (
                "a us ListKeys app:1; a us DescribeKey app:2; a us DescribeKey app:2 other-key",
                WRONG,
                "unreadable-key unreadable-key?",
            ),
            Kind::OperatorChanges => (
                "a us EnableKeyRotation app:1 replicated",
                Raises,
                "operator-change",
            ),
            Kind::Deadlines => (
                "a us GetParametersForImport app:1<test:1; a us ImportKeyMaterial app:2<test:2",
                Raises,
                "expiry",
            ),
            Kind::Caches => (
                "a us Decrypt app:1 cached",
                Reaction::HitsCache,
                "stale-cache?",
            ),
            Kind::Streams => ("a us WatchKeySet app:1", Raises, "no-reconnect?"),
            Kind::Quotas => (many_keys.as_str(), Raises, "throttling"),
            Kind::RareStaleness => (
                "a us CreateKey app:1; a us CreateAlias app:2",
                Raises,
                "stale-read?",
            ),
        };
        let is_fatal = |it: &TestFault| match kind {
            Kind::Recovery => matches!(it.effect, TestEffect::Outage { brief: true, .. }),
            Kind::CombinedFaults => it.region == "eu-test-1",
            _ => true,
        };
        let broken = Scripted::new(fault_free, &when(is_fatal, reaction)).hunt(&[kind]);
        assert_eq!(
            (
                found(&broken).as_str(),
                broken.findings.first().and_then(|it| it.kind)
            ),
            (expected, Some(kind))
        );
        let repaired = hunt(kind, fault_free, Handles);
        assert_eq!(
            (found(&repaired).as_str(), repaired.status()),
            ("", Status::Survived),
            "{kind:?}"
        );
    }
}

#[test]
fn an_outage_is_also_a_closed_connection_and_silence() {
    for effect in [TestEffect::Disconnect, TestEffect::Silence] {
        let script = when(|it| it.effect == effect, Raises);
        assert_eq!(
            found(&Scripted::new(REPLICATED, &script).hunt(&[])),
            "no-failover"
        );
    }
}

#[test]
fn a_failure_is_judged_by_what_the_application_returned() {
    let question = "a us DescribeKey app:1 missing";
    for (fault_free, returned, expected) in [
        (ENCRYPT, Returned::Failure, "gives-up?"),
        (ENCRYPT, Returned::Raised, "gives-up?"),
        (REPLICATED, Returned::Failure, "no-failover"),
        (ENCRYPT, Returned::Nothing, "error-handling"),
        (ENCRYPT, Returned::False, "undecided?"),
        (ENCRYPT, Returned::Other, "undecided?"),
        (question, Returned::Plain, "error-handling"),
        (question, Returned::Raised, "gives-up?"),
    ] {
        assert_eq!(
            found(&hunt(Kind::PersistentErrors, fault_free, Returns(returned))),
            expected,
            "{fault_free} {returned:?}"
        );
    }
}

#[test]
fn damage_is_found_whether_the_test_passes_or_gives_up() {
    let grant = "a us CreateGrant app:1; a us Encrypt app:2; a us RevokeGrant app:3";
    for (fault_free, refused, reaction, expected) in [
        (grant, "RevokeGrant", Swallows, "lasting-damage"),
        (grant, "Encrypt", Raises, "lasting-damage"),
        (grant, "RevokeGrant", Raises, "gives-up?"),
        (NEW_ALIAS, "CreateAlias", Swallows, "lasting-damage"),
        (NEW_ALIAS, "Encrypt", Raises, "gives-up?"),
        (
            "a us DeleteAlias app:1; a us CreateAlias app:2",
            "CreateAlias",
            Raises,
            "lasting-damage",
        ),
    ] {
        let script = when(|it| it.operation == refused, reaction);
        let report = Scripted::new(fault_free, &script).hunt(&[Kind::PersistentErrors]);
        assert_eq!(found(&report), expected, "{fault_free}: {refused}");
    }
}

#[test]
fn two_callers_of_one_line_have_two_ids_and_share_the_released_one() {
    let fault_free = "a us CreateAlias app:1<app:2; b us CreateAlias app:1<app:3";
    let [one, other] = &hunt(Kind::LostResponse, fault_free, Raises).findings[..] else {
        panic!("two findings")
    };
    assert_ne!(one.id, other.id);
    assert!(one.aliases.len() == 1 && one.aliases == other.aliases);
}

#[test]
fn silent_errors_come_first_and_giving_up_last() {
    let script = |it: &Situation<'_>| match (it.faults.len(), it.test) {
        (0, _) => Handles,
        (_, "c") => WRONG,
        _ => Raises,
    };
    let fault_free = "a us Sign app:1; b us Encrypt app:2 replicated; c us Decrypt app:3";
    let report = Scripted::new(fault_free, &script).hunt(&[Kind::PersistentErrors]);
    assert_eq!(found(&report), "error-handling no-failover gives-up?");
}

/// Tests that share lines and callers. An error reaches every test of its path, and a wrong result
/// only those that check enough.
#[test]
fn complete_hunts_agree_and_include_the_findings_of_each_test_alone() {
    const OPERATIONS: [&str; 4] = ["Encrypt", "Decrypt", "CreateAlias", "ListKeys"];
    let mut total = 0;
    for seed in 0..30_u64 {
        let draw = |what: &str, of: u64| usize::try_from(hash((seed, what)) % of).unwrap();
        let test = |number: usize| {
            let (line, caller) = (
                draw(&format!("line {number}"), 4),
                draw(&format!("caller {number}"), 2),
            );
            let flag = ["", "replicated"][draw(&format!("key {number}"), 2)];
            format!(
                "t{number}-{caller} us {} app:{line}<app:1{caller}<test:{number} {flag}",
                OPERATIONS[line]
            )
        };
        let tests: Vec<String> = (0..6).map(test).collect();
        let script = |it: &Situation<'_>| {
            let [fault] = it.faults[..] else {
                return Handles;
            };
            let path = format!("{:?} {} {}", fault.effect, fault.operation, &it.test[2..]);
            match draw(&path, 4) {
                0 => Raises,
                1 if draw(it.test, 2) == 0 => WRONG,
                1 => Swallows,
                _ => Handles,
            }
        };
        let mut suite = Scripted::new(&tests.join(";"), &script);
        // Each error gets a random reaction here, so none may be merged.
        let all = ids(&suite.hunt(&Kind::selected(&[])));
        for (name, record) in &mut suite.fault_free.tests {
            record.duration = Duration::from_secs(draw(name, 30) as u64);
        }
        assert_eq!(
            ids(&suite.hunt_within(&Kind::selected(&[]), 10_000, 3)),
            all,
            "seed {seed}"
        );
        for test in &tests {
            let alone = ids(&Scripted::new(test, &script).hunt(&[]));
            assert!(alone.is_subset(&all), "seed {seed}: {test}");
        }
        total += all.len();
    }
    assert!(total > 100);
}

#[test]
fn nothing_survives_that_was_not_tested() {
    for (kind, fault_free, reaction, reason) in [
        (Kind::RefusedCalls, ENCRYPT, SkipsTest, "was skipped"),
        (
            Kind::PersistentErrors,
            ENCRYPT,
            Outlasts,
            "the SDK retries for longer",
        ),
        (
            Kind::StaleRead,
            NEW_ALIAS,
            Sleeps,
            "did not reach the application",
        ),
    ] {
        let report = hunt(kind, fault_free, reaction);
        assert_eq!(report.status(), Status::Incomplete);
        assert!(
            report.summary().1.contains(reason),
            "{:?}",
            report.summary()
        );
    }
    assert_eq!(hunt(Kind::PersistentErrors, ENCRYPT, Outlasts).runs, 2);
    assert_eq!(
        hunt(Kind::RefusedCalls, ENCRYPT, FailsRunner).status(),
        Status::Failed
    );
    let mut without_plugin = Scripted::new(ENCRYPT, &|_| Handles);
    without_plugin.lost_plugin = Some("NODE_OPTIONS");
    assert_eq!(without_plugin.hunt(&[]).status(), Status::Incomplete);
}

#[test]
fn a_lag_is_extended_beyond_a_fixed_sleep() {
    let script = |it: &Situation<'_>| match it.faults.first() {
        None => Handles,
        Some(fault) if fault.lasting.is_some_and(|it| it.ms() < 5_000) => Sleeps,
        Some(_) => WRONG,
    };
    assert_eq!(
        found(&Scripted::new(NEW_ALIAS, &script).hunt(&[Kind::StaleRead])),
        "stale-read"
    );
}

#[test]
fn a_test_that_fails_without_faults_is_named_and_the_others_are_hunted() {
    let script = |it: &Situation<'_>| {
        if it.test == "red" || !it.faults.is_empty() {
            Raises
        } else {
            Handles
        }
    };
    let report =
        Scripted::new("a us Encrypt app:1; red us Sign app:2", &script).hunt(&[Kind::RefusedCalls]);
    assert_eq!(
        (found(&report).as_str(), &report.failing_tests[..]),
        ("no-retries", &["red".to_owned()][..])
    );
    assert!(report.fault_free_failed && !report.is_complete());
}

#[test]
fn a_flaky_test_is_no_finding() {
    for period in 2..5 {
        let script = |it: &Situation<'_>| {
            if it.run % period == 2 % period {
                WRONG
            } else {
                Handles
            }
        };
        let report = Scripted::new(ENCRYPT, &script).hunt(&[Kind::SlowCalls]);
        assert_eq!(
            (found(&report).as_str(), report.status()),
            ("", Status::Incomplete),
            "{period}"
        );
    }
}

#[test]
fn a_budget_that_ends_at_any_run_never_hides_a_failure() {
    let fault_free: Vec<_> = (1..=8).map(|it| format!("a us Encrypt app:{it}")).collect();
    let script = when(
        |it| it.function.as_deref() == Some("app::function_6"),
        WRONG,
    );
    let has_failed = std::cell::Cell::new(false);
    let script = |it: &Situation<'_>| {
        let reaction = script(it);
        has_failed.set(has_failed.get() || reaction == WRONG);
        reaction
    };
    let suite = Scripted::new(&fault_free.join(";"), &script);
    let whole = suite.hunt(&[Kind::SlowCalls]);
    assert_eq!(whole.findings[0].location.as_ref().unwrap().line, 6);
    let mut summaries = String::new();
    for runs in 1..whole.runs as u64 {
        has_failed.set(false);
        let report = suite.hunt_within(&[Kind::SlowCalls], runs, 1);
        assert!(!report.is_complete(), "{runs}");
        summaries += &report.summary().1;
        let shown = report.findings.len() + report.unconfirmed.len();
        assert_eq!(shown, usize::from(has_failed.get()), "{runs}");
        assert!(report.needed_budget > Some(Duration::from_secs(runs)));
    }
    assert!(summaries.contains("before the cause was isolated"));
}

#[test]
fn a_denied_key_is_judged_by_the_list_that_has_every_key() {
    for (lists, expected) in [
        (
            "ListKeys app:1; a us ListAliases app:3",
            "unreadable-key unreadable-key?",
        ),
        ("ListAliases app:3", "unreadable-key?"),
    ] {
        let requests =
            format!("a us {lists}; a us DescribeKey app:2; a us DescribeKey app:2 other-key");
        assert_eq!(
            found(&hunt(Kind::UnreadableKeys, &requests, WRONG)),
            expected
        );
    }
}

#[test]
fn staleness_that_only_an_assertion_notices_is_a_warning() {
    for (later, expected) in [
        ("ListKeys app:2<test:2", "stale-read?"),
        ("ListKeys app:1<test:1", "stale-read"),
        (
            "ListKeys app:2<test:2; a us TagResource app:2<test:2",
            // The warning is for TagResource, which can miss the key too.
            "stale-read stale-read?",
        ),
        ("Encrypt app:2<test:2", "stale-read"),
    ] {
        let requests = format!("a us CreateKey app:1<test:1; a us {later}");
        assert_eq!(
            found(&hunt(Kind::StaleRead, &requests, WRONG)),
            expected,
            "{later}"
        );
    }
}

#[test]
fn the_last_key_of_a_loop_is_not_denied_because_of_a_second_loop() {
    let fault_free = "a us ListKeys app:1; a us DescribeKey app:2; a us ListKeys app:1; a us DescribeKey app:2 other-key";
    assert_eq!(
        hunt(Kind::UnreadableKeys, fault_free, WRONG).status(),
        Status::NothingToTry
    );
}

#[test]
fn an_application_that_lays_out_its_own_regions_gets_warnings_for_relying_on_them() {
    let fault_free = "a us ReplicateKey app:1 replicated; a us Encrypt app:2 replicated; a eu Decrypt app:3 replicated";
    for (kind, expected) in [
        (Kind::RegionsDown, "no-failover? gives-up?"),
        // KMS rejects a request to the old primary.
        (Kind::OperatorChanges, "operator-change operator-change?"),
    ] {
        assert_eq!(found(&hunt(kind, fault_free, Raises)), expected);
    }
}

#[test]
fn an_error_that_reaches_a_later_test_is_an_error() {
    for (later, expected) in [
        (Reaction::RaisesCached, "cached-error gives-up?"),
        (Handles, "gives-up?"),
    ] {
        let script = |it: &Situation<'_>| match (it.test, it.faults.len()) {
            ("b", _) => later,
            (_, 0) => Handles,
            _ => Raises,
        };
        let mut suite = Scripted::new("a us GetPublicKey app:1; b us Sign app:2", &script);
        suite.fault_free.requests.pop();
        let report = suite.hunt(&[Kind::PersistentErrors]);
        assert_eq!(found(&report), expected);
        let cut_short = suite.hunt_within(&[Kind::PersistentErrors], report.runs as u64 - 1, 1);
        assert!(report.is_complete() && !cut_short.is_complete());
    }
}

#[test]
fn waiting_is_judged_by_what_the_application_waits_for() {
    let is_outage = |it: &TestFault| matches!(it.effect, TestEffect::Outage { .. });
    for (fault_free, reaction, expected) in [
        (
            "a us CreateKey app:1 replicated",
            Reaction::Polls,
            "undecided?",
        ),
        (REPLICATED, Reaction::Polls, "error-handling"),
        (REPLICATED, Reaction::Retries, "slow-failover?"),
        ("a us DescribeKey app:1 replicated", Reaction::Retries, ""),
    ] {
        let report =
            Scripted::new(fault_free, &when(is_outage, reaction)).hunt(&[Kind::RegionsDown]);
        assert_eq!(found(&report), expected, "{fault_free}");
    }
}

#[test]
fn a_write_that_misses_another_is_a_warning() {
    let grant = "a us CreateGrant app:1<test:1; a us RevokeGrant app:2<test:2";
    assert_eq!(
        found(&hunt(Kind::RareStaleness, grant, Swallows)),
        "lasting-damage?"
    );
    let reopened = "a us CancelKeyDeletion app:1; a us EnableKey app:2";
    assert_eq!(
        found(&hunt(Kind::RareStaleness, reopened, Raises)),
        "stale-read?"
    );
}

#[test]
fn waiting_for_expired_material_is_a_missing_failover() {
    let fault_free = "a us Encrypt app:1 replicated imported";
    assert_eq!(
        found(&hunt(Kind::ExpiredMaterial, fault_free, Reaction::Polls)),
        "no-failover"
    );
}

#[test]
fn a_call_that_needs_earlier_tests_is_tried_in_the_whole_suite() {
    let script = |it: &Situation<'_>| {
        if it.test == "b" {
            Reaction::NeedsEarlierTest
        } else {
            Handles
        }
    };
    let suite = Scripted::new("a us CreateKey app:1; b us ListKeys app:2", &script);
    assert_eq!(suite.hunt(&[Kind::ShortPages]).status(), Status::Survived);
}

#[test]
fn a_finding_names_the_same_fault_with_any_number_of_jobs() {
    let script = when(|_| true, Raises);
    for jobs in 1..4 {
        let report = Scripted::new(REPLICATED, &script).hunt_within(
            &[Kind::RegionsDown, Kind::PersistentErrors],
            100,
            jobs,
        );
        assert_eq!(report.findings[0].name, "us-test-1 goes down at Encrypt");
    }
}

#[test]
fn a_refusal_that_a_path_only_retries_is_not_repeated_for_other_callers() {
    let dropped = |fault_free, reaction| {
        let plan = hunt(Kind::PersistentErrors, fault_free, reaction).plan;
        plan.candidates
            .iter()
            .filter(|it| it.state == State::Dropped)
            .count()
    };
    let twice = "a us Encrypt app:1<test:1; a us Sign app:2<test:2; a us Encrypt app:1<test:3";
    assert_eq!(dropped(twice, Reaction::Retries), 3);
    assert_eq!(dropped(twice, Handles), 0);
    let loops = twice
        .split(';')
        .flat_map(|it| [it; 2])
        .collect::<Vec<_>>()
        .join(";");
    assert_eq!(dropped(&loops, Swallows), 0);
}

#[test]
fn a_closed_connection_that_is_only_retried_is_a_slow_failover() {
    let script = when(|it| it.effect == TestEffect::Disconnect, Reaction::Retries);
    let report = Scripted::new(REPLICATED, &script).hunt(&[Kind::RegionsDown]);
    assert!(report.findings[0].id.starts_with("slow-failover"));
}

#[test]
fn a_client_that_retries_gets_many_refusals_in_one_run_and_each_failure_alone() {
    let calls = "a us Encrypt app:1; a us Decrypt app:2; a us Sign app:3; a us Verify app:4";
    let patient = hunt(Kind::PersistentErrors, calls, Reaction::Retries);
    assert_eq!(
        (
            patient.status(),
            patient.plan.candidates.len(),
            patient.runs
        ),
        (Status::Survived, 16, 8)
    );
    let script = |it: &Situation<'_>| match it.faults.iter().any(|it| it.operation == "Sign") {
        true => WRONG,
        false => Reaction::Retries,
    };
    let broken = Scripted::new(calls, &script).hunt(&[Kind::PersistentErrors]);
    let lines = broken
        .findings
        .iter()
        .filter_map(|it| Some(it.location.as_ref()?.line));
    assert_eq!(lines.collect::<Vec<_>>(), [3]);
}

const FOUR_LINES: &str = "a us Encrypt app:9<app:1; a us Decrypt app:9<app:2; a us Sign app:9<app:3; a us Verify app:9<app:4";

fn is_lasting_error(fault: &TestFault) -> bool {
    matches!(
        fault.effect,
        TestEffect::Refuse { attempts: 2.., .. } | TestEffect::Disconnect
    )
}

#[test]
fn errors_are_merged_only_where_a_path_reacts_as_its_client_does() {
    let merged_at = |script: &dyn Fn(&Situation<'_>) -> Reaction, only: &[Kind]| {
        let candidates = Scripted::new(FOUR_LINES, script).hunt(only).plan.candidates;
        let merged = candidates
            .into_iter()
            .filter(|it| it.state == State::Merged);
        merged
            .map(|it| it.site.operation)
            .collect::<Vec<_>>()
            .join(" ")
    };
    let raises = when(is_lasting_error, Raises);
    assert_eq!(
        merged_at(&raises, &[]),
        "Decrypt Decrypt Sign Sign Verify Verify"
    );
    assert_eq!(merged_at(&raises, &[Kind::PersistentErrors]), "");
    assert_eq!(merged_at(&|_| Handles, &[]), "");
    let handles_sign = when(|it| is_lasting_error(it) && it.operation != "Sign", Raises);
    assert_eq!(
        merged_at(&handles_sign, &[]),
        "Decrypt Decrypt Verify Verify"
    );
    let handles_disconnect = when(
        |it| is_lasting_error(it) && it.effect != TestEffect::Disconnect,
        Raises,
    );
    assert_eq!(merged_at(&handles_disconnect, &[]), "Decrypt Sign Verify");
}

#[test]
fn continued_hunts_give_the_findings_of_one_long_hunt() {
    let requests = format!("{NEW_ALIAS}; b us Decrypt app:3 replicated; c us ListKeys app:4");
    for reaction in [Raises, WRONG, Swallows, Reaction::Retries] {
        let script = when(|_| true, reaction);
        let long = Scripted::new(&requests, &script).hunt(&[]);
        for budget in 8..12 {
            let mut suite = Scripted::new(&requests, &script);
            suite.continues = true;
            let mut hunts = (0..50).map(|_| suite.hunt_within(&[], budget, 1));
            assert!(!hunts.next().unwrap().is_complete());
            let last = hunts.find(Report::is_complete).unwrap();
            assert_eq!(ids(&last), ids(&long));
            let [one, other] = [&last, &long].map(|it| it.json(Severity::Error));
            assert_eq!(one["races"], other["races"]);
            assert!(!one.to_string().contains("internal_"));
        }
    }
}

#[test]
fn a_hunt_starts_again_after_a_change_to_the_code() {
    let mut suite = Scripted::new(FOUR_LINES, &|_| Handles);
    suite.continues = true;
    let tried = |suite: &Scripted<'_>| -> usize {
        let report = suite.hunt_within(&[Kind::PersistentErrors], 3, 1);
        report.kinds().iter().map(|it| it.tried).sum()
    };
    assert_eq!([tried(&suite), tried(&suite)], [2, 4]);
    suite.source_hash += 1;
    assert_eq!(tried(&suite), 2);
}

#[test]
fn a_failure_after_skipped_time_is_an_error_only_if_real_time_has_it_too() {
    let hunt = |skipped_ms, script: &dyn Fn(&Situation<'_>) -> Reaction| {
        let mut suite = Scripted::new(ENCRYPT, script);
        suite.skipped_ms = skipped_ms;
        let report = suite.hunt(&[Kind::RefusedCalls]);
        (
            report.status(),
            report.findings.iter().any(|it| it.rests_on_skipped_time),
        )
    };
    let reads_native_clock = |it: &Situation<'_>| if it.has_skipped_time { WRONG } else { Handles };
    assert_eq!(hunt(3_000, &reads_native_clock), (Status::Survived, false));
    assert_eq!(hunt(31_000, &reads_native_clock), (Status::Failed, true));
    assert_eq!(hunt(3_000, &when(|_| true, WRONG)), (Status::Failed, false));
    assert_eq!(
        hunt(31_000, &when(|_| true, Raises)),
        (Status::Failed, false)
    );
}

#[test]
fn a_rule_fails_a_baseline_only_once_that_knows_it() {
    let script = when(|_| true, Raises);
    let mut suite = Scripted::new("a us WatchKeySet app:1", &script);
    let updated = Baseline::default().updated(&hunt(Kind::Streams, ENCRYPT, Handles));
    let released = "# Accepted findings of `meridian hunt`, format 1: one ID per line.";
    for (text, fails) in [("", false), (released, false), (&updated, true)] {
        suite.baseline = Baseline::parse(text).unwrap();
        let report = suite.hunt(&[Kind::Streams]);
        assert_eq!(
            (report.groups().len(), report.fails_on(Severity::Warning)),
            (1, fails)
        );
    }
}

#[test]
fn lost_responses_and_races_come_first() {
    let report =
        Scripted::new(&format!("{NEW_ALIAS} replicated"), &|_| Handles).hunt_within(&[], 3, 1);
    let tried = report
        .kinds()
        .into_iter()
        .filter(|it| it.tried > 0)
        .map(|it| it.kind);
    assert_eq!(
        tried.collect::<Vec<_>>(),
        [Kind::StaleRead, Kind::LostResponse]
    );
}

#[test]
fn an_unconfirmed_failure_names_all_faults_that_may_be_its_cause() {
    let script = when(|it| it.operation == "CreateGrant", WRONG);
    let suite = Scripted::new(
        "a us CreateGrant app:1; a us EnableKeyRotation app:2",
        &script,
    );
    let name = &suite.hunt_within(&[Kind::LostResponse], 2, 1).unconfirmed[0].name;
    assert!(
        name.contains("CreateGrant") && name.contains("EnableKeyRotation"),
        "{name}"
    );
}

#[test]
fn a_line_that_mishandles_one_error_is_not_merged_with_other_lines() {
    let script = |it: &Situation<'_>| match it.faults[..] {
        [it] if it.operation == "Decrypt" && it.effect == TestEffect::Disconnect => WRONG,
        [it] if is_lasting_error(it) => Raises,
        _ => Handles,
    };
    let report = Scripted::new("a us Encrypt app:1; a us Decrypt app:2", &script).hunt(&[]);
    assert_eq!(report.status(), Status::Failed);
}

#[test]
fn a_continued_hunt_confirms_a_failure_wherever_the_first_one_stopped() {
    let script = when(|it| matches!(it.effect, TestEffect::Outage { .. }), Raises);
    for budget in 1..8 {
        let mut suite = Scripted::new(REPLICATED, &script);
        suite.continues = true;
        suite.hunt_within(&[], budget, 1);
        assert_eq!(
            found(&suite.hunt(&[])),
            "no-failover",
            "after {budget} runs"
        );
    }
}
