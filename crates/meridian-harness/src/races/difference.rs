//! Says in a few words how two answers differ.

use std::collections::BTreeSet;

use meridian_kms::{Answer, shortened};
use serde_json::Value;

const SHOWN_MEMBERS_MAX: usize = 4;
const VALUE_BYTES_MAX: usize = 64;
/// How much of a long text is shown, and how much of that comes before the first difference.
const EXCERPT_CHARS: usize = 48;
const CONTEXT_CHARS: usize = 16;

pub(super) struct Difference {
    pub fresh: String,
    pub stale: String,
    /// The stale answer without what differs between runs, such as IDs and dates.
    pub kind: BTreeSet<String>,
}

/// A member of a response that has two values.
struct Member<'a> {
    name: &'a str,
    fresh: &'a Value,
    stale: &'a Value,
}

pub(super) fn between(fresh: &Answer, stale: &Answer) -> Difference {
    let (Answer::Data(fresh), Answer::Data(stale)) = (fresh, stale) else {
        let [fresh, stale] =
            [fresh, stale].map(|it| it.error_code().unwrap_or("success").to_owned());
        return Difference {
            kind: [stale.clone()].into(),
            fresh,
            stale,
        };
    };
    let [fresh, stale]: [Value; 2] =
        [fresh, stale].map(|it| serde_json::from_str(it).unwrap_or_default());
    let mut members = Vec::new();
    Member {
        name: "",
        fresh: &fresh,
        stale: &stale,
    }
    .collect_differences(&mut members);
    let shown = members.iter().take(SHOWN_MEMBERS_MAX);
    let (fresh, stale): (Vec<_>, Vec<_>) = shown
        .map(|it| (it.words(it.fresh), it.words(it.stale)))
        .unzip();
    Difference {
        fresh: fresh.join(", "),
        stale: stale.join(", "),
        kind: members.iter().map(Member::kind).collect(),
    }
}

impl<'a> Member<'a> {
    fn collect_differences(self, found: &mut Vec<Member<'a>>) {
        match (self.fresh, self.stale) {
            (fresh, stale) if fresh == stale => {}
            (Value::Object(fresh), Value::Object(stale)) => {
                for name in fresh.keys().chain(stale.keys()).collect::<BTreeSet<_>>() {
                    let (fresh, stale) = (&self.fresh[name], &self.stale[name]);
                    Member { name, fresh, stale }.collect_differences(found);
                }
            }
            (Value::Array(fresh), Value::Array(stale)) if fresh.len() == stale.len() => {
                for (fresh, stale) in fresh.iter().zip(stale) {
                    Member {
                        fresh,
                        stale,
                        ..self
                    }
                    .collect_differences(found);
                }
            }
            _ => found.push(self),
        }
    }

    /// Such as `KeyState=Disabled` or `0 Aliases`.
    fn words(&self, value: &Value) -> String {
        let mut name = self.name.to_owned();
        if let Some(first_letter) = name.get_mut(..1) {
            first_letter.make_ascii_uppercase();
        }
        match value {
            Value::Null => format!("no {name}"),
            Value::Array(items) => format!("{} {name}", items.len()),
            Value::String(text) if is_enum_value(text) => format!("{name}={text}"),
            Value::String(text) => format!("{name}={}", Value::from(self.excerpt(text))),
            other => format!("{name}={}", shortened(other.to_string(), VALUE_BYTES_MAX)),
        }
    }

    /// Long texts, such as two policies, often have the same start and end.
    fn excerpt(&self, text: &str) -> String {
        let length = text.chars().count();
        if length <= EXCERPT_CHARS {
            return text.to_owned();
        }
        let [fresh, stale] = [self.fresh, self.stale].map(|it| it.as_str().unwrap_or_default());
        let pairs = fresh.chars().zip(stale.chars());
        let common = pairs.take_while(|(one, other)| one == other).count();
        let start = common.saturating_sub(CONTEXT_CHARS);
        let mut excerpt: String = text.chars().skip(start).take(EXCERPT_CHARS).collect();
        if start > 0 {
            excerpt.insert_str(0, "[...] ");
        }
        if start + EXCERPT_CHARS < length {
            excerpt.push_str(" [...]");
        }
        excerpt
    }

    fn kind(&self) -> String {
        let length = |it: &Value| it.as_array().map_or(0, Vec::len);
        match self.stale {
            Value::Array(items) if items.is_empty() => self.words(self.stale),
            _ if length(self.stale) < length(self.fresh) => format!("fewer {}", self.name),
            Value::Null | Value::Bool(_) => self.words(self.stale),
            Value::String(text) if is_enum_value(text) => self.words(self.stale),
            _ => format!("other {}", self.name),
        }
    }
}

fn is_enum_value(text: &str) -> bool {
    (1..=VALUE_BYTES_MAX).contains(&text.len())
        && text
            .bytes()
            .all(|it| it.is_ascii_alphabetic() || it == b'_')
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn of(fresh: Value, stale: Value) -> Difference {
        between(
            &Answer::Data(fresh.to_string()),
            &Answer::Data(stale.to_string()),
        )
    }

    #[test]
    fn only_the_members_that_differ_are_named() {
        let difference = of(
            json!({"key": {"id": "1", "keyState": "Enabled"}, "tags": [1, 2], "validTo": 5}),
            json!({"key": {"id": "1", "keyState": "Disabled"}, "tags": []}),
        );
        assert_eq!(difference.fresh, "KeyState=Enabled, 2 Tags, ValidTo=5");
        assert_eq!(difference.stale, "KeyState=Disabled, 0 Tags, no ValidTo");
    }

    #[test]
    fn the_kind_tells_states_apart_but_not_ids() {
        let kind = |stale: &str| of(json!({"it": "Enabled"}), json!({"it": stale})).kind;
        assert_ne!(kind("Disabled"), kind("PendingImport"));
        assert_eq!(kind("6d0341c2"), kind("dd2bb91d"));
    }
}
