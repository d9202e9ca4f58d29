//! `meridian secrets`: the keys and certificates of a cluster whose nodes are processes.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use meridian_kms::RegionName;

use crate::args::OutputFormat;
use crate::console::Console;
use crate::flags::{Item, whole};

#[derive(Args)]
pub struct SecretsArgs {
    #[command(subcommand)]
    command: SecretsCommand,
}

#[derive(Subcommand)]
enum SecretsCommand {
    /// Create the cluster secret, region root keys and node certificates
    ///
    /// Existing files are kept.
    Create {
        /// Directory to write the files into
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// Names of the cluster's regions
        #[arg(
            long,
            value_name = "REGION,...",
            value_delimiter = ',',
        value_parser = Item(str::parse::<RegionName>),
            required = true
        )]
        regions: Vec<RegionName>,
        /// Number of nodes in each region
        #[arg(long, value_name = "N", default_value_t = 3)]
        #[arg(value_parser = whole(1..=u64::MAX))]
        nodes_per_region: u64,
    },
    /// Issue new node certificates
    ///
    /// Running nodes use them for new connections.
    Renew {
        /// Directory that `secrets create` wrote
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
}

pub fn run(args: &SecretsArgs) -> anyhow::Result<()> {
    let paths = match &args.command {
        SecretsCommand::Create {
            dir,
            regions,
            nodes_per_region,
        } => {
            let keys = meridian_node::create_secrets(dir, regions)?;
            let certificates = meridian_node::create_certificates(dir, regions, *nodes_per_region)?;
            [keys, certificates].concat()
        }
        SecretsCommand::Renew { dir } => meridian_node::renew_certificates(dir)?,
    };
    crate::activity::clear();
    for path in paths {
        Console::new(OutputFormat::Table).say(path.to_string_lossy());
    }
    Ok(())
}
