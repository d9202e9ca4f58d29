//! Parses the arguments of `meridian up` without the definitions of all other commands.
//!
//! Those include a subcommand for each fault, which is built from the decoded schema. That would
//! take a third of the time in which a cluster starts, and 3 MB for as long as it runs.

use std::ffi::OsString;

use clap::{Args as _, Command, FromArgMatches as _};

use crate::commands::up::UpArgs;

/// `None` for another command, a usage error or a request for help, which need the full parser.
pub fn parse_up(arguments: &[OsString]) -> Option<UpArgs> {
    let from_command = arguments.get(1..)?;
    if from_command.first()? != "up" {
        return None;
    }
    let matches = UpArgs::augment_args(Command::new("up")).try_get_matches_from(from_command);
    UpArgs::from_arg_matches(&matches.ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Option<UpArgs> {
        parse_up(&line.split(' ').map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn only_valid_arguments_of_up_are_parsed() {
        let args = parse("meridian up --ephemeral --nodes-per-region 5").unwrap();
        assert!(args.ephemeral);
        assert_eq!(args.cluster.nodes_per_region, Some(5));
        for line in [
            "meridian",
            "meridian down",
            "meridian up --help",
            "meridian up --version",
            "meridian up --nodes-per-region 0",
        ] {
            assert!(parse(line).is_none(), "{line}");
        }
    }
}
