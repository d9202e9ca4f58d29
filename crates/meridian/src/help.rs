//! What the help adds to the definitions of the commands: groups, examples and line breaks.

mod examples;
#[cfg(test)]
mod reference;
mod topics;

use std::ffi::OsString;

use clap::error::{ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _, FromArgMatches as _, Parser as _};
use meridian_escape::terminal;
use meridian_scenario::fault_syntax::command::{effects, help_group, kebab};
use meridian_scenario::fault_syntax::synonyms;

use crate::args::OutputFormat;
use crate::cli::Cli;
use crate::console::{Console, bold, rendered};
use crate::failure::advice;
use crate::shell::shell_line;
use crate::wrap::wrapped;

type Group = (&'static str, &'static [&'static str]);

const GROUPS: &[Group] = &[
    (
        "Cluster commands",
        &[
            "up", "down", "status", "env", "logs", "key", "chaos", "clock", "reset", "snapshot",
            "seed",
        ],
    ),
    ("Application testing commands", &["test", "hunt", "run"]),
    ("Scenario commands", &["demo", "replay", "scenario"]),
    ("Self-check commands", &["simulate", "verdict"]),
    (
        "Deployment commands",
        &["node", "member", "secrets", "health"],
    ),
    ("Other commands", &["proto", "completions", "help"]),
];

/// Headings, each with the names of its commands.
type Groups = Vec<(&'static str, Vec<String>)>;

fn owned(groups: &[Group]) -> Groups {
    let names = |names: &[&str]| names.iter().map(|it| (*it).to_owned()).collect();
    groups.iter().map(|it| (it.0, names(it.1))).collect()
}

fn chaos_groups() -> Groups {
    let mut groups = owned(&[("Commands", &["list", "heal", "profile", "add", "help"])]);
    for effect in effects() {
        let (heading, name) = (help_group(&effect), kebab(effect.name()));
        match groups.iter_mut().find(|it| it.0 == heading) {
            Some((_, names)) => names.push(name),
            None => groups.push((heading, vec![name])),
        }
    }
    groups
}

/// Parses the arguments, or prints the help or a usage error and exits.
pub fn parse(arguments: Vec<OsString>) -> Cli {
    if let [_, help, topic] = arguments.as_slice()
        && help == "help"
        && let Some(text) = topic.to_str().and_then(topics::find)
    {
        for line in text.lines() {
            Console::new(OutputFormat::Table).say(line);
        }
        std::process::exit(0);
    }
    let mut command = command();
    let matches = command.try_get_matches_from_mut(&arguments);
    let read = |it| Cli::from_arg_matches(&it).map_err(|error| error.format(&mut command));
    let error = match matches.and_then(read) {
        Ok(cli) => return cli,
        Err(error) => error,
    };
    let Some(error) = correction(&error, &arguments) else {
        exit(error, &arguments)
    };
    crate::failure::print(&error);
    std::process::exit(2)
}

/// Prints the help or a usage error. clap repeats arguments as they are, escape sequences included.
fn exit(mut error: clap::Error, arguments: &[OsString]) -> ! {
    let mut texts = arguments.iter().map(|it| it.to_string_lossy());
    if !error.use_stderr() || texts.all(|it| terminal(&it) == it) {
        error.exit()
    }
    let escaped = error.context().filter_map(|(kind, value)| match value {
        ContextValue::String(text) => Some((kind, ContextValue::String(terminal(text)))),
        _ => None,
    });
    for (kind, value) in escaped.collect::<Vec<_>>() {
        error.insert(kind, value);
    }
    Console::beside_a_program().say(error.to_string().trim_end());
    std::process::exit(error.exit_code())
}

/// An error with the command that the user probably meant, where clap cannot suggest one.
fn correction(error: &clap::Error, arguments: &[OsString]) -> Option<anyhow::Error> {
    if error.kind() == ErrorKind::UnknownArgument {
        return Some(advice(
            "`--` is missing before the command to run",
            format!("meridian {}", shell_line(&with_dashes(arguments)?[1..])),
        ));
    }
    let (name, fault) = synonyms::suggestion(error)?;
    (arguments.get(1)? == "chaos").then(|| {
        advice(
            format!("unknown fault `{name}`"),
            format!("meridian chaos {fault}"),
        )
    })
}

/// The arguments with a `--` before the user's command, if that makes them valid.
fn with_dashes(arguments: &[OsString]) -> Option<Vec<OsString>> {
    let name = arguments.get(1)?.to_str()?;
    if !["test", "hunt", "run"].contains(&name) {
        return None;
    }
    let starts =
        (2..arguments.len()).filter(|&at| !arguments[at].as_encoded_bytes().starts_with(b"-"));
    starts
        .map(|at| [&arguments[..at], &[OsString::from("--")], &arguments[at..]].concat())
        .find(|line| Cli::try_parse_from(line).is_ok())
}

fn command() -> Command {
    let command = decorated(Cli::command(), "meridian");
    grouped(command, &owned(GROUPS))
        .mut_subcommand("chaos", |chaos| grouped(chaos, &chaos_groups()))
}

/// Adds the examples, and wraps the long help.
fn decorated(mut command: Command, path: &str) -> Command {
    if let Some(about) = command.get_long_about().map(ToString::to_string) {
        command = command.long_about(wrapped(&about));
    }
    let examples = examples::of(path);
    if !examples.is_empty() {
        let style = *command.get_styles().get_header();
        let mut text = format!("{style}Examples:{style:#}");
        for (comment, line) in examples {
            text += &format!("\n  # {comment}\n  {line}\n");
        }
        if path == "meridian" {
            let help = rendered(&bold("meridian <COMMAND> --help"));
            text += &format!("\nRun {help} for details.\n");
        }
        command = command.after_help(text);
    }
    let command = command.mut_args(|arg| match arg.get_long_help().map(ToString::to_string) {
        Some(help) => arg.long_help(wrapped(&help)),
        None => arg,
    });
    command.mut_subcommands(|it| {
        let path = format!("{path} {}", it.get_name());
        decorated(it, &path)
    })
}

/// Lists the subcommands under headings, which clap cannot do.
fn grouped(command: Command, groups: &Groups) -> Command {
    let styles = command.get_styles();
    let (header, literal) = (*styles.get_header(), *styles.get_literal());
    let names = groups.iter().flat_map(|(_, names)| names);
    let width = names.map(String::len).max().unwrap_or_default();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in groups {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for name in names {
            let found = command.find_subcommand(name);
            let about = found.and_then(Command::get_about);
            let mut about = about.map_or(
                "Print the help of a command, a replay or a hunt's rule".into(),
                ToString::to_string,
            );
            for alias in found.into_iter().flat_map(Command::get_visible_aliases) {
                about += &format!(" [alias: {alias}]");
            }
            template += &format!("  {literal}{name:width$}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let top = Cli::command();
        let chaos = top.find_subcommand("chaos").unwrap();
        for (command, groups) in [(&top, owned(GROUPS)), (chaos, chaos_groups())] {
            let defined = command.get_subcommands().map(Command::get_name);
            let mut defined: Vec<&str> = defined.chain(["help"]).collect();
            let mut listed: Vec<&str> = groups
                .iter()
                .flat_map(|it| &it.1)
                .map(String::as_str)
                .collect();
            defined.sort_unstable();
            listed.sort_unstable();
            assert_eq!(listed, defined);
        }
        command().debug_assert();
    }

    #[test]
    fn the_dashes_are_suggested_after_the_options() {
        let suggested = |line: &str| {
            let arguments: Vec<OsString> = line.split(' ').map(Into::into).collect();
            with_dashes(&arguments).map(|it| shell_line(&it))
        };
        for (line, corrected) in [
            ("m test pytest -x", "m test -- pytest -x"),
            ("m hunt --jobs 2 go test", "m hunt --jobs 2 -- go test"),
            ("m run npm test -- -u", "m run -- npm test -- -u"),
        ] {
            assert_eq!(suggested(line).as_deref(), Some(corrected));
        }
        assert_eq!(suggested("m test --typo pytest"), None);
        assert_eq!(suggested("m status now"), None);
    }
}
