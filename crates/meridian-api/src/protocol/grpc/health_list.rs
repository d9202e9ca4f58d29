//! The messages and the schema of `grpc.health.v1.Health/List`, which tonic-health lacks.

use std::collections::BTreeMap;

use prost_reflect::prost_types::field_descriptor_proto::{Label, Type};
use prost_reflect::prost_types::{
    DescriptorProto, FieldDescriptorProto, FileDescriptorProto, MessageOptions,
    MethodDescriptorProto,
};
use tonic_health::pb::HealthCheckResponse;

const PACKAGE: &str = "grpc.health.v1";

#[derive(prost::Message)]
pub(super) struct HealthListResponse {
    #[prost(btree_map = "string, message", tag = "1")]
    pub statuses: BTreeMap<String, HealthCheckResponse>,
}

/// Adds the method if this is the file of the health service.
pub(super) fn add_to_schema(file: &mut FileDescriptorProto) {
    if file.package() != PACKAGE || file.service[0].method.iter().any(|it| it.name() == "List") {
        return;
    }
    let full_name = |name: &str| format!(".{PACKAGE}.{name}");
    let field = |name: &str, number, label: Label, message: Option<&str>| FieldDescriptorProto {
        name: Some(name.to_owned()),
        number: Some(number),
        label: Some(label.into()),
        r#type: Some(message.map_or(Type::String, |_| Type::Message).into()),
        type_name: message.map(full_name),
        ..Default::default()
    };
    let message = |name: &str, field| DescriptorProto {
        name: Some(name.to_owned()),
        field,
        ..Default::default()
    };
    let key = field("key", 1, Label::Optional, None);
    let value = field("value", 2, Label::Optional, Some("HealthCheckResponse"));
    let entry = DescriptorProto {
        options: Some(MessageOptions {
            map_entry: Some(true),
            ..Default::default()
        }),
        ..message("StatusesEntry", vec![key, value])
    };
    let statuses = field(
        "statuses",
        1,
        Label::Repeated,
        Some("HealthListResponse.StatusesEntry"),
    );
    let response = DescriptorProto {
        nested_type: vec![entry],
        ..message("HealthListResponse", vec![statuses])
    };
    file.message_type
        .extend([message("HealthListRequest", Vec::new()), response]);
    file.service[0].method.push(MethodDescriptorProto {
        name: Some("List".to_owned()),
        input_type: Some(full_name("HealthListRequest")),
        output_type: Some(full_name("HealthListResponse")),
        ..Default::default()
    });
}
