//! DER, as far as certificates, CMS and private keys need it: elements with a tag of one byte
//! and a definite length.

pub const SEQUENCE: u8 = 0x30;
pub const SET: u8 = 0x31;
pub const INTEGER: u8 = 0x02;
pub const BIT_STRING: u8 = 0x03;
pub const OCTET_STRING: u8 = 0x04;
pub const NULL: u8 = 0x05;
pub const OBJECT_IDENTIFIER: u8 = 0x06;

#[derive(Clone, Copy)]
pub struct Element<'a> {
    pub tag: u8,
    /// With tag and length.
    pub whole: &'a [u8],
    /// Without them.
    pub content: &'a [u8],
}

/// Elements, one after the other.
#[derive(Clone, Copy)]
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    /// The next element, of any tag.
    pub fn next(&mut self) -> Option<Element<'a>> {
        let (tag, rest) = self.0.split_first()?;
        let (first, mut rest) = rest.split_first()?;
        let mut length = usize::from(*first);
        if *first >= 0x80 {
            let (bytes, after) = rest.split_at_checked(usize::from(first & 0x7f))?;
            if bytes.is_empty() || bytes.len() > 4 {
                return None;
            }
            length = bytes
                .iter()
                .fold(0, |sum, byte| sum << 8 | usize::from(*byte));
            rest = after;
        }
        let (content, after) = rest.split_at_checked(length)?;
        let whole = &self.0[..self.0.len() - after.len()];
        self.0 = after;
        Some(Element {
            tag: *tag,
            whole,
            content,
        })
    }

    /// The next element, which must have this tag.
    pub fn expect(&mut self, tag: u8) -> Option<Element<'a>> {
        self.next().filter(|element| element.tag == tag)
    }

    /// The next element, if it has this tag; else nothing is read.
    pub fn optional(&mut self, tag: u8) -> Option<Element<'a>> {
        let mut ahead = *self;
        let element = ahead.expect(tag)?;
        *self = ahead;
        Some(element)
    }
}

impl<'a> Element<'a> {
    /// The elements within.
    pub fn inside(&self) -> Reader<'a> {
        Reader(self.content)
    }
}

/// Writes one element.
pub fn write(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    // With room for all: a vector that grows leaves copies behind, and this may be a secret.
    let mut out = Vec::with_capacity(whole_len(length));
    begin(tag, length, &mut out);
    parts.iter().for_each(|part| out.extend_from_slice(part));
    out
}

/// Appends the tag and the length of an element, whose content has to follow.
pub fn begin(tag: u8, length: usize, out: &mut Vec<u8>) {
    out.push(tag);
    match long_form_len(length) {
        0 => out.push(length as u8),
        bytes => {
            out.push(0x80 | bytes as u8);
            out.extend((0..bytes).rev().map(|at| (length >> (8 * at)) as u8));
        }
    }
}

/// How long an element is whose content has this length.
pub fn whole_len(length: usize) -> usize {
    2 + long_form_len(length) + length
}

/// How many bytes a length takes after its first one.
fn long_form_len(length: usize) -> usize {
    match length {
        ..0x80 => 0,
        _ => (usize::BITS - length.leading_zeros()).div_ceil(8) as usize,
    }
}

/// Gives an element its length that leaves it open, as BER allows: two zeros end it. `None` for
/// any other.
pub fn close(tag: u8, open: &[u8]) -> Option<Vec<u8>> {
    let content = open.strip_prefix(&[tag, 0x80])?.strip_suffix(&[0, 0])?;
    Some(write(tag, &[content]))
}
