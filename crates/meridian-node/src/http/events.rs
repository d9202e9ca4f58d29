//! What happens, as Server-Sent Events:
//!
//! * `GET /events`: the past, and then what is new. Who sends the ID of the last event that arrived,
//!   in `Last-Event-ID`, gets what came after it.
//! * `GET /events/now`: how everything is, with every change that this process has answered.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, Uri, header};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use meridian_proto::control;

use crate::admin::host_check::reject_foreign_host;
use crate::events::all_events::{AllEvents, Message};
use crate::events::recent_events::RecentEvents;
use crate::http::operation::RouterExt as _;
use crate::monitoring::remote_events::RemoteEvents;

const NOW: &str = "/events/now";

/// What happens in this process and in others.
#[derive(Clone)]
pub struct EventStream {
    pub here: Arc<RecentEvents>,
    pub remote: RemoteEvents,
    /// Nobody has to prove who they are.
    pub is_open: bool,
}

impl EventStream {
    pub fn router(self) -> Router {
        Router::new()
            .operation(control::WATCH_EVENTS, answer)
            .with_state(self)
    }

    fn all(self) -> AllEvents {
        AllEvents {
            others: self.remote.sources(self.here.began_ms()),
            here: self.here,
        }
    }
}

async fn answer(State(events): State<EventStream>, uri: Uri, headers: HeaderMap) -> Response {
    if let Some(rejection) = reject_foreign_host(&headers).filter(|_| events.is_open) {
        return rejection;
    }
    if uri.path() == NOW {
        events.here.refresh().await;
    }
    let all = events.all();
    let last = headers.get("last-event-id").and_then(|it| it.to_str().ok());
    let messages = match uri.path() {
        NOW => all.now(),
        _ => all.after(last.unwrap_or_default()),
    };
    let events = Sse::new(messages.map(sse_event));
    ([(header::CACHE_CONTROL, "no-store")], events).into_response()
}

fn sse_event(Message { id, event }: Message) -> Result<Event, axum::Error> {
    match (event, id) {
        (Some(event), Some(id)) => Event::default().id(id).json_data(event),
        (Some(event), None) => Event::default().json_data(event),
        (None, _) => Ok(Event::DEFAULT_KEEP_ALIVE),
    }
}
