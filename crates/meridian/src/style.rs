//! Bold and coloured text. Until [`rendered`] converts it, a style is a mark in the text, which
//! tells it from an escape sequence in a user's text.

use anstyle::{AnsiColor, Reset, Style};
use meridian_escape::terminal_lines;

// Noncharacters, which Unicode reserves for use inside a program.
const BOLD: char = '\u{fdd0}';
const DIM: char = '\u{fdd1}';
const GOOD: char = '\u{fdd2}';
const BAD: char = '\u{fdd3}';
const PLAIN: char = '\u{fdd4}';

/// The text in bold.
pub fn bold(text: &str) -> String {
    styled(BOLD, text)
}

/// The text, less prominent than its surroundings.
pub fn dim(text: &str) -> String {
    styled(DIM, text)
}

/// The text in the colour of success.
pub fn good(text: &str) -> String {
    styled(GOOD, text)
}

/// The text in the colour of failure.
pub fn bad(text: &str) -> String {
    styled(BAD, text)
}

fn styled(mark: char, text: &str) -> String {
    format!("{mark}{text}{PLAIN}")
}

/// The text for a terminal: its control characters spelled out, and its styles as escape sequences.
pub fn rendered(text: &str) -> String {
    let mut rendered = String::with_capacity(text.len());
    for character in terminal_lines(text).chars() {
        match character {
            BOLD => rendered += &Style::new().bold().to_string(),
            DIM => rendered += &Style::new().dimmed().to_string(),
            GOOD => rendered += &AnsiColor::Green.on_default().to_string(),
            BAD => rendered += &AnsiColor::Red.on_default().bold().to_string(),
            PLAIN => rendered += &Reset.to_string(),
            _ => rendered.push(character),
        }
    }
    rendered
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_styles_reach_the_terminal() {
        assert_eq!(
            rendered(&format!("{}\n\r", bold("\x1b[1m\x1b]0;title\x07"))),
            "\x1b[1m\\u001b[1m\\u001b]0;title\\u0007\x1b[0m\n\\u000d"
        );
    }
}
