//! Merges the error codes and forms of outage that a client treats alike.
//!
//! Each call path gets at least one form. If it reacts to that as its client has reacted to that and a
//! second form elsewhere, it does not get the second.

use std::collections::{BTreeMap, BTreeSet};

use meridian_scenario::TestFault;
use serde::{Deserialize, Serialize};

use crate::kind::Kind;
use crate::suite::{Call, Suite, hash, shape, shapes};

/// A lasting error at a call path. All fields are hashes.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct ErrorAtPath {
    /// With the line that sends the request, because another line may catch one of the errors.
    client: u64,
    pub call_path: u64,
    /// The error code, or how the region is down.
    form: u64,
}

/// What an application does about a lasting error.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reaction {
    /// It repeats the request until that succeeds.
    Retries,
    /// The same with other work in between, such as a search for a key. It may depend on the error.
    Recovers,
    /// It sends nothing more, and passes the error on.
    GivesUp,
    /// Anything else, such as a failover. Such code often handles only some errors.
    Other,
}

/// The reactions so far: by client and call path, and then by form.
#[derive(Default, Serialize, Deserialize, Clone)]
pub struct Reactions(BTreeMap<u64, BTreeMap<u64, BTreeMap<u64, Reaction>>>);

impl ErrorAtPath {
    pub fn new(kind: Kind, fault: &TestFault, call: &Call<'_>, suite: &Suite) -> ErrorAtPath {
        let request = call.request;
        // Where another region could serve the request, the verdict depends on more.
        let spares = suite.spare_regions(request);
        let chooses_regions = suite.chooses_regions(&request.scope.test);
        let failover = (!spares.is_empty()).then_some((kind, spares, chooses_regions));
        ErrorAtPath {
            client: hash((&request.client, request.stack.first())),
            call_path: hash((
                &call.site,
                shape(request),
                shapes(call.same_call()),
                failover,
            )),
            form: hash(format!("{:?}", (&fault.effect, fault.lasting))),
        }
    }
}

impl Reactions {
    pub fn add(&mut self, error: ErrorAtPath, reaction: Reaction) {
        let paths = self.0.entry(error.client).or_default();
        let forms = paths.entry(error.call_path).or_default();
        if *forms.entry(error.form).or_insert(reaction) != reaction {
            forms.insert(error.form, Reaction::Other);
        }
    }

    /// Whether the reaction to an error follows from those so far.
    pub fn imply(&self, error: ErrorAtPath) -> bool {
        let Some((paths, tried)) = self
            .0
            .get(&error.client)
            .and_then(|it| Some((it, it.get(&error.call_path)?)))
        else {
            return false;
        };
        let reactions: BTreeSet<Reaction> = tried.values().copied().collect();
        if let Some(reaction) = tried.get(&error.form) {
            return *reaction != Reaction::Other;
        }
        if reactions != [Reaction::Retries].into() && reactions != [Reaction::GivesUp].into() {
            return false;
        }
        let similar_paths = paths.values().filter(|other| {
            tried
                .iter()
                .any(|(form, reaction)| other.get(form) == Some(reaction))
        });
        let to_this_form: BTreeSet<Reaction> = similar_paths
            .filter_map(|it| it.get(&error.form).copied())
            .collect();
        to_this_form == reactions
    }

    pub fn has_path_of(&self, error: ErrorAtPath) -> bool {
        self.0
            .get(&error.client)
            .is_some_and(|it| it.contains_key(&error.call_path))
    }
}
