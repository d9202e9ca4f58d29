//! What nodes in other processes notice: of each region the lives of its keys, as one of its nodes
//! sees them, and of each node the calls of its clients.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use meridian_kms::RegionName;
use meridian_proto::node::v1::watch_events_request::Since as Asked;
use meridian_proto::node::v1::watch_events_response::Event as Sent;
use meridian_proto::node::v1::{WatchEventsRequest, WatchEventsResponse};
use serde_json::Value;
use tokio::sync::mpsc;
use tonic::Status;

use crate::events::all_events::{Source, sent_by};
use crate::events::event::{Event, LiveEvent};
use crate::events::recent_events::{Batch, KEYS_MAX, RecentEvents, Since};
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::state::raft_node::RaftNode;
use crate::time::emulated_clock::EmulatedClock;

/// Pause before a node is asked again that did not answer.
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct RemoteEvents {
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub clock: EmulatedClock,
}

#[derive(Clone)]
struct Followed {
    whom: Whom,
    clock: EmulatedClock,
    directory: Arc<Directory>,
    /// When the events of this process began.
    began_ms: i64,
}

#[derive(Clone)]
enum Whom {
    /// Any node of a region, for its keys.
    Region { name: RegionName, place: usize },
    /// A node by its address, for its clients.
    Node(String),
}

impl RemoteEvents {
    /// All others, always in the same order. The times of their events count from `began_ms`.
    pub fn sources(&self, began_ms: i64) -> Vec<Box<dyn Source>> {
        let mut all = Vec::new();
        for (place, region) in self.directory.names().into_iter().enumerate() {
            let nodes = self.directory.nodes(&region).into_iter();
            let others = nodes.filter(|node| !self.regions.has(&region, node.id));
            all.extend(others.map(|node| Whom::Node(node.peer_address)));
            if self.regions.local(&region).is_none() {
                all.push(Whom::Region {
                    name: region,
                    place,
                });
            }
        }
        let followed = |whom| Followed {
            whom,
            clock: self.clock.clone(),
            directory: self.directory.clone(),
            began_ms,
        };
        all.into_iter()
            .map(|it| Box::new(followed(it)) as _)
            .collect()
    }
}

impl Source for Followed {
    fn region(&self) -> Option<usize> {
        match self.whom {
            Whom::Region { place, .. } => Some(place),
            Whom::Node(_) => None,
        }
    }

    fn batches(&self, since: Since) -> BoxStream<'static, Option<Batch>> {
        sent_by(|batches| self.clone().follow(since, batches))
    }
}

impl Followed {
    async fn follow(self, mut since: Since, batches: mpsc::Sender<Option<Batch>>) -> Option<()> {
        let keys = self.region().is_some();
        loop {
            let addresses = match &self.whom {
                Whom::Region { name, .. } => self.directory.to_ask(name),
                Whom::Node(address) => vec![address.clone()],
            };
            for address in addresses {
                let Ok(mut client) = self.directory.client(&address) else {
                    continue;
                };
                let request = request(keys, since);
                let Ok(answers) = client.watch_events(request).await else {
                    continue;
                };
                let mut answers = answers.into_inner();
                while let Some(Ok(answer)) = answers.next().await {
                    let mut batch = batch(answer, self.began_ms);
                    let is_after_gap = batch.begins && matches!(since, Since::Position(_));
                    if let Some(region) = self.region().filter(|_| is_after_gap) {
                        keep_newest(&mut batch, region, self.clock.elapsed_ms());
                    }
                    since = Since::Position(batch.end);
                    batches.send(Some(batch)).await.ok()?;
                }
            }
            batches.send(None).await.ok()?;
            tokio::time::sleep(PAUSE).await;
        }
    }
}

fn request(keys: bool, since: Since) -> WatchEventsRequest {
    let since = match since {
        Since::Beginning => None,
        Since::Now => Some(Asked::Now(true)),
        Since::Position(it) => Some(Asked::Position(it)),
    };
    WatchEventsRequest { keys, since }
}

/// A node that starts applies its log again. Somebody who has followed the keys before must not see
/// them go through their past once more.
///
/// # Errors
/// If it cannot catch up, because its region has no leader.
pub async fn catch_up(
    node: &RaftNode,
    events: &RecentEvents,
    asked: &WatchEventsRequest,
) -> Result<(), Status> {
    let followed_another =
        matches!(asked.since, Some(Asked::Position(it)) if it.began_ms != events.began_ms());
    if asked.keys && followed_another {
        if !node.has_caught_up() && !node.barrier().await {
            return Err(Status::unavailable("this node has not caught up yet"));
        }
        events.refresh().await;
    }
    Ok(())
}

/// What this process tells another one that asks.
pub fn answer(
    events: Arc<RecentEvents>,
    WatchEventsRequest { keys, since }: WatchEventsRequest,
) -> BoxStream<'static, WatchEventsResponse> {
    let since = match since {
        None => Since::Beginning,
        Some(Asked::Now(_)) => Since::Now,
        Some(Asked::Position(it)) => Since::Position(it),
    };
    let answers = events.follow(since).map(move |batch| {
        let wanted = batch.events.into_iter().filter(|(_, event)| match keys {
            true => event.key().is_some(),
            false => event.is_about_calls(),
        });
        let sent = wanted.map(|(next, event)| Sent {
            json: event.to_json(),
            next,
        });
        WatchEventsResponse {
            begins: batch.begins,
            events: sent.collect(),
            end: Some(batch.end),
        }
    });
    answers.boxed()
}

/// The events of an answer, with times that count from when the events here began.
fn batch(answer: WatchEventsResponse, began_here_ms: i64) -> Batch {
    let end = answer.end.unwrap_or_default();
    let events = answer.events.into_iter().filter_map(|Sent { json, next }| {
        let mut event: Value = serde_json::from_str(&json).ok()?;
        event["at_ms"] = (event["at_ms"].as_i64()? + end.began_ms - began_here_ms).into();
        Some((next, Event::Elsewhere(event)))
    });
    Batch {
        begins: answer.begins,
        events: events.collect(),
        end,
    }
}

/// Another node tells its own past, of which the reader knows some part. It gets how each key is now.
fn keep_newest(batch: &mut Batch, region: usize, at_ms: i64) {
    let mut newest = BTreeMap::new();
    for (_, event) in batch.events.drain(..) {
        if let Event::Elsewhere(mut event) = event {
            event["at_ms"] = at_ms.into();
            event["earlier"] = true.into();
            if let Some(key) = event["key"].get("key").unwrap_or(&event["key"]).as_str() {
                newest.insert(key.to_owned(), event);
            }
        }
    }
    // Of a region with more keys, some are not told.
    if newest.len() < KEYS_MAX {
        newest.retain(|_, event| event["type"] != "gone");
        let keys = newest.keys().cloned().collect();
        let only = LiveEvent::HasOnly {
            at_ms,
            region,
            keys,
        };
        batch.events.push((None, only.into()));
    }
    let newest = newest.into_values().map(|it| (None, Event::Elsewhere(it)));
    batch.events.extend(newest);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::events::all_events::tests::{begun, refuse};

    #[tokio::test]
    async fn each_event_comes_once_with_the_time_of_this_process() {
        let there = begun();
        let mut since = Since::Beginning;
        // Both have the same time.
        for code in ["First", "Second"] {
            refuse(&there, code);
            let answer = answer(there.clone(), request(false, since)).next().await;
            let batch = batch(answer.expect("it answers"), there.began_ms() - 100);
            let [(_, Event::Elsewhere(event))] = &batch.events[..] else {
                panic!("one event is new, not {:?}", batch.events);
            };
            assert_eq!(event["code"], code);
            assert_eq!(event["at_ms"], 100);
            since = Since::Position(batch.end);
        }
    }

    fn retold(past: impl IntoIterator<Item = Value>) -> Vec<Value> {
        let mut batch = batch(WatchEventsResponse::default(), 0);
        let past = past.into_iter().map(|it| (Some(1), Event::Elsewhere(it)));
        batch.events.extend(past);
        keep_newest(&mut batch, 2, 9);
        batch.events.iter().map(|it| json!(it)).collect()
    }

    #[test]
    fn of_the_past_of_another_node_only_the_end_is_told() {
        let past = [
            json!({"at_ms": 1, "key": {"key": "a", "state": "Enabled"}}),
            json!({"at_ms": 2, "key": {"key": "b", "state": "Enabled"}}),
            json!({"at_ms": 3, "key": {"key": "a", "state": "Disabled"}}),
            json!({"at_ms": 4, "type": "gone", "key": "b"}),
        ];
        let end = [
            json!([null, {"at_ms": 9, "type": "has_only", "region": 2, "keys": ["a"]}]),
            json!([null, {"at_ms": 9, "earlier": true, "key": {"key": "a", "state": "Disabled"}}]),
        ];
        assert_eq!(retold(past), end);
    }

    #[test]
    fn keys_that_may_have_been_left_out_are_not_called_gone() {
        let told = retold((0..KEYS_MAX).map(|it| json!({"key": {"key": it.to_string()}})));
        assert_eq!(told.len(), KEYS_MAX);
    }
}
