//! Writes the table of faults: every effect at every place where it can be, as the
//! options of `Fault` say.

use std::fmt::Write;

use prost_reflect::{DescriptorPool, OneofDescriptor};

use crate::PACKAGE;
use crate::schema::{extension, flag, pascal_case, text};

pub fn generate(pool: &DescriptorPool) -> String {
    let fault = pool.get_message_by_name(&format!("{PACKAGE}.Fault"));
    let fault = fault.expect("chaos.proto defines it");
    let oneof = |name: &str| -> OneofDescriptor {
        let found = fault.oneofs().find(|oneof| oneof.name() == name);
        found.expect("a fault has a place and an effect")
    };
    let (at, places_option) = (oneof("at"), extension(pool, "places"));
    let (mut kinds, mut numbers, mut count) = (String::new(), String::new(), 0);
    let mut effects = String::new();
    for effect in oneof("effect").fields() {
        let (options, name) = (effect.options(), effect.name());
        let options = options.get_extension(&places_option);
        let options = options.as_message().expect("places is a message");
        let places = text(options, "at").unwrap_or_else(|| panic!("{name} says where it can be"));
        let (one_by_one, simulated) = (flag(options, "one_by_one"), flag(options, "simulated"));
        for place in places.split(' ') {
            let known = at.fields().any(|field| field.name() == place);
            assert!(known, "{name}: there is no place {place}");
            writeln!(
                kinds,
                "crate::FaultKind {{ name: \"{place} {name}\", place: {place:?}, effect: {name:?}, \
                 one_by_one: {one_by_one}, simulated: {simulated} }},"
            )
            .expect("a String takes all");
            let (place, effect) = (pascal_case(place), pascal_case(name));
            writeln!(
                numbers,
                "(fault::At::{place}(_), fault::Effect::{effect}(_)) => Ok({count}),"
            )
            .expect("a String takes all");
            writeln!(
                effects,
                "{count} => fault::Effect::{effect}(Default::default()),"
            )
            .expect("a String takes all");
            count += 1;
        }
        let effect = pascal_case(name);
        writeln!(numbers, "(_, fault::Effect::{effect}(_)) => Err({name:?}),")
            .expect("a String takes all");
    }
    format!(
        "impl crate::FaultKind {{
            pub const ALL: [crate::FaultKind; {count}] = [{kinds}];

            /// The effect of the kind with this number, with default parameters.
            #[allow(clippy::unit_arg)]
            pub fn default_effect(number: usize) -> Option<fault::Effect> {{
                Some(match number {{ {effects} _ => return None }})
            }}

            /// The number in [`ALL`](Self::ALL) of an effect at a place.
            ///
            /// # Errors
            /// The name of the effect, which cannot be there.
            pub fn number(
                at: &fault::At,
                effect: &fault::Effect,
            ) -> ::core::result::Result<usize, &'static str> {{
                match (at, effect) {{ {numbers} }}
            }}
        }}\n"
    )
}
