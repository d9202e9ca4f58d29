//! The events of all processes of a cluster as one stream. They have no common order, so the ID of an
//! event says how far the reader has come with each process.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use meridian_proto::node::v1::EventPosition;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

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
    pub event: Option<Event>,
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
                    Some(positions) => self.reader(positions, Since::Beginning),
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
        }
    }

    /// Tells everything from `begin` to `now`. A reader that gets only a part of it begins anew.
    async fn begin(&self, since: Since, out: &Out) -> Option<Reader> {
        let mut reader = self.reader(Positions(vec![None; 1 + self.others.len()]), since);
        let deadline = Instant::now() + PATIENCE;
        let mut id = Some(String::new());
        for (source, batches) in reader.sources.iter_mut().enumerate() {
            let batch = if source == HERE {
                batches.next().await??
            } else {
                let batch = timeout_at(deadline, batches.next()).await;
                let batch = batch.ok().flatten().flatten();
                reader.answers[source - 1] = Some(batch.is_some());
                let Some(batch) = batch else {
                    self.tell_contact(source, false, out).await?;
                    continue;
                };
                batch
            };
            for (_, event) in batch.events {
                send(out, id.take(), Some(event)).await?;
            }
            reader.positions.0[source] = Some(batch.end);
        }
        let at_ms = self.here.now_ms();
        let now = LiveEvent::Now { at_ms }.into();
        send(out, Some(reader.positions.id()), Some(now)).await?;
        Some(reader)
    }

    /// Tells what is new until the reader has to begin anew. None if the stream is over.
    async fn follow(&self, reader: Reader, out: &Out) -> Option<()> {
        let Reader {
            mut positions,
            sources,
            mut answers,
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
            } else if answers[source - 1].replace(batch.is_some()) != Some(batch.is_some()) {
                self.tell_contact(source, batch.is_some(), out).await?;
            }
            let Some(batch) = batch else { continue };
            for (next, event) in batch.events {
                if let Some(next) = next {
                    positions.0[source] = Some(EventPosition { next, ..batch.end });
                }
                send(out, Some(positions.id()), Some(event)).await?;
            }
            positions.0[source] = Some(batch.end);
        }
    }

    async fn tell_contact(&self, source: usize, answers: bool, out: &Out) -> Option<()> {
        let Some(region) = self.others[source - 1].region() else {
            return Some(());
        };
        let at_ms = self.here.now_ms();
        let contact = LiveEvent::Contact {
            at_ms,
            region,
            answers,
        };
        send(out, None, Some(contact.into())).await
    }
}

/// This process comes first among sources and positions.
const HERE: usize = 0;

struct Reader {
    positions: Positions,
    sources: Vec<BoxStream<'static, Option<Batch>>>,
    /// Whether each of the others answers, as far as the reader has been told.
    answers: Vec<Option<bool>>,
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

async fn send(out: &Out, id: Option<String>, event: Option<Event>) -> Option<()> {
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
