//! `meridian chaos`: makes things go wrong in a running cluster, and heals them.

#[cfg(test)]
mod reference;

use std::ffi::OsString;
use std::time::Duration;

use anyhow::Context;
use clap::{Args, Command, Subcommand};
use meridian_chaos::{Profile, words};
use meridian_client::Cluster;
use meridian_compat::fault::{from_json, to_json as document};
use meridian_proto::proto_json::to_json;
use meridian_proto::v1::{
    AddFaultRequest, ClearFaultsRequest, Fault, ListFaultsRequest, ListFaultsResponse,
    RemoveFaultRequest, SetProfileRequest,
};
use meridian_scenario::fault_syntax::command::FaultCommand;
use serde_json::{Value, json};

use crate::args::{ClientArgs, OutputFormat};
use crate::console::{Console, counted};
use crate::table::Table;
use crate::{profiles, span};

#[derive(Args)]
pub struct ChaosArgs {
    #[command(flatten)]
    pub client: ClientArgs,
    /// Print the fault as JSON instead of injecting it
    #[arg(help_heading = "Common options")]
    #[arg(long, global = true)]
    print: bool,
    #[command(subcommand)]
    command: ChaosCommand,
}

#[derive(Subcommand)]
enum ChaosCommand {
    #[command(flatten)]
    Fault(Box<FaultCommand>),
    /// Inject a fault written as JSON
    Add {
        /// The fault, in the format of `POST /chaos/faults` and of --print
        #[arg(value_name = "JSON")]
        fault: String,
    },
    /// Set the profile: a preset of replication lag and faults
    #[command(long_about = profile_help())]
    Profile {
        /// instant, aws-typical, aws-worst, adversarial or always-stale
        #[arg(value_name = "NAME")]
        name: String,
        #[command(flatten)]
        listing: Listing,
    },
    /// End all faults and the profile, or end one fault
    #[command(visible_alias = "clear")]
    Heal {
        /// ID of one fault, from `meridian chaos list`
        #[arg(value_name = "ID")]
        id: Option<String>,
    },
    /// List the active faults
    List(Listing),
}

#[derive(Args)]
struct Listing {
    /// Also list the faults that make up the profile
    #[arg(short, long)]
    verbose: bool,
}

fn profile_help() -> String {
    let line = |it: Profile| format!("  {:12}  {}", it.name(), profiles::summary(it));
    format!(
        "Set the profile: a preset of replication lag and faults\n\n\
         It replaces the previous profile. Other faults stay active.\n\nProfiles:\n{}",
        Profile::ALL.map(line).join("\n")
    )
}

/// Rewrites `for 10s`, as `--fault` takes it, to `--for 10s` in the program's arguments.
pub fn with_for_flag(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let is_duration_clause = |words: &[OsString]| {
        let (before, after) = (words[0].to_string_lossy(), words[2].to_string_lossy());
        words[1] == "for"
            && !after.starts_with('-')
            && !before.strip_prefix("--").is_some_and(takes_value)
    };
    if arguments.get(1).is_some_and(|it| it == "chaos")
        && let Some(at) = arguments.windows(3).position(is_duration_clause)
    {
        arguments[at + 1] = "--for".into();
    }
    arguments
}

fn takes_value(flag: &str) -> bool {
    let chaos = ChaosArgs::augment_args(Command::new("chaos"));
    let commands = chaos.get_subcommands().chain([&chaos]);
    let mut flags = commands.flat_map(Command::get_arguments);
    flags.any(|it| it.get_long() == Some(flag) && it.get_action().takes_values())
}

pub async fn run(args: ChaosArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    if let (ChaosCommand::Fault(command), true) = (&args.command, args.print) {
        let fault = to_json("Fault", &command.0);
        match console.is_json() {
            true => console.document(&fault),
            false => Console::new(OutputFormat::Json).event(&fault),
        }
        return Ok(());
    }
    anyhow::ensure!(
        !args.print,
        "--print needs a fault command, such as `chaos cut`"
    );
    let cluster = args.client.connect().await?;
    match args.command {
        ChaosCommand::Fault(command) => add(&cluster, console, command.0).await,
        ChaosCommand::Add { fault } => {
            let fault = from_json(&fault);
            let fault = fault.map_err(|why| anyhow::anyhow!("invalid fault: {why}"))?;
            add(&cluster, console, fault).await
        }
        ChaosCommand::Profile { name, listing } => {
            let profile = Profile::from_name(&name);
            let list = cluster.set_profile(SetProfileRequest { name }).await?;
            show(&list, profile, &listing, console);
            Ok(())
        }
        ChaosCommand::Heal { id } => heal(&cluster, console, id).await,
        ChaosCommand::List(listing) => {
            let list = cluster.list_faults(ListFaultsRequest {}).await?;
            show(&list, None, &listing, console);
            Ok(())
        }
    }
}

async fn add(cluster: &Cluster, console: Console, mut fault: Fault) -> anyhow::Result<()> {
    let request = AddFaultRequest {
        fault: Some(fault.clone()),
    };
    fault.id = cluster.add_fault(request).await?.id;
    let parsed = meridian_chaos::Fault::from_proto(fault.clone(), String::new(), 0);
    if parsed.as_ref().is_ok_and(|it| it.leader_region().is_some())
        && let Ok(active) = cluster.list_faults(ListFaultsRequest {}).await
        && let Some(resolved) = active.faults.into_iter().find(|it| it.id == fault.id)
    {
        // Show which node that was.
        fault.at = resolved.at;
    }
    if parsed.is_ok_and(|it| it.acts_once()) {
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
        let dashes = if fault.id.starts_with('-') { "-- " } else { "" };
        let id = meridian_escape::shell(&fault.id);
        console.say(format!("to end it: meridian chaos heal {dashes}{id}"));
    }
    console.document(&document(&fault));
    Ok(())
}

async fn heal(cluster: &Cluster, console: Console, id: Option<String>) -> anyhow::Result<()> {
    let is_one = id.is_some();
    let healed = match id {
        Some(id) => {
            let request = RemoveFaultRequest { id: id.clone() };
            let fault = cluster.remove_fault(request).await?.fault;
            vec![fault.with_context(|| format!("no active fault has the ID {id}"))?]
        }
        None => cluster.clear_faults(ClearFaultsRequest {}).await?.faults,
    };
    let (profile, others) = match is_one {
        true => (None, healed.clone()),
        false => profiles::split(&healed),
    };
    if healed.is_empty() {
        console.say("no fault was active");
    }
    if let Some(profile) = profile {
        console.say(format!("ended the profile {}", profile.name()));
    }
    if !others.is_empty() {
        console.say(format!("ended {}:", counted(others.len(), "fault")));
    }
    for fault in &others {
        console.say(format!("  {}", words(fault)));
    }
    let documents: Vec<Value> = healed.iter().map(document).collect();
    console.document(&json!({"removed": healed.len(), "faults": documents}));
    Ok(())
}

/// `chosen` is the profile that was just set, which may have no faults.
fn show(list: &ListFaultsResponse, chosen: Option<Profile>, listing: &Listing, console: Console) {
    let faults = &list.faults;
    let (active, mut shown) = profiles::split(faults);
    if listing.verbose {
        shown.clone_from(faults);
    }
    // IDs end in a number, so 2 comes before 10.
    shown.sort_by_key(|it| (Profile::of_fault(&it.id).is_none(), it.id.len()));
    match chosen.or(active) {
        Some(profile) => console.say(profiles::line(profile)),
        None if faults.is_empty() => console.say("no fault is active"),
        None => {}
    }
    if !shown.is_empty() {
        let mut table = Table::new(["ID", "FAULT", "ENDS"]);
        for fault in &shown {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_word_for_becomes_a_flag_unless_it_is_a_value() {
        let words = |line: String| line.split(' ').map(OsString::from).collect::<Vec<_>>();
        for (before, expected) in [
            ("us-east-1", "--for"),
            ("--one-way", "--for"),
            ("--print", "--for"),
            ("--key=k", "--for"),
            ("--key", "for"),
            ("--endpoint", "for"),
        ] {
            let line = |word| words(format!("meridian chaos delay {before} {word} 1s"));
            assert_eq!(with_for_flag(line("for")), line(expected));
        }
    }
}
