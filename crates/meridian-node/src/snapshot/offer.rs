//! The peer service that offers the states of a node's region to a node that saves a snapshot.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt as _, stream};
use meridian_kms::{Position, Region, RegionName};
use meridian_proto::node::v1::backup_server::Backup;
use meridian_proto::node::v1::{
    OfferStatesRequest, OfferedState, ReadStateRequest, RegionPosition, StateChunk,
};
use tokio_stream::wrappers::WatchStream;
use tonic::{Request, Response, Status};

use crate::snapshot::file::encode_region;
use crate::state::raft_node::RaftNode;

/// States share most of their memory, but a caller that hangs must not make a node keep them all.
const STATES_MAX: usize = 8192;

/// Small enough not to hold up Raft messages on the same connection.
const CHUNK_BYTES: usize = 256 << 10;

type OfferedStates = Mutex<Vec<Arc<Region>>>;

pub struct BackupService {
    node: Arc<RaftNode>,
    check_values: Bytes,
    /// By ID. The stream of an offer owns its states.
    offers: Mutex<HashMap<u64, Weak<OfferedStates>>>,
}

impl BackupService {
    /// `check_values` are those of the node's vault.
    pub fn new(node: Arc<RaftNode>, check_values: [[u8; 8]; 2]) -> BackupService {
        BackupService {
            node,
            check_values: Bytes::copy_from_slice(check_values.as_flattened()),
            offers: Mutex::default(),
        }
    }
}

impl Backup for BackupService {
    type OfferStatesStream = BoxStream<'static, Result<OfferedState, Status>>;

    async fn offer_states(
        &self,
        request: Request<OfferStatesRequest>,
    ) -> Result<Response<Self::OfferStatesStream>, Status> {
        let (node, wanted) = (&self.node, request.into_inner().region);
        if wanted != node.region.as_str() {
            let why = format!("this is not a node of region {wanted}");
            return Err(Status::invalid_argument(why));
        }
        // With a wrong root key, it would put wrong check values in the snapshot.
        if let Some(problem) = node.directory.own_problem.get() {
            return Err(Status::failed_precondition(problem.message));
        }
        if !node.barrier().await {
            return Err(Status::unavailable(format!(
                "node {} has no leader",
                node.id
            )));
        }
        let (offer_id, kept) = (rand::random(), Arc::<OfferedStates>::default());
        let mut offers = lock(&self.offers);
        offers.retain(|_, states| states.strong_count() > 0);
        offers.insert(offer_id, Arc::downgrade(&kept));
        let (regions, check_values) = (node.directory.names(), self.check_values.clone());
        let states = WatchStream::new(node.view.follow()).take(STATES_MAX);
        // To end the stream would withdraw the states.
        let states = states.chain(stream::pending()).zip(stream::iter(0..));
        let offered = states.map(move |(state, number)| {
            lock(&kept).push(state.clone());
            Ok(OfferedState {
                offer_id,
                number,
                check_values: check_values.clone(),
                ..dependencies(&state, &regions)
            })
        });
        Ok(Response::new(offered.boxed()))
    }

    type ReadStateStream = BoxStream<'static, Result<StateChunk, Status>>;

    async fn read_state(
        &self,
        request: Request<ReadStateRequest>,
    ) -> Result<Response<Self::ReadStateStream>, Status> {
        let ReadStateRequest { offer_id, number } = request.into_inner();
        let states = lock(&self.offers).get(&offer_id).and_then(Weak::upgrade);
        let state = states.and_then(|it| lock(&it).get(number as usize).cloned());
        let state = state.ok_or_else(|| Status::not_found("the node was restarted meanwhile"))?;
        // Within the stream, so that the caller can end the offer while this takes its time.
        let encoded = stream::once(tokio::task::spawn_blocking(move || encode_region(&state)));
        let chunks = encoded.flat_map(|encoded| match encoded {
            Ok(bytes) => stream::iter(chunks(bytes.into())).map(Ok).boxed(),
            Err(error) => stream::iter([Err(Status::internal(error.to_string()))]).boxed(),
        });
        Ok(Response::new(chunks.boxed()))
    }
}

/// Where a state is, and how far it depends on the other regions.
fn dependencies(state: &Region, regions: &[RegionName]) -> OfferedState {
    let position = |it: Position| RegionPosition {
        incarnation: it.incarnation,
        step: it.step,
    };
    let heard = regions.iter().map(|it| (it, state.standing(it).heard));
    let heard = heard.filter(|(_, heard)| *heard != Position::default());
    OfferedState {
        position: Some(position(state.position())),
        depends_on: heard
            .map(|(name, at)| (name.to_string(), position(at)))
            .collect(),
        ..OfferedState::default()
    }
}

fn chunks(bytes: Bytes) -> impl Iterator<Item = StateChunk> {
    let length = bytes.len();
    (0..length)
        .step_by(CHUNK_BYTES)
        .map(move |start| StateChunk {
            data: bytes.slice(start..length.min(start + CHUNK_BYTES)),
            total_bytes: length as u64,
        })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
