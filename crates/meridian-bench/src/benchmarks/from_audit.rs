//! How the cost of converting a CloudTrail log, and of playing it, grows with its records.

use serde_json::json;

use super::growth;
use crate::Effort;
use crate::program::Program;
use crate::report::Report;

/// The records of one key, which are all of the same second.
const OPERATIONS: [&str; 10] = [
    "CreateKey",
    "DescribeKey",
    "Encrypt",
    "Decrypt",
    "GenerateDataKey",
    "Decrypt",
    "Encrypt",
    "Decrypt",
    "DescribeKey",
    "DisableKey",
];

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let (directory, keys) = (directory.path(), effort.scaled(2_000));
    let convert = |log| ["scenario", "from-audit", log];
    for (log, scenario, keys) in [
        ("large.jsonl", "large.yaml", keys),
        ("small.jsonl", "small.yaml", keys / 10),
    ] {
        std::fs::write(directory.join(log), trail(keys))?;
        meridian.run(directory, &convert(log)).await?;
        std::fs::rename(directory.join("stdout"), directory.join(scenario))?;
    }
    let records = keys * OPERATIONS.len() as u64;
    let [large, small] = ["large.jsonl", "small.jsonl"].map(convert);
    let compared = meridian.compare(directory, effort.rounds, [&large, &small]);
    let (costs, _) = compared.await?;
    growth::rows(report, &format!("convert {records} records"), costs);
    let [large, small] =
        ["large.yaml", "small.yaml"].map(|it| ["scenario", "run", it, "--simulate"]);
    let compared = meridian.compare(directory, effort.rounds, [&large, &small]);
    let (costs, _) = compared.await?;
    growth::rows(report, &format!("simulate {records} records"), costs);
    Ok(())
}

fn trail(keys: u64) -> String {
    let mut lines = String::new();
    for key in 0..keys {
        let arn =
            format!("arn:aws:kms:us-east-1:111122223333:key/00000000-0000-4000-8000-{key:012x}");
        let time = format!("2026-05-04T10:{:02}:{:02}Z", key / 60, key % 60);
        for (number, operation) in OPERATIONS.into_iter().enumerate() {
            let record = json!({
                "eventID": format!("{key}-{number}"),
                "eventTime": time,
                "eventSource": "kms.amazonaws.com",
                "eventName": operation,
                "awsRegion": "us-east-1",
                "requestParameters": match operation {
                    "CreateKey" | "Decrypt" => json!({}),
                    "GenerateDataKey" => json!({"keyId": arn, "keySpec": "AES_256"}),
                    _ => json!({"keyId": arn}),
                },
                "resources": [{"ARN": arn}],
            });
            lines.extend([&record.to_string(), "\n"]);
        }
    }
    lines
}
