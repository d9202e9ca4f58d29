//! No sequence of operations violates a guarantee, and the search finds the bugs that there were or
//! that are planted. `tests/sdk/cli/test_every_sequence.py` has the larger bounds.

use meridian_judge::client_guarantees::*;
use meridian_kms::Rules;
use meridian_kms::planted::{Bug, plant};
use meridian_scenario::ScenarioResult;
use meridian_sim::every_sequence::{Bound, Counterexample, explore};
use meridian_sim::perform;

fn counterexamples(bound: Bound) -> Vec<Counterexample> {
    explore(bound, |_, _| {}).counterexamples
}

fn play(found: &Counterexample) -> ScenarioResult {
    let scenario = meridian_scenario::read(&found.scenario).expect("it is a scenario");
    perform(&scenario, &Default::default())
        .expect("it can be simulated")
        .outcome
}

fn assert_holds(bound: Bound) {
    let explored = explore(bound, |_, _| {});
    if let Some(found) = explored.counterexamples.first() {
        panic!("{}: {:#?}\n{}", found.what, found.path, found.scenario);
    }
    assert!(explored.states > 10_000, "{} states", explored.states);
}

#[test]
fn three_operations_in_two_regions() {
    assert_holds(Bound::new(2, 3));
}

#[test]
fn two_operations_in_three_regions() {
    assert_holds(Bound::new(3, 2));
}

#[test]
#[ignore = "slow: an exhaustive search"]
fn the_rules_of_0_3_0_violate_the_guarantees() {
    let found = counterexamples(Bound {
        rules: Rules::V4,
        ..Bound::new(2, 4)
    });
    for (guarantee, steps) in [
        (SWITCH_NEEDS_MATERIAL, 5),
        (IMPORT_STAYS, 4),
        (ROTATION_ENDS, 4),
        (RESTORE_KEEPS_POLICY, 7),
        (RESTORE_IS_LOCAL, 10),
        (STATUS_IS_TRUE, 14),
    ] {
        let shortest = found.iter().find(|it| it.guarantee == guarantee);
        assert_eq!(shortest.map(|it| it.path.len()), Some(steps), "{guarantee}");
    }
}

/// Finds a bug, and plays its counterexample with and without it. Returns the former result.
fn assert_found(bug: Bug, bound: Bound, guarantee: &str) -> ScenarioResult {
    plant(Some(bug));
    let all = counterexamples(bound);
    let names: Vec<_> = all.iter().map(|it| it.guarantee).collect();
    let found = all.iter().find(|it| it.guarantee == guarantee);
    let found = found.unwrap_or_else(|| panic!("it violates {names:?}"));
    let with_bug = play(found);
    plant(None);
    let without = play(found);
    assert!(!with_bug.is_met(), "{:#?}\n{}", found.path, found.scenario);
    // Without the bug, a request of the sequence may be refused.
    assert!(
        without.violation.is_none() && without.unmet != with_bug.unmet,
        "{:?}\n{}",
        without.unmet,
        found.scenario
    );
    with_bug
}

macro_rules! planted {
    ($($test:ident: $bug:ident, $operations:literal, $guarantee:expr;)*) => {$(
        #[test]
        #[cfg_attr(not(debug_assertions), ignore = "needs planted bugs")]
        fn $test() {
            assert_found(Bug::$bug, Bound::new(2, $operations), $guarantee);
        }
    )*};
}

planted! {
    finds_replicas_that_are_not_awaited: ReplicasNotAwaited, 1, "R7 convergence";
    finds_an_unprepared_switch: SwitchUnprepared, 1, "R1 import before rotate";
    finds_pending_material_that_does_not_decrypt: PendingDoesNotDecrypt, 1, DECRYPTS;
    finds_an_older_fact_that_wins: OlderFactWins, 2, "R3 never backwards";
    finds_a_kept_epoch: EpochKept, 1, "R7 convergence";
    finds_imported_material_that_is_sent: ImportedMaterialSent, 1, "R6 bytes stay home";
    finds_a_forgotten_report: ReportForgotten, 1, "R7 convergence";
    finds_an_unnoticed_restore: PutBackUnnoticed, 3, "R7 convergence";
    finds_leaders_that_are_not_compared: LeadersNotCompared, 3, "R7 convergence";
    finds_a_rotation_that_is_counted_twice: RotationCountedTwice, 1, "materials of a set";
    finds_bytes_that_are_not_compared: BytesNotCompared, 2, STATUS_IS_TRUE;
    finds_an_ignored_switch: SwitchIgnored, 1, STATUS_IS_TRUE;
    finds_a_replica_that_takes_new_material: ReplicaOriginates, 1, "materials of a set";
    finds_a_replica_that_stays_creating: StaysCreating, 1, "R7 convergence";
    finds_a_cancelled_deletion_that_enables: CancelEnables, 2, "key states";
    finds_a_primary_that_is_deleted_first: PrimaryGoesFirst, 1, "key states";
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs planted bugs")]
fn finds_unlimited_rotations() {
    let bound = Bound {
        earlier_rotations: 25,
        ..Bound::new(2, 1)
    };
    assert_found(Bug::RotationsUnlimited, bound, "materials of a set");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs planted bugs")]
fn finds_a_lost_import_and_so_does_the_judge_of_histories() {
    let played = assert_found(Bug::LaterImportDeleted, Bound::new(2, 3), IMPORT_STAYS);
    let violated = played.violation.map(|it| it.promise);
    assert_eq!(violated, Some("R5 nothing acknowledged is lost"));
}
