//! Pagination: `Limit` and `Marker` in, `NextMarker` and `Truncated` out. A
//! marker is the last item of the page before, made opaque.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use crate::error::{ErrorCode, KmsError};
use crate::request::{Operation, Request};

/// The prefix of a marker that asks for a short page.
const SHORT: &str = "short:";
/// After these, short pages double in size, so that a long list needs few extra requests.
const SINGLE_ITEM_PAGES: u8 = 3;

/// One page of a list.
pub(crate) struct Page<T> {
    pub items: Vec<T>,
    pub next_marker: Option<String>,
}

/// How many items a page may have.
#[derive(Clone, Copy)]
pub(crate) struct Limit {
    pub items: usize,
    /// For a short page, its number from 0.
    short_page: Option<u8>,
}

impl Limit {
    pub fn new(items: usize, marker: Option<&str>) -> Limit {
        let short_page = marker.map(Marker::parse).filter(|it| it.is_short);
        let short_page = short_page.map(|it| it.page.unwrap_or(1));
        Limit { items, short_page }.at_most(match short_page {
            None => items,
            Some(0) => 0,
            Some(page) => 2usize.saturating_pow(page.saturating_sub(SINGLE_ITEM_PAGES).into()),
        })
    }

    pub fn at_most(self, items: usize) -> Limit {
        let items = self.items.min(items);
        Limit { items, ..self }
    }
}

/// `[short:][PAGE.]POSITION`. Only the marker after a short page has the number of the next page,
/// and its position is empty at the start of the list.
struct Marker<'a> {
    is_short: bool,
    page: Option<u8>,
    position: &'a str,
}

impl Marker<'_> {
    fn parse(text: &str) -> Marker<'_> {
        let short = text.strip_prefix(SHORT);
        let text = short.unwrap_or(text);
        let numbered = text.split_once('.');
        let numbered = numbered.and_then(|(page, rest)| Some((page.parse().ok()?, rest)));
        Marker {
            is_short: short.is_some(),
            page: numbered.map(|it| it.0),
            position: numbered.map_or(text, |it| it.1),
        }
    }
}

/// The marker that asks for a short page at the same position. As part of the request, it also
/// reaches the leader.
pub(crate) fn short_marker(marker: Option<&str>) -> String {
    format!("{SHORT}{}", marker.unwrap_or("0."))
}

macro_rules! paginated {
    ($($operation:ident),+) => {
        impl Operation {
            /// Whether it takes a `Marker`.
            pub fn is_paginated(self) -> bool {
                matches!(self, $(Operation::$operation)|+)
            }
        }

        impl Request {
            /// Makes a paginated request return a short page.
            pub fn shorten_page(&mut self) {
                let marker = match self {
                    $(Request::$operation(it) => &mut it.marker,)+
                    _ => return,
                };
                *marker = Some(short_marker(marker.as_deref()));
            }
        }
    };
}

paginated!(
    DescribeCustomKeyStores,
    ListAliases,
    ListGrants,
    ListKeyPolicies,
    ListKeyRotations,
    ListKeys,
    ListResourceTags,
    ListRetirableGrants
);

/// How much a request asks for: up to 1000 everywhere, which the schema checks.
pub(crate) fn limit(
    asked: Option<i32>,
    default: i32,
    marker: &Option<String>,
) -> Result<Limit, KmsError> {
    usize::try_from(asked.unwrap_or(default))
        .map(|items| Limit::new(items, marker.as_deref()))
        .map_err(|_| KmsError::validation("Limit must be positive."))
}

/// Reads a marker back into the position it stands for. `None` is the start of the list.
pub(crate) fn position<P: std::str::FromStr>(
    marker: &Option<String>,
) -> Result<Option<P>, KmsError> {
    let marker = match marker.as_deref().map(Marker::parse) {
        None
        | Some(Marker {
            page: Some(0 | 1),
            position: "",
            ..
        }) => return Ok(None),
        Some(marker) => marker.position,
    };
    let bytes = URL_SAFE_NO_PAD.decode(marker).ok();
    let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
    let position = text.and_then(|text| text.parse().ok());
    position.map(Some).ok_or_else(invalid_marker)
}

/// The marker stands for no position in this list.
pub(crate) fn invalid_marker() -> KmsError {
    KmsError::bare(ErrorCode::InvalidMarkerException)
}

/// Takes a page from what follows the marker.
pub(crate) fn take<T>(
    rest: impl Iterator<Item = T>,
    limit: Limit,
    position_of: impl Fn(&T) -> String,
) -> Page<T> {
    let mut items: Vec<T> = rest.take(limit.items + 1).collect();
    let truncated = items.len() > limit.items;
    items.truncate(limit.items);
    let next_marker = truncated.then(|| {
        let position = URL_SAFE_NO_PAD.encode(items.last().map(position_of).unwrap_or_default());
        match limit.short_page {
            Some(page) => format!("{}.{position}", page.saturating_add(1)),
            None => position,
        }
    });
    Page { items, next_marker }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_walked_page_by_page() {
        let mut seen = Vec::new();
        let mut marker = None;
        loop {
            let after = position::<u32>(&marker).unwrap();
            let rest = (0..5u32).filter(|n| after.is_none_or(|after| *n > after));
            let page = take(rest, Limit::new(2, None), u32::to_string);
            seen.extend(page.items);
            marker = page.next_marker;
            if marker.is_none() {
                break;
            }
        }
        assert_eq!(seen, [0, 1, 2, 3, 4]);
    }

    #[test]
    fn a_foreign_marker_is_refused() {
        let error = position::<u32>(&Some("%%".into())).unwrap_err();
        assert_eq!(error.code, ErrorCode::InvalidMarkerException);
    }
}
