//! What crosses when a call is passed on to another node, and the answer.

use bytes::Bytes;
use meridian_api::{CallError, OutcomeSlot};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, ClientInfo, ErrorCode, KmsError, Operation, RegionName, Response};
use meridian_proto::node::v1::{ForwardError, ForwardRequest, ForwardResponse, forward_response};
use meridian_proto::v1::KeySetState;
use prost::Message as _;
use tonic::Status;

/// The metadata of a stream that could not be opened. Its only message is the error.
pub const REJECTED: &str = "x-meridian-rejected";

/// The name under which a call of IAM or STS is forwarded.
pub const QUERY: &str = "Query";

pub fn message(
    region: &RegionName,
    caller: &Caller,
    operation: &str,
    request: Vec<u8>,
    to_leader: bool,
) -> ForwardRequest {
    ForwardRequest {
        region: region.to_string(),
        operation: operation.to_owned(),
        request: request.into(),
        account: caller.account.to_string(),
        principal: caller.principal.clone(),
        request_id: caller.request_id.clone(),
        invocation: caller.invocation.clone(),
        to_leader,
        group: Bytes::new(),
        issued: match &caller.issued {
            Some(issued) => serde_json::to_vec(issued)
                .expect("it has a JSON form")
                .into(),
            None => Bytes::new(),
        },
        client: match caller.client.is_empty() {
            true => Bytes::new(),
            false => serde_json::to_vec(&caller.client)
                .expect("it has a JSON form")
                .into(),
        },
    }
}

/// Who calls.
///
/// # Errors
/// The message is malformed.
pub fn caller(request: &ForwardRequest) -> Result<Caller, Status> {
    let malformed = |_| Status::invalid_argument("the caller is malformed");
    let account = request.account.parse();
    Ok(Caller {
        account: account.map_err(|_| Status::invalid_argument("the account is malformed"))?,
        principal: request.principal.clone(),
        request_id: request.request_id.clone(),
        invocation: request.invocation.clone(),
        client: match request.client.as_ref() {
            b"" => ClientInfo::default(),
            client => serde_json::from_slice(client).map_err(malformed)?,
        },
        issued: match request.issued.as_ref() {
            b"" => None,
            issued => Some(serde_json::from_slice(issued).map_err(malformed)?),
        },
    })
}

pub fn query_message(
    region: &RegionName,
    caller: &Caller,
    request: &QueryRequest,
    to_leader: bool,
) -> ForwardRequest {
    let request = serde_json::to_vec(request).expect("it has a JSON form");
    message(region, caller, QUERY, request, to_leader)
}

/// The answer to a call of IAM or STS that goes back over the wire between nodes.
pub fn encode_query(answer: &Result<String, IamError>) -> ForwardResponse {
    let answer = serde_json::to_vec(answer).expect("it has a JSON form");
    ForwardResponse {
        result: Some(forward_response::Result::Response(answer.into())),
        applied_index: 0,
        outcome: None,
    }
}

pub fn decode_query(result: Option<forward_response::Result>) -> Result<String, IamError> {
    match result {
        Some(forward_response::Result::Response(bytes)) => serde_json::from_slice(&bytes)
            .unwrap_or_else(|error| Err(IamError::unavailable(error.to_string()))),
        Some(forward_response::Result::Error(_)) | None => {
            Err(IamError::unavailable("the region has no leader"))
        }
    }
}

pub fn decode_watched(message: Result<ForwardResponse, Status>) -> Result<KeySetState, CallError> {
    let lost = |why: String| CallError::Unavailable {
        definite: true,
        message: why,
    };
    match message
        .map_err(|status| lost(status.message().to_owned()))?
        .result
    {
        Some(forward_response::Result::Response(bytes)) => {
            KeySetState::decode(bytes).map_err(|error| lost(error.to_string()))
        }
        Some(forward_response::Result::Error(error)) => Err(decode_error(error)),
        None => Err(lost("empty message from another node".into())),
    }
}

pub fn decode(
    operation: Operation,
    result: Option<forward_response::Result>,
) -> Result<Response, CallError> {
    let damaged = |why: String| CallError::Unavailable {
        definite: false,
        message: why,
    };
    match result {
        Some(forward_response::Result::Response(bytes)) => {
            Response::decode_proto(operation, bytes).map_err(|error| damaged(error.to_string()))
        }
        Some(forward_response::Result::Error(error)) => Err(decode_error(error)),
        None => Err(damaged("empty response from another node".into())),
    }
}

fn decode_error(error: ForwardError) -> CallError {
    if let Some(status) = error.status_code.and_then(|it| it.try_into().ok()) {
        return CallError::injected(&error.code, status);
    }
    match ErrorCode::from_name(&error.code) {
        Some(code) => CallError::Kms(KmsError {
            code,
            message: error.message,
            reason: error.reason.and_then(|it| serde_json::from_str(&it).ok()),
        }),
        None if error.reset => CallError::Reset,
        None if error.timeout => CallError::Timeout {
            definite: error.definite,
        },
        None => CallError::Unavailable {
            definite: error.definite,
            message: error.message.unwrap_or(error.code),
        },
    }
}

/// The answer that goes back over the wire between nodes.
pub fn encode(answer: Result<Bytes, CallError>, applied_index: u64) -> ForwardResponse {
    let result = match answer {
        Ok(bytes) => forward_response::Result::Response(bytes),
        Err(CallError::Kms(error)) => forward_response::Result::Error(ForwardError {
            code: error.code.name().to_owned(),
            message: error.message,
            reason: error.reason.and_then(|it| serde_json::to_string(&it).ok()),
            definite: true,
            ..Default::default()
        }),
        Err(CallError::Injected { code, status }) => {
            forward_response::Result::Error(ForwardError {
                code: code.to_owned(),
                status_code: Some(status.into()),
                definite: true,
                ..Default::default()
            })
        }
        Err(error) => forward_response::Result::Error(ForwardError {
            // This is no AWS error, so there is no code. The calling node makes its own error from
            // the other fields.
            code: String::new(),
            message: error.message().map(std::borrow::Cow::into_owned),
            definite: error.is_definite(),
            timeout: matches!(error, CallError::Timeout { .. }),
            reset: error == CallError::Reset,
            ..Default::default()
        }),
    };
    ForwardResponse {
        result: Some(result),
        applied_index,
        outcome: None,
    }
}

/// Adds the outcome of the request to its response.
pub fn with_outcome(mut response: ForwardResponse, outcome: &OutcomeSlot) -> ForwardResponse {
    response.outcome = outcome.get().and_then(|it| serde_json::to_string(&it).ok());
    response
}

/// The reverse of [`with_outcome`].
pub fn read_outcome(response: &ForwardResponse, outcome: &OutcomeSlot) {
    let sent = response
        .outcome
        .as_ref()
        .and_then(|it| serde_json::from_str(it).ok());
    outcome.set(sent.unwrap_or_default());
}

/// Whether another node has to be asked.
pub fn is_refused(answer: &ForwardResponse) -> bool {
    matches!(&answer.result, Some(forward_response::Result::Error(error)) if error.not_leader)
}

/// Whether it is an error of the cluster, not one of AWS's.
pub fn is_node_failure(answer: &ForwardResponse) -> bool {
    matches!(&answer.result, Some(forward_response::Result::Error(error)) if error.code.is_empty())
}

/// The answer of a node that was taken for the leader, or that is about to end.
pub fn not_leader() -> ForwardResponse {
    let error = ForwardError {
        definite: true,
        not_leader: true,
        ..Default::default()
    };
    ForwardResponse {
        result: Some(forward_response::Result::Error(error)),
        applied_index: 0,
        outcome: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forwarded_call_keeps_what_policies_know_of_its_client() {
        let region: RegionName = "us-east-1".parse().unwrap();
        let known = ClientInfo {
            timeout_ms: None,
            address: Some([192, 0, 2, 7].into()),
            port: None,
            user_agent: Some("shop/1.0".into()),
            referer: None,
            signed_region: Some(region.clone()),
        };
        for client in [known, ClientInfo::default()] {
            let sent = Caller {
                account: "111122223333".parse().unwrap(),
                principal: "arn:aws:iam::111122223333:root".into(),
                request_id: "1".into(),
                invocation: Some("2".into()),
                client,
                issued: None,
            };
            let forwarded = message(&region, &sent, "ListKeys", Vec::new(), true);
            assert_eq!(caller(&forwarded).unwrap(), sent);
        }
    }

    #[test]
    fn an_injected_error_keeps_its_code_and_status() {
        for error in [
            CallError::injected("SlowDown", 429),
            CallError::injected("ThrottlingException", 429),
            CallError::Timeout { definite: false },
            CallError::Reset,
        ] {
            let forwarded = encode(Err(error.clone()), 0).result;
            assert_eq!(decode(Operation::ListKeys, forwarded).err(), Some(error));
        }
    }
}
