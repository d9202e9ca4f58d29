//! The tests that run seeds.

use std::collections::BTreeMap;
use std::ops::Range;
use std::process::Command;
use std::time::{Duration, Instant};

use super::member_drill::drill;
use super::run::{Report, run, tell};
use super::{idle_drill, liveness};

/// Seeds of the usual test: as many as take some seconds.
const SEEDS: Range<u64> = 0..50;
/// Seeds that have found something: two in which a member that had never been filled was needed to
/// elect a leader, for the others had begun to change the members without it; one in which a
/// leader stayed whose disk had failed to purge; and one in which a node that had lost its disk led
/// before it was filled again, and wrote over what was committed.
const FOUND: [u64; 4] = [10_280, 20_037, 100_007, 100_580];

/// Seeds of the drill of member changes.
const DRILL_SEEDS: Range<u64> = 0..4;

/// Seeds of the drill of a quiescent group.
const IDLE_SEEDS: Range<u64> = 0..12;

/// Seeds of the liveness tests.
const LIVENESS_SEEDS: Range<u64> = 0..24;

fn seeds_wanted() -> Option<Range<u64>> {
    let text = std::env::var("MERIDIAN_SEEDS").ok()?;
    let (first, end) = text.split_once("..").expect("as in MERIDIAN_SEEDS=7..8");
    Some(first.parse().unwrap()..end.parse().unwrap())
}

/// Runs seeds until one breaks a promise.
fn run_all(seeds: impl IntoIterator<Item = u64>) -> BTreeMap<&'static str, u64> {
    run_each(seeds, "no_order", |seed, traced| run(seed, None, traced))
}

/// The same with any kind of run; `test` begins the name of the test that replays one.
fn run_each(
    seeds: impl IntoIterator<Item = u64>,
    test: &str,
    run: impl Fn(u64, bool) -> Report,
) -> BTreeMap<&'static str, u64> {
    let traced = std::env::var_os("MERIDIAN_TRACE").is_some();
    let began = Instant::now();
    let (mut virtual_time, mut total, mut count) = (Duration::ZERO, BTreeMap::new(), 0);
    for seed in seeds {
        let report = run(seed, traced);
        if let Some(violation) = &report.violation {
            fail(seed, test, violation, &report);
        }
        eprintln!(
            "seed {seed}: digest {} of {} events",
            report.digest, report.events
        );
        virtual_time += Duration::from_millis(report.virtual_ms);
        count += 1;
        for (what, times) in report.counts {
            *total.entry(what).or_default() += times;
        }
    }
    let real_s = began.elapsed().as_secs_f64();
    eprintln!(
        "{count} seeds in {real_s:.1} s: {:.1} a second, {:.0} virtual seconds a second",
        f64::from(count) / real_s,
        virtual_time.as_secs_f64() / real_s
    );
    eprintln!("{total:#?}");
    total
}

fn fail(seed: u64, test: &str, violation: &str, report: &Report) -> ! {
    eprintln!("{}", report.last.join("\n"));
    let next = seed + 1;
    eprintln!(
        "replay: MERIDIAN_SEEDS={seed}..{next} MERIDIAN_TRACE=1 cargo test -p meridian-raft --lib simulation::seeds::{test} -- --include-ignored"
    );
    panic!("seed {seed}: {violation}");
}

#[test]
fn seeds_that_have_found_a_bug_break_no_promise() {
    assert!(run_all(FOUND)["acknowledged writes"] > 0);
}

#[test]
#[ignore = "slow: 50 random seeds"]
fn no_order_of_faults_breaks_a_promise() {
    if let Some(seeds) = seeds_wanted() {
        run_all(seeds);
        return;
    }
    let total = run_all(SEEDS.chain(FOUND));
    for what in [
        "a definite error has no effect",
        "a failed disk ends its node",
        "acknowledged writes",
        "calls failed",
        "calls unknown",
        "crash",
        "damage is noticed",
        "damaged disk",
        "delay",
        "doubling",
        "durable on a majority",
        "failing sync",
        "flapping",
        "hold",
        "isolated node",
        "leadership transfer",
        "linearizable",
        "liveness",
        "loss",
        "lost disk",
        "membership change",
        "narrow",
        "one entry per index",
        "one state per index",
        "one-way cut",
        "partition",
        "pieces of snapshots sent",
        "pause",
        "power cut",
        "reads ok",
        "reads see what was written",
        "replaced node",
        "restored snapshots",
        "slow disk",
        "snapshot",
        "stop",
        "stragglers",
        "votes never go back",
        "writes ok",
    ] {
        assert!(
            total.contains_key(what),
            "a check without an occasion proves nothing: {what}"
        );
    }
}

#[test]
fn changes_of_members_break_no_promise() {
    let seeds = seeds_wanted().unwrap_or(DRILL_SEEDS);
    let total = run_each(seeds.clone(), "changes", |seed, traced| {
        tell(seed, traced, drill())
    });
    // Every run makes every change.
    for (what, times) in [
        ("member added", 4),
        ("member moved", 3),
        ("member removed", 4),
        ("drill completed", 1),
    ] {
        let wanted = times * (seeds.end - seeds.start);
        assert_eq!(total.get(what), Some(&wanted), "{what}");
    }
    if seeds != DRILL_SEEDS {
        return;
    }
    for what in [
        "acknowledged writes",
        "change interrupted",
        "dead member removed",
        "durable on a majority",
        "leader removed",
        "linearizable",
        "lost disk",
        "messages to a wrong address",
        "power cut",
        "restored snapshots",
        "the changing node killed",
        "the leader killed",
    ] {
        assert!(total.contains_key(what), "no run had this: {what}");
    }
}

#[test]
fn idle_groups_wake_up_for_every_fault() {
    let seeds = seeds_wanted().unwrap_or(IDLE_SEEDS);
    let total = run_each(seeds.clone(), "idle", |seed, traced| {
        tell(seed, traced, idle_drill::drill())
    });
    for what in ["failover from quiescence", "a write keeps the leader"] {
        assert!(total[what] >= seeds.end - seeds.start, "{what}");
    }
}

#[test]
fn liveness_of_a_majority_under_lasting_faults() {
    let seeds = seeds_wanted().unwrap_or(LIVENESS_SEEDS);
    let total = run_each(seeds.clone(), "liveness_of", |seed, traced| {
        tell(seed, traced, liveness::lasting_faults())
    });
    assert_eq!(total["a majority serves"], 3 * (seeds.end - seeds.start));
    if seeds == LIVENESS_SEEDS {
        for what in [
            "idle group",
            "lasting crash",
            "lasting cut",
            "lasting full disk",
            "lasting one-way cut",
            "lasting slow link",
        ] {
            assert!(total.contains_key(what), "no run had this: {what}");
        }
    }
}

#[test]
fn liveness_with_round_trips_of_500_ms() {
    let seeds = seeds_wanted().unwrap_or(LIVENESS_SEEDS);
    let total = run_each(seeds.clone(), "liveness_with", |seed, traced| {
        tell(seed, traced, liveness::slow_links())
    });
    assert_eq!(total["slow links keep the leader"], seeds.end - seeds.start);
}

/// The part of the next test that runs in a process of its own.
#[test]
fn one_seed_is_one_run() {
    const SEED: u64 = 3;
    const CHILD: &str = "MERIDIAN_SIMULATION_CHILD";
    let report = run(SEED, None, false);
    let digest = format!("digest {} of {} events", report.digest, report.events);
    if std::env::var_os(CHILD).is_some() {
        println!("{digest}");
        return;
    }
    let program = std::env::current_exe().unwrap();
    let again = Command::new(program)
        .args([
            "--exact",
            "--nocapture",
            "simulation::seeds::one_seed_is_one_run",
        ])
        .env(CHILD, "1")
        .output()
        .unwrap();
    let printed = String::from_utf8(again.stdout).unwrap();
    assert!(printed.contains(&digest), "{digest}, but again: {printed}");
}
