//! CMS EncryptedData with AES-256-GCM (RFC 5652, RFC 5084), in the one form in which AWS
//! KMS writes it.

use crate::aead::{NONCE_LEN, TAG_LEN};
use crate::der::{INTEGER, OBJECT_IDENTIFIER, OCTET_STRING, Reader, SEQUENCE, begin, whole_len};

/// `id-data`.
pub(crate) const DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
/// `id-encryptedData`.
const ENCRYPTED_DATA: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x07\x06";
/// `id-aes256-GCM`.
const AES_256_GCM: &[u8] = b"\x60\x86\x48\x01\x65\x03\x04\x01\x2e";

/// `[0]` around an element.
const EXPLICIT: u8 = 0xa0;
/// `[0]` in place of the tag of an OCTET STRING.
const IMPLICIT: u8 = 0x80;

/// Appends the length of it all in four bytes, and then what comes before the encrypted bytes and
/// their tag, which have this length.
pub(crate) fn write_head(nonce: &[u8; NONCE_LEN], length: usize, out: &mut Vec<u8>) {
    let parameters = whole_len(NONCE_LEN) + whole_len(1);
    let algorithm = whole_len(AES_256_GCM.len()) + whole_len(parameters);
    let content = whole_len(DATA.len()) + whole_len(algorithm) + whole_len(length);
    let encrypted = whole_len(1) + whole_len(content);
    let outer = whole_len(ENCRYPTED_DATA.len()) + whole_len(whole_len(encrypted));
    let all = u32::try_from(whole_len(outer)).expect("a request is far below 4 GiB");
    out.extend_from_slice(&all.to_be_bytes());

    let write = |tag, content: &[u8], out: &mut Vec<u8>| {
        begin(tag, content.len(), out);
        out.extend_from_slice(content);
    };
    begin(SEQUENCE, outer, out);
    write(OBJECT_IDENTIFIER, ENCRYPTED_DATA, out);
    begin(EXPLICIT, whole_len(encrypted), out);
    begin(SEQUENCE, encrypted, out);
    write(INTEGER, &[0], out);
    begin(SEQUENCE, content, out);
    write(OBJECT_IDENTIFIER, DATA, out);
    begin(SEQUENCE, algorithm, out);
    write(OBJECT_IDENTIFIER, AES_256_GCM, out);
    begin(SEQUENCE, parameters, out);
    write(OCTET_STRING, nonce, out);
    write(INTEGER, &[TAG_LEN as u8], out);
    begin(IMPLICIT, length, out);
}

/// The nonce, and the encrypted bytes with their tag; `None` for any other form.
pub(crate) fn read(bytes: &[u8]) -> Option<(&[u8; NONCE_LEN], &[u8])> {
    let mut outer = last(Reader(bytes), SEQUENCE)?;
    skip(&mut outer, OBJECT_IDENTIFIER, ENCRYPTED_DATA)?;
    let mut encrypted = last(last(outer, EXPLICIT)?, SEQUENCE)?;
    skip(&mut encrypted, INTEGER, &[0])?;
    let mut content = last(encrypted, SEQUENCE)?;
    skip(&mut content, OBJECT_IDENTIFIER, DATA)?;
    let mut algorithm = next(&mut content, SEQUENCE)?;
    skip(&mut algorithm, OBJECT_IDENTIFIER, AES_256_GCM)?;
    let mut parameters = last(algorithm, SEQUENCE)?;
    let nonce = next(&mut parameters, OCTET_STRING)?.0.try_into().ok()?;
    let tag_len = last(parameters, INTEGER)?.0;
    let sealed = last(content, IMPLICIT)?.0;
    (tag_len == [TAG_LEN as u8]).then_some((nonce, sealed))
}

/// What is inside the next element. Its length is written as short as it can be.
fn next<'a>(reader: &mut Reader<'a>, tag: u8) -> Option<Reader<'a>> {
    let element = reader.expect(tag)?;
    let is_shortest = element.whole.len() == whole_len(element.content.len());
    is_shortest.then(|| element.inside())
}

/// The same for one that has to be the last.
fn last<'a>(mut reader: Reader<'a>, tag: u8) -> Option<Reader<'a>> {
    let inside = next(&mut reader, tag)?;
    reader.0.is_empty().then_some(inside)
}

fn skip(reader: &mut Reader<'_>, tag: u8, content: &[u8]) -> Option<()> {
    (next(reader, tag)?.0 == content).then_some(())
}
