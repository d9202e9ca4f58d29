//! Every kind of fault in the schema, beside a request's own cause. `tests/applications/test_causes.py`
//! covers the causes that need keys.

use meridian_kms::Reason;
use meridian_proto::v1::{Calls, Keys};

use super::{Applied, ClusterFacts, Evidence, RequestEnd, RequestOutcome, explain};
use crate::fixture::{fault, faults, link};
use crate::{At, Effect, Fault, FaultKind};

const HERE: &str = "us-east-1";

fn every_kind(region: &str) -> impl Iterator<Item = Fault> {
    FaultKind::ALL
        .iter()
        .enumerate()
        .map(move |(number, kind)| {
            let region = region.to_owned();
            let at = match kind.place {
                "link" => link(&region, "ap-south-1"),
                "node" => At::Node(format!("{region}/3")),
                "region" => At::Region(region),
                "calls" => At::Calls(Calls {
                    region,
                    ..Calls::default()
                }),
                "keys" => At::Keys(Keys {
                    region,
                    ..Keys::default()
                }),
                _ => At::Everywhere(()),
            };
            fault(at, FaultKind::default_effect(number).unwrap())
        })
}

fn outcome(end: &RequestEnd<'_>, active: impl IntoIterator<Item = Fault>) -> RequestOutcome {
    let mut cluster = ClusterFacts {
        nodes: vec![1, 2, 3],
        ..ClusterFacts::default()
    };
    cluster.faults[0].0 = faults(active);
    explain(&Evidence {
        region: HERE,
        node: Some(1),
        operation: "CreateKey",
        key: None,
        end: end.clone(),
        applied: Some(&Applied::default()),
        cluster: &cluster,
    })
}

fn rejected() -> RequestEnd<'static> {
    let code = "ThrottlingException";
    RequestEnd::Rejected {
        code,
        reason: Reason::from_code(code, None),
    }
}

#[test]
fn no_fault_in_another_region_changes_an_outcome() {
    let unavailable = RequestEnd::Unavailable {
        message: String::new(),
    };
    for end in [
        RequestEnd::Succeeded,
        RequestEnd::Cancelled,
        unavailable,
        rejected(),
    ] {
        for own in every_kind(HERE) {
            let all = [own.clone()].into_iter().chain(every_kind("eu-west-1"));
            assert_eq!(outcome(&end, all), outcome(&end, [own]));
        }
    }
}

#[test]
fn no_fault_is_blamed_for_an_error_that_the_region_has_decided() {
    assert_eq!(
        outcome(&rejected(), every_kind(HERE)),
        outcome(&rejected(), [])
    );
}

#[test]
fn only_the_crash_of_a_region_is_blamed_for_its_outage() {
    let crash = fault(At::Region(HERE.into()), Effect::Crash(()));
    let others = every_kind(HERE).filter(|it| !it.is_crash() || it.node().is_some());
    let outcome = outcome(&RequestEnd::Cancelled, [crash].into_iter().chain(others));
    assert_eq!(outcome.faults, ["0"]);
}

#[test]
fn the_loss_of_a_minority_is_only_a_possible_cause() {
    let text = |nodes: &[u64]| {
        let crash = |id| fault(At::Node(format!("{HERE}/{id}")), Effect::Crash(()));
        outcome(&RequestEnd::Cancelled, nodes.iter().map(crash))
            .explanation
            .unwrap()
            .text
    };
    assert!(text(&[2]).contains("Possibly caused by"));
    assert!(text(&[1]).starts_with("Node us-east-1/1 was unavailable. Caused by"));
    assert!(text(&[2, 3]).starts_with("The quorum of us-east-1 was unavailable. Caused by"));
}
