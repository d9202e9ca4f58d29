//! Joins modules of the page into one: a browser asks a cluster for one file, and a report, which
//! may not import any, holds it.

use std::collections::BTreeSet;

use crate::page::page_file;

/// A module with everything that it imports, as one module.
///
/// Each part runs once, after those that it needs, and leaves what it exports in `modules`. The
/// parts import by name only, and export only what they declare.
pub fn joined(name: &str) -> String {
    let mut script = "const modules = {};\n".to_owned();
    let exports = add(name, &mut script, &mut BTreeSet::new());
    if !exports.is_empty() {
        script += &format!("export const {{ {exports} }} = modules[\"{name}\"];\n");
    }
    script
}

/// Gives the names that the module exports.
fn add(name: &str, script: &mut String, added: &mut BTreeSet<String>) -> String {
    let source = page_file(name).unwrap_or_else(|| panic!("{name} is not among the files"));
    let mut exports = Vec::new();
    let mut part = "\n".to_owned();
    for line in source.lines() {
        if let Some(declaration) = line.strip_prefix("export ") {
            exports.push(declared(declaration));
            part += declaration;
        } else if let Some((names, path)) = import(line) {
            let module = beside(name, path);
            if added.insert(module.clone()) {
                add(&module, script, added);
            }
            part += &format!("{names}}} = modules[\"{module}\"];");
        } else {
            part += line;
        }
        part.push('\n');
    }
    let part = part.replace("\nimport {", "\nconst {");
    let exports = exports.join(", ");
    *script += &format!("modules[\"{name}\"] = (() => {{{part}return {{ {exports} }};\n}})();\n");
    exports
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
