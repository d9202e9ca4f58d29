//! How the cost of `seed import`, and of a start with its result, grows with the number of keys.

use serde_json::{Value, json};

use super::growth;
use crate::Effort;
use crate::program::Program;
use crate::report::Report;

const ARN: &str = "arn:aws:kms:us-east-1:111122223333";
const ROLE: &str = "arn:aws:iam::111122223333:role/orders";

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let (directory, keys) = (directory.path(), effort.scaled(10_000));
    let [large, small] = ["large.json", "small.json"].map(|it| ["seed", "import", it]);
    for (case, input) in [
        ("Terraform", state as fn(u64) -> String),
        ("the AWS CLI", cli_output),
    ] {
        std::fs::write(directory.join("large.json"), input(keys))?;
        std::fs::write(directory.join("small.json"), input(keys / 10))?;
        let (costs, _) = meridian
            .compare(directory, effort.rounds, [&large, &small])
            .await?;
        growth::rows(report, &format!("{keys} keys from {case}"), costs);
    }
    for (command, seed) in [(large, "large.yaml"), (small, "small.yaml")] {
        meridian.run(directory, &command).await?;
        std::fs::rename(directory.join("stdout"), directory.join(seed))?;
    }
    let [large, small] = ["large.yaml", "small.yaml"]
        .map(|file| ["up", "--ephemeral", "--listen", "0", "--seed-file", file]);
    let (costs, _) = meridian
        .compare(directory, effort.rounds, [&large, &small])
        .await?;
    growth::rows(report, &format!("start with {keys} keys"), costs);
    Ok(())
}

fn policy() -> String {
    json!({"Statement": [{"Effect": "Allow", "Principal": {"AWS": ROLE}, "Action": "kms:*", "Resource": "*"}]}).to_string()
}

/// The ID and the alias of each key. Each also gets a policy and a grant.
fn names(keys: u64) -> impl Iterator<Item = (String, String)> {
    (0..keys).map(|it| (format!("mrk-{it:032x}"), format!("alias/key-{it}")))
}

fn state(keys: u64) -> String {
    let resource =
        |kind: &str, values: Value| json!({"type": kind, "instances": [{"attributes": values}]});
    let resources = names(keys).flat_map(|(id, alias)| {
        [
            resource("aws_kms_key", json!({"arn": format!("{ARN}:key/{id}"), "policy": policy()})),
            resource("aws_kms_alias", json!({"arn": format!("{ARN}:{alias}"), "name": alias, "target_key_id": id})),
            resource("aws_kms_grant", json!({
                "key_id": id, "grant_id": "1", "grantee_principal": ROLE, "operations": ["Decrypt"],
            })),
        ]
    });
    format!(
        "{:#}",
        json!({"version": 4, "lineage": "1", "resources": Vec::from_iter(resources)})
    )
}

fn cli_output(keys: u64) -> String {
    let responses = names(keys).flat_map(|(id, alias)| {
        [
            json!({"KeyMetadata": {"Arn": format!("{ARN}:key/{id}"), "KeyState": "Enabled"}}),
            json!({"Policy": policy()}),
            json!({"Aliases": [{"AliasArn": format!("{ARN}:{alias}"), "AliasName": alias, "TargetKeyId": id}]}),
            json!({"Grants": [{"GrantId": "1", "GranteePrincipal": ROLE, "Operations": ["Decrypt"]}]}),
        ]
    });
    Vec::from_iter(responses.map(|it| format!("{it:#}"))).join("\n")
}
