//! `PendingRecord`: collects the audit record of a request while it is served.

use std::io;
use std::sync::Arc;

use http::header::{AUTHORIZATION, USER_AGENT};
use http::request::Parts;
use meridian_kms::iam::{ASSUME_ROLE_WITH_WEB_IDENTITY, QueryRequest, WebIdentityUser};
use meridian_kms::{Caller, Operation, Request, Response, SYMMETRIC_DEFAULT};
use serde_json::Value;

use crate::audit::auditor::Auditor;
use crate::audit::cloud_trail::{self, AuditedCall};
use crate::audit::other_region::OtherRegion;
use crate::audit::{query_fields, user_identity};
use crate::auth::authentication::Authentication;
use crate::auth::sigv4::Credential;
use crate::backend::kms::Kms;
use crate::backend::machine_clock::machine_now_ms;
use crate::request::client::ClientAddress;

/// These operations only read, but their records include the response.
const ISSUE_CREDENTIALS: [&str; 3] = [
    "AssumeRole",
    ASSUME_ROLE_WITH_WEB_IDENTITY,
    "GetSessionToken",
];

/// The audit log of a port.
#[derive(Clone)]
pub(crate) struct AuditLog {
    pub(crate) auditor: Arc<dyn Auditor>,
    /// Knows the role of a session's access key.
    pub(crate) authentication: Authentication,
}

/// Holds only what the record may show, so never a secret.
pub(crate) struct PendingRecord {
    auditor: Arc<dyn Auditor>,
    request_id: String,
    address: String,
    user_agent: String,
    access_key_id: Option<String>,
    /// The role of the access key's session.
    role_arn: Option<String>,
    other_region: Option<OtherRegion>,
    /// The `eventSource`.
    pub(crate) source: &'static str,
    caller: Option<Caller>,
    web_identity: Option<WebIdentityUser>,
    now_ms: Option<i64>,
    /// The ARNs of the keys that the request is about.
    keys: Vec<String>,
    /// Whether AWS omits the IDs of this key's material from the record.
    hides_materials: bool,
    /// The ARN of the alias or the role that the request names.
    named: Option<String>,
    parameters: Value,
    elements: Value,
    materials: Vec<(&'static str, String)>,
    message: Option<String>,
}

impl AuditLog {
    /// Starts the record of a request that has just arrived.
    pub(crate) fn begin(&self, request_id: &str, head: &Parts) -> Box<PendingRecord> {
        let address = head.extensions.get::<ClientAddress>();
        let user_agent = head.headers.get(USER_AGENT).and_then(|it| it.to_str().ok());
        let credential = Credential::parse(head.headers.get(AUTHORIZATION)).ok();
        let access_key_id = credential.map(|it| it.access_key_id);
        let role_arn = access_key_id.and_then(|id| self.authentication.role_arn(id));
        Box::new(PendingRecord {
            auditor: self.auditor.clone(),
            request_id: request_id.to_owned(),
            address: address.map_or_else(String::new, |address| address.0.ip().to_string()),
            user_agent: user_agent.unwrap_or_default().to_owned(),
            access_key_id: access_key_id.map(str::to_owned),
            role_arn: role_arn.map(str::to_owned),
            other_region: None,
            source: cloud_trail::service(),
            caller: None,
            web_identity: None,
            now_ms: None,
            keys: Vec::new(),
            hides_materials: false,
            named: None,
            parameters: Value::Null,
            elements: Value::Null,
            materials: Vec::new(),
            message: None,
        })
    }
}

impl PendingRecord {
    /// Adds a request to KMS.
    pub(crate) fn set_request(
        &mut self,
        kms: &dyn Kms,
        region: &meridian_kms::RegionName,
        caller: &Caller,
        request: &Request,
    ) {
        self.now_ms = kms.now_ms();
        if let Some(state) = kms.state() {
            self.keys = state.keys_meant(caller, request);
            self.hides_materials = state.hides_materials(caller, request);
        }
        self.named = request.named_alias(caller, region);
        self.other_region = OtherRegion::of(request);
        self.caller = Some(caller.clone());
        self.parameters = parse_logged(&request.to_logged_json());
        // AWS logs it even if the request relies on the default.
        if request.operation() == Operation::Decrypt {
            let algorithm = request.text_member("EncryptionAlgorithm");
            self.parameters["encryptionAlgorithm"] = algorithm.unwrap_or(SYMMETRIC_DEFAULT).into();
        }
    }

    /// Adds a request about the cluster itself.
    pub(crate) fn set_administration(&mut self, caller: Option<&Caller>, parameters: Value) {
        self.source = cloud_trail::ADMINISTRATION;
        self.caller = caller.cloned();
        self.parameters = parameters;
    }

    /// Adds a request to IAM or STS.
    pub(crate) fn set_query(
        &mut self,
        caller: &Caller,
        now_ms: Option<i64>,
        request: &QueryRequest,
    ) {
        self.caller = Some(caller.clone());
        self.now_ms = now_ms;
        self.named = request.get("RoleArn").map(str::to_owned);
        self.web_identity = WebIdentityUser::of(request);
        self.parameters = query_fields::parameters(request);
    }

    /// Adds the response of IAM or STS, where AWS logs it.
    pub(crate) fn set_query_response(&mut self, action: &str, xml: &str) {
        let is_logged =
            !cloud_trail::is_read(self.source, action) || ISSUE_CREDENTIALS.contains(&action);
        if is_logged && !xml.is_empty() {
            self.elements = query_fields::elements("", xml);
        }
    }

    /// Adds the response of KMS.
    pub(crate) fn set_response(&mut self, response: &Response) {
        for key in response.named_keys() {
            if !self.keys.contains(&key) {
                self.keys.push(key);
            }
        }
        if !self.hides_materials {
            self.materials = response.materials_used();
        }
        if response.operation().is_write() {
            self.elements = parse_logged(&response.to_logged_json());
            // AWS logs the key even if the response is empty.
            if let (Value::Null, Some(key)) = (&self.elements, self.keys.first()) {
                self.elements = serde_json::json!({ "keyId": key });
            }
        }
    }

    pub(crate) fn set_error(&mut self, message: Option<&str>) {
        self.message = message.map(str::to_owned);
    }

    /// Writes the record. `outcome` is `ok` or the error code.
    pub(crate) fn write(self, region: &str, operation: &str, outcome: &str) -> io::Result<()> {
        let keys = self.keys.iter();
        let record = AuditedCall {
            request_id: &self.request_id,
            at_ms: self.now_ms.unwrap_or_else(machine_now_ms),
            source: self.source,
            operation,
            region,
            address: &self.address,
            user_agent: &self.user_agent,
            caller: self.caller.as_ref(),
            access_key_id: self.access_key_id.as_deref(),
            role_arn: self.role_arn.as_deref(),
            parameters: self.parameters,
            elements: self.elements,
            materials: &self.materials,
            resources: keys.chain(&self.named).map(String::as_str).collect(),
            error: (outcome != "ok").then_some((outcome, self.message.as_deref())),
        };
        let mut record = record.record();
        if operation == ASSUME_ROLE_WITH_WEB_IDENTITY {
            // With any other outcome, the token may be forged.
            let user = self
                .web_identity
                .filter(|_| matches!(outcome, "ok" | "AccessDenied"));
            record["userIdentity"] = user_identity::web_identity(user);
        }
        let mut written = self.auditor.write(region, &record);
        if let (Some(other), "ok") = (&self.other_region, outcome) {
            let second = other.record(&record);
            written = written.and(self.auditor.write(other.region().as_str(), &second));
        }
        written
    }
}

/// Parses JSON that this process wrote. An empty object becomes null.
fn parse_logged(json: &str) -> Value {
    match serde_json::from_str(json) {
        Ok(Value::Object(members)) if members.is_empty() => Value::Null,
        Ok(value) => value,
        Err(_) => Value::Null,
    }
}
