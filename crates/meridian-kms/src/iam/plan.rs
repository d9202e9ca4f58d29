//! Carries out a call of IAM or STS: who may make it, and what it changes.

use meridian_crypto::{Entropy, Vault};
use meridian_iam::{Naming, PolicyDocument, Subject};

use super::conditions::QueryConditions;
use super::{
    ASSUME_ROLE_WITH_WEB_IDENTITY, IamError, QueryRequest, constraints, entities, oidc_providers,
    operations, service_linked_roles, sts, web_identity,
};
use crate::access::judgement::{Denial, PermissionCheck, judge};
use crate::arn::{AccountId, RegionName};
use crate::entry::Change;
use crate::identity::{Account, EntityKind, IssuerKeys, Known};
use crate::region::Region;
use crate::request::{Authority, Caller};
use crate::time::Timestamp;

/// A call of IAM or STS, and what planning it may use.
pub struct QueryContext<'a> {
    pub caller: &'a Caller,
    /// By what rules callers are let in.
    pub authority: Authority<'a>,
    /// Who exists.
    pub known: Known<'a>,
    /// The same as far as STS has heard of it.
    pub heard: Known<'a>,
    /// The keys that verify web identity tokens. `None` if signatures are not verified.
    pub issuer_keys: Option<&'a IssuerKeys>,
    /// What is asked.
    pub request: &'a QueryRequest,
    /// The region's secrets.
    pub vault: &'a Vault,
    /// Randomness.
    pub entropy: &'a mut dyn Entropy,
    /// The node's clock.
    pub now: Timestamp,
    /// How much time that clock has skipped without the clocks of clients, by which sessions expire.
    pub ahead_of_clients_ms: i64,
    /// The other regions, which hear of a change.
    pub others: &'a [RegionName],
}

/// What a call comes to. An answer is the members of AWS's, in XML.
#[allow(
    clippy::large_enum_variant,
    reason = "lives for one call; a box would only cost every answer an allocation"
)]
pub enum QueryPlan {
    /// Nothing changes.
    Reply(String),
    /// The answer once this change is agreed on.
    Commit(Change, String),
}

impl Region {
    /// What would this call of IAM or STS do?
    ///
    /// # Errors
    /// AWS's refusal.
    pub fn plan_query(&self, cx: &mut QueryContext<'_>) -> Result<QueryPlan, IamError> {
        let action = cx.request.action();
        constraints::check(cx.request)?;
        if cx.request.is_for_sts() {
            let response = match action {
                ASSUME_ROLE_WITH_WEB_IDENTITY => web_identity::assume_role(self, cx),
                _ => sts::answer(self, cx),
            };
            return response.map(|xml| QueryPlan::Reply(xml.into_text()));
        }
        let id = cx.caller.account;
        let before = cx.known.account(id);
        let mut account = before.clone();
        // Only a copy changes, and an operation that does not exist needs no permission.
        let done = operations::carry_out(&mut account, cx);
        let done = done.ok_or_else(|| cx.request.invalid_action())?;
        cx.authorize(&format!("iam:{action}"), (&resource(&before, cx), id), None)
            .map_err(|denial| IamError::access_denied(denial.message).with_reason(denial.reason))?;
        service_linked_roles::protect(&before, cx.request)?;
        let answer = done?.into_text();
        if account == before {
            return Ok(QueryPlan::Reply(answer));
        }
        account.version += 1;
        let change = Change::Account {
            id,
            account: Box::new(account),
            others: cx.others.to_vec(),
        };
        Ok(QueryPlan::Commit(change, answer))
    }
}

/// What a call of IAM is about, as policies name it.
fn resource(account: &Account, cx: &QueryContext<'_>) -> String {
    if let Some(provider) = oidc_providers::resource(cx) {
        return provider;
    }
    let named = |kind: EntityKind| {
        let name = cx.request.get(kind.parameter())?;
        let entities = kind.of(account);
        let entity = entities.get(&entities::stored_name(entities, name));
        Some(entity.map_or_else(
            || cx.arn(kind.resource(), cx.request.get("Path").unwrap_or("/"), name),
            |entity| entity.arn.clone(),
        ))
    };
    let policy = || match cx.request.action() {
        "CreatePolicy" => {
            let path = cx.request.get("Path").unwrap_or("/");
            Some(cx.arn("policy", path, cx.request.get("PolicyName")?))
        }
        _ => cx.request.get("PolicyArn").map(str::to_owned),
    };
    let found = EntityKind::ALL.into_iter().find_map(named);
    let found = found.or_else(|| service_linked_roles::resource(cx));
    found.or_else(policy).unwrap_or_else(|| "*".to_owned())
}

impl QueryContext<'_> {
    /// The ARN of something in the caller's account.
    pub(super) fn arn(&self, kind: &str, path: &str, name: &str) -> String {
        let (partition, account) = (self.partition(), self.caller.account);
        format!("arn:{partition}:iam::{account}:{kind}{path}{name}")
    }

    /// That of the caller.
    pub(super) fn partition(&self) -> &str {
        self.caller.principal.split(':').nth(1).unwrap_or("aws")
    }

    /// May the caller do this? If not, here is what to say. `trust` is the policy of the resource,
    /// if it has one.
    pub(super) fn authorize(
        &self,
        action: &str,
        (resource, owner): (&str, AccountId),
        trust: Option<&PolicyDocument>,
    ) -> Result<(), Denial> {
        let asked = PermissionCheck {
            action,
            resource,
            owner: &owner.to_string(),
            resource_policy: trust,
            subject: Subject::Resource,
        };
        let conditions = QueryConditions {
            cx: self,
            action,
            resource,
            owner: asked.owner,
        };
        judge((self.authority, self.caller), &asked, &conditions, &|| {
            Naming::Not
        })
    }
}
