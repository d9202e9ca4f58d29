//! The CPU time of a clean cluster for one test: by a reset, and by a new process.

use std::time::Instant;

use crate::Effort;
use crate::http1::Http1;
use crate::load::median;
use crate::process::cpu_micros;
use crate::report::{Report, Row, Target};
use crate::server::Server;

const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// Resets in one round. The kernel counts CPU time in steps of 10 ms.
const RESETS: u32 = 50;

/// The CPU time that one reset may take, in milliseconds.
const GOAL_MS: f64 = 20.0;

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let (mut starts, mut resets, mut waits) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..effort.rounds {
        let server = Server::ephemeral_cluster(&REGIONS, 3).await?;
        let started = cpu_micros(server.pid())?;
        let mut client = reset_client(&server).await?;
        let began = Instant::now();
        for _ in 0..RESETS {
            client.send().await?;
        }
        waits.push(began.elapsed().as_secs_f64() * 1000.0 / f64::from(RESETS));
        let used = cpu_micros(server.pid())? - started;
        resets.push(used as f64 / 1000.0 / f64::from(RESETS));
        starts.push(started as f64 / 1000.0);
        server.stop().await?;
    }
    let [start, reset, wait] = [starts, resets, waits].map(|it| median(it.into_iter()));
    report.row(Row {
        case: "a reset against a start".to_owned(),
        figure: format!("{reset:.1} ms CPU, {wait:.1} ms"),
        against: format!("{start:.0} ms CPU"),
        ratio: Some(reset / start),
        target: None,
    });
    report.row(Row {
        case: "a reset against its goal".to_owned(),
        figure: format!("{reset:.1} ms CPU"),
        against: format!("{GOAL_MS:.0} ms CPU"),
        ratio: Some(reset / GOAL_MS),
        target: Some(Target::AtMost(1.0)),
    });
    Ok(())
}

/// A client whose every request resets the cluster.
pub async fn reset_client(server: &Server) -> anyhow::Result<Http1> {
    let address = server.address();
    let request = format!("POST /reset HTTP/1.1\r\nHost: {address}\r\nContent-Length: 0\r\n\r\n");
    Http1::connect(address, request.into()).await
}
