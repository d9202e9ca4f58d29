//! Which secrets a snapshot holds, and where a cluster that starts from it finds the others.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use meridian_crypto::{ClusterSecret, RootKey, Vault};
use meridian_kms::RegionName;

use crate::secrets::cluster_secrets::{ClusterSecrets, secrets_dir};
use crate::secrets::key_files::{
    cluster_secret_file, create_key_file, read_cluster_secret, read_root_key, root_key_file,
};
use crate::snapshot::Snapshot;

const NAME_KEY_FILES: &str =
    "use --secrets-dir with the saved cluster's key files, which `up` keeps in DATA_DIR/secrets";

impl Snapshot {
    /// Adds the secrets of an ephemeral cluster. If that cluster started from a snapshot, the secrets
    /// that it read from key files are left out.
    pub(crate) fn add_secrets(&mut self, secrets: &ClusterSecrets, from: Option<&Snapshot>) {
        if from.is_none_or(|from| from.cluster_secret.is_some()) {
            self.cluster_secret = Some(secrets.cluster());
        }
        for region in &mut self.regions {
            let name = region.state.name();
            let mut earlier = from.iter().flat_map(|from| &from.regions);
            if !earlier.any(|it| it.state.name() == name && it.root_key.is_none()) {
                region.root_key = Some(secrets.root(name));
            }
        }
    }

    /// The secrets for a cluster of these regions that starts from this snapshot. With a data
    /// directory, they are written to its key files.
    ///
    /// # Errors
    /// A key file is missing, belongs to another cluster, or cannot be written.
    pub(crate) fn open_secrets(
        &self,
        data_dir: Option<&Path>,
        regions: &[RegionName],
    ) -> anyhow::Result<ClusterSecrets> {
        let saved = self.find_secrets(data_dir)?;
        if let Some(region) = self.not_opened_by(&saved) {
            anyhow::bail!(
                "the key files do not decrypt {region} in the snapshot: {NAME_KEY_FILES}"
            );
        }
        let names = self.regions();
        let Some(data_dir) = data_dir else {
            for region in regions.iter().filter(|it| !names.contains(it)) {
                saved.add(None, region)?;
            }
            return Ok(saved);
        };
        let directory = secrets_dir(data_dir);
        create_key_file(&cluster_secret_file(&directory), saved.cluster().as_bytes())?;
        for name in &names {
            create_key_file(
                &root_key_file(&directory, name),
                saved.root(name).as_bytes(),
            )?;
        }
        let secrets = ClusterSecrets::open(Some(data_dir), regions)?;
        ensure!(
            self.not_opened_by(&secrets).is_none(),
            "the key files in {} belong to a different cluster than the snapshot: choose another \
             data directory",
            directory.display()
        );
        Ok(secrets)
    }

    /// The vault of one region, from a node's files for the cluster secret and the root key. A file
    /// that does not exist is created, if the snapshot has its secret.
    ///
    /// # Errors
    /// A file is missing, belongs to another cluster, or cannot be read or written.
    pub(crate) fn open_key_files(
        &self,
        name: &RegionName,
        (cluster_file, root_file): (&Path, &Path),
    ) -> anyhow::Result<Vault> {
        const REMEDY: &str = "use the key files of the cluster that was saved";
        let region = self.regions.iter().find(|it| it.state.name() == name);
        let region = region.with_context(|| format!("the snapshot has no region {name}"))?;
        let missing = |file: &Path| format!("{} does not exist: {REMEDY}", file.display());
        let cluster = match cluster_file.exists() {
            true => read_cluster_secret(cluster_file)?,
            false => {
                let saved = self.cluster_secret.as_ref();
                let saved = saved.and_then(|it| ClusterSecret::from_bytes(it.as_bytes()));
                saved.with_context(|| missing(cluster_file))?
            }
        };
        let root = match root_file.exists() {
            true => read_root_key(root_file)?,
            false => {
                let saved = region.root_key.as_ref();
                let saved = saved.and_then(|it| RootKey::from_bytes(it.as_bytes()));
                saved.with_context(|| missing(root_file))?
            }
        };
        let vault = Vault::new(name.as_str(), root, cluster);
        let [root_check, cluster_check] = vault.check_values();
        ensure!(
            cluster_check == region.check_values[1],
            "{} is not the cluster secret of the snapshot: {REMEDY}",
            cluster_file.display()
        );
        ensure!(
            root_check == region.check_values[0],
            "{} is not the root key of {name} in the snapshot: {REMEDY}",
            root_file.display()
        );
        if let Some(secret) = &self.cluster_secret {
            create_key_file(cluster_file, secret.as_bytes())?;
        }
        if let Some(key) = &region.root_key {
            create_key_file(root_file, key.as_bytes())?;
        }
        Ok(vault)
    }

    /// Each secret from the snapshot itself, or else from its key file.
    fn find_secrets(&self, data_dir: Option<&Path>) -> anyhow::Result<ClusterSecrets> {
        let directory = self.key_files.clone().or(data_dir.map(secrets_dir));
        let existing = |file: Option<PathBuf>| {
            let missing = match &file {
                Some(file) => format!("{} does not exist", file.display()),
                None => "no key files were given".to_owned(),
            };
            file.filter(|it| it.exists()).with_context(|| {
                format!("the snapshot's key material is encrypted, and {missing}: {NAME_KEY_FILES}")
            })
        };
        let directory = directory.as_deref();
        let cluster = match &self.cluster_secret {
            Some(secret) => ClusterSecret::from_bytes(secret.as_bytes())
                .context("a secret must be 32 bytes long")?,
            None => read_cluster_secret(&existing(directory.map(cluster_secret_file))?)?,
        };
        let mut roots = Vec::with_capacity(self.regions.len());
        for region in &self.regions {
            let name = region.state.name();
            let root = match &region.root_key {
                Some(key) => RootKey::from_bytes(key.as_bytes())
                    .context("a root key must be 32 bytes long")?,
                None => read_root_key(&existing(directory.map(|it| root_key_file(it, name)))?)?,
            };
            roots.push((name.clone(), root));
        }
        Ok(ClusterSecrets::of(&cluster, &roots))
    }

    /// The first region that is sealed under other secrets than these.
    fn not_opened_by(&self, secrets: &ClusterSecrets) -> Option<&RegionName> {
        let mut regions = self.regions.iter();
        let other =
            regions.find(|it| secrets.vault(it.state.name()).check_values() != it.check_values);
        other.map(|it| it.state.name())
    }
}
