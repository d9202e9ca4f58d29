//! What clients of a scenario can call.

use std::sync::Arc;

use meridian_kms::RegionName;
use schemars::{JsonSchema, Schema};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::key::InitialKey;
use crate::origin::Origin;
use crate::scenario::yes;
use crate::span::Span;

/// A KMS call. `key` is a name, an alias, a key ID or an ARN.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Call {
    /// CreateKey.
    Create {
        /// The name that later steps use for the new key.
        key: String,
        /// The source of the key material.
        origin: Origin,
        /// Whether it is a multi-Region key.
        #[serde(default = "yes")]
        multi_region: bool,
        /// The `KeySpec`. Default: `SYMMETRIC_DEFAULT`.
        #[serde(default)]
        spec: Option<String>,
        /// The `KeyUsage`, which must suit `spec`. Default: `ENCRYPT_DECRYPT`.
        #[serde(default)]
        usage: Option<String>,
    },
    /// CreateAlias.
    CreateAlias {
        /// The alias, starting with `alias/`.
        alias: String,
        /// The key.
        key: String,
    },
    /// DeleteAlias.
    DeleteAlias {
        /// The alias, starting with `alias/`.
        alias: String,
    },
    /// ReplicateKey.
    Replicate {
        /// The key.
        key: String,
        /// The region of the new replica key.
        to: String,
    },
    /// UpdatePrimaryRegion.
    Move {
        /// The key.
        key: String,
        /// The new primary region.
        to: String,
    },
    /// GetParametersForImport and ImportKeyMaterial.
    Import {
        /// The key.
        key: String,
        /// The number of the key material. Each number stands for 32 fixed bytes.
        material: u64,
        /// The `ImportType`. Default, from version 6 on: `new` where the file first names this key
        /// material, and otherwise `existing`.
        #[serde(rename = "as")]
        import_type: Option<ImportType>,
        /// The time until the key material expires. Default: never.
        #[serde(default)]
        expires_after: Option<Span>,
    },
    /// DeleteImportedKeyMaterial.
    DeleteMaterial {
        /// The key.
        key: String,
        /// The number of the key material. Default: the current one.
        #[serde(default)]
        material: Option<u64>,
    },
    /// RotateKeyOnDemand.
    Rotate {
        /// The key.
        key: String,
    },
    /// EnableKeyRotation.
    EnableRotation {
        /// The key.
        key: String,
    },
    /// DisableKeyRotation.
    DisableRotation {
        /// The key.
        key: String,
    },
    /// EnableKey.
    Enable {
        /// The key.
        key: String,
    },
    /// DisableKey.
    Disable {
        /// The key.
        key: String,
    },
    /// ScheduleKeyDeletion.
    Schedule {
        /// The key.
        key: String,
        /// The `PendingWindowInDays`.
        #[serde(default = "seven")]
        days: i32,
    },
    /// CancelKeyDeletion.
    Cancel {
        /// The key.
        key: String,
    },
    /// Encrypt.
    Encrypt {
        /// The key.
        key: String,
        /// The name that later steps use for the ciphertext. It is also the plaintext.
        #[serde(rename = "as")]
        ciphertext: String,
        /// The ID of the calling account. `key` must then be `KEY@REGION`. Default: the key's
        /// account.
        #[serde(default)]
        by: Option<String>,
        /// The name of a grant whose token is sent with the request.
        #[serde(default)]
        token: Option<String>,
    },
    /// CreateGrant, allowing Encrypt.
    Grant {
        /// The key.
        key: String,
        /// The 12-digit ID of the grantee account.
        to: String,
        /// The name that later steps use for the grant.
        #[serde(rename = "as")]
        grant: String,
    },
    /// Decrypt.
    Decrypt {
        /// The name of a ciphertext from an `encrypt` call.
        ciphertext: String,
        /// The key to send as `KeyId`.
        #[serde(default)]
        key: Option<String>,
    },
    /// DescribeKey.
    Describe {
        /// The key.
        key: String,
    },
    /// Any other operation. It cannot use the response of an earlier call.
    Other {
        /// The name of the operation, such as `Sign`.
        operation: String,
        /// The key to send as `KeyId`, `TargetKeyId` or `DestinationKeyId`.
        #[serde(default)]
        key: Option<String>,
        /// The other request parameters, with their AWS names.
        #[serde(default)]
        input: Map<String, Value>,
    },
    /// A request that is made from the definition of an initial key.
    #[serde(skip)]
    Initial(Arc<InitialKey>, InitialRequest),
}

/// The requests of [`Call::Initial`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InitialRequest {
    Create,
    Replicate(RegionName),
    /// The grant at this index.
    Grant(usize),
}

fn seven() -> i32 {
    7
}

/// The `ImportType` of ImportKeyMaterial.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = add_aws_names)]
pub enum ImportType {
    /// Key material that the key does not have yet.
    #[serde(alias = "NEW_KEY_MATERIAL")]
    New,
    /// Key material that the key already lists, such as in a replica key.
    #[serde(alias = "EXISTING_KEY_MATERIAL")]
    Existing,
}

fn add_aws_names(schema: &mut Schema) {
    if let Some(Value::Array(variants)) = schema.get_mut("oneOf") {
        for (it, short) in [(ImportType::New, "new"), (ImportType::Existing, "existing")] {
            let description = format!("The same as `{short}`.");
            variants
                .push(json!({"const": it.name(), "description": description, "type": "string"}));
        }
    }
}

impl ImportType {
    /// AWS's name.
    pub fn name(self) -> &'static str {
        match self {
            ImportType::New => "NEW_KEY_MATERIAL",
            ImportType::Existing => "EXISTING_KEY_MATERIAL",
        }
    }
}

impl Call {
    /// The key that it names, if it names one.
    pub fn key(&self) -> Option<&str> {
        match self {
            Call::Create { key, .. }
            | Call::CreateAlias { key, .. }
            | Call::DeleteAlias { alias: key }
            | Call::Replicate { key, .. }
            | Call::Move { key, .. }
            | Call::Import { key, .. }
            | Call::DeleteMaterial { key, .. }
            | Call::Rotate { key }
            | Call::EnableRotation { key }
            | Call::DisableRotation { key }
            | Call::Enable { key }
            | Call::Disable { key }
            | Call::Schedule { key, .. }
            | Call::Cancel { key }
            | Call::Encrypt { key, .. }
            | Call::Grant { key, .. }
            | Call::Describe { key } => Some(key),
            Call::Decrypt { key, .. } | Call::Other { key, .. } => key.as_deref(),
            Call::Initial(key, _) => Some(key.name()),
        }
    }

    /// The name of the key that it creates.
    pub fn creates(&self) -> Option<&str> {
        let creates = matches!(
            self,
            Call::Create { .. } | Call::Initial(_, InitialRequest::Create)
        );
        self.key().filter(|_| creates)
    }

    /// The alias that it points to its key.
    pub(crate) fn assigned_alias(&self) -> Option<&str> {
        match self {
            Call::CreateAlias { alias, .. } => Some(alias),
            Call::Other {
                key: Some(_),
                input,
                ..
            } => input.get("AliasName")?.as_str(),
            _ => None,
        }
    }

    /// The key of an operation for which KMS accepts no alias. `other` is always sent as written.
    pub(crate) fn key_without_alias(&mut self) -> Option<&mut String> {
        match self {
            Call::CreateAlias { key, .. }
            | Call::Replicate { key, .. }
            | Call::Move { key, .. }
            | Call::Import { key, .. }
            | Call::DeleteMaterial { key, .. }
            | Call::Schedule { key, .. }
            | Call::Grant { key, .. }
            | Call::Rotate { key }
            | Call::EnableRotation { key }
            | Call::DisableRotation { key }
            | Call::Enable { key }
            | Call::Disable { key }
            | Call::Cancel { key } => Some(key),
            Call::Create { .. }
            | Call::DeleteAlias { .. }
            | Call::Encrypt { .. }
            | Call::Decrypt { .. }
            | Call::Describe { .. }
            | Call::Other { .. }
            | Call::Initial(..) => None,
        }
    }

    /// AWS's name of the operation.
    pub fn operation(&self) -> &str {
        match self {
            Call::Create { .. } | Call::Initial(_, InitialRequest::Create) => "CreateKey",
            Call::CreateAlias { .. } => "CreateAlias",
            Call::DeleteAlias { .. } => "DeleteAlias",
            Call::Replicate { .. } | Call::Initial(_, InitialRequest::Replicate(_)) => {
                "ReplicateKey"
            }
            Call::Move { .. } => "UpdatePrimaryRegion",
            Call::Import { .. } => "ImportKeyMaterial",
            Call::DeleteMaterial { .. } => "DeleteImportedKeyMaterial",
            Call::Rotate { .. } => "RotateKeyOnDemand",
            Call::EnableRotation { .. } => "EnableKeyRotation",
            Call::DisableRotation { .. } => "DisableKeyRotation",
            Call::Enable { .. } => "EnableKey",
            Call::Disable { .. } => "DisableKey",
            Call::Schedule { .. } => "ScheduleKeyDeletion",
            Call::Cancel { .. } => "CancelKeyDeletion",
            Call::Encrypt { .. } => "Encrypt",
            Call::Grant { .. } | Call::Initial(_, InitialRequest::Grant(_)) => "CreateGrant",
            Call::Decrypt { .. } => "Decrypt",
            Call::Describe { .. } => "DescribeKey",
            Call::Other { operation, .. } => operation,
        }
    }

    /// What it is about, for people: `material 2 of orders`.
    pub fn about(&self) -> String {
        match self {
            Call::Replicate { key, to } | Call::Move { key, to } => format!("{key} to {to}"),
            Call::Import { key, material, .. }
            | Call::DeleteMaterial {
                key,
                material: Some(material),
            } => format!("material {material} of {key}"),
            Call::CreateAlias { alias, key } => format!("{alias} of {key}"),
            Call::Encrypt {
                key,
                ciphertext,
                by,
                token,
            } => {
                let by = by.as_ref().map(|it| format!(" by {it}"));
                let token = token
                    .as_ref()
                    .map(|it| format!(" and the token of grant \"{it}\""));
                let (by, token) = (by.unwrap_or_default(), token.unwrap_or_default());
                format!("data \"{ciphertext}\" with key {key}{by}{token}")
            }
            Call::Grant { key, to, grant } => format!("\"{grant}\" on key {key} for {to}"),
            Call::Decrypt {
                ciphertext,
                key: Some(key),
            } => format!("ciphertext \"{ciphertext}\" with key {key}"),
            Call::Decrypt { ciphertext, .. } => format!("ciphertext \"{ciphertext}\""),
            Call::Initial(key, InitialRequest::Replicate(to)) => format!("{} to {to}", key.name()),
            _ => self.key().unwrap_or_default().to_owned(),
        }
    }
}
