//! Joins the events of test runners with the calls that reach the cluster.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::time::Instant;

use meridian_node::ArrivingCall;
use meridian_scenario::Phase;
use meridian_scenario::test_fault::Item;

use crate::test_runner::{Outcome, TestEvent};
use crate::trace::{
    Attempt, AttemptEnd, Category, Client, Frame, Scope, StreamFacts, TestOutcome, Trace,
    TracedRequest,
};
use crate::write_effect::ItemChange;

#[derive(Default)]
pub(crate) struct TraceBuilder {
    pub trace: Trace,
    root: PathBuf,
    /// The tests that are running, each with the time of its start.
    running: HashMap<String, (Scope, Instant)>,
    /// By invocation ID.
    announced: HashMap<String, Announcement>,
    by_invocation: HashMap<String, usize>,
    last_of_test: HashMap<Option<String>, usize>,
    /// By test. Such an event can be read before or after the test's end.
    categories: HashMap<String, Option<Category>>,
}

/// What a plugin has reported about a request before it arrives.
#[derive(Default)]
struct Announcement {
    test: Option<String>,
    setup: Option<String>,
    stack: Vec<Frame>,
    client: Client,
}

impl TraceBuilder {
    /// File names become relative to `root`.
    pub fn new(root: PathBuf) -> TraceBuilder {
        TraceBuilder {
            root,
            ..TraceBuilder::default()
        }
    }

    pub fn add_event(&mut self, event: TestEvent) {
        match event {
            TestEvent::Enter(scope) => {
                let Some(test) = scope.test.clone() else {
                    return;
                };
                self.trace.tests.entry(test.clone()).or_default();
                let began = self.running.get(&test).map_or_else(Instant::now, |it| it.1);
                self.running.insert(test, (scope, began));
            }
            TestEvent::Pause { test } => self.stop(&test),
            TestEvent::Unsupported { runner } => {
                self.trace.unsupported_runners.insert(runner);
            }
            TestEvent::Check { missing } => self.trace.missing.extend(missing),
            TestEvent::Category { test, category } => {
                let category = *self.categories.entry(test.clone()).or_insert(category);
                if let Some(Some(TestOutcome::Failed(it))) =
                    self.trace.tests.get_mut(&test).map(|it| &mut it.outcome)
                {
                    it.category = category;
                }
            }
            TestEvent::Cancel { invocation } => {
                if let Some(attempt) = self
                    .request_mut(&invocation)
                    .and_then(|it| it.attempts.last_mut())
                {
                    attempt.end = AttemptEnd::NoResponse;
                }
            }
            TestEvent::Cache { invocation, is_hit } => {
                if let Some(request) = self.request_mut(&invocation) {
                    let item = Item::StaleCacheHits;
                    request.effect.items.push(ItemChange {
                        item,
                        name: invocation,
                        is_added: is_hit,
                    });
                }
            }
            TestEvent::End {
                test,
                outcome,
                mut failure,
            } => {
                failure.category = failure.category.or_else(|| *self.categories.get(&test)?);
                self.stop(&test);
                let record = self.trace.tests.entry(test).or_default();
                // A shared hook ends once for set-up and once for teardown.
                if !matches!(record.outcome, Some(TestOutcome::Failed(_))) {
                    record.returned = failure.returned.or(record.returned);
                    record.outcome = Some(match outcome {
                        Outcome::Passed => TestOutcome::Passed,
                        Outcome::Skipped => TestOutcome::Skipped,
                        Outcome::Failed => TestOutcome::Failed(failure),
                    });
                }
            }
            TestEvent::Call {
                invocation,
                test,
                mut stack,
                name,
                client,
                setup,
            } => {
                if !self.by_invocation.contains_key(&invocation) {
                    stack.iter_mut().for_each(|it| normalize(it, &self.root));
                    let client = Client {
                        name,
                        has_plugin: true,
                        ..client
                    };
                    let announcement = Announcement {
                        test,
                        setup,
                        stack,
                        client,
                    };
                    self.announced.insert(invocation, announcement);
                }
            }
        }
    }

    fn request_mut(&mut self, invocation: &str) -> Option<&mut TracedRequest> {
        self.trace
            .requests
            .get_mut(*self.by_invocation.get(invocation)?)
    }

    fn stop(&mut self, test: &str) {
        if let Some((_, began)) = self.running.remove(test)
            && let Some(record) = self.trace.tests.get_mut(test)
        {
            record.duration += began.elapsed();
        }
    }

    /// Whether the test of a scope is still in the same phase.
    pub fn is_current(&self, scope: &Scope) -> bool {
        let is_running = |test| {
            self.running
                .get(test)
                .is_some_and(|it| it.0.phase == scope.phase)
        };
        scope.test.as_ref().is_none_or(is_running)
    }

    pub fn is_running(&self, scope: &Scope) -> bool {
        scope
            .test
            .as_ref()
            .is_none_or(|it| self.running.contains_key(it))
    }

    /// Adds an attempt. Returns the index of its request.
    pub fn add_attempt(&mut self, call: &ArrivingCall) -> usize {
        let known = call.invocation.as_ref();
        let known = known.and_then(|id| self.by_invocation.get(id).copied());
        let index = known.unwrap_or_else(|| self.request_of(call));
        let invocation = call.invocation.clone();
        self.by_invocation.extend(invocation.map(|id| (id, index)));
        self.trace.requests[index].attempts.push(new_attempt(call));
        index
    }

    /// Adds a stream that no test fault can start at. Returns its index among the streams.
    pub fn add_stream(&mut self, call: &ArrivingCall) -> usize {
        let mut stream = self.describe(call);
        stream.attempts.push(new_attempt(call));
        self.trace.streams.push(stream);
        self.trace.streams.len() - 1
    }

    pub fn test_of(&self, call: &ArrivingCall) -> Option<String> {
        let announced = call
            .invocation
            .as_ref()
            .and_then(|id| self.announced.get(id));
        self.scope_of(announced.and_then(|it| it.test.clone())).test
    }

    fn request_of(&mut self, call: &ArrivingCall) -> usize {
        let request = self.describe(call);
        // Without an AWS SDK, the application may have its own retry loop: the same call again after
        // an injected error.
        if !request.client.is_sdk
            && !call.is_stream()
            && let Some(&last) = self.last_of_test.get(&request.scope.test)
            && self.trace.requests[last].is_like(&request)
            && self.trace.requests[last].end().is_injected()
        {
            return last;
        }
        self.last_of_test
            .insert(request.scope.test.clone(), request.index);
        self.trace.requests.push_mut(request).index
    }

    /// The next request, without attempts.
    fn describe(&mut self, call: &ArrivingCall) -> TracedRequest {
        let announced = call.invocation.as_ref();
        let announced = announced.and_then(|id| self.announced.remove(id));
        let Announcement {
            test,
            setup,
            stack,
            mut client,
        } = announced.unwrap_or_default();
        client.is_sdk = call.invocation.is_some() && !call.is_grpc();
        let mut scope = self.scope_of(test);
        // A test may start its own binary again, whose setup then belongs to that test.
        if scope.test.is_none() && setup.is_some() {
            (scope.phase, scope.fixture) = (Phase::Setup, setup);
        }
        let index = self.trace.requests.len();
        let previous = self.last_of_test.get(&scope.test).copied();
        let mut call_path = DefaultHasher::new();
        (&stack, &call.operation, call.region.as_str()).hash(&mut call_path);
        // The test and the preceding operation stand in for unknown lines.
        if stack.is_empty() {
            let previous = previous.map(|it| &self.trace.requests[it].operation);
            (&scope.test, previous).hash(&mut call_path);
        }
        TracedRequest {
            index,
            scope,
            stack,
            region: call.region.clone(),
            operation: call.operation.clone(),
            key: call.key,
            key_facts: None,
            by_alias: call.by_alias,
            details: call.details,
            client,
            effect: Default::default(),
            is_grpc: call.is_grpc(),
            target_region: call.target_region.clone(),
            attempts: Vec::new(),
            faults: Vec::new(),
            call_path: call_path.finish(),
            races: Vec::new(),
            awaited_by: Default::default(),
            missed: None,
            stream: call.is_stream().then_some(StreamFacts {
                has_deadline: call.timeout.is_some(),
                messages: 0,
            }),
        }
    }

    /// A server that an earlier test started still names that test, and works for the current one.
    fn scope_of(&self, test: Option<String>) -> Scope {
        let named = test.and_then(|it| self.running.get(&it));
        let only = self.running.values().next();
        match named.or(only.filter(|_| self.running.len() == 1)) {
            Some((scope, _)) => scope.clone(),
            None => Scope {
                shared: self.running.is_empty(),
                ..Scope::default()
            },
        }
    }
}

fn new_attempt(call: &ArrivingCall) -> Attempt {
    Attempt {
        request_id: call.request_id.clone(),
        at_ms: 0,
        skipped_ms: 0,
        end: AttemptEnd::NoResponse,
    }
}

/// Makes the file relative to `root`, and recognizes test helpers by where they are.
fn normalize(frame: &mut Frame, root: &Path) {
    let Ok(relative) = Path::new(&frame.file).strip_prefix(root) else {
        return;
    };
    let file = relative.to_string_lossy().into_owned();
    let is_test_name = |name: &str| {
        ["test", "tests", "__tests__"].contains(&name)
            || name.contains(".test.")
            || name.contains(".spec.")
    };
    frame.in_test |= file.split('/').any(is_test_name);
    frame.file = file;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(builder: &mut TraceBuilder, json: &str) {
        builder.add_event(serde_json::from_str(json).unwrap());
    }

    fn call(builder: &mut TraceBuilder, invocation: Option<&str>) -> usize {
        builder.add_attempt(&ArrivingCall {
            region: "us-east-1".parse().unwrap(),
            operation: "Encrypt".into(),
            key: None,
            digest: None,
            by_alias: false,
            details: Default::default(),
            target_region: None,
            invocation: invocation.map(Into::into),
            request_id: String::new(),
            client_port: None,
            timeout: None,
        })
    }

    #[test]
    fn a_call_belongs_to_the_test_that_announced_it_or_to_the_only_running_one() {
        let builder = &mut TraceBuilder::new("/project".into());
        call(builder, Some("outside"));
        event(
            builder,
            r#"{"event": "enter", "test": "a", "phase": "body"}"#,
        );
        call(builder, Some("only"));
        event(
            builder,
            r#"{"event": "enter", "test": "b", "phase": "setup"}"#,
        );
        call(builder, Some("ambiguous"));
        event(
            builder,
            r#"{"event": "call", "invocation": "named", "test": "b", "stack":
                [{"file": "/project/app.py", "line": 3}, {"file": "/project/tests/util.py"}]}"#,
        );
        call(builder, Some("named"));
        let requests = &builder.trace.requests;
        let scopes = requests
            .iter()
            .map(|it| (it.scope.test.as_deref(), it.scope.shared));
        let expected = [
            (None, true),
            (Some("a"), false),
            (None, false),
            (Some("b"), false),
        ];
        assert_eq!(scopes.collect::<Vec<_>>(), expected);
        let stack = requests[3].stack.iter().map(|it| (&*it.file, it.in_test));
        assert_eq!(
            stack.collect::<Vec<_>>(),
            [("app.py", false), ("tests/util.py", true)]
        );
    }

    #[test]
    fn an_unsupported_runner_is_recorded_once() {
        let builder = &mut TraceBuilder::default();
        for _worker in 0..2 {
            event(builder, r#"{"event": "unsupported", "runner": "ava"}"#);
        }
        assert_eq!(builder.trace.unsupported_runners, ["ava".into()].into());
    }

    #[test]
    fn a_retry_is_an_attempt_of_the_same_request() {
        let builder = &mut TraceBuilder::default();
        let ids = [Some("1"), Some("1"), Some("2"), None, None];
        assert_eq!(ids.map(|it| call(builder, it)), [0, 0, 1, 2, 3]);
        builder.trace.requests[3].attempts[0].end = AttemptEnd::Refused("Throttling".into());
        assert_eq!(call(builder, None), 3);
    }
}
