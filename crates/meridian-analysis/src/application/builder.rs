//! Analyzes a history in one pass, without keeping its events.

use meridian_chaos::explain::{ClusterFacts, Evidence, RequestEnd, explain};
use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use meridian_judge::history::HistoryEvent;
use meridian_judge::wait::{Wait, reads_state};
use meridian_kms::{Reason, RegionName};

use crate::application::at_risk::Holdings;
use crate::application::cause::Causes;
use crate::application::faults::FaultLog;
use crate::application::habits::Usage;
use crate::application::other_requests::OtherRequests;
use crate::application::requests::{End, Requests};
use crate::application::{Application, Clients, calls, habits, impact, outages, waits};

/// Makes an [`Application`] of a stream of events. It keeps about 80 bytes for each request.
#[derive(Default)]
pub struct ApplicationBuilder {
    /// Whether the calls that Meridian itself makes count too.
    counts_bystander: bool,
    /// How many resets there were.
    epoch: usize,
    requests: Requests,
    usage: Usage,
    others: OtherRequests,
    /// The regions so far.
    regions: Vec<RegionName>,
    holdings: Holdings,
    faults: FaultLog,
    waits: Vec<Wait>,
    ended_ms: Option<i64>,
}

impl ApplicationBuilder {
    /// For a history that begins with these regions.
    pub fn new(regions: &[RegionName]) -> ApplicationBuilder {
        ApplicationBuilder {
            regions: regions.to_vec(),
            ..ApplicationBuilder::default()
        }
    }

    /// Takes the next event.
    pub fn see(&mut self, event: &HistoryEvent) {
        self.holdings.see(event);
        self.faults.see(event);
        match event {
            HistoryEvent::Invoke(call) => {
                let counts = self.counts_bystander || call.invocation.as_deref() != Some(BYSTANDER);
                if counts && self.requests.begin(call, self.epoch) {
                    self.usage.see(call);
                }
            }
            HistoryEvent::Outcome { call, outcome, .. } => {
                self.requests
                    .set_outcome(*call, &self.faults.resolve(outcome));
            }
            HistoryEvent::OtherRequest { outcome, .. } => {
                self.others.see(event, self.faults.resolve(outcome));
            }
            HistoryEvent::Ok(_) => self.requests.end(event),
            HistoryEvent::Fail { call, code, .. } => {
                self.explain_unrecorded(*call, Some(code));
                self.requests.end(event);
            }
            HistoryEvent::Unknown { call, .. } => {
                self.explain_unrecorded(*call, None);
                self.requests.end(event);
            }
            HistoryEvent::RegionAdded { name, .. } if !self.regions.contains(name) => {
                self.regions.push(name.clone());
            }
            HistoryEvent::Waited { wait, .. } => self.waits.push(Wait::clone(wait)),
            HistoryEvent::RunEnded { at_ms } => self.ended_ms = Some(*at_ms),
            HistoryEvent::Reset { .. } => self.epoch += 1,
            _ => {}
        }
    }

    /// A failure has no outcome in an old history, and if a reset or a kill ended the call. The error
    /// code and the active faults then give a possible cause.
    fn explain_unrecorded(&mut self, call: u64, code: Option<&str>) {
        let Some(target) = self.requests.without_outcome(call) else {
            return;
        };
        let region = self
            .regions
            .get(target.region)
            .map_or("The region", RegionName::as_str);
        let unavailable = |message: String| RequestEnd::Unavailable { message };
        let end = match code {
            None => unavailable("The request timed out, or its outcome is unknown.".into()),
            Some("NoLeader" | "Unreachable") => unavailable(format!("{region} had no leader.")),
            Some(code) => RequestEnd::Rejected {
                code,
                reason: Reason::from_code(code, None),
            },
        };
        let mut cluster = ClusterFacts::default();
        cluster.faults[0].0 = self.faults.current.clone();
        let outcome = explain(&Evidence {
            region,
            node: None,
            operation: target.operation.name(),
            key: None,
            end,
            applied: None,
            cluster: &cluster,
        });
        self.requests
            .set_outcome(call, &self.faults.resolve(&outcome));
    }

    fn close(&mut self) {
        for call in self.requests.running() {
            self.explain_unrecorded(call, None);
        }
        self.requests.close();
    }

    /// `regions` are those at the end of the history.
    ///
    /// # Panics
    /// If an event was about a region that is not among them.
    pub fn finish(mut self, regions: &[RegionName]) -> Application {
        self.close();
        let requests = &self.requests;
        let causes = Causes { regions, requests };
        let faults: Vec<_> = (0..regions.len())
            .map(|it| self.faults.in_region(it))
            .collect();
        let operations = outages::summaries(requests, regions, &faults);
        let mut summaries = causes.summaries();
        for summary in self.others.all.iter().filter_map(|it| it.summary(regions)) {
            summaries.add(summary);
        }
        let refused = requests.iter().filter(|it| it.first.end != End::Answered);
        let (at_risk, keys_left) = self.holdings.finish(regions);
        let last_work = requests
            .iter()
            .rfind(|it| it.answered_ms().is_some() && !reads_state(it.target.operation));
        let mut application = Application {
            waits: waits::summaries(
                self.waits,
                last_work.map_or(i64::MIN, |it| it.first.began_ms),
            ),
            ended_ms: self.ended_ms,
            last_failure_ms: requests
                .iter()
                .next_back()
                .filter(|it| it.answered_ms().is_none())
                .map(|it| it.first.began_ms),
            requests: operations.iter().map(|it| it.requests).sum(),
            answered: operations.iter().map(|it| it.answered).sum(),
            operations,
            calls: calls::calls(regions, requests),
            faults: impact::impacts(&self.faults.all, requests, &self.others),
            causes: summaries.finish(),
            refusals: refused.filter_map(|it| causes.refusal(it)).collect(),
            at_risk,
            habits: habits::habits(regions, requests, &self.usage),
            keys_left,
        };
        application.remove_advice_for_polls();
        application
    }

    fn after(mut self, history: &History) -> ApplicationBuilder {
        history.seen.iter().for_each(|event| self.see(event));
        self
    }
}

impl Application {
    /// Reads it out of a history.
    pub fn of(history: &History) -> Application {
        let builder = ApplicationBuilder::new(&history.regions).after(history);
        builder.finish(&history.regions)
    }
}

impl Clients {
    /// A report lists only the last refusals.
    const REFUSALS_MAX: usize = 500;

    pub(crate) fn of(history: &History) -> Clients {
        let builder = ApplicationBuilder {
            counts_bystander: true,
            ..ApplicationBuilder::new(&history.regions)
        };
        let mut all = builder.after(history);
        all.close();
        let causes = Causes {
            regions: &history.regions,
            requests: &all.requests,
        };
        let newest = all
            .requests
            .iter()
            .rev()
            .filter_map(|it| causes.refusal(it));
        let mut refusals: Vec<_> = newest.take(Self::REFUSALS_MAX).collect();
        refusals.reverse();
        Clients {
            calls: calls::calls(&history.regions, &all.requests),
            refusals,
        }
    }
}
