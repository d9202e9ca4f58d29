//! From the answer to the last replica's ImportKeyMaterial until the primary
//! shows PENDING_ROTATION, over links that are slow on purpose.

use std::time::Duration;

use meridian_crypto::WrappingKeySpec;
use meridian_proto::v1::chaos_client::ChaosClient;
use meridian_proto::v1::*;
use tonic::transport::Channel;

use crate::Effort;
use crate::grpc::connect;
use crate::key_set::{KeySet, REGIONS};
use crate::load::median;
use crate::report::{Report, Row, Target};
use crate::server::{Server, data_directory};

/// Delays of a link in one direction.
const DELAYS_MS: [u64; 2] = [50, 200];

/// "A few" commits: what the way may cost beyond the link itself.
const COMMITS_MAX: f64 = 5.0;

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let data = data_directory()?;
    let server = Server::cluster(&REGIONS, 3, data.path()).await?;
    let channel = connect(server.address()).await?;
    let mut set = KeySet::create(channel.clone(), WrappingKeySpec::Rsa2048).await?;
    for delay_ms in DELAYS_MS {
        delay_links(channel.clone(), delay_ms).await?;
        let (mut whole, mut commits) = (Vec::new(), Vec::new());
        for _ in 0..effort.rounds {
            commits.push(set.commit().await?.as_secs_f64());
            whole.push(set.import_and_wait().await?.as_secs_f64());
            set.rotate(channel.clone()).await?;
        }
        let (whole, commit) = (median(whole.into_iter()), median(commits.into_iter()));
        let delay = Duration::from_millis(delay_ms).as_secs_f64();
        report.row(Row {
            case: format!("link delay {delay_ms} ms one way"),
            figure: format!("{:.1} ms", whole * 1e3),
            against: format!("delay {delay_ms} ms, a commit {:.1} ms", commit * 1e3),
            ratio: Some(whole / delay),
            target: Some(Target::AtMost((delay + COMMITS_MAX * commit) / delay)),
        });
    }
    Ok(())
}

/// Slows the links between the primary and its replicas down, both ways.
async fn delay_links(channel: Channel, delay_ms: u64) -> anyhow::Result<()> {
    let mut chaos = ChaosClient::new(channel);
    chaos.clear_faults(ClearFaultsRequest {}).await?;
    for replica in &REGIONS[1..] {
        let link = Link {
            from: REGIONS[0].to_owned(),
            to: (*replica).to_owned(),
            both_directions: true,
        };
        let delay = Delay {
            by_ms: delay_ms,
            ..Delay::default()
        };
        let fault = Some(Fault {
            at: Some(fault::At::Link(link)),
            effect: Some(fault::Effect::Delay(delay)),
            ..Default::default()
        });
        chaos.add_fault(AddFaultRequest { fault }).await?;
    }
    Ok(())
}
