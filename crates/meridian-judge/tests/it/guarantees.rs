//! The table of guarantees is complete, and its reference page is current.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use meridian_judge::guarantees::{ALL, Kind, TIMINGS, find};
use meridian_judge::{Judge, Timings, client_guarantees};

const PAGE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../docs/contributing/guarantees.md"
);

const INTRODUCTION: &str = "\
# Guarantees

<!-- Generated from crates/meridian-judge/src/guarantees.rs. To update it:
     UPDATE=1 cargo test -p meridian-judge --test it guarantees:: -->

Meridian checks the recorded history of a run against these guarantees. They describe the cluster,
not your application: a violation is a bug in Meridian, and the result of that run is unreliable.
Report it with the history file, or with the random seed of a simulated run.

- The terminal and the HTML report show a guarantee's title. JSON, JUnit XML and a scenario's
  `invariants:` list use its name.
- Checking stops at the first violation.
- A guarantee that was checked 0 times is untested, not passed: the run did nothing that it applies
  to.
- Some guarantees have sub-checks with their own counts. A violation always has the name of the
  guarantee.
- The 20-second limits are enforced only once the history contains a fault.
- After a region is restored from a backup, guarantees that a restore cannot keep, such as the
  durability of acknowledged writes, are no longer checked.
";

const FOR_CLIENTS: &str = "
## Rotation in a client's terms

These guarantees are about a multi-Region key with imported material. They are checked by
[exploring every sequence](verify.md#explore-every-sequence), not against a history.

| Guarantee | Name | Meaning |
|---|---|---|
";

fn page() -> Result<String, std::fmt::Error> {
    let mut page = INTRODUCTION.to_owned();
    for guarantee in ALL {
        let Kind::Whole { impact } = guarantee.kind else {
            continue;
        };
        writeln!(page, "\n## {}\n", guarantee.title)?;
        writeln!(page, "Name: `{}`\n", guarantee.name)?;
        writeln!(page, "{}\n", guarantee.description)?;
        writeln!(page, "**If violated:** {impact}")?;
        let part = Kind::Part { of: guarantee.name };
        for (index, it) in ALL.iter().filter(|it| it.kind == part).enumerate() {
            if index == 0 {
                writeln!(page, "\n| Sub-check | Name | Meaning |\n|---|---|---|")?;
            }
            writeln!(
                page,
                "| {} | `{}` | {} |",
                it.title, it.name, it.description
            )?;
        }
    }
    page += FOR_CLIENTS;
    for it in client_guarantees::ALL {
        writeln!(
            page,
            "| {} | `{}` | {} |",
            it.title, it.name, it.description
        )?;
    }
    writeln!(page, "\n## Timings\n\nA run also measures these durations.")?;
    writeln!(page, "\n| Timing | Name in JSON | Meaning |\n|---|---|---|")?;
    for it in TIMINGS {
        writeln!(
            page,
            "| {} | `{}` | {} |",
            it.title, it.name, it.description
        )?;
    }
    Ok(page)
}

#[test]
fn the_reference_page_is_current() {
    let page = page().unwrap();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(PAGE, &page).unwrap();
    }
    let written = std::fs::read_to_string(PAGE).unwrap();
    assert_eq!(written, page, "run this test with UPDATE=1");
}

#[test]
fn the_whole_guarantees_are_those_that_are_checked() {
    let whole = ALL
        .iter()
        .filter(|it| matches!(it.kind, Kind::Whole { .. }));
    let mut listed: Vec<&str> = whole.map(|it| it.name).collect();
    let mut checked = Judge::promises();
    listed.sort_unstable();
    checked.sort_unstable();
    assert_eq!(listed, checked);
}

#[test]
fn each_sub_check_belongs_to_a_whole_guarantee() {
    for it in ALL {
        if let Kind::Part { of } = it.kind {
            let kind = find(of).map(|whole| whole.kind);
            assert!(matches!(kind, Some(Kind::Whole { .. })), "{}", it.name);
        }
    }
}

#[test]
fn names_and_titles_are_unique() {
    let names: BTreeSet<&str> = ALL.iter().map(|it| it.name).collect();
    let titles: BTreeSet<&str> = ALL.iter().map(|it| it.title).collect();
    assert_eq!((names.len(), titles.len()), (ALL.len(), ALL.len()));
}

#[test]
fn every_timing_is_described() {
    let json = serde_json::to_value(Timings::default()).unwrap();
    let members = json.as_object().unwrap().keys().map(String::as_str);
    let described: BTreeSet<&str> = TIMINGS.iter().map(|it| it.name).collect();
    assert_eq!(members.collect::<BTreeSet<_>>(), described);
}
