//! `GET /events`: what happens, as Server-Sent Events. The first events tell how everything is. Who
//! sends the ID of the last event that arrived, in `Last-Event-ID`, gets what came after it.
//!
//! If other processes have nodes of the cluster, their events are among them. Those have no common
//! order, so no IDs either, and whoever comes back begins anew.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use futures::StreamExt as _;
use meridian_api::is_name_of_any_site;

use crate::events::elsewhere::Elsewhere;
use crate::events::recent_events::RecentEvents;

/// What happens in this process and in others.
#[derive(Clone)]
pub struct EventStream {
    pub here: Arc<RecentEvents>,
    pub elsewhere: Elsewhere,
    /// Nobody has to prove who they are.
    pub is_open: bool,
}

impl EventStream {
    pub fn router(self) -> Router {
        Router::new().route("/events", get(follow)).with_state(self)
    }
}

async fn follow(State(events): State<EventStream>, headers: HeaderMap) -> Response {
    let EventStream {
        here,
        elsewhere,
        is_open,
    } = events;
    if is_open && is_misled(&headers) {
        let why = "Any site could have this name: ask by the address of the machine.\n";
        return (StatusCode::FORBIDDEN, why).into_response();
    }
    let began_ms = here.began_ms();
    let is_all_here = elsewhere.is_empty();
    let last = headers.get("last-event-id").and_then(|it| it.to_str().ok());
    let from = last.and_then(|last| number_of(last, began_ms));
    // A client forgets the other processes' events, too, when these begin anew. It gets them again
    // when it comes back.
    let mut beginnings = 0;
    let own = here.follow(from).take_while(move |batch| {
        beginnings += batch
            .iter()
            .filter(|(_, event)| event.is_beginning())
            .count();
        std::future::ready(is_all_here || beginnings <= 1)
    });
    let own = own.map(move |batch| {
        let lines = batch.iter().map(|(number, event)| {
            let id = number.filter(|_| is_all_here);
            let id = id.map_or_else(String::new, |it| format!("id: {began_ms}-{it}\n"));
            format!("{id}data: {}\n\n", event.to_json())
        });
        lines.collect()
    });
    let others = elsewhere
        .follow(began_ms)
        .map(|event| format!("data: {event}\n\n"));
    // The end of this process is the end of the stream.
    let ended = futures::stream::once(async { None });
    let all = futures::stream::select(own.map(Some).chain(ended), others.map(Some));
    let sent = all.take_while(|text| std::future::ready(text.is_some()));
    let sent = sent
        .filter_map(async |text| text)
        .map(|text: String| match text.is_empty() {
            true => Ok::<_, Infallible>(":\n\n".to_owned()),
            false => Ok(text),
        });
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, Body::from_stream(sent)).into_response()
}

/// Whether a page of another site could have sent this.
fn is_misled(headers: &HeaderMap) -> bool {
    let name = headers.get(header::HOST).and_then(|it| it.to_str().ok());
    let name = name.and_then(|name| name.parse::<Authority>().ok());
    name.is_some_and(|name| is_name_of_any_site(name.host()))
}

/// The number in an ID, if the ID is from this process.
fn number_of(id: &str, began_ms: i64) -> Option<u64> {
    let (began, number) = id.split_once('-')?;
    (began.parse() == Ok(began_ms)).then(|| number.parse().ok())?
}
