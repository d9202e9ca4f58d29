//! Which races a hunt has found, and which of them it has tested.

use std::collections::BTreeSet;

use meridian_analysis::Gaps;
use serde::Serialize;

use super::{Report, count};
use crate::kind::Kind;
use crate::plan::State;
use crate::race::KnownRace;

#[derive(Serialize)]
pub(super) struct ReportedRace<'a> {
    #[serde(flatten)]
    race: &'a KnownRace,
    /// A request at its call path has got its stale answer, in a run with a verdict.
    tested: bool,
}

impl Report {
    pub(super) fn races(&self) -> Vec<ReportedRace<'_>> {
        let mut tested = BTreeSet::new();
        for candidate in &self.plan.candidates {
            if let State::Survived | State::Failed(_) = candidate.state {
                tested.extend(candidate.tested_races.iter().copied());
            }
        }
        let races = self.plan.races.iter();
        races
            .map(|race| ReportedRace {
                race,
                tested: tested.contains(&race.id),
            })
            .collect()
    }

    /// Such as `3 of 4 races tested`, if there are any.
    pub(super) fn races_tested(&self) -> Option<String> {
        let races = self.races();
        let tested = races.iter().filter(|it| it.tested).count();
        (!races.is_empty()).then(|| format!("{tested} of {} tested", count(races.len(), "race")))
    }

    pub(super) fn gaps_of_lag(&self) -> Gaps {
        let mut gaps = Gaps::default();
        let untested = self.races().iter().filter(|it| !it.tested).count();
        // Otherwise `--only` or another gap already says why.
        if untested > 0 && self.plan.kinds.contains(&Kind::StaleRead) && self.is_complete() {
            gaps.add(
                format!("{} did not recur under a fault", count(untested, "race")),
                "see `races` in --output json, and run `meridian test --profile always-stale`",
            );
        }
        for site in &self.plan.untried_waiters {
            gaps.add(
                format!("whether the wait after {site} outlasts AWS's longest delay, because that time could not be skipped"),
                "run `meridian test --profile aws-worst`",
            );
        }
        gaps
    }
}
