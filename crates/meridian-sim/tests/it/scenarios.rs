//! Scenarios in virtual time: what they come to, and what is refused.

use meridian_scenario::record::Ending;
use meridian_scenario::{Scenario, ScenarioResult};
use meridian_sim::scenario::{Refusal, RunOptions, perform};

const BEGINNING: &str = "\
version: 1
name: story
topology:
  regions: [us-east-1, eu-west-1, eu-central-1]
keys:
  - {name: orders, origin: external, region: us-east-1, replicas: [eu-central-1], materials: [1, 2]}
  - {name: plain, origin: generated, region: eu-west-1}
";

fn scenario(rest: &str) -> Scenario {
    let text = format!("{BEGINNING}{rest}");
    meridian_scenario::read(&text).unwrap_or_else(|mistakes| panic!("{mistakes:#?}"))
}

fn outcome(rest: &str, seed: u64) -> ScenarioResult {
    let wanted = RunOptions {
        seed: Some(seed),
        ..RunOptions::default()
    };
    let performed = perform(&scenario(rest), &wanted).expect("it can be simulated");
    performed.outcome
}

/// How each step ended, in words.
fn endings(outcome: &ScenarioResult) -> Vec<(&str, String)> {
    let steps = outcome.steps.iter();
    steps
        .map(|it| (it.step.as_str(), it.ending.words()))
        .collect()
}

/// How long a step took, in virtual milliseconds.
fn took_ms(outcome: &ScenarioResult, step: &str) -> i64 {
    let step = outcome.steps.iter().find(|it| it.step == step);
    let took = step.and_then(|it| it.ended_ms.zip(it.began_ms));
    took.map(|(end, begin)| end - begin).expect("it has ended")
}

const BUSY: &str = "\
profile: adversarial
workload: {operations: 60, clients: 5, mix: rotation}
timeline:
  - {step: crash, every: 3s, times: 4, for: 1s, fault: {node: us-east-1/2, crash: {}}}
  - step: cut
    at: 2s
    for: 5s
    fault: {link: {from: us-east-1, to: eu-west-1, both_directions: true}, cut: {}}
  - {step: read, at: 4s, region: us-east-1, call: {describe: {key: orders}}, expect: any}
  - {step: days, at: 6s, advance: 8d}
  - {step: calm, at: 20s, heal: all}
";

#[test]
fn the_same_seed_is_the_same_run_and_another_seed_is_another() {
    let (one, again, other) = (outcome(BUSY, 1), outcome(BUSY, 1), outcome(BUSY, 2));
    assert!(one.is_met(), "{:#?}", one.unmet);
    assert_eq!(one, again);
    assert_ne!(one.digest, other.digest);
    let fired = |kind: &str| one.faults.iter().any(|it| it.kind == kind && it.struck > 0);
    assert!(
        fired("node crash") && fired("region stale"),
        "{:#?}",
        one.faults
    );
}

#[test]
fn busy_stories_keep_every_promise() {
    for seed in 0..30 {
        let outcome = outcome(BUSY, seed);
        assert!(outcome.is_met(), "seed {seed}: {:#?}", outcome.unmet);
    }
}

#[test]
fn a_trace_and_a_history_change_nothing() {
    let wanted = RunOptions {
        seed_file: None,
        trace: true,
        history: true,
        seed: Some(1),
    };
    let performed = perform(&scenario(BUSY), &wanted).expect("it can be simulated");
    assert_eq!(performed.outcome, outcome(BUSY, 1));
    assert!(!performed.trace.is_empty());
    let again = performed.history.judge();
    assert_eq!(again.violation, performed.outcome.violation);
    assert_eq!(again.checked, performed.outcome.checked);
    assert_eq!(again.timings, performed.outcome.timings);
}

#[test]
fn what_is_not_as_expected_is_named() {
    let outcome = outcome(
        "timeline:\n  - {step: rotate, at: 1s, region: us-east-1, call: {rotate: {key: orders}}}\n  \
         - {step: wrong, at: 2s, holds: {key: orders, current_material: 1}}\n  \
         - {step: late, when: {key: orders, current_material: 9}, heal: all}\n  \
         - {step: probe, at: 2s, probe: {command: [\"true\"]}}\n",
        1,
    );
    let actual = "eu-central-1: key_state Enabled, current_material 2; eu-west-1: no key; \
                  us-east-1: key_state Enabled, current_material 2";
    assert_eq!(
        outcome.unmet,
        [
            "step rotate: expected ok, got KMSInvalidStateException",
            &format!("step wrong: the condition is false ({actual})"),
            &format!("step late: never started ({actual})")
        ]
    );
    let probe = outcome.steps.iter().find(|it| it.step == "probe").unwrap();
    assert!(matches!(probe.ending, Ending::NotRun(_)));
    assert_eq!(probe.met, None, "what was not run has not passed");
}

#[test]
fn one_part_is_read_as_it_was_and_the_others_as_they_are() {
    for (part, seen) in [("KEY_STATE", "Enabled"), ("TAG", "Disabled")] {
        let outcome = outcome(
            &format!(
                "timeline:\n  - {{step: old, at: 1s, for: 9s, fault: {{node: eu-west-1/2, stale: \
                 {{by_ms: 30000, part: {part}}}}}}}\n  \
                 - {{step: disable, at: 2s, region: eu-west-1, node: 1, call: {{disable: \
                 {{key: plain}}}}}}\n  \
                 - {{step: read, after: disable, delay: 1s, region: eu-west-1, node: 2, call: \
                 {{describe: {{key: plain}}}}, expect: {{answer: {{key_state: {seen}}}}}}}\n  \
                 - {{step: settled, at: 12s, region: eu-west-1, node: 2, call: {{describe: \
                 {{key: plain}}}}, expect: {{answer: {{key_state: Disabled}}}}}}\n"
            ),
            1,
        );
        assert!(outcome.is_met(), "{part}: {:#?}", outcome.unmet);
    }
}

#[test]
fn nodes_end_with_their_disks_and_start_again_in_their_own_time() {
    let outcome = outcome(
        "timeline:\n  - {step: full, at: 1s, for: 4s, fault: {node: eu-west-1/1, fill_disk: {}}}\n  \
         - {step: fails, at: 1s, for: 4s, fault: {node: us-east-1/2, fail_flush: {}}}\n  \
         - {step: slow, at: 1s, for: 19s, fault: {node: us-east-1/2, slow_start: {by_ms: 5000}}}\n  \
         - {step: replace, at: 1s, for: 4s, fault: {node: eu-central-1/3, replace: {}}}\n  \
         - {step: a, at: 4s, region: eu-west-1, node: 1, call: {describe: {key: plain}}, \
         expect: {error: Unreachable}}\n  \
         - {step: b, at: 8s, region: eu-west-1, node: 1, call: {describe: {key: plain}}}\n  \
         - {step: c, at: 8s, region: us-east-1, node: 2, call: {describe: {key: orders}}, \
         expect: {error: Unreachable}}\n  \
         - {step: d, at: 12s, region: us-east-1, node: 2, call: {describe: {key: orders}}}\n  \
         - {step: e, at: 4s, region: eu-central-1, node: 3, call: {describe: {key: orders}}, \
         expect: {error: Unreachable}}\n  \
         - {step: f, at: 8s, region: eu-central-1, node: 3, call: {encrypt: {key: orders, as: f}}}\n",
        1,
    );
    assert!(outcome.is_met(), "{:#?}", outcome.unmet);
}

#[test]
fn a_write_waits_for_the_disks_of_a_majority() {
    let took = |second: u64| {
        let outcome = outcome(
            &format!(
                "timeline:\n  - {{step: one, at: 0s, for: 20s, fault: {{node: eu-west-1/1, slow_disk: {{by_ms: 2000}}}}}}\n  \
                 - {{step: two, at: 0s, for: 20s, fault: {{node: eu-west-1/2, slow_disk: {{by_ms: {second}}}}}}}\n  \
                 - {{step: write, at: 1s, region: eu-west-1, call: {{disable: {{key: plain}}}}}}\n"
            ),
            1,
        );
        assert!(outcome.is_met(), "{:#?}", outcome.unmet);
        took_ms(&outcome, "write")
    };
    assert!(took(1) < 1_000);
    assert!(took(1_500) >= 1_500);
}

/// How long ReplicateKey from eu-west-1 to us-east-1 takes under these faults. It is the shortest
/// time of a few seeds, because now and then a message inside a region is slow.
fn replicate_key_ms(faults: &[String]) -> i64 {
    let mut story = "timeline:\n".to_owned();
    for fault in faults {
        story += &format!("  - {{at: 0s, for: 20s, fault: {fault}}}\n");
    }
    story += "  - {step: write, at: 3s, region: eu-west-1, call: {replicate: {key: plain, to: us-east-1}}}\n";
    let took = (0..5).map(|seed| {
        let outcome = outcome(&story, seed);
        assert!(outcome.is_met(), "{:#?}", outcome.unmet);
        took_ms(&outcome, "write")
    });
    took.min().expect("there are seeds")
}

#[test]
fn replicate_key_waits_for_the_other_region_only_while_that_can_help() {
    let link = |effect| format!("{{link: {{from: us-east-1, to: eu-west-1}}, {effect}}}");
    let on_node = |node, effect| format!("{{node: us-east-1/{node}, {effect}}}");
    let slow_disks = [1, 2].map(|node| on_node(node, "slow_disk: {by_ms: 3000}"));
    let no_majority = [1, 2].map(|node| on_node(node, "crash: {}"));
    // A round trip takes 80 to 100 ms.
    for (faults, expected_ms) in [
        // The question, and the confirmation.
        (vec![], 160..300),
        // Neither.
        (vec![link("cut: {}")], 0..50),
        // The question until its limit, and no confirmation.
        (vec![link("delay: {by_ms: 1000}")], 500..550),
        // The question, and the confirmation until its limit.
        (slow_disks.to_vec(), 580..700),
        // The question until its limit, and the confirmation until the first check for a leader.
        (no_majority.to_vec(), 550..600),
    ] {
        let took_ms = replicate_key_ms(&faults);
        assert!(expected_ms.contains(&took_ms), "{took_ms} ms: {faults:?}");
    }
}

#[test]
fn a_narrow_link_makes_messages_wait_for_each_other() {
    let busy = |bytes_per_s: u64| {
        outcome(
            &format!(
                "workload: {{operations: 30, clients: 3, mix: rotation}}\ntimeline:\n  \
                 - {{step: narrow, at: 0s, for: 60s, fault: {{link: {{from: us-east-1, to: eu-central-1}}, bandwidth: {{bytes_per_s: {bytes_per_s}}}}}}}\n  \
                 - {{step: disable, at: 1s, region: us-east-1, call: {{rotate: {{key: orders}}}}, \
                 expect: any}}\n"
            ),
            1,
        )
    };
    let struck = |outcome: &ScenarioResult| {
        assert!(outcome.is_met(), "{:#?}", outcome.unmet);
        outcome.faults.iter().map(|it| it.struck).sum::<u64>()
    };
    assert!(struck(&busy(100)) > 0);
    assert_eq!(struck(&busy(u64::MAX)), 0, "wide enough for all");
}

#[test]
fn the_front_door_refuses_slows_and_loses_as_faults_say() {
    let outcome = outcome(
        "timeline:\n  - {step: refuse, at: 0s, for: 9s, fault: {calls: {region: eu-west-1, operation: Encrypt}, refuse: {code: ThrottlingException}, every: 2}}\n  \
         - {step: slow, at: 0s, for: 9s, fault: {calls: {region: eu-west-1, operation: DescribeKey}, delay: {by_ms: 3000}}}\n  \
         - {step: lose, at: 0s, for: 9s, fault: {calls: {region: eu-west-1, operation: DisableKey}, lose: {}}}\n  \
         - {step: reset, at: 0s, for: 60s, fault: {calls: {region: eu-west-1, operation: EnableKey}, reset: {}}}\n  \
         - {step: one, at: 1s, region: eu-west-1, call: {encrypt: {key: plain, as: a}}}\n  \
         - {step: two, at: 2s, region: eu-west-1, call: {encrypt: {key: plain, as: b}}, \
         expect: {error: ThrottlingException}}\n  \
         - {step: three, at: 3s, region: eu-west-1, call: {describe: {key: plain}}}\n  \
         - {step: four, at: 7s, region: eu-west-1, call: {disable: {key: plain}}, expect: unknown}\n  \
         - {step: five, after: four, region: eu-west-1, call: {describe: {key: plain}}, \
         expect: {answer: {key_state: Disabled}}}\n  \
         - {step: six, after: five, region: eu-west-1, call: {enable: {key: plain}}, \
         expect: unknown}\n  \
         - {step: seven, after: six, region: eu-west-1, call: {describe: {key: plain}}, \
         expect: {answer: {key_state: Enabled}}}\n",
        1,
    );
    assert!(outcome.is_met(), "{:#?}", outcome.unmet);
    assert!(took_ms(&outcome, "three") >= 3_000);
    assert!(took_ms(&outcome, "six") < 1_000, "a closed connection");
}

#[test]
fn a_fault_strikes_the_calls_of_the_key_that_it_names() {
    let outcome = outcome(
        "timeline:\n  - {step: refuse, at: 0s, for: 9s, fault: {calls: {region: us-east-1, key_id: orders}, refuse: {code: ThrottlingException}}}\n  \
         - {step: orders, at: 1s, region: us-east-1, call: {encrypt: {key: orders, as: a}}, \
         expect: {error: ThrottlingException}}\n  \
         - {step: other, at: 1s, region: us-east-1, call: {create: {key: k, origin: generated}}}\n",
        1,
    );
    assert!(outcome.is_met(), "{:#?}", outcome.unmet);
}

#[test]
fn a_key_that_was_not_made_cannot_be_used() {
    let outcome = outcome(
        "timeline:\n  - {step: refuse, at: 0s, for: 9s, fault: {calls: {region: us-east-1}, refuse: {code: ThrottlingException}}}\n  \
         - {step: create, at: 1s, region: us-east-1, call: {create: {key: k, origin: generated}}, \
         expect: fails}\n  \
         - {step: use, after: create, region: us-east-1, call: {rotate: {key: k}}, expect: fails}\n",
        1,
    );
    assert_eq!(
        endings(&outcome)[1..],
        [
            ("create", "ThrottlingException".to_owned()),
            ("use", "key k has not been created".to_owned())
        ]
    );
    assert!(
        !outcome.is_met(),
        "what could not be done has not failed as expected"
    );
}

#[test]
fn only_the_named_promises_are_judged() {
    let outcome = outcome(
        "invariants: [R4 one primary]\ntimeline:\n  - {step: a, at: 1s, heal: all}\n",
        1,
    );
    assert_eq!(
        outcome.checked.into_keys().collect::<Vec<_>>(),
        ["R4 one primary"]
    );
}

#[test]
fn a_violation_that_does_not_come_is_missed() {
    let outcome = outcome(
        "expect: {violation: R4 one primary}\ntimeline:\n  - {step: a, at: 1s, heal: all}\n",
        1,
    );
    assert_eq!(outcome.unmet, ["expected a violation of `R4 one primary`"]);
}

#[test]
fn what_the_simulator_cannot_mean_is_refused() {
    let refusal = |rest: &str| perform(&scenario(rest), &RunOptions::default()).err();
    let nodes = "timeline:\n  - {step: cut, at: 1s, for: 1s, fault: {link: {from: us-east-1/1, to: us-east-1/2}, cut: {}}}\n";
    let step = "cut".to_owned();
    assert_eq!(refusal(nodes), Some(Refusal::NodeLink { step }));
    let five = BEGINNING.replace(
        "eu-central-1]\nkeys",
        "eu-central-1]\n  nodes_per_region: 5\nkeys",
    );
    let five = meridian_scenario::read(&format!("{five}workload: {{operations: 1}}\n"));
    let refused = perform(&five.unwrap(), &RunOptions::default()).err();
    assert_eq!(refused, Some(Refusal::NodesPerRegion(5)));
}

#[test]
fn a_drawn_scenario_is_the_run_that_it_names() {
    let text = "version: 1\nname: drawn\ndrawn: {seed: 3, operations: 100, skip_faults: \"0-2\"}\n";
    let drawn = meridian_scenario::read(text).unwrap();
    let performed = perform(&drawn, &RunOptions::default()).expect("it can be simulated");
    let plan = meridian_sim::Plan {
        operations: 100,
        skip_faults: (0..=2).collect(),
        ..meridian_sim::Plan::new(3)
    };
    assert_eq!(
        performed.outcome.digest,
        Some(meridian_sim::run(&plan).digest)
    );
}

#[test]
fn a_profile_takes_the_place_of_the_one_before() {
    let story = |profile: &str| {
        format!(
            "\
profile: aws-worst
timeline:
  - {{at: 1s, profile: {profile}}}
  - {{region: eu-west-1, call: {{replicate: {{key: plain, to: us-east-1}}}}}}
  - {{holds: {{key: plain, in: [us-east-1], key_state: Enabled}}, within: 2s}}
"
        )
    };
    let calmed = outcome(&story("instant"), 1);
    assert!(calmed.is_met(), "{:#?}", calmed.unmet);
    assert!(!outcome(&story("aws-worst"), 1).is_met());
}

#[test]
fn calls_without_a_short_form_end_and_mislead_nobody() {
    let story = "\
timeline:
  - region: us-east-1
    call:
      other:
        operation: GetParametersForImport
        key: orders
        input: {WrappingAlgorithm: RSAES_OAEP_SHA_256, WrappingKeySpec: RSA_2048}
  - region: eu-west-1
    call: {other: {operation: Encrypt, key: plain, input: {Plaintext: aGk=, EncryptionContext: {a: b}}}}
  - {region: eu-west-1, call: {create: {key: next, origin: generated}}}
  - {region: eu-west-1, call: {create_alias: {alias: alias/a, key: plain}}}
  - {region: eu-west-1, call: {other: {operation: UpdateAlias, key: next, input: {AliasName: alias/a}}}}
  - {region: eu-west-1, call: {disable: {key: next}}}
  - {region: eu-west-1, call: {describe: {key: alias/a}}, expect: {answer: {key_state: Disabled}}}
";
    let outcome = outcome(story, 1);
    assert!(outcome.is_met(), "{:#?}", outcome.unmet);
}

#[test]
fn a_custom_key_store_is_not_simulated() {
    let story = "timeline: [{region: us-east-1, call: {other: {operation: CreateCustomKeyStore, \
                 input: {CustomKeyStoreName: vault}}}}]";
    let refusal = perform(&scenario(story), &RunOptions::default()).err();
    assert!(refusal.is_some_and(|it| it.to_string().contains("run on a live cluster")));
}

#[test]
fn an_injected_error_violates_no_guarantee_whatever_its_code() {
    for code in ["InvalidCiphertextException", "IncorrectKeyException"] {
        let timeline = format!(
            "timeline:
  - {{region: eu-west-1, call: {{encrypt: {{key: plain, as: text}}}}}}
  - {{step: refusal, fault: {{calls: {{region: eu-west-1, operation: Decrypt}}, refuse: {{code: {code}}}}}}}
  - {{region: eu-west-1, call: {{decrypt: {{ciphertext: text}}}}, expect: {{error: {code}}}}}
  - {{heal: refusal}}
"
        );
        let outcome = outcome(&timeline, 1);
        assert!(outcome.is_met(), "{code}: {:?}", outcome.unmet);
    }
}
