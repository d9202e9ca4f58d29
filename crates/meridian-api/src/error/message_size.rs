//! Limits the size of error messages, which may quote any amount of the request.

use std::borrow::Cow;

use meridian_kms::shortened;

/// The same as for the errors of KMS itself.
const HTTP_MESSAGE_BYTES_MAX: usize = 160 << 10;

/// Clients accept 8 KiB of metadata, and the message is in it twice: percent-encoded and in base64.
const GRPC_MESSAGE_BYTES_MAX: usize = 1536;

/// The message, within the limit for HTTP and the audit log.
pub(crate) fn http_message(message: &str) -> Cow<'_, str> {
    match message.len() <= HTTP_MESSAGE_BYTES_MAX {
        true => Cow::Borrowed(message),
        false => Cow::Owned(shortened(message.to_owned(), HTTP_MESSAGE_BYTES_MAX)),
    }
}

/// The message, within the limit for gRPC.
pub fn grpc_message(message: &str) -> String {
    shortened(message.to_owned(), GRPC_MESSAGE_BYTES_MAX)
}
