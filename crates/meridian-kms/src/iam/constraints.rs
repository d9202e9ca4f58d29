//! What AWS's models of IAM and STS demand of the parameters of the served operations.

use super::{IamError, QueryRequest, lower_first};

/// Items of a list of tags or tag keys.
const TAGS_MAX: usize = 50;

/// A regular expression of the model, and the characters that it allows.
type Pattern = (&'static str, fn(char) -> bool);

const ANY: Pattern = (".*", |_| true);
const NAME: Pattern = (r"[\w+=,.@-]*", is_of_name);
const EXTERNAL_ID: Pattern = (r"[\w+=,.@:\/-]*", |it| is_of_name(it) || ":/".contains(it));
const DOCUMENT: Pattern = (r"[\u0009\u000A\u000D\u0020-\u00FF]+", |it| {
    matches!(it, '\t' | '\n' | '\r' | ' '..='\u{ff}')
});
const DESCRIPTION: Pattern = (
    r"[\u0009\u000A\u000D\u0020-\u007E\u00A1-\u00FF]*",
    |it| matches!(it, '\t' | '\n' | '\r' | ' '..='~' | '\u{a1}'..='\u{ff}'),
);
const TAG_KEY: Pattern = (r"[\p{L}\p{Z}\p{N}_.:/=+\-@]+", is_of_tag);
const TAG_VALUE: Pattern = (r"[\p{L}\p{Z}\p{N}_.:/=+\-@]*", is_of_tag);

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "+=,.@_-".contains(letter)
}

fn is_of_tag(letter: char) -> bool {
    let is_space = letter.is_whitespace() && !letter.is_control();
    letter.is_alphanumeric() || is_space || "_.:/=+-@".contains(letter)
}

/// Refuses a call with a parameter that breaks a constraint. Names, paths and numbers are checked
/// where they are read, because AWS has other texts for them.
pub(super) fn check(request: &QueryRequest) -> Result<(), IamError> {
    let action = request.action();
    let mut broken = Vec::new();
    for (parameter, value) in request.parameters() {
        if let Some(constraint) = broken_constraint(action, parameter, value) {
            // `Tags.member.1.Key` is `tags.1.member.key` in AWS's texts.
            let mut parts: Vec<String> = parameter.split('.').map(lower_first).collect();
            if parts.len() > 2 {
                parts.swap(1, 2);
            }
            broken.push((parts.join("."), constraint));
        }
    }
    for (list, member) in [("Tags", ".Key"), ("TagKeys", ""), ("TransitiveTagKeys", "")] {
        if request.list(list, member).count() > TAGS_MAX {
            broken.push((lower_first(list), at_most(TAGS_MAX)));
        }
    }
    let texts = broken.iter().map(|(member, constraint)| {
        format!("Value at '{member}' failed to satisfy constraint: Member must {constraint}")
    });
    let texts: Vec<String> = texts.collect();
    match meridian_proto::validation_message(&texts) {
        Some(message) => Err(IamError::validation(message)),
        None => Ok(()),
    }
}

fn broken_constraint(action: &str, parameter: &str, value: &str) -> Option<String> {
    let one_of = |values: &[&str]| {
        let constraint = format!("satisfy enum value set: [{}]", values.join(", "));
        (!values.contains(&value)).then_some(constraint)
    };
    let parts: Vec<&str> = parameter.splitn(5, '.').collect();
    let (least, most, (pattern, allows)) = match parts[..] {
        ["AssumeRolePolicyDocument" | "PolicyDocument"] => (1, 131_072, DOCUMENT),
        ["Policy"] => (1, usize::MAX, DOCUMENT),
        ["Description"] if action == "CreatePolicy" => (0, 1000, ANY),
        ["Description"] => (0, 1000, DESCRIPTION),
        ["AWSServiceName"] => (1, 128, NAME),
        ["CustomSuffix"] => (1, 64, NAME),
        ["RoleSessionName" | "SourceIdentity"] => (2, 64, NAME),
        ["ExternalId"] => (2, 1224, EXTERNAL_ID),
        ["PolicyArn" | "PermissionsBoundary" | "RoleArn" | "OpenIDConnectProviderArn"] => {
            (20, 2048, ANY)
        }
        ["Url" | "ClientID"] | ["ClientIDList", "member", _] => (1, 255, ANY),
        ["ThumbprintList", "member", _] => (40, 40, ANY),
        ["WebIdentityToken"] => (4, 20_000, ANY),
        ["PathPrefix"] => (1, 512, ANY),
        ["Tags", "member", _, "Key"] => (1, 128, TAG_KEY),
        ["Tags", "member", _, "Value"] => (0, 256, TAG_VALUE),
        ["TagKeys" | "TransitiveTagKeys", "member", _] => (1, 128, TAG_KEY),
        ["Scope"] => return one_of(&["All", "AWS", "Local"]),
        ["Status"] => return one_of(&["Active", "Inactive", "Expired"]),
        ["AssignmentStatus"] => return one_of(&["Assigned", "Unassigned", "Any"]),
        ["PolicyUsageFilter"] => return one_of(&["PermissionsPolicy", "PermissionsBoundary"]),
        ["EntityFilter"] => {
            return one_of(&[
                "User",
                "Role",
                "Group",
                "LocalManagedPolicy",
                "AWSManagedPolicy",
            ]);
        }
        _ => return None,
    };
    match value.chars().count() {
        length if length < least => Some(format!("have length greater than or equal to {least}")),
        length if length > most => Some(at_most(most)),
        _ if value.chars().all(allows) => None,
        _ => Some(format!("satisfy regular expression pattern: {pattern}")),
    }
}

fn at_most(length: usize) -> String {
    format!("have length less than or equal to {length}")
}
