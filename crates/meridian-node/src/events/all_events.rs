//! The events of all processes of a cluster as one stream. They have no common order, so the ID of an
//! event says how far the reader has come with each process.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use meridian_analysis::key::{Annotated, Annotator};
use meridian_proto::node::v1::EventPosition;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use crate::events::annotate::annotate;
use crate::events::event::{Event, LiveEvent};
use crate::events::recent_events::{Batch, RecentEvents, Since};

/// How long to wait for the past of other processes. One that takes longer tells it after `now`.
const PATIENCE: Duration = Duration::from_secs(1);

/// Pause before the stream begins anew: thousands of keys that change would have it do so all the time.
const PAUSE: Duration = Duration::from_millis(200);

/// How many items a task may be ahead of their reader.
const AHEAD_MAX: usize = 256;

/// Events of another process.
pub trait Source: Send + Sync {
    /// The place of the region of whose keys it tells, if it tells of keys.
    fn region(&self) -> Option<usize>;

    /// They never end. None says that nobody answers at the moment.
    fn batches(&self, since: Since) -> BoxStream<'static, Option<Batch>>;
}

/// One message of the stream. With neither part, it says that the cluster is still there.
pub struct Message {
    /// Where a reader goes on that comes back. If it is empty, at the beginning.
    pub id: Option<String>,
    pub event: Option<Annotated<Event>>,
}

pub struct AllEvents {
    pub here: Arc<RecentEvents>,
    pub others: Vec<Box<dyn Source>>,
}

impl AllEvents {
    /// How everything is now, and no more.
    pub fn now(mut self) -> BoxStream<'static, Message> {
        // Calls are of the past.
        self.others.retain(|it| it.region().is_some());
        sent_by(async move |out| self.begin(Since::Now, &out).await.map(drop))
    }

    /// Everything after the event with this ID, or all that is kept, until this process ends.
    pub fn after(self, id: &str) -> BoxStream<'static, Message> {
        let mut positions = Positions::of(id, 1 + self.others.len());
        sent_by(async move |out| {
            loop {
                let reader = match positions.take() {
                    Some(positions) => self.resume(positions).await?,
                    None => self.begin(Since::Beginning, &out).await?,
                };
                self.follow(reader, &out).await?;
                sleep(PAUSE).await;
            }
        })
    }

    fn reader(&self, positions: Positions, otherwise: Since) -> Reader {
        let since = |source: usize| positions.0[source].map_or(otherwise, Since::Position);
        let own = self.here.clone().follow(since(HERE)).map(Some);
        let mut sources = vec![own.chain(stream::iter([None])).boxed()];
        sources.extend(
            self.others
                .iter()
                .zip(1..)
                .map(|(it, at)| it.batches(since(at))),
        );
        Reader {
            positions,
            sources,
            answers: vec![None; self.others.len()],
            annotator: Annotator::default(),
        }
    }

    /// A new reader, and the first batch of each source. None for a source that does not answer.
    async fn past(&self, since: Since) -> Option<(Reader, Vec<Option<Batch>>)> {
        let mut reader = self.reader(Positions(vec![None; 1 + self.others.len()]), since);
        let deadline = Instant::now() + PATIENCE;
        let mut past = vec![Some(reader.sources[HERE].next().await??)];
        for batches in &mut reader.sources[HERE + 1..] {
            let batch = timeout_at(deadline, batches.next()).await;
            past.push(batch.ok().flatten().flatten());
        }
        Some((reader, past))
    }

    /// Tells everything from `begin` to `now`. A reader that gets only a part of it begins anew.
    async fn begin(&self, since: Since, out: &Out) -> Option<Reader> {
        let (mut reader, past) = self.past(since).await?;
        let mut contacts = Vec::new();
        for (source, batch) in past.iter().enumerate() {
            reader.positions.0[source] = batch.as_ref().map(|it| it.end);
            if source != HERE {
                reader.answers[source - 1] = Some(batch.is_some());
                contacts.extend(self.contact(source, false).filter(|_| batch.is_none()));
            }
        }
        let mut events = by_time(past);
        events.extend(contacts);
        events.push(self.here.now_event().into());
        let mut events = annotate(&mut reader.annotator, events);
        let now = events.pop();
        let mut id = Some(String::new());
        for event in events {
            send(out, id.take(), Some(event)).await?;
        }
        send(out, Some(reader.positions.id()), now).await?;
        Some(reader)
    }

    /// A reader that comes back. Its annotator first reads the events that the reader already has.
    async fn resume(&self, mut positions: Positions) -> Option<Reader> {
        let (_, mut past) = self.past(Since::Beginning).await?;
        for (source, (batch, position)) in past.iter_mut().zip(&mut positions.0).enumerate() {
            match (batch, position) {
                (Some(batch), Some(read)) if read.began_ms == batch.end.began_ms => {
                    batch
                        .events
                        .retain(|(next, _)| next.is_none_or(|it| it <= read.next));
                }
                // A position that no process knows makes the region send all its keys again.
                (None, Some(read)) if self.others[source - 1].region().is_some() => {
                    *read = EventPosition::default();
                }
                (batch, None) => *batch = None,
                _ => {}
            }
        }
        let mut reader = self.reader(positions, Since::Beginning);
        annotate(&mut reader.annotator, by_time(past));
        if !self.others.is_empty() {
            reader.annotator.repeat_statuses();
        }
        Some(reader)
    }

    /// Tells what is new until the reader has to begin anew. None if the stream is over.
    async fn follow(&self, reader: Reader, out: &Out) -> Option<()> {
        let Reader {
            mut positions,
            sources,
            mut answers,
            mut annotator,
        } = reader;
        let sources = sources.into_iter().enumerate();
        let mut all = stream::select_all(sources.map(|(at, it)| stream::repeat(at).zip(it)));
        loop {
            let (source, batch) = all.next().await?;
            if source == HERE {
                match batch.as_ref()? {
                    batch if batch.begins => return Some(()),
                    batch if batch.events.is_empty() => send(out, None, None).await?,
                    _ => {}
                }
            } else if answers[source - 1].replace(batch.is_some()) != Some(batch.is_some())
                && let Some(contact) = self.contact(source, batch.is_some())
            {
                send(out, None, annotate(&mut annotator, vec![contact]).pop()).await?;
            }
            let Some(batch) = batch else { continue };
            for (next, event) in batch.events {
                if let Some(next) = next {
                    positions.0[source] = Some(EventPosition { next, ..batch.end });
                }
                let event = annotate(&mut annotator, vec![event]).pop();
                send(out, Some(positions.id()), event).await?;
            }
            positions.0[source] = Some(batch.end);
        }
    }

    fn contact(&self, source: usize, answers: bool) -> Option<Event> {
        let contact = LiveEvent::Contact {
            at_ms: self.here.now_ms(),
            region: self.others[source - 1].region()?,
            answers,
        };
        Some(contact.into())
    }
}

/// Merges the events of all sources by time. Those of one source keep their order.
fn by_time(past: Vec<Option<Batch>>) -> Vec<Event> {
    let mut all = Vec::new();
    for batch in past.into_iter().flatten() {
        let mut at_ms = i64::MIN;
        for (_, event) in batch.events {
            at_ms = event.changed_at_ms().map_or(at_ms, |it| it.max(at_ms));
            all.push((at_ms, event));
        }
    }
    all.sort_by_key(|(at_ms, _)| *at_ms);
    all.into_iter().map(|(_, event)| event).collect()
}

/// This process comes first among sources and positions.
const HERE: usize = 0;

struct Reader {
    positions: Positions,
    sources: Vec<BoxStream<'static, Option<Batch>>>,
    /// Whether each of the others answers, as far as the reader has been told.
    answers: Vec<Option<bool>>,
    annotator: Annotator,
}

/// One for each source; none for those that have not answered yet.
struct Positions(Vec<Option<EventPosition>>);

impl Positions {
    fn of(id: &str, sources: usize) -> Option<Positions> {
        let position = |text: &str| {
            let (began_ms, next) = text.split_once('-')?;
            let (began_ms, next) = (began_ms.parse().ok()?, next.parse().ok()?);
            Some(EventPosition { began_ms, next })
        };
        let all: Vec<_> = id.split('.').map(position).collect();
        (all.len() == sources && all[HERE].is_some()).then_some(Positions(all))
    }

    fn id(&self) -> String {
        let text = |EventPosition { began_ms, next }| format!("{began_ms}-{next}");
        let all = self.0.iter().map(|it| it.map(text).unwrap_or_default());
        all.collect::<Vec<_>>().join(".")
    }
}

type Out = mpsc::Sender<Message>;

async fn send(out: &Out, id: Option<String>, event: Option<Annotated<Event>>) -> Option<()> {
    out.send(Message { id, event }).await.ok()
}

/// What a task sends. The task begins at once, and ends when the stream is dropped.
pub fn sent_by<T, F>(task: impl FnOnce(mpsc::Sender<T>) -> F) -> BoxStream<'static, T>
where
    T: Send + 'static,
    F: Future<Output = Option<()>> + Send + 'static,
{
    let (sender, receiver) = mpsc::channel(AHEAD_MAX);
    let mut tasks = JoinSet::new();
    tasks.spawn(futures::FutureExt::boxed(task(sender)));
    let items = stream::unfold((receiver, tasks), async |(mut receiver, tasks)| {
        Some((receiver.recv().await?, (receiver, tasks)))
    });
    items.boxed()
}

#[cfg(test)]
pub mod tests;
