//! The operations on the cluster itself, with the permissions and routes that `proto/` declares.
//! Each has a constant that is named after its method, such as [`RESET`].

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ControlOperation {
    /// Its name in the audit log.
    pub name: &'static str,
    pub permission: Permission,
    /// Such as `/meridian.v1.Control/Reset`.
    pub grpc_path: Option<&'static str>,
    pub http: &'static [Route],
    /// The routes of other emulators that do the same.
    pub emulated: &'static [Route],
}

/// Who may call an operation if authorization is enforced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    Public,
    Authenticated,
    /// Callers whose policies allow this action, such as `meridian:InjectFault`.
    Action(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    pub method: &'static str,
    /// A segment in braces is a parameter, as in `/members/{region}`.
    pub path: &'static str,
}

include!(concat!(env!("OUT_DIR"), "/control.rs"));

/// The operation of a gRPC or HTTP request.
pub fn find(method: &str, path: &str) -> Option<&'static ControlOperation> {
    ALL.iter().find(|operation| {
        let mut routes = operation.http.iter().chain(operation.emulated);
        operation.grpc_path == Some(path) || routes.any(|route| route.matches(method, path))
    })
}

impl ControlOperation {
    /// The method and the path of the HTTP route that takes these parameters.
    pub fn http_request(&self, parameters: &[&str]) -> Option<(&'static str, String)> {
        let mut routes = self.http.iter();
        routes.find_map(|route| Some((route.method, route.path_with(parameters)?)))
    }
}

impl Route {
    fn matches(&self, method: &str, path: &str) -> bool {
        let (expected, actual) = (self.path.split('/'), path.split('/'));
        self.method == method
            && expected.clone().count() == actual.clone().count()
            && expected
                .zip(actual)
                .all(|(a, b)| a == b || a.starts_with('{'))
    }

    fn path_with(&self, parameters: &[&str]) -> Option<String> {
        let mut parameters = parameters.iter().copied();
        let segments = self.path.split('/').map(|it| match it.starts_with('{') {
            true => parameters.next(),
            false => Some(it),
        });
        let path = segments.collect::<Option<Vec<_>>>()?.join("/");
        parameters.next().is_none().then_some(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_route_gets_the_permission_of_another_operation() {
        for operation in ALL {
            for route in operation.http.iter().chain(operation.emulated) {
                let path = route.path.replace(['{', '}'], "");
                assert_eq!(find(route.method, &path), Some(operation));
            }
        }
        assert_eq!(
            find("POST", "/meridian.v1.Chaos/AddFault"),
            Some(&ADD_FAULT)
        );
        assert_eq!(find("HEAD", "/chaos/faults"), None);
        assert_eq!(find("POST", "/chaos/other"), None);
    }

    #[test]
    fn the_parameters_select_the_route() {
        let path = |parameters: &[&str]| LIST_MEMBERS.http_request(parameters).map(|it| it.1);
        assert_eq!(path(&[]).unwrap(), "/members");
        assert_eq!(path(&["eu"]).unwrap(), "/members/eu");
        assert_eq!(path(&["eu", "1"]), None);
    }
}
