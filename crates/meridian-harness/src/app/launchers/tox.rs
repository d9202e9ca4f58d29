//! tox passes on only the variables in `pass_env`.
//!
//! `meridian_tox.py` restores ours in any configuration, but Python must load it from `PYTHONPATH`,
//! which a tox from pipx ignores. So each `pass_env` that can be found is extended too.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::app::env::AppEnv;
use crate::app::env_var::env_var;
use crate::app::launchers::scan::Invocation;
use crate::app::project_file;

const FILES: [&str; 4] = ["tox.ini", "setup.cfg", "pyproject.toml", "tox.toml"];

/// The section that all environments inherit from, in each kind of file.
const BASE_SECTIONS: [&str; 3] = ["testenv", "env_run_base", "tool.tox.env_run_base"];

/// Linux limits a variable to 128 KiB.
const SECTIONS_MAX: usize = 120;

pub(super) fn pass_through<'a>(
    names: &[String],
    invocations: impl Iterator<Item = &'a Invocation>,
    env: &mut AppEnv,
) {
    let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
    // tox keeps the user's own PYTHONPATH from the tests, and so do we.
    let own = env_var(&["PYTHONPATH"]).unwrap_or_default();
    names.retain(|it| *it != "PYTHONPATH" || own.is_empty());
    let paths = env
        .set
        .get("PYTHONPATH")
        .map_or("", String::as_str)
        .split(':');
    let added: Vec<_> = paths
        .filter(|path| own.split(':').all(|it| it != *path))
        .collect();
    env.insert("MERIDIAN_PYTHONPATH", &added.join(":"));
    env.insert("MERIDIAN_PASS_ENV", &names.join(","));
    names.retain(|it| !it.starts_with("MERIDIAN_"));
    names.push("MERIDIAN_*");
    // For tox 3.
    env.prepend("TOX_TESTENV_PASSENV", " ", &names.join(" "));

    let mut settings = BTreeMap::from(BASE_SECTIONS.map(|it| (it.to_owned(), "pass_env")));
    for file in config_files(invocations) {
        settings.extend(pass_env_settings(&project_file::read(&file)));
    }
    let names = names.join(",");
    let overrides = settings
        .iter()
        .take(SECTIONS_MAX)
        .map(|(section, key)| format!("{section}.{key}+={names}"));
    // The user's own overrides may replace the list, so ours come last.
    let overrides: Vec<_> = env_var(&["TOX_OVERRIDE"])
        .into_iter()
        .chain(overrides)
        .collect();
    env.insert("TOX_OVERRIDE", &overrides.join(";"));
}

fn config_files<'a>(invocations: impl Iterator<Item = &'a Invocation>) -> Vec<PathBuf> {
    let mut places = vec![PathBuf::new()];
    for it in invocations {
        let place = it
            .directory
            .join(it.value_of(&["-c", "--conf"]).unwrap_or("."));
        let place = std::path::absolute(place).unwrap_or_default();
        places.extend(place.ancestors().map(PathBuf::from));
    }
    let files = |place: PathBuf| FILES.map(|it| place.join(it)).into_iter().chain([place]);
    // The nearest comes last, and decides.
    places.into_iter().rev().flat_map(files).collect()
}

/// The sections of an INI or TOML file that have the setting, with its spelling there. Older
/// versions of tox extend only that spelling.
fn pass_env_settings(text: &str) -> Vec<(String, &'static str)> {
    let (mut section, mut found) = (String::new(), Vec::new());
    for line in text.lines().map(str::trim) {
        let header = line.strip_prefix('[').and_then(|it| it.split_once(']'));
        // Other lines in brackets are items of a TOML array.
        if let Some((name, _)) = header.filter(|it| it.0.starts_with(char::is_alphabetic)) {
            section = name.replace(['"', '\'', ';', '='], "");
        }
        let key = line.split('=').next().unwrap_or_default().trim();
        let key = ["pass_env", "passenv"].into_iter().find(|it| *it == key);
        if let Some(key) = key {
            found.extend(expand_braces(&section).into_iter().map(|it| (it, key)));
        }
    }
    found
}

/// The sections that a name such as `testenv:py3{9-11}-{unit,e2e}` stands for.
fn expand_braces(name: &str) -> Vec<String> {
    let mut names = vec![String::new()];
    for (index, part) in name.split(['{', '}']).enumerate() {
        let choices: Vec<String> = match index % 2 {
            0 => vec![part.to_owned()],
            _ => part
                .split(',')
                .flat_map(|it| expand_range(it.trim()))
                .collect(),
        };
        let longer = names
            .iter()
            .flat_map(|name| choices.iter().map(move |it| format!("{name}{it}")));
        names = longer.take(SECTIONS_MAX).collect();
    }
    names
}

fn expand_range(text: &str) -> Vec<String> {
    match text
        .split_once('-')
        .map(|(from, to)| (from.parse::<u16>(), to.parse()))
    {
        Some((Ok(from), Ok(to))) => (from..=to).map(|it| it.to_string()).collect(),
        _ => vec![text.to_owned()],
    }
}
