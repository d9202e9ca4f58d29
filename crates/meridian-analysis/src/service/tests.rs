//! The times and causes of an outage, on made-up observations.

use meridian_kms::Operation;

use super::*;

/// One letter for each second, in which the service gets one probe. `us` is down from 2 s to 8 s.
fn observe(letters: &str) -> Observations {
    let mut seen = Observations {
        probe_timeout_ms: 5_000,
        end_ms: 10_000,
        faults: vec![FaultSpan {
            step: "down".into(),
            fault: "errors".into(),
            region: Some("us".into()),
            injected_ms: 2_000,
            from_ms: 2_000,
            to_ms: 8_000,
        }],
        ..Observations::default()
    };
    for (began_ms, letter) in (0..).step_by(1_000).zip(letters.chars()) {
        let (requests, succeeds, took_ms): (&[(&str, bool)], bool, i64) = match letter {
            'u' => (&[("us", true)], true, 100),
            'e' => (&[("eu", true)], true, 100),
            'f' => (&[("us", false), ("eu", true)], true, 200),
            'l' => (&[("us", false), ("us", false), ("eu", true)], false, 5_000),
            'c' => (&[], true, 100),
            'w' => (&[("eu", false), ("us", true)], true, 100),
            'x' => (&[("us", false)], false, 100),
            'b' => (&[("us", false), ("eu", false)], false, 100),
            's' => (&[("us", false)], true, 100),
            'r' => (&[("us", false)], true, 8_100 - began_ms),
            'h' => (&[("us", false)], false, 60_000),
            _ => (&[], false, 5_000),
        };
        let ended_ms = began_ms + took_ms;
        seen.probes.push(ProbeSample {
            probe: 0,
            began_ms,
            ended_ms,
            error: (!succeeds).then(|| "status 500".into()),
        });
        seen.requests
            .extend(requests.iter().map(|(region, succeeds)| ServiceRequest {
                began_ms,
                ended_ms: if letter == 'h' {
                    ended_ms
                } else {
                    began_ms + 100
                },
                region: (*region).into(),
                operation: Operation::Encrypt,
                is_work: true,
                key: None,
                key_name: None,
                error: (!succeeds).then(|| ("Code".into(), "why".into())),
            }));
    }
    seen
}

#[test]
fn an_outage_has_its_times_and_its_cause() {
    for (letters, failover, failback, cause) in [
        ("uuffffffuu", "0.2 s", "0.1 s", None),
        ("uufeeeeeeu", "0.2 s", "1.1 s", None),
        ("uufeeeeeee", "0.2 s", "not within 2.0 s", None),
        ("eeeeeeeeee", "region not in use", "", None),
        ("uuxxeeeeuu", "2.1 s", "0.1 s", Some("Probes failed until")),
        ("uuxxxxxxuu", "never", "", Some("No failover")),
        // Its retries outlast the outage.
        ("uuxxxrrruu", "never", "", Some("No failover")),
        // It alternates between the regions.
        (
            "uuxexexeuu",
            "unreliable",
            "",
            Some("Another region served"),
        ),
        (
            "uubbbbbbuu",
            "never",
            "",
            Some("Encrypt in eu failed with Code: why"),
        ),
        (
            "uussssssuu",
            "never",
            "",
            Some("The probes succeeded although"),
        ),
        ("uulllllluu", "never", "", Some("Slow failover")),
        // A cache serves the first probes, all of them, or all but the last.
        ("uuccfcccuu", "0.1 s", "0.1 s", None),
        ("uucccccccc", "no request", "", None),
        ("uucccccfcc", "0.1 s", "no request", None),
        ("uucccccsuu", "region not in use", "", None),
        ("uuecccxeuu", "1.1 s", "0.1 s", Some("Probes failed until")),
        // The second region has never worked.
        ("wwbbbbbbww", "never", "", Some("Encrypt in eu failed")),
        ("uuhhhhhhuu", "never", "", Some("No timeout")),
        ("uh........", "never", "", Some("No timeout")),
        ("uu........", "never", "", Some("No KMS request")),
    ] {
        let it = ServiceResult::of(&observe(letters), None).outages.remove(0);
        assert_eq!(
            (&*it.failover, &*it.failback),
            (failover, failback),
            "{letters}"
        );
        let start = it.cause.as_ref().map(|it| &it[..cause.map_or(0, str::len)]);
        assert_eq!(start, cause, "{letters}");
    }
}

#[test]
fn one_outage_is_not_the_cause_of_another() {
    let mut seen = observe("uubbbbbbuu");
    seen.faults.push(FaultSpan {
        region: Some("eu".into()),
        ..seen.faults[0].clone()
    });
    assert_eq!(
        ServiceResult::of(&seen, None).causes[0].text,
        "Every region that the service tried was down."
    );
}

#[test]
fn a_request_between_the_probes_is_noticed() {
    let mut seen = observe("uuffffffuu");
    assert!(ServiceResult::of(&seen, None).warnings.is_empty());
    seen.requests[0].began_ms = 500;
    let result = ServiceResult::of(&seen, None);
    assert!(result.has_background_requests && result.warnings[0].contains("between the probes"));
}

#[test]
fn only_the_probes_of_a_failover_in_time_are_excused() {
    for (letters, excused) in [
        ("uuxxeeeeux", 2),
        ("uuxxxxeeuu", 0),
        ("uuxxxxxxuu", 0),
        ("uuxexexeuu", 0),
    ] {
        let seen = Observations {
            failover_grace_ms: Some(3_000),
            ..observe(letters)
        };
        assert_eq!(ServiceResult::of(&seen, None).excused, excused, "{letters}");
    }
}

#[test]
fn an_overloaded_machine_is_named_if_probes_failed() {
    for (letters, is_named) in [("uuffffffuu", false), ("uuffffffu.", true)] {
        let seen = Observations {
            overload: Some("a load of 75".into()),
            ..observe(letters)
        };
        let gaps = ServiceResult::of(&seen, None).gaps;
        assert_eq!(
            gaps.iter().any(|it| it.what.ends_with("a load of 75")),
            is_named
        );
    }
}

#[test]
fn a_cached_use_counts_only_if_an_outage_reached_it() {
    use Coverage::*;
    let id = "mrk-000000000000000000000000000000a1".parse().unwrap();
    let key = meridian_kms::KeyRef {
        account: Default::default(),
        id,
    };
    // The service restarts at the eighth letter.
    for (letters, hours, coverage, has_gap) in [
        ("uccccccccc", 25, NotExercised, true),
        ("uccccccfcc", 1, AfterRestart, true),
        ("uccccccfcc", 25, OnlyAtStartUp, true),
        ("ucfccccfcc", 25, FailedOver, false),
        ("ucxxxxxfcc", 25, NoFailover, false),
    ] {
        let mut seen = observe(letters);
        seen.requests
            .iter_mut()
            .for_each(|it| (it.key, it.operation) = (Some(key), Operation::Decrypt));
        seen.clock_jumps.push((2_000, hours * 3_600_000));
        seen.restarts.push(Restart {
            checked_ms: 7_000,
            from_ms: 7_000,
            to_ms: 8_000,
            is_ready: true,
        });
        let result = ServiceResult::of(&seen, None);
        assert_eq!(
            (result.key_uses[0].coverage, !result.gaps.is_empty()),
            (coverage, has_gap),
            "{letters}"
        );
    }
}

#[test]
fn unrelated_keys_behind_an_alias_are_a_problem_unless_both_are_always_used() {
    for (letters, problems) in [("uuffffffuu", 1), ("ueffffffuu", 0), ("uuxxxxxxuu", 2)] {
        let mut seen = observe(letters);
        for (number, region) in ["us", "eu"].into_iter().enumerate() {
            let id = format!("00000000-0000-4000-8000-00000000000{number}")
                .parse()
                .unwrap();
            let key = meridian_kms::KeyRef {
                account: Default::default(),
                id,
            };
            seen.aliases
                .entry("alias/a".into())
                .or_default()
                .insert(region.into(), key);
            for request in seen.requests.iter_mut().filter(|it| it.region == region) {
                request.key = Some(key);
                seen.keys
                    .insert(key, [(region.into(), Ok(Default::default()))].into());
            }
        }
        assert_eq!(key_problems(&seen).len(), problems, "{letters}");
    }
}

#[test]
fn an_outage_before_the_failback_is_named() {
    for (letters, overlaps) in [("uuffeeeeeebbuuu", true), ("uuffeeeeuubbuuu", false)] {
        let mut seen = observe(letters);
        seen.end_ms = 15_000;
        seen.faults.push(FaultSpan {
            region: Some("eu".into()),
            injected_ms: 10_000,
            from_ms: 10_000,
            to_ms: 15_000,
            ..seen.faults[0].clone()
        });
        let causes = ServiceResult::of(&seen, None).causes;
        assert_eq!(
            causes
                .iter()
                .any(|it| it.text.contains("fails back within")),
            overlaps
        );
    }
}
