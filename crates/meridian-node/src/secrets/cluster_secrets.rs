//! The secrets of all regions of one process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock};

use meridian_crypto::{ClusterSecret, OsEntropy, RootKey, Vault};
use meridian_kms::RegionName;

use crate::secrets::key_files::{
    cluster_secret_file, create_secrets, read_cluster_secret, read_root_key, root_key_file,
};

/// The secrets of a cluster, in files or in memory.
pub struct ClusterSecrets {
    cluster: [u8; 32],
    roots: RwLock<BTreeMap<RegionName, [u8; 32]>>,
}

impl Drop for ClusterSecrets {
    fn drop(&mut self) {
        use zeroize::Zeroize as _;
        self.cluster.zeroize();
        let roots = self.roots.get_mut().unwrap_or_else(PoisonError::into_inner);
        roots.values_mut().for_each(|root| root.zeroize());
    }
}

impl ClusterSecrets {
    /// Reads the key files below a data directory, made if they are not there;
    /// without one, secrets of this process only.
    ///
    /// # Errors
    /// A key file cannot be made or read, or is gone from beside the data that it
    /// opens.
    pub fn open(data_dir: Option<&Path>, regions: &[RegionName]) -> anyhow::Result<ClusterSecrets> {
        let Some(data_dir) = data_dir else {
            let cluster = ClusterSecret::generate(&mut OsEntropy);
            return Ok(ClusterSecrets::in_memory(&cluster, regions));
        };
        let directory = secrets_dir(data_dir);
        refuse_lost(data_dir, &directory, regions)?;
        create_secrets(&directory, regions)?;
        let keys = regions.iter().map(|region| {
            let file = root_key_file(&directory, region);
            (region.clone(), file)
        });
        ClusterSecrets::read(&cluster_secret_file(&directory), keys)
    }

    /// This cluster secret with new root keys.
    pub fn in_memory(cluster: &ClusterSecret, regions: &[RegionName]) -> ClusterSecrets {
        let root = |region: &RegionName| (region.clone(), RootKey::generate(&mut OsEntropy));
        ClusterSecrets::of(cluster, &regions.iter().map(root).collect::<Vec<_>>())
    }

    /// These secrets, in memory only.
    pub fn of(cluster: &ClusterSecret, roots: &[(RegionName, RootKey)]) -> ClusterSecrets {
        let roots = roots
            .iter()
            .map(|(name, key)| (name.clone(), *key.as_bytes()));
        ClusterSecrets {
            cluster: *cluster.as_bytes(),
            roots: RwLock::new(roots.collect()),
        }
    }

    /// Reads key files: the cluster's, and that of each region.
    ///
    /// # Errors
    /// One cannot be read.
    pub fn read(
        cluster_secret_file: &Path,
        root_key_files: impl IntoIterator<Item = (RegionName, PathBuf)>,
    ) -> anyhow::Result<ClusterSecrets> {
        let mut roots = BTreeMap::new();
        for (region, file) in root_key_files {
            roots.insert(region, *read_root_key(&file)?.as_bytes());
        }
        Ok(ClusterSecrets {
            cluster: *read_cluster_secret(cluster_secret_file)?.as_bytes(),
            roots: RwLock::new(roots),
        })
    }

    /// Adds the root key of another region, as [`ClusterSecrets::open`] does.
    ///
    /// # Errors
    /// As there.
    pub fn add(&self, data_dir: Option<&Path>, region: &RegionName) -> anyhow::Result<()> {
        let root = match data_dir.map(secrets_dir) {
            None => RootKey::generate(&mut OsEntropy),
            Some(directory) => {
                create_secrets(&directory, std::slice::from_ref(region))?;
                read_root_key(&root_key_file(&directory, region))?
            }
        };
        let mut roots = self.roots.write().unwrap_or_else(PoisonError::into_inner);
        roots.insert(region.clone(), *root.as_bytes());
        Ok(())
    }

    pub fn root(&self, region: &RegionName) -> RootKey {
        let roots = self.roots.read().unwrap_or_else(PoisonError::into_inner);
        let bytes = roots
            .get(region)
            .expect("every region of the cluster has a root key");
        RootKey::from_bytes(bytes).expect("a root key has 32 bytes")
    }

    /// A new vault, with an empty cache, for a region of this process.
    pub fn vault(&self, region: &RegionName) -> Vault {
        Vault::new(region.as_str(), self.root(region), self.cluster())
    }

    pub fn cluster(&self) -> ClusterSecret {
        ClusterSecret::from_bytes(&self.cluster).expect("a cluster secret has 32 bytes")
    }
}

/// Where the key files of a cluster in one process are.
pub fn secrets_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("secrets")
}

/// New secrets would open nothing of what is there.
fn refuse_lost(data_dir: &Path, directory: &Path, regions: &[RegionName]) -> anyhow::Result<()> {
    let begun = |region: &&RegionName| data_dir.join(region.as_str()).exists();
    for region in regions.iter().filter(begun) {
        let files = [
            root_key_file(directory, region),
            cluster_secret_file(directory),
        ];
        for file in files {
            anyhow::ensure!(
                file.exists(),
                "{} is missing, and the data of {region} in {} cannot be decrypted without it: \
                 restore the file, or choose another directory",
                file.display(),
                data_dir.display()
            );
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_not_made_anew_beside_data_that_they_would_not_open() {
        let data_dir = tempfile::tempdir().unwrap();
        let us: RegionName = "us-east-1".parse().unwrap();
        let eu: RegionName = "eu-west-1".parse().unwrap();
        let open = |regions: &[RegionName]| ClusterSecrets::open(Some(data_dir.path()), regions);
        open(std::slice::from_ref(&us)).unwrap();
        std::fs::create_dir(data_dir.path().join("us-east-1")).unwrap();
        open(&[us.clone(), eu]).unwrap();
        let key = root_key_file(&data_dir.path().join("secrets"), &us);
        std::fs::remove_file(&key).unwrap();
        let refused = open(&[us]).err().unwrap().to_string();
        assert!(refused.contains("us-east-1.key is missing"), "{refused}");
        assert!(!key.exists());
    }
}
