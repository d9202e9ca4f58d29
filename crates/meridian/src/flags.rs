//! Value parsers for flags: those of `meridian-input` in the shapes that clap takes.

use std::ffi::OsStr;
use std::fmt::Display;
use std::ops::RangeInclusive;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};
use meridian_input::{list, number};

/// A whole number in a range.
pub fn whole<T>(range: RangeInclusive<T>) -> impl TypedValueParser<Value = T>
where
    T: TryFrom<i128> + PartialOrd + Display + Clone + Send + Sync + 'static,
{
    move |text: &str| number::whole(text, range.clone())
}

/// Parses each item of a flag with a `value_delimiter`, without the spaces around it.
#[derive(Clone)]
pub struct Item<P>(pub P);

impl<P: TypedValueParser> TypedValueParser for Item<P> {
    type Value = P::Value;

    fn parse_ref(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
    ) -> Result<P::Value, clap::Error> {
        let item = value.to_str().and_then(|it| list::items(it).next());
        self.0
            .parse_ref(command, arg, item.map_or(value, OsStr::new))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        self.0.possible_values()
    }
}

#[cfg(test)]
mod tests {
    use std::any::TypeId;
    use std::time::{Duration, SystemTime};

    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Cli;

    const ODD: &str = "| |-|-1|0|.|.2|1e999|NaN|inf|1,5|18446744073709551615|18446744073709551616|\
        0-18446744073709551615|500000000000y|18446744073709551615s 1s|1ns|-9223372036854775808ms|\
        0000-00-00|9999-12-31T23:59:60-23:59|2030-01-3é|é|\u{a0}|\u{1b}[2J|=|/|a/0|Decrypt#0";

    /// Every argument that takes a value, with its command.
    fn arguments(command: &Command) -> Vec<(String, Arg)> {
        let own = command
            .get_arguments()
            .filter(|it| it.get_action().takes_values());
        let own = own.map(|it| (command.get_name().to_owned(), it.clone()));
        own.chain(command.get_subcommands().flat_map(arguments))
            .collect()
    }

    fn accepts(arg: &Arg, text: &str) -> bool {
        let alone = Arg::new("it")
            .long("it")
            .value_parser(arg.get_value_parser().clone());
        let command = Command::new("m").arg(alone.value_delimiter(arg.get_value_delimiter()));
        command
            .try_get_matches_from(["m", &format!("--it={text}")])
            .is_ok()
    }

    #[test]
    fn no_value_makes_a_parser_panic() {
        for (_, arg) in arguments(&Cli::command()) {
            for text in ODD.split('|') {
                accepts(&arg, text);
            }
        }
        // The values of faults are parsed after clap has finished.
        for text in ODD.split('|') {
            for fault in [
                "delay a b X",
                "skew-clock a X",
                "bandwidth a b X",
                "cut a at X",
                "cut a for X",
                "lose a --probability X",
                "lose a --every X",
            ] {
                let _ = meridian_harness::FaultStep::parse(&fault.replace('X', text));
            }
        }
    }

    #[test]
    fn every_flag_of_a_type_takes_the_same_forms() {
        let whole = [
            TypeId::of::<u8>(),
            TypeId::of::<i32>(),
            TypeId::of::<u64>(),
            TypeId::of::<usize>(),
        ];
        let forms: [(&[TypeId], &[&str], &[&str]); 4] = [
            (
                &[TypeId::of::<Duration>()],
                &["1m 30s", "1.5 min", "100y"],
                &["90", "1M", "500us", "101y"],
            ),
            (
                &[TypeId::of::<SystemTime>()],
                &["2030-01-31", "2030-01-31T13:00:00+01:00"],
                &["2030-02-30"],
            ),
            (
                &[TypeId::of::<f64>()],
                &[".2", "1_000"],
                &["NaN", "inf", "0,2"],
            ),
            (&whole, &["7", " 0_7 "], &["-1", "7.5", "1,000"]),
        ];
        // `node` and `snapshot restore` take settings of the configuration file, checked with it.
        let mut all = arguments(&Cli::command());
        all.retain(|(command, _)| command != "node" && command != "restore");
        for (types, accepted, refused) in forms {
            let is_of_type = |arg: &Arg| {
                types
                    .iter()
                    .any(|it| arg.get_value_parser().type_id() == *it)
            };
            let of_type: Vec<_> = all.iter().filter(|(_, arg)| is_of_type(arg)).collect();
            assert!(!of_type.is_empty(), "{accepted:?}");
            for (command, arg) in of_type {
                for text in accepted.iter().chain(refused) {
                    let expected = accepted.contains(text);
                    assert_eq!(
                        accepts(arg, text),
                        expected,
                        "{command} {} {text}",
                        arg.get_id()
                    );
                }
            }
        }
    }

    #[test]
    fn every_list_may_have_spaces_after_its_commas() {
        let mut lists = arguments(&Cli::command());
        lists.retain(|(_, arg)| arg.get_value_delimiter().is_some());
        assert!(!lists.is_empty());
        for (command, arg) in lists {
            let items = ["eu-west-1", "instant", "regions-down"];
            let item = items.into_iter().find(|it| accepts(&arg, it)).unwrap();
            let alone = Arg::new("it")
                .value_delimiter(',')
                .value_parser(arg.get_value_parser().clone());
            let matches = Command::new("m")
                .arg(alone)
                .try_get_matches_from(["m", &format!("{item}, {item}")]);
            let matches =
                matches.unwrap_or_else(|error| panic!("{command} {}: {error}", arg.get_id()));
            if let Ok(Some(texts)) = matches.try_get_many::<String>("it") {
                assert!(texts.eq([item, item]), "{command} {}", arg.get_id());
            }
        }
    }
}
