//! What a call of IAM or STS says about itself, by the condition keys of policies.

use std::borrow::Cow;

use meridian_iam::{ConditionValues, Partition};

use super::QueryContext;
use crate::access::global_conditions::{GlobalConditions, Values, named};
use crate::arn::AccountId;

/// One call when one permission is asked for.
pub(crate) struct QueryConditions<'r, 'c> {
    pub(crate) cx: &'r QueryContext<'c>,
    pub(crate) action: &'r str,
    /// The ARN of what the call is about.
    pub(crate) resource: &'r str,
    /// The account that owns it.
    pub(crate) owner: &'r str,
}

impl ConditionValues for QueryConditions<'_, '_> {
    fn values(&self, key: &str) -> Values<'_> {
        let request = self.cx.request;
        let list = |name| request.list(name, "").map(Cow::from).collect();
        match key {
            "sts:transitivetagkeys" => list("TransitiveTagKeys"),
            "aws:tagkeys" if request.action().starts_with("Untag") => list("TagKeys"),
            _ if key.starts_with("aws:resourcetag/") || key.starts_with("iam:resourcetag/") => {
                self.resource_tag(key)
            }
            _ => match self.value(key) {
                Some(value) => vec![value],
                None => self.global().values(request.tags(), key),
            },
        }
    }

    fn is_known(&self, key: &str) -> bool {
        self.global().is_known(key)
    }
}

impl<'r> QueryConditions<'r, '_> {
    fn global(&self) -> GlobalConditions<'r> {
        GlobalConditions {
            authority: self.cx.authority,
            caller: self.cx.caller,
            known: Some(self.cx.heard),
            now: self.cx.now,
            owner: self.owner,
        }
    }

    fn value(&self, key: &str) -> Option<Cow<'r, str>> {
        let (request, caller) = (self.cx.request, self.cx.caller);
        let is_about_attachment =
            ["iam:Attach", "iam:Detach"].map(|it| self.action.starts_with(it));
        let value = match key {
            "aws:requestedregion" => {
                let signed = caller.client.signed_region.as_ref()?.as_str();
                match self.action.starts_with("iam:") {
                    true => Some(Partition::of_region(signed).global_region),
                    false => Some(signed),
                }
            }
            "iam:awsservicename" => request.get("AWSServiceName"),
            "iam:permissionsboundary" => return self.boundary(),
            "iam:policyarn" if is_about_attachment.contains(&true) => request.get("PolicyArn"),
            "sts:externalid" => request.get("ExternalId"),
            "sts:rolesessionname" => request.get("RoleSessionName"),
            "sts:sourceidentity" if self.action.starts_with("sts:") => {
                let inherited = || caller.issued.as_deref()?.source_identity.as_deref();
                request.get("SourceIdentity").or_else(inherited)
            }
            _ => None,
        };
        value.map(Cow::from)
    }

    /// The boundary that the call sets, or else the one that its user or role has.
    fn boundary(&self) -> Option<Cow<'r, str>> {
        if let Some(given) = self.cx.request.get("PermissionsBoundary") {
            return Some(given.into());
        }
        let account = self.cx.known.account(self.owner.parse().ok()?);
        let entity = account.entities().find(|it| it.arn == self.resource)?;
        entity.boundary.clone().map(Cow::from)
    }

    fn resource_tag(&self, key: &str) -> Values<'r> {
        let Ok(owner) = self.owner.parse::<AccountId>() else {
            return Vec::new();
        };
        let account = self.cx.known.account(owner);
        let entity = account.entities().find(|it| it.arn == self.resource);
        let policy = account.policies.get(self.resource);
        let tags = entity.map(|it| &it.tags).or(policy.map(|it| &it.tags));
        let provider = account
            .oidc_providers
            .values()
            .find(|it| it.arn == self.resource);
        let tags = tags.or(provider.map(|it| &it.tags));
        let (begin, _) = key.split_at("aws:resourcetag/".len());
        named(tags.cloned().unwrap_or_default(), begin, key)
    }
}
