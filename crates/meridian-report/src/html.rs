//! A run as one page of HTML. Its policy keeps it off the network.

use crate::Run;
use crate::document::Document;
use crate::joined::joined;
use crate::json::json;

/// A run as one page of HTML.
pub fn html(run: &Run<'_>) -> String {
    let [script] = joined(["main.js"]);
    let document = Document::new("style/report.css", script);
    let policy = document.policy("");
    document.html(
        &format!(r#"<meta http-equiv="Content-Security-Policy" content="{policy}">"#),
        "report.json has the same content.",
        &json(run).to_string(),
    )
}
