//! gRPC's reflection service. That of tonic omits a file's imports, knows no extensions, and ends
//! the stream at the first unknown name.

use std::sync::LazyLock;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryStreamExt as _};
use prost::Message as _;
use prost_reflect::prost_types::FileDescriptorSet;
use prost_reflect::{DescriptorPool, FileDescriptor};
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;
use tonic_reflection::pb::v1::server_reflection_server::ServerReflection;
use tonic_reflection::pb::v1::{
    ErrorResponse, ExtensionNumberResponse, FileDescriptorResponse, ListServiceResponse,
    ServerReflectionRequest, ServerReflectionResponse, ServiceResponse,
};

use super::health_list;

/// Decoding the schema takes milliseconds and megabytes, so the first request does it for all ports.
static SCHEMA: LazyLock<DescriptorPool> = LazyLock::new(|| {
    let is_complete = "each schema is compiled with all its imports";
    // A `FileDescriptorSet` would drop the custom options.
    let mut pool = DescriptorPool::decode(meridian_proto::FILE_DESCRIPTOR_SET).expect(is_complete);
    for encoded in [
        tonic_health::pb::FILE_DESCRIPTOR_SET,
        // With ErrorInfo, a client such as grpcurl can show AWS's error code.
        tonic_types::pb::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET,
        tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
    ] {
        let mut files = FileDescriptorSet::decode(encoded).expect(is_complete);
        files.file.iter_mut().for_each(health_list::add_to_schema);
        pool.add_file_descriptor_set(files).expect(is_complete);
    }
    pool
});

pub(super) struct ReflectionService;

#[tonic::async_trait]
impl ServerReflection for ReflectionService {
    type ServerReflectionInfoStream = BoxStream<'static, Result<ServerReflectionResponse, Status>>;

    async fn server_reflection_info(
        &self,
        requests: Request<Streaming<ServerReflectionRequest>>,
    ) -> Result<Response<Self::ServerReflectionInfoStream>, Status> {
        Ok(Response::new(requests.into_inner().map_ok(respond).boxed()))
    }
}

fn respond(request: ServerReflectionRequest) -> ServerReflectionResponse {
    let error = |code: Code, message: &str| {
        MessageResponse::ErrorResponse(ErrorResponse {
            error_code: code.into(),
            error_message: message.to_owned(),
        })
    };
    let response = match request.message_request.as_ref().map(look_up) {
        Some(Some(found)) => found,
        Some(None) => error(Code::NotFound, "not found in the schema"),
        None => error(Code::InvalidArgument, "the request is empty"),
    };
    ServerReflectionResponse {
        valid_host: request.host.clone(),
        original_request: Some(request),
        message_response: Some(response),
    }
}

fn look_up(request: &MessageRequest) -> Option<MessageResponse> {
    Some(match request {
        MessageRequest::FileByFilename(name) => with_imports(SCHEMA.get_file_by_name(name)?),
        MessageRequest::FileContainingSymbol(name) => {
            with_imports(file_of_definition(name).or_else(|| file_of_member(name))?)
        }
        MessageRequest::FileContainingExtension(it) => {
            let message = SCHEMA.get_message_by_name(&it.containing_type)?;
            with_imports(
                message
                    .get_extension(it.extension_number.try_into().ok()?)?
                    .parent_file(),
            )
        }
        MessageRequest::AllExtensionNumbersOfType(name) => {
            let message = SCHEMA.get_message_by_name(name)?;
            MessageResponse::AllExtensionNumbersResponse(ExtensionNumberResponse {
                base_type_name: name.clone(),
                extension_number: message
                    .extensions()
                    .map(|it| it.number().cast_signed())
                    .collect(),
            })
        }
        MessageRequest::ListServices(_) => {
            let names = SCHEMA.services().map(|it| it.full_name().to_owned());
            MessageResponse::ListServicesResponse(ListServiceResponse {
                service: names.map(|name| ServiceResponse { name }).collect(),
            })
        }
    })
}

fn file_of_definition(name: &str) -> Option<FileDescriptor> {
    let service = SCHEMA.get_service_by_name(name).map(|it| it.parent_file());
    service
        .or_else(|| Some(SCHEMA.get_message_by_name(name)?.parent_file()))
        .or_else(|| Some(SCHEMA.get_enum_by_name(name)?.parent_file()))
        .or_else(|| Some(SCHEMA.get_extension_by_name(name)?.parent_file()))
}

/// For a method, a field, a oneof or a value of an enum.
fn file_of_member(name: &str) -> Option<FileDescriptor> {
    let (parent, member) = name.rsplit_once('.')?;
    let exists = if let Some(service) = SCHEMA.get_service_by_name(parent) {
        service.methods().any(|it| it.name() == member)
    } else if let Some(message) = SCHEMA.get_message_by_name(parent) {
        message.get_field_by_name(member).is_some()
            || message.oneofs().any(|it| it.name() == member)
    } else {
        SCHEMA
            .get_enum_by_name(parent)?
            .get_value_by_name(member)
            .is_some()
    };
    file_of_definition(parent).filter(|_| exists)
}

/// The file, and then all that it imports, directly or not.
fn with_imports(file: FileDescriptor) -> MessageResponse {
    let (mut files, mut pending) = (Vec::new(), vec![file]);
    while let Some(file) = pending.pop() {
        if !files.contains(&file) {
            pending.extend(file.dependencies());
            files.push(file);
        }
    }
    MessageResponse::FileDescriptorResponse(FileDescriptorResponse {
        file_descriptor_proto: files.iter().map(encode).collect(),
    })
}

fn encode(file: &FileDescriptor) -> Vec<u8> {
    if file.extensions().len() == 0 {
        return file.encode_to_vec();
    }
    let mut file = file.file_descriptor_proto().clone();
    // protobuf.js would register an extension under both names, and then reject its number.
    file.extension.iter_mut().for_each(|it| it.json_name = None);
    file.encode_to_vec()
}
