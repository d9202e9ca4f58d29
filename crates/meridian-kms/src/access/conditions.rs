//! What a request to KMS says about itself, by the condition keys of policies (AWS
//! KMS Developer Guide, "AWS KMS condition keys"; `docs/reference/condition-keys.md`).
//!
//! Members are read by AWS's names, so an operation with a member of a known
//! name needs nothing here.

use std::borrow::Cow;
use std::cell::OnceCell;

use meridian_crypto::Attested;
use meridian_iam::{ConditionValues, Identity, PolicyDocument};
use meridian_proto::MemberValue;

use crate::access::global_conditions::{GlobalConditions, Values, named};
use crate::access::policy;
use crate::access::request_facts::{
    algorithm, attested, encryption_context, grant_constraints, replica_region, request_tags,
    requested_alias, same_key,
};
use crate::key::{Key, Role};
use crate::key_set::{AutomaticRotation, SYMMETRIC_DEFAULT};
use crate::region::Region;
use crate::request::{Caller, Context, Operation, Request};

const DAYS_UNUSED: &str = "kms:trailingdayswithoutkeyusage";
const DAY_MS: i64 = 86_400_000;

/// What one request says about itself when one permission is asked for.
pub(crate) struct Said<'r, 'c> {
    pub(crate) region: &'r Region,
    pub(crate) cx: &'r Context<'c>,
    pub(crate) action: &'r str,
    /// The account that owns the resource.
    pub(crate) owner: &'r str,
    pub(crate) key: Option<&'r Key>,
    /// Verified once, however many registers a policy asks for.
    pub(crate) attested: OnceCell<Option<Attested>>,
}

impl ConditionValues for Said<'_, '_> {
    fn values(&self, key: &str) -> Values<'_> {
        match key.split_once(':') {
            Some(("aws", _)) => self.of_aws(key),
            Some(("kms", _)) => self.of_kms(key),
            // The claims of a web identity.
            Some(_) | None => self.global().values(std::iter::empty(), key),
        }
    }

    fn is_known(&self, key: &str) -> bool {
        self.global().is_known(key)
    }
}

impl<'r> Said<'r, '_> {
    fn global(&self) -> GlobalConditions<'r> {
        GlobalConditions {
            authority: self.cx.authority,
            caller: self.cx.caller,
            known: self.cx.principals,
            now: self.cx.now,
            owner: self.owner,
        }
    }

    fn of_aws(&self, key: &str) -> Values<'r> {
        match (key, self.cx.request) {
            ("aws:requestedregion", request) => {
                let there = replica_region(request, self.action);
                vec![there.unwrap_or(self.region.name().as_str()).into()]
            }
            ("aws:tagkeys", Request::UntagResource(request)) => {
                request.tag_keys.iter().map(Cow::from).collect()
            }
            _ if key.starts_with("aws:resourcetag/") => {
                let tags = self
                    .key
                    .into_iter()
                    .flat_map(|it| &self.cx.authorizing(it).tags);
                named(tags, "aws:ResourceTag/", key)
            }
            (_, request) => {
                let tags = request_tags(request).iter();
                let tags = tags.map(|tag| (tag.tag_key(), tag.tag_value()));
                self.global().values(tags, key)
            }
        }
    }

    fn of_kms(&self, key: &str) -> Values<'r> {
        match (key, self.cx.request) {
            ("kms:resourcealiases", _) => {
                let aliases = self
                    .key
                    .into_iter()
                    .flat_map(|it| &self.cx.authorizing(it).aliases);
                aliases.map(|alias| alias.as_str().into()).collect()
            }
            ("kms:grantoperations", Request::CreateGrant(request)) => {
                request.operations.iter().map(Cow::from).collect()
            }
            ("kms:grantconstrainttype", _) => {
                let [equals, subset] = grant_constraints(self.cx, self.key);
                let kinds = [
                    equals.map(|_| "EncryptionContextEquals"),
                    subset.map(|_| "EncryptionContextSubset"),
                ];
                kinds.into_iter().flatten().map(Cow::from).collect()
            }
            ("kms:encryptioncontextkeys", _) => self.context().map(|it| it.0.into()).collect(),
            _ if key.starts_with("kms:encryptioncontext:") => {
                named(self.context(), "kms:EncryptionContext:", key)
            }
            _ => {
                let value = self.of_request(key).or_else(|| self.of_key(key));
                value.into_iter().collect()
            }
        }
    }

    /// The encryption context; for a grant, that of its constraints.
    fn context(&self) -> impl Iterator<Item = (&'r String, &'r String)> + use<'r> {
        let contexts = match encryption_context(self.cx.request, self.action) {
            None => grant_constraints(self.cx, self.key),
            context => [context, None],
        };
        contexts.into_iter().flatten().flatten()
    }

    /// What a condition key of `kms:` says of the request, with the defaults that AWS shows to
    /// policies.
    fn of_request(&self, key: &str) -> Option<Cow<'r, str>> {
        use Operation::{
            CreateGrant, DisableKey, EnableKeyRotation, ListGrants, ReEncrypt, RevokeGrant,
            ScheduleKeyDeletion, Sign, Verify,
        };
        let request = self.cx.request;
        let member = |name| self.member(name);
        match (key, request.operation()) {
            ("kms:bypasspolicylockoutsafetycheck", _) => member("BypassPolicyLockoutSafetyCheck"),
            ("kms:datakeypairspec", _) => member("KeyPairSpec"),
            ("kms:encryptionalgorithm", _) => {
                algorithm(request, self.action, self.key).map(Cow::from)
            }
            ("kms:expirationmodel", _) => member("ExpirationModel"),
            ("kms:grantconstraintsourcearn", _) => match request {
                Request::CreateGrant(it) => it.constraints.as_ref()?.source_arn.as_ref(),
                _ => None,
            }
            .map(Cow::from),
            ("kms:granteeprincipal", CreateGrant) => member("GranteePrincipal"),
            ("kms:granteeserviceprincipal", CreateGrant) => member("GranteeServicePrincipal"),
            // No service calls here on behalf of a resource.
            ("kms:grantisforawsresource", CreateGrant | ListGrants | RevokeGrant) => {
                Some("false".into())
            }
            ("kms:keyagreementalgorithm", _) => member("KeyAgreementAlgorithm"),
            ("kms:macalgorithm", _) => member("MacAlgorithm"),
            ("kms:messagetype", Sign | Verify) => member("MessageType").or(Some("RAW".into())),
            // Also for the lockout check, which asks about the policy of this name.
            ("kms:policyname", _)
                if matches!(self.action, "kms:GetKeyPolicy" | "kms:PutKeyPolicy") =>
            {
                member("PolicyName").or(Some(policy::NAME.into()))
            }
            ("kms:primaryregion", _) => member("PrimaryRegion"),
            ("kms:reencryptonsamekey", ReEncrypt) => {
                Some(same_key(self.region, self.cx, request).to_string().into())
            }
            ("kms:replicaregion", _) if self.action == Operation::ReplicateKey.action() => {
                member("ReplicaRegion")
            }
            ("kms:requestalias", _) => requested_alias(request, self.action),
            ("kms:retiringprincipal", CreateGrant) => member("RetiringPrincipal"),
            ("kms:retiringserviceprincipal", CreateGrant) => member("RetiringServicePrincipal"),
            // Recorded: also while another period is in force, which such a call keeps.
            ("kms:rotationperiodindays", EnableKeyRotation) => member("RotationPeriodInDays")
                .or_else(|| Some(AutomaticRotation::PERIOD_DAYS_DEFAULT.to_string().into())),
            ("kms:schedulekeydeletionpendingwindowindays", ScheduleKeyDeletion) => {
                member("PendingWindowInDays").or(Some("30".into()))
            }
            ("kms:signingalgorithm", _) => member("SigningAlgorithm"),
            (DAYS_UNUSED, DisableKey | ScheduleKeyDeletion) => {
                let key = self.key?;
                let since = self
                    .region
                    .last_use(&key.key)
                    .map_or(key.created, |it| it.at);
                Some(
                    ((self.cx.now.0 - since.0).max(0) / DAY_MS)
                        .to_string()
                        .into(),
                )
            }
            ("kms:validto", _) => member("ValidTo"),
            ("kms:wrappingalgorithm", _) => member("WrappingAlgorithm"),
            ("kms:wrappingkeyspec", _) => member("WrappingKeySpec"),
            ("kms:recipientattestation:imagesha384", _) => self.register(0),
            _ => self.register(
                key.strip_prefix("kms:recipientattestation:pcr")?
                    .parse()
                    .ok()?,
            ),
        }
    }

    /// A register of the recipient's attestation document, in hexadecimal.
    fn register(&self, index: u64) -> Option<Cow<'r, str>> {
        let attested = self.attested.get_or_init(|| attested(self.cx)).as_ref()?;
        let (_, value) = attested.registers.iter().find(|it| it.0 == index)?;
        Some(hex::encode(value).into())
    }

    /// What a condition key of `kms:` says of the key that the request uses or creates.
    fn of_key(&self, name: &str) -> Option<Cow<'r, str>> {
        let request = self.cx.request;
        let (key, is_replica) = match self.key {
            Some(key) => (key, matches!(key.role, Role::Replica { .. })),
            None if request.operation() == Operation::CreateKey => return self.of_new_key(name),
            // A replica that is being created has the properties of its primary.
            None => {
                replica_region(request, self.action)?;
                let primary = self
                    .region
                    .meant(self.cx.caller, request.text_member("KeyId")?)?;
                (&**self.region.key(&primary)?, true)
            }
        };
        let shared = &key.shared;
        Some(match name {
            "kms:keyspec" | "kms:customermasterkeyspec" => shared.spec.name().into(),
            "kms:keyusage" | "kms:customermasterkeyusage" => shared.usage.name().into(),
            "kms:keyorigin" => shared.origin.name().into(),
            "kms:multiregion" => shared.multi_region.to_string().into(),
            "kms:multiregionkeytype" if shared.multi_region && is_replica => "REPLICA".into(),
            "kms:multiregionkeytype" if shared.multi_region => "PRIMARY".into(),
            _ => return None,
        })
    }

    /// The same for CreateKey.
    fn of_new_key(&self, name: &str) -> Option<Cow<'r, str>> {
        let or = |member, default: &'r str| self.member(member).unwrap_or(default.into());
        Some(match name {
            "kms:keyspec" | "kms:customermasterkeyspec" => self
                .member("KeySpec")
                .unwrap_or_else(|| or("CustomerMasterKeySpec", SYMMETRIC_DEFAULT)),
            "kms:keyusage" | "kms:customermasterkeyusage" => or("KeyUsage", "ENCRYPT_DECRYPT"),
            "kms:keyorigin" => or("Origin", "AWS_KMS"),
            "kms:multiregion" => or("MultiRegion", "false"),
            "kms:multiregionkeytype" if or("MultiRegion", "false") == "true" => "PRIMARY".into(),
            _ => return None,
        })
    }

    /// A member of the request that has one value.
    fn member(&self, name: &str) -> Option<Cow<'r, str>> {
        match self.cx.request.member(name)? {
            MemberValue::Text(text) => Some(text.into()),
            MemberValue::Number(number) => Some(number.to_string().into()),
            MemberValue::Flag(flag) => Some(flag.to_string().into()),
            MemberValue::Time(seconds) => Some(seconds.to_string().into()),
            MemberValue::Texts(_) | MemberValue::Map(_) => None,
        }
    }
}

impl Region {
    /// Whether a policy asks when the key of a request was last used. A node then has to report
    /// the uses that it has noted before the request is planned.
    pub fn asks_for_last_use(
        &self,
        caller: &Caller,
        identity: Option<&Identity>,
        request: &Request,
    ) -> bool {
        let named = request.text_member("KeyId");
        let key = named.and_then(|it| self.key(&self.meant(caller, it)?));
        let of_key = key.and_then(|key| policy::document(key, self.name()));
        let own = identity.into_iter().flat_map(|identity| {
            let limits = identity.limits.iter().flat_map(|it| &it.policies);
            identity.policies.iter().chain(limits)
        });
        let asks = |policy: &PolicyDocument| policy.has_condition_on(DAYS_UNUSED);
        of_key.into_iter().chain(own).any(asks)
    }
}
