//! Forwards a client's call to a region whose nodes are in other processes.

use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, TryStreamExt};
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_chaos::explain::{Applied, RequestEnd};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Request, Response, WATCH_KEY_SET};
use meridian_proto::node::v1::{ForwardRequest, ForwardResponse, StatusRequest};
use meridian_proto::v1::WatchKeySetRequest;
use meridian_serving::time_limits;
use prost::Message as _;
use tokio::time::Instant;

use crate::peers::directory::Directory;
use crate::peers::forwarded::{
    REJECTED, decode, decode_query, decode_watched, is_node_failure, is_refused, message,
    query_message, read_outcome,
};
use crate::peers::network::never_sent;
use crate::peers::request_site::{RequestSite, RequestTrace};

/// How long to wait for a node before another one is asked.
const ASK_NEXT: Duration = Duration::from_millis(500);

/// The KMS API of a region that is served by other processes.
pub struct RemoteKms {
    pub site: RequestSite,
}

/// Explains a request to which no node has responded, also if it is dropped.
struct AwaitedResponse<'a> {
    site: &'a RequestSite,
    /// Taken when the wait ends.
    trace: Option<RequestTrace>,
    outcome: &'a OutcomeSlot,
}

impl AwaitedResponse<'_> {
    fn end<T>(mut self, result: Result<T, CallError>) -> Result<T, CallError> {
        if let (Some(trace), Err(error)) = (self.trace.take(), &result) {
            // If it reached no node, no fault on requests can have acted on it.
            let applied = error.is_definite().then(Applied::default);
            self.outcome.set(self.site.explain(
                &trace,
                applied.as_ref(),
                error.request_end(),
                Vec::new(),
            ));
        }
        result
    }
}

impl Drop for AwaitedResponse<'_> {
    fn drop(&mut self) {
        if let Some(trace) = &self.trace {
            self.outcome.set(
                self.site
                    .explain(trace, None, RequestEnd::Cancelled, Vec::new()),
            );
        }
    }
}

impl Kms for RemoteKms {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        async move {
            let operation = request.operation();
            let encoded = request.encode_proto();
            let message = message(&self.site.region, &caller, operation.name(), encoded, false);
            let awaited = self.await_response(operation.name(), &outcome);
            let answer = awaited.end(match operation.is_write() {
                true => self.ask_once(message).await,
                false => self.ask_any(|it| self.read_at(it, &message)).await,
            })?;
            read_outcome(&answer, &outcome);
            decode(operation, answer.result)
        }
        .boxed()
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        async move {
            let message = query_message(&self.site.region, &caller, &request, false);
            let awaited = self.await_response(request.action(), &outcome);
            match awaited.end(self.ask_once(message).await) {
                Ok(answer) => {
                    read_outcome(&answer, &outcome);
                    decode_query(answer.result)
                }
                Err(error) => Err(IamError::unavailable(error.message().unwrap_or_default())),
            }
        }
        .boxed()
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        async move {
            let request = request.encode_to_vec();
            let message = message(&self.site.region, &caller, WATCH_KEY_SET, request, false);
            let awaited = self.await_response(WATCH_KEY_SET, &outcome);
            awaited.end(
                self.ask_any(|it| self.watch_at(it, &message, outcome.clone()))
                    .await,
            )?
        }
        .boxed()
    }
}

impl RemoteKms {
    fn await_response<'a>(
        &'a self,
        operation: &str,
        outcome: &'a OutcomeSlot,
    ) -> AwaitedResponse<'a> {
        let (site, trace) = (&self.site, Some(self.site.trace(operation)));
        AwaitedResponse {
            site,
            trace,
            outcome,
        }
    }

    /// Sends a call that may have its effect only once: to the first node that shows that it does
    /// not hang. While nodes are started again, or have much to do, it may take some time until one
    /// does; where there are none, nobody waits.
    async fn ask_once(&self, message: ForwardRequest) -> Result<ForwardResponse, CallError> {
        let deadline = Instant::now() + time_limits::LEADER;
        loop {
            let (mut last, mut is_off) = (CallError::NoLeader, true);
            for address in self.site.directory.to_ask(&self.site.region) {
                if let Err(silence) = self.sign_of_life(&address).await {
                    is_off &= never_sent(&silence);
                    continue;
                }
                is_off = false;
                match send(&self.site.directory, &address, message.clone()).await {
                    // The call did not reach this node, so the next one can be asked.
                    Err(error) if error.is_definite() => last = error,
                    Ok(answer) if is_refused(&answer) => {}
                    answer => return answer,
                }
            }
            if is_off || Instant::now() > deadline {
                return Err(last);
            }
            tokio::time::sleep(time_limits::LOOK_AGAIN).await;
        }
    }

    /// Asks a node whether it hangs, unless it has just answered.
    async fn sign_of_life(&self, address: &str) -> Result<(), tonic::Status> {
        let health = &self.site.directory.peer_health;
        if health.is_fresh(address) {
            return Ok(());
        }
        let asked = async {
            let mut client = self.site.directory.client(address)?;
            client.status(StatusRequest {}).await
        };
        let answer = tokio::time::timeout(ASK_NEXT, asked).await;
        let answer = answer.unwrap_or_else(|late| Err(tonic::Status::from_error(late.into())));
        match &answer {
            Ok(_) => health.answered(address),
            Err(_) => health.failed(address),
        }
        answer.map(drop)
    }

    async fn read_at(
        &self,
        address: String,
        message: &ForwardRequest,
    ) -> Result<ForwardResponse, CallError> {
        let answer = send(&self.site.directory, &address, message.clone()).await?;
        match is_refused(&answer) {
            true => Err(CallError::NoLeader),
            false => Ok(answer),
        }
    }

    /// Opens a stream at one node. After the outer error, another node may do better.
    async fn watch_at(
        &self,
        address: String,
        message: &ForwardRequest,
        outcome: OutcomeSlot,
    ) -> Result<Result<KeySetStates, CallError>, CallError> {
        let opened = async {
            self.site
                .directory
                .client(&address)?
                .forward_watch(message.clone())
                .await
        };
        let Ok(Ok(response)) = tokio::time::timeout(time_limits::FORWARDED, opened).await else {
            return Err(CallError::NoLeader);
        };
        let is_rejected = response.metadata().contains_key(REJECTED);
        let messages = response
            .into_inner()
            .inspect_ok(move |it| read_outcome(it, &outcome));
        let mut states = messages.map(decode_watched).boxed();
        if !is_rejected {
            return Ok(Ok(states));
        }
        let error = states.next().await.and_then(Result::err);
        error.map(Err).ok_or(CallError::NoLeader)
    }

    /// Sends a call that changes nothing, and takes the first answer. If a node takes long, the next
    /// one is asked, too.
    async fn ask_any<T, F>(&self, ask: impl Fn(String) -> F) -> Result<T, CallError>
    where
        F: Future<Output = Result<T, CallError>>,
    {
        let mut next = self.site.directory.to_ask(&self.site.region).into_iter();
        let mut asked = FuturesUnordered::new();
        let mut last = CallError::NoLeader;
        loop {
            let patience = match next.next() {
                Some(address) => {
                    asked.push(ask(address));
                    ASK_NEXT
                }
                None => time_limits::FORWARDED,
            };
            match tokio::time::timeout(patience, asked.next()).await {
                Ok(Some(Ok(answer))) => return Ok(answer),
                Ok(Some(Err(error))) => last = error,
                Ok(None) => return Err(last),
                Err(_) => {}
            }
        }
    }
}

/// Sends a call to one node.
pub async fn send(
    directory: &Directory,
    address: &str,
    message: ForwardRequest,
) -> Result<ForwardResponse, CallError> {
    let unavailable = |status: &tonic::Status| CallError::Unavailable {
        definite: never_sent(status),
        message: format!("{address}: {}", status.message()),
    };
    let mut client = directory
        .client(address)
        .map_err(|status| unavailable(&status))?;
    let to_leader = message.to_leader;
    let answer = tokio::time::timeout(time_limits::FORWARDED, client.forward(message)).await;
    match &answer {
        // What any node could answer is refused by one that is about to end. Whoever went on asking
        // it first would lose a call when it does. One that is cut off from its leader is asked last too.
        Ok(Ok(answer)) if to_leader || !is_node_failure(answer.get_ref()) => {
            directory.peer_health.answered(address);
        }
        _ => directory.peer_health.failed(address),
    }
    let answer = answer.map_err(|_| CallError::Timeout { definite: false })?;
    answer
        .map(tonic::Response::into_inner)
        .map_err(|status| unavailable(&status))
}
