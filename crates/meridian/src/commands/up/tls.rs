//! `meridian up --tls`: what it shows to clients that want to be encrypted.

use std::fs::{DirBuilder, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use meridian_input::file::read_secret_text;
use meridian_input::limits::KEY_FILE;
use meridian_node::{TlsFiles, refuse_public};
use meridian_tls::{Authority, ServerTls};
use tempfile::TempDir;

use crate::console::warn;
use crate::trust::trusted_with;

#[derive(Args)]
pub struct TlsArgs {
    /// Also serve HTTPS on the same ports, with generated certificates
    ///
    /// Prints the variables that make clients trust them.
    #[arg(help_heading = "Network")]
    #[arg(long)]
    tls: bool,
    /// Also serve HTTPS, with the certificate chain in this PEM file
    #[arg(help_heading = "Network")]
    #[arg(
        long,
        value_name = "FILE",
        requires = "tls_key",
        conflicts_with = "tls"
    )]
    tls_certificate: Option<PathBuf>,
    /// PEM file with the private key of --tls-certificate
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "FILE", requires = "tls_certificate")]
    tls_key: Option<PathBuf>,
}

/// How a cluster serves clients that want to be encrypted.
pub struct Tls {
    pub server: ServerTls,
    /// The file that clients have to trust, unless the user has an authority of his own.
    pub trusted: Option<PathBuf>,
    /// Where the file is if the cluster keeps nothing.
    _kept: Option<TempDir>,
}

impl TlsArgs {
    /// Makes an authority in the directory of the cluster's data, if there is none yet.
    ///
    /// # Errors
    /// A file cannot be read or written, or is not what it has to be.
    pub fn prepare(self, data_dir: Option<&Path>) -> anyhow::Result<Option<Tls>> {
        if let (Some(certificate_file), Some(key_file)) = (self.tls_certificate, self.tls_key) {
            let files = TlsFiles {
                certificate_file,
                key_file,
            };
            let (server, trusted, _kept) = (files.read()?, None, None);
            return Ok(Some(Tls {
                server,
                trusted,
                _kept,
            }));
        }
        self.tls.then(|| Tls::generate(data_dir)).transpose()
    }
}

impl Tls {
    /// HTTPS that the user has not asked for, so that a failure is only a warning.
    pub fn of_emulator() -> Option<Tls> {
        let tls = Tls::generate(None);
        tls.inspect_err(|error| warn(format!("HTTPS is off: {error:#}")))
            .ok()
    }

    fn generate(data_dir: Option<&Path>) -> anyhow::Result<Tls> {
        let (directory, temporary) = match data_dir {
            Some(data_dir) => (data_dir.join("tls"), None),
            None => {
                let made = tempfile::tempdir().context("creating a directory for certificates")?;
                (made.path().to_owned(), Some(made))
            }
        };
        let authority = authority(&directory.join("authority.pem"))?;
        let trusted = directory.join("trusted.pem");
        let writing = || format!("writing {}", trusted.display());
        std::fs::write(&trusted, trusted_with(&authority)).with_context(writing)?;
        Ok(Tls {
            server: ServerTls::issued_by(authority),
            trusted: Some(std::path::absolute(&trusted)?),
            _kept: temporary,
        })
    }
}

/// The authority in a file that only its owner can read. It is made if it is not there.
///
/// # Errors
/// The file cannot be read or written, or holds something else.
fn authority(file: &Path) -> anyhow::Result<Authority> {
    let reading = || format!("reading the certificate authority {}", file.display());
    match read_secret_text(file, KEY_FILE) {
        Ok(text) => {
            refuse_public(file)?;
            return Authority::from_pem(&text).with_context(reading);
        }
        Err(error) if error.is_not_found() => {}
        Err(error) => return Err(error.into()),
    }
    let authority = Authority::create()?;
    let writing = || format!("writing {}", file.display());
    write(file, &authority).with_context(writing)?;
    Ok(authority)
}

/// Under another name first, so that the file is whole whenever it is there.
fn write(file: &Path, authority: &Authority) -> std::io::Result<()> {
    let new = file.with_extension("new");
    let mut directory = DirBuilder::new();
    directory.recursive(true);
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    {
        std::os::unix::fs::DirBuilderExt::mode(&mut directory, 0o700);
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    }
    if let Some(parent) = file.parent() {
        directory.create(parent)?;
    }
    let mut written = options.open(&new)?;
    written.write_all(authority.to_pem().as_bytes())?;
    written.sync_all()?;
    std::fs::rename(new, file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_authority_is_made_once_and_kept_from_others() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("tls/authority.pem");
        let made = authority(&file).unwrap();
        let found = authority(&file).unwrap();
        assert_eq!(made.certificate(), found.certificate());
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = std::fs::metadata(&file).unwrap().permissions().mode();
            assert_eq!(mode & 0o077, 0, "{mode:o}");
        }
        std::fs::write(&file, "something else").unwrap();
        let error = authority(&file).map(drop).unwrap_err().to_string();
        assert!(error.contains("authority.pem"), "{error}");
    }
}
