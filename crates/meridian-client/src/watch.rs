//! Waiting for a key set: one stream per region, merged into one view.
//!
//! Nothing is asked twice: a region sends its state whenever it changes. Only a
//! stream that ended, or a region that does not have the key yet, is opened
//! again after a pause.

use std::time::{Duration, SystemTime};

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use crate::call_failed::CallFailed;
use crate::cluster::Cluster;
use crate::key_set::KeySet;
use crate::key_state;
use crate::region::Region;
use crate::retry::Backoff;
use crate::skip_waits::SkipSteps;
use crate::waits::Wait;
use futures::future::join_all;
use meridian_chaos::{At, Fault, with_alias_prefix};
use meridian_kms::Timestamp;
use meridian_proto::v1::{Calls, KeySetState, Keys, ListFaultsRequest};

/// How long nothing may happen before a waiting user is told why.
const QUIET: Duration = Duration::from_secs(3);

/// What one region has to say.
#[derive(Debug)]
enum News {
    State(Box<KeySetState>),
    /// The stream could not be opened; it is being opened again.
    Lost(CallFailed),
}

/// A change in one region, for showing.
#[derive(Clone, Debug)]
pub struct RegionChange {
    pub region: String,
    /// What became different, in words.
    pub differences: Vec<String>,
}

/// What a waiting command may show.
pub enum WatchUpdate<'a> {
    /// A region told something.
    Change(&'a RegionChange),
    /// Nobody told anything for a while; said once in a row.
    Quiet(&'a KeySet),
}

/// The streams of one key in several regions, and what they told so far.
pub struct Watch {
    cluster: Cluster,
    set: KeySet,
    news: mpsc::Receiver<(String, News)>,
    /// One per region; they end when the watch is dropped.
    _streams: JoinSet<()>,
}

impl Watch {
    /// Opens the streams of a key in all of the regions.
    pub fn open(cluster: &Cluster, key_id: &str, regions: &[Region]) -> Self {
        let (sender, news) = mpsc::channel(64);
        let mut streams = JoinSet::new();
        for region in regions {
            // Its own connection, so that a reset of a write does not make the region look silent.
            let region = cluster
                .region(region.name())
                .unwrap_or_else(|_| region.clone());
            streams.spawn(follow(region, key_id.to_owned(), sender.clone()));
        }
        Self {
            cluster: cluster.clone(),
            set: KeySet::default(),
            news,
            _streams: streams,
        }
    }

    /// What the last watch of an interrupted workflow knew, with the current faults and waits.
    pub async fn last_known(cluster: &Cluster) -> KeySet {
        let mut watch = Watch::open(cluster, "", &[]);
        watch.set = cluster.last_watched.borrow().clone();
        watch.with_faults().await.clone()
    }

    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// What is known now.
    pub fn set(&self) -> &KeySet {
        &self.set
    }

    /// What is known now, with the active faults, which explain why a key waits. If the cluster does
    /// not list them in time, the status has no causes.
    pub async fn with_faults(&mut self) -> &KeySet {
        let listed = tokio::time::timeout(QUIET, self.cluster.list_faults(ListFaultsRequest {}));
        let listed = listed.await.ok().and_then(Result::ok);
        self.set.knows_faults = listed.is_some();
        let faults = listed.unwrap_or_default().faults.into_iter();
        let faults = faults.filter_map(|it| Fault::from_proto(it, String::new(), 0).ok());
        self.set.faults = join_all(faults.map(|it| self.with_key_id(it))).await;
        self.set.waits = self.waits().await.unwrap_or_default();
        &self.set
    }

    async fn waits(&self) -> Option<Vec<Wait>> {
        // Most keys wait for nothing, and need no clock.
        self.set
            .states
            .values()
            .find_map(|it| Wait::of_key(it, Timestamp(0)))?;
        let regions = tokio::time::timeout(QUIET, self.cluster.status())
            .await
            .ok()?
            .ok()?;
        let now = Timestamp::from_proto(&SystemTime::now().into());
        let waits = regions.iter().filter_map(|it| {
            Wait::of_key(self.set.at(&it.region)?, now.plus_ms(it.clock_offset_ms))
        });
        Some(waits.collect())
    }

    /// As [`changed`](Self::changed), but has time pass meanwhile if the command skips waits.
    async fn next_change(&mut self) -> Result<RegionChange, CallFailed> {
        let (mut steps, mut listen) = (SkipSteps::default(), Duration::ZERO);
        while self.cluster.skips_waits || self.cluster.run_clock.is_some() {
            if let Ok(change) = tokio::time::timeout(listen, self.changed()).await {
                return change;
            }
            listen = steps.take(&self.cluster).await?;
        }
        self.changed().await
    }

    /// Replaces the alias in a fault's target with the key ID, because the streams have no aliases.
    async fn with_key_id(&self, mut fault: Fault) -> Fault {
        if let At::Keys(Keys {
            region,
            key_id: Some(name),
            ..
        })
        | At::Calls(Calls {
            region,
            key_id: Some(name),
            ..
        }) = &mut fault.at
            && let alias = with_alias_prefix(name)
            && alias.starts_with("alias/")
            && let Ok(region) = self.cluster.region(region)
            && let Ok(Ok(state)) =
                tokio::time::timeout(QUIET, key_state::get(&region, &alias)).await
        {
            *name = state.key_id;
        }
        fault
    }

    /// Waits for the next news and gives what became different. A region that
    /// cannot be reached, or lacks the key, counts as silent.
    ///
    /// # Errors
    /// If a region refuses to tell: the caller may not know, or the request is wrong.
    pub async fn changed(&mut self) -> Result<RegionChange, CallFailed> {
        loop {
            let next = self.news.recv().await;
            match next.expect("a stream ends only after the watch") {
                (region, News::State(state)) => {
                    let differences = self.set.learn(&region, *state);
                    return Ok(RegionChange {
                        region,
                        differences,
                    });
                }
                (region, News::Lost(failed)) if is_silence(&failed) => {
                    if self.set.forget(&region) {
                        let differences = vec!["unreachable, or key not found".to_owned()];
                        return Ok(RegionChange {
                            region,
                            differences,
                        });
                    }
                }
                (_, News::Lost(failed)) => return Err(failed),
            }
        }
    }

    /// Waits until what is known satisfies `done`, showing what happens.
    ///
    /// # Errors
    /// As [`changed`](Self::changed).
    pub async fn until(
        &mut self,
        done: impl Fn(&KeySet) -> bool,
        mut show: impl FnMut(WatchUpdate<'_>),
    ) -> Result<(), CallFailed> {
        while !done(&self.set) {
            let change = match tokio::time::timeout(QUIET, self.next_change()).await {
                Ok(change) => change?,
                Err(_) => {
                    show(WatchUpdate::Quiet(self.with_faults().await));
                    self.next_change().await?
                }
            };
            show(WatchUpdate::Change(&change));
        }
        Ok(())
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.cluster
            .last_watched
            .send_replace(std::mem::take(&mut self.set));
    }
}

/// Whether to wait for better times.
fn is_silence(failed: &CallFailed) -> bool {
    failed.is_retryable() || failed.is("NotFoundException")
}

/// Sends everything that the region tells, for as long as somebody listens.
async fn follow(region: Region, key_id: String, news: mpsc::Sender<(String, News)>) {
    let send = |it: News| news.send((region.name().to_owned(), it));
    let mut backoff = Backoff::default();
    let mut skips = region.clock().skipped.subscribe();
    while !news.is_closed() {
        let mut has_opened = false;
        let ended = async {
            let mut stream = region.watch_key_set(&key_id).await?;
            let failed = |status| CallFailed::new("WatchKeySet", region.name(), &status);
            while let Some(state) = stream.message().await.map_err(failed)? {
                has_opened = true;
                let _ = send(News::State(Box::new(state))).await;
            }
            Ok::<(), CallFailed>(())
        };
        let ended = ended.await;
        // A stream also breaks when the leader changes, so only a failure to reopen it counts.
        if has_opened {
            backoff = Backoff::default();
        } else if let Err(failed) = ended {
            let _ = send(News::Lost(failed)).await;
        }
        tokio::select! {
            () = backoff.sleep() => {}
            Ok(()) = skips.changed() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key_set::CURRENT;
    use crate::test_support::state;
    use futures::StreamExt;
    use futures::stream::{BoxStream, iter, pending};
    use meridian_proto::v1::WatchKeySetRequest;
    use meridian_proto::v1::key_sets_server::{KeySets, KeySetsServer};
    use std::collections::{BTreeMap, HashMap, VecDeque};
    use std::sync::Mutex;
    use tokio_stream::wrappers::TcpListenerStream;
    use tonic::{Request, Response, Status};

    /// What a region answers to one attempt to watch.
    enum Answer {
        /// These states, and then the stream ends.
        Broken(Vec<KeySetState>),
        /// These states, and then silence.
        Open(Vec<KeySetState>),
        Refused(Status),
    }

    /// Regions that answer as they were told to, attempt by attempt.
    #[derive(Default)]
    struct Scripted(Mutex<BTreeMap<String, VecDeque<Answer>>>);

    #[tonic::async_trait]
    impl KeySets for Scripted {
        type WatchKeySetStream = BoxStream<'static, Result<KeySetState, Status>>;

        async fn watch_key_set(
            &self,
            request: Request<WatchKeySetRequest>,
        ) -> Result<Response<Self::WatchKeySetStream>, Status> {
            let region = request.metadata().get("x-meridian-region").unwrap();
            let mut script = self.0.lock().unwrap();
            let answers = script.get_mut(region.to_str().unwrap()).unwrap();
            match answers.pop_front() {
                Some(Answer::Broken(states)) => {
                    Ok(Response::new(iter(states.into_iter().map(Ok)).boxed()))
                }
                Some(Answer::Open(states)) => {
                    let states = iter(states.into_iter().map(Ok));
                    Ok(Response::new(states.chain(pending()).boxed()))
                }
                Some(Answer::Refused(status)) => Err(status),
                None => Ok(Response::new(pending().boxed())),
            }
        }
    }

    async fn watch(script: Vec<(&str, Vec<Answer>)>) -> Watch {
        let names: Vec<String> = script.iter().map(|(name, _)| (*name).to_owned()).collect();
        let script = script
            .into_iter()
            .map(|(name, answers)| (name.to_owned(), answers.into()));
        let service = KeySetsServer::new(Scripted(Mutex::new(script.collect())));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let server = tonic::transport::Server::builder().add_service(service);
        tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
        let cluster = Cluster::connect_to(&endpoint, None).await.unwrap();
        let regions: Vec<Region> = names
            .iter()
            .map(|name| cluster.region(name).unwrap())
            .collect();
        Watch::open(&cluster, "mrk-1", &regions)
    }

    fn sees(material: &str) -> KeySetState {
        state(&[(material, CURRENT, true)])
    }

    fn current(set: &KeySet, region: &str) -> Option<String> {
        set.at(region)
            .and_then(|state| state.current_key_material_id.clone())
    }

    #[tokio::test]
    async fn waiting_ends_when_all_regions_have_told_the_awaited() {
        let (m1, m2) = ("1".repeat(64), "2".repeat(64));
        let mut watch = watch(vec![
            ("us", vec![Answer::Open(vec![sees(&m1), sees(&m2)])]),
            ("eu", vec![Answer::Open(vec![sees(&m2)])]),
        ])
        .await;
        let mut changes = Vec::new();
        watch
            .until(
                |set| current(set, "us") == current(set, "eu") && set.at("us").is_some(),
                |seen| {
                    if let WatchUpdate::Change(change) = seen {
                        changes.extend(change.differences.clone());
                    }
                },
            )
            .await
            .unwrap();
        assert_eq!(
            changes,
            [
                "material 222222222222: new, CURRENT, imported",
                "material 111111111111 removed"
            ]
        );
    }

    #[tokio::test]
    async fn a_stream_that_breaks_is_opened_again() {
        let mut watch = watch(vec![(
            "us",
            vec![
                Answer::Broken(vec![sees("m1")]),
                Answer::Open(vec![sees("m2")]),
            ],
        )])
        .await;
        let done = |set: &KeySet| current(set, "us").as_deref() == Some("m2");
        watch.until(done, |_| {}).await.unwrap();
    }

    #[tokio::test]
    async fn a_region_that_lacks_the_key_or_a_leader_is_waited_for() {
        let lacking = {
            use tonic_types::{ErrorDetails, StatusExt};
            let details = ErrorDetails::with_error_info("NotFoundException", "", HashMap::new());
            Status::with_error_details(tonic::Code::NotFound, "no such key", details)
        };
        let mut watch = watch(vec![(
            "us",
            vec![
                Answer::Refused(Status::unavailable("no leader")),
                Answer::Refused(lacking),
                Answer::Open(vec![sees("m1")]),
            ],
        )])
        .await;
        watch
            .until(|set| set.at("us").is_some(), |_| {})
            .await
            .unwrap();
    }

    #[tokio::test]
    async fn the_state_of_an_unreachable_region_is_not_relied_on() {
        let down = Answer::Refused(Status::unavailable("no leader"));
        let mut watch = watch(vec![("us", vec![Answer::Broken(vec![sees("m1")]), down])]).await;
        for is_known in [true, false] {
            watch.changed().await.unwrap();
            assert_eq!(watch.set().at("us").is_some(), is_known);
        }
    }

    #[tokio::test]
    async fn a_refusal_ends_the_waiting() {
        let refused = Status::permission_denied("not yours");
        let mut watch = watch(vec![("us", vec![Answer::Refused(refused)])]).await;
        let failed = watch.until(|_| false, |_| {}).await.unwrap_err();
        assert!(failed.to_string().contains("not yours"), "{failed}");
    }
}
