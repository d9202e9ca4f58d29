//! Profiles: sets of lags and faults that belong together, after what AWS says
//! of its own (key state, aliases and grants within seconds, at times within
//! minutes; between Regions without a bound).

use meridian_proto::v1::delay::Distribution;
use meridian_proto::v1::{Calls, Delay, Link, Refuse, Stale};

use crate::{At, Effect, Fault, Part, When};

/// How far a cluster lags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Profile {
    /// As fast as the links are: no faults.
    Instant,
    /// What a user of AWS meets on most days.
    AwsTypical,
    /// What AWS's documentation warns of: minutes.
    AwsWorst,
    /// Worse than AWS, and quicker to show it: lossy, repeating, reordering,
    /// flapping links, flapping views, refused calls and lost answers.
    Adversarial,
    /// Every request sees each change late, by a fixed time.
    AlwaysStale,
}

impl Profile {
    pub const ALL: [Profile; 5] = [
        Profile::Instant,
        Profile::AwsTypical,
        Profile::AwsWorst,
        Profile::Adversarial,
        Profile::AlwaysStale,
    ];

    /// Its name, also the beginning of its faults' IDs.
    pub fn name(self) -> &'static str {
        match self {
            Profile::Instant => "instant",
            Profile::AwsTypical => "aws-typical",
            Profile::AwsWorst => "aws-worst",
            Profile::Adversarial => "adversarial",
            Profile::AlwaysStale => "always-stale",
        }
    }

    pub fn from_name(name: &str) -> Option<Profile> {
        Profile::ALL.into_iter().find(|it| it.name() == name)
    }

    /// The profile that a fault with this ID belongs to, if any.
    pub fn of_fault(id: &str) -> Option<Profile> {
        Profile::ALL.into_iter().find(|it| {
            let number = id
                .strip_prefix(it.name())
                .and_then(|it| it.strip_prefix('-'));
            number.is_some_and(|number| number.parse::<usize>().is_ok())
        })
    }

    /// How long GetKeyLastUsage takes to show a use, in milliseconds. For a key in constant use,
    /// what it shows is up to twice as old. AWS documents up to an hour.
    pub fn last_usage_lag_ms(self) -> Option<i64> {
        match self {
            Profile::Instant | Profile::Adversarial | Profile::AlwaysStale => None,
            Profile::AwsTypical => Some(10 * 60_000),
            Profile::AwsWorst => Some(30 * 60_000),
        }
    }

    /// Its faults, in a cluster of these regions. They do not end by themselves. Those of the first
    /// regions are the same, and come first, whether others follow or not.
    pub fn faults(self, regions: &[String]) -> Vec<Fault> {
        let mut faults = Vec::new();
        for (index, one) in regions.iter().enumerate() {
            for other in &regions[..index] {
                let at = At::Link(Link {
                    from: other.clone(),
                    to: one.clone(),
                    both_directions: true,
                });
                faults.extend(self.of_link(&at));
            }
            faults.extend(self.of_region(one));
        }
        for (number, fault) in faults.iter_mut().enumerate() {
            fault.id = format!("{}-{number}", self.name());
        }
        faults
    }

    fn of_link(self, at: &At) -> Vec<Fault> {
        let fault = |effect| Fault::new("", at.clone(), effect);
        let delay = |by_ms, distribution: Distribution| {
            let distribution = distribution.into();
            fault(Effect::Delay(Delay {
                by_ms,
                distribution,
                ..Delay::default()
            }))
        };
        match self {
            Profile::Instant => vec![],
            Profile::AwsTypical => vec![delay(200, Distribution::LogNormal)],
            Profile::AwsWorst => vec![delay(1_000, Distribution::Pareto)],
            Profile::AlwaysStale => vec![delay(500, Distribution::Constant)],
            Profile::Adversarial => vec![
                delay(200, Distribution::Normal),
                delay(500, Distribution::Even),
                some(fault(Effect::Lose(())), 100),
                some(fault(Effect::Repeat(())), 200),
                Fault {
                    when: When {
                        period_ms: Some(4_000),
                        ..When::default()
                    },
                    ..fault(Effect::Cut(()))
                },
            ],
        }
    }

    fn of_region(self, region: &str) -> Vec<Fault> {
        let stale_for = |writes, by_ms, part: Part| {
            let part = part.into();
            let effect = Effect::Stale(Stale {
                by_ms,
                part,
                writes,
            });
            Fault::new("", At::Region(region.into()), effect)
        };
        let stale = |by_ms, part| stale_for(None, by_ms, part);
        let stale_with_writes = |by_ms, part| stale_for(Some(true), by_ms, part);
        let calls = |effect| {
            let calls = Calls {
                region: region.into(),
                ..Calls::default()
            };
            some(Fault::new("", At::Calls(calls), effect), 30)
        };
        let slow_replicas = |by_ms, distribution: Distribution| {
            let distribution = distribution.into();
            let delay = Delay {
                by_ms,
                distribution,
                ..Delay::default()
            };
            Fault::new("", At::Region(region.into()), Effect::SlowReplicas(delay))
        };
        let slow_rotations = |by_ms, distribution: Distribution| {
            let distribution = distribution.into();
            let delay = Delay {
                by_ms,
                distribution,
                ..Delay::default()
            };
            Fault::new("", At::Region(region.into()), Effect::SlowRotations(delay))
        };
        match self {
            Profile::Instant => vec![],
            // A key is hardly ever missing; its names and rights take longer, and so does a
            // replica: 2 to 10 seconds. A rotation takes 20 seconds to a minute.
            Profile::AwsTypical => vec![
                slow_replicas(2_000, Distribution::Constant),
                slow_replicas(8_000, Distribution::Even),
                slow_rotations(18_000, Distribution::Constant),
                slow_rotations(40_000, Distribution::Even),
                some(stale(300, Part::Whole), 1),
                stale(500, Part::Alias),
                stale(500, Part::Tag),
                stale(500, Part::Policy),
                stale(3_000, Part::Grants),
            ],
            // A rotation takes 1 to 7 minutes.
            Profile::AwsWorst => vec![
                slow_replicas(180_000, Distribution::LogNormal),
                slow_rotations(58_000, Distribution::Constant),
                slow_rotations(360_000, Distribution::Even),
                some(stale(300_000, Part::Whole), 500),
                stale(300_000, Part::Grants),
            ],
            Profile::Adversarial => vec![
                some(stale(2_000, Part::Whole), 500),
                calls(Effect::Refuse(Refuse {
                    code: "ThrottlingException".into(),
                    status_code: None,
                })),
                calls(Effect::Lose(())),
            ],
            Profile::AlwaysStale => vec![
                stale_with_writes(2_000, Part::Whole),
                stale_with_writes(4_000, Part::Authorization),
                stale(2_000, Part::Principals),
            ],
        }
    }
}

/// The same for so many of a thousand.
fn some(fault: Fault, per_mille: u16) -> Fault {
    let when = When {
        per_mille,
        ..fault.when
    };
    Fault { when, ..fault }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn regions(count: usize) -> Vec<String> {
        (0..count)
            .map(|number| format!("region-{number}"))
            .collect()
    }

    #[test]
    fn a_profile_is_found_by_its_name_and_knows_its_faults() {
        for profile in Profile::ALL {
            assert_eq!(Profile::from_name(profile.name()), Some(profile));
            let faults = profile.faults(&regions(3));
            assert_eq!(faults.is_empty(), profile == Profile::Instant);
            let of_it = |fault: &Fault| Profile::of_fault(&fault.id) == Some(profile);
            assert!(faults.iter().all(of_it));
        }
        assert_eq!(Profile::from_name("worst"), None);
        assert_eq!(Profile::of_fault("aws-typical-link"), None);
        assert_eq!(Profile::of_fault("7"), None);
    }

    #[test]
    fn every_pair_of_regions_lags_and_every_region() {
        let faults = Profile::AwsTypical.faults(&regions(4));
        let links = faults.iter().filter(|it| it.link().is_some()).count();
        assert_eq!((links, faults.len()), (6, 42));
    }
}
