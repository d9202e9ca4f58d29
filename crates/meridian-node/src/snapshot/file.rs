//! The file of a snapshot. A durable format: golden bytes are under test.
//!
//! | part | content |
//! |---|---|
//! | first line | `meridian-snapshot-v1` |
//! | length | of the whole file |
//! | two fields | 1 if authorization was enforced, else 0; the cluster's secret |
//! | three fields for each region | its root key; the check values of both secrets; its records |
//! | checksum | SHA-256 of everything before it |
//!
//! A length has eight bytes, big-endian. A field is a length and that many bytes. A secret that is
//! left out is an empty field. Each record is two fields, key and value.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Read as _, Write as _};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use meridian_crypto::{ClusterSecret, RootKey};
use meridian_input::limits::SNAPSHOT_FILE;
use meridian_kms::Region;
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::snapshot::{SavedRegion, Snapshot};

const FORMAT: &str = "meridian-snapshot-v";
const VERSION: u32 = 1;
const LENGTH_BYTES: usize = 8;
const CHECKSUM_BYTES: usize = 32;
/// Enough for the first line and the length.
const HEADER_BYTES_MAX: usize = 40;
const TRUNCATED: &str = "the file is truncated";
const DAMAGED: &str = "the file is corrupt";

impl Snapshot {
    /// Reads a snapshot file.
    ///
    /// # Errors
    /// It cannot be read, is not a snapshot, is truncated or damaged, or has a later format.
    pub fn read(file: &Path) -> anyhow::Result<Snapshot> {
        let read = || Snapshot::from_bytes(&read_file(file)?);
        read().with_context(|| format!("reading the snapshot {}", file.display()))
    }

    /// Writes a file that only its owner can read. An existing file is replaced in one step.
    ///
    /// # Errors
    /// It cannot be written; an existing file is unchanged then.
    pub fn write(&self, file: &Path) -> anyhow::Result<()> {
        let written = replace_file(file, &self.to_bytes());
        written.with_context(|| format!("writing the snapshot {}", file.display()))
    }

    /// The content of its file.
    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        let states = self.regions.iter().map(|it| encode_region(&it.state));
        let records: Vec<Vec<u8>> = states.collect();
        let is_enforced = [u8::from(self.is_enforced)];
        let secret = self.cluster_secret.as_ref().map(ClusterSecret::as_bytes);
        let mut fields: Vec<&[u8]> = vec![&is_enforced, secret.map_or(&[], |it| it)];
        for (region, records) in self.regions.iter().zip(&records) {
            let root_key = region.root_key.as_ref().map(RootKey::as_bytes);
            fields.push(root_key.map_or(&[], |it| it));
            fields.push(region.check_values.as_flattened());
            fields.push(records);
        }
        let first_line = format!("{FORMAT}{VERSION}\n");
        let body: usize = fields.iter().map(|it| LENGTH_BYTES + it.len()).sum();
        let length = first_line.len() + LENGTH_BYTES + body + CHECKSUM_BYTES;
        // A buffer that grew would leave copies of the secrets behind.
        let mut bytes = Zeroizing::new(Vec::with_capacity(length));
        bytes.extend_from_slice(first_line.as_bytes());
        bytes.extend_from_slice(&(length as u64).to_be_bytes());
        for field in fields {
            push_field(&mut bytes, field);
        }
        let checksum = Sha256::digest(&*bytes);
        bytes.extend_from_slice(&checksum);
        bytes
    }

    /// Reads what [`Snapshot::to_bytes`] wrote.
    ///
    /// # Errors
    /// As [`Snapshot::read`].
    pub fn from_bytes(bytes: &[u8]) -> anyhow::Result<Snapshot> {
        let mut body = checked_body(bytes)?;
        let is_enforced = take_field(&mut body)? != [0];
        let secret = Some(take_field(&mut body)?).filter(|it| !it.is_empty());
        let cluster_secret = secret
            .map(|it| ClusterSecret::from_bytes(it).context(DAMAGED))
            .transpose()?;
        let mut regions: Vec<SavedRegion> = Vec::new();
        while !body.is_empty() {
            let root_key = Some(take_field(&mut body)?).filter(|it| !it.is_empty());
            let (&[root, cluster], []) = take_field(&mut body)?.as_chunks() else {
                bail!(DAMAGED);
            };
            let state = decode_region(take_field(&mut body)?)?;
            let is_new = regions.iter().all(|it| it.state.name() != state.name());
            ensure!(is_new, DAMAGED);
            regions.push(SavedRegion {
                state: Arc::new(state),
                check_values: [root, cluster],
                root_key: root_key
                    .map(|it| RootKey::from_bytes(it).context(DAMAGED))
                    .transpose()?,
            });
        }
        Ok(Snapshot {
            is_enforced,
            cluster_secret,
            regions,
            key_files: None,
        })
    }
}

/// Checks the header before it reads or allocates anything else. The file may be a pipe.
fn read_file(path: &Path) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    let mut file = File::open(path)?;
    let mut start = Zeroizing::new([0; HEADER_BYTES_MAX]);
    let count = fill(&mut file, &mut *start)?;
    let (length, _) = split_header(&start[..count])?;
    let metadata = file.metadata()?;
    if metadata.is_file() {
        check_length(length, metadata.len())?;
    }
    check_limit(length)?;
    // One more byte shows whether a pipe has too many.
    let mut bytes = Zeroizing::new(vec![0; count.max(usize::try_from(length)?) + 1]);
    bytes[..count].copy_from_slice(&start[..count]);
    let count = count + fill(&mut file, &mut bytes[count..])?;
    bytes.truncate(count);
    Ok(bytes)
}

/// Reads until the buffer is full or the file ends, and returns the number of bytes.
fn fill(file: &mut File, buffer: &mut [u8]) -> std::io::Result<usize> {
    let mut count = 0;
    while count < buffer.len() {
        match file.read(&mut buffer[count..]) {
            Ok(0) => break,
            Ok(more) => count += more,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(count)
}

fn check_limit(length: u64) -> anyhow::Result<()> {
    ensure!(
        length <= SNAPSHOT_FILE.bytes,
        "it has {length} bytes, more than the limit of {SNAPSHOT_FILE} for a snapshot"
    );
    Ok(())
}

fn check_length(length: u64, actual: u64) -> anyhow::Result<()> {
    ensure!(
        actual >= length,
        "{TRUNCATED}: it has {actual} of {length} bytes"
    );
    ensure!(
        actual == length,
        "{DAMAGED}: it has more than the {length} bytes that its header states"
    );
    Ok(())
}

/// The length that the header states, and what follows the header.
fn split_header(bytes: &[u8]) -> anyhow::Result<(u64, &[u8])> {
    let Some(rest) = bytes.strip_prefix(FORMAT.as_bytes()) else {
        ensure!(!FORMAT.as_bytes().starts_with(bytes), TRUNCATED);
        bail!("not a Meridian snapshot file");
    };
    let end = rest.iter().position(|it| *it == b'\n').context(TRUNCATED)?;
    let version = std::str::from_utf8(&rest[..end]).ok();
    let version: u32 = version.and_then(|it| it.parse().ok()).context(DAMAGED)?;
    ensure!(
        version == VERSION,
        "the file has format version {version}, but this release reads version {VERSION}: use the \
         release that wrote it"
    );
    let (length, rest) = rest[end + 1..].split_first_chunk().context(TRUNCATED)?;
    Ok((u64::from_be_bytes(*length), rest))
}

/// The fields of a file whose version, length and checksum are right.
fn checked_body(bytes: &[u8]) -> anyhow::Result<&[u8]> {
    let (length, rest) = split_header(bytes)?;
    check_length(length, bytes.len() as u64)?;
    let (body, checksum) = rest.split_last_chunk::<CHECKSUM_BYTES>().context(DAMAGED)?;
    let computed = Sha256::digest(&bytes[..bytes.len() - CHECKSUM_BYTES]);
    ensure!(
        computed[..] == checksum[..],
        "{DAMAGED}: its checksum does not match"
    );
    Ok(body)
}

pub fn encode_region(region: &Region) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (key, value) in region.records() {
        push_field(&mut bytes, &key);
        push_field(&mut bytes, &value);
    }
    bytes
}

pub fn decode_region(mut bytes: &[u8]) -> anyhow::Result<Region> {
    let mut records = Vec::new();
    while !bytes.is_empty() {
        records.push((take_field(&mut bytes)?, take_field(&mut bytes)?));
    }
    Ok(Region::from_records(records.into_iter())?)
}

fn push_field(bytes: &mut Vec<u8>, field: &[u8]) {
    bytes.extend_from_slice(&(field.len() as u64).to_be_bytes());
    bytes.extend_from_slice(field);
}

fn take_field<'a>(bytes: &mut &'a [u8]) -> anyhow::Result<&'a [u8]> {
    let (length, rest) = bytes.split_first_chunk().context(DAMAGED)?;
    let length = usize::try_from(u64::from_be_bytes(*length)).context(DAMAGED)?;
    let (field, rest) = rest.split_at_checked(length).context(DAMAGED)?;
    *bytes = rest;
    Ok(field)
}

/// Writes a temporary file beside the target, and renames it.
fn replace_file(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    check_limit(bytes.len() as u64)?;
    ensure!(!path.exists() || path.is_file(), "not a regular file");
    let temporary = path.with_added_extension(format!("{:08x}.tmp", rand::random::<u32>()));
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(&temporary)?;
    let written = file.write_all(bytes).and_then(|()| file.sync_all());
    if let Err(error) = written.and_then(|()| std::fs::rename(&temporary, path)) {
        // The first error is the one to report.
        let _ = std::fs::remove_file(&temporary);
        return Err(error.into());
    }
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty());
    Ok(File::open(directory.unwrap_or(Path::new(".")))?.sync_all()?)
}
