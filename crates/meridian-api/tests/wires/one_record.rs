//! Every protocol and every route leads to exactly one audit record, or deliberately to none.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::routing::get;
use http::Request;
use meridian_api::{Authentication, OtherServices, Port};
use tokio::net::TcpListener;
use tower::ServiceExt as _;

use crate::aws_json::{send, signed};
use crate::cluster::{FakeCluster, answer, audited_until, cluster};

const REGION: &str = "eu-west-1";
const LIST_KEYS: &str = "/meridian.v1.KeyManagement/ListKeys";
const WATCH: &str = "/meridian.v1.KeySets/WatchKeySet";
const GRPC: &str = "application/grpc";
const GRPC_WEB: &str = "application/grpc-web+proto";
const FORM: &str = "application/x-www-form-urlencoded";
const EMPTY_MESSAGE: &[u8] = &[0; 5];
const TRUNCATED_FIELD: &[u8] = &[0, 0, 0, 0, 1, 0x0a];
const WHO_AM_I: &str = "Action=GetCallerIdentity&Version=2011-06-15";

fn post(path: &str, content_type: &str, body: &'static [u8]) -> Request<Body> {
    let request = Request::post(path).header("content-type", content_type);
    request.body(body.into()).unwrap()
}

fn get_path(path: &str) -> Request<Body> {
    Request::get(path).body(Body::empty()).unwrap()
}

fn signed_for(service: &str, mut request: Request<Body>) -> Request<Body> {
    let value = format!(
        "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20260405/{REGION}/{service}/aws4_request, \
         SignedHeaders=host, Signature=00ff"
    );
    let headers = request.headers_mut();
    headers.insert("authorization", value.parse().unwrap());
    request
}

/// As sent by a page that the port itself serves.
fn from_page(mut request: Request<Body>) -> Request<Body> {
    let headers = request.headers_mut();
    headers.insert("origin", "http://localhost:4599".parse().unwrap());
    headers.insert("host", "localhost:4599".parse().unwrap());
    request
}

/// Requests to KMS, IAM and STS, each with the `eventName` and `errorCode` of its record.
fn api_requests() -> Vec<(Request<Body>, &'static str, Option<&'static str>)> {
    let json = || signed(REGION, "ListKeys", "{}");
    let grpc = |path, content_type| post(path, content_type, EMPTY_MESSAGE);
    let form = || post("/", FORM, WHO_AM_I.as_bytes());
    let presigned = format!(
        "/?{WHO_AM_I}&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-SignedHeaders=host&X-Amz-Signature=00\
         &X-Amz-Credential=AKIDEXAMPLE%2F20260405%2F{REGION}%2Fsts%2Faws4_request"
    );
    let (identity, unknown) = ("GetCallerIdentity", Some("UnknownOperationException"));
    let malformed = Some("SerializationException");
    vec![
        (json(), "ListKeys", None),
        (from_page(json()), "ListKeys", None),
        (signed(REGION, "ListKeys", "{"), "ListKeys", malformed),
        (signed_for("sts", form()), identity, None),
        (get_path(&presigned), identity, None),
        (form(), identity, Some("MissingAuthenticationToken")),
        (grpc(LIST_KEYS, GRPC), "ListKeys", None),
        (grpc(LIST_KEYS, GRPC_WEB), "ListKeys", None),
        (from_page(grpc(LIST_KEYS, GRPC_WEB)), "ListKeys", None),
        (
            post(LIST_KEYS, GRPC, TRUNCATED_FIELD),
            "ListKeys",
            malformed,
        ),
        (
            grpc("/meridian.v1.KeyManagement/No", GRPC),
            "Unknown",
            unknown,
        ),
        (grpc("/no.Service/Method", GRPC), "Unknown", unknown),
        (signed_for("kms", get_path("/no/route")), "Unknown", unknown),
    ]
}

/// The `eventName` and `errorCode` of each record.
fn records(cluster: &FakeCluster) -> Vec<(String, Option<String>)> {
    let text = |value: &serde_json::Value| value.as_str().map(str::to_owned);
    let records = cluster.records().into_iter();
    records
        .map(|it| (text(&it["eventName"]).unwrap(), text(&it["errorCode"])))
        .collect()
}

/// With another emulator behind it, a port takes more steps to route a request.
async fn without_and_with_others() -> [Option<OtherServices>; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let emulator = Router::new().fallback(async || "other");
    tokio::spawn(axum::serve(listener, emulator).into_future());
    let url = format!("http://{address}").parse().unwrap();
    [None, Some(OtherServices::at(url))]
}

fn port(cluster: &Arc<FakeCluster>, others: &Option<OtherServices>) -> Port {
    let public = Router::new().route("/health", get(async || "fine"));
    cluster.front_with(public).with_others(others.clone())
}

#[tokio::test]
async fn a_request_of_each_protocol_and_route_has_one_record_with_its_request_id() {
    for others in without_and_with_others().await {
        for (request, name, error) in api_requests() {
            let case = format!("{request:?}");
            let cluster = cluster(&[REGION], answer);
            let response = port(&cluster, &others).oneshot(request).await.unwrap();
            let expected = (name.to_owned(), error.map(str::to_owned));
            assert_eq!(records(&cluster), [expected], "{case}");
            let request_id = response.headers()["x-amzn-requestid"].to_str().unwrap();
            assert_eq!(cluster.records()[0]["requestID"], request_id, "{case}");
        }
    }
}

#[tokio::test]
async fn a_request_that_fails_signature_verification_has_one_record() {
    let enforced = Authentication::enforced(Arc::default());
    for (request, name) in [
        (signed(REGION, "ListKeys", "{}"), "ListKeys"),
        (post(LIST_KEYS, GRPC, EMPTY_MESSAGE), "ListKeys"),
        (post(LIST_KEYS, GRPC_WEB, EMPTY_MESSAGE), "ListKeys"),
        (post(WATCH, GRPC, EMPTY_MESSAGE), "WatchKeySet"),
        (post("/faults", "application/json", b"{}"), "AddFault"),
    ] {
        let cluster = cluster(&[REGION], answer);
        let port = cluster.front_for(enforced.clone());
        port.oneshot(signed_for("kms", request)).await.unwrap();
        let error = Some("UnrecognizedClientException".to_owned());
        assert_eq!(records(&cluster), [(name.to_owned(), error)]);
    }
}

#[tokio::test]
async fn a_request_whose_client_disconnects_has_one_record() {
    for (mut request, _, _) in api_requests() {
        *request.body_mut() =
            Body::from_stream(futures::stream::pending::<std::io::Result<&[u8]>>());
        let case = format!("{request:?}");
        let cluster = cluster(&[REGION], answer);
        let response = futures::FutureExt::now_or_never(cluster.front().oneshot(request));
        let [(name, error)] = <[_; 1]>::try_from(records(&cluster)).expect(&case);
        match response {
            None => assert_eq!(error.unwrap(), "Cancelled", "{case}"),
            Some(_) => assert_eq!(name, "Unknown", "{case}"),
        }
    }
}

#[tokio::test]
async fn no_protocol_or_route_is_served_while_the_audit_log_cannot_be_written() {
    let cluster = audited_until(cluster(&[REGION], answer), 0);
    send(cluster.front(), signed(REGION, "ListKeys", "{}")).await;
    for (request, _, _) in api_requests() {
        let case = format!("{request:?}");
        let response = send(cluster.front(), request).await;
        let message = response.headers.get("grpc-message");
        let message = message.map_or(response.body, |it| it.to_str().unwrap().replace("%20", " "));
        assert!(
            message.contains("The audit log cannot"),
            "{case}: {message}"
        );
    }
    assert_eq!(cluster.calls(REGION).len(), 1);
    assert_eq!(cluster.records().len(), 1);

    let fault = send(cluster.front(), post("/faults", "application/json", b"{}")).await;
    assert_eq!(fault.body, "added");
    assert_eq!(records(&cluster)[1..], [("AddFault".to_owned(), None)]);
    let watch = post(WATCH, GRPC, EMPTY_MESSAGE);
    cluster.front().oneshot(watch).await.unwrap();
    assert_eq!(cluster.calls(REGION)[1].1, "WatchKeySet");
}

#[tokio::test]
async fn pages_streams_preflights_and_other_services_have_no_record() {
    for others in without_and_with_others().await {
        let preflight = Request::options(LIST_KEYS).body(Body::empty()).unwrap();
        let for_s3 = if others.is_some() { 200 } else { 400 };
        for (request, status) in [
            (get_path("/health"), 200),
            (
                post("/grpc.health.v1.Health/Check", GRPC, EMPTY_MESSAGE),
                200,
            ),
            (post(WATCH, GRPC, EMPTY_MESSAGE), 200),
            (from_page(preflight), 204),
            (signed_for("s3", get_path("/bucket")), for_s3),
        ] {
            let case = format!("{request:?}");
            let cluster = cluster(&[REGION], answer);
            let response = port(&cluster, &others).oneshot(request).await.unwrap();
            assert_eq!(response.status(), status, "{case}");
            assert_eq!(records(&cluster), [], "{case}");
        }
    }
}
