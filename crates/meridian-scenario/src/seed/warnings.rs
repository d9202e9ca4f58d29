//! What version 1 of the seed format accepts, although it is probably a mistake.

use std::collections::BTreeMap;

use meridian_iam::{PolicyDocument, PolicyError, unknown_service_warnings, validate_principals};

use crate::key_rules::{check_alias, key_variable, policy_text};
use crate::seed::Seed;

impl Seed {
    /// One line for each policy, alias or key material that AWS would reject, and for each
    /// ambiguous variable.
    pub fn warnings(&self) -> Vec<String> {
        [
            self.policy_warnings(),
            self.alias_warnings(),
            self.material_warnings(),
        ]
        .concat()
    }

    fn material_warnings(&self) -> Vec<String> {
        let imported = self.keys.iter().filter(|key| key.is_external());
        let warnings = imported.filter_map(|key| {
            let (id, rules) = (key.id(), key.import_rules()?);
            let mut given = key.materials.iter().filter(|it| it.number.is_none());
            let why = given.find_map(|it| rules.violation(&it.decode()?))?;
            Some(format!("AWS would reject key material of key {id}: {why}"))
        });
        warnings.collect()
    }

    fn alias_warnings(&self) -> Vec<String> {
        let (mut warnings, mut variables) = (Vec::new(), BTreeMap::new());
        for (alias, id) in self.names_and_aliases() {
            if alias.starts_with("alias/")
                && let Err(why) = check_alias(alias)
            {
                warnings.push(format!("AWS would reject an alias of key {id}: {why}"));
            }
            let variable = key_variable(alias);
            if let Some((other, other_id)) = variables.insert(variable.clone(), (alias, id))
                && other != alias
                && other_id != id
            {
                warnings.push(format!(
                    "{other} and {alias} both set {variable} in a test run; the last one wins"
                ));
            }
        }
        warnings
    }

    fn policy_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut check = |what: String, validated: Result<PolicyDocument, PolicyError>| {
            if let Err(why) = validated {
                warnings.push(format!("AWS would reject {what}: {why}"));
            }
        };
        for account in &self.accounts {
            let (users, roles) = (account.users.iter(), account.roles.iter());
            let users = users.map(|it| (account.user_arn(it), &it.policies, &None));
            let roles = roles.map(|it| (account.role_arn(it), &it.policies, &it.trust));
            for (arn, policies, trust) in users.chain(roles) {
                for (number, policy) in (1..).zip(policies) {
                    let validated = PolicyDocument::validate_identity(&policy_text(policy));
                    check(format!("policy {number} of {arn}"), validated);
                }
                if let Some(trust) = trust {
                    let validated = PolicyDocument::validate_trust(&policy_text(trust));
                    check(format!("the trust policy of {arn}"), validated);
                }
            }
        }
        let mut unknown_services = Vec::new();
        for key in &self.keys {
            let own = key
                .overrides
                .iter()
                .map(|(region, it)| (region, &it.policy));
            for (region, policy) in own.chain([(&key.region, &key.policy)]) {
                let Some(policy) = policy.as_ref().map(policy_text) else {
                    continue;
                };
                let validated = PolicyDocument::validate(&policy).and_then(|it| {
                    validate_principals(&policy, region.as_str(), &|_| false).map(|()| it)
                });
                check(format!("the policy of key {}", key.id()), validated);
                unknown_services.extend(unknown_service_warnings(&policy));
            }
        }
        warnings.extend(unknown_services);
        warnings
    }
}
