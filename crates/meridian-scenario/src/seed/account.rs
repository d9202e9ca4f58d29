//! Accounts and the principals in them.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::seed::oidc_provider::OidcProvider;
use crate::seed::secret_text::SecretText;

/// An AWS account.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Account {
    /// The 12-digit account ID, in quotes.
    #[schemars(regex(pattern = r"^\d{12}$"))]
    pub id: String,
    /// The partition: `aws`, `aws-cn`, `aws-eusc`, `aws-iso`, `aws-iso-b`, `aws-iso-e`, `aws-iso-f`
    /// or `aws-us-gov`.
    #[serde(default = "partition_default")]
    pub partition: String,
    /// The account's place in AWS Organizations. Default: it is in no organization.
    #[serde(default)]
    pub organization: Option<Organization>,
    /// The account's root user.
    #[serde(default)]
    pub root: Root,
    /// The IAM users.
    #[serde(default)]
    pub users: Vec<User>,
    /// The IAM roles.
    #[serde(default)]
    pub roles: Vec<Role>,
    /// The OpenID Connect providers, for `sts:AssumeRoleWithWebIdentity`. Needs version 4.
    #[serde(default)]
    pub oidc_providers: Vec<OidcProvider>,
}

/// What the condition keys `aws:PrincipalOrgID`, `aws:PrincipalOrgPaths`, `aws:ResourceOrgID` and
/// `aws:ResourceOrgPaths` say about an account.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Organization {
    /// The organization ID, such as `o-a1b2c3d4e5`.
    pub id: String,
    /// The root and the organizational units above the account, such as
    /// `r-ab12/ou-ab12-11111111`. Default: `r-root`.
    #[serde(default)]
    pub path: Option<String>,
}

/// The root user of an account. It has no identity policies, and can do whatever a key policy
/// allows the account to do.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Root {
    /// Long-term access keys.
    #[serde(default)]
    pub access_keys: Vec<AccessKeyText>,
}

/// An IAM user.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The user name, unique in the account.
    pub name: String,
    /// The IAM path, which starts and ends with `/`.
    #[serde(default = "path_default")]
    pub path: String,
    /// Long-term access keys.
    #[serde(default)]
    pub access_keys: Vec<AccessKeyText>,
    /// Identity policies, each as an object or a JSON string.
    #[serde(default)]
    pub policies: Vec<Value>,
}

/// An IAM role. Callers use it through a session.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Role {
    /// The role name, unique in the account.
    pub name: String,
    /// The IAM path, which starts and ends with `/`.
    #[serde(default = "path_default")]
    pub path: String,
    /// Identity policies, each as an object or a JSON string.
    #[serde(default)]
    pub policies: Vec<Value>,
    /// The trust policy, as an object or a JSON string. By default, any
    /// principal in the account can assume the role if its own policies allow it.
    #[serde(default)]
    pub trust: Option<Value>,
    /// Sessions that exist from the start.
    #[serde(default)]
    pub sessions: Vec<RoleSession>,
}

/// A role session with its temporary credentials.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleSession {
    /// The session name.
    pub name: String,
    /// The temporary access key.
    pub access_key: AccessKeyText,
    /// The session token that each request must include.
    pub token: SecretText,
    /// The expiration time, such as `2027-01-01T00:00:00Z`. Default: never.
    #[serde(default)]
    pub expires: Option<String>,
}

/// An access key.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AccessKeyText {
    /// The access key ID: letters, digits and `+=.@_-`.
    pub id: String,
    /// The secret access key.
    pub secret: SecretText,
}

fn partition_default() -> String {
    "aws".into()
}

fn path_default() -> String {
    "/".into()
}

impl Account {
    /// The ARN of the account itself.
    pub fn root_arn(&self) -> String {
        let (partition, id) = (&self.partition, &self.id);
        format!("arn:{partition}:iam::{id}:root")
    }

    pub(crate) fn user_arn(&self, user: &User) -> String {
        let (partition, id) = (&self.partition, &self.id);
        format!("arn:{partition}:iam::{id}:user{}{}", user.path, user.name)
    }

    pub(crate) fn role_arn(&self, role: &Role) -> String {
        let (partition, id) = (&self.partition, &self.id);
        format!("arn:{partition}:iam::{id}:role{}{}", role.path, role.name)
    }

    pub(crate) fn session_arn(&self, role: &Role, session: &RoleSession) -> String {
        let (partition, id) = (&self.partition, &self.id);
        let (role, session) = (&role.name, &session.name);
        format!("arn:{partition}:sts::{id}:assumed-role/{role}/{session}")
    }
}
