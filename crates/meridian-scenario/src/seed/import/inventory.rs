//! What the files say about each key in each region, whatever their format and order.

use std::collections::{BTreeMap, BTreeSet};

use meridian_input::document::{Error, Node};
use meridian_kms::{KeyId, KeyRef, KeyState, KmsArn, MaterialState, RegionName, Timestamp};
use serde::Deserialize;

use super::documents::required;
use super::notes::Notes;
use crate::key::KeyGrant;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct KeyArn {
    pub key: KeyRef,
    pub region: RegionName,
}

impl TryFrom<String> for KeyArn {
    type Error = &'static str;

    fn try_from(text: String) -> Result<KeyArn, &'static str> {
        let arn = KmsArn::parse(&text).ok();
        arn.and_then(|it| {
            Some(KeyArn {
                key: it.key()?,
                region: it.region.parse().ok()?,
            })
        })
        .ok_or("expected the ARN of a KMS key")
    }
}

impl KeyArn {
    /// The target of an alias, from the fields with the alias's ARN and the key's ID or ARN.
    pub fn of_alias(alias: &Node, arn: &str, target: &str) -> Result<KeyArn, Error> {
        let id = match required(alias, target)? {
            Target::Arn(arn) => return Ok(arn),
            Target::Id(id) => id,
        };
        let text: String = required(alias, arn)?;
        let key = text
            .split_once(":alias/")
            .and_then(|(start, _)| format!("{start}:key/{id}").try_into().ok());
        key.ok_or_else(|| alias.error_at(&[arn], format!("`{arn}`: expected the ARN of an alias")))
    }
}

/// How a detail names its key.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub enum Target {
    Arn(KeyArn),
    Id(KeyId),
}

impl TryFrom<String> for Target {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Target, &'static str> {
        let target = text
            .parse()
            .map(Target::Id)
            .or_else(|_| text.try_into().map(Target::Arn));
        target.map_err(|_| "expected the ID or ARN of a KMS key")
    }
}

/// What DescribeKey returns.
#[derive(Default)]
pub struct Metadata {
    pub spec: Option<String>,
    pub usage: Option<String>,
    pub origin: Option<String>,
    pub is_aws_managed: bool,
    pub state: Option<KeyState>,
    pub description: String,
    pub valid_to: Option<Timestamp>,
    pub primary: Option<RegionName>,
    pub replicas: Vec<RegionName>,
}

/// An entry of ListKeyRotations.
pub struct ListedMaterial {
    pub id: Option<String>,
    pub state: Option<MaterialState>,
    pub rotated: Option<Timestamp>,
    pub is_imported: bool,
    pub valid_to: Option<Timestamp>,
    pub description: Option<String>,
}

/// One key in one region.
#[derive(Default)]
pub struct RegionalKey {
    pub metadata: Option<Metadata>,
    pub policy: Option<String>,
    pub tags: BTreeMap<String, String>,
    pub aliases: BTreeSet<String>,
    /// By grant ID.
    pub grants: BTreeMap<String, KeyGrant>,
    pub rotation_period_days: Option<i32>,
    pub materials: Vec<ListedMaterial>,
}

/// What a resource or a response adds to a key.
pub enum Detail {
    Policy(String),
    Tags(BTreeMap<String, String>),
    Grant(String, Box<KeyGrant>),
    RotationPeriod(Option<i32>),
    Materials(Vec<ListedMaterial>),
}

pub type Keys = BTreeMap<KeyRef, BTreeMap<RegionName, Box<RegionalKey>>>;

#[derive(Default)]
pub struct Inventory {
    keys: Keys,
    /// By region, account and name.
    aliases: BTreeMap<String, (String, KeyArn)>,
    /// Their keys may be in a later file.
    pub details: Vec<(Option<Target>, Detail)>,
    pub notes: Notes,
}

impl Inventory {
    /// Adds the key if it is new.
    pub fn key(&mut self, arn: KeyArn) -> &mut RegionalKey {
        self.keys
            .entry(arn.key)
            .or_default()
            .entry(arn.region)
            .or_default()
    }

    pub fn add_alias(&mut self, name: String, target: KeyArn) {
        let arn = format!("{}:{}:{name}", target.region, target.key.account);
        let earlier = self.aliases.insert(arn, (name, target.clone()));
        if earlier.is_some_and(|(_, it)| it != target) {
            self.notes
                .skip("alias", "a later input points it to another key");
        }
    }

    /// Gives each alias and detail to its key.
    pub fn resolve(mut self) -> (Keys, Notes) {
        for (name, target) in std::mem::take(&mut self.aliases).into_values() {
            self.key(target).aliases.insert(name);
        }
        // `None` stands for any ID.
        let mut candidates = BTreeMap::<Option<KeyId>, Vec<KeyArn>>::new();
        for (&key, regions) in &self.keys {
            for (region, here) in regions {
                let arn = KeyArn {
                    key,
                    region: region.clone(),
                };
                if here.metadata.is_some() {
                    candidates.entry(None).or_default().push(arn.clone());
                }
                candidates.entry(Some(key.id)).or_default().push(arn);
            }
        }
        let only = |id| {
            candidates
                .get(&id)
                .filter(|it| it.len() == 1)
                .map(|it| it[0].clone())
        };
        for (target, detail) in std::mem::take(&mut self.details) {
            let arn = match target {
                Some(Target::Arn(arn)) => Ok(arn),
                Some(Target::Id(id)) => only(Some(id))
                    .ok_or("its key ID matches no key of the input, or several regions"),
                None => only(None).ok_or(
                    "it names no key; append it to the file with the key's describe-key output",
                ),
            };
            match arn {
                Ok(arn) => detail.add_to(self.key(arn)),
                Err(reason) => self.notes.skip(detail.kind(), reason),
            }
        }
        (self.keys, self.notes)
    }
}

impl Detail {
    fn kind(&self) -> &'static str {
        match self {
            Detail::Policy(_) => "key policy",
            Detail::Tags(_) => "tag list",
            Detail::Grant(..) => "grant",
            Detail::RotationPeriod(_) => "rotation setting",
            Detail::Materials(_) => "rotation list",
        }
    }

    fn add_to(self, key: &mut RegionalKey) {
        match self {
            Detail::Policy(policy) => key.policy = Some(policy),
            Detail::Tags(tags) => key.tags = tags,
            Detail::Grant(id, grant) => drop(key.grants.insert(id, *grant)),
            Detail::RotationPeriod(days) => key.rotation_period_days = days,
            Detail::Materials(materials) => key.materials = materials,
        }
    }
}

/// The period of automatic rotation, if it is enabled.
pub fn rotation_period(is_enabled: Option<bool>, days: Option<i32>) -> Option<i32> {
    (is_enabled == Some(true)).then(|| days.filter(|it| *it != 0).unwrap_or(365))
}
