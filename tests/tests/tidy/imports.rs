//! Which files of a crate import which, read from their `crate::` paths, `use super::` lines, and
//! the paths that start with a child module.

use std::collections::{BTreeMap, BTreeSet};

/// The imported modules of each module. A module is named by its path, such as `peers::links`.
pub type Imports = BTreeMap<String, BTreeSet<String>>;

/// Reads files, given by their paths below `src/`. Tests are left out. A name that is imported
/// through the crate's root counts as an import of `lib`.
pub fn read<'a>(files: impl Iterator<Item = (&'a str, &'a str)>) -> Imports {
    let sources: BTreeMap<String, String> = files
        .filter(|(path, _)| !path.ends_with("/tests.rs"))
        .map(|(path, text)| (module_of(path), code_of(text)))
        .collect();
    let file_of = |path: &str| {
        let mut module = path;
        while !sources.contains_key(module) {
            module = module.rsplit_once("::").map_or("lib", |(parent, _)| parent);
            if module == "lib" {
                break;
            }
        }
        module.to_owned()
    };
    let imports = |(module, code): (&String, &String)| {
        let parent = module.rsplit_once("::").map(|(it, _)| format!("{it}::"));
        let mut paths = Vec::new();
        for (start, prefix) in [("crate::", None), ("\nuse super::", parent)] {
            for rest in code.split(start).skip(1) {
                expand(prefix.as_deref().unwrap_or_default(), rest, &mut paths);
            }
        }
        let uses_child = |name: &str| {
            let is_in_path = |it: char| it.is_alphanumeric() || it == '_' || it == ':';
            code.match_indices(&format!("{name}::"))
                .any(|(at, _)| !code[..at].ends_with(is_in_path))
        };
        let prefix = format!("{module}::");
        let children = sources
            .keys()
            .filter(|it| it.strip_prefix(&prefix).is_some_and(uses_child));
        paths.extend(children.cloned());
        let others = paths.iter().map(|it| file_of(it));
        (module.clone(), others.filter(|it| it != module).collect())
    };
    sources.iter().map(imports).collect()
}

/// The groups of modules that import each other, directly or not.
pub fn cycles(imports: &Imports) -> BTreeSet<Vec<&str>> {
    let reachable: BTreeMap<&str, BTreeSet<&str>> = imports
        .keys()
        .map(|module| (module.as_str(), reachable(imports, module)))
        .collect();
    let cycle = |(module, reached): (&&str, &BTreeSet<_>)| {
        let leads_back = |it: &&str| reachable.get(it).is_some_and(|it| it.contains(module));
        reached.iter().copied().filter(leads_back).collect()
    };
    let cycles = reachable.iter().map(cycle);
    cycles.filter(|it: &Vec<&str>| !it.is_empty()).collect()
}

fn reachable<'a>(imports: &'a Imports, start: &'a str) -> BTreeSet<&'a str> {
    let (mut reached, mut pending) = (BTreeSet::new(), vec![start]);
    while let Some(module) = pending.pop() {
        let imported = imports.get(module).into_iter().flatten();
        pending.extend(
            imported
                .map(String::as_str)
                .filter(|it| reached.insert(*it)),
        );
    }
    reached
}

fn module_of(path: &str) -> String {
    let path = path.trim_end_matches(".rs").trim_end_matches("/mod");
    path.replace('/', "::")
}

/// Without comments and tests. Files that use the test fixture of `meridian-kms` are all test.
fn code_of(text: &str) -> String {
    let code = text.split("mod tests {").next().unwrap_or_default();
    if code.contains("crate::fixture") {
        return String::new();
    }
    let lines = code.lines().filter(|it| !it.trim_start().starts_with("//"));
    lines.flat_map(|it| ["\n", it]).collect()
}

/// Collects the path, or the tree of paths in braces, that `text` starts with. Returns the rest.
fn expand<'t>(prefix: &str, text: &'t str, paths: &mut Vec<String>) -> &'t str {
    let text = text.trim_start();
    let end = text.find(|it: char| !it.is_alphanumeric() && it != '_' && it != ':');
    let (path, mut rest) = text.split_at(end.unwrap_or(text.len()));
    let full = format!("{prefix}{path}");
    if !rest.starts_with('{') || !(path.is_empty() || path.ends_with("::")) {
        paths.extend((!path.is_empty()).then_some(full));
        return rest;
    }
    while !rest.is_empty() && !rest.starts_with('}') {
        rest = expand(&full, &rest[1..], paths);
        rest = &rest[rest.find([',', '}']).unwrap_or(rest.len())..];
    }
    rest.get(1..).unwrap_or_default()
}

#[test]
fn every_form_of_import_is_read() {
    let user = "use crate::{a::{one::X, two as second}, Exported};\n// crate::c\n\
                use super::sibling::Y;\nfn f() { crate::b::g() }\nmod tests { use crate::c; }";
    let empty = [
        "a/mod.rs",
        "a/one.rs",
        "a/two.rs",
        "b.rs",
        "c.rs",
        "d/sibling.rs",
    ];
    let files = empty.map(|it| (it, "")).into_iter();
    let imports = read(files.chain([("d/user.rs", user)]));
    let used: Vec<&String> = imports["d::user"].iter().collect();
    assert_eq!(used, ["a::one", "a::two", "b", "d::sibling", "lib"]);
}

#[test]
fn a_parent_and_its_child_can_form_a_cycle() {
    let files = [
        (
            "a.rs",
            "mod used; mod other; fn f() { used::g(); std::other::h() }",
        ),
        ("a/used.rs", "use super::f;"),
        ("a/other.rs", "use super::f;"),
    ];
    let imports = read(files.into_iter());
    assert_eq!(cycles(&imports), [vec!["a", "a::used"]].into());
}

#[test]
fn a_cycle_is_found_without_the_files_that_only_lead_to_it() {
    let files = [
        ("a.rs", "use crate::b::B;"),
        ("b.rs", "use crate::c::C;"),
        ("c.rs", "use crate::a::A;"),
        ("d.rs", "use crate::a::A;"),
    ];
    let imports = read(files.into_iter());
    assert_eq!(cycles(&imports), [vec!["a", "b", "c"]].into());
}
