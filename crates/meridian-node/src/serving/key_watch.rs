//! Serves WatchKeySet at one node.

use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::try_unfold;
use meridian_api::{CallError, KeySetStates, OutcomeSlot};
use meridian_chaos::{CallEffects, Service, Staleness};
use meridian_kms::{Caller, ErrorCode, KeyRef, Region, Request, Response, WATCH_KEY_SET};
use meridian_proto::v1::{DescribeKeyRequest, KeySetState, WatchKeySetRequest};
use tokio::sync::watch;

use crate::faults::injection::Injection;
use crate::serving::client_call::ClientCall;
use crate::serving::leader_check::LeaderLost;
use crate::serving::services::Services;
use crate::serving::tracker::{Recording, RequestTracker};

/// Opens a stream for a caller who may describe the key.
pub(super) async fn open(
    services: Arc<Services>,
    caller: Caller,
    request: WatchKeySetRequest,
    outcome: OutcomeSlot,
) -> Result<KeySetStates, CallError> {
    let target = Target {
        services,
        caller,
        outcome,
        waits_for_key: request.wait_for_key(),
        describe: Request::DescribeKey(DescribeKeyRequest {
            key_id: Some(request.key_id.unwrap_or_default()),
            ..Default::default()
        }),
    };
    let node = &target.services.node;
    node.resumed().await;
    target.apply_faults().await?;
    let watch = KeyWatch {
        key: target.find_key().await?,
        regions: node.view.follow(),
        leader_lost: target.services.leader_check.subscribe(node),
        sent: None,
        target,
    };
    Ok(try_unfold(watch, KeyWatch::next).boxed())
}

/// Who watches which key.
struct Target {
    services: Arc<Services>,
    caller: Caller,
    describe: Request,
    waits_for_key: bool,
    outcome: OutcomeSlot,
}

impl Target {
    /// Faults on requests treat the opening of a stream, and each later change, as one request.
    /// Meridian's own streams are exempt: they show what the faults do.
    async fn apply_faults(&self) -> Result<(), CallError> {
        let (services, caller) = (&self.services, &self.caller);
        if caller.is_lookup() {
            return Ok(());
        }
        let operation = (Service::Kms, WATCH_KEY_SET);
        let effects = services.call_effects(
            operation,
            caller,
            Some(&self.describe),
            &Injection::default(),
        );
        if effects.is_none() {
            return Ok(());
        }
        let mut tracker = self.tracker(effects);
        let result = tracker.run(async {}).await;
        tracker.finish_with(result.as_ref().err());
        result
    }

    /// Explains an error that no fault on requests has injected.
    fn explained(&self, error: CallError) -> CallError {
        self.tracker(None).finish_with(Some(&error));
        error
    }

    fn tracker(&self, effects: Option<CallEffects>) -> RequestTracker {
        let (recording, slot) = (Recording::other(&self.caller), self.outcome.clone());
        RequestTracker::new(&self.services, WATCH_KEY_SET, effects, recording, slot)
    }

    /// Authorizes the caller with a linearizable read. `None` if the stream has to wait for the key.
    async fn find_key(&self) -> Result<Option<KeyRef>, CallError> {
        if let Some(refusal) = self.services.refusal() {
            return Err(refusal);
        }
        let mut call = ClientCall::new(
            &self.services,
            &self.caller,
            &self.describe,
            Staleness::default(),
        );
        let arn = match call.serve().await {
            Ok(Response::DescribeKey(response)) => response.key_metadata.and_then(|it| it.arn),
            Ok(_) => None,
            Err(CallError::Kms(error))
                if self.waits_for_key && error.code == ErrorCode::NotFoundException =>
            {
                return Ok(None);
            }
            Err(error) => return Err(self.explained(error)),
        };
        let region = self.services.node.view.applied();
        let key = arn.and_then(|arn| region.meant(&self.caller, &arn));
        let no_arn = || CallError::Internal("DescribeKey returned no ARN.".into());
        key.map(Some).ok_or_else(no_arn)
    }

    fn exists_in(&self, region: &Region) -> bool {
        let name = self.describe.named_key();
        let key = name.and_then(|name| region.meant(&self.caller, name));
        key.is_some_and(|key| region.key(&key).is_some())
    }
}

struct KeyWatch {
    target: Target,
    key: Option<KeyRef>,
    regions: watch::Receiver<Arc<Region>>,
    leader_lost: LeaderLost,
    sent: Option<KeySetState>,
}

impl KeyWatch {
    async fn next(mut self) -> Result<Option<(KeySetState, KeyWatch)>, CallError> {
        if self.sent.as_ref().is_some_and(|it| it.deleted) {
            return Ok(None);
        }
        loop {
            if let Some(state) = self.state().await?
                && self.sent.as_ref() != Some(&state)
            {
                if self.sent.replace(state.clone()).is_some() {
                    self.target.apply_faults().await?;
                }
                return Ok(Some((state, self)));
            }
            self.changed()
                .await
                .map_err(|it| self.target.explained(it))?;
        }
    }

    async fn state(&mut self) -> Result<Option<KeySetState>, CallError> {
        if self.key.is_none() && self.target.exists_in(&self.regions.borrow_and_update()) {
            let _work = self.target.services.node.begin_work();
            self.key = self.target.find_key().await?;
        }
        let Some(key) = &self.key else {
            return Ok(None);
        };
        let region = self.regions.borrow_and_update().clone();
        let now = self.target.services.node.now(&region);
        Ok(Some(region.key_set_state_at(key, now)))
    }

    /// Waits until the node has applied more entries.
    async fn changed(&mut self) -> Result<(), CallError> {
        let problem = tokio::select! {
            biased;
            () = self.target.services.reset.received() => "has stopped",
            () = &mut self.leader_lost => "cannot confirm with a majority that its state is current",
            changed = self.regions.changed() => match changed {
                Ok(()) => return Ok(()),
                Err(_) => "has stopped",
            },
        };
        let node = &self.target.services.node;
        let (region, id) = (&node.region, node.id);
        Err(CallError::Unavailable {
            definite: true,
            message: format!("Node {region}/{id} {problem}. Open the stream again."),
        })
    }
}
