//! The AWS service whose requests a fault applies to.

use meridian_kms::iam::{self, IAM_OPERATIONS, STS_OPERATIONS};
use meridian_kms::{Operation, WATCH_KEY_SET};
use meridian_proto::v1::{Calls, Refuse};

use crate::{AuthenticationError, FaultError};

/// The errors of STS and IAM that a fault can inject without a status code, besides those of
/// authentication.
const STS_AND_IAM_ERRORS: [(&str, u32); 13] = [
    ("AccessDenied", 403),
    ("ConcurrentModification", 409),
    ("ExpiredTokenException", 400),
    ("IDPCommunicationError", 400),
    ("IDPRejectedClaim", 403),
    ("InternalFailure", 500),
    ("InvalidIdentityToken", 400),
    ("LimitExceeded", 409),
    ("NoSuchEntity", 404),
    ("RegionDisabledException", 403),
    ("ServiceFailure", 500),
    ("Throttling", 400),
    ("ThrottlingException", 400),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    Kms,
    Sts,
    Iam,
}

impl Service {
    pub fn name(self) -> &'static str {
        match self {
            Service::Kms => "kms",
            Service::Sts => "sts",
            Service::Iam => "iam",
        }
    }

    pub fn of_operation(name: &str) -> Option<Service> {
        if Operation::from_name(name).is_some() || name == WATCH_KEY_SET {
            Some(Service::Kms)
        } else if STS_OPERATIONS.contains(&name) {
            Some(Service::Sts)
        } else {
            IAM_OPERATIONS.contains(&name).then_some(Service::Iam)
        }
    }

    /// # Errors
    /// The service or the operation is unknown, or they do not belong together.
    pub fn of(calls: &Calls) -> Result<Service, FaultError> {
        let parse = |name: &String| {
            let mut all = [Service::Kms, Service::Sts, Service::Iam].into_iter();
            all.find(|it| it.name() == name)
                .ok_or_else(|| FaultError::UnknownService(name.clone()))
        };
        let named = calls.service.as_ref().map(parse).transpose()?;
        let Some(operation) = &calls.operation else {
            return Ok(named.unwrap_or(Service::Kms));
        };
        match Service::of_operation(operation) {
            None => Err(FaultError::UnknownOperation(operation.clone())),
            Some(found) if named.is_none_or(|it| it == found) => Ok(found),
            Some(_) => Err(FaultError::OtherService(operation.clone())),
        }
    }

    /// Whether this operation of the service returns a list in pages.
    pub fn paginates(self, operation: &str) -> bool {
        match self {
            Service::Kms => Operation::from_name(operation).is_some_and(Operation::is_paginated),
            Service::Sts => false,
            Service::Iam => iam::is_paginated(operation),
        }
    }

    /// Its error codes with their HTTP status, except those of KMS's own model.
    pub(crate) fn errors(self) -> Vec<(&'static str, u32)> {
        let common = AuthenticationError::ALL.into_iter();
        match self {
            Service::Kms => common.map(|it| (it.kms_code, 400)).collect(),
            Service::Sts | Service::Iam => STS_AND_IAM_ERRORS
                .into_iter()
                .chain(common.map(|it| it.query))
                .collect(),
        }
    }

    /// The HTTP status of an injected error, unless KMS's usual one applies.
    pub(crate) fn status_of(self, refuse: &Refuse) -> Option<u32> {
        let known = self.errors().into_iter().find(|it| it.0 == refuse.code);
        refuse.status_code.or(known.map(|it| it.1))
    }
}
