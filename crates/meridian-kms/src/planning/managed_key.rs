//! AWS managed keys: a key of each account for an AWS service, made when it is
//! first described by its alias. AWS rotates it every year, and only AWS manages it.

use meridian_crypto::{Entropy, MaterialId, Sealed, Vault};
use serde::{Deserialize, Serialize};

use crate::access::managed_key_policy;
use crate::arn::{AccountId, AliasName, AliasRef, KeyId, KeyRef, RegionName};
use crate::error::KmsError;
use crate::key::{Alias, Key};
use crate::key_set::{AutomaticRotation, Origin, SharedProperties};
use crate::planning::managed_service::{self, ManagedService};
use crate::region::Region;
use crate::region::automatic_rotation::{associate, generate};
use crate::request::{Context, Operation, Request};
use crate::time::Timestamp;

/// Aliases that only AWS may give.
pub(crate) const PREFIX: &str = "alias/aws/";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    key: KeyRef,
    service: String,
    material: MaterialId,
    sealed: Sealed,
}

impl Region {
    /// The managed key that DescribeKey names by its alias and that has to be made first.
    // fidelity: assumed, that no other operation makes one: AWS documents it of DescribeKey.
    pub(crate) fn missing_managed_key(
        &self,
        cx: &mut Context<'_>,
        request: &Request,
    ) -> Result<Option<Change>, KmsError> {
        let Request::DescribeKey(request) = request else {
            return Ok(None);
        };
        let account = cx.caller.account;
        let named = request.key_id.as_deref();
        let alias = named.and_then(|name| own_alias(name, account, self.name()));
        let service = alias.and_then(|alias| alias.strip_prefix(PREFIX));
        let Some(service) = service.filter(|it| {
            ManagedService::find(it).is_some() && self.managed_key(account, it).is_none()
        }) else {
            return Ok(None);
        };
        let change = plan(account, service, cx.now, self.name(), cx.vault, cx.entropy);
        let arn = change.key.arn(self.name());
        self.authorize_in_account(cx, Operation::DescribeKey.action(), &arn)?;
        Ok(Some(change))
    }

    fn managed_key(&self, account: AccountId, service: &str) -> Option<&Alias> {
        self.aliases().get(&alias_of(account, service))
    }
}

/// The name in `alias/…` or in the ARN of an alias of this account here.
fn own_alias<'a>(named: &'a str, account: AccountId, here: &RegionName) -> Option<&'a str> {
    if !named.starts_with("arn:") {
        return Some(named);
    }
    let arn = crate::arn::KmsArn::parse(named).ok()?;
    (arn.account == Some(account) && arn.region == here.as_str()).then_some(arn.resource)
}

/// The aliases that every account has, whether their keys have been made or not.
pub(crate) fn aliases() -> impl Iterator<Item = AliasName> {
    let services = managed_service::LISTED.iter();
    services.map(|service| alias_name(service.id))
}

fn alias_of(account: AccountId, service: &str) -> AliasRef {
    let name = alias_name(service);
    AliasRef { account, name }
}

fn alias_name(service: &str) -> AliasName {
    let name = format!("{PREFIX}{service}").parse();
    name.expect("the prefix of aliases and a service's name")
}

fn plan(
    account: AccountId,
    service: &str,
    now: Timestamp,
    here: &RegionName,
    vault: &Vault,
    entropy: &mut dyn Entropy,
) -> Change {
    let mut random = [0; 16];
    entropy.fill(&mut random);
    let key = KeyRef {
        account,
        id: KeyId::from_random(random, false),
    };
    let shared = SharedProperties::new(here.clone(), Origin::AwsKms, false);
    let (material, sealed) = generate(&Key::new(key, now, shared), vault, entropy);
    Change {
        key,
        service: service.to_owned(),
        material,
        sealed,
    }
}

/// Makes the key, unless another request has made it meanwhile.
pub(crate) fn apply(region: &mut Region, change: &Change) {
    let (account, service) = (change.key.account, &change.service);
    if region.managed_key(account, service).is_some() {
        return;
    }
    let (here, now) = (region.name().clone(), region.now());
    let mut shared = SharedProperties::new(here.clone(), Origin::AwsKms, false);
    shared.automatic = Some(AutomaticRotation {
        period_days: AutomaticRotation::PERIOD_DAYS_DEFAULT,
        next: now.plus_days(AutomaticRotation::PERIOD_DAYS_DEFAULT.into()),
    });
    let mut key = Key::new(change.key, now, shared);
    let known = ManagedService::find(service);
    key.description = known.map(ManagedService::description).unwrap_or_default();
    let name = known.map_or(service.as_str(), |it| it.name);
    key.policy = Some(managed_key_policy::text(account, (service, name), &here)).into();
    key.managed_for = Some(service.as_str().into());
    associate(&mut key, change.material, change.sealed.clone());
    let alias = alias_of(account, service);
    key.aliases.insert(alias.name.clone());
    let target = Alias {
        target: change.key.id,
        created: now,
        updated: now,
    };
    region.aliases_mut().insert(alias, target);
    region.put(key);
}

#[cfg(test)]
mod tests;
