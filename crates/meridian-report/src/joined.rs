//! Joins modules of the page into scripts. A document cannot hold modules that import each other.

use std::collections::BTreeSet;

use crate::page::file;

/// How the lines of comments begin.
const COMMENTS: [&str; 4] = ["//", "/**", "* ", "*/"];

/// A script for each of these modules, with everything that it imports and no script before it has.
///
/// Each part runs once, after those that it needs, and leaves what it exports in `modules`. The
/// parts import by name only, and export only what they declare.
pub fn joined<const N: usize>(names: [&str; N]) -> [String; N] {
    let mut added = BTreeSet::new();
    names.map(|name| {
        let mut script = "\"use strict\";\nvar modules = modules ?? {};\n".to_owned();
        add(name, &mut script, &mut added);
        script
    })
}

fn add(name: &str, script: &mut String, added: &mut BTreeSet<String>) {
    if !added.insert(name.to_owned()) {
        return;
    }
    let mut exports = Vec::new();
    let mut part = "\n".to_owned();
    for line in code(file(name)) {
        if let Some(declaration) = line.strip_prefix("export ") {
            exports.push(declared(declaration));
            part += declaration;
        } else if let Some((names, path)) = import(line) {
            let module = beside(name, path);
            add(&module, script, added);
            part += &format!("{names}}} = modules[\"{module}\"];");
        } else {
            part += line;
        }
        part.push('\n');
    }
    let part = part.replace("\nimport {", "\nconst {");
    let exports = exports.join(", ");
    *script += &format!("modules[\"{name}\"] = (() => {{{part}return {{ {exports} }};\n}})();\n");
}

/// The lines that a browser needs. Comments and indentation are a quarter of what it would read before
/// its first picture. No string of the page has several lines.
fn code(text: &str) -> impl Iterator<Item = &str> {
    let is_comment = |line: &str| COMMENTS.iter().any(|it| line.starts_with(it));
    let lines = text.lines().map(str::trim);
    lines.filter(move |line| !matches!(*line, "" | "*") && !is_comment(line))
}

/// The end of an import, which may have begun some lines before: its last names, and from where.
fn import(line: &str) -> Option<(&str, &str)> {
    line.strip_suffix("\";")?.split_once("} from \"")
}

/// The name in `async function name(`.
fn declared(declaration: &str) -> &str {
    let mut words = declaration.split(|it: char| !it.is_alphanumeric() && it != '_');
    let name = words.find(|it| !["", "async", "function", "const", "class"].contains(it));
    name.expect("an export has a name")
}

/// The module that another one calls `./x.js` or `../x.js`.
fn beside(name: &str, path: &str) -> String {
    let folder = name.rfind('/').map_or("", |end| &name[..=end]);
    match path.strip_prefix("./") {
        Some(file) => format!("{folder}{file}"),
        None => path.trim_start_matches("../").to_owned(),
    }
}
