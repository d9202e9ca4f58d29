//! Reduces a record to what a scenario needs of it.

use std::ops::Range;
use std::time::UNIX_EPOCH;

use meridian_kms::{AccountId, ErrorCode, KeyState, KmsArn, Operation, RegionName};
use serde_json::Value;

use crate::call::Action;
use crate::decode::{Fields, Listing};
use crate::key_kind::KindHints;
use crate::tally::Reason;

const SOURCE: &str = "kms.amazonaws.com";

/// The years 2010 to 2099, which no scenario is too short for.
const TIMES_MS: Range<i64> = 1_262_304_000_000..4_102_444_800_000;

/// A call to KMS, or something that KMS did by itself.
pub(crate) struct Record {
    /// The same for all copies of the record, if it has an ID.
    pub(crate) identity: Option<String>,
    pub(crate) at_ms: i64,
    pub(crate) region: RegionName,
    pub(crate) action: Action,
    /// The error code, as a client gets it.
    pub(crate) error: Option<String>,
    /// The key state that the error message names.
    pub(crate) state: Option<KeyState>,
    /// The key ID.
    pub(crate) key: Option<String>,
    pub(crate) account: Option<AccountId>,
    /// The alias that names the key, or that the call is about.
    pub(crate) alias: Option<String>,
    /// The region of the key's ARN, if the call failed because that is another one.
    pub(crate) arn_region: Option<RegionName>,
    /// The region of the new replica, or the new primary region.
    pub(crate) to: Option<RegionName>,
    /// The key material ID.
    pub(crate) material: Option<String>,
    /// Whether the `importType` is `NEW_KEY_MATERIAL`.
    pub(crate) is_new: Option<bool>,
    /// The `pendingWindowInDays`.
    pub(crate) days: Option<i64>,
    pub(crate) hints: KindHints,
    pub(crate) rotation: RotationFacts,
}

/// What a record says about rotations.
#[derive(Default)]
pub(crate) struct RotationFacts {
    /// The ID of the material that the call encrypted with, which was therefore current.
    pub(crate) used: Option<String>,
    /// The ID of the material before this rotation.
    pub(crate) previous: Option<String>,
    pub(crate) is_automatic: bool,
    /// It begins a rotation whose end a later record shows.
    pub(crate) ends_later: bool,
    /// It is not in the trail: see [`Record::implied_rotation`].
    pub(crate) is_implied: bool,
}

impl RotationFacts {
    fn of(fields: &Fields, action: Action) -> RotationFacts {
        let details = fields.get("serviceeventdetails");
        let data = fields.get("additionaleventdata");
        let encrypts =
            action.is(Operation::Encrypt) || action.name().starts_with("GenerateDataKey");
        let used = data["keyMaterialId"].as_str().filter(|_| encrypts);
        RotationFacts {
            used: used.map(str::to_owned),
            previous: details["previousKeyMaterialId"].as_str().map(str::to_owned),
            is_automatic: details["rotationType"] == "AUTOMATIC",
            ..RotationFacts::default()
        }
    }
}

impl Record {
    /// The rotation to the material that this call has used.
    pub(crate) fn implied_rotation(&self) -> Record {
        Record {
            identity: None,
            at_ms: self.at_ms,
            region: self.region.clone(),
            action: Action::RotateKey,
            error: None,
            state: None,
            key: self.key.clone(),
            account: self.account,
            alias: None,
            arn_region: None,
            to: None,
            material: self.rotation.used.clone(),
            is_new: None,
            days: None,
            hints: KindHints::of(&Value::Null, &Value::Null),
            rotation: RotationFacts {
                is_implied: true,
                ..RotationFacts::default()
            },
        }
    }
}

/// Reads a record, or gives the reason and the event name to count it under.
pub(crate) fn record(fields: &Fields) -> Result<Record, (Reason, &'static str)> {
    let source = fields.text("eventsource");
    if !source.is_some_and(|it| it.eq_ignore_ascii_case(SOURCE)) {
        return Err((Reason::OtherService, ""));
    }
    let action = action(fields)?;
    let skip = |reason| (reason, action.name());
    let at_ms = time_ms(fields.get("eventtime")).ok_or(skip(Reason::Time))?;
    let region = fields.text("awsregion").and_then(|it| it.parse().ok());
    let region: RegionName = region.ok_or(skip(Reason::Region))?;
    let parameters = fields.get("requestparameters");
    let response = fields.get("responseelements");
    let details = fields.get("serviceeventdetails");
    let error = error_code(fields);
    let message = fields.text("errormessage").unwrap_or_default();
    let names = Names::of(fields, action);
    let is_not_found = error.as_deref() == Some(ErrorCode::NotFoundException.name());
    let elsewhere = |name: &str| {
        let there: RegionName = KmsArn::parse(name).ok()?.region.parse().ok()?;
        (there != region).then_some(there)
    };
    let to = match ["replicaRegion", "primaryRegion"].map(|it| parameters[it].as_str()) {
        [Some(to), _] | [_, Some(to)] => to.parse().ok(),
        [None, None] => names.all().find_map(elsewhere),
    };
    let to = to.filter(|_| action.has_target());
    // Both accounts log a call between them, under one shared ID.
    let id = fields.text("sharedeventid").or(fields.text("eventid"));
    let is_copy = action.is(Operation::UpdatePrimaryRegion) && to.as_ref() == Some(&region);
    if (is_copy || action.is(Operation::CreateKey)) && invoked_by(fields) == Some(SOURCE) {
        return Err(skip(Reason::Consequence));
    }
    let mut materials = [response, parameters, details].into_iter();
    let material = materials.find_map(|it| it["keyMaterialId"].as_str());
    let material = material.or(details["currentKeyMaterialId"].as_str());
    let mut hints = KindHints::of(parameters, &response["keyMetadata"]);
    hints.is_external |= details["keyOrigin"] == "EXTERNAL";
    Ok(Record {
        // Redacted logs can have one ID on different records.
        identity: id.map(|id| format!("{id} {at_ms} {region} {}", action.name())),
        at_ms,
        action,
        state: named_state(error.as_deref(), message),
        key: names.all().find_map(key_id).map(str::to_owned),
        account: names.all().find_map(|it| KmsArn::parse(it).ok()?.account),
        alias: names.alias(action).map(str::to_owned),
        arn_region: names.key.and_then(elsewhere).filter(|_| is_not_found),
        to,
        material: material.map(str::to_owned),
        is_new: parameters["importType"]
            .as_str()
            .map(|it| it == "NEW_KEY_MATERIAL"),
        days: parameters["pendingWindowInDays"].as_i64(),
        hints,
        rotation: RotationFacts::of(fields, action),
        error,
        region,
    })
}

/// Reverses the records of a file that lists the newest first, which times in whole seconds
/// cannot do by sorting.
pub(crate) fn oldest_first(records: &mut [Record], listing: Listing) {
    let descends = records.is_sorted_by(|one, next| one.at_ms >= next.at_ms);
    let ascends = records.is_sorted_by_key(|it| it.at_ms);
    if descends && !ascends || listing == Listing::NewestFirst && (descends || !ascends) {
        records.reverse();
    }
}

fn action(fields: &Fields) -> Result<Action, (Reason, &'static str)> {
    match fields.text("eventname").unwrap_or_default() {
        "DeleteKey" => Ok(Action::DeleteKey),
        "DeleteExpiredKeyMaterial" => Ok(Action::Call(Operation::DeleteImportedKeyMaterial)),
        "RotateKey" => Ok(Action::RotateKey),
        "SynchronizeMultiRegionKey" => Err((Reason::Consequence, "SynchronizeMultiRegionKey")),
        name => {
            let operation = Operation::from_name(name).ok_or((Reason::UnknownEvent, ""))?;
            match name.ends_with("CustomKeyStore") {
                true => Err((Reason::KeyStore, operation.name())),
                false => Ok(Action::Call(operation)),
            }
        }
    }
}

fn invoked_by(fields: &Fields) -> Option<&str> {
    fields.get("useridentity")["invokedBy"].as_str()
}

fn time_ms(time: &Value) -> Option<i64> {
    let ms = match time {
        Value::String(text) => {
            let since = meridian_input::time::parse(text)
                .ok()?
                .duration_since(UNIX_EPOCH);
            i64::try_from(since.ok()?.as_millis()).ok()?
        }
        // Since the epoch, in milliseconds or in seconds: the range fits only one of them.
        _ => match time.as_f64()? as i64 {
            ms if TIMES_MS.contains(&ms) => ms,
            seconds => seconds.saturating_mul(1000),
        },
    };
    TIMES_MS.contains(&ms).then_some(ms)
}

fn error_code(fields: &Fields) -> Option<String> {
    // What tables have in an empty cell.
    let is_empty = |it: &&str| ["-", "null", "NULL", "None", "N/A"].contains(it);
    let code = fields.text("errorcode").filter(|it| !is_empty(it))?;
    // CloudTrail leaves out the end of some codes, as in `AccessDenied`.
    let known = ErrorCode::from_name(&format!("{code}Exception")).map(ErrorCode::name);
    let is_word = code.len() <= 64 && code.chars().all(|it| it.is_ascii_alphabetic());
    let other = if is_word { code } else { "UnknownError" };
    Some(known.unwrap_or(other).to_owned())
}

fn named_state(error: Option<&str>, message: &str) -> Option<KeyState> {
    if error? == ErrorCode::DisabledException.name() {
        return Some(KeyState::Disabled);
    }
    let mut states = KeyState::ALL.into_iter();
    let state = states.find(|state| {
        let ending = state.refusal("").message.unwrap_or_default();
        message.contains(ending.trim_end_matches('.'))
    })?;
    Some(match state {
        KeyState::PendingReplicaDeletion => KeyState::PendingDeletion,
        state => state,
    })
}

/// The texts of a record that can name its key or its alias.
struct Names<'a> {
    /// What the request gave as the key.
    key: Option<&'a str>,
    /// What the request gave as `aliasName`.
    alias: Option<&'a str>,
    /// What KMS added. Records of errors often have only their message.
    others: Vec<&'a str>,
}

impl<'a> Names<'a> {
    fn of(fields: &'a Fields, action: Action) -> Names<'a> {
        let parameters = fields.get("requestparameters");
        let response = fields.get("responseelements");
        let mut others = Vec::new();
        others.extend(response["keyMetadata"]["arn"].as_str());
        for resource in fields.get("resources").as_array().into_iter().flatten() {
            let members = ["ARN", "arn", "resourceName", "ResourceName"];
            others.extend(members.iter().find_map(|it| resource[it].as_str()));
        }
        others.extend(response["keyId"].as_str());
        others.extend(response["keyMetadata"]["keyId"].as_str());
        others.extend(fields.get("serviceeventdetails")["keyId"].as_str());
        // Athena prints resources as `[{arn=…, type=…}]`.
        let texts = ["resources", "errormessage"].map(|it| fields.text(it));
        let words = texts.into_iter().flatten();
        let words = words.flat_map(|it| it.split([' ', ',', '=', '\'', '"', '}']));
        let arns = words.filter(|it| KmsArn::parse(it).is_ok());
        others.extend(arns.map(|it| it.trim_end_matches('.')));
        if !action.has_key() {
            others.clear();
        }
        let mut keys = ["keyId", "targetKeyId", "destinationKeyId"].into_iter();
        let key = keys.find_map(|it| parameters[it].as_str());
        Names {
            key: key.filter(|it| action.has_key() && !it.is_empty()),
            alias: parameters["aliasName"].as_str(),
            others,
        }
    }

    fn all(&self) -> impl Iterator<Item = &'a str> {
        self.key.into_iter().chain(self.others.iter().copied())
    }

    fn alias(&self, action: Action) -> Option<&'a str> {
        let others = self.others.iter().copied();
        match self.key {
            _ if action.is_about_alias() => self.alias.into_iter().chain(others).find_map(alias),
            Some(key) => alias(key),
            None => others.into_iter().find_map(alias),
        }
    }
}

fn resource(name: &str) -> &str {
    KmsArn::parse(name).map_or(name, |arn| arn.resource)
}

/// The ID in the ARN of a key, or the ID itself. Its form is not checked: people redact IDs.
fn key_id(name: &str) -> Option<&str> {
    match resource(name) {
        bare if !bare.contains([':', '/']) => Some(bare),
        resource => resource.strip_prefix("key/").filter(|it| *it != "*"),
    }
}

/// The alias in a name or an ARN, if KMS would accept it.
fn alias(name: &str) -> Option<&str> {
    let alias = resource(name);
    let rest = alias.strip_prefix("alias/")?;
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "/_-".contains(it);
    (!rest.is_empty() && alias.len() <= 256 && rest.chars().all(is_allowed)).then_some(alias)
}
