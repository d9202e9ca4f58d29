//! CreateKey, a durable write, against a put of etcd: three processes on each side, on the same
//! disk, with the same gRPC client at the leader.
//!
//! Meridian's nodes use mutual TLS among themselves, which cannot be turned off. etcd's do not.

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use meridian_tests::{LocalCluster, NodeName};

use crate::Effort;
use crate::etcd::{Etcd, HOW_TO_INSTALL};
use crate::grpc::{Repeat, Unary, connect};
use crate::load::{Client, Load, Round, Rounds, Side, take_turns};
use crate::process::cpu_micros;
use crate::program::Program;
use crate::report::{Report, Row, Target};
use crate::server::data_directory;

const REGION: &str = "us-east-1";
const CREATE_KEY: &str = "/meridian.v1.KeyManagement/CreateKey";

/// Clients that write at once.
const MANY: usize = 64;

/// Servers are idle again once they use at most a fifth of a core for this long.
const IDLE_OBSERVED: Duration = Duration::from_millis(100);

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let data = data_directory()?;
    let nodes = start_nodes(&[]).await?;
    let mut one = writes(&nodes, 1).await?;
    let mut many = writes(&nodes, MANY).await?;
    let Some(etcd) = Etcd::start(data.path()).await? else {
        let rounds = take_turns(effort, &mut [&mut one, &mut many]).await?;
        report_group_commit(report, &rounds[0], &rounds[1]);
        report.skip("CreateKey against etcd", HOW_TO_INSTALL);
        return Ok(());
    };
    let mut etcd_one = Writes::new(etcd.clients(1).await?, etcd.pids());
    let mut etcd_many = Writes::new(etcd.clients(MANY).await?, etcd.pids());
    let sides: &mut [&mut dyn Side] = &mut [&mut one, &mut etcd_one, &mut many, &mut etcd_many];
    let rounds = take_turns(effort, sides).await?;
    let cases = [("1 client", 1.2), ("64 clients", 1.5)];
    for (pair, (clients, target)) in rounds.chunks(2).zip(cases) {
        report.row(Row {
            case: format!("{clients}, against etcd"),
            figure: pair[0].median().to_string(),
            against: format!("etcd {}", pair[1].median()),
            ratio: Some(pair[0].ratio_to(&pair[1])),
            target: Some(Target::AtLeast(target)),
        });
    }
    report_group_commit(report, &rounds[0], &rounds[2]);
    Ok(())
}

/// Measures the same writes with Raft messages on their own stream, against gRPC alone.
pub async fn raft_stream(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let stream = start_nodes(&[]).await?;
    let grpc = start_nodes(&[("MERIDIAN_RAFT_STREAM", "off")]).await?;
    for count in [1, 8, MANY] {
        let (mut own, mut other) = (writes(&stream, count).await?, writes(&grpc, count).await?);
        let rounds = take_turns(effort, &mut [&mut own, &mut other]).await?;
        report.row(Row {
            case: format!("{count} at once"),
            figure: rounds[0].median().to_string(),
            against: format!("gRPC {}", rounds[1].median()),
            ratio: Some(rounds[0].ratio_to(&rounds[1])),
            target: Some(Target::AtLeast(1.1)),
        });
    }
    Ok(())
}

async fn start_nodes(settings: &[(&str, &str)]) -> anyhow::Result<LocalCluster> {
    let program = Program::find()?.path().to_owned();
    let cluster = LocalCluster::of_program(program, data_directory()?, settings);
    Ok(cluster.launch(NodeName::of(REGION)).await)
}

async fn writes(nodes: &LocalCluster, count: usize) -> anyhow::Result<Writes<Repeat>> {
    let leader = nodes.address(nodes.leader(REGION).await);
    let mut clients = Vec::new();
    for _ in 0..count {
        let channel = connect(&leader).await?;
        clients.push(Repeat {
            unary: Unary::new(channel, CREATE_KEY).in_region(REGION)?,
            // A request with every field at its default.
            message: Bytes::new(),
        });
    }
    Ok(Writes::new(clients, nodes.pids()))
}

fn report_group_commit(report: &mut Report, one: &Rounds, many: &Rounds) {
    report.row(Row {
        case: format!("{MANY} clients, against 1 client"),
        figure: many.median().to_string(),
        against: format!("1 client {}", one.median()),
        ratio: Some(many.ratio_to(one)),
        target: Some(Target::AtLeast(5.0)),
    });
}

/// A load whose round ends when its servers are idle again. Both sides update a database in the
/// background: that counts as their own CPU time, and must not slow the other side's round.
struct Writes<C> {
    load: Load<C>,
    pids: Vec<u32>,
}

impl<C: Client> Writes<C> {
    fn new(clients: Vec<C>, pids: Vec<u32>) -> Writes<C> {
        let load = Load::new(clients, pids.clone());
        Writes { load, pids }
    }
}

impl<C: Client> Side for Writes<C> {
    fn round(&mut self, time: Duration) -> BoxFuture<'_, anyhow::Result<Round>> {
        async move {
            let mut round = self.load.round(time).await?;
            let writes = round.per_second * time.as_secs_f64();
            round.server_cpu_us += cpu_until_idle(&self.pids).await? as f64 / writes;
            Ok(round)
        }
        .boxed()
    }
}

/// Waits until these processes are idle. Gives the CPU time that they used, in microseconds.
async fn cpu_until_idle(pids: &[u32]) -> anyhow::Result<u64> {
    let cpu = || -> anyhow::Result<u64> { pids.iter().map(|pid| cpu_micros(*pid)).sum() };
    let first = cpu()?;
    for _ in 0..600 {
        let before = cpu()?;
        tokio::time::sleep(IDLE_OBSERVED).await;
        if Duration::from_micros(cpu()? - before) <= IDLE_OBSERVED / 5 {
            return Ok(before - first);
        }
    }
    anyhow::bail!("the servers are still busy a minute after the last write")
}
