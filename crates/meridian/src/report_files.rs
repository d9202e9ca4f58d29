//! The files of a report: one page for people, JSON for programs, JUnit XML for
//! test runners.

use std::path::Path;

use anyhow::Context;
use meridian_report::Run;

use crate::console::Console;

/// Writes `report.html`, `report.json` and `junit.xml` into a directory, which
/// is made if it is not there.
///
/// # Errors
/// What the file system says.
pub fn write(console: Console, directory: &Path, run: &Run<'_>) -> anyhow::Result<()> {
    let name = directory.display();
    std::fs::create_dir_all(directory).with_context(|| format!("making {name}"))?;
    // One file at a time, because a long run needs hundreds of megabytes for each.
    let write_file = |file: &str, text: String| {
        let path = directory.join(file);
        std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))
    };
    write_file("report.json", json_text(run))?;
    write_file("report.html", meridian_report::html(run))?;
    write_file("junit.xml", meridian_report::junit(run))?;
    let page = directory.join("report.html");
    console.say(format!("wrote the report {}", page.display()));
    Ok(())
}

fn json_text(run: &Run<'_>) -> String {
    let mut json = meridian_report::json(run);
    meridian_compat::output::add_to_report(&mut json);
    format!("{json:#}\n")
}
