//! Old `meridian chaos` commands, rewritten before the command line is parsed.

use std::ffi::OsString;

/// Commands that have another name now.
const RENAMED: [(&str, &str); 9] = [
    ("duplicate", "repeat"),
    ("reorder", "delay"),
    ("hold", "pause"),
    ("flap", "cut"),
    ("isolate", "cut"),
    ("skew", "skew-clock"),
    ("freeze", "stop-clock"),
    ("lose-answer", "lose"),
    ("slow", "delay"),
];

/// Commands whose last positional argument is a flag now: how many they had, and the flag.
const NOW_A_FLAG: [(&str, usize, &str); 4] = [
    ("lose", 3, "--probability"),
    ("duplicate", 3, "--probability"),
    ("flap", 3, "--period"),
    ("expire-material", 2, "--key"),
];

/// The long flags of `chaos` that take no value.
const SWITCHES: [&str; 6] = [
    "--",
    "--one-way",
    "--writes",
    "--print",
    "--help",
    "--version",
];

/// The first argument of the old `stretch`. It comes after the region now.
const PHASES: [&str; 3] = ["creating", "updating", "prepare"];

/// Rewrites a program's arguments, its own name first. Current commands stay as they are.
pub fn upgrade(arguments: Vec<OsString>) -> Vec<OsString> {
    let text = |argument: &OsString| argument.to_str().map(str::to_owned);
    match arguments.iter().map(text).collect::<Option<Vec<_>>>() {
        Some(words) if words.get(1).is_some_and(|it| it == "chaos") => {
            upgrade_chaos(words).into_iter().map(Into::into).collect()
        }
        _ => arguments,
    }
}

fn upgrade_chaos(mut words: Vec<String>) -> Vec<String> {
    let positions = positional(&words);
    // The program and `chaos` are the first two.
    let [_, _, command, arguments @ ..] = &positions[..] else {
        return words;
    };
    let name = words[*command].clone();
    if let Some((_, current)) = RENAMED.iter().find(|(old, _)| *old == name) {
        words[*command] = (*current).to_owned();
    }
    let mut flags = Vec::new();
    match (name.as_str(), arguments) {
        ("reorder", _) => flags.push("--distribution=even".to_owned()),
        ("stretch", [phase, region]) if PHASES.contains(&words[*phase].as_str()) => {
            words.swap(*phase, *region);
        }
        ("stale", _) => {
            for word in &mut words {
                if word == "--property" || word.starts_with("--property=") {
                    *word = word.replacen("property", "part", 1);
                }
            }
        }
        (_, [.., last]) => {
            let is_it = |(old, count, _): &&_| *old == name && *count == arguments.len();
            if let Some((_, _, flag)) = NOW_A_FLAG.iter().find(is_it) {
                flags.push(format!("{flag}={}", words.remove(*last)));
            }
        }
        (_, []) => {}
    }
    let after_command = command + 1;
    words.splice(after_command..after_command, flags);
    words
}

/// The positions of the words that are neither a long flag nor its value.
fn positional(words: &[String]) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut words = words.iter().enumerate();
    while let Some((position, word)) = words.next() {
        if !word.starts_with("--") {
            positions.push(position);
        } else if !word.contains('=') && !SWITCHES.contains(&word.as_str()) {
            words.next();
        }
    }
    positions
}

#[cfg(test)]
mod tests {
    use super::*;

    fn upgraded(line: &str) -> String {
        let words = format!("meridian {line}");
        let words = upgrade(words.split(' ').map(Into::into).collect());
        words[1..].join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn flags_may_stand_anywhere_in_an_old_command() {
        assert_eq!(
            upgraded("chaos --endpoint hold flap --for 3s a --one-way b 1s --output=json"),
            "chaos --endpoint hold cut --period=1s --for 3s a --one-way b --output=json"
        );
        assert_eq!(upgraded("chaos skew a/1 -9s"), "chaos skew-clock a/1 -9s");
    }

    #[test]
    fn current_commands_stay_as_they_are() {
        for line in [
            "chaos",
            "chaos lose a b --probability 0.5",
            "chaos lose a",
            "chaos stretch a creating",
            "chaos expire-material a --key k",
            "chaos heal hold",
            "key show hold",
        ] {
            assert_eq!(upgraded(line), line);
        }
    }
}
