//! Reads the AWS provider's resources from a state file, or from the output of `show -json`.

use std::collections::BTreeMap;

use meridian_input::document::{Error, Node};
use meridian_kms::{KeyId, KeyState, Origin, RegionName};

use super::documents::{list, optional, required, time};
use super::inventory::{Detail, Inventory, KeyArn, Metadata, Target, rotation_period};
use super::notes::Notes;
use crate::key::KeyGrant;

/// One instance of a managed resource.
struct Resource<'a> {
    kind: String,
    /// The provider configuration. Only a state file has it.
    provider: Option<&'a str>,
    values: &'a Node,
}

pub fn read(root: &Node, inventory: &mut Inventory) -> Result<(), Error> {
    check_is_state(root)?;
    let mut resources = Vec::new();
    let module = root.get("values").and_then(|it| it.get("root_module"));
    collect(module.unwrap_or(root), &mut resources, &mut inventory.notes)?;
    let (mut keys, mut details) = (BTreeMap::<KeyId, Vec<_>>::new(), Vec::new());
    for resource in &resources {
        let values = resource.values;
        match resource.kind.as_str() {
            "aws_kms_key"
            | "aws_kms_external_key"
            | "aws_kms_replica_key"
            | "aws_kms_replica_external_key" => {
                let arn = add_key(resource, inventory)?;
                keys.entry(arn.key.id)
                    .or_default()
                    .push((arn, resource.provider));
            }
            "aws_kms_alias" => inventory.add_alias(
                required(values, "name")?,
                KeyArn::of_alias(values, "arn", "target_key_id")?,
            ),
            "aws_kms_key_policy" => {
                details.push((resource, Detail::Policy(required(values, "policy")?)))
            }
            "aws_kms_grant" => details.push((
                resource,
                Detail::Grant(required(values, "grant_id")?, Box::new(grant(values)?)),
            )),
            kind if kind.starts_with("awscc_kms_") => inventory.notes.skip(
                "resource",
                "of the awscc provider; save these keys with the AWS CLI",
            ),
            _ => inventory
                .notes
                .skip("resource", "not a KMS key, alias, grant or key policy"),
        }
    }
    for (resource, detail) in details {
        let mut target = required(resource.values, "key_id")?;
        // All regions of a key have one ID. Resources have a `region` since version 6 of the provider.
        let region: Option<RegionName> = optional(resource.values, "region")?;
        if let Target::Id(id) = &target
            && let Some(known) = keys.get(id)
        {
            let same_provider = known
                .iter()
                .find(|(_, it)| it.is_some() && *it == resource.provider);
            if let Some(region) = region.or(same_provider.map(|(it, _)| it.region.clone())) {
                target = Target::Arn(KeyArn {
                    key: known[0].0.key,
                    region,
                });
            }
        }
        inventory.details.push((Some(target), detail));
    }
    Ok(())
}

fn check_is_state(root: &Node) -> Result<(), Error> {
    let has = |name| root.get(name).is_some();
    let what = if has("planned_values") {
        "this is a plan, whose new keys have no IDs"
    } else if has("encrypted_data") {
        "this state is encrypted"
    } else if has("backend") {
        "this file only configures the backend that has the state"
    } else if optional::<u64>(root, "version")?.is_some_and(|it| it != 4) {
        "only version 4 of the state file is supported"
    } else {
        return Ok(());
    };
    Err(Error::at(
        root.position,
        format!("{what}; import the output of `terraform show -json` or `tofu show -json`"),
    ))
}

fn collect<'a>(
    module: &'a Node,
    found: &mut Vec<Resource<'a>>,
    notes: &mut Notes,
) -> Result<(), Error> {
    for resource in list(module, "resources")? {
        let (instances, field) = match resource.get("instances") {
            Some(_) => (list(resource, "instances")?, "attributes"),
            None => (std::slice::from_ref(resource), "values"),
        };
        for instance in instances {
            if resource.get("mode").and_then(Node::text) == Some("data") {
                notes.skip("data source", "not managed by this state");
            } else if instance
                .get("deposed")
                .or(instance.get("deposed_key"))
                .is_some()
            {
                notes.skip("resource", "deposed, so the next apply destroys it");
            } else {
                found.push(Resource {
                    kind: required(resource, "type")?,
                    provider: resource.get("provider").and_then(Node::text),
                    values: instance.get(field).unwrap_or(instance),
                });
            }
        }
    }
    list(module, "child_modules")?
        .iter()
        .try_for_each(|it| collect(it, found, notes))
}

fn add_key(resource: &Resource<'_>, inventory: &mut Inventory) -> Result<KeyArn, Error> {
    let values = resource.values;
    let arn: KeyArn = required(values, "arn")?;
    let primary: Option<KeyArn> = optional(values, "primary_key_arn")?;
    let origin = match optional::<String>(values, "custom_key_store_id")? {
        Some(_) => Origin::AwsCloudHsm,
        None if resource.kind.ends_with("external_key") => Origin::External,
        None => Origin::AwsKms,
    };
    let is_enabled = optional(values, "is_enabled")?.or(optional(values, "enabled")?);
    let key = inventory.key(arn.clone());
    key.metadata = Some(Metadata {
        spec: optional(values, "key_spec")?.or(optional(values, "customer_master_key_spec")?),
        usage: optional(values, "key_usage")?,
        origin: Some(origin.name().into()),
        state: optional(values, "key_state")?
            .or((is_enabled == Some(false)).then_some(KeyState::Disabled)),
        description: optional(values, "description")?.unwrap_or_default(),
        valid_to: time(values, "valid_to")?,
        primary: Some(primary.unwrap_or(arn.clone()).region),
        ..Metadata::default()
    });
    key.policy = optional(values, "policy")?;
    key.tags = optional(values, "tags_all")?
        .or(optional(values, "tags")?)
        .unwrap_or_default();
    key.rotation_period_days = rotation_period(
        optional(values, "enable_key_rotation")?.or(optional(values, "key_rotation_enabled")?),
        optional(values, "rotation_period_in_days")?,
    );
    Ok(arn)
}

fn grant(values: &Node) -> Result<KeyGrant, Error> {
    let constraints = list(values, "constraints")?.first().unwrap_or(values);
    Ok(KeyGrant {
        name: optional(values, "name")?.unwrap_or_default(),
        grantee: required(values, "grantee_principal")?,
        retiring: optional(values, "retiring_principal")?,
        grantee_service: None,
        retiring_service: None,
        operations: required(values, "operations")?,
        source_arn: None,
        context_subset: optional(constraints, "encryption_context_subset")?.unwrap_or_default(),
        context_equals: optional(constraints, "encryption_context_equals")?.unwrap_or_default(),
    })
}
