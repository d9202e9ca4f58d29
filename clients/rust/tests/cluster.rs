//! The crate against a real cluster: MERIDIAN_BIN names the program.

use std::process::Command;
use std::time::Duration;

use meridian_testing::{Cluster, Error};
use serde_json::Value;

const US: &str = "us-east-1";
const EU: &str = "eu-west-1";

/// Runs a `meridian` command as an application, which finds the cluster in its environment.
fn application(meridian: &Cluster, arguments: &str) -> Option<Value> {
    let program = std::env::var_os("MERIDIAN_BIN").unwrap_or_else(|| "meridian".into());
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).arg("--output=json");
    let environment = meridian.environment().expect("`meridian env` works");
    assert_eq!(environment.set["MERIDIAN_ENDPOINT"], meridian.endpoint());
    assert_eq!(environment.set["AWS_ENDPOINT_URL_KMS"], meridian.endpoint());
    let target = meridian.grpc_target().expect("the endpoint is a URL");
    assert_eq!(environment.set["MERIDIAN_GRPC_TARGET"], target);
    let output = environment.apply(&mut command).output().expect("it runs");
    let document = || serde_json::from_slice(&output.stdout).expect("it prints JSON");
    output.status.success().then(document)
}

#[test]
fn a_fault_ends_with_its_scope() {
    let meridian = Cluster::with_regions(&["us-east-1", "eu-west-1"]).unwrap();
    let faults = || {
        let url = format!("{}/chaos/faults", meridian.endpoint());
        let text = ureq::get(url).call().unwrap().body_mut().read_to_string();
        let listed: serde_json::Value = serde_json::from_str(&text.unwrap()).unwrap();
        listed["faults"].as_array().unwrap().len()
    };
    {
        let _cut = meridian.cut("us-east-1", "eu-west-1").unwrap();
        let _slow = meridian.throttle("eu-west-1", "Encrypt", 2).unwrap();
        assert_eq!(faults(), 2);
    }
    assert_eq!(faults(), 0);
    let refused = meridian.crash("mars-1");
    assert!(matches!(refused, Err(Error::Refused(why)) if why.contains("mars-1")));
}

#[test]
fn the_regions_agree_on_a_key_with_imported_material_unless_they_are_cut_off() {
    let meridian = Cluster::with_regions(&[US, EU]).unwrap();
    let key = meridian.create_imported_key(&[EU, US], Some("pay"), Some(&[7; 32]));
    let shown = application(&meridian, "key show pay").unwrap();
    assert_eq!(shown["key_id"], key.unwrap());
    assert_eq!(shown["primary_region"], EU);
    assert_eq!(shown["origin"], "EXTERNAL");
    let cut = meridian.cut(US, EU).unwrap();
    application(&meridian, "key import pay --random --region eu-west-1").unwrap();
    let waited = meridian.wait_until_regions_agree(Duration::from_millis(100));
    assert!(matches!(waited, Err(Error::Refused(why)) if why.contains(US)));
    drop(cut);
    let timeout = Duration::from_secs(30);
    meridian.wait_until_regions_agree(timeout).unwrap();
}

#[test]
fn a_key_is_created_after_a_crash_of_the_leader_and_times_out_across_a_cut() {
    let meridian = Cluster::with_regions(&[US, EU]).unwrap();
    let _leader = meridian.crash("us-east-1/leader").unwrap();
    meridian.create_imported_key(&[US], None, None).unwrap();
    let _cut = meridian.cut(US, EU).unwrap();
    let key = meridian.create_imported_key_timeout(&[US, EU], None, None, Duration::from_secs(1));
    let error = key.unwrap_err().to_string();
    assert!(error.contains("timed out"), "{error}");
}
