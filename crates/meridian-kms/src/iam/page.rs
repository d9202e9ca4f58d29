//! Pagination of IAM's lists: `MaxItems` and `Marker` in, `IsTruncated` and `Marker` out.

use super::xml::Xml;
use super::{IamError, QueryRequest};
use crate::page;

const ITEMS_DEFAULT: u32 = 100;
const ITEMS_MAX: u32 = 1000;

/// Whether an operation of IAM takes a `Marker`.
pub fn is_paginated(operation: &str) -> bool {
    match operation {
        "GetGroup" => true,
        "ListOpenIDConnectProviders" => false,
        _ => operation.starts_with("List"),
    }
}

/// The part of a list that a call asks for.
pub(super) struct Page<T> {
    items: Vec<T>,
    next_marker: Option<String>,
}

impl<T> Page<T> {
    /// Each item comes with a unique name, by which the list is sorted without regard to case. A
    /// marker holds such a name, so it stays valid while the list changes.
    pub(super) fn of<N: AsRef<str>>(
        request: &QueryRequest,
        items: impl IntoIterator<Item = (N, T)>,
    ) -> Result<Page<T>, IamError> {
        let limit = request.number("MaxItems", (1, ITEMS_MAX))?;
        let order = |name: &str| (name.to_lowercase(), name.to_owned());
        let list = format!("{} ", request.action());
        let marker = request.get("Marker");
        // fidelity: assumed, the error for a marker that this operation has not returned.
        let invalid = || IamError::validation("Invalid Marker.");
        let position = page::position::<String>(&marker.map(str::to_owned));
        let after = match position.map_err(|_| invalid())? {
            None => None,
            Some(position) => Some(order(position.strip_prefix(&list).ok_or_else(invalid)?)),
        };
        let items = items
            .into_iter()
            .map(|(name, it)| (order(name.as_ref()), it));
        let is_left = |at: &(String, String)| after.as_ref().is_none_or(|after| at > after);
        let mut rest: Vec<_> = items.filter(|(at, _)| is_left(at)).collect();
        rest.sort_by(|one, other| one.0.cmp(&other.0));
        let limit = page::Limit::new(limit.unwrap_or(ITEMS_DEFAULT) as usize, marker);
        let page = page::take(rest.into_iter(), limit, |((_, name), _)| {
            format!("{list}{name}")
        });
        Ok(Page {
            items: page.items.into_iter().map(|(_, it)| it).collect(),
            next_marker: page.next_marker,
        })
    }

    /// The answer of an operation that returns only this list.
    pub(super) fn into_list(self, name: &str, write: impl Fn(&mut Xml, T)) -> Xml {
        self.into_answer(|xml, items| xml.list(name, items, write))
    }

    /// An answer with the members that `write` makes of the items, and where the list continues.
    pub(super) fn into_answer(self, write: impl FnOnce(&mut Xml, Vec<T>)) -> Xml {
        let mut xml = Xml::default();
        write(&mut xml, self.items);
        xml.text("IsTruncated", self.next_marker.is_some());
        if let Some(marker) = &self.next_marker {
            xml.text("Marker", marker);
        }
        xml
    }
}

/// A list that never has an item here.
pub(super) fn empty(request: &QueryRequest, name: &str) -> Result<Xml, IamError> {
    Ok(Page::of(request, [("", ()); 0])?.into_list(name, |_, ()| {}))
}
