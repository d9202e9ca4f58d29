//! `Port`: routes the requests of one listening port.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::Router;
use axum::extract::State;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::header::{ACCEPT, ACCESS_CONTROL_REQUEST_METHOD, ORIGIN};
use http::{Method, Request, StatusCode, Uri};
use http_body::Body;
use tonic_web::GrpcWebLayer;
use tower::{BoxError, Layer as _, Service, ServiceExt as _, service_fn};

use crate::protocol::grpc::health::HealthService;
use crate::protocol::grpc::standard_services;
use crate::protocol::kms_api::KmsApi;
use crate::request::grpc_timeout;
use crate::request::protocol::{Protocol, is_form, is_grpc_web, is_key_service};
use crate::routing::allowed_origins::AllowedOrigin;
use crate::routing::cors::{self, Decision};
use crate::routing::deadline;
use crate::routing::other_services::{self, OtherServices};
use crate::routing::target_service::{self, TargetService};

/// The route that answers a browser that opens the port.
pub const CONSOLE_PATH: &str = "/console";

/// An unsigned form is read whole to find its service. A message of SQS has up to 1 MiB before it
/// is encoded.
const FORM_BYTES_MAX: usize = 4 << 20;

/// The KMS API and all other routes of a port.
#[derive(Clone)]
pub struct Port {
    /// Gets its requests directly, because the router would add a tenth to their cost.
    api: Option<Arc<KmsApi>>,
    routes: Router,
    others: Option<Others>,
    allowed_origins: Arc<[AllowedOrigin]>,
}

/// The emulator for other AWS services.
#[derive(Clone)]
struct Others {
    services: OtherServices,
    /// Answers 204 for each path that `routes` has, and does nothing else.
    route_check: Router,
}

impl Port {
    pub(super) fn new(api: KmsApi, health: HealthService, routes: Router) -> Port {
        let api = Arc::new(api);
        let fallback = Router::new().fallback(unrouted).with_state(api.clone());
        Port {
            api: Some(api),
            routes: standard_services::add_to(fallback, health).merge(routes),
            allowed_origins: Arc::default(),
            others: None,
        }
    }

    /// Lets pages from these origins call KMS, STS and IAM.
    pub fn with_allowed_origins(self, origins: &[AllowedOrigin]) -> Port {
        Port {
            allowed_origins: origins.into(),
            ..self
        }
    }

    /// Forwards requests for other AWS services.
    pub fn with_others(self, others: Option<OtherServices>) -> Port {
        let others = others.map(|services| {
            let found = |_: axum::extract::Request, _: Next| async { StatusCode::NO_CONTENT };
            let routes = self.routes.clone().route_layer(from_fn(found));
            Others {
                services,
                route_check: routes.fallback(StatusCode::NOT_FOUND),
            }
        });
        Port { others, ..self }
    }

    /// Answers a request, and converts the response with `sent`. Each branch boxes its own future,
    /// so that a KMS request does not allocate the size of a router's.
    pub(crate) fn answer<B, R>(
        &self,
        request: Request<B>,
        sent: fn(Response) -> R,
    ) -> BoxFuture<'static, R>
    where
        B: Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
        R: 'static,
    {
        let target = target_service::of(&request);
        if target == TargetService::Other {
            self.observe_other_service(&request);
        }
        match (target, &self.others) {
            (TargetService::Other, None) => other_services::refuse(request).map(sent).boxed(),
            (TargetService::Other, Some(others)) => {
                let services = others.services.clone();
                async move { sent(services.answer(request).await) }.boxed()
            }
            (TargetService::Unknown, Some(others)) => {
                let request = request.map(axum::body::Body::new);
                let answered = self.clone().answer_or_pass_on(others.clone(), request);
                answered.map(sent).boxed()
            }
            (TargetService::Meridian | TargetService::Unknown, _) => {
                self.answer_here(request, sent)
            }
        }
    }

    fn observe_other_service<B>(&self, request: &Request<B>) {
        if let Some(api) = &self.api {
            api.observe_other_service(target_service::name(request));
        }
    }

    /// Decides by path and body about a request whose headers name no service.
    async fn answer_or_pass_on(self, others: Others, request: axum::extract::Request) -> Response {
        let is_root = request.uri().path() == "/";
        let (request, is_ours) = if target_service::has_host_of_other_service(&request) {
            (request, false)
        } else if is_root && target_service::is_url_for_identity_service(request.uri()) {
            (request, true)
        } else if is_root && is_form(request.headers()) {
            let (head, body) = request.into_parts();
            let form = match axum::body::to_bytes(body, FORM_BYTES_MAX).await {
                Ok(form) => form,
                Err(error) => {
                    let why = format!("The form cannot be read: {error}\n");
                    return (StatusCode::BAD_REQUEST, why).into_response();
                }
            };
            let is_ours = target_service::is_form_for_identity_service(&form);
            (Request::from_parts(head, form.into()), is_ours)
        } else if cors::is_root_preflight(&request) {
            // It does not name its service. Those of KMS, STS and IAM need no other method.
            let headers = request.headers();
            let is_named = |origin| self.allowed_origins.iter().any(|it| it.matches(origin));
            let is_ours = headers.get(ORIGIN).is_some_and(is_named)
                && headers
                    .get(ACCESS_CONTROL_REQUEST_METHOD)
                    .is_some_and(|it| it == "POST");
            (request, is_ours)
        } else if is_root {
            let is_console = is_browser(&request);
            (request, is_console)
        } else if is_key_service(request.uri().path()) {
            (request, true)
        } else {
            let mut probe = Request::new(axum::body::Body::empty());
            *probe.uri_mut() = request.uri().clone();
            let Ok(answer) = others.route_check.oneshot(probe).await;
            (request, answer.status() != StatusCode::NOT_FOUND)
        };
        if is_ours {
            return self.answer_here(request, |it| it).await;
        }
        self.observe_other_service(&request);
        others.services.answer(request).await
    }

    fn answer_here<B, R>(
        &self,
        request: Request<B>,
        sent: fn(Response) -> R,
    ) -> BoxFuture<'static, R>
    where
        B: Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
        R: 'static,
    {
        let Some(origin) = request.headers().get(ORIGIN).cloned() else {
            return self.route(request, sent);
        };
        let is_open = self.api.as_ref().is_none_or(|api| api.is_open());
        match cors::decide(&origin, &request, is_open, &self.allowed_origins) {
            Decision::SameOrigin => self.route(request, sent),
            Decision::CrossOrigin => {
                let response = self.route(request, |it| it);
                response
                    .map(move |it| sent(cors::allow_origin(it, origin)))
                    .boxed()
            }
            Decision::Respond(response) => async move { sent(response) }.boxed(),
        }
    }

    fn route<B, R>(&self, request: Request<B>, sent: fn(Response) -> R) -> BoxFuture<'static, R>
    where
        B: Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
        R: 'static,
    {
        match grpc_timeout::timeout(request.headers()) {
            None => self.dispatch(request, sent),
            Some(timeout) => deadline::enforce(timeout, self.dispatch(request, |it| it))
                .map(sent)
                .boxed(),
        }
    }

    fn dispatch<B, R>(&self, request: Request<B>, sent: fn(Response) -> R) -> BoxFuture<'static, R>
    where
        B: Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
        R: 'static,
    {
        let is_web = || is_grpc_web(request.headers());
        match (&self.api, Protocol::of(&request)) {
            (Some(api), Some(protocol)) if protocol != Protocol::Grpc || !is_web() => {
                api.clone().answer(protocol, request).map(sent).boxed()
            }
            _ if request.uri().path() == "/" && is_browser(&request) => {
                let mut request = request;
                *request.uri_mut() = Uri::from_static(CONSOLE_PATH);
                self.route(request, sent)
            }
            _ if is_web() => {
                let port = self.clone();
                let call = move |request: Request<tonic::body::Body>| {
                    port.route(request, Ok::<Response, Infallible>)
                };
                let service = GrpcWebLayer::new().layer(service_fn(call));
                let answered = service.oneshot(request.map(tonic::body::Body::new));
                answered.map(move |Ok(it)| sent(it.into_response())).boxed()
            }
            _ => {
                let answered = self.routes.clone().oneshot(request);
                answered.map(move |Ok(response)| sent(response)).boxed()
            }
        }
    }
}

/// The API rejects a request that matches no route, so that it is logged and audited.
async fn unrouted(State(api): State<Arc<KmsApi>>, request: axum::extract::Request) -> Response {
    api.answer(Protocol::of_unrouted(request.headers()), request)
        .await
}

/// Whether a browser requests a page.
fn is_browser<B>(request: &Request<B>) -> bool {
    let accepted = request.headers().get(ACCEPT);
    request.method() == Method::GET
        && accepted.is_some_and(|it| it.as_bytes().starts_with(b"text/html"))
}

/// A port without KMS.
impl From<Router> for Port {
    fn from(routes: Router) -> Port {
        Port {
            api: None,
            allowed_origins: Arc::default(),
            routes,
            others: None,
        }
    }
}

impl<B> Service<Request<B>> for Port
where
    B: Body<Data = Bytes, Error: Into<BoxError> + Send> + Send + 'static,
{
    type Response = Response;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        self.answer(request, Ok)
    }
}
