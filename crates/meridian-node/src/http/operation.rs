//! Adds the routes that `proto/` declares, so that none exists without a permission.

use axum::Router;
use axum::handler::Handler;
use axum::http::Method;
use axum::routing::{MethodFilter, on};
use meridian_proto::control::ControlOperation;

pub trait RouterExt<S> {
    /// Serves all HTTP routes of the operation with one handler.
    fn operation<T: 'static>(
        self,
        operation: ControlOperation,
        handler: impl Handler<T, S>,
    ) -> Self;
}

impl<S: Clone + Send + Sync + 'static> RouterExt<S> for Router<S> {
    fn operation<T: 'static>(
        mut self,
        operation: ControlOperation,
        handler: impl Handler<T, S>,
    ) -> Self {
        for route in operation.http {
            self = self.route(route.path, on(method_filter(route.method), handler.clone()));
        }
        self
    }
}

fn method_filter(method: &str) -> MethodFilter {
    let filter = method
        .parse::<Method>()
        .ok()
        .and_then(|it| it.try_into().ok());
    filter.expect("the build has checked the method")
}
