//! How a command ends when it could not do its work: words, advice, exit code.

use std::fmt;
use std::process::ExitCode;

use meridian_client::CallFailed;
pub use meridian_harness::{Advice, Interrupted, advice};
use serde_json::json;

use crate::args::OutputFormat;
use crate::console::{Console, bad, bold, error_document};

/// Everything has been said; the process ends with this code.
#[derive(Debug)]
pub struct EndWith(pub u8);

impl fmt::Display for EndWith {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "exit code {}", self.0)
    }
}

impl std::error::Error for EndWith {}

/// Nothing was found out, because something could not run; exit code 2.
#[derive(Debug)]
pub struct CouldNotRun;

impl fmt::Display for CouldNotRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the test could not run")
    }
}

/// An error with a better hint than its own, and with more fields for its JSON form.
#[derive(Debug)]
pub struct Explained {
    pub error: anyhow::Error,
    pub hint: String,
    pub fields: Vec<(&'static str, serde_json::Value)>,
}

impl fmt::Display for Explained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#}", self.error)
    }
}

impl std::error::Error for Explained {}

/// What to do about the failure: the first advice that anything in the chain has.
pub fn hint(error: &anyhow::Error) -> Option<String> {
    if let Some(explained) = error.downcast_ref::<Explained>() {
        return Some(explained.hint.clone());
    }
    error.chain().find_map(|cause| {
        let call = cause
            .downcast_ref::<CallFailed>()
            .and_then(CallFailed::hint);
        let advice = cause
            .downcast_ref::<Advice>()
            .map(|advice| advice.hint.clone());
        call.map(str::to_owned).or(advice)
    })
}

/// Prints the failure to standard error and gives the exit code that goes with it.
pub fn report(error: &anyhow::Error, format: OutputFormat) -> ExitCode {
    if let Some(EndWith(code)) = error.downcast_ref() {
        return ExitCode::from(*code);
    }
    // An interruption is no reason why a test could not run.
    let interrupted = error.is::<Interrupted>().then(|| Interrupted.into());
    let error = interrupted.as_ref().unwrap_or(error);
    match format {
        OutputFormat::Json => error_document(&document(error)),
        OutputFormat::Table => print(error),
    }
    if error.downcast_ref::<Interrupted>().is_some() {
        return ExitCode::from(Interrupted::EXIT_CODE);
    }
    match error.downcast_ref::<CouldNotRun>() {
        Some(CouldNotRun) => ExitCode::from(2),
        None => ExitCode::FAILURE,
    }
}

/// Prints the failure and its hint to standard error.
pub fn print(error: &anyhow::Error) {
    let console = Console::beside_a_program();
    console.say(format!("{} {error:#}", bad("error:")));
    if let Some(hint) = hint(error) {
        console.say(format!("{}  {hint}", bold("hint:")));
    }
}

/// The failure as a program reads it.
pub fn document(error: &anyhow::Error) -> serde_json::Value {
    if let Some(explained) = error.downcast_ref::<Explained>() {
        let mut document = document(&explained.error);
        document["error"]["hint"] = json!(explained.hint);
        for (name, value) in &explained.fields {
            document["error"][name] = value.clone();
        }
        return document;
    }
    let call = error
        .chain()
        .find_map(|cause| cause.downcast_ref::<CallFailed>());
    json!({"error": {
        "text": format!("{error:#}"),
        "hint": hint(error),
        "operation": call.map(|call| call.operation),
        "region": call.map(|call| &call.region),
        "code": call.and_then(|call| call.code.as_ref()),
        "message": call.map(|call| &call.message),
        "definite": call.map(|call| call.definite),
    }})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_is_found_below_other_words() {
        let error = advice("no such key", "make one").context("while looking");
        assert_eq!(hint(&error).as_deref(), Some("make one"));
        assert_eq!(
            document(&error)["error"]["text"],
            "while looking: no such key"
        );
    }
}
