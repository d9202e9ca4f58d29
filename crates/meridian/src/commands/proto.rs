//! `meridian proto DIR`: writes the `.proto` files of the gRPC API.

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;

use crate::args::OutputFormat;
use crate::console::Console;
use crate::failure::advice;

#[derive(Args)]
pub struct ProtoArgs {
    /// Directory that your code generator includes; the files go into its `meridian/v1`
    #[arg(value_name = "DIR", default_value = "proto")]
    directory: PathBuf,
    /// Replace files that have other contents, such as those of an earlier release
    #[arg(long)]
    force: bool,
}

pub fn run(args: &ProtoArgs) -> anyhow::Result<()> {
    let directory = args.directory.join("meridian/v1");
    let files = meridian_proto::SOURCES.map(|(name, text)| (directory.join(name), text));
    for (path, text) in &files {
        if !args.force && std::fs::read(path).is_ok_and(|it| it != text.as_bytes()) {
            return Err(advice(
                format!("{} exists, and has other contents", path.display()),
                "--force replaces it",
            ));
        }
    }
    std::fs::create_dir_all(&directory)
        .with_context(|| format!("creating {}", directory.display()))?;
    for (path, text) in &files {
        std::fs::write(path, text).with_context(|| format!("writing {}", path.display()))?;
    }
    Console::new(OutputFormat::Table).say(format!(
        "wrote {} files into {}",
        files.len(),
        directory.display()
    ));
    Ok(())
}
