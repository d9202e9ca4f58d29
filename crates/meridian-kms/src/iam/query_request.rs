//! A request of AWS's query protocol: names and values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::IamError;

pub const IAM_VERSION: &str = "2010-05-08";
pub const STS_VERSION: &str = "2011-06-15";

/// What a client has sent to IAM or STS. It may hold a token, so it has no `Debug`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueryRequest(BTreeMap<String, String>);

impl FromIterator<(String, String)> for QueryRequest {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(parameters: I) -> QueryRequest {
        QueryRequest(parameters.into_iter().collect())
    }
}

/// The only operation that needs no region.
pub const GET_CALLER_IDENTITY: &str = "GetCallerIdentity";

/// The only operation that needs no signature.
pub const ASSUME_ROLE_WITH_WEB_IDENTITY: &str = "AssumeRoleWithWebIdentity";

/// The parameter that authenticates that operation. No log may show it.
pub const WEB_IDENTITY_TOKEN: &str = "WebIdentityToken";

/// The STS operations that are served.
pub const STS_OPERATIONS: &[&str] = &[
    "AssumeRole",
    ASSUME_ROLE_WITH_WEB_IDENTITY,
    "GetAccessKeyInfo",
    GET_CALLER_IDENTITY,
    "GetSessionToken",
];

impl QueryRequest {
    /// The operation.
    pub fn action(&self) -> &str {
        self.get("Action").unwrap_or_default()
    }

    /// Whether it is for STS and not for IAM. The API version says so, if there is one.
    pub fn is_for_sts(&self) -> bool {
        match self.get("Version") {
            Some(IAM_VERSION) => false,
            Some(STS_VERSION) => true,
            _ => STS_OPERATIONS.contains(&self.action()),
        }
    }

    /// The refusal of an operation that is not served.
    pub(super) fn invalid_action(&self) -> IamError {
        let (action, version) = (self.action(), self.get("Version").unwrap_or_default());
        let message = format!("Could not find operation {action} for version {version}");
        IamError::new(400, "InvalidAction", message)
    }

    /// Whether a path begins with the `PathPrefix` of the call.
    pub(super) fn has_prefix_of(&self, path: &str) -> bool {
        path.starts_with(self.get("PathPrefix").unwrap_or("/"))
    }

    /// A parameter, if it is there.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Makes a paginated request return a short page.
    pub fn shorten_page(&mut self) {
        let marker = crate::page::short_marker(self.get("Marker"));
        self.0.insert("Marker".to_owned(), marker);
    }

    /// All parameters, by name.
    pub fn parameters(&self) -> impl Iterator<Item = (&str, &str)> {
        let all = self.0.iter();
        all.map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub(super) fn required(&self, name: &str) -> Result<&str, IamError> {
        self.get(name).ok_or_else(|| {
            let member = lower_first(name);
            IamError::validation(format!(
                "1 validation error detected: Value null at '{member}' failed to satisfy \
                 constraint: Member must not be null"
            ))
        })
    }

    /// A name of IAM: letters, digits and `+=,.@_-`.
    pub(super) fn name(&self, parameter: &str, length_max: usize) -> Result<&str, IamError> {
        let name = self.required(parameter)?;
        let of_name = |byte: u8| byte.is_ascii_alphanumeric() || b"+=,.@_-".contains(&byte);
        match (1..=length_max).contains(&name.len()) && name.bytes().all(of_name) {
            true => Ok(name),
            false => {
                let member = lower_first(parameter);
                Err(IamError::validation(format!(
                    "The specified value for {member} is invalid. It must contain only \
                     alphanumeric characters and/or the following: +=,.@_-"
                )))
            }
        }
    }

    /// A number between two others.
    pub(super) fn number(
        &self,
        name: &str,
        (least, most): (u32, u32),
    ) -> Result<Option<u32>, IamError> {
        let Some(text) = self.get(name) else {
            return Ok(None);
        };
        let number = text.parse().ok();
        let number = number.filter(|it| (least..=most).contains(it));
        number.map(Some).ok_or_else(|| {
            let member = lower_first(name);
            IamError::validation(format!(
                "1 validation error detected: Value '{text}' at '{member}' failed to satisfy \
                 constraint: Member must have value between {least} and {most}"
            ))
        })
    }

    /// The items of a list, by the name that each has behind its number, such as `.Key`.
    pub(crate) fn list<'r>(
        &'r self,
        name: &'r str,
        member: &'r str,
    ) -> impl Iterator<Item = &'r str> {
        (1..).map_while(move |at| self.get(&format!("{name}.member.{at}{member}")))
    }

    /// The tags that it brings, by their keys.
    pub(crate) fn tags(&self) -> impl Iterator<Item = (&str, &str)> {
        self.list("Tags", ".Key").zip(self.list("Tags", ".Value"))
    }
}

/// The name of a parameter or a member as error texts and CloudTrail have it.
pub fn lower_first(name: &str) -> String {
    let mut letters = name.chars();
    let first = letters.next().map(|it| it.to_ascii_lowercase());
    first.into_iter().chain(letters).collect()
}
