//! What the request log keeps of one request: never a plaintext, a ciphertext or key material.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::Instant;

use http::HeaderMap;
use http::header::{AUTHORIZATION, USER_AGENT};
use meridian_chaos::explain::Explanation;
use meridian_kms::{Caller, Reason, ReasonKind, Request, Response};
use meridian_proto::MemberValue;
use meridian_proto::v1::{self, FailureReason, LoggedRequest};

use crate::auth::authenticator::UNKNOWN_REGION;
use crate::auth::sigv4::Credential;
use crate::backend::kms::Kms;
use crate::backend::machine_clock::machine_now_ms;
use crate::backend::outcome_slot::OutcomeSlot;
use crate::request::lookup::CLIENT;

// Limits that keep a record small whatever a client sends.
const NAME_BYTES_MAX: usize = 256;
const TEXT_BYTES_MAX: usize = 2048;
const CONTEXT_BYTES_MAX: usize = 2048;
const CONTEXT_PAIRS_MAX: usize = 32;

/// The members that name a key, and those that can hold its algorithm.
const KEY_MEMBERS: [(&str, &[&str]); 4] = [
    (
        "KeyId",
        &["EncryptionAlgorithm", "SigningAlgorithm", "MacAlgorithm"],
    ),
    ("SourceKeyId", &["SourceEncryptionAlgorithm"]),
    ("DestinationKeyId", &["DestinationEncryptionAlgorithm"]),
    ("TargetKeyId", &[]),
];

#[derive(Clone, Debug, Default)]
pub struct RequestRecord {
    /// The request ID.
    pub id: String,
    /// When the request ended, by the machine's clock.
    pub time_ms: i64,
    pub region: Option<String>,
    /// The ARN of the principal.
    pub caller: Option<String>,
    pub user_agent: Option<String>,
    pub client: Option<String>,
    /// Whether one of Meridian's own clients made it, to find a key or to wait for a state.
    pub lookup: bool,
    pub operation: String,
    /// The key as the request named it.
    pub key_id: Option<String>,
    pub key_arn: Option<String>,
    /// Each key that the request names, with the algorithm that it asks for.
    pub keys: Vec<(String, Option<String>)>,
    /// For ReEncrypt, that of the source.
    pub encryption_context: BTreeMap<String, String>,
    pub destination_encryption_context: BTreeMap<String, String>,
    /// `ok`, `Cancelled` or the error code.
    pub result: String,
    /// The error text that the client got.
    pub message: Option<String>,
    pub latency_ms: f64,
    /// Present if it failed. An explanation replaces its content.
    pub reason: Option<Reason>,
    pub explanation: Option<Box<Explanation>>,
    /// A hash of the ciphertext that the request decrypts.
    pub input_hash: Option<u64>,
    /// A hash of the ciphertext in the response.
    pub output_hash: Option<u64>,
}

impl RequestRecord {
    /// What the headers say, which is all that is known of a request that fails authentication.
    pub(crate) fn begin(request_id: &str, headers: &HeaderMap) -> Box<RequestRecord> {
        let header = |name: &str| headers.get(name)?.to_str().ok().map(short_name);
        let credential = Credential::parse(headers.get(AUTHORIZATION)).ok();
        Box::new(RequestRecord {
            id: request_id.to_owned(),
            region: credential.map(|it| short_name(it.region)),
            user_agent: header(USER_AGENT.as_str()),
            client: header(CLIENT.as_str()),
            ..RequestRecord::default()
        })
    }

    pub(crate) fn set_caller(&mut self, caller: &Caller) {
        self.caller = Some(short_name(&caller.principal));
    }

    pub(crate) fn set_request(&mut self, kms: &dyn Kms, caller: &Caller, request: &Request) {
        self.set_caller(caller);
        let named = request.named_keys().next();
        self.key_id = named.or(request.text_member("AliasName")).map(short_name);
        self.key_arn = kms.state().and_then(|it| it.key_arn(caller, request));
        let key = |&(member, algorithms): &(&str, &[&str])| {
            let name = short_name(request.text_member(member)?);
            let algorithm = algorithms.iter().find_map(|it| request.text_member(it));
            Some((name, algorithm.map(short_name)))
        };
        self.keys = KEY_MEMBERS.iter().filter_map(key).collect();
        let context = |member| match request.member(member) {
            Some(MemberValue::Map(context)) => Some(short_context(context)),
            _ => None,
        };
        let source = context("EncryptionContext").or_else(|| context("SourceEncryptionContext"));
        self.encryption_context = source.unwrap_or_default();
        self.destination_encryption_context =
            context("DestinationEncryptionContext").unwrap_or_default();
        self.input_hash = request.ciphertext().map(hash);
    }

    pub(crate) fn set_response(&mut self, response: &Response) {
        if self.key_arn.is_none() {
            self.key_arn = response.named_keys().into_iter().next();
        }
        self.output_hash = response.ciphertext().map(hash);
    }

    pub(crate) fn set_error(&mut self, message: Option<&str>, reason: Option<&Reason>) {
        self.message = message.map(|it| shortened(it, TEXT_BYTES_MAX));
        self.reason = reason.map(|it| Reason::new(it.kind, shortened(&it.text, TEXT_BYTES_MAX)));
    }

    pub(crate) fn set_explanation(&mut self, slot: &OutcomeSlot) {
        self.explanation = slot.get().and_then(|it| it.explanation).map(Box::new);
    }

    /// Completes the record. `region` is empty if the request did not reach one.
    pub(crate) fn end(&mut self, region: &str, operation: &str, result: &str, started: Instant) {
        if !region.is_empty() {
            self.region = Some(region.to_owned());
        }
        self.operation = short_name(operation);
        self.result = short_name(result);
        self.time_ms = machine_now_ms();
        self.latency_ms = (started.elapsed().as_secs_f64() * 1e6).round() / 1e3;
        if self.has_failed() && self.reason.is_none() {
            let region = self.region.as_deref().unwrap_or("the region");
            self.reason = Some(match self.has_unknown_region() {
                true => Reason::new(
                    ReasonKind::InvalidRequest,
                    format!(
                        "The request is signed for {region}, which this endpoint does not serve."
                    ),
                ),
                false => Reason::from_code(result, self.message.as_deref()),
            });
        }
    }

    /// Whether it was rejected for the region in its signature.
    pub fn has_unknown_region(&self) -> bool {
        self.message.as_deref() == Some(UNKNOWN_REGION)
    }

    pub fn has_failed(&self) -> bool {
        self.result != "ok"
    }
}

/// The form that clients and other nodes get.
impl From<RequestRecord> for LoggedRequest {
    fn from(record: RequestRecord) -> LoggedRequest {
        LoggedRequest {
            id: record.id,
            time_ms: record.time_ms,
            region: record.region,
            caller: record.caller,
            user_agent: record.user_agent,
            client: record.client,
            lookup: record.lookup,
            operation: record.operation,
            key_id: record.key_id,
            key_arn: record.key_arn,
            encryption_context: record.encryption_context,
            destination_encryption_context: record.destination_encryption_context,
            result: record.result,
            message: record.message,
            latency_ms: record.latency_ms,
            reason: record.reason.map(|reason| {
                let (kind, text) = match &record.explanation {
                    Some(it) => (it.kind, it.full_text()),
                    None => (reason.kind, reason.text),
                };
                FailureReason {
                    kind: variant_name(kind),
                    text,
                }
            }),
            explanation: record.explanation.map(|it| v1::Explanation {
                cause: variant_name(it.cause),
                certainty: variant_name(it.certainty),
                text: it.text,
                advice: it.advice,
                faults: it.faults,
            }),
        }
    }
}

fn variant_name(variant: impl serde::Serialize) -> String {
    let name = serde_json::json!(variant);
    name.as_str().expect("a unit variant").to_owned()
}

fn hash(ciphertext: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    ciphertext.hash(&mut hasher);
    hasher.finish()
}

fn short_name(text: &str) -> String {
    shortened(text, NAME_BYTES_MAX)
}

fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        return text.to_owned();
    }
    let end = (0..=bytes_max).rfind(|it| text.is_char_boundary(*it));
    format!("{}…", &text[..end.unwrap_or(0)])
}

/// The first pairs of an encryption context, and one more that counts the others.
fn short_context(context: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let (mut short, mut bytes) = (BTreeMap::new(), 0);
    for (index, (name, value)) in context.iter().enumerate() {
        if index == CONTEXT_PAIRS_MAX || bytes > CONTEXT_BYTES_MAX {
            short.insert("…".into(), format!("{} more", context.len() - index));
            break;
        }
        let (name, value) = (short_name(name), short_name(value));
        bytes += name.len() + value.len();
        short.insert(name, value);
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_huge_encryption_context_is_shortened_between_characters() {
        let context = (0..1000).map(|it| (format!("{it:04}"), format!("x{}", "é".repeat(1000))));
        let short = short_context(&context.collect());
        assert!(serde_json::to_string(&short).unwrap().len() < 3000);
        assert!(short["0000"].ends_with("é…"));
        assert_eq!(short["…"], format!("{} more", 1001 - short.len()));
    }
}
