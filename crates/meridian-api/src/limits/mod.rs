//! AWS's parameter constraints and request quotas.

mod quota;
pub(crate) mod throttle;
pub(crate) mod validator;
