//! How long a cluster takes from the start of its process until it is ready: `meridian up`
//! without keys, and one region with many.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;

use crate::Effort;
use crate::benchmarks::memory::mib;
use crate::grpc::{Repeat, Unary, connect};
use crate::load::{Load, median};
use crate::process::cpu_micros;
use crate::program::Program;
use crate::program::up::UpCommand;
use crate::report::{Report, Row, Target};
use crate::server::{Server, cluster_command, data_directory};

const CREATE_KEY: &str = "/meridian.v1.KeyManagement/CreateKey";
const REGION: &str = "us-east-1";

/// How long `meridian up` may take with nine nodes and no keys, in milliseconds.
const GOAL_MS: f64 = 100.0;

/// The starts of one round, in their order.
const CASES: [&str; 3] = ["in memory", "first start", "restart"];

/// Clients that create keys at once.
const CLIENTS: u64 = 128;

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    without_keys(&Program::find()?, effort, report).await?;
    for (nodes, of) in [(1, "one node"), (3, "three nodes")] {
        let data = data_directory()?;
        let case = format!("{of}, first start");
        let server = start(nodes, data.path(), report, &case).await?;
        create_keys(&server, REGION, effort.keys).await?;
        server.stop().await?;
        let case = format!("{of}, {} keys", effort.keys);
        let server = start(nodes, data.path(), report, &case).await?;
        server.stop().await?;
    }
    Ok(())
}

async fn without_keys(
    program: &Program,
    effort: &Effort,
    report: &mut Report,
) -> anyhow::Result<()> {
    let sides = UpCommand::sides(program);
    let mut rounds = Vec::new();
    for _ in 0..effort.rounds {
        rounds.push([times_ms(&sides[0]).await?, times_ms(&sides[1]).await?]);
    }
    for (at, case) in CASES.iter().enumerate() {
        let [own, other] = [0, 1].map(|side| median(rounds.iter().map(|it| it[side][at])));
        let ratios = rounds.iter().map(|[own, other]| own[at] / other[at]);
        report.row(Row {
            case: format!("{}, {case}", sides[0].name),
            figure: format!("{own:.0} ms until ready"),
            against: format!("{}: {other:.0} ms", sides[1].name),
            ratio: Some(median(ratios)),
            target: None,
        });
        report.row(Row {
            case: format!("{case} against its goal"),
            figure: format!("{own:.0} ms"),
            against: format!("{GOAL_MS:.0} ms"),
            ratio: Some(own / GOAL_MS),
            target: Some(Target::AtMost(1.0)),
        });
    }
    Ok(())
}

/// How long each of [`CASES`] takes.
async fn times_ms(command: &UpCommand) -> anyhow::Result<Vec<f64>> {
    let data = data_directory()?;
    let mut times = Vec::new();
    for data_dir in [None, Some(data.path()), Some(data.path())] {
        let up = command.start(data_dir).await?;
        times.push(up.start_time().as_secs_f64() * 1000.0);
        up.stop().await?;
    }
    Ok(times)
}

/// Creates keys in one region, many at once.
///
/// # Errors
/// A key was not created.
pub async fn create_keys(server: &Server, region: &str, count: u64) -> anyhow::Result<()> {
    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        let unary = Unary::new(connect(server.address()).await?, CREATE_KEY).in_region(region)?;
        clients.push(Repeat {
            unary,
            message: Bytes::new(),
        });
    }
    Load::new(clients, vec![server.pid()]).requests(count).await
}

async fn start(
    nodes_per_region: u64,
    data: &Path,
    report: &mut Report,
    case: &str,
) -> anyhow::Result<Server> {
    let mut command = cluster_command(&[REGION], nodes_per_region, Some(data))?;
    let server = Server::start(&mut command).await?;
    let cpu = Duration::from_micros(cpu_micros(server.pid())?);
    report.row(Row {
        case: case.to_owned(),
        figure: format!("{} ms until ready", server.start_time().as_millis()),
        against: format!(
            "{} ms CPU, {:.0} MiB",
            cpu.as_millis(),
            mib(server.resident_bytes()?)
        ),
        ..Default::default()
    });
    Ok(server)
}
