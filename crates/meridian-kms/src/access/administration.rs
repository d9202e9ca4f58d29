//! Rights to do something to a cluster rather than to its keys, such as `meridian:InjectFault`.

use std::borrow::Cow;

use meridian_iam::{ConditionValues, Naming, Subject};

use super::global_conditions::GlobalConditions;
use super::judgement::{PermissionCheck, judge};
use crate::request::{Authority, Caller};
use crate::time::Timestamp;

/// May a caller do this by its own policies?
///
/// # Errors
/// It may not; the error is AWS's text.
pub fn may_administer(
    (authority, caller): (Authority<'_>, &Caller),
    action: &str,
    now: Timestamp,
) -> Result<(), String> {
    if caller.issued.as_ref().is_some_and(|it| it.owns_cluster) {
        return Ok(());
    }
    let asked = PermissionCheck {
        action,
        resource: "*",
        owner: &caller.account.to_string(),
        resource_policy: None,
        subject: Subject::Resource,
    };
    let conditions = CallConditions(GlobalConditions {
        authority,
        caller,
        known: None,
        now,
        owner: asked.owner,
    });
    judge((authority, caller), &asked, &conditions, &|| Naming::Not).map_err(|it| it.message)
}

struct CallConditions<'a>(GlobalConditions<'a>);

impl ConditionValues for CallConditions<'_> {
    fn values(&self, key: &str) -> Vec<Cow<'_, str>> {
        self.0.values(std::iter::empty(), key)
    }

    fn is_known(&self, key: &str) -> bool {
        self.0.is_known(key)
    }
}
