//! Writes command lines so that a POSIX shell reads back the same words.

use std::ffi::{OsStr, OsString};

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
            self.0 += &format!(" {flag}{separator}{}", shell_word(value));
        }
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
    let words = command.iter().map(|word| shell_word(word));
    words.collect::<Vec<_>>().join(" ")
}

/// Quotes a word unless it needs no quotes in any shell.
pub fn shell_word(word: &OsStr) -> String {
    let is_safe = |it: char| it.is_ascii_alphanumeric() || "-_./:,@%+=".contains(it);
    let plain = word.to_str().filter(|it| it.chars().all(is_safe));
    // zsh expands a word that begins with `=`.
    if let Some(plain) = plain.filter(|it| !it.is_empty() && !it.starts_with('=')) {
        return plain.to_owned();
    }
    let mut quoted = String::from("'");
    for chunk in word.as_encoded_bytes().utf8_chunks() {
        quoted += &chunk.valid().replace('\'', r"'\''");
        for byte in chunk.invalid() {
            quoted += &format!(r#"'"$(printf '\{byte:03o}')"'"#);
        }
    }
    quoted + "'"
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;

    #[test]
    fn a_shell_reads_back_the_same_words() {
        let words = [
            "", "a b", "it's", "~", "#", "[x]", "{a,b}", "a\\b", "`x`", "!", "$y\n", "é",
        ];
        let mut words = words.map(OsString::from).to_vec();
        words.push(OsString::from_vec(b"\xff'x".to_vec()));
        let script = format!(r"printf '%s\0' {}", shell_line(&words));
        let printed = std::process::Command::new("sh")
            .args(["-c", &script])
            .output();
        let expected = words
            .iter()
            .map(|it| [it.as_encoded_bytes(), b"\0"].concat());
        assert_eq!(
            printed.unwrap().stdout,
            expected.collect::<Vec<_>>().concat()
        );
    }
}
