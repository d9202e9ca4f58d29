//! gRPC health and reflection. Anybody may call them, and they have no audit records.

use std::sync::LazyLock;

use axum::Router;
use axum::extract::Request;
use futures::FutureExt;
use meridian_proto::FILE_DESCRIPTOR_SET;
use meridian_proto::v1::key_management_server::SERVICE_NAME as KEY_MANAGEMENT;
use meridian_proto::v1::key_sets_server::SERVICE_NAME as KEY_SETS;
use tokio::task::coop::unconstrained;
use tonic::service::Routes;
use tonic_health::ServingStatus;
use tower::{ServiceExt as _, service_fn};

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
pub(crate) fn add_to(router: Router) -> Router {
    let reflection = service_fn(|request: Request| REFLECTION.clone().oneshot(request));
    add_health(router.into())
        .into_axum_router()
        .route_service("/grpc.reflection.v1.ServerReflection/{*rest}", reflection)
        .route_service(
            "/grpc.reflection.v1alpha.ServerReflection/{*rest}",
            reflection,
        )
}

/// A port is healthy as long as it answers. Each request finds out whether its region has a leader.
fn add_health(routes: Routes) -> Routes {
    let (reporter, service) = tonic_health::server::health_reporter();
    for name in [KEY_MANAGEMENT, KEY_SETS] {
        // Otherwise tokio would make a task that opens many ports yield, even at a free lock.
        unconstrained(reporter.set_service_status(name, ServingStatus::Serving))
            .now_or_never()
            .expect("nobody else holds the reporter's lock yet");
    }
    routes.add_service(service)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn one_task_can_set_up_many_ports_without_yielding() {
        for _ in 0..200 {
            let router = add_health(Routes::default()).into_axum_router();
            assert!(router.has_routes());
        }
    }
}
