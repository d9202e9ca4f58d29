//! A node plans a request, on its own view and with its own clock.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, LazyLock};

use meridian_chaos::Staleness;
use meridian_crypto::{SeededEntropy, key_needed};
use meridian_kms::iam::{IamError, QueryContext, QueryPlan, QueryRequest};
use meridian_kms::identity::Known;
use meridian_kms::wrapping_key_needed;
use meridian_kms::{
    AccountId, Authority, Caller, Chosen, Context, KeyRef, KmsError, Plan, PlanAnswers,
    PlanEffects, PreflightAnswer, Region, Request, Response, Wrapping,
};
use meridian_serving::{PastStates, RequestView, StaleAnswer, Views, stale_answer, view_of};

use crate::call::{ACCOUNT, Call};
use crate::event::PeerQuestion;
use crate::planted::Planted;
use crate::world::{Chance, World};
use crate::wrapping;

/// What one node has applied, at its own time.
struct AppliedView<'a> {
    world: &'a World,
    region: usize,
    node: usize,
    /// A planted bug has the newest view be one of before.
    goes_back: bool,
    /// The only key that the request reads, if the view may leave out the others.
    only: Option<KeyRef>,
}

impl AppliedView<'_> {
    fn up_to(&self, applied: usize) -> Arc<Region> {
        let group = &self.world.groups[self.region];
        self.at_clock(group.log.state(applied))
    }

    fn at_clock(&self, state: &Arc<Region>) -> Arc<Region> {
        let reduced = self.only.map(|key| Arc::new(state.with_only(&key)));
        self.world.groups[self.region].at_clock(
            self.node,
            reduced.as_ref().unwrap_or(state),
            self.world.now_ms,
        )
    }
}

impl Views for AppliedView<'_> {
    fn newest(&self) -> Arc<Region> {
        let group = &self.world.groups[self.region];
        match self.goes_back {
            true => self.up_to(group.nodes[self.node].applied.saturating_sub(10)),
            false => self.at_clock(group.view(self.node)),
        }
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        let world = self.world;
        match world.applied_before(self.region, self.node, lag_ms) {
            Some(applied) if world.planted() == Some(Planted::StalerThanAllowed) => {
                self.up_to(applied.saturating_sub(20))
            }
            Some(applied) => self.up_to(applied),
            None => self.newest(),
        }
    }
}

impl PastStates for AppliedView<'_> {
    fn indexes_since(&self, lag_ms: u64) -> Range<usize> {
        let group = &self.world.groups[self.region];
        let newest = group.nodes[self.node].applied.min(group.log.len());
        let older = self.world.applied_before(self.region, self.node, lag_ms);
        older.unwrap_or(newest) + 1..newest + 1
    }

    fn state(&self, index: usize) -> Arc<Region> {
        self.up_to(index)
    }
}

impl World {
    /// A read, answered by a node at once.
    pub(crate) fn answer_now(
        &mut self,
        region: usize,
        node: usize,
        request: &Request,
    ) -> Result<Response, KmsError> {
        self.answer_now_as(None, (region, node), request)
    }

    /// The same for the root user of another account.
    pub(crate) fn answer_now_as(
        &mut self,
        account: Option<AccountId>,
        place: (usize, usize),
        request: &Request,
    ) -> Result<Response, KmsError> {
        let (newest, answers) = (Staleness::default(), PlanAnswers::default());
        match self.plan(place, request, account, &newest, &answers)? {
            Plan::Reply(response) => Ok(response),
            Plan::Commit(_) | Plan::Ask(_) => unreachable!("a decryption plans no change"),
        }
    }

    /// The answer of a call, if its staleness changes that. This draws none of the run's random numbers.
    pub(crate) fn stale_answer(&self, call: &Call) -> Option<StaleAnswer> {
        if call.staleness.is_none() {
            return None;
        }
        let (group, caller) = (&self.groups[call.region], caller(call.account));
        let views = AppliedView {
            world: self,
            region: call.region,
            node: call.node,
            goes_back: false,
            only: only_key(group.view(call.node), caller.account, &call.request),
        };
        let preview = |view: &RequestView| {
            view.state.preview(
                &mut Context {
                    caller: &caller,
                    authority: Authority::Open,
                    principals: None,
                    request: &call.request,
                    chosen: None,
                    vault: &group.vault,
                    entropy: &mut SeededEntropy::new(0),
                    now: group.clock(call.node, self.now_ms),
                    regions: &self.names,
                    wrapping: Wrapping {
                        key: None,
                        unwrap: &wrapping::unwrap,
                    },
                    attestation_root: None,
                    answers: &PlanAnswers::default(),
                    effects: view.effects(),
                },
                None,
            )
        };
        stale_answer(&views, &call.staleness, (&caller, &call.request), &preview)
    }

    pub(crate) fn plan(
        &mut self,
        (region, node): (usize, usize),
        request: &Request,
        account: Option<AccountId>,
        staleness: &Staleness,
        answers: &PlanAnswers,
    ) -> Result<Plan, KmsError> {
        let goes_back = self.planted() == Some(Planted::ViewGoesBack) && self.dice.one_in(3);
        let views = AppliedView {
            world: self,
            region,
            node,
            goes_back,
            only: match staleness.is_none() {
                true => None,
                false => only_key(
                    self.groups[region].view(node),
                    caller(account).account,
                    request,
                ),
            },
        };
        let view = view_of(&views, staleness, (&caller(account), request));
        let asked = Surroundings {
            place: (region, node),
            account,
            answers,
            effects: view.effects(),
        };
        self.in_context(asked, request, |cx| view.state.plan(cx))
    }

    /// Plans a request of a seed file, which no policy decides about.
    pub(crate) fn plan_as_operator(
        &mut self,
        place: (usize, usize),
        request: &Request,
        account: AccountId,
        chosen: Chosen,
        answers: &PlanAnswers,
    ) -> Result<Plan, KmsError> {
        let view = self.groups[place.0].view(place.1).clone();
        let surroundings = Surroundings {
            place,
            account: Some(account),
            answers,
            effects: PlanEffects::default(),
        };
        self.in_context(surroundings, request, |cx| {
            cx.authority = Authority::Operator;
            cx.chosen = Some(chosen);
            cx.effects.rotation_takes_ms = 0;
            view.plan(cx)
        })
    }

    /// A node plans an IAM request on its newest state. There is no seed file.
    pub(crate) fn plan_iam(
        &mut self,
        (region, node): (usize, usize),
        request: &QueryRequest,
    ) -> Result<QueryPlan, IamError> {
        let group = &mut self.groups[region];
        let view = group.at_clock(node, group.view(node), self.now_ms);
        let known = Known {
            accounts: view.accounts(),
            directory: &Default::default(),
            seeded: &BTreeMap::new(),
            clusters: &BTreeSet::new(),
        };
        let mut others = self.names.clone();
        others.remove(region);
        view.plan_query(&mut QueryContext {
            caller: &caller(None),
            authority: Authority::Open,
            known,
            heard: known,
            issuer_keys: None,
            request,
            now: group.clock(node, self.now_ms),
            vault: &group.vault,
            entropy: &mut group.entropy,
            ahead_of_clients_ms: 0,
            others: &others,
        })
    }

    /// A node answers another region's question.
    pub(crate) fn answer(
        &mut self,
        (region, node): (usize, usize),
        asked: &PeerQuestion,
    ) -> PreflightAnswer {
        let group = &self.groups[region];
        let view = group.at_clock(node, group.view(node), self.now_ms);
        if asked.question.asked().is_none() {
            return view.answer(&asked.question);
        }
        let surroundings = Surroundings {
            place: (region, node),
            account: other_account(&asked.question.key),
            answers: &PlanAnswers::default(),
            effects: PlanEffects::default(),
        };
        self.in_context(surroundings, &asked.request, |cx| {
            view.answer_to(cx, &asked.question)
        })
    }

    fn in_context<T>(
        &mut self,
        Surroundings {
            place: (region, node),
            account,
            answers,
            effects,
        }: Surroundings<'_>,
        request: &Request,
        plan: impl FnOnce(&mut Context<'_>) -> T,
    ) -> T {
        let mut chance = Chance {
            dice: &mut self.dice,
            coverage: &mut self.coverage,
            queue: &mut self.queue,
        };
        let (faults, now_ms) = (&self.faults, self.now_ms);
        let here = self.names[region].as_str();
        let tokens_expire_after_ms = match request {
            Request::ImportKeyMaterial(_) => {
                faults.tokens_expire_after_ms(here, now_ms, &mut chance)
            }
            _ => None,
        };
        let rotation_takes_ms = match request {
            Request::RotateKeyOnDemand(_) => {
                let slower_by_ms = faults.rotations_slower_by_ms(here, now_ms, &mut chance);
                self.rotation_takes_ms + slower_by_ms
            }
            _ => 0,
        };
        let group = &mut self.groups[region];
        let now = group.clock(node, self.now_ms);
        let wrapping_key = match request {
            Request::GetParametersForImport(request) => {
                wrapping_key_needed(request).map(|_| wrapping::wrapping_key())
            }
            _ => None,
        };
        let mut cx = Context {
            caller: &caller(account),
            authority: Authority::Open,
            principals: None,
            request,
            chosen: None,
            vault: &group.vault,
            entropy: &mut group.entropy,
            now,
            regions: &self.names,
            wrapping: Wrapping {
                key: wrapping_key,
                unwrap: &wrapping::unwrap,
            },
            attestation_root: None,
            answers,
            effects: PlanEffects {
                tokens_expire_after_ms,
                rotation_takes_ms,
                ..effects
            },
        };
        plan(&mut cx)
    }
}

/// The key of a request that reads no other key.
fn only_key(state: &Region, account: AccountId, request: &Request) -> Option<KeyRef> {
    let id = match (request, request.named_key()) {
        (Request::Decrypt(_), None) => key_needed(request.ciphertext()?)?,
        (
            Request::Encrypt(_)
            | Request::DescribeKey(_)
            | Request::ListKeyRotations(_)
            | Request::GetParametersForImport(_),
            Some(name),
        ) => name.parse().ok()?,
        _ => return None,
    };
    // Decrypt also finds the key of another account.
    let key = KeyRef { account, id };
    let ends = [state.keys().get_min(), state.keys().get_max()];
    let has_one_account = ends.iter().flatten().all(|(it, _)| it.account == account);
    (has_one_account || state.key(&key).is_some()).then_some(key)
}

/// What a plan depends on besides the request.
struct Surroundings<'a> {
    place: (usize, usize),
    account: Option<AccountId>,
    answers: &'a PlanAnswers,
    effects: PlanEffects<'a>,
}

/// Who calls: the client that all are, or the root of another account.
pub(crate) fn caller(account: Option<AccountId>) -> Cow<'static, Caller> {
    static CLIENT: LazyLock<Caller> = LazyLock::new(|| new_caller(None));
    match account {
        Some(_) => Cow::Owned(new_caller(account)),
        None => Cow::Borrowed(&CLIENT),
    }
}

/// The owner of a key, unless that is the account of all clients.
pub(crate) fn other_account(key: &KeyRef) -> Option<AccountId> {
    Some(key.account).filter(|it| *it != caller(None).account)
}

fn new_caller(account: Option<AccountId>) -> Caller {
    let principal = match account {
        Some(account) => format!("arn:aws:iam::{account}:root"),
        None => format!("arn:aws:iam::{ACCOUNT}:user/client"),
    };
    Caller {
        account: account.unwrap_or_else(|| ACCOUNT.parse().expect("the account has twelve digits")),
        principal,
        request_id: "simulated".into(),
        invocation: None,
        client: Default::default(),
        issued: None,
    }
}
