//! Small stories keep every promise in every order, and a bug in the rules is found by the shortest
//! way.

use meridian_kms::planted::{Bug, plant};
use meridian_sim::every_order::{Explored, explore, stories};

/// Plays a story that the program brings.
fn play(name: &str) -> Explored {
    let story = stories().into_iter().find(|it| it.name == name);
    let explored = explore(&story.expect("there is such a story"));
    explored.expect("it can be played")
}

#[test]
fn a_move_of_the_primary_keeps_every_promise_in_every_order() {
    let explored = play(HAND_OVER);
    assert!(explored.broken.is_none());
    assert!(explored.states > 100);
}

#[test]
#[ignore = "slow: an exhaustive search of every scenario"]
fn every_promise_is_kept_in_every_order() {
    for story in stories() {
        let explored = play(&story.name);
        let broken = explored.broken.map(|it| (it.violation, it.path));
        assert!(broken.is_none(), "{}: {broken:#?}", story.name);
        assert!(explored.states > 100, "{} has few orders", story.name);
    }
}

/// Each bug with a story that meets it, the promise that it breaks, and how many steps that takes.
const BUGS: [(Bug, &str, &str, usize); 9] = [
    (
        Bug::ReplicasNotAwaited,
        ROTATION,
        "R1 import before rotate",
        6,
    ),
    (
        Bug::SwitchUnprepared,
        ROTATION,
        "R1 import before rotate",
        8,
    ),
    (
        Bug::PendingDoesNotDecrypt,
        ROTATION,
        "R2 decryptable everywhere",
        13,
    ),
    (Bug::OlderFactWins, JOINING, "R3 never backwards", 5),
    (Bug::EpochKept, HAND_OVER, "R4 one primary", 3),
    (Bug::SwitchIgnored, JOINING, "R7 convergence", 6),
    (Bug::RotationCountedTwice, JOINING, "materials of a set", 3),
    (Bug::PutBackUnnoticed, RESTORE, "R7 convergence", 4),
    (Bug::LeadersNotCompared, RESTORED_TWICE, "R7 convergence", 6),
];

const ROTATION: &str = "one-import-one-rotation";
const HAND_OVER: &str = "the-primary-moves-back";
const JOINING: &str = "a-replica-joins";
const RESTORE: &str = "a-region-is-restored";
const RESTORED_TWICE: &str = "a-region-is-restored-twice";

#[test]
fn a_planted_bug_is_found_by_the_shortest_way() {
    for (bug, story, promise, steps) in BUGS {
        plant(Some(bug));
        let explored = play(story);
        plant(None);
        let broken = explored
            .broken
            .unwrap_or_else(|| panic!("{bug:?} was not noticed"));
        let found = (broken.violation.promise, broken.path.len());
        assert_eq!(found, (promise, steps), "{bug:?}: {:#?}", broken.path);
    }
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "needs planted bugs")]
fn the_way_to_a_broken_promise_is_told_step_by_step() {
    plant(Some(Bug::EpochKept));
    let broken = play(HAND_OVER).broken;
    plant(None);
    let path = broken.expect("it is noticed").path;
    let steps: Vec<&str> = path.iter().filter_map(|it| it.split(';').next()).collect();
    assert_eq!(
        steps,
        [
            "UpdatePrimaryRegion k to eu-west-1 at us-east-1: the other region is queried",
            "UpdatePrimaryRegion k to eu-west-1 at us-east-1",
            "eu-west-1 receives an update from us-east-1",
        ]
    );
    assert!(path[2].contains("role replica → primary"), "{}", path[2]);
}
