//! `meridian completions SHELL`: prints the script that completes commands and flags.

use std::io::{ErrorKind, Write as _};

use clap::{Args, Command};
use clap_complete::Shell;

#[derive(Args)]
pub struct CompletionsArgs {
    /// Shell to print the script for
    shell: Shell,
}

pub fn run(args: &CompletionsArgs, mut program: Command) -> anyhow::Result<()> {
    // The generator panics if it cannot write.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut program, "meridian", &mut script);
    match std::io::stdout().write_all(&script) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}
