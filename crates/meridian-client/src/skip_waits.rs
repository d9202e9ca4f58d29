//! Has the cluster skip the time that a key workflow would wait.

use std::time::Duration;

use meridian_proto::v1::SkipTimeRequest;

use crate::call_failed::CallFailed;
use crate::clock::CommandClock;
use crate::cluster::Cluster;
use crate::run_clock::RunClock;

/// Without a timeout, a later event is not what a command waits for. It may be a key's deletion.
const EVENT_HORIZON: Duration = Duration::from_secs(3600);

/// Steps toward an event start with this length and double. So little time is skipped in vain while
/// the message that ends a wait is still on its way.
const FIRST_STEP: Duration = Duration::from_millis(500);

/// The longest step inside a test run.
const RUN_STEP_MAX: Duration = Duration::from_secs(1);

/// How long that message gets after each step.
const MESSAGE_TIME: Duration = Duration::from_millis(2);

/// How often to look for a new event while there is none.
const EVENT_POLL: Duration = Duration::from_millis(50);

impl Cluster {
    /// Times the workflows by this clock.
    ///
    /// # Errors
    /// With `skips_waits`: the cluster does not let the caller skip time.
    pub async fn with_clock(
        mut self,
        clock: CommandClock,
        skips_waits: bool,
    ) -> Result<Self, CallFailed> {
        (self.clock, self.skips_waits) = (clock, skips_waits);
        if skips_waits {
            self.skip(Duration::ZERO).await?;
        } else {
            self.run_clock = RunClock::connect(self.clock.clone()).await;
        }
        Ok(self)
    }

    /// Sleeps, or skips that.
    pub(crate) async fn pause(&self, duration: Duration) {
        if let Some(run) = self.run_clock.clone() {
            run.sleep(duration).await;
        } else if !self.skips_waits || self.skip(duration).await.is_err() {
            tokio::time::sleep(duration).await;
        }
    }

    /// Returns the time until the cluster's next event.
    async fn skip(&self, duration: Duration) -> Result<Option<Duration>, CallFailed> {
        let micros = duration.min(self.clock.time_left()).as_micros();
        let milliseconds = u64::try_from(micros.div_ceil(1000)).unwrap_or(u64::MAX);
        let response = self.skip_time(SkipTimeRequest { milliseconds }).await?;
        self.clock
            .skipped
            .send_modify(|it| *it += Duration::from_millis(milliseconds));
        Ok(response.next_event_ms.map(Duration::from_millis))
    }
}

/// The steps of one wait.
pub(crate) struct SkipSteps {
    next: Duration,
    limit: Duration,
}

impl Default for SkipSteps {
    fn default() -> SkipSteps {
        SkipSteps {
            next: Duration::ZERO,
            limit: FIRST_STEP,
        }
    }
}

impl SkipSteps {
    /// Skips toward the cluster's next event. Returns how long to listen before the next step.
    pub async fn take(&mut self, cluster: &Cluster) -> Result<Duration, CallFailed> {
        if cluster.run_clock.is_some() {
            // Nothing listens during such a step, which may take real time.
            self.next = (self.next * 2).clamp(MESSAGE_TIME, RUN_STEP_MAX);
            cluster.pause(self.next).await;
            return Ok(MESSAGE_TIME);
        }
        let horizon = cluster
            .clock
            .timeout
            .unwrap_or(EVENT_HORIZON)
            .max(EVENT_HORIZON);
        let event = match cluster.skip(self.next).await {
            Err(failed) if failed.is_retryable() => None,
            event => event?.filter(|it| *it <= horizon),
        };
        self.next = event.unwrap_or_default().min(self.limit);
        self.limit = match event {
            Some(event) if event > self.limit => self.limit * 2,
            _ => FIRST_STEP,
        };
        Ok(event.map_or(EVENT_POLL, |_| MESSAGE_TIME))
    }
}
