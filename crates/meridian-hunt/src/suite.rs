//! What the fault-free run shows: the call sites, and which test reaches each.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher as _};

use meridian_harness::trace::{AttemptEnd, Frame, Race, Trace, TracedRequest};
use meridian_kms::{KeyRef, Operation, RegionName};
use meridian_scenario::{Phase, TestEffect, TestFault};
use serde::{Deserialize, Serialize};

use crate::race::KnownRace;

/// The ID of a test. Nothing stands for the command as a whole.
pub type TestId = Option<String>;

/// How many requests before and after a call the rules look at, and how many calls of one path in
/// one test. These keep planning linear for a server under load.
const CONTEXT_REQUESTS: usize = 500;
const CALLS_PER_SITE: usize = 20;
/// A site is among this many innermost frames. Released IDs depend on the number.
const SITE_FRAMES: usize = 5;

/// A line of code and the operation that it calls.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Site {
    pub frame: Option<Frame>,
    /// Stands in for an unknown line: the test, or else the preceding operation.
    pub context: String,
    pub operation: String,
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.frame {
            Some(frame) => write!(f, "{} at {}:{}", self.operation, frame.file, frame.line),
            None => write!(f, "{} {}", self.operation, self.context),
        }
    }
}

/// One request among the others of its test.
pub struct Call<'a> {
    pub request: &'a TracedRequest,
    pub site: Site,
    pub earlier: &'a [&'a TracedRequest],
    later: &'a [&'a TracedRequest],
    /// All requests of the test.
    all: &'a [&'a TracedRequest],
    /// As [`TestFault::call`].
    number: usize,
}

impl<'a> Call<'a> {
    /// The later requests that a fault at this call can affect.
    pub fn later(&self) -> impl Iterator<Item = &'a TracedRequest> + use<'a> {
        let request = self.request;
        self.later
            .iter()
            .copied()
            .filter(move |it| it.shares_faults_with(request))
    }

    pub fn rest_of_test(&self) -> impl Iterator<Item = &'a TracedRequest> + use<'a> {
        self.later.iter().copied()
    }

    /// The later requests of the same phase, also those with which the test checks its application.
    pub fn later_with_checks(&self) -> impl Iterator<Item = &'a TracedRequest> + use<'a> {
        let phase = self.request.scope.phase;
        self.rest_of_test()
            .filter(move |it| it.scope.phase == phase)
    }

    /// The application's requests in this phase of the test, this one included.
    pub fn same_phase(&self) -> impl Iterator<Item = &'a TracedRequest> + use<'a> {
        let request = self.request;
        let all = self
            .earlier
            .iter()
            .copied()
            .chain([request])
            .chain(self.rest_of_test());
        all.filter(move |it| it.shares_faults_with(request))
    }

    /// Those of them that belong to the same call of the test into its application. A test without
    /// application code is one call.
    pub fn same_call(&self) -> impl Iterator<Item = &'a TracedRequest> + use<'a> {
        let request = self.request;
        self.same_phase()
            .filter(move |it| request.is_from_test_code() || it.may_share_call_with(request))
    }

    /// The races of this write, each with the request that depends on it.
    pub fn races(&self) -> impl Iterator<Item = (&'a Race, &'a TracedRequest)> + use<'a> {
        let all = self.all;
        self.request.races.iter().filter_map(move |race| {
            let position = all.binary_search_by_key(&race.request, |it| it.index);
            Some((race, all[position.ok()?]))
        })
    }

    pub fn first_race_of_each_region(&self, suite: &Suite) -> impl Iterator<Item = KnownRace> {
        let mut regions = BTreeSet::new();
        let firsts = self
            .races()
            .filter(move |(_, request)| regions.insert(&request.region));
        firsts.map(move |race| KnownRace::new(self.request, race, suite))
    }

    pub fn succeeded(&self) -> bool {
        *self.request.end() == AttemptEnd::Succeeded
    }

    /// A fault that begins at this call.
    pub fn fault(&self, effect: TestEffect) -> TestFault {
        let request = self.request;
        TestFault {
            test: request.scope.test.clone(),
            phase: request.scope.phase,
            fixture: request.scope.fixture.clone(),
            function: request.stack.first().map(Frame::function_path),
            region: request.region.to_string(),
            operation: request.operation.clone(),
            call: self.number,
            effect,
            until: None,
            lasting: None,
            skip: None,
            adds: None,
            removes: None,
        }
    }
}

#[derive(Default)]
pub struct Suite {
    /// Whether a test runner reported.
    pub has_tests: bool,
    /// The streams of each test.
    streams: BTreeMap<TestId, Vec<TracedRequest>>,
    /// Whether the application has a key or makes a call in a second region.
    pub is_multi_region: bool,
    /// Equal for the cases of one test function that make the same requests.
    signatures: BTreeMap<TestId, u64>,
    /// The call paths that get an error without any fault, so that their result can mean "no".
    paths_with_errors: BTreeSet<u64>,
    /// The keys that the application itself has replicated.
    managed_keys: BTreeSet<KeyRef>,
    /// The tests that use such a key in one of its replicas without any fault.
    choose_regions: BTreeSet<TestId>,
    /// Lines that pass on any operation, such as that of a retry helper. Their callers are the sites.
    wrappers: BTreeSet<Frame>,
    sites: BTreeSet<(TestId, Site, Vec<Frame>, RegionName)>,
    /// The regions to which a line, known or not, sends an operation in a test.
    regions_of_line: BTreeMap<(Option<Frame>, String, TestId), BTreeSet<RegionName>>,
    /// Hashes of the test, stack, operation and region of each request.
    uses: BTreeSet<u64>,
    /// The errors that an operation of a test gets without any fault.
    expected_errors: BTreeMap<(TestId, String), BTreeSet<String>>,
}

/// The requests of each test, in their order.
pub fn by_test(trace: &Trace) -> BTreeMap<&TestId, Vec<&TracedRequest>> {
    let mut tests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for request in &trace.requests {
        tests.entry(&request.scope.test).or_default().push(request);
    }
    tests
}

/// Whether a replica could answer it just as well.
pub fn reads_a_key(request: &TracedRequest) -> bool {
    let describes = |it| matches!(it, Operation::DescribeKey | Operation::GetPublicKey);
    request
        .kms_operation()
        .is_some_and(|it| it.is_use() || describes(it))
}

pub fn is_write(request: &TracedRequest) -> bool {
    request.kms_operation().is_some_and(Operation::is_write)
}

/// Whether it is a cryptographic operation.
pub fn is_use(request: &TracedRequest) -> bool {
    request.kms_operation().is_some_and(Operation::is_use)
}

/// The same in every run of one build.
pub fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// What decides how the application treats a request: its path, its form and its result.
pub fn shape(request: &TracedRequest) -> u64 {
    let key = request
        .key_facts
        .as_ref()
        .map(|it| (it.is_imported, it.others.is_empty()));
    hash((
        request.path(),
        &request.operation,
        request.by_alias,
        request.details,
        key,
        request.end(),
        &request.client,
    ))
}

/// Independent of their order, and of how often the application polls.
pub fn shapes<'a>(requests: impl Iterator<Item = &'a TracedRequest>) -> u64 {
    hash(requests.map(shape).collect::<BTreeSet<_>>())
}

impl Suite {
    pub fn of(fault_free: &Trace) -> Suite {
        let spreads_key = |it: &&TracedRequest| {
            let is_test_main = it.scope.test.is_none() && it.scope.phase == Phase::Setup;
            !it.is_from_test_code()
                && !is_test_main
                && it.kms_operation() == Some(Operation::ReplicateKey)
        };
        let mut suite = Suite {
            managed_keys: fault_free
                .requests
                .iter()
                .filter(spreads_key)
                .filter_map(|it| it.key)
                .collect(),
            has_tests: !fault_free.tests.is_empty(),
            wrappers: wrappers(&fault_free.requests),
            ..Suite::default()
        };
        for stream in &fault_free.streams {
            suite
                .streams
                .entry(stream.scope.test.clone())
                .or_default()
                .push(stream.clone());
        }
        let mut regions = BTreeSet::new();
        for (test, requests) in by_test(fault_free) {
            let function = test.as_ref().and_then(|it| it.split('[').next());
            let body = requests
                .iter()
                .copied()
                .filter(|it| !suite.is_in_fixture(it));
            let signature = hash((function, shapes(body)));
            suite.signatures.insert(test.clone(), signature);
            for (index, request) in requests.iter().enumerate() {
                let site = suite.site(&requests[..index], request);
                if let Some(code) = request.end().code() {
                    suite
                        .paths_with_errors
                        .insert(hash((request.path(), &request.operation)));
                    let errors = suite
                        .expected_errors
                        .entry((test.clone(), request.operation.clone()));
                    errors.or_default().insert(code.to_owned());
                }
                suite.uses.insert(hash((
                    test,
                    &request.stack,
                    &request.operation,
                    &request.region,
                )));
                let line = (site.frame.clone(), site.operation.clone(), test.clone());
                suite
                    .regions_of_line
                    .entry(line)
                    .or_default()
                    .insert(request.region.clone());
                suite.sites.insert((
                    test.clone(),
                    site,
                    request.path().to_vec(),
                    request.region.clone(),
                ));
                if request.kms_operation().is_some() {
                    regions.insert(&request.region);
                    regions.extend(&request.target_region);
                    regions.extend(request.key_facts.iter().flat_map(|it| &it.others));
                }
                let is_replica = request
                    .key_facts
                    .as_ref()
                    .is_some_and(|it| it.primary != request.region);
                if is_replica
                    && is_use(request)
                    && !request.is_from_test_code()
                    && suite.manages_key_of(request)
                {
                    suite.choose_regions.insert(test.clone());
                }
            }
        }
        suite.is_multi_region = regions.len() > 1;
        suite
    }

    /// Whether the test of a write has a stream on its key.
    pub fn watches_key_of(&self, write: &TracedRequest) -> bool {
        let mut streams = self.streams.get(&write.scope.test).into_iter().flatten();
        streams.any(|it| it.may_share_key_with(write))
    }

    /// For each test that has streams, those among its requests in their order.
    pub fn with_streams<'a>(
        &'a self,
        fault_free: &'a Trace,
    ) -> impl Iterator<Item = Vec<&'a TracedRequest>> {
        let mut requests = by_test(fault_free);
        self.streams.iter().map(move |(test, streams)| {
            let mut all: Vec<_> = streams
                .iter()
                .chain(requests.remove(test).unwrap_or_default())
                .collect();
            all.sort_by_key(|it| it.index);
            all
        })
    }

    pub fn signature(&self, test: &TestId) -> u64 {
        self.signatures.get(test).copied().unwrap_or_default()
    }

    /// Whether any test gets an error on the path of a request in the fault-free run.
    pub fn has_errors_on_path(&self, request: &TracedRequest) -> bool {
        self.paths_with_errors
            .contains(&hash((request.path(), &request.operation)))
    }

    /// For a request of the fault-free run: whether the application has laid out the key's regions itself.
    pub fn manages_key_of(&self, request: &TracedRequest) -> bool {
        request
            .key
            .is_some_and(|it| self.managed_keys.contains(&it))
    }

    /// Whether the test checks replicas that its application has set up. It then means each region
    /// that it calls.
    pub fn chooses_regions(&self, test: &TestId) -> bool {
        self.choose_regions.contains(test)
    }

    /// The line that is responsible for a request.
    pub fn frame<'r>(&self, request: &'r TracedRequest) -> Option<&'r Frame> {
        let mut frames = request.stack.iter().take(SITE_FRAMES);
        frames
            .clone()
            .find(|it| !self.wrappers.contains(it))
            .or(frames.next_back())
    }

    fn site(&self, earlier: &[&TracedRequest], request: &TracedRequest) -> Site {
        let frame = self.frame(request).cloned();
        let context = match (&frame, &request.scope.test, earlier.last()) {
            (Some(_), ..) => String::new(),
            (None, Some(test), _) => format!("in {test}"),
            (None, None, Some(previous)) => format!("after {}", previous.operation),
            (None, None, None) => "as the first call".to_owned(),
        };
        let operation = request.operation.clone();
        Site {
            frame,
            context,
            operation,
        }
    }

    /// Whether a fixture, a hook, or code between the tests makes a request.
    pub fn is_in_fixture(&self, request: &TracedRequest) -> bool {
        request.scope.phase != Phase::Body || request.scope.shared && self.has_tests
    }

    /// Whether its test makes such a call in the fault-free run.
    pub fn has_seen(&self, call: &Call<'_>) -> bool {
        self.sites.contains(&(
            call.request.scope.test.clone(),
            call.site.clone(),
            call.request.path().to_vec(),
            call.request.region.clone(),
        ))
    }

    /// Whether no other test sends the operation from the same line in the fault-free run.
    pub fn is_only_test_at_line(&self, request: &TracedRequest) -> bool {
        let line = (self.frame(request), &request.operation);
        let mut lines = self.regions_of_line.keys();
        lines.all(|(frame, operation, test)| {
            (frame.as_ref(), operation) != line || *test == request.scope.test
        })
    }

    fn errors_expected_of(&self, request: &TracedRequest) -> Option<&BTreeSet<String>> {
        self.expected_errors
            .get(&(request.scope.test.clone(), request.operation.clone()))
    }

    /// Whether the test gets the error of a failed request in the fault-free run too.
    pub fn expects_error_of(&self, request: &TracedRequest) -> bool {
        let codes = self.errors_expected_of(request).zip(request.end().code());
        codes.is_some_and(|(expected, code)| expected.contains(code))
    }

    /// Whether the test gets any error from the operation of a request in the fault-free run.
    pub fn expects_any_error_at(&self, request: &TracedRequest) -> bool {
        self.errors_expected_of(request).is_some()
    }

    /// The other regions that could serve a request. A line that one test sends to several regions
    /// means each of them, so none of those can stand in for another.
    pub fn spare_regions<'r>(&self, request: &'r TracedRequest) -> Vec<&'r RegionName> {
        let facts = request.key_facts.iter().filter(|_| is_use(request));
        let line = (
            self.frame(request).cloned(),
            request.operation.clone(),
            request.scope.test.clone(),
        );
        let called = self.regions_of_line.get(&line);
        let is_called = |region: &RegionName| called.is_some_and(|it| it.contains(region));
        facts
            .flat_map(|it| &it.usable_in)
            .filter(|it| !is_called(it))
            .collect()
    }

    /// Whether one call into the application sends this use of a key to several of its regions.
    pub fn calls_other_regions(&self, request: &TracedRequest) -> bool {
        let others = request.key_facts.iter().flat_map(|it| &it.usable_in);
        others.filter(|_| is_use(request)).any(|it| {
            self.uses.contains(&hash((
                &request.scope.test,
                &request.stack,
                &request.operation,
                it,
            )))
        })
    }

    /// The calls among the requests of one test at which faults may begin. Where the body of a test
    /// runs application code, its own direct calls only prepare and check, and are left out.
    pub fn calls<'a>(&self, requests: &'a [&'a TracedRequest]) -> Vec<Call<'a>> {
        let mut body = requests.iter().filter(|it| !self.is_in_fixture(it));
        let runs_application = body.any(|it| !it.is_from_test_code());
        let (mut numbers, mut per_site) = (HashMap::new(), BTreeMap::new());
        let (mut calls, mut race_ids) = (Vec::new(), BTreeSet::new());
        for (index, &request) in requests.iter().enumerate() {
            let scope = &request.scope;
            let mut count = |function: Option<String>| {
                let place = (
                    scope.phase as u8,
                    &scope.fixture,
                    &request.region,
                    &request.operation,
                );
                let number: &mut usize = numbers.entry((place, function)).or_default();
                *number += 1;
                *number
            };
            // A fault without a function counts the calls of all functions.
            let (of_all, function) = (count(None), request.stack.first().map(Frame::function_path));
            let number = function.map_or(of_all, |it| count(Some(it)));
            if runs_application && request.is_from_test_code() && !self.is_in_fixture(request) {
                continue;
            }
            let earlier = &requests[index.saturating_sub(CONTEXT_REQUESTS)..index];
            let site = self.site(earlier, request);
            let seen: &mut usize = per_site
                .entry((site.clone(), &request.stack, &request.region))
                .or_default();
            *seen += 1;
            let known_races = race_ids.len();
            race_ids.extend(request.races.iter().map(|it| it.id));
            if *seen <= CALLS_PER_SITE || race_ids.len() > known_races {
                let later = &requests[index + 1..requests.len().min(index + CONTEXT_REQUESTS)];
                calls.push(Call {
                    request,
                    site,
                    earlier,
                    later,
                    all: requests,
                    number,
                });
            }
        }
        calls
    }
}

/// The frames through which different callers send different operations.
fn wrappers(requests: &[TracedRequest]) -> BTreeSet<Frame> {
    let mut callers: BTreeMap<&Frame, BTreeMap<&Frame, BTreeSet<&str>>> = BTreeMap::new();
    let mut called_by_tests = BTreeSet::new();
    for request in requests {
        for (frame, caller) in request
            .stack
            .iter()
            .zip(request.stack.iter().take(SITE_FRAMES).skip(1))
        {
            if frame.in_test != caller.in_test {
                called_by_tests.insert(frame);
            }
            let operations = callers.entry(frame).or_default().entry(caller).or_default();
            operations.insert(&request.operation);
        }
    }
    let wrappers = callers.into_iter().filter(|(frame, callers)| {
        let first = callers.values().next();
        !called_by_tests.contains(frame) && callers.values().any(|it| Some(it) != first)
    });
    wrappers.map(|(frame, _)| frame.clone()).collect()
}
