//! Key material on its way from a file or from chance into the cluster.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use meridian_crypto::{Entropy, OsEntropy};
use meridian_input::file::read_secret_bytes;
use meridian_input::limits::KEY_FILE;
use meridian_scenario::import::DEFAULT_MATERIAL_LEN;
use zeroize::Zeroizing;

use crate::advice::advice;

/// Where material comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MaterialSource {
    /// Drawn for this one import.
    Random,
    /// Raw bytes in a file.
    File(PathBuf),
}

/// Secret bytes, wiped on drop; in wrapped form only do they leave the process.
pub struct MaterialBytes(Zeroizing<Vec<u8>>);

impl MaterialSource {
    /// Reads or draws `len` bytes.
    ///
    /// # Errors
    /// If the file cannot be read or does not hold exactly that many.
    pub fn take(&self, len: usize) -> anyhow::Result<MaterialBytes> {
        match self {
            Self::Random => Ok(MaterialBytes::random(len)),
            Self::File(path) => MaterialBytes::read(path, &[len]),
        }
    }

    /// The same for a key that may have the material already. In China, that can be 32 bytes from a
    /// seed file or an earlier release, which only the cluster can tell.
    pub fn take_for_existing_key(&self, len: usize) -> anyhow::Result<MaterialBytes> {
        match self {
            Self::Random => self.take(len),
            Self::File(path) => MaterialBytes::read(path, &[len, DEFAULT_MATERIAL_LEN]),
        }
    }
}

impl std::str::FromStr for MaterialSource {
    type Err = std::convert::Infallible;

    /// `random`, or the path of a file.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(match text {
            "random" => Self::Random,
            path => Self::File(path.into()),
        })
    }
}

impl MaterialBytes {
    /// Draws material.
    pub fn random(len: usize) -> Self {
        let mut bytes = Zeroizing::new(vec![0; len]);
        OsEntropy.fill(&mut bytes);
        Self(bytes)
    }

    /// An error names the first of the accepted lengths.
    fn read(path: &Path, lengths: &[usize]) -> anyhow::Result<Self> {
        let bytes = read_secret_bytes(path, KEY_FILE).context("cannot read the key material")?;
        if lengths.contains(&bytes.len()) {
            return Ok(Self(bytes));
        }
        let len = lengths[0];
        Err(advice(
            format!(
                "{} holds {} bytes, but symmetric key material must be exactly {len} raw bytes",
                path.display(),
                bytes.len()
            ),
            looks_like(&bytes, len),
        ))
    }

    /// The bytes, for wrapping.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Keeps the material in a new file that only its owner can read.
    ///
    /// # Errors
    /// If the file exists or cannot be written.
    pub fn save(&self, path: &Path) -> anyhow::Result<()> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        let mut file = options
            .open(path)
            .with_context(|| format!("creating {} for the key material", path.display()))?;
        file.write_all(&self.0)
            .and_then(|()| file.sync_all())
            .with_context(|| format!("writing the key material to {}", path.display()))
    }
}

/// What to do with a file of the wrong length.
fn looks_like(bytes: &[u8], len: usize) -> String {
    let text = || bytes.iter().filter(|it| !it.is_ascii_whitespace());
    let is_base64 = |it: &u8| it.is_ascii_alphanumeric() || b"+/=".contains(it);
    let after_material = bytes.get(len..).unwrap_or_default();
    if text().count() == 2 * len && text().all(u8::is_ascii_hexdigit) {
        "this looks like hex text: decode it with `xxd -r -p FILE > RAW`".into()
    } else if bytes.starts_with(b"00000000: ") {
        "this looks like a hex dump: decode it with `xxd -r FILE > RAW`".into()
    } else if text().count() == len.div_ceil(3) * 4 && text().all(is_base64) {
        "this looks like base64 text: decode it with `base64 -d FILE > RAW`".into()
    } else if matches!(after_material, b"\n" | b"\r\n") {
        format!("a line break follows the {len} bytes: remove it with `head -c {len} FILE > RAW`")
    } else if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xef\xbb\xbf") {
        "this was saved as text, as PowerShell's `>` does: write the raw bytes to the file".into()
    } else {
        format!("generate key material with `openssl rand -out FILE {len}`")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::advice::Advice;

    fn refusal(content: &[u8]) -> String {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), content).unwrap();
        let Err(error) = MaterialBytes::read(file.path(), &[32]) else {
            panic!("{} bytes were accepted", content.len())
        };
        let hint = &error.downcast_ref::<Advice>().unwrap().hint;
        format!("{error} | {hint}")
    }

    #[test]
    fn material_is_32_raw_bytes() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), [7; 32]).unwrap();
        assert_eq!(
            MaterialBytes::read(file.path(), &[32]).unwrap().as_bytes(),
            [7; 32]
        );
        assert!(refusal(&[]).contains("holds 0 bytes"));
        assert!(refusal(&[7; 33]).contains("holds 33 bytes"));
        assert!(refusal(&[7; 5_000]).contains("holds 5000 bytes"));
    }

    #[test]
    fn text_in_place_of_bytes_is_recognized() {
        assert!(refusal("ab".repeat(32).as_bytes()).contains("xxd"));
        assert!(refusal("ab".repeat(32).to_uppercase().as_bytes()).contains("xxd"));
        assert!(refusal(format!("{}=\n", "A".repeat(43)).as_bytes()).contains("base64 -d"));
        let wrapped = format!("{}\r\nabab\r\n", "ab".repeat(30));
        assert!(refusal(wrapped.as_bytes()).contains("xxd -r -p"));
        assert!(refusal("ab ".repeat(32).as_bytes()).contains("xxd -r -p"));
        assert!(refusal(b"00000000: abab abab").contains("xxd -r FILE"));
        assert!(refusal(&[&[7; 32][..], b"\n"].concat()).contains("head -c 32"));
        assert!(refusal(b"\xff\xfea\0b\0").contains("saved as text"));
        assert!(refusal(b"secret").contains("openssl rand"));
    }

    #[test]
    fn saved_material_reads_back_and_is_never_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("material");
        let drawn = MaterialBytes::random(32);
        drawn.save(&path).unwrap();
        assert_eq!(
            MaterialBytes::read(&path, &[32]).unwrap().as_bytes(),
            drawn.as_bytes()
        );
        assert!(MaterialBytes::random(32).save(&path).is_err());
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = std::fs::metadata(&path).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }
    }
}
