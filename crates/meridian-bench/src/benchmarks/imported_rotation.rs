//! The server's CPU time for a whole imported rotation with six RSA_4096 wrapping keys: in a new
//! cluster, and after a reset.

use std::time::Duration;

use meridian_crypto::WrappingKeySpec;

use super::reset::reset_client;
use crate::Effort;
use crate::grpc::connect;
use crate::key_set::{KeySet, REGIONS};
use crate::load::median;
use crate::process::cpu_micros;
use crate::report::{Report, Row, Target};
use crate::server::Server;

const GOAL_MS: f64 = 150.0;

/// The server is idle when it has used no CPU for this long.
const IDLE: Duration = Duration::from_millis(200);

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let server = Server::ephemeral_cluster(&REGIONS, 3).await?;
    let first = rotation_cpu_ms(&server).await?;
    let mut repeated = Vec::new();
    for _ in 0..effort.rounds {
        reset_client(&server).await?.send().await?;
        repeated.push(rotation_cpu_ms(&server).await?);
    }
    let repeated = median(repeated.into_iter());
    for (case, against, target) in [
        ("after a reset against the first time", first, None),
        (
            "after a reset against its goal",
            GOAL_MS,
            Some(Target::AtMost(1.0)),
        ),
    ] {
        report.row(Row {
            case: case.to_owned(),
            figure: format!("{repeated:.0} ms CPU"),
            against: format!("{against:.0} ms CPU"),
            ratio: Some(repeated / against),
            target,
        });
    }
    Ok(())
}

/// Includes the wrapping keys that the server generates in the background afterwards.
async fn rotation_cpu_ms(server: &Server) -> anyhow::Result<f64> {
    let before = cpu_micros(server.pid())?;
    let channel = connect(server.address()).await?;
    let mut set = KeySet::create(channel.clone(), WrappingKeySpec::Rsa4096).await?;
    let old = set.encrypt().await?;
    set.import_and_wait().await?;
    set.rotate(channel).await?;
    for encrypted in [old, set.encrypt().await?] {
        set.decrypt_everywhere(&encrypted).await?;
    }
    drop(set);
    loop {
        let used = cpu_micros(server.pid())?;
        tokio::time::sleep(IDLE).await;
        if cpu_micros(server.pid())? == used {
            return Ok((used - before) as f64 / 1000.0);
        }
    }
}
