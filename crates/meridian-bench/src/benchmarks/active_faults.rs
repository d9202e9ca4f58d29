//! What faults in another region cost an Encrypt.

use bytes::Bytes;
use serde_json::{Value, json};

use super::json_wire::{REGION, encrypt_load};
use crate::Effort;
use crate::http1::Http1;
use crate::load::take_turns;
use crate::report::{Report, Row, Target};
use crate::server::Server;

const OTHER_REGION: &str = "eu-west-1";
const FAULTS: u64 = 1_000;

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let mut servers = Vec::new();
    for faults in [FAULTS, 1, 0] {
        servers.push(with_faults(faults).await?);
    }
    let mut many = encrypt_load(&servers[0]).await?;
    let (mut one, mut none) = (
        encrypt_load(&servers[1]).await?,
        encrypt_load(&servers[2]).await?,
    );
    let rounds = take_turns(effort, &mut [&mut many, &mut one, &mut none]).await?;
    for (name, other, target) in [("one", 1, Some(1.2)), ("none", 2, None)] {
        report.row(Row {
            case: format!("{FAULTS} faults, CPU of the server"),
            figure: rounds[0].median().to_string(),
            against: format!("{name} {}", rounds[other].median()),
            ratio: Some(rounds[0].cpu_ratio_to(&rounds[other])),
            target: target.map(Target::AtMost),
        });
    }
    Ok(())
}

async fn with_faults(faults: u64) -> anyhow::Result<Server> {
    let server = Server::ephemeral_cluster(&[REGION, OTHER_REGION], 3).await?;
    let mut client = Http1::connect(server.address(), Bytes::new()).await?;
    for number in 0..faults {
        let fault = json!({
            "calls": {"region": OTHER_REGION, "key_id": format!("alias/key-{number}")},
            "refuse": {"code": "ThrottlingException"},
        });
        client.repeat(add_fault(server.address(), &fault));
        client.send().await?;
    }
    Ok(server)
}

fn add_fault(address: &str, fault: &Value) -> Bytes {
    let body = fault.to_string();
    let head = format!("Host: {address}\r\nContent-Length: {}", body.len());
    format!("POST /chaos/faults HTTP/1.1\r\n{head}\r\n\r\n{body}").into()
}
