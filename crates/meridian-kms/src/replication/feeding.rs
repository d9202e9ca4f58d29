//! What a leader remembers while it feeds one peer: which positions are on
//! their way, which the peer has acknowledged, when to go on after a failure.
//!
//! None of it is truth, which stands in the region's feed: it is forgotten with
//! the leadership, and the next leader pushes again. Time comes in as
//! milliseconds of any clock that does not go back.

use std::collections::BTreeSet;

use meridian_crypto::{Entropy, Vault};

use crate::arn::RegionName;
use crate::region::{GREETING, Region, Standing};
use crate::replication::about::About;
use crate::replication::fact::FactError;
use crate::replication::outgoing::Outgoing;

/// Batches on the way to one peer, at most.
pub const BATCHES_IN_FLIGHT_MAX: usize = 8;

/// Acknowledgements are committed together: at the latest after this time.
const ACKNOWLEDGE_AFTER_MS: u64 = 20;

/// Pause after a failed push or commit, doubled with every further one.
const RETRY_FIRST_MS: u64 = 50;
const RETRY_MAX_MS: u64 = 1000;

/// The next pause after a failure.
#[derive(Clone, Debug)]
struct Backoff(u64);

impl Default for Backoff {
    fn default() -> Backoff {
        Backoff(RETRY_FIRST_MS)
    }
}

impl Backoff {
    fn next_ms(&mut self) -> u64 {
        let pause_ms = self.0;
        self.0 = (pause_ms * 2).min(RETRY_MAX_MS);
        pause_ms
    }
}

/// One leader's progress with one peer.
#[derive(Clone, Debug, Default)]
pub struct Feeding {
    /// The peer has answered this leader, and the commit of that answer has not failed.
    is_answered: bool,
    in_flight: BTreeSet<u64>,
    batches: usize,
    acknowledged: BTreeSet<u64>,
    /// What the peer has said of itself with that.
    standing: Standing,
    /// Acknowledged, and on their way through the log.
    committing: BTreeSet<u64>,
    commit_at_ms: Option<u64>,
    resume_at_ms: Option<u64>,
    push_backoff: Backoff,
    commit_backoff: Backoff,
}

/// What a peer has acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    pub positions: Vec<u64>,
    /// What it says of itself.
    pub standing: Standing,
}

impl Feeding {
    /// The next batch to push now, if anything is due that is not on its way
    /// and not `withheld`. The first one is a greeting: see `put_back.rs`.
    ///
    /// # Errors
    /// [`FactError`] when material cannot be sealed for the peer; pushing
    /// pauses then.
    pub fn next_batch(
        &mut self,
        region: &Region,
        peer: &RegionName,
        vault: &Vault,
        entropy: &mut dyn Entropy,
        now_ms: u64,
        withheld: Option<&mut dyn FnMut(&About) -> bool>,
    ) -> Result<Option<Outgoing>, FactError> {
        if self.resume_at_ms.is_some_and(|at| at <= now_ms) {
            self.resume_at_ms = None;
        }
        let waits = self.resume_at_ms.is_some() || self.is_taken(GREETING);
        if waits || self.batches >= BATCHES_IN_FLIGHT_MAX {
            return Ok(None);
        }
        if !self.is_answered {
            let greeting = region.empty_batch(peer, Some(GREETING));
            return Ok(Some(self.sent(greeting)));
        }
        // A leader asks for every peer after every commit, and mostly nothing is due.
        let has_facts = region.feeds().get(peer).is_some_and(|it| !it.is_empty());
        if !has_facts && region.greeting_due(peer).is_none() {
            return Ok(None);
        }
        let held_back = held_back(region, peer, withheld);
        let is_taken = |position| self.is_taken(position) || held_back.contains(&position);
        let outgoing = match region.outgoing(peer, vault, entropy, is_taken) {
            Ok(outgoing) => outgoing,
            Err(error) => {
                self.resume_at_ms = Some(now_ms + RETRY_MAX_MS);
                return Err(error);
            }
        };
        if outgoing.positions.is_empty() {
            return Ok(None);
        }
        Ok(Some(self.sent(outgoing)))
    }

    fn sent(&mut self, outgoing: Outgoing) -> Outgoing {
        self.in_flight.extend(&outgoing.positions);
        self.batches += 1;
        outgoing
    }

    /// A push has ended: the peer has committed the batch and answers, or it is not known.
    pub fn pushed(&mut self, positions: &[u64], answer: Option<Standing>, now_ms: u64) {
        self.batches = self.batches.saturating_sub(1);
        for position in positions {
            self.in_flight.remove(position);
        }
        let counts = |it: &Standing| it.acknowledges(positions);
        if let Some(standing) = answer.filter(counts) {
            self.is_answered = true;
            self.push_backoff = Backoff::default();
            self.acknowledged.extend(positions);
            // Answers may overtake each other, but a region that was put back begins anew.
            if self.standing.is_unsure || standing.at >= self.standing.at {
                self.standing = standing;
            }
            let commit_at_ms = match positions.contains(&GREETING) {
                // All else waits for it.
                true => now_ms,
                false => now_ms + ACKNOWLEDGE_AFTER_MS,
            };
            self.commit_at_ms.get_or_insert(commit_at_ms);
        } else {
            self.resume_at_ms = Some(now_ms + self.push_backoff.next_ms());
        }
    }

    /// When this has something to do without being told: to commit
    /// acknowledgements, or to go on pushing.
    pub fn wake_at_ms(&self) -> Option<u64> {
        self.commit_at_ms.into_iter().chain(self.resume_at_ms).min()
    }

    /// What to commit as acknowledged, once it is time to.
    pub fn acknowledgement(&mut self, now_ms: u64) -> Option<Acknowledgement> {
        self.commit_at_ms.filter(|at| *at <= now_ms)?;
        self.commit_at_ms = None;
        let acknowledged = std::mem::take(&mut self.acknowledged);
        let positions = acknowledged.iter().copied().collect();
        self.committing.extend(acknowledged);
        Some(Acknowledgement {
            positions,
            standing: self.standing,
        })
    }

    /// The commit of an acknowledgement has ended. What is still due is pushed again at once, so use
    /// [`Feeding::acknowledgement_failed`] after an error.
    pub fn acknowledgement_ended(&mut self, positions: &[u64]) {
        self.stop_committing(positions);
        self.commit_backoff = Backoff::default();
    }

    /// An acknowledgement was not committed, or perhaps not. Its facts are pushed again after a
    /// pause, which is harmless. So is a greeting: only its committed answer tells a region that it
    /// was restored from a backup.
    pub fn acknowledgement_failed(&mut self, positions: &[u64], now_ms: u64) {
        self.stop_committing(positions);
        self.is_answered &= !positions.contains(&GREETING);
        self.resume_at_ms = Some(now_ms + self.commit_backoff.next_ms());
    }

    fn stop_committing(&mut self, positions: &[u64]) {
        for position in positions {
            self.committing.remove(position);
        }
    }

    fn is_taken(&self, position: u64) -> bool {
        self.in_flight.contains(&position)
            || self.acknowledged.contains(&position)
            || self.committing.contains(&position)
    }
}

/// The positions of facts that do not leave now.
fn held_back(
    region: &Region,
    peer: &RegionName,
    withheld: Option<&mut dyn FnMut(&About) -> bool>,
) -> BTreeSet<u64> {
    let Some((withheld, feed)) = withheld.zip(region.feeds().get(peer)) else {
        return BTreeSet::new();
    };
    let due = feed.due();
    let held_back = due.filter(|(_, due)| withheld(&region.about(peer, due)));
    held_back.map(|(position, _)| position).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{TestRegion, region};
    use crate::request::PreflightAnswer;
    use meridian_proto::v1::ReplicateKeyRequest;

    const EU: &str = "eu-west-1";
    /// A region with one fact due to `EU`.
    fn us_with_a_fact_due() -> TestRegion {
        let mut us = TestRegion::new("us-east-1");
        us.answer = Some(PreflightAnswer::default());
        let key = us.create_multi_region();
        us.call(ReplicateKeyRequest {
            key_id: Some(key),
            replica_region: Some(EU.into()),
            ..Default::default()
        })
        .unwrap();
        us
    }

    /// The peer has answered the greeting.
    fn greeted(us: &mut TestRegion) -> Feeding {
        let mut feeding = Feeding::default();
        let greeting = next(&mut feeding, us, 0).unwrap();
        assert_eq!(next(&mut feeding, us, 0), None, "nothing else before that");
        feeding.pushed(&greeting, Some(Standing::default()), 0);
        assert_eq!(next(&mut feeding, us, 0), None, "it is not agreed on");
        let acknowledged = feeding.acknowledgement(0).unwrap();
        feeding.acknowledgement_ended(&acknowledged.positions);
        feeding
    }

    fn next(feeding: &mut Feeding, us: &mut TestRegion, now_ms: u64) -> Option<Vec<u64>> {
        feeding
            .next_batch(
                &us.region,
                &region(EU),
                &us.vault,
                &mut us.entropy,
                now_ms,
                None,
            )
            .unwrap()
            .map(|batch| batch.positions)
    }

    #[test]
    fn what_is_withheld_is_pushed_once_it_is_not() {
        let mut us = us_with_a_fact_due();
        let mut feeding = greeted(&mut us);
        let mut creates = |about: &About| about.creates;
        let held = feeding.next_batch(
            &us.region,
            &region(EU),
            &us.vault,
            &mut us.entropy,
            0,
            Some(&mut creates),
        );
        assert!(held.unwrap().is_none());
        assert!(next(&mut feeding, &mut us, 0).is_some());
    }

    #[test]
    fn a_fact_is_pushed_once_until_its_acknowledgement_is_committed() {
        let mut us = us_with_a_fact_due();
        let mut feeding = greeted(&mut us);
        let positions = next(&mut feeding, &mut us, 0).unwrap();
        assert_eq!(next(&mut feeding, &mut us, 0), None, "it is on its way");
        feeding.pushed(&positions, Some(Standing::default()), 5);
        assert_eq!(next(&mut feeding, &mut us, 5), None, "it is acknowledged");
        assert_eq!(feeding.wake_at_ms(), Some(25));
        assert_eq!(feeding.acknowledgement(24), None);
        let acknowledged = feeding.acknowledgement(25).unwrap();
        assert_eq!(acknowledged.positions, positions);
        assert_eq!(next(&mut feeding, &mut us, 30), None, "it is committing");
        feeding.acknowledgement_ended(&positions);
        assert_eq!(
            next(&mut feeding, &mut us, 30),
            Some(positions),
            "the commit did not work"
        );
    }

    #[test]
    fn a_fact_is_pushed_again_after_a_pause_if_the_commit_of_its_acknowledgement_fails() {
        let mut us = us_with_a_fact_due();
        let mut feeding = greeted(&mut us);
        let positions = next(&mut feeding, &mut us, 0).unwrap();
        feeding.pushed(&positions, Some(Standing::default()), 5);
        let acknowledged = feeding.acknowledgement(25).unwrap();
        feeding.acknowledgement_failed(&acknowledged.positions, 30);
        assert_eq!(next(&mut feeding, &mut us, 79), None);
        assert_eq!(next(&mut feeding, &mut us, 80), Some(positions));
    }

    #[test]
    fn a_greeting_is_retried_with_backoff_until_its_answer_is_committed() {
        let mut us = us_with_a_fact_due();
        let mut feeding = Feeding::default();
        let (mut now, mut pauses) = (0, Vec::new());
        for _ in 0..3 {
            assert_eq!(next(&mut feeding, &mut us, now), Some(vec![GREETING]));
            feeding.pushed(&[GREETING], Some(Standing::default()), now);
            let acknowledged = feeding.acknowledgement(now).unwrap();
            feeding.acknowledgement_failed(&acknowledged.positions, now);
            assert_eq!(next(&mut feeding, &mut us, now), None);
            let resume = feeding.wake_at_ms().unwrap();
            pauses.push(resume - now);
            now = resume;
        }
        assert_eq!(pauses, [50, 100, 200]);
    }

    #[test]
    fn failures_pause_pushing_for_longer_and_longer_up_to_a_second() {
        let mut us = us_with_a_fact_due();
        let mut feeding = greeted(&mut us);
        let (mut now, mut pauses) = (0, Vec::new());
        for _ in 0..6 {
            let positions = next(&mut feeding, &mut us, now).unwrap();
            feeding.pushed(&positions, None, now);
            assert_eq!(next(&mut feeding, &mut us, now), None);
            let resume = feeding.wake_at_ms().unwrap();
            pauses.push(resume - now);
            now = resume;
        }
        assert_eq!(pauses, [50, 100, 200, 400, 800, 1000]);
    }
}
