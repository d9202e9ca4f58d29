//! Limits the size of error messages, which may quote any amount of the request.

use std::borrow::Cow;

use meridian_kms::shortened;

/// The same as for the errors of KMS itself.
const HTTP_MESSAGE_BYTES_MAX: usize = 160 << 10;

const GRPC_MESSAGE_BYTES_MAX: usize = 1536;

/// nginx accepts 4 KiB of headers, and the message is in them twice: percent-encoded and in base64.
const GRPC_ENCODED_BYTES_MAX: usize = 3700;

/// The message, within the limit for HTTP and the audit log.
pub(crate) fn http_message(message: &str) -> Cow<'_, str> {
    match message.len() <= HTTP_MESSAGE_BYTES_MAX {
        true => Cow::Borrowed(message),
        false => Cow::Owned(shortened(message.to_owned(), HTTP_MESSAGE_BYTES_MAX)),
    }
}

/// The message, within the limit for gRPC.
pub fn grpc_message(message: &str) -> String {
    let mut message = shortened(message.to_owned(), GRPC_MESSAGE_BYTES_MAX);
    while encoded_size(&message) > GRPC_ENCODED_BYTES_MAX {
        let bytes = message.len() * 7 / 8;
        message = shortened(message, bytes);
    }
    message
}

/// HPACK needs up to three bytes even for punctuation that is not percent-encoded.
fn encoded_size(message: &str) -> usize {
    let escaped = message
        .bytes()
        .filter(|it| !it.is_ascii_alphanumeric())
        .count();
    message.len() + 2 * escaped + message.len().div_ceil(3) * 4
}
