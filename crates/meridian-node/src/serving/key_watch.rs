//! Serves WatchKeySet at one node.

use std::sync::Arc;

use futures::StreamExt as _;
use futures::stream::try_unfold;
use meridian_api::{CallError, KeySetStates, OutcomeSlot, STREAM_CHECK_INTERVAL};
use meridian_chaos::{CallEffects, Faults, Service, Staleness, StreamProgress};
use meridian_kms::{
    Caller, ErrorCode, KeyRef, PlanAnswers, Region, Request, Response, WATCH_KEY_SET,
};
use meridian_proto::v1::{DescribeKeyRequest, KeySetState, WatchKeySetRequest};
use tokio::sync::watch;

use crate::faults::injection::Injection;
use crate::serving::client_call::ClientCall;
use crate::serving::key_changes::{STOPPED, Subscription, Topic};
use crate::serving::services::Services;
use crate::serving::tracker::{Recording, RequestTracker};

/// Opens a stream for a caller who may describe the key.
pub(super) async fn open(
    services: Arc<Services>,
    caller: Caller,
    request: WatchKeySetRequest,
    injection: Injection,
    outcome: OutcomeSlot,
) -> Result<KeySetStates, CallError> {
    let target = Target {
        services,
        caller,
        outcome,
        waits_for_key: request.wait_for_key(),
        describe: describe(request.key_id.unwrap_or_default()),
    };
    let node = &target.services.node;
    node.resumed().await;
    target.apply_faults(&injection).await?;
    let key = target.find_key().await?;
    let watch = KeyWatch {
        key,
        changes: target.subscribe(key),
        sent: None,
        progress: StreamProgress {
            scoped: injection.faults,
            ..StreamProgress::default()
        },
        faults: node.faults.follow(),
        target,
    };
    Ok(try_unfold(watch, KeyWatch::next).boxed())
}

fn describe(key_id: String) -> Request {
    Request::DescribeKey(DescribeKeyRequest {
        key_id: Some(key_id),
        ..Default::default()
    })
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
    async fn apply_faults(&self, injection: &Injection) -> Result<(), CallError> {
        let (services, caller) = (&self.services, &self.caller);
        if caller.is_lookup() {
            return Ok(());
        }
        let operation = (Service::Kms, WATCH_KEY_SET);
        let effects = services.call_effects(operation, caller, Some(&self.describe), injection);
        self.apply(effects).await
    }

    async fn apply(&self, effects: Option<CallEffects>) -> Result<(), CallError> {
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
        let _work = self.services.node.begin_work();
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

    /// The key that the request names now, if it exists.
    fn named_key(&self, region: &Region) -> Option<KeyRef> {
        let key = region.meant(&self.caller, self.describe.named_key()?);
        key.filter(|key| region.key(key).is_some())
    }

    fn subscribe(&self, key: Option<KeyRef>) -> Subscription {
        let topic = key.map_or(Topic::NewNames, Topic::Key);
        self.services
            .key_changes
            .subscribe(&self.services.node, topic)
    }

    /// Fails once the caller may not describe the key any more.
    fn check_permission(&self, region: &Region, key: KeyRef) -> Result<(), CallError> {
        // The stream stays with its key when the alias moves.
        let by_arn =
            (self.named_key(region) != Some(key)).then(|| describe(key.arn(region.name())));
        let request = by_arn.as_ref().unwrap_or(&self.describe);
        let call = ClientCall::new(&self.services, &self.caller, request, Staleness::default());
        match call.plan_now(region, Default::default(), &PlanAnswers::default()) {
            Err(error)
                if error.code == ErrorCode::AccessDeniedException && region.key(&key).is_some() =>
            {
                Err(self.explained(error.into()))
            }
            _ => Ok(()),
        }
    }
}

struct KeyWatch {
    target: Target,
    key: Option<KeyRef>,
    changes: Subscription,
    sent: Option<KeySetState>,
    progress: StreamProgress,
    faults: watch::Receiver<Faults>,
}

impl KeyWatch {
    async fn next(mut self) -> Result<Option<(KeySetState, KeyWatch)>, CallError> {
        if self.sent.as_ref().is_some_and(|it| it.deleted) {
            return Ok(None);
        }
        loop {
            let state = self
                .state()
                .await?
                .filter(|it| self.sent.as_ref() != Some(it));
            let effects = self.stream_effects(state.is_some());
            self.target.apply(effects).await?;
            if let Some(state) = state {
                if self.sent.replace(state.clone()).is_some() {
                    self.target.apply_faults(&Injection::default()).await?;
                }
                self.progress.sent += 1;
                return Ok(Some((state, self)));
            }
            self.changed()
                .await
                .map_err(|it| self.target.explained(it))?;
        }
    }

    fn stream_effects(&mut self, has_message: bool) -> Option<CallEffects> {
        let Target {
            services,
            caller,
            describe,
            ..
        } = &self.target;
        let faults = &services.node.faults;
        if caller.is_lookup() || faults.is_calm() && self.progress.scoped.is_empty() {
            return None;
        }
        services.with_call(
            (Service::Kms, WATCH_KEY_SET),
            caller,
            Some(describe),
            |call| faults.stream_effects(call, &mut self.progress, has_message),
        )
    }

    async fn state(&mut self) -> Result<Option<KeySetState>, CallError> {
        let view = &self.target.services.node.view;
        if self.key.is_none() && self.target.named_key(&view.applied()).is_some() {
            self.key = self.target.find_key().await?;
            if self.key.is_some() {
                self.changes = self.target.subscribe(self.key);
            }
        }
        let Some(key) = &self.key else {
            return Ok(None);
        };
        let region = view.applied();
        self.target.check_permission(&region, *key)?;
        let now = self.target.services.node.now(&region);
        Ok(Some(region.key_set_state_at(key, now)))
    }

    /// Waits until the key or the faults may have changed, or the permission has to be checked again.
    async fn changed(&mut self) -> Result<(), CallError> {
        let problem = tokio::select! {
            biased;
            () = self.target.services.reset.received() => STOPPED,
            changed = self.changes.changed() => match changed {
                Ok(()) => return Ok(()),
                Err(problem) => problem,
            },
            Ok(()) = self.faults.changed() => return Ok(()),
            // real time: limits how long a connection outlives its permission.
            () = tokio::time::sleep(STREAM_CHECK_INTERVAL) => return Ok(()),
        };
        let node = &self.target.services.node;
        let (region, id) = (&node.region, node.id);
        Err(CallError::Unavailable {
            definite: true,
            message: format!("Node {region}/{id} {problem}. Open the stream again."),
        })
    }
}
