//! AWS's query protocol: parameters in a form or in the URL, answered in XML or JSON. IAM and STS
//! speak it.
//!
//! Many clients call GetCallerIdentity before their first KMS request, at the same endpoint.

use axum::body::Body;
use axum::response::Response;
use http::header::CONTENT_TYPE;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode};
use meridian_escape::xml as escape;
use meridian_kms::Partition;
use meridian_kms::iam::{
    ASSUME_ROLE_WITH_WEB_IDENTITY, GET_CALLER_IDENTITY, IamError, QueryRequest,
};
use meridian_kms::identity::{is_unknown_aws_policy, is_unknown_linked_service};

use crate::auth::authenticator::{Authenticator, Purpose};
use crate::auth::{presigned, web_identity};
use crate::error::call_error::{CallError, ResetConnection};
use crate::error::message_size::http_message;
use crate::error::protocol_error::ProtocolError;
use crate::observe::observation::Observation;
use crate::protocol::query_json;
use crate::request::body;
use crate::request::request_id::{REQUEST_ID, RequestId};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Service {
    Iam,
    Sts,
}

impl Service {
    fn of(request: &QueryRequest) -> Service {
        match request.is_for_sts() {
            true => Service::Sts,
            false => Service::Iam,
        }
    }

    /// The `eventSource` of its audit records.
    fn source(self) -> &'static str {
        match self {
            Service::Iam => "iam.amazonaws.com",
            Service::Sts => "sts.amazonaws.com",
        }
    }

    fn namespace(self) -> &'static str {
        match self {
            Service::Iam => "https://iam.amazonaws.com/doc/2010-05-08/",
            Service::Sts => "https://sts.amazonaws.com/doc/2011-06-15/",
        }
    }
}

/// Answers a request to IAM or STS.
pub(super) async fn answer(
    authenticator: &Authenticator,
    head: &Parts,
    body: Body,
    observation: &mut Observation<'_>,
) -> Response {
    let request_id = observation.request_id;
    // The parameters name the service. Until they are read, STS is the likelier one.
    observation.set_query_action(Service::Sts.source(), None);
    let body = match body::read(body).await {
        Ok(body) => body,
        Err(error) => {
            let error = iam_error(&error);
            observation.set_query_result(&Err(error.clone()));
            return error_response(&error, Service::Sts, head, request_id);
        }
    };
    let request = parameters(head, &body);
    let service = Service::of(&request);
    observation.set_query_action(service.source(), Some(request.action()));
    let result = call(authenticator, (head, &body), &request, observation).await;
    observation.set_query_result(&result);
    match result {
        Ok(members) => {
            let text = response_xml(service, request.action(), members, &request_id);
            respond(StatusCode::OK, text, head, request_id)
        }
        Err(error) => error_response(&error, service, head, request_id),
    }
}

fn response_xml(service: Service, action: &str, members: String, request_id: &str) -> String {
    // UpdateRole is the only supported operation whose model has a result without members.
    let result = match members.is_empty() && action != "UpdateRole" {
        true => members,
        false => format!("<{action}Result>{members}</{action}Result>"),
    };
    format!(
        "<{action}Response xmlns=\"{}\">{result}\
         <ResponseMetadata><RequestId>{request_id}</RequestId></ResponseMetadata>\
         </{action}Response>",
        service.namespace()
    )
}

fn parameters(head: &Parts, body: &[u8]) -> QueryRequest {
    let in_url = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
    let in_url = in_url.filter(|(name, _)| !presigned::is_of_signature(name));
    let all = in_url.chain(form_urlencoded::parse(body));
    all.map(|(name, value)| (name.into_owned(), value.into_owned()))
        .collect()
}

/// The response for an error that is not specific to IAM or STS.
pub(super) fn service_failure(error: &CallError, head: &Parts, request_id: RequestId) -> Response {
    let message = error.message().unwrap_or_default().into_owned();
    let error = IamError::new(500, "ServiceFailure", message);
    error_response(&error, Service::Sts, head, request_id)
}

fn error_response(
    error: &IamError,
    service: Service,
    head: &Parts,
    request_id: RequestId,
) -> Response {
    let status = StatusCode::from_u16(error.status).unwrap_or(StatusCode::BAD_REQUEST);
    let text = error_xml(error, service.namespace(), &request_id);
    let mut response = respond(status, text, head, request_id);
    if error.code == CallError::Reset.code() {
        response.extensions_mut().insert(ResetConnection);
    }
    response
}

fn respond(status: StatusCode, xml: String, head: &Parts, request_id: RequestId) -> Response {
    let (media_type, text) = match query_json::is_requested(&head.headers) {
        true => (query_json::MEDIA_TYPE, query_json::from_xml(&xml)),
        false => ("text/xml", xml),
    };
    let mut response = Response::new(Body::from(text));
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(REQUEST_ID, request_id.to_header());
    response
}

/// The members of the response, in XML.
async fn call(
    authenticator: &Authenticator,
    (head, body): (&Parts, &[u8]),
    request: &QueryRequest,
    observation: &mut Observation<'_>,
) -> Result<String, IamError> {
    let request_id = &observation.request_id;
    let identified = if request.is_for_sts() && request.action() == ASSUME_ROLE_WITH_WEB_IDENTITY {
        let (caller, region) =
            web_identity::unverified_caller(authenticator, head, request, request_id)
                .ok_or_else(no_region)?;
        Ok((caller, region, String::new()))
    } else {
        authenticator
            .identify(Purpose::Service, (head, body), request_id)
            .await
    };
    if let Err(error @ ProtocolError::UnrecognizedClient) = &identified {
        observation.explain_unknown_access_key(&iam_error(error).code);
    }
    let (caller, region, user_id) = identified.map_err(|error| iam_error(&error))?;
    let (service, regions, region) = (
        Service::of(request),
        &authenticator.regions,
        region.as_str(),
    );
    let (kms, logged_region) = match service {
        Service::Iam => (
            regions.for_iam(),
            Partition::of_region(region).global_region,
        ),
        Service::Sts => (regions.for_sts(region), region),
    };
    let now_ms = kms.as_ref().and_then(|kms| kms.now_ms());
    observation.set_query(logged_region, &caller, now_ms, request);
    if service == Service::Sts && request.action() == GET_CALLER_IDENTITY {
        // The answer depends on the write that has created the access key.
        let can_race = regions.cluster.finds_races()
            && caller
                .issued
                .as_ref()
                .is_some_and(|it| it.access_key_id.is_some());
        if let Some(kms) = kms.filter(|_| can_race || regions.cluster.has_identity_fault(region)) {
            kms.query(caller.clone(), request.clone(), observation.slot.clone())
                .await?;
        }
        let account = caller.account.to_string();
        let members = [
            ("Arn", caller.principal),
            ("UserId", user_id),
            ("Account", account),
        ];
        let members = members.map(|(name, value)| {
            let value = escape(value.as_str());
            format!("<{name}>{value}</{name}>")
        });
        return Ok(members.concat());
    }
    if authenticator.is_open() && is_from_other_site(&head.headers) {
        let message = "A page of another site may not call IAM or STS.";
        return Err(IamError::new(403, "AccessDenied", message));
    }
    let kms = kms.ok_or_else(no_region)?;
    let answer = kms
        .query(caller, request.clone(), observation.slot.clone())
        .await?;
    warn_of_unknown(request);
    Ok(answer)
}

fn no_region() -> IamError {
    IamError::unavailable("no region is served")
}

/// Any page can make a browser get a URL, and that request has no `Origin` to refuse it by.
fn is_from_other_site(headers: &HeaderMap) -> bool {
    let site = headers.get("sec-fetch-site");
    site.is_some_and(|it| it != "same-origin" && it != "none")
}

/// Warns if a successful request used an AWS policy or role that Meridian does not know.
fn warn_of_unknown(request: &QueryRequest) {
    let starts_to_use = ["Attach", "Put", "Create", "AssumeRole"];
    if !starts_to_use
        .iter()
        .any(|it| request.action().starts_with(it))
    {
        return;
    }
    for (name, value) in request.parameters() {
        let is_policy = name.starts_with("PolicyArn") || name == "PermissionsBoundary";
        if is_policy && is_unknown_aws_policy(value) {
            tracing::warn!(
                policy = value,
                "unknown AWS managed policy: it allows nothing here. Check its name, or copy its \
                 statements into a policy of your own"
            );
        } else if name == "AWSServiceName" && is_unknown_linked_service(value) {
            tracing::warn!(
                service = value,
                "unknown service-linked role: it has no policy here, and may have another name on \
                 AWS"
            );
        }
    }
}

fn error_xml(error: &IamError, namespace: &str, request_id: &str) -> String {
    let at_fault = if error.status < 500 {
        "Sender"
    } else {
        "Receiver"
    };
    format!(
        "<ErrorResponse xmlns=\"{namespace}\"><Error>\
         <Type>{at_fault}</Type><Code>{}</Code><Message>{}</Message></Error>\
         <RequestId>{request_id}</RequestId></ErrorResponse>",
        error.code,
        escape(&http_message(&error.message))
    )
}

fn iam_error(error: &ProtocolError) -> IamError {
    let (status, code) = match error {
        ProtocolError::MissingAuthenticationToken => (403, "MissingAuthenticationToken"),
        ProtocolError::IncompleteSignature(_) => (400, "IncompleteSignature"),
        ProtocolError::UnrecognizedClient => (403, "InvalidClientTokenId"),
        ProtocolError::ExpiredToken => (403, "ExpiredToken"),
        ProtocolError::IamUnavailable => (503, "ServiceUnavailable"),
        ProtocolError::InvalidSignature(_) => (403, "SignatureDoesNotMatch"),
        ProtocolError::RequestEntityTooLarge => (413, "RequestEntityTooLarge"),
        ProtocolError::RequestTimeout => (408, "RequestTimeout"),
        ProtocolError::ClientDisconnected => (400, error.code()),
        ProtocolError::UnknownOperation | ProtocolError::Serialization(_) => {
            (400, "MalformedInput")
        }
    };
    IamError::new(status, code, error.message().unwrap_or_default())
}
