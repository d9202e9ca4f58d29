//! What the analysis says about faults and refusals, in small histories.

use meridian_analysis::{Application, ApplicationBuilder};
use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use serde_json::{Value, json};

const KEY: &str = "111122223333/mrk-00000000000000000000000000000001";
const MATERIAL: &str = "262dcad4bb60731f3487562ee5a3e5223729556170984026e930812052cdb656";
const US: usize = 0;
const EU: usize = 1;

/// A history while it is written.
#[derive(Default)]
struct Lines(Vec<Value>);

impl Lines {
    /// A call of the application that takes 10 ms, and is refused with a code or answered.
    fn call(&mut self, at_ms: i64, region: usize, operation: &str, code: Option<&str>) {
        self.call_as(None, at_ms, (region, operation), code);
    }

    fn call_as(&mut self, id: Option<&str>, at_ms: i64, to: (usize, &str), code: Option<&str>) {
        let call = self.0.len();
        self.0.push(json!({
            "type": "invoke", "at_ms": at_ms, "call": call, "client": 0, "node": 0,
            "region": to.0, "operation": to.1, "key": KEY, "invocation": id,
        }));
        self.0.push(json!({
            "type": if code.is_some() { "fail" } else { "ok" }, "at_ms": at_ms + 10, "call": call,
            "code": code, "sound": false, "material": MATERIAL,
        }));
    }

    /// Says which faults acted on the last call.
    fn acted(&mut self, faults: &[&str]) {
        let end = self.0.pop().expect("the end of a call");
        self.0.push(json!({
            "type": "outcome", "at_ms": end["at_ms"], "call": end["call"],
            "outcome": {"faults": faults},
        }));
        self.0.push(end);
    }

    fn begin(&mut self, at_ms: i64, kind: &str, site: Value, fault: Value) {
        self.0.push(json!({
            "type": "fault_began", "at_ms": at_ms, "id": kind, "kind": kind, "site": site,
            "fault": fault,
        }));
    }

    fn end(&mut self, at_ms: i64, kind: &str, struck: u64) {
        self.0
            .push(json!({"type": "fault_ended", "at_ms": at_ms, "id": kind, "struck": struck}));
    }

    fn saw(&mut self, at_ms: i64, region: usize, state: &str) {
        let version = json!({"epoch": 1, "number": 1});
        self.0.push(json!({"type": "saw", "at_ms": at_ms, "region": region, "key": {
            "key": KEY, "author": true, "state": state, "enabled": true, "version": version,
            "primary": "us-east-1", "spec": "SYMMETRIC_DEFAULT", "external": false, "replicas": {},
            "on_demand_rotations": 0, "reported": {},
            "materials": [{
                "id": MATERIAL, "state": "CURRENT", "registered": version, "held": true,
                "rotated": false,
            }],
        }}));
    }

    fn reset(&mut self, at_ms: i64) {
        self.0.push(json!({"type": "reset", "at_ms": at_ms}));
    }

    fn history(&self) -> History {
        let regions = ["us-east-1", "eu-west-1"].map(|name| name.parse().expect("a region"));
        History {
            regions: regions.to_vec(),
            seen: serde_json::from_value(json!(self.0)).expect("they are events"),
        }
    }

    fn analyze(&self) -> Application {
        Application::of(&self.history())
    }

    fn affected(&self) -> Vec<u64> {
        self.analyze()
            .faults
            .iter()
            .map(|it| it.affected_calls)
            .collect()
    }

    fn causes(&self) -> Vec<String> {
        self.analyze()
            .refusals
            .into_iter()
            .map(|it| it.cause)
            .collect()
    }
}

#[test]
fn a_fault_on_calls_affects_those_of_the_application_that_it_struck() {
    let (mut lines, throttled) = (Lines::default(), Some("ThrottlingException"));
    let calls = json!({"region": "us-east-1", "operation": "Encrypt"});
    let refuse = json!({"calls": calls, "refuse": {"code": throttled}});
    let delay = json!({"calls": calls, "delay": {"by_ms": 1}});
    lines.begin(1000, "calls refuse", json!({"region": US}), refuse);
    lines.begin(1000, "calls delay", json!({"region": US}), delay);
    for (at_ms, id) in [(1000, "retried"), (1020, "retried"), (1040, BYSTANDER)] {
        lines.call_as(Some(id), at_ms, (US, "Encrypt"), throttled);
        lines.acted(&["calls refuse"]);
    }
    lines.call_as(Some("retried"), 1060, (US, "Encrypt"), None);
    lines.acted(&["calls delay"]);
    lines.call(1080, US, "Decrypt", Some("InvalidCiphertextException"));
    lines.call(1100, EU, "Encrypt", throttled);
    lines.end(2000, "calls refuse", 3);
    lines.end(2000, "calls delay", 1);
    assert_eq!(lines.affected(), [2, 1]);
    let fault = &lines.analyze().faults[0];
    assert_eq!(
        (fault.began_ms, fault.ended_ms, fault.effects),
        (1000, Some(2000), 3)
    );
    assert_eq!((fault.affected_requests, fault.affected_attempts), (1, 2));
}

#[test]
fn another_fault_affects_the_calls_that_overlap_it_if_it_had_an_effect() {
    let mut lines = Lines::default();
    lines.call(900, US, "Encrypt", None);
    lines.begin(1000, "link cut", json!({"link": [US, EU]}), json!({}));
    lines.begin(1000, "link delay", json!({"link": [US, EU]}), json!({}));
    lines.begin(1000, "region crash", json!({"region": EU}), json!({}));
    lines.call(1100, US, "Encrypt", None);
    lines.call(1200, EU, "Encrypt", Some("NoLeader"));
    lines.end(2000, "link cut", 40);
    lines.end(2000, "link delay", 0);
    lines.end(2000, "region crash", 1);
    lines.call(3000, EU, "Encrypt", None);
    lines.begin(3015, "link pause", json!({"link": [US, EU]}), json!({}));
    lines.end(4000, "link pause", 1);
    lines.begin(5000, "node crash", json!({"region": EU}), json!({}));
    assert_eq!(lines.affected(), [2, 0, 1, 0, 0]);
    assert_eq!(lines.analyze().faults[4].ended_ms, None);
}

#[test]
fn an_old_history_blames_an_outage_on_the_fault_that_suffices() {
    let mut lines = Lines::default();
    for (at_ms, kind, fault) in [
        (
            0,
            "region crash",
            json!({"region": "us-east-1", "crash": {}}),
        ),
        (100, "node cut", json!({"node": "us-east-1/1", "cut": {}})),
        (
            200,
            "node pause",
            json!({"node": "us-east-1/2", "pause": {}}),
        ),
    ] {
        lines.begin(at_ms, kind, json!({"region": US}), fault);
    }
    for (at_ms, kind) in [
        (300, "node pause"),
        (400, "node cut"),
        (500, "region crash"),
    ] {
        lines.end(at_ms, kind, 1);
        lines.call(at_ms + 50, US, "Encrypt", Some("NoLeader"));
    }
    lines.call(700, US, "Encrypt", None);
    let crash = "us-east-1 was unavailable. Caused by an injected fault: us-east-1: crash.";
    assert_eq!(lines.causes(), [crash, crash, "us-east-1 had no leader."]);
    let operation = &lines.analyze().operations[0];
    assert_eq!(
        (operation.longest_outage_ms, operation.recovery_ms),
        (360, 210)
    );
}

#[test]
fn an_old_history_has_possible_causes() {
    let mut lines = Lines::default();
    let throttle =
        json!({"calls": {"region": "us-east-1"}, "refuse": {"code": "ThrottlingException"}});
    lines.begin(0, "calls refuse", json!({"region": US}), throttle);
    for code in ["ThrottlingException", "InvalidKeyUsageException"] {
        lines.call(100, US, "Encrypt", Some(code));
    }
    let causes = lines.causes();
    assert!(
        causes[0].contains("Possibly caused by an injected fault: requests in us-east-1: refuse")
    );
    assert!(!causes[1].contains("fault"), "{causes:?}");
}

#[test]
fn a_streamed_history_can_add_a_region() {
    let mut lines = Lines::default();
    lines
        .0
        .push(json!({"type": "region_added", "at_ms": 0, "name": "eu-west-1"}));
    lines.call(100, EU, "Decrypt", Some("NoLeader"));
    assert_eq!(lines.causes(), ["eu-west-1 had no leader."]);
    let history = lines.history();
    let mut builder = ApplicationBuilder::new(&history.regions[..1]);
    history.seen.iter().for_each(|event| builder.see(event));
    assert_eq!(builder.finish(&history.regions), lines.analyze());
}

#[test]
fn an_outage_ends_at_a_reset() {
    let mut lines = Lines::default();
    lines.call(100, US, "Encrypt", Some("DisabledException"));
    lines.reset(200);
    lines.call(5000, US, "Encrypt", None);
    assert_eq!(lines.analyze().operations[US].longest_outage_ms, 10);
}

#[test]
fn a_ciphertext_counts_although_the_history_omits_its_material() {
    let mut lines = Lines::default();
    lines.saw(0, US, "Enabled");
    lines.call(100, US, "Encrypt", None);
    lines.call(200, US, "GenerateDataKey", None);
    lines.0.last_mut().expect("the response")["material"] = Value::Null;
    let risk = &lines.analyze().at_risk[0];
    assert_eq!((risk.ciphertexts, risk.of), (2, 2));
}

#[test]
fn ciphertexts_at_risk_and_keys_left_are_counted_at_each_reset() {
    let mut lines = Lines::default();
    for (at_ms, regions) in [(0, &[US][..]), (1000, &[US, EU]), (2000, &[US])] {
        for region in regions {
            lines.saw(at_ms, *region, "Enabled");
        }
        lines.call(at_ms + 100, US, "Encrypt", None);
        lines.reset(at_ms + 200);
    }
    let application = lines.analyze();
    let risks = application.at_risk.iter();
    let risks: Vec<_> = risks
        .map(|it| (&*it.region, it.ciphertexts, it.of))
        .collect();
    assert_eq!(
        (risks, application.keys_left),
        (vec![("us-east-1", 2, 3)], 1)
    );
}

#[test]
fn a_fault_affects_no_call_on_the_other_side_of_a_reset() {
    let mut lines = Lines::default();
    lines.begin(0, "region crash", json!({"region": US}), json!({}));
    lines.call(100, US, "Encrypt", Some("NoLeader"));
    lines.reset(110);
    lines.begin(120, "node pause", json!({"region": US}), json!({}));
    lines.end(200, "node pause", 1);
    lines.call(300, US, "Encrypt", Some("NoLeader"));
    assert_eq!(lines.affected(), [1, 0]);
    assert_eq!(lines.analyze().faults[0].ended_ms, Some(110));
    assert_eq!(lines.causes()[1], "us-east-1 had no leader.");
}
