//! Why a call failed.
//!
//! Every failure says whether it is *definite* (nothing has happened) or *unknown* (the call may
//! have had, or may yet have, its effect).

use std::borrow::Cow;
use std::fmt;

use meridian_chaos::AuthenticationError;
use meridian_chaos::explain::RequestEnd;
use meridian_kms::{ErrorCode, KmsError, Reason};

pub(crate) const REFUSED_BY_FAULT: &str = "A fault refused the request.";

/// AWS's text of a ThrottlingException. A request quota has another one.
pub(crate) const THROTTLED_BY_FAULT: &str = "Rate exceeded";

/// Why a call failed: AWS's answer, or what only a cluster can suffer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallError {
    /// What AWS would answer; always definite.
    Kms(KmsError),
    /// The region has no leader to decide; definite.
    NoLeader,
    /// The region did not answer in time.
    Timeout {
        /// False when the call may have had its effect.
        definite: bool,
    },
    /// The region, or the way to it, is down.
    Unavailable {
        /// False when the call may have had its effect.
        definite: bool,
        /// What is down, in a sentence.
        message: String,
    },
    /// A fault has refused the call with a code and an HTTP status of its choice; definite.
    Injected { code: &'static str, status: u16 },
    /// The connection is closed without an answer, on purpose; unknown.
    Reset,
    /// The client's own gRPC deadline has expired; unknown.
    DeadlineExceeded,
    /// A bug or a broken disk; unknown.
    Internal(String),
}

impl CallError {
    /// True when nothing has happened and nothing will.
    pub fn is_definite(&self) -> bool {
        match self {
            CallError::Kms(_) | CallError::NoLeader | CallError::Injected { .. } => true,
            CallError::Timeout { definite } | CallError::Unavailable { definite, .. } => *definite,
            CallError::Reset | CallError::DeadlineExceeded | CallError::Internal(_) => false,
        }
    }

    /// True when the same call may well succeed a little later.
    pub fn may_be_repeated(&self) -> bool {
        let CallError::Kms(error) = self else {
            return true;
        };
        matches!(
            error.code,
            ErrorCode::DependencyTimeoutException
                | ErrorCode::KMSInternalException
                | ErrorCode::KeyUnavailableException
                | ErrorCode::ThrottlingException
        )
    }

    /// The AWS error code.
    pub fn code(&self) -> &'static str {
        match self {
            CallError::Kms(error) => error.code.name(),
            CallError::NoLeader | CallError::Unavailable { .. } => "ServiceUnavailable",
            CallError::Timeout { .. } => "DependencyTimeoutException",
            CallError::Injected { code, .. } => code,
            CallError::DeadlineExceeded => "DeadlineExceeded",
            CallError::Reset => "ConnectionReset",
            CallError::Internal(_) => "KMSInternalException",
        }
    }

    /// What was in the way, as histories have it: the AWS code, or which part of the cluster.
    pub fn cause(&self) -> &'static str {
        match self {
            CallError::NoLeader => "NoLeader",
            CallError::Unavailable { .. } => "Unreachable",
            _ => self.code(),
        }
    }

    /// Why the region rejected the request, beyond what the client is told.
    pub fn reason(&self) -> Option<&Reason> {
        match self {
            CallError::Kms(error) => error.reason.as_deref(),
            _ => None,
        }
    }

    /// The failure as evidence for its explanation.
    pub fn request_end(&self) -> RequestEnd<'static> {
        let (code, message) = (self.code(), self.message());
        match self {
            CallError::Kms(_) | CallError::Injected { .. } => {
                let from_code = || Reason::from_code(code, message.as_deref());
                let reason = self.reason().cloned().unwrap_or_else(from_code);
                RequestEnd::Rejected { code, reason }
            }
            _ => RequestEnd::Unavailable {
                message: message.unwrap_or_default().into_owned(),
            },
        }
    }

    /// The text; some AWS errors have none.
    pub fn message(&self) -> Option<Cow<'_, str>> {
        Some(Cow::Borrowed(match self {
            CallError::Kms(error) => return error.message.as_deref().map(Cow::Borrowed),
            CallError::NoLeader => {
                "The region has no leader at the moment. Nothing was changed; retry the request."
            }
            CallError::Timeout { definite: true } => {
                "The region did not answer in time. Nothing was changed; retry the request."
            }
            CallError::Timeout { definite: false } => {
                "The region did not answer in time. The request may have taken effect."
            }
            CallError::Injected {
                code: "Throttling" | "ThrottlingException",
                ..
            } => THROTTLED_BY_FAULT,
            CallError::Injected { code, .. } => {
                AuthenticationError::find(code).map_or(REFUSED_BY_FAULT, |it| it.message)
            }
            CallError::DeadlineExceeded => "Deadline Exceeded",
            CallError::Reset => "The connection was reset. The request may have taken effect.",
            CallError::Unavailable { message, .. } | CallError::Internal(message) => message,
        }))
    }
}

impl From<KmsError> for CallError {
    fn from(error: KmsError) -> CallError {
        CallError::Kms(error)
    }
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.message() {
            Some(message) => write!(f, "{}: {message}", self.code()),
            None => f.write_str(self.code()),
        }
    }
}

impl std::error::Error for CallError {}
