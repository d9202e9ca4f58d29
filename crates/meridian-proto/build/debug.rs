//! Writes a Debug that shows the length of bytes and never the bytes: they may
//! be plaintext, wrapped material, or a forwarded call that holds either. Texts
//! that the schema calls sensitive, such as passwords, are not shown either.

use std::fmt::Write;

use prost_reflect::{DescriptorPool, FieldDescriptor, Kind, MessageDescriptor};

use crate::schema::{Schema, pascal_case, snake_case};
use crate::{NODE_PACKAGE, PACKAGE};

/// The messages with a field that must not be shown.
pub fn messages(pool: &DescriptorPool, schema: &Schema) -> Vec<MessageDescriptor> {
    pool.all_messages()
        .filter(|message| [PACKAGE, NODE_PACKAGE].contains(&message.package_name()))
        .filter(|message| !message.is_map_entry())
        .filter(|message| message.fields().any(|field| is_hidden(&field, schema)))
        .collect()
}

/// For the messages of one package.
pub fn generate(messages: &[MessageDescriptor], package: &str, schema: &Schema) -> String {
    let mut code = String::new();
    for message in messages.iter().filter(|it| it.package_name() == package) {
        code.push_str(&message_debug(message, schema));
    }
    code
}

fn message_debug(message: &MessageDescriptor, schema: &Schema) -> String {
    let name = message.name();
    let mut code = String::new();
    let mut fields = String::new();
    for field in message.fields() {
        let real = |oneof: &prost_reflect::OneofDescriptor| !oneof.is_synthetic();
        if field.containing_oneof().filter(real).is_none() {
            let field_name = field.name();
            let value = shown(&field, schema, &format!("&self.{field_name}"));
            write!(fields, ".field({field_name:?}, {value})").expect("a String takes all");
        }
    }
    for oneof in message.oneofs().filter(|oneof| !oneof.is_synthetic()) {
        let oneof_name = oneof.name();
        write!(fields, ".field({oneof_name:?}, &self.{oneof_name})").expect("a String takes all");
        let kind = format!("{}::{}", snake_case(name), pascal_case(oneof_name));
        let variants: String = oneof
            .fields()
            .map(|field| variant(&kind, &field, schema))
            .collect();
        code += &debug_impl(&kind, &format!("match self {{ {variants} }}"));
    }
    code + &debug_impl(name, &format!("f.debug_struct({name:?}){fields}.finish()"))
}

fn variant(kind: &str, field: &FieldDescriptor, schema: &Schema) -> String {
    let name = pascal_case(field.name());
    let value = shown(field, schema, "value");
    format!("{kind}::{name}(value) => f.debug_tuple({name:?}).field({value}).finish(),")
}

fn debug_impl(name: &str, body: &str) -> String {
    format!(
        "impl ::core::fmt::Debug for {name} {{
            fn fmt(&self, f: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {{ {body} }}
        }}\n"
    )
}

fn shown(field: &FieldDescriptor, schema: &Schema, value: &str) -> String {
    match is_hidden(field, schema) {
        true => format!("&crate::redacted::Redacted({value})"),
        false => value.to_owned(),
    }
}

fn is_hidden(field: &FieldDescriptor, schema: &Schema) -> bool {
    let sensitive = || schema.is_sensitive(field.parent_message().name(), field.name());
    let redact = field
        .options()
        .get_field_by_name("debug_redact")
        .and_then(|it| it.as_bool());
    redact == Some(true)
        || field.kind() == Kind::Bytes
        || field.kind() == Kind::String && sensitive()
}
