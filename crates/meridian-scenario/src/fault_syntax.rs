//! The short syntax of a fault, which `meridian chaos`, `--fault` and scenario files share.

pub mod command;
pub mod synonyms;
mod values;

use meridian_input::duration;
use meridian_kms::Operation;
use meridian_proto::v1::Fault;

use crate::nth_call::NthCall;
use crate::span::Span;

/// Such as `cut us-east-1 eu-west-1 at 2s for 10s`, or `DisableKey eu-west-1 at Encrypt#2`.
#[derive(Clone, Debug, PartialEq)]
pub struct ShortFault {
    pub action: ShortAction,
    /// At most one of `at` and `before` is set.
    pub at: Option<Span>,
    pub before: Option<NthCall>,
    pub lasting: Option<Span>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum ShortAction {
    Fault(Box<Fault>),
    /// Another client calls an operation. The words after its name follow.
    Call(Operation, Vec<String>),
}

impl ShortFault {
    /// # Errors
    /// What is wrong with the text.
    pub fn parse(text: &str) -> Result<ShortFault, String> {
        let words: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
        let joined = join_durations(&text.split_whitespace().collect::<Vec<_>>());
        // In `delay a b --max 1s 20ms`, the two durations are not one.
        ShortFault::from_words(&joined)
            .or_else(|error| ShortFault::from_words(&words).map_err(|_| error))
    }

    fn from_words(given: &[String]) -> Result<ShortFault, String> {
        let (mut at, mut before, mut lasting, mut words) = (None, None, None, Vec::new());
        let mut given = given.iter().map(String::as_str);
        while let Some(word) = given.next() {
            let mut next = |what: &str| {
                given
                    .next()
                    .ok_or(format!("{what} is missing after `{word}`"))
            };
            match word {
                "at" => (at, before) = parse_trigger(next("a time or a call")?)?,
                "for" => words.extend(["--for", next("a duration")?]),
                _ => words.push(word),
            }
        }
        let action = match words.first().and_then(|name| Operation::from_name(name)) {
            Some(operation) => ShortAction::Call(
                operation,
                words[1..].iter().map(|it| (*it).to_owned()).collect(),
            ),
            None => {
                let mut fault = command::parse(&words)?;
                lasting = fault
                    .duration_ms
                    .take()
                    .map(|ms| Span::of_ms(ms.try_into().unwrap_or(i64::MAX)));
                ShortAction::Fault(Box::new(fault))
            }
        };
        Ok(ShortFault {
            action,
            at,
            before,
            lasting,
        })
    }
}

/// Makes one word of a duration that has spaces, such as `1m 30s` or `-2 min`.
fn join_durations(mut words: &[&str]) -> Vec<String> {
    let mut joined = Vec::new();
    while let [first, rest @ ..] = words {
        let unsigned = [first.strip_prefix('-').unwrap_or(first)];
        let candidates: Vec<&str> = unsigned
            .into_iter()
            .chain(rest.iter().copied().take(32))
            .collect();
        let (duration, rest) = words.split_at(duration::word_count(&candidates));
        joined.push(duration.join(" "));
        words = rest;
    }
    joined
}

fn parse_trigger(when: &str) -> Result<(Option<Span>, Option<NthCall>), String> {
    if !when.starts_with(|it: char| it.is_ascii_digit() || it == '.') {
        return Ok((None, Some(when.parse()?)));
    }
    let ms = duration::parse(when)?.as_millis().try_into();
    Ok((Some(Span::of_ms(ms.unwrap_or(i64::MAX))), None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_may_have_spaces() {
        let fault = ShortFault::parse("cut a b at 1m 30s for 10s").unwrap();
        assert_eq!(
            [fault.at, fault.lasting],
            [90_000, 10_000].map(|ms| Some(Span::of_ms(ms)))
        );
        let words = ["--first", "3", "for", "2", "min", "-1h", "5m", "a"];
        assert_eq!(
            join_durations(&words),
            ["--first", "3", "for", "2 min", "-1h 5m", "a"]
        );
        let error = |text| ShortFault::parse(text).unwrap_err();
        assert!(error("cut a b at 1M for 10s").contains("30d"));
        assert_eq!(
            error("cut a b at"),
            "a time or a call is missing after `at`"
        );
    }

    #[test]
    fn a_step_means_the_same_in_both_forms() {
        let read = |step: &str| {
            let scenario = crate::read(&format!("{{version: 1, name: a, timeline: [{{{step}}}]}}"));
            scenario
                .map(|it| it.timeline)
                .map_err(|error| format!("{error:?}"))
        };
        let long = read("at: 2s, for: 5s, fault: {region: eu-west-1, cut: {}}").unwrap();
        assert_eq!(read("at: 2s, for: 5s, fault: cut eu-west-1").unwrap(), long);
        assert_eq!(read("fault: cut eu-west-1 at 2s for 5s").unwrap(), long);
        for (step, cause) in [
            ("for: 1s, fault: cut eu-west-1 for 5s", "both"),
            ("at: 1s, fault: cut eu-west-1 at 2s for 5s", "both"),
            ("for: 1s, fault: cut mars-1", "mars-1"),
            ("for: 1s, fault: throttle eu-west-1", "refuse REGION"),
            ("fault: DisableKey eu-west-1", "`call`"),
            ("for: 1s, fault: [cut]", "fault"),
        ] {
            let error = read(step).unwrap_err();
            assert!(error.contains(cause), "{step}: {error}");
        }
    }
}
