//! Reads the output of `aws kms` commands.

use std::collections::BTreeSet;

use meridian_input::document::{Error, Node};

use super::documents::{list, optional, required, time};
use super::inventory::{
    Detail, Inventory, KeyArn, ListedMaterial, Metadata, Target, rotation_period,
};
use crate::key::KeyGrant;

/// Reads one file. A response that names no key is about the key that the file described last.
#[derive(Default)]
pub struct Reader {
    described: Option<KeyArn>,
    /// The responses without a key since then.
    seen: BTreeSet<&'static str>,
}

impl Reader {
    pub fn read(&mut self, root: &Node, inventory: &mut Inventory) -> Result<(), Error> {
        if optional(root, "Truncated")? == Some(true)
            || optional::<String>(root, "NextToken")?.is_some()
        {
            inventory.notes.assume(
                "truncated list",
                "taken as complete; save it without --max-items, --limit and --no-paginate",
            );
        }
        if let Some(key) = root.get("KeyMetadata") {
            let arn: KeyArn = required(key, "Arn")?;
            inventory.key(arn.clone()).metadata = Some(metadata(key)?);
            self.described = Some(arn);
            self.seen.clear();
        }
        for key in list(root, "Keys")? {
            inventory.key(required(key, "KeyArn")?);
        }
        for alias in list(root, "Aliases")? {
            match optional::<String>(alias, "TargetKeyId")? {
                Some(_) => inventory.add_alias(
                    required(alias, "AliasName")?,
                    KeyArn::of_alias(alias, "AliasArn", "TargetKeyId")?,
                ),
                None => inventory
                    .notes
                    .skip("alias", "predefined by AWS, without a key"),
            }
        }
        for name in ["Policy", "Tags"] {
            if root.get(name).is_some() && !self.seen.insert(name) {
                return Err(root.error_at(&[name], format!("a second `{name}` for one key; put each after the describe-key output of its key")));
            }
        }
        for (node, detail) in details(root)? {
            let target = match (optional(node, "KeyId")?, self.described.clone()) {
                (Some(Target::Id(id)), Some(arn)) if id == arn.key.id => Some(Target::Arn(arn)),
                (named, described) => named.or(described.map(Target::Arn)),
            };
            inventory.details.push((target, detail));
        }
        Ok(())
    }
}

/// Each with the object whose `KeyId` may name its key.
fn details(root: &Node) -> Result<Vec<(&Node, Detail)>, Error> {
    let mut details = Vec::new();
    if let Some(policy) = optional(root, "Policy")? {
        details.push((root, Detail::Policy(policy)));
    }
    if root.get("Tags").is_some() {
        let tag = |it| {
            Ok((
                required(it, "TagKey")?,
                optional(it, "TagValue")?.unwrap_or_default(),
            ))
        };
        let tags = list(root, "Tags")?
            .iter()
            .map(tag)
            .collect::<Result<_, Error>>()?;
        details.push((root, Detail::Tags(tags)));
    }
    if let is_enabled @ Some(_) = optional(root, "KeyRotationEnabled")? {
        let days = rotation_period(is_enabled, optional(root, "RotationPeriodInDays")?);
        details.push((root, Detail::RotationPeriod(days)));
    }
    for it in list(root, "Grants")? {
        details.push((
            it,
            Detail::Grant(required(it, "GrantId")?, Box::new(grant(it)?)),
        ));
    }
    if let entries @ [first, ..] = list(root, "Rotations")? {
        let materials = entries.iter().map(material).collect::<Result<_, _>>()?;
        details.push((first, Detail::Materials(materials)));
    }
    Ok(details)
}

fn metadata(key: &Node) -> Result<Metadata, Error> {
    let regions = key.get("MultiRegionConfiguration").unwrap_or(key);
    let region = |it| required(it, "Region");
    Ok(Metadata {
        spec: optional(key, "KeySpec")?.or(optional(key, "CustomerMasterKeySpec")?),
        usage: optional(key, "KeyUsage")?,
        origin: optional(key, "Origin")?,
        is_aws_managed: key.get("KeyManager").and_then(Node::text) == Some("AWS"),
        state: optional(key, "KeyState")?,
        description: optional(key, "Description")?.unwrap_or_default(),
        valid_to: time(key, "ValidTo")?,
        primary: regions.get("PrimaryKey").map(region).transpose()?,
        replicas: list(regions, "ReplicaKeys")?
            .iter()
            .map(region)
            .collect::<Result<_, _>>()?,
    })
}

fn grant(grant: &Node) -> Result<KeyGrant, Error> {
    let constraints = grant.get("Constraints").unwrap_or(grant);
    let grantee_service: Option<String> = optional(grant, "GranteeServicePrincipal")?;
    let retiring_service: Option<String> = optional(grant, "RetiringServicePrincipal")?;
    Ok(KeyGrant {
        name: optional(grant, "Name")?.unwrap_or_default(),
        grantee: match grantee_service {
            Some(_) => String::new(),
            None => required(grant, "GranteePrincipal")?,
        },
        retiring: optional(grant, "RetiringPrincipal")?.filter(|_| retiring_service.is_none()),
        grantee_service,
        retiring_service,
        operations: required(grant, "Operations")?,
        source_arn: optional(constraints, "SourceArn")?,
        context_subset: optional(constraints, "EncryptionContextSubset")?.unwrap_or_default(),
        context_equals: optional(constraints, "EncryptionContextEquals")?.unwrap_or_default(),
    })
}

fn material(entry: &Node) -> Result<ListedMaterial, Error> {
    Ok(ListedMaterial {
        id: optional(entry, "KeyMaterialId")?,
        state: optional(entry, "KeyMaterialState")?,
        rotated: time(entry, "RotationDate")?,
        is_imported: entry.get("ImportState").and_then(Node::text) != Some("PENDING_IMPORT"),
        valid_to: time(entry, "ValidTo")?,
        description: optional(entry, "KeyMaterialDescription")?,
    })
}
