//! gRPC health and reflection. Anybody may call them, and they have no audit records.

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::routing::post;
use http::Uri;
use tonic::server::Grpc;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;
use tonic_prost::ProstCodec;
use tonic_reflection::pb::v1::server_reflection_server::ServerReflectionServer;
use tower::{ServiceExt as _, service_fn};

use super::health::HealthService;
use super::reflection::ReflectionService;

const REFLECTION: &str = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
const OLD_REFLECTION: &str = "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";

/// Adds both services to the routes of a port.
pub(crate) fn add_to(router: Router, health: HealthService) -> Router {
    // Both versions have the same messages.
    let old_reflection = service_fn(|mut request: Request| {
        *request.uri_mut() = Uri::from_static(REFLECTION);
        ServerReflectionServer::new(ReflectionService).oneshot(request)
    });
    let routes = Routes::from(router)
        .add_service(HealthServer::new(health.clone()))
        .add_service(ServerReflectionServer::new(ReflectionService));
    let list = move |request: Request| async move {
        let service = service_fn(move |request| health.clone().list(request));
        Grpc::new(ProstCodec::default())
            .unary(service, request)
            .await
            .map(Body::new)
    };
    routes
        .into_axum_router()
        .route("/grpc.health.v1.Health/List", post(list))
        .route_service(OLD_REFLECTION, old_reflection)
}
