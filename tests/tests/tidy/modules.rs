//! The layers inside the larger crates: each top-level module uses only those before it.

use crate::imports::{self, Imports};
use crate::repository::{expect_none, files};

/// Replication comes before the API, so that it can be read alone.
const KMS: &[&str] = &[
    "vec_map",
    "arn",
    "time",
    "reason",
    "error",
    "principal_arn",
    "encoding",
    "rules",
    "planted",
    "identity",
    "key_set",
    "key_store",
    "key",
    "region",
    "replication",
    "request",
    "page",
    "access",
    "planning",
    "cryptography",
    "audit",
    "ops",
    "entry",
    "plan",
    "preview",
    "iam",
];

const API: &[&str] = &[
    "error", "request", "backend", "auth", "limits", "audit", "observe", "protocol", "routing",
    "server",
];

const NODE: &[&str] = &[
    "time",
    "topology",
    "disk",
    "secrets",
    "config",
    "faults",
    "peers",
    "state",
    "audit",
    "requests",
    "events",
    "recorder",
    "background",
    "members",
    "serving",
    "seeding",
    "routing",
    "snapshot",
    "health",
    "monitoring",
    "admin",
    "http",
    "process",
    "up",
];

fn imports_of(name: &str) -> Imports {
    let source = format!("crates/{name}/src/");
    let files = files();
    let sources = files.iter().filter(|it| it.path.ends_with(".rs"));
    imports::read(sources.filter_map(|it| Some((it.path.strip_prefix(&source)?, it.text.as_str()))))
}

fn layer(module: &str) -> &str {
    module.split("::").next().unwrap_or_default()
}

fn wrong_imports(order: &[&str], imports: &Imports) -> Vec<String> {
    let position = |module| order.iter().position(|it| *it == layer(module));
    let mut wrong = Vec::new();
    for (module, used) in imports {
        match position(module) {
            None if matches!(layer(module), "lib" | "fixture") => {}
            None => wrong.push(format!("{module} is in no layer: add it to this test")),
            Some(own) => {
                let higher = used
                    .iter()
                    .filter(|it| position(it).is_none_or(|it| it > own));
                wrong.extend(higher.map(|it| format!("{module} uses {it}")));
            }
        }
    }
    let is_empty = |name: &&&str| imports.keys().all(|it| layer(it) != **name);
    let empty = order.iter().filter(is_empty);
    wrong.extend(empty.map(|it| format!("the layer {it} has no file")));
    wrong
}

#[test]
fn each_layer_uses_only_those_before_it() {
    for (name, order) in [
        ("meridian-kms", KMS),
        ("meridian-api", API),
        ("meridian-node", NODE),
    ] {
        let wrong = wrong_imports(order, &imports_of(name));
        expect_none(wrong.iter().map(|it| format!("{name}: {it}")).collect());
    }
}

#[test]
fn no_files_import_each_other() {
    for name in [
        "meridian",
        "meridian-api",
        "meridian-harness",
        "meridian-node",
    ] {
        let imports = imports_of(name);
        let cycles = imports::cycles(&imports).into_iter();
        expect_none(
            cycles
                .map(|it| format!("{name} has the cycle {}", it.join(", ")))
                .collect(),
        );
    }
}

#[test]
fn an_import_against_the_order_is_found() {
    let files = [
        (
            "low.rs",
            "use crate::Exported;\nfn f() { crate::high::g() }",
        ),
        ("high/mod.rs", "use crate::low::f;"),
        ("new.rs", ""),
    ];
    let wrong = wrong_imports(&["low", "high", "gone"], &imports::read(files.into_iter()));
    let expected = [
        "low uses high",
        "low uses lib",
        "new is in no layer: add it to this test",
        "the layer gone has no file",
    ];
    assert_eq!(wrong, expected);
}
