//! Key files: the cluster's secret and each region's root key. They stand in
//! for the hardware security module that a real KMS has; whoever holds them
//! can open everything the region stores. And certificates: those by which nodes know each other,
//! and one of enclaves.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use meridian_crypto::{AttestationRoot, ClusterSecret, OsEntropy, RootKey};
use meridian_input::file::{read_secret_text, read_text};
use meridian_input::limits::{CERTIFICATE_FILE, KEY_FILE};
use meridian_kms::RegionName;
use meridian_raft::NodeId;
use meridian_tls::{Authority, NodeTls};
use zeroize::Zeroizing;

use crate::disk::durable;
pub use crate::secrets::file_mode::refuse_public;
use crate::topology::limits::{check_node_count, check_region_count};
use crate::topology::node_name::NodeName;

/// First word of a key file; the second is the key in hex.
const FORMAT: &str = "meridian-key-v1";

/// The authority of the cluster's nodes, in a directory of key files.
const NODE_AUTHORITY: &str = "node-authority.pem";

/// The file of the cluster's secret in a directory of key files.
pub fn cluster_secret_file(directory: &Path) -> PathBuf {
    directory.join("cluster.key")
}

/// The file of a region's root key in a directory of key files.
pub fn root_key_file(directory: &Path, region: &RegionName) -> PathBuf {
    directory.join(format!("{region}.key"))
}

/// The file with the certificate of a node in a directory of key files.
fn node_certificate_file(directory: &Path, node: &NodeName) -> PathBuf {
    directory.join(format!("{}-node-{}.pem", node.region, node.id))
}

/// Creates the key files that a cluster of these regions needs. Files that
/// exist stay as they are. Returns all paths.
pub fn create_secrets(directory: &Path, regions: &[RegionName]) -> anyhow::Result<Vec<PathBuf>> {
    check_region_count(regions.len())?;
    create_private_dir(directory)?;
    let mut paths = vec![cluster_secret_file(directory)];
    create(
        &paths[0],
        ClusterSecret::generate(&mut OsEntropy).as_bytes(),
    )?;
    for region in regions {
        let path = root_key_file(directory, region);
        create(&path, RootKey::generate(&mut OsEntropy).as_bytes())?;
        paths.push(path);
    }
    Ok(paths)
}

/// Creates a key file with a given key, unless the file exists.
///
/// # Errors
/// It cannot be written.
pub fn create_key_file(path: &Path, key: &[u8; 32]) -> anyhow::Result<()> {
    if let Some(directory) = path.parent() {
        create_private_dir(directory)?;
    }
    create(path, key)
}

/// Creates an authority for the nodes of a cluster, and a certificate for each of them. Files that
/// exist stay as they are. Returns all paths.
///
/// # Errors
/// A file cannot be read or written.
pub fn create_certificates(
    directory: &Path,
    regions: &[RegionName],
    nodes_per_region: NodeId,
) -> anyhow::Result<Vec<PathBuf>> {
    check_region_count(regions.len())?;
    check_node_count(nodes_per_region)?;
    let authority = directory.join(NODE_AUTHORITY);
    create_file(&authority, &Authority::create()?.to_pem())?;
    let mut paths = vec![authority];
    let issuer = read_authority(directory)?;
    for region in regions {
        for id in 1..=nodes_per_region {
            let region = region.clone();
            let node = NodeName { region, id };
            let path = node_certificate_file(directory, &node);
            create_file(&path, &issuer.issue_for_node(&node.in_certificate())?)?;
            paths.push(path);
        }
    }
    Ok(paths)
}

/// Gives every node that has a certificate in a directory a new one. Nodes that run read it by
/// themselves. Returns all paths.
///
/// # Errors
/// There is no authority, or a file cannot be read or written.
pub fn renew_certificates(directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let issuer = read_authority(directory)?;
    let files = std::fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    let mut paths = files.collect::<std::io::Result<Vec<_>>>()?;
    let is_node = |path: &PathBuf| {
        let name = path.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| name.contains("-node-") && name.ends_with(".pem"))
    };
    paths.retain(is_node);
    paths.sort();
    for path in &paths {
        let old = NodeTls::read(path).with_context(|| format!("reading {}", path.display()))?;
        let new = path.with_extension("new");
        // A renewal that was interrupted may have left one.
        let _ = std::fs::remove_file(&new);
        create_file(&new, &issuer.issue_for_node(&old.name())?)?;
        let renamed = std::fs::rename(&new, path).and_then(|()| durable::sync_name(path));
        renamed.with_context(|| format!("replacing {}", path.display()))?;
    }
    Ok(paths)
}

fn read_authority(directory: &Path) -> anyhow::Result<Authority> {
    let file = directory.join(NODE_AUTHORITY);
    let text = read_private(&file)?;
    Authority::from_pem(&text).with_context(|| format!("reading {}", file.display()))
}

/// Reads the certificate of a node.
///
/// # Errors
/// The file cannot be read, or is for another node.
pub fn read_node_tls(file: &Path, node: &NodeName) -> anyhow::Result<NodeTls> {
    refuse_public(file)?;
    let tls = NodeTls::read(file).with_context(|| format!("reading {}", file.display()))?;
    let its: NodeName = tls.name().parse()?;
    anyhow::ensure!(
        its == *node,
        "the certificate in {} is for {its}, but this node is {node}",
        file.display()
    );
    Ok(tls)
}

/// Issues the certificate of a node that has no certificate file.
///
/// # Errors
/// The library for cryptography fails.
pub fn derive_node_tls(secret: &ClusterSecret, node: &NodeName) -> anyhow::Result<NodeTls> {
    let authority = Authority::from_seed(&secret.node_authority_seed())?;
    let certificate = authority.issue_for_node(&node.in_certificate())?;
    Ok(NodeTls::from_pem(&certificate)?)
}

pub fn read_cluster_secret(file: &Path) -> anyhow::Result<ClusterSecret> {
    let bytes = read(file)?;
    ClusterSecret::from_bytes(&bytes).with_context(|| format!("{} is corrupt", file.display()))
}

/// Reads a region's root key.
pub fn read_root_key(file: &Path) -> anyhow::Result<RootKey> {
    let bytes = read(file)?;
    RootKey::from_bytes(&bytes).with_context(|| format!("{} is corrupt", file.display()))
}

/// Reads the root certificate that attestation documents may lead back to.
pub fn read_attestation_root(file: &Path) -> anyhow::Result<AttestationRoot> {
    let reading = || format!("reading the root certificate {}", file.display());
    let pem = read_text(file, CERTIFICATE_FILE)?;
    AttestationRoot::from_pem(&pem).with_context(reading)
}

fn create(path: &Path, key: &[u8; 32]) -> anyhow::Result<()> {
    let key = Zeroizing::new(hex::encode(key));
    create_file(
        path,
        &Zeroizing::new(format!("{FORMAT} {}\n", key.as_str())),
    )
}

/// Creates a directory that nobody else may look into, with those above it. One that exists is
/// closed to others if it is empty, as a new volume is; otherwise it may have other uses.
pub fn create_private_dir(path: &Path) -> anyhow::Result<()> {
    let mut builder = std::fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    let created = durable::create_directories(&mut builder, path);
    created.with_context(|| format!("creating {}", path.display()))?;
    #[cfg(unix)]
    if path.read_dir().is_ok_and(|mut it| it.next().is_none()) {
        let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
        if let Err(error) = std::fs::set_permissions(path, private) {
            tracing::warn!(%error, "cannot restrict the permissions of {}: other users may be able to read it", path.display());
        }
    }
    Ok(())
}

/// Writes a file that nobody else may read, unless it exists.
fn create_file(path: &Path, text: &Zeroizing<String>) -> anyhow::Result<()> {
    let written = durable::create_file(path, text.as_bytes());
    written.with_context(|| format!("writing {}", path.display()))
}

/// Reads a file that holds a secret.
fn read_private(path: &Path) -> anyhow::Result<Zeroizing<String>> {
    refuse_public(path)?;
    Ok(read_secret_text(path, KEY_FILE)?)
}

fn read(path: &Path) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    let text = read_private(path)?;
    let key = text.trim().strip_prefix(FORMAT).with_context(|| {
        format!(
            "{} is not a key file of this version ({FORMAT})",
            path.display()
        )
    })?;
    let bytes = hex::decode(key.trim());
    // The error could quote the key.
    let bytes = bytes.map_err(|_| anyhow::anyhow!("{} is corrupt", path.display()))?;
    Ok(Zeroizing::new(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn created_files_are_read_and_not_created_again() {
        let directory = tempfile::tempdir().unwrap();
        let region: RegionName = "us-east-1".parse().unwrap();
        let paths = create_secrets(directory.path(), std::slice::from_ref(&region)).unwrap();
        let first = read_root_key(&paths[1]).unwrap();
        create_secrets(directory.path(), &[region]).unwrap();
        assert!(read_root_key(&paths[1]).unwrap().as_bytes() == first.as_bytes());
        assert!(read_cluster_secret(&paths[0]).is_ok());
    }

    #[test]
    fn an_empty_key_file_that_a_crash_left_is_written_again() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(cluster_secret_file(directory.path()), "").unwrap();
        let paths = create_secrets(directory.path(), &[]).unwrap();
        assert!(read_cluster_secret(&paths[0]).is_ok());
        assert_eq!(directory.path().read_dir().unwrap().count(), 1);
    }

    #[test]
    fn a_foreign_file_is_refused_without_quoting_it() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.key");
        create_file(
            &path,
            &Zeroizing::new("meridian-key-v1 c0ffee-secret".into()),
        )
        .unwrap();
        let error = format!("{:#}", read_root_key(&path).map(|_| ()).unwrap_err());
        assert!(!error.contains("c0ffee"), "{error}");
        std::fs::write(&path, "something else").unwrap();
        assert!(read_root_key(&path).is_err());
    }

    #[cfg(unix)]
    #[test]
    fn a_directory_of_secrets_is_for_its_owner_alone() {
        use std::os::unix::fs::PermissionsExt as _;
        let above = tempfile::tempdir().unwrap();
        let data_dir = above.path().join("data");
        create_secrets(&data_dir.join("secrets"), &[]).unwrap();
        let volume = above.path().join("volume");
        std::fs::create_dir(&volume).unwrap();
        std::fs::set_permissions(&volume, std::fs::Permissions::from_mode(0o755)).unwrap();
        create_secrets(&volume, &[]).unwrap();
        for directory in [&data_dir, &data_dir.join("secrets"), &volume] {
            let mode = std::fs::metadata(directory).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o700, "{}", directory.display());
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_secret_that_others_can_read_is_refused() {
        use std::os::unix::fs::PermissionsExt as _;
        let directory = tempfile::tempdir().unwrap();
        let region: RegionName = "us-east-1".parse().unwrap();
        let paths = create_secrets(directory.path(), &[region]).unwrap();
        std::fs::set_permissions(&paths[1], std::fs::Permissions::from_mode(0o644)).unwrap();
        let error = read_root_key(&paths[1])
            .map(|_| ())
            .unwrap_err()
            .to_string();
        assert!(error.contains("chmod 600"), "{error}");
    }

    #[test]
    fn a_certificate_is_renewed_for_the_same_node_and_serves_no_other() {
        let directory = tempfile::tempdir().unwrap();
        let region: RegionName = "us-east-1".parse().unwrap();
        let create = || create_certificates(directory.path(), std::slice::from_ref(&region), 2);
        let paths = create().unwrap();
        let old = std::fs::read(&paths[2]).unwrap();
        create().unwrap();
        assert!(std::fs::read(&paths[2]).unwrap() == old);
        assert_eq!(renew_certificates(directory.path()).unwrap(), paths[1..]);
        assert!(std::fs::read(&paths[2]).unwrap() != old);
        let [first, second] = [1, 2].map(|id| NodeName {
            region: region.clone(),
            id,
        });
        assert!(read_node_tls(&paths[2], &second).is_ok());
        let error = read_node_tls(&paths[2], &first)
            .map(|_| ())
            .unwrap_err()
            .to_string();
        assert!(error.contains("is for node 2 of us-east-1"), "{error}");
    }
}
