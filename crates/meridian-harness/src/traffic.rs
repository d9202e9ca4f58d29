//! What arrived at the endpoints of a run and is not in its history: requests for other services,
//! requests that reached no region, and the names that requests gave their keys.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_kms::{AccountId, KmsArn, Operation, RegionName};
use meridian_node::{RequestListener, RequestRecord};

use crate::role::RoleUsage;
use crate::service::request_recorder::RequestRecorder;

/// Distinct services and rejections that are counted. Clients choose their names.
const KINDS_MAX: usize = 16;
/// The start of a user agent, and the variable that loads the plugin for that SDK.
const PLUGIN_VARIABLES: [(&str, &str); 2] =
    [("Boto3/", "PYTHONPATH"), ("aws-sdk-js/3", "NODE_OPTIONS")];
const KEY_REQUESTS_MAX: usize = 50_000;

#[derive(Default)]
pub(crate) struct Traffic {
    /// The number of requests for each other service.
    pub other_services: BTreeMap<String, usize>,
    /// The number of requests for each operation of STS and IAM.
    pub identity_requests: BTreeMap<String, usize>,
    pub rejections: BTreeMap<Rejection, usize>,
    pub role_usage: RoleUsage,
    pub has_listed_aliases: bool,
    pub has_listed_keys: bool,
    pub key_requests: Vec<KeyRequest>,
    /// The variable through which the SDK of a request would have loaded a plugin.
    pub plugin_variable: Option<&'static str>,
}

/// Why a request reached no region.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rejection {
    UnknownRegion(String),
    Other { code: String, reason: String },
}

/// One key of one request.
pub(crate) struct KeyRequest {
    pub request_id: String,
    pub operation: Operation,
    pub algorithm: Option<String>,
    pub has_failed: bool,
    pub caller: AccountId,
    pub sent_to: RegionName,
    /// A key ID or an alias name.
    pub name: String,
    /// The account and the region in the key's ARN, if the request has one.
    pub arn: Option<(AccountId, RegionName)>,
}

impl KeyRequest {
    fn of(
        record: &RequestRecord,
        (key, algorithm): &(String, Option<String>),
    ) -> Option<KeyRequest> {
        let (name, arn) = match KmsArn::parse(key) {
            Ok(arn) => {
                let name = arn.resource.strip_prefix("key/").unwrap_or(arn.resource);
                (name, Some((arn.account?, arn.region.parse().ok()?)))
            }
            Err(_) => (key.as_str(), None),
        };
        Some(KeyRequest {
            request_id: record.id.clone(),
            operation: Operation::from_name(&record.operation)?,
            algorithm: algorithm.clone(),
            has_failed: record.has_failed(),
            caller: record.caller.as_ref()?.split(':').nth(4)?.parse().ok()?,
            sent_to: record.region.as_ref()?.parse().ok()?,
            name: name.to_owned(),
            arn,
        })
    }

    pub fn account(&self) -> AccountId {
        self.arn.as_ref().map_or(self.caller, |it| it.0)
    }

    pub fn region(&self) -> &RegionName {
        self.arn.as_ref().map_or(&self.sent_to, |it| &it.1)
    }
}

pub(crate) struct TrafficRecorder {
    /// Whether `key_requests` also gets the requests that succeeded.
    keeps_all_key_requests: bool,
    service: Option<Arc<RequestRecorder>>,
    traffic: Mutex<Traffic>,
}

impl TrafficRecorder {
    pub fn new(
        keeps_all_key_requests: bool,
        service: Option<Arc<RequestRecorder>>,
    ) -> TrafficRecorder {
        TrafficRecorder {
            keeps_all_key_requests,
            service,
            traffic: Mutex::default(),
        }
    }

    pub fn take(&self) -> Traffic {
        std::mem::take(&mut self.traffic())
    }

    fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl RequestListener for TrafficRecorder {
    fn finished(&self, request: &RequestRecord) {
        // Only Meridian's own clients name themselves.
        if request.client.is_some() {
            return;
        }
        if let Some(service) = &self.service {
            service.add(request.clone().into(), 0);
        }
        let caller = request.caller.as_deref();
        self.traffic().role_usage.add(caller, &request.operation);
        self.traffic().has_listed_aliases |= request.operation == "ListAliases";
        self.traffic().has_listed_keys |= request.operation == "ListKeys";
        let agent = request.user_agent.as_deref().unwrap_or_default();
        if let Some((_, variable)) = PLUGIN_VARIABLES.iter().find(|it| agent.starts_with(it.0)) {
            self.traffic().plugin_variable = Some(variable);
        }
        if let (None, Some(reason)) = (&request.caller, &request.reason) {
            let rejection = match request.has_unknown_region() {
                true => Rejection::UnknownRegion(request.region.clone().unwrap_or_default()),
                false => Rejection::Other {
                    code: request.result.clone(),
                    reason: reason.text.clone(),
                },
            };
            count(&mut self.traffic().rejections, rejection);
        } else if Operation::from_name(&request.operation).is_none() {
            count(
                &mut self.traffic().identity_requests,
                request.operation.clone(),
            );
        } else if self.keeps_all_key_requests || request.has_failed() {
            let kept = &mut self.traffic().key_requests;
            if kept.len() < KEY_REQUESTS_MAX {
                kept.extend(
                    request
                        .keys
                        .iter()
                        .filter_map(|it| KeyRequest::of(request, it)),
                );
            }
        }
    }

    fn other_service(&self, service: Option<&str>) {
        let service = service.unwrap_or("unsigned").chars().take(64).collect();
        count(&mut self.traffic().other_services, service);
    }
}

fn count<K: Ord>(counts: &mut BTreeMap<K, usize>, key: K) {
    if counts.len() < KINDS_MAX || counts.contains_key(&key) {
        *counts.entry(key).or_default() += 1;
    }
}
