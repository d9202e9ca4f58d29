//! Converts the parameters and the XML response of IAM and STS into the JSON of an audit record.

use std::collections::BTreeMap;

use meridian_kms::iam::{QueryRequest, WEB_IDENTITY_TOKEN, lower_first};
use meridian_proto::in_words;
use quick_xml::Reader;
use quick_xml::escape::unescape;
use quick_xml::events::Event;
use serde_json::{Map, Value, json};

/// The request parameters. `Tags.member.1.Key` becomes `tags[0].key`.
pub(crate) fn parameters(request: &QueryRequest) -> Value {
    let mut members = Map::new();
    let mut items: BTreeMap<(&str, u32), Value> = BTreeMap::new();
    for (name, text) in request.parameters() {
        let parts: Vec<&str> = name.splitn(5, '.').collect();
        let number = parts.get(2).and_then(|it| it.parse().ok()).unwrap_or(0);
        match parts[..] {
            ["Action" | "Version" | WEB_IDENTITY_TOKEN] => {}
            // Unsupported operations may carry a password.
            [name] if name.ends_with("Password") => {}
            [name] => {
                members.insert(lower_first(name), value(name, text));
            }
            [list, "member", _] => {
                items.insert((list, number), text.into());
            }
            [list, "member", _, member] => {
                let item = items.entry((list, number)).or_insert_with(|| json!({}));
                if let Value::Object(item) = item {
                    item.insert(lower_first(member), text.into());
                }
            }
            _ => {}
        }
    }
    for ((list, _), item) in items {
        let list = members.entry(lower_first(list));
        if let Value::Array(list) = list.or_insert_with(|| json!([])) {
            list.push(item);
        }
    }
    match members.is_empty() {
        true => Value::Null,
        false => members.into(),
    }
}

/// The content of a response element, without the secret access key.
pub(crate) fn elements(name: &str, xml: &str) -> Value {
    let mut reader = Reader::from_str(xml);
    let (mut members, mut items) = (Map::new(), Vec::new());
    while let Ok(Event::Start(element)) = reader.read_event() {
        let Ok(inside) = reader.read_text(element.name()) else {
            break;
        };
        match element.name().as_ref() {
            "SecretAccessKey" => {}
            "member" => items.push(elements("", &inside)),
            name => {
                members.insert(lower_first(name), elements(name, &inside));
            }
        }
    }
    match members.is_empty() {
        false => members.into(),
        true if !items.is_empty() || xml.is_empty() => items.into(),
        true => value(name, &unescape(xml).unwrap_or_default()),
    }
}

/// Converts a text to the type of the member with this name.
fn value(name: &str, text: &str) -> Value {
    let typed = match name {
        "CreateDate" | "UpdateDate" | "Expiration" => in_words(text).map(Value::from),
        "AttachmentCount"
        | "MaxItems"
        | "OnlyAttached"
        | "PermissionsBoundaryUsageCount"
        | "DurationSeconds"
        | "MaxSessionDuration"
        | "IsAttachable"
        | "IsDefaultVersion"
        | "SetAsDefault" => text.parse().ok(),
        _ => None,
    };
    typed.unwrap_or_else(|| text.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_members_and_lists_and_no_password() {
        let sent = [
            ("Action", "CreateRole"),
            ("RoleName", "r"),
            ("MaxSessionDuration", "3600"),
            ("OldPassword", "hidden"),
            ("Tags.member.10.Key", "last"),
            ("Tags.member.2.Value", "2"),
            ("Tags.member.2.Key", "first"),
            ("TagKeys.member.1", "a"),
            ("TagKeys.member.1.b", "c"),
            ("TagKeys", "a list already"),
            ("", "nameless"),
            ("é.member", "no list"),
        ];
        let request = sent.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let shown = json!({
            "": "nameless",
            "roleName": "r",
            "maxSessionDuration": 3600,
            "tags": [{ "key": "first", "value": "2" }, { "key": "last" }],
            "tagKeys": "a list already",
        });
        assert_eq!(parameters(&request.into_iter().collect()), shown);
    }

    #[test]
    fn an_answer_is_shown_without_its_secret() {
        let xml = "<AccessKey><UserName>a&amp;b</UserName><SecretAccessKey>s</SecretAccessKey>\
                   <CreateDate>2026-01-31T23:59:59Z</CreateDate></AccessKey>\
                   <Roles><member><RoleName>1</RoleName><Tags></Tags></member></Roles>";
        let shown = json!({
            "accessKey": { "userName": "a&b", "createDate": "Jan 31, 2026, 11:59:59 PM" },
            "roles": [{ "roleName": "1", "tags": [] }],
        });
        assert_eq!(elements("", xml), shown);
    }
}
