//! Applies link faults to one message: loss, delay, holding and duplication.

use std::time::Duration;

use futures::future::BoxFuture;
use meridian_chaos::{Faults, LinkEffects};
use tokio::sync::oneshot;

use crate::faults::active_faults::ActiveFaults;
use crate::time::emulated_clock::EmulatedClock;
use crate::time::timers::TimerKind;

/// May a message arrive twice?
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// A second copy is harmless.
    AtLeastOnce,
    /// A second copy would be carried out again, so it is never delivered.
    AtMostOnce,
}

/// Why a message over a link has no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageFailure<E> {
    /// The message or its answer was lost or is late.
    OnTheWay,
    /// The receiver or the real network returned an error.
    Failed(E),
}

impl ActiveFaults {
    /// Sends a message over a link with its faults, and returns the answer. The sender gives up
    /// after `timeout`, which gets the injected delay. A message that is held or late still
    /// arrives. If it arrives twice, the first answer counts.
    pub async fn over<T, E>(
        &self,
        (from, to): (&str, &str),
        bytes: u64,
        delivery: Delivery,
        timeout: impl FnOnce(Duration) -> Duration,
        send: impl Fn() -> BoxFuture<'static, Result<T, E>> + Send + Sync + 'static,
    ) -> Result<T, MessageFailure<E>>
    where
        T: Send + 'static,
        E: Send + 'static,
    {
        let there = self.link_effects((from, to), bytes);
        let back = self.link_effects((to, from), 0);
        let injected = there.delay_ms.saturating_add(back.delay_ms);
        let timeout = timeout(Duration::from_millis(injected));
        if (there, back) == (LinkEffects::NONE, LinkEffects::NONE) {
            // real time: the timeout of a connection without faults.
            let answer = tokio::time::timeout(timeout, send()).await;
            return answer
                .map_err(|_| MessageFailure::OnTheWay)?
                .map_err(MessageFailure::Failed);
        }
        // Between the nodes of a region, Raft keeps real time: nobody skips a new clock.
        let clock = match from.contains('/') {
            true => EmulatedClock::default(),
            false => self.clock.clone(),
        };
        let exchange = async {
            if there.lost {
                return self.lost(from, to).await;
            }
            let (faults, way) = (self.clone(), (from.to_owned(), to.to_owned()));
            let (timer, (respond, response)) = (clock.clone(), oneshot::channel());
            tokio::spawn(clock.work().track(async move {
                if there.held {
                    let released = |set: &Faults, now| !set.holds(&way.0, &way.1, now);
                    faults.until(released).await;
                }
                timer
                    .sleep(Duration::from_millis(there.delay_ms), TimerKind::Delay)
                    .await;
                if delivery == Delivery::AtLeastOnce {
                    for _ in 1..there.copies {
                        drop(tokio::spawn(send()));
                    }
                }
                // The sender may have given up.
                let _ = respond.send(send().await);
            }));
            let answer = response.await.map_err(|_| MessageFailure::OnTheWay)?;
            let answer = answer.map_err(MessageFailure::Failed)?;
            if back.lost || back.held {
                return self.lost(to, from).await;
            }
            clock
                .sleep(Duration::from_millis(back.delay_ms), TimerKind::Delay)
                .await;
            Ok(answer)
        };
        tokio::select! {
            biased;
            answer = exchange => answer,
            () = clock.sleep(timeout, TimerKind::Retry) => Err(MessageFailure::OnTheWay),
        }
    }

    /// The sender notices a lost message at the time-out, or when a cut link has healed.
    async fn lost<T, E>(&self, from: &str, to: &str) -> Result<T, MessageFailure<E>> {
        match self.cuts(from, to) {
            true => self.until(|set, now| !set.cuts(from, to, now)).await,
            false => std::future::pending().await,
        }
        Err(MessageFailure::OnTheWay)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    use futures::FutureExt;
    use meridian_chaos::{At, Effect, Fault};
    use meridian_proto::v1::{Delay, Link};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(5);

    fn active(effect: Effect) -> ActiveFaults {
        let faults = ActiveFaults::default();
        let link = Link {
            from: "us-east-1".into(),
            to: "eu-west-1".into(),
            both_directions: false,
        };
        faults.change(|set| set.add(Fault::new("f", At::Link(link), effect)));
        faults
    }

    /// Sends the message once, and counts how often it has arrived.
    async fn send(
        faults: &ActiveFaults,
        arrived: &Arc<AtomicU32>,
    ) -> Result<(), MessageFailure<()>> {
        let arrived = arrived.clone();
        faults
            .over(
                ("us-east-1", "eu-west-1"),
                0,
                Delivery::AtLeastOnce,
                |_| TIMEOUT,
                move || {
                    arrived.fetch_add(1, Ordering::SeqCst);
                    futures::future::ready(Ok(())).boxed()
                },
            )
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn a_message_over_a_cut_link_is_lost_once_the_link_is_whole() {
        let faults = active(Effect::Cut(()));
        let arrived = Arc::default();
        let mut sending = std::pin::pin!(send(&faults, &arrived));
        assert!(sending.as_mut().now_or_never().is_none());
        faults.change(Faults::clear);
        assert_eq!(sending.await, Err(MessageFailure::OnTheWay));
        assert_eq!(arrived.load(Ordering::SeqCst), 0);
        assert_eq!(send(&faults, &arrived).await, Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_held_message_arrives_when_it_is_released_after_its_sender_gave_up() {
        let faults = active(Effect::Pause(()));
        let arrived = Arc::default();
        assert_eq!(send(&faults, &arrived).await, Err(MessageFailure::OnTheWay));
        assert_eq!(arrived.load(Ordering::SeqCst), 0);
        faults.change(Faults::clear);
        while arrived.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        assert_eq!(faults.struck(), BTreeMap::from([("link pause", 1)]));
        assert_eq!([(); 2].map(|()| faults.take_strikes("f")), [1, 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_duplicated_message_arrives_twice_and_a_late_one_after_its_time_out() {
        let faults = active(Effect::Repeat(()));
        let arrived = Arc::default();
        assert_eq!(send(&faults, &arrived).await, Ok(()));
        while arrived.load(Ordering::SeqCst) != 2 {
            tokio::task::yield_now().await;
        }
        let faults = active(Effect::Delay(Delay {
            by_ms: 6000,
            ..Delay::default()
        }));
        assert_eq!(send(&faults, &arrived).await, Err(MessageFailure::OnTheWay));
        assert_eq!(arrived.load(Ordering::SeqCst), 2);
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert_eq!(arrived.load(Ordering::SeqCst), 3);
    }
}
