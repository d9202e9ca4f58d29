//! gRPC health and reflection. Anybody may call them, and they have no audit records.

use std::sync::LazyLock;

use axum::Router;
use axum::extract::Request;
use meridian_proto::FILE_DESCRIPTOR_SET;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;
use tower::{ServiceExt as _, service_fn};

use super::health::HealthService;

/// Both versions of reflection. Decoding the schema takes milliseconds and megabytes, so all ports
/// share one copy, which the first request creates.
static REFLECTION: LazyLock<Router> = LazyLock::new(|| {
    let builder = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(FILE_DESCRIPTOR_SET)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
            // With ErrorInfo, a client such as grpcurl can show AWS's error code.
            .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
    };
    let is_complete = "the schema is compiled with all its imports";
    Routes::new(builder().build_v1().expect(is_complete))
        .add_service(builder().build_v1alpha().expect(is_complete))
        .into_axum_router()
});

/// Adds both services to the routes of a port.
pub(crate) fn add_to(router: Router, health: HealthService) -> Router {
    let reflection = service_fn(|request: Request| REFLECTION.clone().oneshot(request));
    Routes::from(router)
        .add_service(HealthServer::new(health))
        .into_axum_router()
        .route_service("/grpc.reflection.v1.ServerReflection/{*rest}", reflection)
        .route_service(
            "/grpc.reflection.v1alpha.ServerReflection/{*rest}",
            reflection,
        )
}
