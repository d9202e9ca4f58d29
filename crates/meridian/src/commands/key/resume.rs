//! The command that finishes the work if this one stops now.

use std::cell::RefCell;
use std::ffi::{OsStr, OsString};

use crate::shell::shell_line;

/// The arguments of this command, which it edits before each step that must not be repeated. All
/// others stay as the user gave them, such as the endpoint and the account.
pub struct Resume {
    arguments: RefCell<Vec<OsString>>,
    /// A sentence about what the command does besides continuing.
    pub note: RefCell<Option<String>>,
}

impl Resume {
    pub fn new(arguments: impl IntoIterator<Item = OsString>) -> Self {
        let resume = Self {
            arguments: RefCell::new(arguments.into_iter().collect()),
            note: RefCell::default(),
        };
        resume.remove_option("--timeout");
        resume
    }

    pub fn command(&self) -> String {
        format!("meridian {}", shell_line(&self.arguments.borrow()))
    }

    pub fn set_option(&self, flag: &str, value: impl AsRef<OsStr>) {
        self.remove_option(flag);
        let value = value.as_ref();
        self.edit(|words| match value.as_encoded_bytes().starts_with(b"-") {
            true => words.push([OsStr::new(flag), value].join(OsStr::new("="))),
            false => words.extend([flag.into(), value.into()]),
        });
    }

    pub fn remove_option(&self, flag: &str) {
        let with_value = format!("{flag}=");
        self.edit(|words| {
            let mut follows_flag = false;
            words.retain(|word| {
                let is_value = std::mem::replace(&mut follows_flag, word == flag);
                !(is_value
                    || word == flag
                    || word.as_encoded_bytes().starts_with(with_value.as_bytes()))
            });
        });
    }

    pub fn set_switch(&self, flag: &str, is_on: bool) {
        self.edit(|words| {
            words.retain(|word| word != flag);
            words.extend(is_on.then(|| flag.into()));
        });
    }

    /// Edits the words before `--`. There, clap accepts no value that looks like a flag.
    fn edit(&self, edit: impl FnOnce(&mut Vec<OsString>)) {
        let mut words = self.arguments.borrow_mut();
        let end = words
            .iter()
            .position(|it| it == "--")
            .unwrap_or(words.len());
        let positional = words.split_off(end);
        edit(&mut words);
        words.extend(positional);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resume(line: &str) -> Resume {
        Resume::new(line.split(' ').map(Into::into))
    }

    #[test]
    fn the_timeout_is_dropped_in_both_spellings() {
        for timeout in ["--timeout 1s", "--timeout=1s"] {
            let line = format!("key rotate {timeout} k --account 1");
            assert_eq!(resume(&line).command(), "meridian key rotate k --account 1");
        }
    }

    #[test]
    fn options_are_replaced_before_the_double_dash() {
        let resume = resume("key import --random --region a --region=b -- --random");
        resume.set_switch("--random", false);
        resume.set_option("--region", "c");
        resume.set_option("--material", "-a b");
        assert_eq!(
            resume.command(),
            "meridian key import --region c '--material=-a b' -- --random"
        );
    }
}
