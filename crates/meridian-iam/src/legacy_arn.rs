//! The ARNs of release 0.1.0, which wrote `arn:aws:` in every partition but China and GovCloud.
//!
//! Policies, grants and applications still have them, so they are second names of today's ARNs.

use std::borrow::Cow;

use crate::pattern::Variables;

/// Whether the ARNs of a partition used to begin with `arn:aws:`.
pub fn was_aws(partition: &str) -> bool {
    matches!(
        partition,
        "aws-eusc" | "aws-iso" | "aws-iso-b" | "aws-iso-e" | "aws-iso-f"
    )
}

/// The legacy form of a KMS, IAM or STS ARN, if it differs.
pub fn of(arn: &str) -> Option<String> {
    after_partition(arn).map(|rest| format!("arn:aws:{rest}"))
}

/// Whether `written` is `arn` or its legacy form.
pub fn matches(written: &str, arn: &str) -> bool {
    written == arn
        || after_partition(arn).is_some_and(|rest| written.strip_prefix("arn:aws:") == Some(rest))
}

/// Whether two ARNs are equal, or either is the legacy form of the other.
pub fn are_same(one: &str, other: &str) -> bool {
    matches(one, other) || matches(other, one)
}

fn after_partition(arn: &str) -> Option<&str> {
    let (partition, rest) = arn.strip_prefix("arn:")?.split_once(':')?;
    let is_served = || matches!(rest.split_once(':'), Some(("kms" | "iam" | "sts", _)));
    (was_aws(partition) && is_served()).then_some(rest)
}

/// Policy variables, with ARNs in their legacy form.
pub(crate) struct LegacyVariables<'a, V>(pub(crate) &'a V);

impl<V: Variables> Variables for LegacyVariables<'_, V> {
    fn value(&self, key: &str) -> Option<Cow<'_, str>> {
        let value = self.0.value(key)?;
        Some(of(&value).map_or(value, Cow::Owned))
    }
}
