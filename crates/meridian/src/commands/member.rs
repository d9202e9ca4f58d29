//! `meridian member`: lists and changes the nodes of a running region.

use std::fmt;

use clap::{Args, Subcommand};
use meridian_client::Cluster;
use meridian_kms::RegionName;
use serde_json::json;

use crate::activity;
use crate::args::ClientArgs;
use crate::console::{Console, bad, counted, warn};
use crate::table::Table;

#[derive(Args)]
pub struct MemberArgs {
    #[command(flatten)]
    pub client: ClientArgs,
    #[command(subcommand)]
    command: MemberCommand,
}

#[derive(Subcommand)]
enum MemberCommand {
    /// List the nodes, with their roles, addresses and versions
    ///
    /// A learner is being added and does not vote yet. A node with the role `none` runs, but is not
    /// a member.
    List {
        /// List only this region
        #[arg(long, value_name = "REGION")]
        region: Option<RegionName>,
    },
    /// Add a node to a region
    ///
    /// Start the node first, with an empty data directory, the region's root key and `--joins
    /// true`. The command returns when the node has copied the region's data and votes.
    Add(NodeAtAddress),
    /// Change the address of a member
    ///
    /// Restart the node at its new address first. The other nodes need no restart.
    Update(NodeAtAddress),
    /// Remove a node from a region
    ///
    /// The node may be down. If it runs, it refuses clients from then on, and you can stop it.
    Remove {
        /// The node, such as us-east-1/4
        #[arg(value_name = "REGION/ID", value_parser = parse_node)]
        node: Node,
    },
}

#[derive(Args)]
struct NodeAtAddress {
    /// The node, such as us-east-1/4
    #[arg(value_name = "REGION/ID", value_parser = parse_node)]
    node: Node,
    /// Address at which the other nodes reach it
    #[arg(long, value_name = "HOST:PORT")]
    peer_address: String,
}

#[derive(Clone)]
struct Node {
    region: RegionName,
    id: u64,
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.region, self.id)
    }
}

fn parse_node(text: &str) -> Result<Node, &'static str> {
    let node = text.split_once('/').and_then(|(region, id)| {
        let id = id.parse().ok().filter(|id| *id > 0)?;
        let region = region.parse().ok()?;
        Some(Node { region, id })
    });
    node.ok_or("expected a region and a node ID from 1, such as us-east-1/4")
}

pub async fn run(args: MemberArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    let cluster = args.client.connect().await?;
    let (response, done, unchanged) = match &args.command {
        MemberCommand::List { region } => return list(&cluster, region.as_ref(), console).await,
        MemberCommand::Add(NodeAtAddress { node, peer_address }) => {
            activity::set(format!("waiting for {node} to copy the region's data"));
            (
                cluster
                    .add_member(&node.region, node.id, peer_address)
                    .await?,
                format!("added {node}"),
                format!("{node} is already a member"),
            )
        }
        MemberCommand::Update(NodeAtAddress { node, peer_address }) => (
            cluster
                .update_member(&node.region, node.id, peer_address)
                .await?,
            format!("moved {node} to {peer_address}"),
            format!("{node} is already at {peer_address}"),
        ),
        MemberCommand::Remove { node } => (
            cluster.remove_member(&node.region, node.id).await?,
            format!("removed {node}; you can stop it and delete its data directory"),
            format!("{node} is not a member, so nothing was removed"),
        ),
    };
    console.say(if response.changed { done } else { unchanged });
    let voters = response.members.iter().filter(|it| !it.learner).count();
    let region = &response.region;
    console.say(format!(
        "{region} has {}, of which {} must be up",
        counted(voters, "member"),
        voters / 2 + 1
    ));
    let is_resized = response.changed && !matches!(args.command, MemberCommand::Update(_));
    if is_resized && voters % 2 == 0 && !console.is_json() {
        warn(format!(
            "{voters} members tolerate no more failures than {}: add or remove another one",
            voters.saturating_sub(1)
        ));
    }
    console.document(&json!(response));
    Ok(())
}

async fn list(
    cluster: &Cluster,
    region: Option<&RegionName>,
    console: Console,
) -> anyhow::Result<()> {
    let response = cluster.list_members(region).await?;
    let mut table = Table::new([
        "NODE",
        "ROLE",
        "STATE",
        "PEER ADDRESS",
        "CLIENT ADDRESS",
        "VERSION",
    ]);
    for it in &response.members {
        let state = match (it.ready, it.reachable || it.problem.is_some()) {
            (true, _) => "ready",
            _ if it.health.as_ref().is_some_and(|it| it.reads) => "read-only",
            (false, true) => "not ready",
            (false, false) => "down",
        };
        table.row([
            format!("{}/{}", it.region, it.id).as_str(),
            &it.role,
            state,
            &it.peer_address,
            it.address.as_deref().unwrap_or("-"),
            it.version.as_deref().unwrap_or("-"),
        ]);
    }
    console.table(&table);
    let problems = response.members.iter().filter_map(|it| {
        it.problem
            .as_ref()
            .or_else(|| it.health.as_ref()?.message.as_ref())
    });
    let mut problems: Vec<&String> = problems.collect();
    // The nodes of a region often have the same one.
    problems.dedup();
    for problem in problems {
        console.say(format!("{} {problem}", bad("problem:")));
    }
    console.document(&json!(response));
    Ok(())
}
