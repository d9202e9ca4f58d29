//! Runs the `meridian` program.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::Error;
use crate::transport::{elements, text};

/// `MERIDIAN_BIN`, or `meridian` in `PATH`, with pipes as standard input and output.
pub(crate) fn meridian(arguments: &[&str]) -> Command {
    let program = std::env::var_os("MERIDIAN_BIN").unwrap_or_else(|| "meridian".into());
    let mut command = Command::new(program);
    command.args(arguments);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

fn cannot_run(command: &Command, error: std::io::Error) -> Error {
    Error::NoProgram(command.get_program().display().to_string(), error)
}

/// Runs a command that prints one JSON document, and returns that.
pub(crate) fn run_json(command: &mut Command, stdin: &[u8]) -> Result<Value, Error> {
    let child = command.stderr(Stdio::piped()).spawn();
    let mut child = child.map_err(|error| cannot_run(command, error))?;
    if let Some(mut pipe) = child.stdin.take() {
        // If it has exited without reading, its own error says why.
        let _ = pipe.write_all(stdin);
    }
    let output = child.wait_with_output();
    let output = output.map_err(|error| cannot_run(command, error))?;
    match serde_json::from_slice(&output.stdout) {
        Ok(document) if output.status.success() => Ok(document),
        _ => Err(Error::Refused(error_text(&output.stderr))),
    }
}

fn error_text(stderr: &[u8]) -> String {
    let document: Value = serde_json::from_slice(stderr).unwrap_or_default();
    let error = &document["error"];
    match (error["text"].as_str(), error["hint"].as_str()) {
        (Some(text), Some(hint)) => format!("{text}; {hint}"),
        (Some(text), None) => text.to_owned(),
        (None, _) => String::from_utf8_lossy(stderr).trim().to_owned(),
    }
}

/// An ephemeral `meridian up`. It exits when this is dropped, or when this process exits.
#[derive(Debug)]
pub(crate) struct ClusterProcess {
    child: Child,
    pub(crate) endpoint: String,
    pub(crate) regions: Vec<String>,
}

impl ClusterProcess {
    /// Starts it, without `regions` in the default ones.
    pub(crate) fn start(regions: &[String], seed_file: Option<&Path>) -> Result<Self, Error> {
        let mut command = meridian(&["up", "--ephemeral", "--attached"]);
        command.args(["--listen=127.0.0.1:0", "--output=json"]);
        if !regions.is_empty() {
            command.args(["--regions", &regions.join(",")]);
        }
        if let Some(file) = seed_file {
            command.arg("--seed-file").arg(file);
        }
        let child = command.spawn();
        let mut process = ClusterProcess {
            child: child.map_err(|error| cannot_run(&command, error))?,
            endpoint: String::new(),
            regions: Vec::new(),
        };
        let stdout = process.child.stdout.as_mut().ok_or(Error::NotReady)?;
        let line = BufReader::new(stdout).lines().next().and_then(Result::ok);
        let ready: Option<Value> = line.and_then(|line| serde_json::from_str(&line).ok());
        let ready = ready.ok_or(Error::NotReady)?;
        process.endpoint = text(&ready["endpoint"]);
        process.regions = match regions {
            [] => elements(&ready["regions"])
                .map(|region| text(&region["name"]))
                .collect(),
            named => named.to_vec(),
        };
        Ok(process)
    }

    pub(crate) fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }
}

impl Drop for ClusterProcess {
    fn drop(&mut self) {
        // `wait` closes its standard input, which makes it exit. There is nobody to report an
        // error to.
        let _ = self.child.wait();
    }
}
