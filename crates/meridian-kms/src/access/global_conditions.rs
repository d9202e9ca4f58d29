//! The condition keys of `aws:`, which all services have (IAM User Guide, "AWS global condition
//! context keys"). Those that follow from the principal's ARN alone are in `meridian-iam`.

use std::borrow::Cow;

use meridian_iam::signature::date;

use crate::identity::Known;
use crate::request::{Authority, Caller};
use crate::time::Timestamp;

pub(crate) type Values<'r> = Vec<Cow<'r, str>>;

/// What calls of all services have. Nothing is computed until a policy asks for it.
#[derive(Clone, Copy)]
pub(crate) struct GlobalConditions<'r> {
    pub(crate) authority: Authority<'r>,
    pub(crate) caller: &'r Caller,
    pub(crate) known: Option<Known<'r>>,
    pub(crate) now: Timestamp,
    /// The account that owns the resource.
    pub(crate) owner: &'r str,
}

impl<'r> GlobalConditions<'r> {
    /// The values of a condition key for a call that brings these tags.
    pub(crate) fn values(
        self,
        tags: impl Iterator<Item = (&'r str, &'r str)>,
        key: &str,
    ) -> Values<'r> {
        let issued = self.caller.issued.as_deref();
        if let Some(values) = issued.and_then(|it| it.web_identity.get(key)) {
            return values.iter().map(Cow::from).collect();
        }
        match (key, self.authority) {
            ("aws:tagkeys", _) => tags.map(|(key, _)| key.into()).collect(),
            _ if key.starts_with("aws:requesttag/") => named(tags, "aws:RequestTag/", key),
            (_, Authority::Enforced(Some(identity))) if key.starts_with("aws:principaltag/") => {
                named(&identity.tags, "aws:PrincipalTag/", key)
            }
            _ => self.value(key).into_iter().collect(),
        }
    }

    fn value(self, key: &str) -> Option<Cow<'r, str>> {
        let (client, issued) = (&self.caller.client, self.caller.issued.as_deref());
        let membership = |account: &str| self.known?.directory.membership(account);
        let own = || membership(&self.caller.account.to_string());
        Some(match key {
            // Nobody reaches AWS in another way.
            "aws:securetransport" => "true".into(),
            "aws:viaawsservice" => "false".into(),
            "aws:currenttime" => date(self.now.0).into(),
            "aws:epochtime" => (self.now.0 / 1000).to_string().into(),
            "aws:userid" => self.caller.user_id(self.known),
            "aws:sourceidentity" => issued?.source_identity.as_deref()?.into(),
            "aws:tokenissuetime" => date(self.token_issue_time()?.0).into(),
            "aws:multifactorauthpresent" => self.token_issue_time().map(|_| "false")?.into(),
            "aws:sourceip" => client.address?.to_canonical().to_string().into(),
            "aws:useragent" => client.user_agent.as_deref()?.into(),
            "aws:referer" => client.referer.as_deref()?.into(),
            "aws:principalorgid" => own()?.id().into(),
            "aws:principalorgpaths" => own()?.path().into(),
            "aws:resourceorgid" => membership(self.owner)?.id().into(),
            "aws:resourceorgpaths" => membership(self.owner)?.path().into(),
            _ => return None,
        })
    }

    /// Nothing for a long-term access key. The sessions of a seed have always existed.
    fn token_issue_time(self) -> Option<Timestamp> {
        let noted = self.caller.issued.as_deref().and_then(|it| it.issued_at);
        let is_session = || self.caller.principal.contains(":assumed-role/");
        noted.or_else(|| is_session().then(Timestamp::default))
    }

    /// Whether a key without a value is missing in the call. A caller who is not authenticated
    /// stands for anybody, so nobody knows its tags or its VPC, nor its organization unless the
    /// seed has organizations.
    pub(crate) fn is_known(self, key: &str) -> bool {
        let starts_with_one = |all: &[&str]| all.iter().any(|begin| key.starts_with(begin));
        let has_organizations = || {
            self.known
                .is_some_and(|it| it.directory.has_organizations())
        };
        matches!(self.authority, Authority::Enforced(_))
            || !key.starts_with("aws:")
            || starts_with_one(&["aws:resourcetag/", "aws:requesttag/", "aws:tagkeys"])
            || (starts_with_one(&["aws:principalorg", "aws:resourceorg"]) && has_organizations())
    }
}

/// The values of what has the name that `key` ends with, whatever the case of
/// its letters; `begin` is the rest of that condition key.
pub(crate) fn named<'r, N: AsRef<str> + 'r, V: Into<Cow<'r, str>>>(
    all: impl IntoIterator<Item = (N, V)>,
    begin: &str,
    key: &str,
) -> Values<'r> {
    let is_meant = |name: &str| match name.is_ascii() {
        true => key
            .get(begin.len()..)
            .is_some_and(|it| it.eq_ignore_ascii_case(name)),
        // What a letter's lower case is may depend on those before it.
        false => [begin, name].concat().to_lowercase() == key,
    };
    let found = all.into_iter().filter(|(name, _)| is_meant(name.as_ref()));
    found.map(|(_, value)| value.into()).collect()
}
