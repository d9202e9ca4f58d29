//! The files of a report: one page for people, JSON for programs, JUnit XML for
//! test runners.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;

use anyhow::Context;
use meridian_analysis::Run;

use crate::activity;
use crate::console::Console;

/// Writes `report.html`, `report.json` and `junit.xml` into a directory, which
/// is made if it is not there.
///
/// # Errors
/// What the file system says.
pub fn write(console: Console, directory: &Path, run: &Run<'_>) -> anyhow::Result<()> {
    activity::set("writing the report");
    let name = directory.display();
    std::fs::create_dir_all(directory).with_context(|| format!("creating {name}"))?;
    let write_file = |file: &str, text: String| {
        let path = directory.join(file);
        std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))
    };
    let json = directory.join("report.json");
    let html = write_json(&json, run).with_context(|| format!("writing {}", json.display()))?;
    write_file("report.html", html)?;
    write_file("junit.xml", meridian_analysis::junit(run))?;
    activity::clear();
    let page = directory.join("report.html");
    console.say(format!("wrote the report {}", page.display()));
    Ok(())
}

/// Returns the page, which is made in the same pass.
fn write_json(path: &Path, run: &Run<'_>) -> io::Result<String> {
    let mut file = BufWriter::with_capacity(1 << 16, File::create(path)?);
    let add_old_members = meridian_compat::output::add_to_report;
    let html = meridian_report::write_json_and_html(run, add_old_members, &mut file)?;
    file.flush()?;
    Ok(html)
}

/// Appends to a file, as the summaries of CI jobs are written.
pub fn append(file: &Path, text: &str) -> anyhow::Result<()> {
    let opened = std::fs::OpenOptions::new()
        .create(true)
        .append(true)
        .open(file);
    let written = opened.and_then(|mut it| std::io::Write::write_all(&mut it, text.as_bytes()));
    written.with_context(|| format!("writing {}", file.display()))
}
