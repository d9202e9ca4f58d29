//! The members of an answer of IAM or STS.

use std::fmt::Display;

/// XML as far as it is written.
#[derive(Default)]
pub(super) struct Xml(String);

impl Xml {
    pub(super) fn into_text(self) -> String {
        self.0
    }

    /// A member with a text.
    pub(super) fn text(&mut self, name: &str, value: impl Display) {
        self.within(name, |inside| {
            inside.0.push_str(&meridian_escape::xml(&value.to_string()));
        });
    }

    /// A member with members.
    pub(super) fn within(&mut self, name: &str, write: impl FnOnce(&mut Xml)) {
        self.0.push_str(&format!("<{name}>"));
        write(self);
        self.0.push_str(&format!("</{name}>"));
    }

    pub(super) fn list<T>(
        &mut self,
        name: &str,
        items: impl IntoIterator<Item = T>,
        write: impl Fn(&mut Xml, T),
    ) {
        self.within(name, |list| {
            for item in items {
                list.within("member", |member| write(member, item));
            }
        });
    }

    /// A list of texts.
    pub(super) fn texts(&mut self, name: &str, items: &[String]) {
        self.within(name, |list| {
            items.iter().for_each(|it| list.text("member", it))
        });
    }

    /// Tags by their keys.
    pub(super) fn tags<'t>(&mut self, tags: impl IntoIterator<Item = (&'t String, &'t String)>) {
        self.list("Tags", tags, |member, (key, value)| {
            member.text("Key", key);
            member.text("Value", value);
        });
    }
}
