//! The one table that turns a [`CallError`] into HTTP and gRPC.

use std::borrow::Cow;
use std::collections::HashMap;

use http::StatusCode;
use meridian_chaos::AuthenticationError;
use meridian_kms::ErrorCode;
pub use meridian_serving::CallError;
use tonic::metadata::MetadataValue;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::error::message_size::grpc_message;

/// The header of every HTTP error that says whether the request certainly had no effect.
pub(crate) const DEFINITE: &str = "x-meridian-definite";

/// The header of an error that only stale data has caused. AWS has nothing like it, so only
/// Meridian's own clients get it.
pub(crate) const STALE: &str = "x-meridian-stale";

/// Marks a response that is not sent: the server closes the connection instead.
#[derive(Clone, Copy)]
pub(crate) struct ResetConnection;

/// The metadata entry with AWS's code, for clients that do not read ErrorInfo.
const ERROR_TYPE: &str = "x-amzn-errortype";

/// The `domain` of the ErrorInfo in every gRPC error.
const ERROR_DOMAIN: &str = "kms.amazonaws.com";

/// The HTTP status: 400, except for faults, which clients retry.
pub fn http_status(error: &CallError) -> StatusCode {
    match error {
        CallError::Kms(error) => match error.code {
            ErrorCode::DependencyTimeoutException
            | ErrorCode::KMSInternalException
            | ErrorCode::KeyUnavailableException => StatusCode::INTERNAL_SERVER_ERROR,
            _ => StatusCode::BAD_REQUEST,
        },
        CallError::Timeout { .. } | CallError::DeadlineExceeded | CallError::Internal(_) => {
            StatusCode::INTERNAL_SERVER_ERROR
        }
        CallError::NoLeader | CallError::Unavailable { .. } | CallError::Reset => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        CallError::Injected { status, .. } => {
            StatusCode::from_u16(*status).unwrap_or(StatusCode::SERVICE_UNAVAILABLE)
        }
    }
}

/// The gRPC code nearest to the AWS code.
fn grpc_code(error: &CallError) -> Code {
    match error {
        CallError::Kms(error) => kms_grpc_code(error.code),
        CallError::NoLeader | CallError::Unavailable { .. } | CallError::Reset => Code::Unavailable,
        CallError::Timeout { .. } | CallError::DeadlineExceeded => Code::DeadlineExceeded,
        CallError::Internal(_) => Code::Internal,
        CallError::Injected { status, code } => match status {
            401 => Code::Unauthenticated,
            403 => Code::PermissionDenied,
            404 => Code::NotFound,
            429 => Code::ResourceExhausted,
            500.. => Code::Unavailable,
            _ if AuthenticationError::find(code).is_some() => Code::Unauthenticated,
            _ => ErrorCode::from_name(code).map_or(Code::InvalidArgument, kms_grpc_code),
        },
    }
}

fn kms_grpc_code(code: ErrorCode) -> Code {
    match code {
        ErrorCode::AccessDeniedException | ErrorCode::NotAuthorizedException => {
            Code::PermissionDenied
        }
        ErrorCode::AlreadyExistsException => Code::AlreadyExists,
        ErrorCode::CloudHsmClusterInUseException
        | ErrorCode::CustomKeyStoreNameInUseException
        | ErrorCode::XksKeyAlreadyInUseException
        | ErrorCode::XksProxyUriEndpointInUseException
        | ErrorCode::XksProxyUriInUseException
        | ErrorCode::XksProxyVpcEndpointServiceInUseException => Code::AlreadyExists,
        ErrorCode::ConflictException => Code::Aborted,
        ErrorCode::DependencyTimeoutException
        | ErrorCode::KMSInternalException
        | ErrorCode::KeyUnavailableException => Code::Unavailable,
        ErrorCode::LimitExceededException | ErrorCode::ThrottlingException => {
            Code::ResourceExhausted
        }
        ErrorCode::CloudHsmClusterNotFoundException
        | ErrorCode::CustomKeyStoreNotFoundException
        | ErrorCode::NotFoundException
        | ErrorCode::XksKeyNotFoundException
        | ErrorCode::XksProxyVpcEndpointServiceNotFoundException => Code::NotFound,
        ErrorCode::CloudHsmClusterInvalidConfigurationException
        | ErrorCode::CloudHsmClusterNotActiveException
        | ErrorCode::CloudHsmClusterNotRelatedException
        | ErrorCode::CustomKeyStoreHasCMKsException
        | ErrorCode::CustomKeyStoreInvalidStateException
        | ErrorCode::DisabledException
        | ErrorCode::DryRunOperationException
        | ErrorCode::ExpiredImportTokenException
        | ErrorCode::InvalidKeyUsageException
        | ErrorCode::KMSInvalidStateException
        | ErrorCode::UnsupportedOperationException
        | ErrorCode::XksKeyInvalidConfigurationException
        | ErrorCode::XksProxyIncorrectAuthenticationCredentialException
        | ErrorCode::XksProxyInvalidConfigurationException
        | ErrorCode::XksProxyInvalidResponseException
        | ErrorCode::XksProxyUriUnreachableException
        | ErrorCode::XksProxyVpcEndpointServiceInvalidConfigurationException => {
            Code::FailedPrecondition
        }
        ErrorCode::IncorrectKeyException
        | ErrorCode::IncorrectKeyMaterialException
        | ErrorCode::IncorrectTrustAnchorException
        | ErrorCode::InvalidAliasNameException
        | ErrorCode::InvalidArnException
        | ErrorCode::InvalidCiphertextException
        | ErrorCode::InvalidGrantIdException
        | ErrorCode::InvalidGrantTokenException
        | ErrorCode::InvalidImportTokenException
        | ErrorCode::InvalidMarkerException
        | ErrorCode::KMSInvalidMacException
        | ErrorCode::KMSInvalidSignatureException
        | ErrorCode::MalformedPolicyDocumentException
        | ErrorCode::TagException
        | ErrorCode::ValidationException => Code::InvalidArgument,
    }
}

/// The gRPC error. Without a text it has its code as the status message.
pub(crate) fn grpc_status(error: &CallError) -> Status {
    let message = error.message().unwrap_or(Cow::Borrowed(error.code()));
    if *error == CallError::DeadlineExceeded {
        // A client's own timer gives no code of AWS either.
        return Status::deadline_exceeded(message);
    }
    status(
        grpc_code(error),
        error.code(),
        &message,
        error.is_definite(),
    )
}

/// A gRPC error: the AWS code is the `reason` of an ErrorInfo, whose metadata
/// also says `definite`: `true` or `false`.
pub(crate) fn status(code: Code, reason: &'static str, message: &str, definite: bool) -> Status {
    let definite = HashMap::from([("definite".into(), definite.to_string())]);
    let details = ErrorDetails::with_error_info(reason, ERROR_DOMAIN, definite);
    let mut status = Status::with_error_details(code, grpc_message(message), details);
    let reason = MetadataValue::from_static(reason);
    status.metadata_mut().insert(ERROR_TYPE, reason);
    status
}

#[cfg(test)]
mod tests {
    use meridian_kms::KmsError;

    use super::*;

    #[test]
    fn only_faults_of_the_service_are_not_the_clients_fault() {
        let faults = [
            ErrorCode::DependencyTimeoutException,
            ErrorCode::KMSInternalException,
            ErrorCode::KeyUnavailableException,
        ];
        for code in ErrorCode::ALL {
            let error = CallError::Kms(KmsError::bare(*code));
            let status = if faults.contains(code) { 500 } else { 400 };
            assert_eq!(http_status(&error), status, "{error}");
            assert_eq!(
                grpc_code(&error) == Code::Unavailable,
                faults.contains(code),
                "{error}"
            );
        }
    }

    #[test]
    fn a_grpc_error_names_the_aws_code_and_whether_it_is_definite() {
        let unknown = CallError::Unavailable {
            definite: false,
            message: "cut off".into(),
        };
        for (error, definite) in [(unknown, "false"), (CallError::NoLeader, "true")] {
            let status = grpc_status(&error);
            let info = status.get_details_error_info().unwrap();
            assert_eq!(info.reason, "ServiceUnavailable");
            assert_eq!(info.domain, "kms.amazonaws.com");
            assert_eq!(info.metadata["definite"], definite);
            let code = status.metadata().get(ERROR_TYPE).unwrap();
            assert_eq!(code, "ServiceUnavailable");
        }
    }

    #[test]
    fn an_injected_error_has_the_grpc_code_of_its_status() {
        for (code, status, expected) in [
            ("SlowDown", 429, Code::ResourceExhausted),
            ("Internal: Error", 502, Code::Unavailable),
            ("DisabledException", 400, Code::FailedPrecondition),
        ] {
            let status = grpc_status(&CallError::injected(code, status));
            assert_eq!(status.code(), expected);
            assert_eq!(status.get_details_error_info().unwrap().reason, code);
        }
    }

    #[test]
    fn an_error_without_a_text_has_its_code_as_the_status_message() {
        let bare = KmsError::bare(ErrorCode::InvalidCiphertextException);
        assert_eq!(
            grpc_status(&CallError::from(bare)).message(),
            "InvalidCiphertextException"
        );
    }
}
