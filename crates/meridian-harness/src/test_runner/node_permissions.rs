//! Under its permission model, Node.js exits at its start if it may not read the plugin. Meridian grants
//! no permission, and leaves the plugin out. `plugins/node/bin/node` does the same within scripts.

use std::ffi::OsString;

use crate::app::env_var::env_var;

pub(crate) const REASON: &str = "the permission model of Node.js does not let it read the plugin";

const SCRIPT_SUFFIXES: [&str; 4] = [".js", ".cjs", ".mjs", ".ts"];

pub(crate) fn deny_plugin(command: &[OsString]) -> bool {
    let line = command.join(" ".as_ref());
    let line = line.to_string_lossy();
    let arguments = line
        .split_whitespace()
        .skip_while(|it| it.rsplit('/').next() != Some("node"))
        .take_while(|it| !SCRIPT_SUFFIXES.iter().any(|end| it.ends_with(end)) || it.contains('='));
    let variable = env_var(&["NODE_OPTIONS"]).unwrap_or_default();
    let options: Vec<&str> = variable.split_whitespace().chain(arguments).collect();
    let has = |option| options.contains(&option);
    (has("--permission") || has("--experimental-permission")) && !has("--allow-fs-read=*")
}
