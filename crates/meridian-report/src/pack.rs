//! Packs the JSON document of a long report for its page. `page/unpack.js` does the reverse.
//!
//! Most of such a document repeats earlier states of a key, from further back than deflate looks. So
//! the text is first cut before each `{`. A new piece becomes a line, and a repeated one a line with
//! the index of the piece. These lines are deflated, and the page gets them as one JSON string in
//! base64.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use base64::prelude::{BASE64_STANDARD, Engine as _};

/// A document up to this length stays plain JSON, which `grep` can search.
const PLAIN_BYTES_MAX: usize = 256 * 1024;

const COMPRESSION_LEVEL: u8 = 6;

#[derive(Default)]
pub(crate) struct Packer {
    length: usize,
    /// The document, as long as it is short.
    plain: String,
    lines: String,
    /// The index of each piece, without its `{`.
    pieces: BTreeMap<Box<str>, usize>,
}

impl Packer {
    /// Appends JSON text that has no line break.
    pub(crate) fn push(&mut self, text: &str) {
        self.length += text.len();
        if self.length <= PLAIN_BYTES_MAX {
            self.plain += text;
        }
        let mut pieces = text.split('{');
        // What comes before the first brace is a line that begins with a space.
        if let Some(start) = pieces.next().filter(|it| !it.is_empty()) {
            self.lines.extend([" ", start, "\n"]);
        }
        for piece in pieces {
            match self.pieces.get(piece) {
                Some(index) => writeln!(self.lines, "{index}").expect("a string takes any text"),
                None => {
                    self.pieces.insert(piece.into(), self.pieces.len());
                    self.lines.extend(["{", piece, "\n"]);
                }
            }
        }
    }

    /// The JSON for the page: the document itself, or a string.
    pub(crate) fn finish(self) -> String {
        if self.length <= PLAIN_BYTES_MAX {
            return self.plain;
        }
        let lines = self.lines.trim_end_matches('\n').as_bytes();
        let deflated = miniz_oxide::deflate::compress_to_vec_zlib(lines, COMPRESSION_LEVEL);
        format!("\"{}\"", BASE64_STANDARD.encode(deflated))
    }
}
