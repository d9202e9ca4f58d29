//! Analyzes a history in one pass, without keeping its events.

use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use meridian_judge::history::HistoryEvent;
use meridian_kms::RegionName;

use crate::application::at_risk::Holdings;
use crate::application::cause::Causes;
use crate::application::faults::FaultLog;
use crate::application::habits::Usage;
use crate::application::key_timelines::KeyTimelines;
use crate::application::requests::{End, Requests};
use crate::application::{Application, Clients, calls, habits, impact, outages};

/// Makes an [`Application`] of a stream of events. It keeps about 70 bytes for each request.
#[derive(Default)]
pub struct ApplicationBuilder {
    /// Whether the calls that Meridian itself makes count too.
    counts_bystander: bool,
    /// How many resets there were.
    epoch: usize,
    requests: Requests,
    usage: Usage,
    keys: KeyTimelines,
    holdings: Holdings,
    faults: FaultLog,
}

impl ApplicationBuilder {
    /// For a history that begins with these regions. Events refer to regions by index, so the names
    /// that count are those given to [`ApplicationBuilder::finish`].
    pub fn new(_regions: &[RegionName]) -> ApplicationBuilder {
        ApplicationBuilder::default()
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
            HistoryEvent::Ok(_) | HistoryEvent::Fail { .. } | HistoryEvent::Unknown { .. } => {
                self.requests.end(event);
            }
            HistoryEvent::Saw { at_ms, region, key } => {
                self.keys.see(self.epoch, *at_ms, *region, key);
            }
            HistoryEvent::Reset { .. } => self.epoch += 1,
            _ => {}
        }
    }

    /// `regions` are those at the end of the history.
    ///
    /// # Panics
    /// If an event was about a region that is not among them.
    pub fn finish(mut self, regions: &[RegionName]) -> Application {
        self.requests.close();
        let requests = &self.requests;
        let causes = Causes::new(regions, requests, &self.keys, &self.faults);
        let operations = outages::summaries(requests, regions, &causes.faults);
        let refused = requests.iter().filter(|it| it.first.end != End::Answered);
        let (at_risk, keys_left) = self.holdings.finish(regions);
        Application {
            requests: operations.iter().map(|it| it.requests).sum(),
            answered: operations.iter().map(|it| it.answered).sum(),
            operations,
            calls: calls::calls(regions, requests),
            faults: impact::impacts(&self.faults.all, requests),
            refusals: refused.filter_map(|it| causes.refusal(it)).collect(),
            at_risk,
            habits: habits::habits(regions, requests, &self.usage),
            keys_left,
        }
    }

    fn after(mut self, history: &History) -> ApplicationBuilder {
        history.seen.iter().for_each(|event| self.see(event));
        self
    }
}

impl Application {
    /// Reads it out of a history.
    pub fn of(history: &History) -> Application {
        let builder = ApplicationBuilder::default().after(history);
        builder.finish(&history.regions)
    }
}

impl Clients {
    /// A report lists only the last refusals.
    const REFUSALS_MAX: usize = 500;

    pub(crate) fn of(history: &History) -> Clients {
        let builder = ApplicationBuilder {
            counts_bystander: true,
            ..ApplicationBuilder::default()
        };
        let all = builder.after(history);
        let causes = Causes::new(&history.regions, &all.requests, &all.keys, &all.faults);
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
