//! Principals that are well-formed, but cannot exist in the region of a new key policy.

use crate::aws_regions::{is_aws_region, looks_like_region};
use crate::json::Json;
use crate::legacy_arn;
use crate::partition::Partition;
use crate::policy_error::PolicyError;
use crate::validation::statements;

/// One service per line. `update_services.py` writes it.
const SERVICES: &str = include_str!("../data/services.txt");

/// Limits what one request can write to the log.
const WARNINGS_MAX: usize = 5;

/// Checks the principals of a new key policy. `is_cluster_region` admits regions that AWS lacks.
///
/// # Errors
/// AWS would return MalformedPolicyDocumentException.
pub fn validate_principals(
    text: &str,
    region: &str,
    is_cluster_region: &dyn Fn(&str) -> bool,
) -> Result<(), PolicyError> {
    let policy = Json::parse(text)?;
    if principal_outside(text, Partition::of_region(region).name).is_some() {
        return Err(PolicyError::InvalidPrincipals);
    }
    let is_valid_region = |name: &str| {
        (is_aws_region(name) || is_cluster_region(name))
            && Partition::of_region(name) == Partition::of_region(region)
    };
    // fidelity: assumed, AWS's message is recorded only for a region that KMS did not know.
    let is_impossible = |label: &str| {
        label.split('-').any(str::is_empty) || looks_like_region(label) && !is_valid_region(label)
    };
    if principals(&policy, "Service").any(|it| it.split('.').any(is_impossible)) {
        let message = "Policy contains a statement with one or more invalid service principals.";
        return Err(PolicyError::Refused(message.into()));
    }
    Ok(())
}

/// The first principal of a policy whose ARN is not in this partition.
pub fn principal_outside(text: &str, partition: &str) -> Option<String> {
    let is_own = |name: &str| name == partition || name == "aws" && legacy_arn::was_aws(partition);
    let policy = Json::parse(text).ok()?;
    let mut arns = principals(&policy, "AWS").filter(|it| it.starts_with("arn:"));
    let found = arns.find(|it| !it.split(':').nth(1).is_some_and(is_own));
    found.map(str::to_owned)
}

/// A warning for each service principal that may be misspelled. AWS publishes no list of them, so
/// they cannot be rejected.
pub fn unknown_service_warnings(text: &str) -> Vec<String> {
    let is_unknown = |principal: &&str| {
        let name = principal.split_once(".amazonaws.com").map(|it| it.0);
        let service = name.and_then(|it| it.rsplit('.').find(|it| !looks_like_region(it)));
        service.is_some_and(|service| !SERVICES.lines().any(|it| it == service))
    };
    let policy = Json::parse(text).unwrap_or(Json::Null);
    let unknown = principals(&policy, "Service").filter(is_unknown);
    unknown.take(WARNINGS_MAX).map(|it| {
        format!(
            "unknown service principal {it:?}: check its name, because AWS rejects a key policy \
             with a service that does not exist"
        )
    }).collect()
}

/// The principals of one type, in Principal and NotPrincipal.
fn principals<'j>(policy: &'j Json, kind: &'j str) -> impl Iterator<Item = &'j str> {
    statements(policy)
        .flat_map(|it| [it.member("Principal"), it.member("NotPrincipal")])
        .filter_map(move |it| it?.member(kind))
        .flat_map(Json::items)
        .filter_map(Json::text)
}
