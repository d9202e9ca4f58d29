//! Durations: `250ms`, `1.5s`, `1m 30s`, `2 hours`, `400d`.

use std::time::Duration;

use crate::ValueError;
use crate::limits::{LONGEST_DURATION, SHORTEST_DURATION};

const ACCEPTED: &str = "use a number and a unit, such as 200ms, 5s, 1m 30s, 12h or 400d";

/// Parses a duration. Only `0` needs no unit.
///
/// # Errors
/// If it is no duration, is ambiguous, or is outside the [limits](crate::limits).
pub fn parse(text: &str) -> Result<Duration, ValueError> {
    let refuse = |what: &str| ValueError::new(text, format_args!("{what}; {ACCEPTED}"));
    let too_long = || refuse("is longer than the limit of 100 years");
    let mut rest = text.trim();
    if rest == "0" {
        return Ok(Duration::ZERO);
    }
    let mut total = Duration::ZERO;
    // Part by part, because humantime reads `1 5s` as 15 seconds and can overflow on a sum.
    loop {
        let (number, after) = split(rest, |it| it.is_ascii_digit() || it == '.');
        let (unit, after) = split(after, char::is_alphabetic);
        if number.is_empty() || (unit.is_empty() && !after.is_empty()) {
            return Err(refuse("is not a duration"));
        }
        if unit.is_empty() {
            return Err(refuse("has a number without a unit"));
        }
        if unit == "M" {
            let what = "could mean minutes or months; write minutes as 1m, and a month as 30d";
            return Err(ValueError::new(text, what));
        }
        let part = match humantime::parse_duration(&format!("0{number}{unit}")) {
            Ok(part) => part,
            Err(humantime::DurationError::NumberOverflow) if number.contains('.') => {
                return Err(refuse("has too many digits for its unit"));
            }
            Err(humantime::DurationError::NumberOverflow) => return Err(too_long()),
            Err(humantime::DurationError::UnknownUnit { .. }) => {
                return Err(refuse("has an unknown unit"));
            }
            Err(_) => return Err(refuse("is not a duration")),
        };
        total = total.saturating_add(part);
        rest = after;
        if rest.is_empty() {
            break;
        }
    }
    match total {
        it if it > LONGEST_DURATION => Err(too_long()),
        it if it < SHORTEST_DURATION && !it.is_zero() => {
            Err(refuse("is shorter than the minimum of 1ms"))
        }
        it => Ok(it),
    }
}

/// How many of the leading words are one duration: 2 for `1m 30s at 5s` and for `5 min`.
///
/// It is 1 if they are none, so that [`parse`] can say what is wrong with the first word, and 0
/// only without words.
pub fn word_count<S: AsRef<str>>(words: &[S]) -> usize {
    let word = |index: usize| words.get(index).map_or("", AsRef::as_ref);
    let is_unit = |it: &str| {
        it.chars().all(char::is_alphabetic) && humantime::parse_duration(&format!("1{it}")).is_ok()
    };
    let mut count = 0;
    while word(count).starts_with(|it: char| it.is_ascii_digit() || it == '.') {
        match word(count).ends_with(char::is_alphabetic) {
            true => count += 1,
            false if is_unit(word(count + 1)) => count += 2,
            false => break,
        }
    }
    count.max(1).min(words.len())
}

/// A duration as [`parse`] reads it. Days stay days: `400d`, not a year and a month.
pub fn show(duration: Duration) -> String {
    let days = duration.as_secs() / 86_400;
    let rest = duration - Duration::from_secs(days * 86_400);
    match (days, rest.is_zero()) {
        (0, _) => humantime::format_duration(rest).to_string(),
        (_, true) => format!("{days}d"),
        (_, false) => format!("{days}d {}", humantime::format_duration(rest)),
    }
}

/// The leading characters that match, and the rest without its leading spaces.
fn split(text: &str, matches: impl Fn(char) -> bool) -> (&str, &str) {
    let (head, rest) = text.split_at(text.find(|it| !matches(it)).unwrap_or(text.len()));
    (head, rest.trim_start())
}

/// To a tenth of a second, and from ten seconds on to whole ones.
pub fn show_rounded(duration: Duration) -> String {
    match duration.as_secs() {
        0..10 => format!("{:.1}s", duration.as_secs_f64()),
        _ => show(Duration::from_secs(
            duration
                .saturating_add(Duration::from_millis(500))
                .as_secs(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ordinary_spellings_are_read() {
        for (text, ms) in [
            ("0", 0),
            ("0s", 0),
            (" 250ms ", 250),
            (".5s", 500),
            ("1.5s", 1_500),
            ("1 min", 60_000),
            ("1m30s", 90_000),
            ("1m\u{a0}30s", 90_000),
            ("2 hours 1 second", 7_201_000),
            ("2000µs", 2),
            ("1month", 2_630_016_000),
            ("100y", 3_155_760_000_000),
        ] {
            assert_eq!(parse(text), Ok(Duration::from_millis(ms)), "{text}");
        }
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (text, cause) in [
            ("90", "without a unit"),
            ("1m 30", "without a unit"),
            ("", "is not a duration"),
            ("-3s", "is not a duration"),
            ("PT30S", "is not a duration"),
            ("1 5s", "is not a duration"),
            ("1,5s", "is not a duration"),
            ("3 parsecs", "unknown unit"),
            ("2M", "minutes or months"),
            ("999us", "minimum of 1ms"),
            ("100y 1s", "100 years"),
            ("900000000000y", "100 years"),
            ("18446744073709551615s 1000ms", "100 years"),
            ("5\u{200b}s", "zero-width character (U+200B)"),
        ] {
            let error = parse(text).unwrap_err().to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn a_duration_ends_where_other_words_begin() {
        for (text, count) in [
            ("", 0),
            ("5s", 1),
            ("1m 30s at 5s", 2),
            ("1 min 30 s eu-west-1", 4),
            ("5s 3 times", 1),
            ("soon 5s", 1),
            ("5 at 3s", 1),
        ] {
            let words: Vec<&str> = text.split_whitespace().collect();
            assert_eq!(word_count(&words), count, "{text}");
        }
    }

    proptest! {
        #[test]
        fn what_is_shown_reads_back(ms in 0..=3_155_760_000_000_u64) {
            let duration = Duration::from_millis(ms);
            prop_assert_eq!(parse(&show(duration)), Ok(duration));
        }
    }
}
