//! What the API needs from the process that runs it: regions and a clock.

pub(crate) mod cluster;
pub(crate) mod health;
pub(crate) mod kms;
pub(crate) mod last_known_iam;
pub(crate) mod machine_clock;
pub(crate) mod outcome_slot;
pub(crate) mod regions;
