//! Code that emulates uses the emulated clock, or a skip of time would leave its effect behind.
//!
//! In the crates that connect the emulation to a runtime, real time is allowed only in the files
//! listed here, and below a comment that gives the reason.

use crate::repository::{expect_none, files};

const MARKER: &str = "// real time: ";

const CALLS: &[&str] = &[
    "Instant::now",
    "SystemTime::now",
    "machine_now_ms(",
    "thread::sleep",
    "time::interval",
    "time::sleep",
    "time::timeout",
    "tokio::time::{",
];

/// For each crate, the beginnings of the paths that emulate nothing.
const EXEMPT: &[(&str, &str)] = &[
    // Connections, signatures, health checks and logs.
    (
        "api",
        "audit/ auth/ backend/machine_clock observe/ protocol/grpc/health routing/ server/",
    ),
    // The application's process, its probes, and the durations of its tests.
    (
        "harness",
        "app/ operator service timeline/probe timeline/service timeline/state timeline/watching trace/",
    ),
    // The clock itself, and the timeouts of a skip.
    ("node", "time/emulated_clock admin/due_work admin/skip_time"),
    // Raft, its disks and its connections.
    (
        "node",
        "disk/ faults/node_disk members/ peers/ serving/forward serving/leader_check state/raft_node",
    ),
    (
        "node",
        "background/clock_check background/usage_flush serving/xks_proxies state/region_states",
    ),
    // Starting, stopping, saving and monitoring a cluster.
    (
        "node",
        "admin/control/ admin/verdict audit/ events/ health/ monitoring/ requests/ seeding/ snapshot/ up/",
    ),
    (
        "node",
        "process/iam_region process/membership process/node.rs process/supervisor",
    ),
];

/// It emulates, unlike the rest of its folder.
const NOT_EXEMPT: &str = "peers/fault_injection.rs";

fn is_checked(path: &str) -> bool {
    let Some((name, path)) = path
        .strip_prefix("crates/meridian-")
        .and_then(|it| it.split_once("/src/"))
    else {
        return false;
    };
    let mut exempt = EXEMPT
        .iter()
        .filter(|it| it.0 == name)
        .flat_map(|it| it.1.split(' '))
        .peekable();
    exempt.peek().is_some()
        && path.ends_with(".rs")
        && (path == NOT_EXEMPT || !exempt.any(|it| path.starts_with(it)))
}

fn violations(path: &str, text: &str) -> Vec<String> {
    let source = text
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or_default();
    let lines = source
        .lines()
        .zip(std::iter::once("").chain(source.lines()));
    let is_real = |(line, above): &(&str, &str)| {
        CALLS.iter().any(|it| line.contains(it)) && !above.contains(MARKER)
    };
    (1..)
        .zip(lines)
        .filter(|(_, it)| is_checked(path) && is_real(it))
        .map(|(number, _)| {
            format!("{path}:{number}: use `EmulatedClock`, or say why not with `{MARKER}`")
        })
        .collect()
}

#[test]
fn emulating_code_does_not_use_real_time() {
    let found = files()
        .into_iter()
        .flat_map(|it| violations(&it.path, &it.text));
    expect_none(found.collect());
}

#[test]
fn a_new_file_is_checked_unless_it_gives_a_reason() {
    let (path, sleep) = (
        "crates/meridian-node/src/faults/new.rs",
        "tokio::time::sleep(delay).await;",
    );
    assert_eq!(violations(path, sleep).len(), 1);
    assert!(violations(path, &format!("{MARKER}an election.\n{sleep}")).is_empty());
    assert!(violations("crates/meridian-node/src/health/new.rs", sleep).is_empty());
}
