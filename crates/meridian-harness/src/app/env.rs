//! The environment variables that point an application at a cluster, and away from a real account.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Context;
use meridian_node::is_aws_region;
use meridian_proto::v1::RoleSession;
use meridian_scenario::seed::Seed;
use serde_json::{Value, json};

use crate::app::aws_config::{AwsConfig, Credentials};
use crate::app::env_var::env_var;

/// Sources of real credentials, and what belongs to them.
const CREDENTIAL_VARIABLES: [&str; 20] = [
    "AMAZON_ACCESS_KEY_ID",
    "AMAZON_SECRET_ACCESS_KEY",
    "AMAZON_SESSION_TOKEN",
    "AWS_ACCESS_KEY",
    "AWS_BEARER_TOKEN_BEDROCK",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CREDENTIAL_EXPIRATION",
    "AWS_CREDENTIAL_FILE",
    "AWS_CREDENTIAL_SCOPE",
    "AWS_DEFAULT_PROFILE",
    "AWS_PROFILE",
    "AWS_ROLE_ARN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_SECRET_KEY",
    "AWS_SECURITY_TOKEN",
    "AWS_SESSION_TOKEN",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
];

/// Changes to the environment of a process.
#[derive(Clone, Default)]
pub struct AppEnv {
    pub set: BTreeMap<String, String>,
    pub unset: BTreeSet<&'static str>,
}

impl AppEnv {
    /// Sends KMS calls to the cluster, whatever the user's settings say.
    fn for_kms(endpoint: &str) -> AppEnv {
        let mut env = AppEnv::default();
        env.insert("AWS_ENDPOINT_URL_KMS", endpoint);
        env.insert("MERIDIAN_ENDPOINT", endpoint);
        if let Some(target) = grpc_target(endpoint) {
            env.insert("MERIDIAN_GRPC_TARGET", &target);
        }
        // Unsetting these is not enough: the config file may have them too.
        env.insert("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "false");
        env.insert("AWS_USE_FIPS_ENDPOINT", "false");
        env.insert("AWS_USE_DUALSTACK_ENDPOINT", "false");
        let no_proxy = no_proxy(endpoint);
        env.insert("NO_PROXY", &no_proxy);
        env.insert("no_proxy", &no_proxy);
        env
    }

    /// Sends KMS, STS and IAM calls to the cluster, with test credentials in the environment.
    pub fn with_test_credentials(endpoint: &str) -> AppEnv {
        let mut env = AppEnv::for_kms(endpoint);
        env.insert("AWS_ENDPOINT_URL_STS", endpoint);
        env.insert("AWS_ENDPOINT_URL_IAM", endpoint);
        env.insert_test_credentials();
        env
    }

    /// Leaves the application no way to the user's account. Writes its AWS files into `directory`.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn isolated(
        endpoint: &str,
        directory: &Path,
        secret: Option<&str>,
    ) -> anyhow::Result<AppEnv> {
        let credentials = [
            ("AWS_ACCESS_KEY_ID", "test"),
            ("AWS_SECRET_ACCESS_KEY", secret.unwrap_or("test")),
        ];
        AppEnv::isolated_with(endpoint, directory, &credentials)
    }

    /// Like [`AppEnv::isolated`], with a role's session in place of the test credentials.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn with_role(
        endpoint: &str,
        directory: &Path,
        session: &RoleSession,
    ) -> anyhow::Result<AppEnv> {
        let credentials = [
            ("AWS_ACCESS_KEY_ID", session.access_key_id.as_str()),
            ("AWS_SECRET_ACCESS_KEY", &session.secret_access_key),
            ("AWS_SESSION_TOKEN", &session.session_token),
        ];
        let mut env = AppEnv::isolated_with(endpoint, directory, &credentials)?;
        // The plugin for moto then keeps these credentials for KMS.
        env.insert("MERIDIAN_IDENTITIES", "defined");
        Ok(env)
    }

    fn isolated_with(
        endpoint: &str,
        directory: &Path,
        credentials: Credentials<'_>,
    ) -> anyhow::Result<AppEnv> {
        let mut env = AppEnv::with_test_credentials(endpoint);
        env.unset.extend(CREDENTIAL_VARIABLES);
        for (name, value) in credentials {
            env.unset.remove(*name);
            env.insert(name, value);
        }
        env.insert("AWS_EC2_METADATA_DISABLED", "true");
        let config = AwsConfig::of_user();
        let write = |name: &str, text: String| {
            let path = std::path::absolute(directory.join(name))?;
            let written = std::fs::write(&path, text);
            written.with_context(|| format!("writing {}", path.display()))?;
            anyhow::Ok(path.to_string_lossy().into_owned())
        };
        let config_file = write("config", config.config_file(endpoint, credentials))?;
        let credentials = write("credentials", config.credentials_file(credentials))?;
        env.insert("AWS_CONFIG_FILE", &config_file);
        env.insert("AWS_SHARED_CREDENTIALS_FILE", &credentials);
        // The older SDKs for Java and Python have files of their own.
        env.insert("AWS_CREDENTIAL_PROFILES_FILE", &credentials);
        env.insert("BOTO_CONFIG", "/dev/null");
        // This variable would override the endpoints of the user's profiles.
        let own = env_var(&["AWS_ENDPOINT_URL"]);
        let is_own = own.is_some() && own != env_var(&["MERIDIAN_ENDPOINT"]);
        if !is_own && !config.has_endpoints() {
            env.insert("AWS_ENDPOINT_URL", endpoint);
        }
        Ok(env)
    }

    /// Keeps the user's credentials, profiles and other services. A user without any credentials
    /// gets test credentials, since an SDK signs every call.
    pub fn with_real_aws(endpoint: &str) -> AppEnv {
        let mut env = AppEnv::for_kms(endpoint);
        let has_variables = env_var(&["AWS_ACCESS_KEY_ID"]).or(env_var(&CREDENTIAL_VARIABLES));
        if has_variables.is_none() && !AwsConfig::of_user().has_profiles() {
            env.insert_test_credentials();
        }
        env
    }

    /// What the client packages get from `meridian env` and with a lease. `real_aws` is the part that
    /// sends KMS requests to the cluster, without what replaces the user's account.
    pub fn document(&self) -> Value {
        let for_kms = AppEnv::for_kms("").set;
        let mut kept = self.set.clone();
        kept.retain(|name, _| for_kms.contains_key(name) || name.starts_with("MERIDIAN_"));
        json!({"set": self.set, "unset": self.unset, "real_aws": {"set": kept, "unset": []}})
    }

    /// Keeps the user's default region, if the cluster can have it. Otherwise it is the first of
    /// `regions`.
    pub fn set_default_region(&mut self, regions: &[String]) {
        self.choose_default_region(regions, is_aws_region);
    }

    /// Keeps the user's default region only if it is one of `regions`. Otherwise it is the first.
    pub(crate) fn set_default_region_among(&mut self, regions: &[String]) {
        self.choose_default_region(regions, |_| false);
    }

    /// Whether the user's environment or config file names a default region.
    pub fn user_has_region() -> bool {
        env_var(&["AWS_REGION", "AWS_DEFAULT_REGION"]).is_some()
            || AwsConfig::of_user().default_region().is_some()
    }

    fn choose_default_region(&mut self, regions: &[String], allows_other: fn(&str) -> bool) {
        let configured = AwsConfig::of_user().default_region().map(str::to_owned);
        let is_possible = |it: &String| regions.contains(it) || allows_other(it);
        for names in [
            ["AWS_REGION", "AWS_DEFAULT_REGION"],
            ["AWS_DEFAULT_REGION", "AWS_REGION"],
        ] {
            let own = env_var(&names).or(configured.clone()).filter(is_possible);
            if let Some(region) = own.as_ref().or(regions.first()) {
                self.insert(names[0], region);
            }
        }
    }

    /// Sets `MERIDIAN_KEY_TENANT_7` for the key named `tenant-7` or `alias/tenant-7`.
    pub(crate) fn add_key(&mut self, name: &str, id: &str) {
        self.insert(&meridian_scenario::key_variable(name), id);
    }

    /// Adds the keys of a seed file by their aliases.
    pub(crate) fn add_seeded_keys(&mut self, seed: &Seed) {
        for (name, id) in seed.key_variables() {
            self.insert(&name, &id.to_string());
        }
    }

    pub(crate) fn insert(&mut self, name: &str, value: &str) {
        self.set.insert(name.to_owned(), value.to_owned());
    }

    /// Puts a value before what the variable has here, or else in our own environment.
    pub(crate) fn prepend(&mut self, name: &str, separator: &str, value: &str) {
        let own = self.set.get(name).cloned().or_else(|| env_var(&[name]));
        let own = own.map(|it| format!("{separator}{it}"));
        self.insert(name, &format!("{value}{}", own.unwrap_or_default()));
    }

    /// The same after it, for a variable whose last setting wins.
    pub(crate) fn append(&mut self, name: &str, separator: &str, value: &str) {
        let own = self.set.get(name).cloned().or_else(|| env_var(&[name]));
        let own = own.map(|it| format!("{it}{separator}"));
        self.insert(name, &format!("{}{value}", own.unwrap_or_default()));
    }

    fn insert_test_credentials(&mut self) {
        self.insert("AWS_ACCESS_KEY_ID", "test");
        self.insert("AWS_SECRET_ACCESS_KEY", "test");
    }
}

/// The `host:port` of an endpoint, which gRPC clients take instead of a URL.
pub fn grpc_target(endpoint: &str) -> Option<String> {
    let uri = endpoint.parse::<http::Uri>().ok()?;
    let default_port = if uri.scheme_str() == Some("https") {
        443
    } else {
        80
    };
    let port = uri.port_u16().unwrap_or(default_port);
    Some(format!("{}:{port}", uri.host()?))
}

/// The user's `NO_PROXY` with loopback and the cluster's host.
fn no_proxy(endpoint: &str) -> String {
    let own = ["no_proxy", "NO_PROXY"].map(|it| env_var(&[it]).unwrap_or_default());
    let own = own.iter().flat_map(|it| it.split(',')).map(str::trim);
    let uri = endpoint.parse::<http::Uri>().unwrap_or_default();
    let mut hosts = Vec::new();
    for host in own
        .chain(["localhost", "127.0.0.1", "::1"])
        .chain(uri.host())
    {
        if !host.is_empty() && !hosts.contains(&host) {
            hosts.push(host);
        }
    }
    // Most clients understand the wildcard only when it stands alone.
    match hosts.contains(&"*") {
        true => "*".to_owned(),
        false => hosts.join(","),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grpc_target_always_has_a_port() {
        for (endpoint, target) in [
            ("http://127.0.0.1:4599/", "127.0.0.1:4599"),
            ("http://[::1]:4599", "[::1]:4599"),
            ("http://kms", "kms:80"),
            ("https://kms", "kms:443"),
        ] {
            assert_eq!(
                AppEnv::for_kms(endpoint).set["MERIDIAN_GRPC_TARGET"],
                target
            );
        }
    }

    #[test]
    fn a_key_gets_a_variable_by_its_name() {
        let mut env = AppEnv::default();
        env.add_key("alias/tenant-7", "a");
        env.add_key("orders", "b");
        let names: Vec<_> = env.set.keys().collect();
        assert_eq!(names, ["MERIDIAN_KEY_ORDERS", "MERIDIAN_KEY_TENANT_7"]);
    }
}
