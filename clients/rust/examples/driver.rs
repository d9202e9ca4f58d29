//! Calls the helpers that standard input names. See `tests/sdk/client_programs.py`.

use std::io::{Write, stdin, stdout};
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use meridian_testing::{Calls, Cluster, Error, Fault};
use serde_json::{Deserializer, Value, json};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut steps = Deserializer::from_reader(stdin()).into_iter::<Value>();
    while let Some(step) = steps.next() {
        let meridian = match start(&step?) {
            Ok(meridian) => meridian,
            Err(error) => {
                respond(Err(error))?;
                continue;
            }
        };
        respond(Ok(json!({
            "endpoint": meridian.endpoint(),
            "regions": meridian.regions(),
            "grpc_target": meridian.grpc_target()?,
        })))?;
        let mut faults = Vec::new();
        while let Some(step) = steps.next().transpose()?.filter(|it| it["call"] != "stop") {
            respond(call(&meridian, &step, &mut faults))?;
        }
        drop(faults);
        drop(meridian);
        respond(Ok(Value::Null))?;
    }
    Ok(())
}

fn respond(result: Result<Value, Error>) -> std::io::Result<()> {
    let response = match result {
        Ok(value) => json!({"value": value}),
        Err(error) => json!({"error": error.to_string()}),
    };
    writeln!(stdout(), "{response}")
}

fn regions(step: &Value) -> Vec<&str> {
    let names = step["regions"].as_array().into_iter().flatten();
    names.filter_map(Value::as_str).collect()
}

fn start(step: &Value) -> Result<Cluster, Error> {
    assert_eq!(step["call"], "start");
    let mut builder = Cluster::builder().regions(&regions(step));
    if let Some(file) = step["seed_file"].as_str() {
        builder = builder.seed_file(file);
    }
    if step["real_aws"] == true {
        builder = builder.real_aws();
    }
    builder.for_test()
}

fn call<'a>(
    meridian: &'a Cluster,
    step: &Value,
    faults: &mut Vec<Fault<'a>>,
) -> Result<Value, Error> {
    let text = |name: &str| step[name].as_str().unwrap_or_default();
    let (region, regions) = (text("region"), regions(step));
    let duration = Duration::from_millis(step["ms"].as_u64().unwrap_or_default());
    let mut calls = Calls::in_region(region);
    if let Some(operation) = step["operation"].as_str() {
        calls = calls.operation(operation);
    }
    if let Some(count) = step["first"].as_u64() {
        calls = calls.first(count);
    }
    let keep = |fault: Fault<'a>| {
        let id = Value::from(fault.id());
        faults.push(fault);
        id
    };
    match text("call") {
        "getenv" => {
            let mut command = Command::new("printenv");
            let output = meridian
                .environment()?
                .apply(command.arg(text("name")))
                .output();
            let printed = output.expect("printenv runs").stdout;
            Ok(String::from_utf8_lossy(&printed).lines().next().into())
        }
        "reset" => meridian.reset().map(Value::from),
        "now" => {
            let now = meridian.now(region)?.duration_since(UNIX_EPOCH);
            Ok(now.unwrap_or_default().as_secs().into())
        }
        "skip_time" => meridian.skip_time(duration).map(Value::from),
        "advance_clock" => meridian
            .advance_clock(duration, step["region"].as_str())
            .map(Value::from),
        "create_imported_key" => {
            let (alias, material) = (
                step["alias"].as_str(),
                text("material").as_bytes().first_chunk(),
            );
            let key = match duration.is_zero() {
                true => meridian.create_imported_key(&regions, alias, material),
                false => meridian.create_imported_key_timeout(&regions, alias, material, duration),
            };
            key.map(Value::from)
        }
        "wait_until_regions_agree" => meridian.wait_until_regions_agree(duration).map(Value::from),
        "cut" => meridian.cut(regions[0], regions[1]).map(keep),
        "crash" => meridian.crash(region).map(keep),
        "refuse" => meridian.refuse(&calls, text("code")).map(keep),
        "lose_answers" => meridian.lose_responses(&calls).map(keep),
        "stale" => meridian.stale(region, duration).map(keep),
        "fault" => meridian.fault(&step["body"]).map(keep),
        "heal_fault" => {
            faults.retain(|it| it.id() != text("name"));
            Ok(Value::Null)
        }
        "heal" => meridian.heal().map(Value::from),
        "set_profile" => meridian.set_profile(text("name")).map(Value::from),
        "request" => meridian.request(text("method"), text("path"), step.get("body")),
        other => unreachable!("unknown call {other}"),
    }
}
