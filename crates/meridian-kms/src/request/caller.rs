//! Who is asking, and by what rules a region lets callers in.

use std::net::IpAddr;

use meridian_iam::Identity;
use serde::{Deserialize, Serialize};

use crate::arn::{AccountId, RegionName};
use crate::identity::Issued;

/// The identity behind one request, as the wire established it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// The account that owns what the caller creates and that bare key IDs are
    /// looked up in.
    pub account: AccountId,
    /// The principal's ARN.
    pub principal: String,
    /// The ID under which this request is logged and answered.
    pub request_id: String,
    /// What the SDKs of AWS call this request and each of its retries; only noted where calls are
    /// recorded.
    #[serde(skip)]
    pub invocation: Option<String>,
    /// What IAM or STS has made the caller's credential for, if it was made here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issued: Option<Box<Issued>>,
    /// Where the request comes from.
    #[serde(default, skip_serializing_if = "ClientInfo::is_empty")]
    pub client: ClientInfo,
}

impl Caller {
    /// The `invocation` of a read with which one of Meridian's own clients finds a key or waits for a
    /// state.
    pub const LOOKUP: &'static str = "lookup";

    pub fn is_lookup(&self) -> bool {
        self.invocation.as_deref() == Some(Caller::LOOKUP)
    }
}

/// What the connection and the headers of a request tell policies. It goes with the request to
/// other nodes and regions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientInfo {
    pub address: Option<IpAddr>,
    /// Identifies the client's connection, in the process that accepted it.
    #[serde(skip)]
    pub port: Option<u16>,
    /// The `grpc-timeout` of a stream, in that process too.
    #[serde(skip)]
    pub timeout_ms: Option<std::num::NonZeroU32>,
    pub user_agent: Option<Box<str>>,
    pub referer: Option<Box<str>>,
    /// Only of a call of IAM or STS, which another region may answer.
    pub signed_region: Option<RegionName>,
}

impl ClientInfo {
    /// True for the calls that the cluster makes itself.
    pub fn is_empty(&self) -> bool {
        *self == ClientInfo::default()
    }
}

/// How authorization is decided.
#[derive(Clone, Copy)]
pub enum Authority<'a> {
    /// Not at all: an operator does this.
    Operator,
    /// By key policies and grants. Every caller is an administrator of its account, whose
    /// identity policies allow everything.
    Open,
    /// By policies and grants. Who is not known has no identity policies.
    Enforced(Option<&'a Identity>),
}
