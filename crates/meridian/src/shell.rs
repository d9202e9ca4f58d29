//! Writes command lines so that a POSIX shell reads back the same words.

use std::ffi::{OsStr, OsString};
use std::path::Path;

use meridian_escape::shell;

/// A command line that is being built.
pub struct CommandLine(String);

impl CommandLine {
    /// `start` is written as it is.
    pub fn new(start: &str) -> CommandLine {
        CommandLine(start.to_owned())
    }

    /// Adds the flag once for each value.
    pub fn option(&mut self, flag: &str, values: impl IntoIterator<Item = impl AsRef<OsStr>>) {
        for value in values {
            let value = value.as_ref();
            let looks_like_flag = value.as_encoded_bytes().starts_with(b"-");
            let separator = if looks_like_flag { '=' } else { ' ' };
            self.0 += &format!(" {flag}{separator}{}", shell(value));
        }
    }

    pub fn option_with_equals(&mut self, flag: &str, value: &OsStr) {
        self.0 += &format!(" {flag}={}", shell(value));
    }

    pub fn switch(&mut self, flag: &str, is_on: bool) {
        if is_on {
            self.0 += &format!(" {flag}");
        }
    }

    /// The line, with a command after `--` if there is one.
    pub fn finish(self, command: &[OsString]) -> String {
        match command.is_empty() {
            true => self.0,
            false => format!("{} -- {}", self.0, shell_line(command)),
        }
    }
}

pub fn shell_line(command: &[OsString]) -> String {
    command.iter().map(shell).collect::<Vec<_>>().join(" ")
}

/// A path as a positional argument, which must not look like a flag.
pub fn shell_path(path: &Path) -> String {
    match path.as_os_str().as_encoded_bytes().starts_with(b"-") {
        true => shell(Path::new(".").join(path)),
        false => shell(path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_not_taken_for_a_flag() {
        let mut line = CommandLine::new("m");
        line.option("--file", ["-a", "b c"]);
        let line = line.finish(&["`x`".into()]);
        assert_eq!(line, "m --file=-a --file 'b c' -- '`x`'");
        assert_eq!(shell_path(Path::new("-a b")), "'./-a b'");
    }
}
