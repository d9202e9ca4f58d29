//! What happens, as Server-Sent Events:
//!
//! * `GET /events`: the past, and then what is new. Who sends the ID of the last event that arrived,
//!   in `Last-Event-ID`, gets what came after it.
//! * `GET /events/now`: how everything is, with every change that this process has answered.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use meridian_proto::control;

use crate::admin::host_check::reject_foreign_host;
use crate::events::all_events::{AllEvents, Message};
use crate::events::recent_events::RecentEvents;
use crate::http::operation::RouterExt as _;
use crate::monitoring::remote_events::RemoteEvents;

const NOW: &str = "/events/now";

/// How many events are written at once.
const TOGETHER_MAX: usize = 256;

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
    let pieces = messages.ready_chunks(TOGETHER_MAX);
    let pieces = pieces.map(|it| Ok::<String, Infallible>(it.into_iter().map(text).collect()));
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, Body::from_stream(pieces)).into_response()
}

fn text(Message { id, event }: Message) -> String {
    let id = id.map_or_else(String::new, |id| format!("id: {id}\n"));
    match event {
        Some(event) => {
            let json = serde_json::to_string(&event).expect("an event is JSON");
            format!("{id}data: {json}\n\n")
        }
        None => ":\n\n".to_owned(),
    }
}
