//! What a reader gets who follows two processes, leaves, and comes back.

use super::*;
use crate::events::recent_events::ClusterState;

pub fn begun() -> Arc<RecentEvents> {
    let events = Arc::new(RecentEvents::default());
    events.begin_anew(ClusterState::default());
    events
}

pub fn refuse(events: &RecentEvents, code: &'static str) {
    events.refused(|_, _| {
        Some(LiveEvent::Refused {
            reason: None,
            explanation: None,
            at_ms: 0,
            region: 0,
            operation: "Encrypt",
            key_id: None,
            code,
            message: String::new(),
        })
    });
}

struct Other(Arc<RecentEvents>);

impl Source for Other {
    fn region(&self) -> Option<usize> {
        Some(1)
    }

    fn batches(&self, since: Since) -> BoxStream<'static, Option<Batch>> {
        let batches = self.0.clone().follow(since).map(|mut batch| {
            batch.events.retain(|(_, event)| event.is_about_calls());
            Some(batch)
        });
        batches.boxed()
    }
}

fn both(here: &Arc<RecentEvents>, there: &Arc<RecentEvents>) -> AllEvents {
    AllEvents {
        here: here.clone(),
        others: vec![Box::new(Other(there.clone()))],
    }
}

/// Reads events, which have to have these codes or types. Gives the last ID among them.
async fn read(messages: &mut BoxStream<'static, Message>, expected: &[&str]) -> String {
    let mut last = None;
    for expected in expected {
        let Message { id, event } = messages.next().await.expect("the stream goes on");
        let event = serde_json::to_value(event).expect("an event is JSON");
        assert_eq!(event.get("code").unwrap_or(&event["type"]), expected);
        last = id.or(last);
    }
    last.expect("one has an ID")
}

#[tokio::test]
async fn somebody_who_comes_back_gets_what_is_new_in_each_process() {
    let (here, there) = (begun(), begun());
    refuse(&here, "A");
    refuse(&there, "B");
    let after = |id: &str| both(&here, &there).after(id);
    let id = read(&mut after(""), &["begin", "A", "B", "now"]).await;
    refuse(&there, "C");
    refuse(&there, "D");
    let id = read(&mut after(&id), &["contact", "C"]).await;
    let mut again = after(&id);
    read(&mut again, &["contact", "D"]).await;
    refuse(&here, "E");
    read(&mut again, &["E"]).await;
    here.close();
    assert!(again.next().await.is_none());
}

#[tokio::test]
async fn who_got_half_of_the_past_or_has_a_strange_id_begins_anew() {
    let (here, there) = (begun(), begun());
    refuse(&here, "A");
    let after = |id: &str| both(&here, &there).after(id);
    let half = read(&mut after(""), &["begin", "A"]).await;
    for id in [&half, "7-1.", "7-1", ".", "nonsense"] {
        read(&mut after(id), &["begin", "A", "now"]).await;
    }
}

#[tokio::test]
async fn everything_is_told_again_only_if_this_process_begins_anew() {
    let (here, there) = (begun(), begun());
    let mut all = both(&here, &there).after("");
    read(&mut all, &["begin", "now"]).await;
    there.begin_anew(ClusterState::default());
    refuse(&there, "A");
    read(&mut all, &["A"]).await;
    here.begin_anew(ClusterState::default());
    read(&mut all, &["begin", "A", "now"]).await;
}

#[tokio::test]
async fn a_process_that_is_silent_tells_its_past_later() {
    let (here, there) = (begun(), Arc::default());
    let mut all = both(&here, &there).after("");
    read(&mut all, &["begin", "contact", "now"]).await;
    there.begin_anew(ClusterState::default());
    refuse(&there, "A");
    read(&mut all, &["contact", "A"]).await;
}

#[tokio::test]
async fn the_present_has_no_past_and_one_can_go_on_from_it() {
    let (here, there) = (begun(), begun());
    refuse(&here, "A");
    refuse(&there, "B");
    let mut now = both(&here, &there).now();
    let id = read(&mut now, &["begin", "now"]).await;
    assert!(now.next().await.is_none());
    refuse(&there, "C");
    read(&mut both(&here, &there).after(&id), &["contact", "C"]).await;
}
