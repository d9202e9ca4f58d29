//! `meridian key rotate`: import everywhere, wait, rotate at the primary, wait.

use std::path::PathBuf;

use clap::Args;
use meridian_client::import::Import;
use meridian_client::key_set::{
    CURRENT, KeySet, NON_CURRENT, PENDING_IMPORT_AND_ROTATION, PENDING_ROTATION, material, pending,
    short,
};
use meridian_client::material::MaterialSource;
use meridian_client::watch::Watch;
use meridian_client::{Cluster, key_state, key_writes};
use meridian_proto::v1::KeySetState;

use super::conditions::{WAITING_FOR_ACKNOWLEDGEMENTS, ready_primary};
use super::import::ExpiryArgs;
use super::key_ref::KeyRef;
use super::new_material::{self, ResumeArgs, discard_if_incomplete, explain_pending};
use super::resume::Resume;
use super::show::first_look;
use super::spread::Spread;
use super::timeout::TimeoutArgs;
use crate::console::{Console, good};
use crate::failure::advice;
use crate::report;

#[derive(Args)]
pub struct RotateArgs {
    #[command(flatten)]
    key: KeyRef,
    /// First import this into every region: `random`, or a file of 32 bytes (China: 16)
    ///
    /// Only for keys with imported key material. Without this option, such a key rotates to its
    /// pending key material. If a fault holds back an acknowledgement of that, the command waits
    /// until --timeout, and fails at once without one.
    #[arg(long = "material", alias = "new-material", value_name = "random|FILE")]
    new_material: Option<MaterialSource>,
    /// Save the random key material to a new file that only you can read
    #[arg(long, value_name = "FILE", requires = "new_material")]
    save: Option<PathBuf>,
    #[command(flatten)]
    expiry: ExpiryArgs,
    /// Description of the new key material
    #[arg(long, value_name = "TEXT", requires = "new_material")]
    description: Option<String>,
    /// Print each state change in each region
    #[arg(long)]
    watch: bool,
    #[command(flatten)]
    resume: ResumeArgs,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

pub async fn run(
    cluster: &Cluster,
    console: Console,
    args: RotateArgs,
    resume: &Resume,
) -> anyhow::Result<()> {
    let mut key = args.key.locate(cluster).await?;
    if args.new_material.is_some() && key.origin != "EXTERNAL" {
        return Err(advice(
            format!(
                "cannot import into {}: KMS generates its key material",
                key.key_id
            ),
            "remove --material; the rotation generates new key material",
        ));
    }
    let primary = ready_primary(cluster, console, &mut key).await?;
    let mut watch = first_look(cluster, &key).await?;
    let spread = Spread {
        console,
        key: &key,
        show_changes: args.watch,
    };
    if let Err(error) = rotate(&args, &primary, &spread, &mut watch, resume).await {
        return Err(explain_pending(
            error,
            &key,
            &args.key.words(),
            watch.with_faults().await,
        ));
    }
    key_state::wait_until_visible(&key.regions, &key.key_id).await;
    let document = report::document(&key, watch.with_faults().await);
    match args.watch {
        true => console.event(&document),
        false => console.document(&document),
    }
    Ok(())
}

/// `primary` is the state before the command's first write.
async fn rotate(
    args: &RotateArgs,
    primary: &KeySetState,
    spread: &Spread<'_>,
    watch: &mut Watch,
    resume: &Resume,
) -> anyhow::Result<()> {
    let (console, key) = (spread.console, spread.key);
    let added = args.resume.added(primary)?;
    if added.is_some() && added != pending(primary) {
        // The primary has finished the interrupted rotation.
        return wait_for_rotation(None, spread, watch).await;
    }
    let is_random = args.new_material == Some(MaterialSource::Random);
    args.resume.record(primary, is_random, resume);
    let mut old = primary.current_key_material_id.as_ref();
    if let Some(source) = &args.new_material {
        let id = match added.filter(|_| is_random).map(|it| &it.key_material_id) {
            Some(id) if !discard_if_incomplete(spread, &key.regions, id).await? => id.clone(),
            _ => import(args, source, spread, watch, resume).await?,
        };
        resume.note.take();
        // A key's first material is current at once.
        let state = material(primary, &id).map(|it| it.key_material_state.as_str());
        if state == Some(CURRENT) || primary.materials.is_empty() {
            let is_current =
                |set: &KeySet, region: &str| set.all_show(&[region.to_owned()], &id, CURRENT);
            spread
                .wait_in(
                    &key.region_names(),
                    "the key material is current",
                    is_current,
                    watch,
                )
                .await?;
            console.say(format!(
                "{} is already current, so there is nothing to rotate",
                short(&id)
            ));
            return Ok(());
        }
        if state == Some(NON_CURRENT) {
            return Err(advice(
                format!(
                    "{} is old key material, and a key cannot rotate back to it",
                    short(&id)
                ),
                "use new key material, such as --material random",
            ));
        }
        // An earlier rotation may have finished since the command began.
        let mut ids = primary.materials.iter().map(|it| &it.key_material_id);
        if primary.rotation.is_some() {
            old = ids.rfind(|it| **it != id);
        }
        let is_acknowledged = |set: &KeySet| {
            let material = set.material(key.primary().name(), &id);
            material.is_some_and(|it| it.key_material_state != PENDING_IMPORT_AND_ROTATION)
        };
        spread
            .wait(WAITING_FOR_ACKNOWLEDGEMENTS, is_acknowledged, watch)
            .await?;
        console.say(format!(
            "every region has imported {}: {PENDING_ROTATION}",
            short(&id)
        ));
    } else if let Some(pending) = pending(primary) {
        let is_done =
            |set: &KeySet| spread.no_acknowledgement_is_due(set, &pending.key_material_id);
        let what = WAITING_FOR_ACKNOWLEDGEMENTS;
        match args.wait.timeout {
            Some(_) => spread.wait(what, is_done, watch).await?,
            // A script without a timeout must not hang under a fault.
            None => spread.wait_unless_blocked(what, is_done, watch).await?,
        }
    }
    key_writes::start_rotation(key, old).await?;
    console.say(format!("{}  rotation accepted", key.primary().name()));
    wait_for_rotation(old, spread, watch).await
}

/// Imports into every region, and returns the material's ID.
async fn import(
    args: &RotateArgs,
    source: &MaterialSource,
    spread: &Spread<'_>,
    watch: &mut Watch,
    resume: &Resume,
) -> anyhow::Result<String> {
    let material = source.take_for_existing_key(spread.key.material_len())?;
    let import = Import {
        key_id: &spread.key.key_id,
        material: &material,
        is_random: *source == MaterialSource::Random,
        key_material_id: None,
        valid_to: args.expiry.moment(watch.cluster()).await?,
        description: args.description.clone(),
    };
    new_material::save(&material, args.save.as_deref(), spread.console, resume)?;
    spread.import(&import, &spread.key.regions, watch).await
}

/// Waits until all regions have the same current material, and it is not `old`.
async fn wait_for_rotation(
    old: Option<&String>,
    spread: &Spread<'_>,
    watch: &mut Watch,
) -> anyhow::Result<()> {
    let names = spread.key.region_names();
    let is_done = |set: &KeySet| {
        set.settled_material(&names)
            .is_some_and(|it| Some(&it) != old)
    };
    let what = "waiting for the rotation to finish in every region";
    spread.wait(what, is_done, watch).await?;
    let current = watch.set().settled_material(&names).unwrap_or_default();
    spread.console.say(format!(
        "{} {} is the current key material in {}",
        good("rotated:"),
        short(&current),
        names.join(", ")
    ));
    Ok(())
}
