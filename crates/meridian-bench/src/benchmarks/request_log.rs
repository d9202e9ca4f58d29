//! What the request log costs: Encrypt with the log on, against a server that has it off.

use tokio::io::{AsyncWriteExt as _, copy, sink};
use tokio::net::TcpStream;

use super::json_wire::{CONNECTIONS, REGION, encrypt_load};
use crate::Effort;
use crate::load::take_turns;
use crate::report::{Report, Row, Target};
use crate::server::{Server, cluster_command};

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let on = Server::ephemeral_cluster(&[REGION], 3).await?;
    let mut command = cluster_command(&[REGION], 3, None)?;
    let off = Server::start(command.env("MERIDIAN_REQUEST_LOG", "off")).await?;
    let (mut own, mut its) = (encrypt_load(&on).await?, encrypt_load(&off).await?);
    let mut follower = None;
    for (case, target) in [("nobody follows", Some(0.97)), ("one follower", None)] {
        let rounds = take_turns(effort, &mut [&mut own, &mut its]).await?;
        report.row(Row {
            case: format!("{CONNECTIONS} connections, {case}"),
            figure: rounds[0].median().to_string(),
            against: format!("log off {}", rounds[1].median()),
            ratio: Some(rounds[0].ratio_to(&rounds[1])),
            target: target.map(Target::AtLeast),
        });
        match follower.take() {
            None => follower = Some(tokio::spawn(follow(on.address().to_owned()))),
            Some(task) => anyhow::ensure!(!task.is_finished(), "the stream ended early"),
        }
    }
    Ok(())
}

/// Reads the log until the server ends.
async fn follow(address: String) -> anyhow::Result<u64> {
    let mut stream = TcpStream::connect(&address).await?;
    let request = format!("GET /requests/stream HTTP/1.1\r\nhost: {address}\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    Ok(copy(&mut stream, &mut sink()).await?)
}
