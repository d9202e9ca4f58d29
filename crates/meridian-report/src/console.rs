//! The same page for a running cluster.

use crate::document::Document;
use crate::joined::joined;
use crate::page::file;

/// A document that draws the first picture, and the files that it asks for under `/console/`.
pub struct Console {
    document: Document,
    policy: String,
    /// Everything that can be pressed, and the past.
    second_script: String,
}

impl Default for Console {
    fn default() -> Console {
        let [first_script, second_script] = joined(["live/main.js", "live/start.js"]);
        let document = Document::new("style/live.css", first_script);
        let own_port = "; img-src 'self'; connect-src 'self'; frame-ancestors 'none'";
        Console {
            policy: document.policy("'self'") + own_port,
            document,
            second_script,
        }
    }
}

impl Console {
    /// `present` is a JSON list of the events that say how everything is. If it is empty, the page
    /// asks for them.
    pub fn html(&self, present: &str) -> String {
        let instead = "The meridian command does the same.";
        self.document.html("", instead, present)
    }

    /// The page runs its own scripts, and speaks to nobody but the port that it came from.
    pub fn policy(&self) -> &str {
        &self.policy
    }

    /// The media type and the text of a file.
    pub fn file(&self, name: &str) -> Option<(&'static str, &str)> {
        match name {
            "start.js" => Some(("text/javascript; charset=utf-8", &self.second_script)),
            "icon.svg" => Some(("image/svg+xml", file("live/icon.svg"))),
            _ => None,
        }
    }
}
