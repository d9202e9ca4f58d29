//! The environment variables that point an application at a cluster.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::Error;
use crate::process::{meridian, run_json};
use crate::transport::{elements, text};

/// Gives an application a cluster's endpoint, and test credentials in place of the user's.
#[derive(Debug)]
pub struct Environment {
    /// The variables to set.
    pub set: BTreeMap<String, String>,
    /// The variables to remove.
    pub unset: Vec<String>,
    /// Holds the AWS configuration and credentials files that the variables name.
    _files: Option<TempDir>,
}

impl Environment {
    /// Applies it to a child process.
    pub fn apply<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        for name in &self.unset {
            command.env_remove(name);
        }
        command.envs(&self.set)
    }

    /// Runs `meridian env`.
    pub(crate) fn compute(
        endpoint: &str,
        region: &str,
        real_aws: bool,
    ) -> Result<Environment, Error> {
        let files = TempDir::with_prefix("meridian-")
            .map_err(|error| Error::Refused(format!("creating a temporary directory: {error}")))?;
        let mut command = meridian(&["env", "--endpoint", endpoint, "--region", region]);
        let document = run_json(command.arg("--directory").arg(files.path()), &[])?;
        Environment::read(&document, Some(files), real_aws)
    }

    /// Reads what `meridian env` prints.
    pub(crate) fn read(
        document: &Value,
        files: Option<TempDir>,
        real_aws: bool,
    ) -> Result<Environment, Error> {
        let too_old =
            || Error::Refused("the real-AWS option needs a newer `meridian` program".into());
        let document = match real_aws {
            true => document.get("real_aws").ok_or_else(too_old)?,
            false => document,
        };
        let set = document["set"].as_object().into_iter().flatten();
        Ok(Environment {
            set: set.map(|(name, it)| (name.clone(), text(it))).collect(),
            unset: elements(&document["unset"]).map(text).collect(),
            _files: files,
        })
    }
}
