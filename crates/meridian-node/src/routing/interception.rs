//! Lets the harness see each call of a client before and after the region serves it.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, KeyRef, Region, RegionName, Request, Response, WATCH_KEY_SET};
use meridian_proto::v1::WatchKeySetRequest;
use zeroize::Zeroizing;

use crate::faults::injection::Injection;
use crate::recorder::request_facts::key_of;
use crate::routing::local_region::LocalRegion;
use crate::serving::request_preview::{AnyRequest, RequestPreview};
use crate::time::emulated_clock::EmulatedClock;

/// A client's call that a region is about to get.
#[derive(Clone, Debug)]
pub struct ArrivingCall {
    /// The called region.
    pub region: RegionName,
    /// AWS's name of an operation of KMS, STS or IAM.
    pub operation: String,
    /// The key that it is about, as the region finds it.
    pub key: Option<KeyRef>,
    /// Equal for KMS reads with the same parameters.
    pub digest: Option<u64>,
    /// Whether it names its key by an alias.
    pub by_alias: bool,
    pub details: CallDetails,
    /// The region of a new replica or a new primary.
    pub target_region: Option<RegionName>,
    /// What the SDKs of AWS call the request and each of its retries.
    pub invocation: Option<String>,
    /// The ID in the response.
    pub request_id: String,
    /// The client's end of the TCP connection.
    pub client_port: Option<u16>,
    /// The `grpc-timeout` of a stream.
    pub timeout: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct CallDetails {
    /// It asks for a later page of a list.
    pub has_marker: bool,
    /// It lists only the grants with one ID or grantee.
    pub is_filtered: bool,
    /// It is signed with credentials from STS.
    pub has_session: bool,
}

/// Within the margin at which clients renew a token or a session.
const SHORT_LIFETIME: Duration = Duration::from_secs(5);

impl ArrivingCall {
    pub fn is_stream(&self) -> bool {
        self.operation == WATCH_KEY_SET
    }

    /// Whether it comes from a gRPC client that has no invocation IDs of its own.
    pub fn is_grpc(&self) -> bool {
        let id = self.invocation.as_deref();
        self.is_stream()
            || id.is_some_and(|it| it.starts_with(meridian_api::GRPC_INVOCATION_PREFIX))
    }
}

/// The key that a call created, if any, or the error code that its client gets.
pub type CallOutcome = Result<Option<KeyRef>, String>;

/// Runs before the client gets its response.
pub type AfterCall = Box<dyn FnOnce(CallOutcome) -> BoxFuture<'static, ()> + Send>;

/// Gets each message of a stream, or the code of its error, before time can jump any further. It is
/// dropped with the stream.
pub type StreamListener = Box<dyn FnMut(Result<(), &str>) + Send>;

/// What to do with one call.
#[derive(Default)]
pub struct Interception {
    pub injection: Injection,
    /// The response says that its token or session is about to expire.
    pub expires_soon: bool,
    pub after: Option<AfterCall>,
    /// A stream has these instead of `after`.
    pub listeners: Vec<StreamListener>,
    /// Ends a stream with DEADLINE_EXCEEDED.
    pub deadline: Option<BoxFuture<'static, ()>>,
}

/// Runs before a region gets a call. There is no preview while the region is down.
pub type BeforeCall = Arc<
    dyn Fn(ArrivingCall, Option<RequestPreview>) -> BoxFuture<'static, Interception> + Send + Sync,
>;

/// Gets the invocation ID of what [`BeforeCall`] does not see: a lookup, or a request that is
/// rejected before it reaches the region.
pub type OnMessage = Arc<dyn Fn(&str) + Send + Sync>;

/// A region whose calls are intercepted.
pub struct InterceptedRegion {
    pub name: RegionName,
    pub region: Arc<LocalRegion>,
    pub before: BeforeCall,
    pub on_message: OnMessage,
    pub clock: EmulatedClock,
}

impl InterceptedRegion {
    fn report_unseen(&self, caller: &Caller) {
        if let Some(invocation) = &caller.invocation {
            (self.on_message)(invocation);
        }
    }

    fn soon(&self) -> SystemTime {
        UNIX_EPOCH
            + Duration::from_millis(self.clock.client_now_ms().unsigned_abs())
            + SHORT_LIFETIME
    }

    /// The end of the stream counts as a message.
    fn observed(&self, states: KeySetStates, listeners: Vec<StreamListener>) -> KeySetStates {
        let work = self.clock.work().clone();
        let next = move |(mut states, mut listeners): (KeySetStates, Vec<StreamListener>)| {
            work.track(async move {
                let state = states.next().await;
                let error = state.as_ref().and_then(|it| it.as_ref().err());
                listeners
                    .iter_mut()
                    .for_each(|it| it(error.map_or(Ok(()), |it| Err(it.code()))));
                Some((state?, (states, listeners)))
            })
        };
        // The first message is due, although nobody has polled for it yet.
        let first = next((states, listeners));
        futures::stream::unfold((Some(first), None), move |(first, rest)| {
            let item = first.or_else(|| rest.map(&next));
            async move { item?.await.map(|(state, rest)| (state, (None, Some(rest)))) }
        })
        .fuse()
        .boxed()
    }

    fn preview(&self, caller: &Caller, request: AnyRequest) -> Option<RequestPreview> {
        Some(RequestPreview {
            kms: self.region.pick()?,
            caller: caller.clone(),
            unwrapped: Default::default(),
            request,
        })
    }

    fn arriving(&self, caller: &Caller, operation: &str) -> ArrivingCall {
        ArrivingCall {
            region: self.name.clone(),
            operation: operation.to_owned(),
            key: None,
            digest: None,
            by_alias: false,
            details: CallDetails {
                has_session: caller
                    .issued
                    .as_ref()
                    .is_some_and(|it| it.issued_at.is_some()),
                ..CallDetails::default()
            },
            target_region: None,
            invocation: caller.invocation.clone(),
            request_id: caller.request_id.clone(),
            client_port: caller.client.port,
            timeout: caller
                .client
                .timeout_ms
                .map(|it| Duration::from_millis(it.get().into())),
        }
    }
}

/// Keyed, because a request can have a plaintext.
fn digest(request: &Request) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    HASHER.hash_one(&*Zeroizing::new(request.encode_proto()))
}

impl Kms for InterceptedRegion {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        if caller.is_lookup() {
            self.report_unseen(&caller);
            return self.region.call(caller, request, outcome);
        }
        let view = self.state();
        let target = ["ReplicaRegion", "PrimaryRegion"].map(|name| request.text_member(name));
        let mut arriving = ArrivingCall {
            key: view.and_then(|view| key_of(&caller, &request, &view)),
            digest: (!request.operation().is_write()).then(|| digest(&request)),
            by_alias: request.named_keys().any(|it| it.contains("alias/")),
            target_region: target.into_iter().flatten().find_map(|it| it.parse().ok()),
            ..self.arriving(&caller, request.operation().name())
        };
        let has = |member| request.member(member).is_some();
        arriving.details.has_marker = has("Marker");
        arriving.details.is_filtered = has("GrantId") || has("GranteePrincipal");
        let preview = self.preview(&caller, AnyRequest::Kms(Box::new(request.clone())));
        Box::pin(async move {
            let Interception {
                injection,
                expires_soon,
                after,
                ..
            } = (self.before)(arriving, preview).await;
            let account = caller.account;
            let mut answer = self
                .region
                .call_with(caller, request, injection, outcome)
                .await;
            if let (true, Ok(Response::GetParametersForImport(it))) = (expires_soon, &mut answer) {
                it.parameters_valid_to = Some(self.soon().into());
            }
            if let Some(after) = after {
                let outcome = match &answer {
                    Ok(Response::CreateKey(created)) => {
                        let metadata = created.key_metadata.as_ref();
                        let id = metadata.and_then(|it| it.key_id.as_deref()?.parse().ok());
                        Ok(id.map(|id| KeyRef { account, id }))
                    }
                    Ok(_) => Ok(None),
                    Err(error) => Err(error.code().to_owned()),
                };
                after(outcome).await;
            }
            answer
        })
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        Box::pin(async move {
            let arriving = self.arriving(&caller, request.action());
            let preview = self.preview(&caller, AnyRequest::Query(request.clone()));
            let Interception {
                injection,
                expires_soon,
                after,
                ..
            } = (self.before)(arriving, preview).await;
            let mut answer = self
                .region
                .query_with(caller, request, injection, outcome)
                .await;
            if let (true, Ok(xml)) = (expires_soon, &mut answer)
                && let Some((start, end)) = xml.find("<Expiration>").zip(xml.find("</Expiration>"))
            {
                let date = humantime::format_rfc3339_seconds(self.soon());
                xml.replace_range(start..end, &format!("<Expiration>{date}"));
            }
            if let Some(after) = after {
                let outcome = answer.as_ref().map(|_| None);
                after(outcome.map_err(|error| error.code.to_string())).await;
            }
            answer
        })
    }

    fn rejected(
        &self,
        caller: &Caller,
        request: &Request,
        error: &CallError,
        outcome: &OutcomeSlot,
    ) {
        self.report_unseen(caller);
        self.region.rejected(caller, request, error, outcome);
    }

    fn now_ms(&self) -> Option<i64> {
        self.region.now_ms()
    }

    fn state(&self) -> Option<Arc<Region>> {
        self.region.state()
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        let arriving = ArrivingCall {
            key: self
                .state()
                .and_then(|it| it.meant(&caller, request.key_id())),
            by_alias: request.key_id().contains("alias/"),
            ..self.arriving(&caller, WATCH_KEY_SET)
        };
        Box::pin(self.clock.work().track(async move {
            let Interception {
                injection,
                deadline,
                mut listeners,
                ..
            } = if caller.is_lookup() {
                self.report_unseen(&caller);
                Interception::default()
            } else {
                (self.before)(arriving, None).await
            };
            let opened = self
                .region
                .watch_with(caller, request, injection, deadline, outcome)
                .await;
            let states = opened
                .inspect_err(|error| listeners.iter_mut().for_each(|it| it(Err(error.code()))))?;
            Ok(self.observed(states, listeners))
        }))
    }
}
