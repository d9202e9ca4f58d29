//! `meridian chaos`: makes things go wrong in a running cluster, and heals them.

mod fault;
#[cfg(test)]
mod reference;

use std::time::Duration;

use anyhow::Context;
use clap::{Args, Subcommand};
use meridian_chaos::words;
use meridian_compat::fault::{from_json, to_json as document};
use meridian_proto::proto_json::to_json;
use meridian_proto::v1::fault::Effect;
use meridian_proto::v1::{
    AddFaultRequest, ClearFaultsRequest, Fault, ListFaultsRequest, ListFaultsResponse,
    RemoveFaultRequest, SetProfileRequest,
};
use serde_json::{Value, json};

use crate::cli::ClientArgs;
use crate::client::Cluster;
use crate::commands::chaos::fault::FaultCommand;
pub use crate::commands::chaos::fault::fault_step;
use crate::console::Console;
use crate::span;
use crate::table::Table;

#[derive(Args)]
pub struct ChaosArgs {
    #[command(flatten)]
    pub client: ClientArgs,
    /// Print the fault as JSON, as `POST /chaos/faults` takes it, and cause nothing
    #[arg(long, global = true)]
    print: bool,
    #[command(subcommand)]
    command: ChaosCommand,
}

#[derive(Subcommand)]
enum ChaosCommand {
    #[command(flatten)]
    Fault(Box<FaultCommand>),
    /// Inject a fault written as JSON, as `POST /chaos/faults` takes it
    Add {
        /// Such as '{"link": {"from": "us-east-1", "to": "eu-west-1"}, "cut": {}}'
        #[arg(value_name = "JSON")]
        fault: String,
    },
    /// Set a profile of delays and faults that belong together; it replaces the last one
    Profile {
        /// instant, aws-typical, aws-worst or adversarial
        #[arg(value_name = "NAME")]
        name: String,
    },
    /// End all faults, or only one
    #[command(visible_alias = "clear")]
    Heal {
        /// ID of the fault, as `chaos list` shows it
        #[arg(value_name = "ID")]
        id: Option<String>,
    },
    /// List the active faults
    List,
}

pub async fn run(args: ChaosArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    if let (ChaosCommand::Fault(command), true) = (&args.command, args.print) {
        let fault = to_json("Fault", &command.0);
        console.say(fault.to_string());
        console.document(&fault);
        return Ok(());
    }
    anyhow::ensure!(!args.print, "only a fault can be printed");
    let cluster = args.client.connect().await?;
    match args.command {
        ChaosCommand::Fault(command) => add(&cluster, console, command.0).await,
        ChaosCommand::Add { fault } => {
            let fault = from_json(&fault);
            let fault = fault.map_err(|why| anyhow::anyhow!("not a fault: {why}"))?;
            add(&cluster, console, fault).await
        }
        ChaosCommand::Profile { name } => {
            let request = SetProfileRequest { name };
            show(&cluster.set_profile(request).await?, console);
            Ok(())
        }
        ChaosCommand::Heal { id } => heal(&cluster, console, id).await,
        ChaosCommand::List => {
            show(&cluster.list_faults(ListFaultsRequest {}).await?, console);
            Ok(())
        }
    }
}

async fn add(cluster: &Cluster, console: Console, mut fault: Fault) -> anyhow::Result<()> {
    let request = AddFaultRequest {
        fault: Some(fault.clone()),
    };
    fault.id = cluster.add_fault(request).await?.id;
    if let Some(Effect::ExpireMaterial(())) = fault.effect {
        console.say(format!("{}, until it is imported again", words(&fault)));
        console.document(&document(&fault));
        return Ok(());
    }
    let lasting = match fault.duration_ms {
        Some(ms) => format!("for {}", span::show(Duration::from_millis(ms))),
        None => "until healed".to_owned(),
    };
    console.say(format!("{}, {lasting}", words(&fault)));
    if fault.duration_ms.is_none() {
        console.say(format!("`meridian chaos heal {}` ends it", fault.id));
    }
    console.document(&document(&fault));
    Ok(())
}

async fn heal(cluster: &Cluster, console: Console, id: Option<String>) -> anyhow::Result<()> {
    let healed = match id {
        Some(id) => {
            let request = RemoveFaultRequest { id: id.clone() };
            let fault = cluster.remove_fault(request).await?.fault;
            vec![fault.with_context(|| format!("no fault {id} is active"))?]
        }
        None => cluster.clear_faults(ClearFaultsRequest {}).await?.faults,
    };
    console.say(match healed.len() {
        0 => "no fault was active".to_owned(),
        1 => "ended 1 fault:".to_owned(),
        more => format!("ended {more} faults:"),
    });
    for fault in &healed {
        console.say(format!("  {}", words(fault)));
    }
    let documents: Vec<Value> = healed.iter().map(document).collect();
    console.document(&json!({"removed": healed.len(), "faults": documents}));
    Ok(())
}

fn show(list: &ListFaultsResponse, console: Console) {
    let faults = &list.faults;
    if faults.is_empty() {
        console.say("no fault is active");
    } else {
        let mut table = Table::new(["ID", "FAULT", "ENDS"]);
        for fault in faults {
            table.row([fault.id.clone(), words(fault), end(fault)]);
        }
        console.table(&table);
    }
    let documents: Vec<Value> = faults.iter().map(document).collect();
    console.document(&json!({"faults": documents, "fired": list.fired}));
}

/// When a listed fault ends, to the second.
fn end(fault: &Fault) -> String {
    match fault.duration_ms {
        Some(ms) => format!("in {}", span::show(Duration::from_secs(ms.div_ceil(1_000)))),
        None => "when healed".to_owned(),
    }
}
