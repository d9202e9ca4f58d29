//! The HTML report: one file with a run's JSON document and the scripts in `page/`, which draw it
//! in the browser. The [`Console`] is the same page for a running cluster.
//!
//! `page/` holds ES modules, which `build.rs` embeds. Only the console uses `page/live/`.
//!
//! Only the command line depends on this crate, so an edit in `page/` recompiles nothing else.

mod console;
mod document;
mod html;
mod pack;
mod page;

pub use console::Console;
pub use html::{html, write_json_and_html};
