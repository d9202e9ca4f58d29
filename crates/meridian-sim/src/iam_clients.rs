//! Clients that create and list IAM users, and check what they are told.
//!
//! They send their requests in small bursts, so that writes conflict. No user is ever deleted, so a
//! user that one response has shown must be in every later one.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use meridian_chaos::Effect;
use meridian_judge::guarantees::IAM_CONSISTENCY;
use meridian_kms::iam::{IAM_VERSION, QueryRequest};
use meridian_serving::IamResult;

use crate::dice::Dice;
use crate::event::Event;
use crate::group::NODES;
use crate::planning::caller;
use crate::work::Purpose;
use crate::world::World;

/// As in a real cluster, the first region serves IAM.
const IAM_REGION: usize = 0;

/// One in so many KMS operations is accompanied by a burst.
const BURST_EVERY: u64 = 64;

/// No burst begins after so many users, so that ListUsers needs only one page of 100.
const USERS_MAX: usize = 90;

/// What the clients have sent and learned. A user is a number.
#[derive(Default)]
pub(crate) struct IamClients {
    /// How many requests to create each user were sent.
    sent: BTreeMap<usize, u32>,
    /// The users whose creation has succeeded.
    created: BTreeSet<usize>,
    /// The users that a response has shown to exist, in that order.
    known: Vec<usize>,
}

/// One request.
#[derive(Clone, Copy)]
pub struct IamCall {
    id: u64,
    node: usize,
    /// The user that CreateUser names; `None` for ListUsers.
    creates: Option<usize>,
    /// How many users were known when it was sent.
    known_before: usize,
}

impl IamCall {
    fn request(&self) -> QueryRequest {
        let action = self.creates.map_or("ListUsers", |_| "CreateUser");
        let parameters = [("Action", action.into()), ("Version", IAM_VERSION.into())];
        let user = self.creates.map(|user| ("UserName", user_name(user)));
        let parameters = parameters.into_iter().chain(user);
        parameters
            .map(|(name, value)| (name.to_owned(), value))
            .collect()
    }
}

impl World {
    /// Now and then, sends a few requests at once.
    pub(crate) fn draw_iam_burst(&mut self, dice: &mut Dice) {
        let first = self.iam.sent.len();
        if !dice.one_in(BURST_EVERY) || first >= USERS_MAX {
            return;
        }
        self.send_iam(Some(first), dice.index(NODES));
        for _ in 0..dice.between(1, 2) {
            let creates = *dice.pick(&[None, Some(first), Some(self.iam.sent.len())]);
            self.send_iam(creates, dice.index(NODES));
        }
    }

    fn send_iam(&mut self, creates: Option<usize>, node: usize) {
        if let Some(user) = creates {
            *self.iam.sent.entry(user).or_default() += 1;
        }
        let call = IamCall {
            id: self.new_id(),
            node,
            creates,
            known_before: self.iam.known.len(),
        };
        self.log
            .note(self.now_ms, "invoke IAM", &[call.id, node as u64], || {
                let request = call.request();
                format!(
                    "request {} at {} node {}: {} {}",
                    call.id,
                    self.names[IAM_REGION],
                    node + 1,
                    request.action(),
                    request.get("UserName").unwrap_or_default()
                )
            });
        let ms = self.hop_ms();
        self.after(ms, Event::IamArrives(Box::new(call)));
    }

    /// A request reaches its node.
    pub(crate) fn iam_arrives(&mut self, call: IamCall) {
        let request = Rc::new(call.request());
        self.begin_iam((IAM_REGION, call.node), Purpose::IamClient(call), request);
    }

    /// A client gets its response. After a write, it reads at any node.
    pub(crate) fn iam_answered(&mut self, call: IamCall, result: IamResult) {
        let status = result.as_ref().map_or_else(|error| error.status, |_| 200);
        let numbers = [call.id, status.into()];
        self.log.note(self.now_ms, "IAM answers", &numbers, || {
            let code = result.as_ref().map_or_else(|it| it.code.as_str(), |_| "ok");
            format!("request {}: {code}", call.id)
        });
        // A server error says nothing about the outcome.
        if status >= 500 {
            return;
        }
        let violation = self.iam.learn(call, &result).err();
        self.iam_checked(violation);
        if call.creates.is_some() && !self.healed {
            let node = self.dice.index(NODES);
            self.send_iam(None, node);
        }
    }

    /// After the last fault, every region must have every user that a client knows.
    pub(crate) fn check_iam_has_converged(&mut self) {
        if self.iam.known.is_empty() {
            return;
        }
        let id = caller(None).account;
        let violation = self.groups.iter().find_map(|group| {
            let account = group.agreed().accounts().get(&id);
            let mut names = self.iam.known.iter().map(|user| user_name(*user));
            let missing =
                names.find(|name| account.is_none_or(|it| !it.users.contains_key(name)))?;
            Some(format!("{} has no IAM user {missing}", group.name))
        });
        self.iam_checked(violation);
    }

    fn iam_checked(&mut self, violation: Option<String>) {
        // If IAM's region was restored from a backup, it has lost acknowledged writes.
        let home = Some(self.names[IAM_REGION].as_str());
        let was_restored = self.timeline.iter().any(|(begins_ms, fault)| {
            matches!(fault.effect, Effect::PutBack(_))
                && fault.region() == home
                && *begins_ms <= self.now_ms
        });
        if !was_restored {
            self.checked(IAM_CONSISTENCY, violation);
        }
    }
}

impl IamClients {
    /// Takes in a definite response.
    ///
    /// # Errors
    /// What is wrong with it.
    fn learn(&mut self, call: IamCall, result: &IamResult) -> Result<(), String> {
        let known_before = &self.known[..call.known_before];
        let shown = match (call.creates, result) {
            (Some(user), Ok(_)) => {
                if !self.created.insert(user) || known_before.contains(&user) {
                    return Err(format!("IAM user {} was created twice", user_name(user)));
                }
                vec![user]
            }
            (Some(user), Err(error)) if error.code == "EntityAlreadyExists" => {
                if self.sent[&user] == 1 {
                    let name = user_name(user);
                    return Err(format!("the only request to create {name} ran twice"));
                }
                vec![user]
            }
            (None, Ok(xml)) => {
                let is_listed = |user: &usize| xml.contains(&format!(">{}<", user_name(*user)));
                let listed: Vec<usize> = self.sent.keys().copied().filter(is_listed).collect();
                if let Some(missing) = known_before.iter().find(|it| !listed.contains(it)) {
                    let name = user_name(*missing);
                    return Err(format!("ListUsers misses {name}, which existed before"));
                }
                listed
            }
            (_, Err(error)) => return Err(format!("a valid IAM request failed with {error}")),
        };
        for user in shown {
            if !self.known.contains(&user) {
                self.known.push(user);
            }
        }
        Ok(())
    }
}

fn user_name(user: usize) -> String {
    format!("user-{user}")
}

#[cfg(test)]
mod tests {
    use meridian_kms::iam::IamError;

    use super::*;

    /// Clients that have sent so many requests to create user 1.
    fn clients(requests: u32) -> IamClients {
        IamClients {
            sent: BTreeMap::from([(1, requests), (10, 1)]),
            ..IamClients::default()
        }
    }

    fn call(creates: Option<usize>, known_before: usize) -> IamCall {
        IamCall {
            id: 1,
            node: 0,
            creates,
            known_before,
        }
    }

    #[test]
    fn a_list_may_miss_only_users_that_were_created_after_it_was_sent() {
        let mut clients = clients(1);
        clients.learn(call(Some(1), 0), &Ok(String::new())).unwrap();
        let list = Ok("<UserName>user-10</UserName>".to_owned());
        assert_eq!(clients.learn(call(None, 0), &list), Ok(()));
        assert_eq!(clients.known, [1, 10]);
        let missed = clients.learn(call(None, 1), &list).unwrap_err();
        assert_eq!(missed, "ListUsers misses user-1, which existed before");
    }

    #[test]
    fn a_user_already_exists_only_if_another_request_has_created_it() {
        let exists = Err(IamError::new(409, "EntityAlreadyExists", ""));
        assert!(clients(1).learn(call(Some(1), 0), &exists).is_err());
        assert!(clients(2).learn(call(Some(1), 0), &exists).is_ok());
    }
}
