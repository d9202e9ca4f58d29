//! A read-only question to another region before a call commits to involving
//! it, so that a call which cannot work fails at once and without effect.
//! Nothing in `apply` depends on the answer.

use meridian_proto::v1::UpdatePrimaryRegionRequest;
use serde::{Deserialize, Serialize};

use crate::arn::{KeyRef, RegionName};
use crate::encoding::{self, FormatError};
use crate::key_set::KeyState;
use crate::request::{Caller, Request};

/// What the asking region wants to know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreflightQuestion {
    /// The region to ask.
    pub region: RegionName,
    /// The key that the call is about.
    pub key: KeyRef,
    /// Who would make that key the primary, if it needs to be allowed there too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub primary_for: Option<Caller>,
}

/// What the asked region says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreflightAnswer {
    /// The state of its key with that ID, if it has one.
    pub state: Option<KeyState>,
    /// Why the caller may not make that key the primary, in the words of
    /// AccessDeniedException.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denied: Option<String>,
    /// Whether it has deleted its key with that ID.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_deleted: bool,
    /// If it has finished seeding the key: the regions that have the key now, as far as it knows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seeded_regions: Option<Vec<RegionName>>,
    /// It said nothing: it cannot be reached.
    #[serde(skip)]
    pub is_missing: bool,
}

impl PreflightQuestion {
    /// What the caller asks of the key in that region, if it needs to be allowed
    /// there too.
    pub fn asked(&self) -> Option<(&Caller, Request)> {
        let caller = self.primary_for.as_ref()?;
        let request = UpdatePrimaryRegionRequest {
            key_id: Some(self.key.arn(&self.region)),
            primary_region: Some(self.region.to_string()),
        };
        Some((caller, Request::UpdatePrimaryRegion(request)))
    }

    /// The form that crosses the link.
    pub fn encode(&self) -> Vec<u8> {
        encoding::encode(self)
    }

    /// Reads what [`PreflightQuestion::encode`] wrote.
    pub fn decode(bytes: &[u8]) -> Result<PreflightQuestion, FormatError> {
        encoding::decode("question", bytes)
    }
}

impl PreflightAnswer {
    /// The region did not answer.
    pub fn missing() -> PreflightAnswer {
        PreflightAnswer {
            is_missing: true,
            ..PreflightAnswer::default()
        }
    }

    /// The form that crosses the link.
    pub fn encode(&self) -> Vec<u8> {
        encoding::encode(self)
    }

    /// Reads what [`PreflightAnswer::encode`] wrote.
    pub fn decode(bytes: &[u8]) -> Result<PreflightAnswer, FormatError> {
        encoding::decode("answer", bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::TestRegion;

    #[test]
    fn the_answer_is_the_state_of_the_key_if_there_is_one() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let question = PreflightQuestion {
            region: us.region.name().clone(),
            key: us.reference(&key),
            primary_for: None,
        };
        let state = |us: &TestRegion| us.region.answer(&question).state;
        assert_eq!(state(&us), Some(KeyState::Enabled));
        us.disable(&key).unwrap();
        assert_eq!(state(&us), Some(KeyState::Disabled));
        us.schedule_deletion(&key).unwrap();
        us.pass_days(7);
        assert_eq!(state(&us), None);
    }

    #[test]
    fn messages_of_another_version_are_refused() {
        let answer = PreflightAnswer::default();
        let mut bytes = answer.encode();
        assert_eq!(PreflightAnswer::decode(&bytes), Ok(answer));
        bytes[0] = 2;
        assert_eq!(
            PreflightAnswer::decode(&bytes),
            Err(FormatError::Version(2))
        );
        assert!(PreflightQuestion::decode(b"").is_err());
        assert!(PreflightQuestion::decode(b"\x01[]").is_err());
    }
}
