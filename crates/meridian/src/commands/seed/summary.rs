//! What `seed import` reports on standard error.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::SystemTime;

use meridian_analysis::key::{RegionAccess, failover_risks};
use meridian_escape::{shell, yaml};
use meridian_kms::{AccountId, RegionName, Timestamp};
use meridian_scenario::key::KeyGrant;
use meridian_scenario::seed::SeededKey;
use meridian_scenario::seed::import::{Imported, restricted_keys};
use serde_json::json;

use crate::console::{Console, bold, counted};

/// The length of a list without `--all`.
const LISTED_MAX: usize = 20;

fn say(line: impl AsRef<str>) {
    Console::beside_a_program().say(line);
}

fn heading(text: &str) {
    say("");
    say(bold(text));
}

pub fn print(imported: &Imported, all: bool) {
    let (keys, notes) = (&imported.seed.keys, &imported.notes);
    let regions = BTreeSet::from_iter(keys.iter().flat_map(SeededKey::regions));
    say(format!(
        "Imported {} in {}.",
        counted(keys.len(), "key"),
        counted(regions.len(), "region")
    ));
    for (title, counts) in [("Skipped:", &notes.skipped), ("Assumed:", &notes.assumed)] {
        if !counts.is_empty() {
            heading(title);
        }
        for ((kind, reason), count) in counts {
            say(format!("  {kind} ({count}): {reason}"));
        }
    }
    if keys.is_empty() {
        return;
    }
    let most = if all { usize::MAX } else { LISTED_MAX };
    print_accounts(imported);
    print_restricted(imported, most);
    print_risks(imported, most);
}

fn print_list(lines: impl ExactSizeIterator<Item = String>, most: usize) {
    let count = lines.len();
    lines.take(most).for_each(|it| say(format!("  {it}")));
    print_omitted(count, most);
}

fn print_omitted(count: usize, most: usize) {
    if count > most {
        say(format!("  and {} more; --all lists them", count - most));
    }
}

fn label(key: &SeededKey) -> String {
    match key.all_aliases().next() {
        Some(alias) => format!("{alias} ({})", key.id()),
        None => key.id().to_string(),
    }
}

fn print_accounts(imported: &Imported) {
    let account = imported.account;
    if account != AccountId::default() {
        heading("Your application must be in the keys' account to find them by alias or ID:");
        say(format!(
            "  meridian test --seed-file FILE --default-account {account} -- COMMAND"
        ));
    }
    let others = imported
        .seed
        .keys
        .iter()
        .filter(|it| it.reference().account != account)
        .count();
    if others > 0 {
        say("");
        say(format!(
            "Callers in {account} need the ARN for {} of other accounts.",
            counted(others, "key")
        ));
    }
}

fn print_restricted(imported: &Imported, most: usize) {
    let restricted = restricted_keys(&imported.seed);
    if restricted.keys.is_empty() {
        return;
    }
    heading("The policies of these keys do not let test credentials use them unconditionally:");
    print_list(restricted.keys.into_iter().map(label), most);
    let example = restricted.roles.iter().find_map(|arn| {
        let (start, role) = arn.split_once(":role")?;
        let mut fields = start.split(':');
        Some((fields.nth(1)?, fields.next_back()?, role.rsplit_once('/')?))
    });
    let Some((partition, account, (path, name))) = example else {
        return say("If your application is denied, edit their `policy` in the seed file.");
    };
    say("They name these roles, which the seed file lacks:");
    print_list(restricted.roles.iter().cloned(), most);
    say(format!(
        "Add the one that your application has, and run as it. For example, for `--role {}`:",
        shell(name)
    ));
    let [account, partition, name, path] =
        [account, partition, name, &format!("{path}/")].map(yaml);
    say(format!(
        "  accounts: [{{id: {account}, partition: {partition}, roles: [{{name: {name}, path: {path}}}]}}]"
    ));
}

fn print_risks(imported: &Imported, most: usize) {
    let now = Timestamp::from_proto(&SystemTime::now().into());
    // Keys with the same risks are listed together, and those with replicas first.
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for key in &imported.seed.keys {
        let is_described = |it: &&RegionName| {
            !imported
                .undescribed
                .contains(&(key.reference(), (*it).clone()))
        };
        let snapshots = key
            .regions()
            .map(|it| (it.clone(), Arc::new(key.snapshot(it, now))));
        let access = key
            .regions()
            .filter(is_described)
            .map(|it| (it.clone(), access(key, it)));
        let risks = failover_risks(&snapshots.collect(), &access.collect());
        if !risks.is_empty() {
            groups
                .entry((key.replicas.is_empty(), risks))
                .or_default()
                .push(key);
        }
    }
    let count: usize = groups.values().map(Vec::len).sum();
    if count == 0 {
        return heading("Nothing in the input would break a failover.");
    }
    heading(&format!(
        "What would break a failover, for {}:",
        counted(count, "key")
    ));
    let mut listed = 0;
    for ((_, risks), keys) in groups.into_iter().take(most) {
        listed += keys.len();
        print_list(keys.into_iter().map(label), most);
        print_list(risks.iter().map(|it| format!("  {it}")), most);
    }
    print_omitted(count, listed);
}

fn access(key: &SeededKey, region: &RegionName) -> RegionAccess {
    let grant = |it: &KeyGrant| {
        let terms = json!({
            "operations": it.operations,
            "subset": it.context_subset,
            "equals": it.context_equals,
            "source": it.source_arn,
        });
        (it.grantee().to_owned(), terms.to_string())
    };
    RegionAccess {
        policy: key.policy_in(region),
        grants: key.grants_in(region).iter().map(grant).collect(),
    }
}
