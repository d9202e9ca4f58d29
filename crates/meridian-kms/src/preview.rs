//! What a request would get from a state of its region. Nodes, the simulator and the hunt compare
//! these answers to find out whether staleness matters to a request.

use meridian_crypto::key_needed;

use crate::arn::{AliasRef, KeyRef};
use crate::entry::Change;
use crate::error::KmsError;
use crate::ops::{self, get_parameters_for_import::lacks_wrapping_key};
use crate::plan::Plan;
use crate::region::Region;
use crate::request::{
    Caller, Context, Inquiry, Operation, Permission, PlanAnswers, Request, Response,
};

/// The result of a request, without its random and secret members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// An error, by its code.
    Error(String),
    /// The response of a read, as JSON.
    Data(String),
    /// The request passes this state's checks, and its response does not come from this state. That
    /// is so for every write.
    Accepted,
}

impl Answer {
    /// The answer that the result of [`Region::preview`] stands for.
    pub fn of(preview: Result<Answer, KmsError>) -> Answer {
        preview.unwrap_or_else(|error| Answer::Error(error.code.name().to_owned()))
    }

    /// Whether a client notices that it gets this answer of an older state, and not `fresh`. A write
    /// that the older state accepts is decided on the true state, so only its errors count.
    pub fn is_noticed(&self, fresh: &Answer, is_write: bool) -> bool {
        match (self, fresh) {
            (Answer::Error(_), _) | (Answer::Data(_), Answer::Data(_)) => self != fresh,
            (_, Answer::Error(_)) => !is_write,
            _ => false,
        }
    }

    pub fn error_code(&self) -> Option<&str> {
        match self {
            Answer::Error(code) => Some(code),
            Answer::Data(_) | Answer::Accepted => None,
        }
    }

    fn of_response(response: &Response) -> Answer {
        let mut json = response.to_logged_json();
        // Encrypt shows its key material only inside the ciphertext.
        if let Response::Encrypt(_) = response
            && let Some(header) = response.ciphertext().and_then(meridian_crypto::parse)
        {
            json.insert_str(1, &format!(r#""keyMaterialId":"{}","#, header.material_id));
        }
        Answer::Data(json)
    }
}

impl Region {
    /// What the request would get from this state. It sends nothing to another region or a proxy, and
    /// generates no RSA key. `peer` is the state of the region that the request checks too, if it is known.
    ///
    /// # Errors
    /// The error that the client would get.
    pub fn preview(&self, cx: &mut Context<'_>, peer: Option<&Region>) -> Result<Answer, KmsError> {
        cx.effects.is_preview = true;
        cx.wrapping.key = None;
        let operation = cx.request.operation();
        let planned = self.plan(cx);
        if operation == Operation::GetParametersForImport && lacks_wrapping_key(&planned) {
            return Ok(Answer::Accepted);
        }
        match planned? {
            Plan::Reply(response) if !operation.is_write() => Ok(Answer::of_response(&response)),
            // Some checks run only when the change is applied.
            Plan::Commit(Change::Request(change)) => {
                let mut copy = self.clone();
                copy.advance_to(cx.now);
                ops::apply(&mut copy, &change).map(|_| Answer::Accepted)
            }
            Plan::Ask(Inquiry::Region(question)) => {
                let Some(peer) = peer else {
                    return Ok(Answer::Accepted);
                };
                let answers = PlanAnswers {
                    region: Some(peer.answer_to(cx, &question)),
                    proxies: Vec::new(),
                };
                let mut answered = Context {
                    answers: &answers,
                    chosen: None,
                    entropy: &mut *cx.entropy,
                    ..*cx
                };
                self.preview(&mut answered, None)
            }
            Plan::Reply(_) | Plan::Commit(_) | Plan::Ask(_) => Ok(Answer::Accepted),
        }
    }

    /// False if the caller has signed with an access key that is missing or inactive in this state.
    pub fn knows_access_key(&self, caller: &Caller) -> bool {
        let Some(issued) = &caller.issued else {
            return true;
        };
        issued.access_key_id.as_ref().is_none_or(|id| {
            let user = self
                .accounts()
                .get(&caller.account)
                .and_then(|it| it.with_id(&issued.id));
            user.and_then(|it| it.access_keys()?.get(id))
                .is_some_and(|key| key.active)
        })
    }

    /// The keys that can decide a request's answer in this state. `None` if any key can, as for a list.
    pub fn keys_read_by(&self, caller: &Caller, request: &Request) -> Option<Vec<KeyRef>> {
        let operation = request.operation();
        if operation.permission() == Permission::NewKey || operation == Operation::GenerateRandom {
            return Some(Vec::new());
        }
        if identifiers(request).next().is_none() && request.ciphertext().is_none() {
            return None;
        }
        let named = identifiers(request).filter_map(|name| self.meant(caller, name));
        let in_ciphertext = request.ciphertext().and_then(key_needed);
        let in_ciphertext = in_ciphertext.and_then(|id| self.key_by_id(caller.account, id));
        Some(named.chain(in_ciphertext.map(|key| key.key)).collect())
    }

    /// The aliases that a request names, whether they exist or not.
    pub fn aliases_read_by(&self, caller: &Caller, request: &Request) -> Vec<AliasRef> {
        let alias = |identifier| {
            let (account, resource) = self.take_apart(caller, identifier).ok()?;
            let (account, name) = (account?, resource.parse().ok()?);
            Some(AliasRef { account, name })
        };
        identifiers(request).filter_map(alias).collect()
    }
}

fn identifiers(request: &Request) -> impl Iterator<Item = &str> {
    request.named_keys().chain(request.text_member("AliasName"))
}
