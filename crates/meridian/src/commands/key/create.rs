//! `meridian key create`: a key with its replicas, first material and alias.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use meridian_client::import::Import;
use meridian_client::key_set::KeySet;
use meridian_client::key_writes::{create, create_alias, new_key_id};
use meridian_client::locate::{Located, alias_name, served_region};
use meridian_client::material::MaterialSource;
use meridian_client::watch::Watch;
use meridian_client::{Cluster, Region, key_aliases, key_state};
use meridian_kms::{KeyId, RegionName};
use meridian_proto::v1::{CreateKeyRequest, KeySetState};
use meridian_scenario::import::takes_32_bytes;

use super::new_material;
use super::resume::Resume;
use super::spread::Spread;
use super::timeout::TimeoutArgs;
use crate::console::Console;
use crate::failure::advice;
use crate::report;

#[derive(Args)]
pub struct CreateArgs {
    /// Region of the key, or of the primary key [default: the first region]
    #[arg(long, value_name = "REGION", env = "AWS_DEFAULT_REGION")]
    region: Option<String>,
    /// Create a multi-Region key with replicas in these regions
    #[arg(long, value_name = "REGION,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    replicate_to: Vec<String>,
    /// Create a multi-Region key, even without replicas
    #[arg(long)]
    multi_region: bool,
    /// Key spec, such as RSA_2048 or HMAC_256 [default: SYMMETRIC_DEFAULT]
    #[arg(long, value_name = "SPEC")]
    spec: Option<String>,
    /// Key usage, such as SIGN_VERIFY; required unless the spec is the default
    #[arg(long, value_name = "USAGE")]
    usage: Option<String>,
    /// Origin of the key material
    #[arg(long, value_enum, ignore_case = true, default_value_t = Origin::AwsKms)]
    origin: Origin,
    /// Key material for --origin external: `random`, or a file of 32 bytes (China: 16)
    #[arg(long, value_name = "random|FILE")]
    material: Option<MaterialSource>,
    /// Save the random key material to a new file, for `key import --again`
    #[arg(long, value_name = "FILE", requires = "material")]
    save: Option<PathBuf>,
    /// Create this alias in every region of the key (`alias/` is optional)
    #[arg(long, value_name = "NAME")]
    alias: Option<String>,
    /// Description of the key
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Resume the creation of this key; an interrupted command prints this option
    ///
    /// If only some regions have the key's random key material and it was not saved, the command
    /// creates another key, and leaves this one unchanged.
    #[arg(long = "resume-key", alias = "resume", value_name = "KEY_ID", value_parser = key_id)]
    resume: Option<String>,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Origin {
    /// KMS generates it
    #[value(aliases = ["AWS_KMS", "generated"])]
    AwsKms,
    /// You import it
    External,
}

impl Origin {
    fn as_str(self) -> &'static str {
        match self {
            Self::AwsKms => "AWS_KMS",
            Self::External => "EXTERNAL",
        }
    }
}

pub async fn run(
    cluster: &Cluster,
    console: Console,
    args: CreateArgs,
    resume: &Resume,
) -> anyhow::Result<()> {
    check(&args)?;
    let multi_region = args.multi_region || !args.replicate_to.is_empty();
    let mut key = Located {
        key_id: args
            .resume
            .clone()
            .unwrap_or_else(|| new_key_id(multi_region)),
        origin: args.origin.as_str().to_owned(),
        multi_region,
        spec: args.spec.clone(),
        regions: choose(cluster, &args).await?,
    };
    let mut existing = match &args.resume {
        Some(id) => key_state::find(key.primary(), id).await?,
        None => None,
    };
    let material = args.material.as_ref().map(|it| match existing {
        Some(_) => it.take_for_existing_key(key.material_len()),
        None => it.take(key.material_len()),
    });
    let material = material.transpose()?;
    let alias = args.alias.as_deref().map(alias_name);
    if let Some(alias) = &alias {
        key_aliases::check_available(&key, alias).await?;
    }
    let is_random = args.material == Some(MaterialSource::Random);
    let mut abandoned = None;
    if let Some(id) = current_material(&existing).filter(|_| is_random)
        && !key_state::is_imported_in(&key.regions, &key.key_id, id).await?
    {
        // A key's first material is current at once. It cannot be replaced, and may have been used.
        let old = std::mem::replace(&mut key.key_id, new_key_id(multi_region));
        console.say(format!(
            "starting again with a new key, because the key material of {old} was not saved. If \
             nothing was encrypted with that key, run `meridian key delete {old} --all-regions`."
        ));
        (existing, abandoned) = (None, Some(old));
    }
    let first_material = current_material(&existing);
    let material = material.filter(|_| !(is_random && first_material.is_some()));
    resume.set_option("--region", key.primary().name());
    // The earlier name of --resume-key.
    resume.remove_option("--resume");
    resume.set_option("--resume-key", &key.key_id);
    if is_random {
        resume.note.replace(Some(
            "The random key material was not saved. If only some regions have it, resuming starts \
             again with a new key."
                .to_owned(),
        ));
    }
    if let Some(material) = &material {
        new_material::save(material, args.save.as_deref(), console, resume)?;
    }
    if existing.is_none() {
        let request = CreateKeyRequest {
            key_spec: args.spec.clone(),
            key_usage: args.usage.clone(),
            description: args.description.clone(),
            ..Default::default()
        };
        // A cluster of an earlier release chooses the ID itself.
        key.key_id = create(&key, request).await?;
        resume.set_option("--resume-key", &key.key_id);
        Spread::steps(console, &key).step(key.primary().name(), &format!("created {}", key.key_id));
    }
    let import = material.as_ref().map(|material| Import {
        key_id: &key.key_id,
        material,
        is_random,
        key_material_id: first_material,
        valid_to: None,
        description: None,
    });
    let spread = Spread::steps(console, &key);
    let mut watch = Watch::open(cluster, &key.key_id, &key.regions);
    import_and_replicate(&spread, import.as_ref(), &existing, &mut watch).await?;
    resume.note.take();
    let is_ready = |set: &KeySet, region: &str| is_made(set, region, args.material.is_some());
    spread
        .wait_in(
            &key.region_names(),
            "the key is ready",
            is_ready,
            &mut watch,
        )
        .await?;
    if let Some(alias) = &alias {
        create_alias(&key, alias, existing.is_some()).await?;
    }
    let name = alias.as_ref().unwrap_or(&key.key_id);
    key_state::wait_until_visible(&key.regions, name).await;
    console.say("");
    let set = watch.with_faults().await;
    match abandoned.filter(|_| console.is_json()) {
        Some(old) => {
            let mut document = report::document(&key, set);
            document["abandoned_key_id"] = old.into();
            console.document(&document);
        }
        None => report::print(console, &key, set),
    }
    Ok(())
}

fn current_material(primary: &Option<KeySetState>) -> Option<&str> {
    primary.as_ref()?.current_key_material_id.as_deref()
}

/// Skips what the `existing` primary of a resumed command has already.
async fn import_and_replicate(
    spread: &Spread<'_>,
    import: Option<&Import<'_>>,
    existing: &Option<KeySetState>,
    watch: &mut Watch,
) -> anyhow::Result<()> {
    let (primary, replicas) = spread.key.regions.split_at(1);
    let id = match (import, current_material(existing)) {
        (Some(import), None) => Some(spread.import(import, primary, watch).await?),
        (_, id) => id.map(str::to_owned),
    };
    let members = existing.iter().flat_map(|it| &it.members);
    let mut missing = replicas.to_vec();
    missing.retain(|region| members.clone().all(|it| it.region != region.name()));
    spread.replicate(&missing).await?;
    if let (Some(import), Some(id)) = (import, id) {
        spread.import_rest(import, &id, replicas, watch).await?;
    }
    Ok(())
}

fn key_id(text: &str) -> Result<String, &'static str> {
    let id = text.parse::<KeyId>().map_err(|_| "expected a key ID")?;
    Ok(id.to_string())
}

/// Refuses what AWS would refuse halfway through.
fn check(args: &CreateArgs) -> anyhow::Result<()> {
    let external = args.origin == Origin::External;
    if external && !args.replicate_to.is_empty() && args.material.is_none() {
        return Err(advice(
            "a key with --origin external needs key material before it can be replicated",
            "add --material random, or --material FILE",
        ));
    }
    if args.material.is_some() && !takes_32_bytes(args.spec.as_deref()) {
        return Err(advice(
            "--material imports 32 bytes, which does not fit this key spec",
            "remove --material, and import with `aws kms import-key-material`",
        ));
    }
    if !external && args.material.is_some() {
        return Err(advice(
            "--material requires --origin external",
            "add --origin external, or remove --material",
        ));
    }
    Ok(())
}

/// The region of the key, then those of its replicas, in the order of `key show`.
async fn choose(cluster: &Cluster, args: &CreateArgs) -> anyhow::Result<Vec<Region>> {
    let served = cluster.regions().await?;
    let find = async |name: &str| served_region(cluster, &served, name).await;
    let partition = |it: &Region| it.name().parse().ok().map(|it: RegionName| it.partition());
    let mut chosen = match &args.region {
        Some(name) => vec![find(name).await?],
        None => served.iter().take(1).cloned().collect(),
    };
    anyhow::ensure!(!chosen.is_empty(), "the cluster has no regions");
    for name in &args.replicate_to {
        anyhow::ensure!(
            chosen.iter().all(|region| region.name() != name),
            "{name} is listed twice: a key has one copy per region"
        );
        let replica = find(name).await?;
        anyhow::ensure!(
            partition(&replica) == partition(&chosen[0]),
            "cannot replicate from {} to {name}: they are in different partitions",
            chosen[0].name()
        );
        chosen.push(replica);
    }
    chosen[1..].sort_by(|a, b| a.name().cmp(b.name()));
    Ok(chosen)
}

/// Whether the region has the key, and no longer makes it; with material given,
/// whether it is usable too.
fn is_made(set: &KeySet, region: &str, with_material: bool) -> bool {
    set.at(region).is_some_and(|state| {
        state.key_state != "Creating" && !(with_material && state.key_state == "PendingImport")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use meridian_client::key_set::CURRENT;
    use meridian_client::test_support::state;

    #[test]
    fn a_key_is_made_when_its_region_says_so() {
        let mut set = KeySet::default();
        assert!(!is_made(&set, "eu", false));
        let mut creating = state(&[("m1", CURRENT, false)]);
        creating.key_state = "Creating".into();
        set.learn("eu", creating.clone());
        assert!(!is_made(&set, "eu", false));
        creating.key_state = "PendingImport".into();
        set.learn("eu", creating.clone());
        assert!(is_made(&set, "eu", false));
        assert!(!is_made(&set, "eu", true));
        creating.key_state = "Enabled".into();
        set.learn("eu", creating);
        assert!(is_made(&set, "eu", true));
    }
}
