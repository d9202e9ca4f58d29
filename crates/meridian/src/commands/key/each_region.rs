//! `meridian key enable`, `disable`, `delete` and the like: what the regions of a key do not share,
//! so that each of them has to be told.

use clap::{Args, Subcommand};
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use meridian_client::key_set::{TRANSIENT_STATES, short};
use meridian_client::locate::{Located, alias_name};
use meridian_client::{Cluster, Region, key_state, key_writes};
use meridian_kms::Request;
use meridian_proto::v1::*;

use super::key_ref::KeyRef;
use super::resume::Resume;
use super::show::first_look;
use super::spread::Spread;
use super::timeout::TimeoutArgs;
use crate::console::{Console, bad};
use crate::failure::advice;
use crate::flags::whole;
use crate::report;

#[derive(Subcommand)]
pub enum Command {
    /// Enable a key
    Enable(Target),
    /// Disable a key
    Disable(Target),
    /// Schedule the deletion of a key
    Delete {
        #[command(flatten)]
        target: Target,
        /// Waiting period in days, from 7 to 30
        #[arg(long, default_value_t = 30)]
        #[arg(value_parser = whole(7..=30_i32))]
        days: i32,
    },
    /// Cancel the deletion of a key; it stays disabled
    CancelDeletion(Target),
    /// Delete imported key material; `key import --again` restores it
    DeleteMaterial {
        #[command(flatten)]
        target: Target,
        /// Key material ID, or its prefix as `key show` prints it
        material: String,
    },
    /// Create an alias for a key
    Alias(Alias),
    /// Delete an alias of a key
    DeleteAlias(Alias),
}

#[derive(Args)]
pub struct Alias {
    #[command(flatten)]
    target: Target,
    /// Alias name (`alias/` is optional)
    name: String,
}

#[derive(Args)]
pub struct Target {
    #[command(flatten)]
    key: KeyRef,
    #[command(flatten)]
    regions: Regions,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

#[derive(Args)]
#[group(required = true, multiple = false)]
struct Regions {
    /// Apply to these regions
    #[arg(long, value_name = "REGION,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    region: Vec<String>,
    /// Apply to every region of the key
    #[arg(long)]
    all_regions: bool,
}

/// Calls all the regions, also if one of them refuses.
pub async fn run(
    cluster: &Cluster,
    console: Console,
    command: Command,
    resume: &Resume,
) -> anyhow::Result<()> {
    let Target { key, regions, .. } = command.target();
    let key = key.locate(cluster).await?;
    let mut regions = match regions.all_regions {
        true => key.regions.clone(),
        false => key.choose(&regions.region)?,
    };
    if let Command::DeleteAlias(alias) = &command {
        regions = with_alias(&key, regions, &alias_name(&alias.name)).await?;
    }
    let (request, done) = command.request(cluster, &key).await?;
    let spread = Spread::steps(console, &key);
    let send = async |region: &Region| {
        spread
            .wait_while(cluster, region, command.blocking_states())
            .await?;
        key_writes::send(region, &key.key_id, &request).await
    };
    // Replicas forget pending material that the primary has deleted, so it comes last. Otherwise,
    // a region that is down must not delay the others.
    let is_last = |it: &&Region| {
        matches!(command, Command::DeleteMaterial { .. }) && it.name() == key.primary().name()
    };
    let (last, first): (Vec<&Region>, Vec<&Region>) = regions.iter().partition(is_last);
    let mut remaining: Vec<&str> = regions.iter().map(Region::name).collect();
    let mut failure = None;
    for group in [first, last] {
        let results = group
            .into_iter()
            .map(async |it| (it.name(), send(it).await));
        let mut results: FuturesUnordered<_> = results.collect();
        while let Some((region, result)) = results.next().await {
            match result {
                Ok(()) => {
                    spread.step(region, &done);
                    remaining.retain(|it| *it != region);
                }
                Err(failed) if regions.len() == 1 => return Err(failed.into()),
                Err(failed) => {
                    spread.step(region, &format!("{} {failed}", bad("failed:")));
                    failure.get_or_insert(failed);
                }
            }
            if !remaining.is_empty() {
                resume.set_switch("--all-regions", false);
                resume.set_option("--region", remaining.join(","));
            }
        }
    }
    if let Some(failed) = failure {
        return Err(failed.into());
    }
    if console.is_json() {
        let mut watch = first_look(cluster, &key).await?;
        report::print(console, &key, watch.with_faults().await);
    }
    Ok(())
}

impl Command {
    /// The transient key states in which KMS rejects the request.
    fn blocking_states(&self) -> &'static [&'static str] {
        match self {
            Self::Enable(_) | Self::Disable(_) | Self::DeleteMaterial { .. } => &TRANSIENT_STATES,
            Self::Delete { .. } => &["Updating"],
            Self::CancelDeletion(_) | Self::Alias(_) | Self::DeleteAlias(_) => &[],
        }
    }

    pub fn target(&self) -> &Target {
        match self {
            Self::Enable(target)
            | Self::Disable(target)
            | Self::Delete { target, .. }
            | Self::CancelDeletion(target)
            | Self::DeleteMaterial { target, .. }
            | Self::Alias(Alias { target, .. })
            | Self::DeleteAlias(Alias { target, .. }) => target,
        }
    }

    /// What each region is asked, and what to say when it has done so.
    async fn request(&self, cluster: &Cluster, key: &Located) -> anyhow::Result<(Request, String)> {
        let key_id = Some(key.key_id.clone());
        Ok(match self {
            Self::Enable(_) => (
                Request::EnableKey(EnableKeyRequest { key_id }),
                "enabled".into(),
            ),
            Self::Disable(_) => (
                Request::DisableKey(DisableKeyRequest { key_id }),
                "disabled".into(),
            ),
            Self::Delete { days, .. } => (
                Request::ScheduleKeyDeletion(ScheduleKeyDeletionRequest {
                    key_id,
                    pending_window_in_days: Some(*days),
                }),
                "scheduled the deletion".into(),
            ),
            Self::CancelDeletion(_) => (
                Request::CancelKeyDeletion(CancelKeyDeletionRequest { key_id }),
                "cancelled the deletion".into(),
            ),
            Self::DeleteMaterial { material, .. } => {
                let id = material_id(cluster, key, material).await?;
                let done = format!("deleted {}", short(&id));
                let request = DeleteImportedKeyMaterialRequest {
                    key_id,
                    key_material_id: Some(id),
                };
                (Request::DeleteImportedKeyMaterial(request), done)
            }
            Self::Alias(Alias { name, .. }) => (
                Request::CreateAlias(CreateAliasRequest {
                    alias_name: Some(alias_name(name)),
                    target_key_id: key_id,
                }),
                format!("created {}", alias_name(name)),
            ),
            Self::DeleteAlias(Alias { name, .. }) => (
                Request::DeleteAlias(DeleteAliasRequest {
                    alias_name: Some(alias_name(name)),
                }),
                format!("deleted {}", alias_name(name)),
            ),
        })
    }
}

/// The regions that have an alias. DeleteAlias names no key, and in some of them the alias may stand
/// for another one.
async fn with_alias(
    key: &Located,
    regions: Vec<Region>,
    alias: &str,
) -> anyhow::Result<Vec<Region>> {
    let answers = join_all(regions.iter().map(|region| key_state::find(region, alias))).await;
    let mut found = Vec::new();
    for (region, answer) in regions.into_iter().zip(answers) {
        let Some(named) = answer?.map(|it| it.key_id) else {
            continue;
        };
        if named != key.key_id {
            return Err(advice(
                format!(
                    "in {}, {alias} points to a different key: {named}",
                    region.name()
                ),
                "nothing was deleted; select the regions with --region",
            ));
        }
        found.push(region);
    }
    anyhow::ensure!(!found.is_empty(), "none of these regions has {alias}");
    Ok(found)
}

async fn material_id(cluster: &Cluster, key: &Located, beginning: &str) -> anyhow::Result<String> {
    let mut ids = first_look(cluster, key)
        .await?
        .set()
        .material_ids(&key.region_names());
    ids.retain(|id| !beginning.is_empty() && id.starts_with(beginning));
    let how_many = match ids.len() {
        1 => return Ok(ids.remove(0)),
        0 => "no",
        _ => "more than one",
    };
    Err(advice(
        format!("the key has {how_many} key material whose ID starts with {beginning:?}"),
        format!("`meridian key show {}` lists them", key.key_id),
    ))
}
