//! A call in the terms of the scenario, and the entry of a trail that has it.

use meridian_kms::{ErrorCode, KeyState, Operation, RegionName};

/// What a record is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Call(Operation),
    /// KMS deletes a key whose waiting period has ended.
    DeleteKey,
    /// KMS rotates a key, automatically or for a request that is not in the trail.
    RotateKey,
    /// A rotation that an earlier record has begun is complete.
    EndRotation,
}

impl Action {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Action::Call(operation) => operation.name(),
            Action::DeleteKey => "DeleteKey",
            Action::RotateKey | Action::EndRotation => "RotateKey",
        }
    }

    pub(crate) fn is(self, operation: Operation) -> bool {
        self == Action::Call(operation)
    }

    pub(crate) fn is_any(self, operations: &[Operation]) -> bool {
        operations.iter().any(|it| self.is(*it))
    }

    pub(crate) fn is_refused_in(self, state: KeyState) -> bool {
        matches!(self, Action::Call(operation) if operation.refused_in().contains(&state))
    }

    pub(crate) fn has_key(self) -> bool {
        use Operation::*;
        !self.is_any(&[
            ListKeys,
            ListAliases,
            ListRetirableGrants,
            RetireGrant,
            GenerateRandom,
            DescribeCustomKeyStores,
        ])
    }

    pub(crate) fn rotates(self) -> bool {
        self == Action::RotateKey || self.is(Operation::RotateKeyOnDemand)
    }

    pub(crate) fn has_target(self) -> bool {
        self.is_any(&[Operation::ReplicateKey, Operation::UpdatePrimaryRegion])
    }

    pub(crate) fn is_about_alias(self) -> bool {
        use Operation::*;
        self.is_any(&[CreateAlias, UpdateAlias, DeleteAlias])
    }

    pub(crate) fn is_about_import(self) -> bool {
        use Operation::*;
        self.is_any(&[
            GetParametersForImport,
            ImportKeyMaterial,
            DeleteImportedKeyMaterial,
        ])
    }

    pub(crate) fn needs_primary(self) -> bool {
        use Operation::*;
        self.has_target()
            || self.is_any(&[RotateKeyOnDemand, EnableKeyRotation, DisableKeyRotation])
    }

    /// Whether it depends on what the other regions of a multi-Region key have done.
    pub(crate) fn is_shared(self) -> bool {
        match self {
            Action::Call(Operation::ReplicateKey | Operation::GetParametersForImport)
            | Action::EndRotation => false,
            Action::Call(Operation::ScheduleKeyDeletion)
            | Action::DeleteKey
            | Action::RotateKey => true,
            Action::Call(_) => self.needs_primary() || self.is_about_import(),
        }
    }

    /// Whether its success can change the result of another call.
    pub(crate) fn changes_state(self) -> bool {
        use Operation::*;
        let regional = [
            CreateKey,
            ReplicateKey,
            EnableKey,
            DisableKey,
            CancelKeyDeletion,
        ];
        self == Action::EndRotation
            || self.is_shared()
            || self.is_about_alias()
            || self.is_any(&regional)
    }
}

/// Keys are named by their index in the list of all keys, and key materials by a number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Call {
    pub(crate) region: RegionName,
    pub(crate) action: Action,
    pub(crate) key: Option<usize>,
    /// The alias that names the key, or that the call is about.
    pub(crate) alias: Option<String>,
    /// The key is named by its ARN in this other region.
    pub(crate) arn_region: Option<RegionName>,
    /// The region of the new replica, or the new primary region.
    pub(crate) to: Option<RegionName>,
    pub(crate) material: Option<u64>,
    /// Whether the imported material is new to the key.
    pub(crate) is_new: Option<bool>,
    /// The waiting period before a deletion.
    pub(crate) days: i64,
    /// It begins a rotation whose end a later entry shows.
    pub(crate) ends_later: bool,
}

impl Call {
    pub(crate) fn new(operation: Operation, region: &RegionName, key: usize) -> Call {
        Call {
            region: region.clone(),
            action: Action::Call(operation),
            key: Some(key),
            alias: None,
            arn_region: None,
            to: None,
            material: None,
            is_new: None,
            days: 30,
            ends_later: false,
        }
    }

    pub(crate) fn with_alias(self, alias: &str) -> Call {
        let alias = Some(alias.to_owned());
        Call { alias, ..self }
    }

    pub(crate) fn with_target(self, to: &RegionName) -> Call {
        let to = Some(to.clone());
        Call { to, ..self }
    }

    pub(crate) fn with_material(self, material: Option<u64>) -> Call {
        Call { material, ..self }
    }
}

/// A call with its time and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) at_ms: i64,
    pub(crate) call: Call,
    pub(crate) error: Option<String>,
    /// The key state that the error message names.
    pub(crate) state: Option<KeyState>,
    /// It has no record of its own.
    pub(crate) is_implied: bool,
}

impl Entry {
    pub(crate) fn succeeded(&self) -> bool {
        self.error.is_none()
    }

    pub(crate) fn failed_with(&self, code: ErrorCode) -> bool {
        self.error.as_deref() == Some(code.name())
    }

    /// Whether the result says anything about the state. Throttling, for one, does not.
    pub(crate) fn shows_state(&self) -> bool {
        use ErrorCode::*;
        let codes = [
            DisabledException,
            KMSInvalidStateException,
            NotFoundException,
            AlreadyExistsException,
            UnsupportedOperationException,
        ];
        self.succeeded() || codes.into_iter().any(|it| self.failed_with(it))
    }
}
