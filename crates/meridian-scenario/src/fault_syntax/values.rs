//! The values in a fault command, as the JSON of their fields.

use meridian_input::{ValueError, duration, number};
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind};
use serde_json::Value;

pub fn kebab(name: &str) -> String {
    name.replace('_', "-")
}

pub(super) fn parse(field: &FieldDescriptor, text: &str) -> Result<Value, ValueError> {
    match field.kind() {
        kind if field.name().ends_with("_ms") => milliseconds(text, kind == Kind::Sint64),
        Kind::Enum(it) => variant(&it, text),
        Kind::String => Ok(text.into()),
        Kind::Double => number::probability(text).map(Value::from),
        Kind::Uint32 => number::whole(text, 0..=u32::MAX).map(Value::from),
        _ => number::whole(text, 0..=u64::MAX).map(Value::from),
    }
}

fn milliseconds(text: &str, is_signed: bool) -> Result<Value, ValueError> {
    let (sign, length) = match text.strip_prefix('-') {
        Some(length) if is_signed => (-1, length),
        _ => (1, text),
    };
    let length = i64::try_from(duration::parse(length)?.as_millis());
    Ok((sign * length.expect("a duration is at most 100 years")).into())
}

fn variant(all: &EnumDescriptor, text: &str) -> Result<Value, ValueError> {
    let name = text.to_uppercase().replace('-', "_");
    if all.get_value_by_name(&name).is_some() {
        return Ok(name.into());
    }
    let names = all.values().filter(|it| it.name() != "UNSPECIFIED");
    let names: Vec<String> = names.map(|it| kebab(&it.name().to_lowercase())).collect();
    Err(ValueError::new(
        text,
        format!("is not one of {}", names.join(", ")),
    ))
}

#[cfg(test)]
mod tests {
    use crate::fault_syntax::ShortFault;

    #[test]
    fn a_wrong_value_is_named_with_what_is_accepted() {
        for (fault, words) in [
            ("cut a b --for 1M", ["--for", "30d"]),
            ("cut a b --period 500us", ["--period", "1ms"]),
            ("delay a b 20ms --max=-1s", ["--max", "such as"]),
            ("lose a --probability 7", ["--probability", "from 0 to 1"]),
            ("lose a --first 1.5", ["--first", "whole number"]),
            ("stretch a soon", ["PHASE", "creating"]),
        ] {
            let error = ShortFault::parse(fault).unwrap_err();
            assert!(words.iter().all(|it| error.contains(it)), "{error}");
        }
    }

    #[test]
    fn ordinary_forms_are_accepted() {
        for fault in [
            "lose a --probability .2",
            "lose a --probability 20% --every 1_000",
            "delay a b 1s 500ms --period 2 min at 1m 30s for 1h 5m",
            // Here the second duration is an argument of its own.
            "delay a b --max 1s 20ms",
        ] {
            assert!(ShortFault::parse(fault).is_ok(), "{fault}");
        }
    }
}
