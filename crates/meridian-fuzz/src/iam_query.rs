//! A call of IAM or STS: any form ends in an answer or a refusal. What it makes of an account is
//! agreed on at once, and comes back from the log as it went in.

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::SeededEntropy;
use meridian_iam::Directory;
use meridian_kms::iam::{QueryContext, QueryPlan, QueryRequest};
use meridian_kms::identity::Known;
use meridian_kms::{Authority, CommitResult};

use crate::fixture::{START, TestRegion};

/// Calls, one on each line.
pub(crate) fn run(bytes: &[u8]) -> Option<()> {
    let text = std::str::from_utf8(bytes).ok()?;
    let mut us = TestRegion::new("us-east-1");
    let directory = Directory::new();
    let mut answered = None;
    for line in text.lines().take(8) {
        let form = form_urlencoded::parse(line.as_bytes());
        let request: QueryRequest = form.into_owned().collect();
        let known = Known {
            accounts: us.region.accounts(),
            directory: &directory,
            seeded: &BTreeMap::new(),
            clusters: &BTreeSet::new(),
        };
        let planned = us.region.plan_query(&mut QueryContext {
            caller: &us.caller,
            authority: Authority::Open,
            known,
            heard: known,
            issuer_keys: None,
            request: &request,
            vault: &us.vault,
            entropy: &mut SeededEntropy::new(1),
            now: START,
            ahead_of_clients_ms: 0,
            others: &[],
        });
        match planned {
            Ok(QueryPlan::Reply(_)) => answered = Some(()),
            Ok(QueryPlan::Commit(change, _)) => {
                assert!(matches!(us.apply(change), CommitResult::Done));
                answered = Some(());
            }
            Err(refused) => assert!((400..500).contains(&refused.status), "{refused}"),
        }
    }
    answered
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_has_a_life_of_a_role_and_of_a_user() {
        let policy = "%7B%22Version%22%3A%222012-10-17%22%2C%22Statement%22%3A%7B%22Effect%22%3A%22Allow%22%2C%22Action%22%3A%22kms%3A*%22%2C%22Resource%22%3A%22*%22%7D%7D";
        let trust = "%7B%22Statement%22%3A%7B%22Effect%22%3A%22Allow%22%2C%22Action%22%3A%22sts%3AAssumeRole%22%2C%22Principal%22%3A%7B%22AWS%22%3A%22*%22%7D%7D%7D";
        let role = format!(
            "Action=CreateRole&RoleName=r&AssumeRolePolicyDocument={trust}&Tags.member.1.Key=a&Tags.member.1.Value=b
Action=PutRolePolicy&RoleName=r&PolicyName=p&PolicyDocument={policy}
Action=AssumeRole&RoleArn=arn%3Aaws%3Aiam%3A%3A111122223333%3Arole%2Fr&RoleSessionName=it&Policy={policy}
Action=GetRole&RoleName=r
Action=DeleteRolePolicy&RoleName=r&PolicyName=p
Action=DeleteRole&RoleName=r"
        );
        let user = format!(
            "Action=CreateUser&UserName=u&Path=/a/
Action=CreatePolicy&PolicyName=p&PolicyDocument={policy}
Action=AttachUserPolicy&UserName=u&PolicyArn=arn%3Aaws%3Aiam%3A%3A111122223333%3Apolicy%2Fp
Action=CreateAccessKey&UserName=u
Action=ListAccessKeys&UserName=u
Action=GetSessionToken&DurationSeconds=900"
        );
        crate::corpus::holds(
            "iam_query",
            &[("role", role.into_bytes()), ("user", user.into_bytes())],
        );
    }
}
