//! Passes the console's files to the nodes, which serve them.

use std::sync::LazyLock;

use meridian_node::WebConsole;
use meridian_report::Console;

/// Built at the first request, which keeps it out of a cluster's start time.
static CONSOLE: LazyLock<Console> = LazyLock::new(Console::default);

pub struct EmbeddedConsole;

impl WebConsole for EmbeddedConsole {
    fn html(&self) -> &str {
        CONSOLE.html()
    }

    fn content_security_policy(&self) -> &str {
        CONSOLE.policy()
    }

    fn file(&self, name: &str) -> Option<(&str, &str)> {
        Console::file(name)
    }
}
