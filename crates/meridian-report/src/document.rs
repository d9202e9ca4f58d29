//! One HTML document with its style, its script, and the JSON that the script draws. A browser shows
//! it without asking for anything else.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use sha2::{Digest as _, Sha256};

use crate::page::file;

const STYLE: [&str; 6] = [
    "style/base.css",
    "style/board.css",
    "style/map.css",
    "style/key.css",
    "style/timeline.css",
    "style/events.css",
];

pub struct Document {
    style: String,
    script: String,
}

impl Document {
    /// `own_style` names the style sheet that the other kind of document does not have.
    pub fn new(own_style: &str, script: String) -> Document {
        let style: String = STYLE.into_iter().chain([own_style]).map(file).collect();
        // A browser drops them before it computes the hash.
        let style = style.replace('\r', "");
        Document { style, script }
    }

    /// A content security policy that allows this style, this script and `more_scripts`.
    pub fn policy(&self, more_scripts: &str) -> String {
        let hash = |text| BASE64_STANDARD.encode(Sha256::digest(text));
        let (style, script) = (hash(&self.style), hash(&self.script));
        format!(
            "default-src 'none'; base-uri 'none'; form-action 'none'; \
             style-src 'sha256-{style}'; script-src 'sha256-{script}' {more_scripts}"
        )
    }

    /// `head` is HTML, and `instead` says what somebody without JavaScript can do.
    pub fn html(&self, head: &str, instead: &str, json: &str) -> String {
        let Document { style, script } = self;
        // It must not end the element that it is in.
        let json = json.replace('<', "\\u003c");
        format!(
            r#"<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
{head}
<title>Meridian</title>
<style>{style}</style>
</head>
<body>
<noscript>This page needs JavaScript. {instead}</noscript>
<script type="application/json" id="data">{json}</script>
<script>{script}</script>
</body>
</html>
"#
        )
    }
}
