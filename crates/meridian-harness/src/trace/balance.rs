//! What some requests have added to the state of KMS and removed from it. Names and IDs differ
//! between runs, so only the numbers can be compared.

use std::collections::BTreeMap;

use meridian_analysis::Case;
use meridian_scenario::test_fault::Item;
use meridian_scenario::{Phase, TestFault};

use crate::trace::{Trace, TracedRequest, audit};

/// By the type of item, and by whether it was added. An item that came and went is not counted.
#[derive(Clone, Debug, Default)]
pub struct Balance(pub BTreeMap<(Item, bool), usize>);

impl Balance {
    pub fn of<'a>(requests: impl Iterator<Item = &'a TracedRequest>) -> Balance {
        let mut first_and_last = BTreeMap::new();
        let requests: Vec<_> = requests.collect();
        for it in requests.iter().flat_map(|it| &it.effect.items) {
            let entry = first_and_last.entry((it.item, &it.name));
            entry.or_insert([it.is_added; 2])[1] = it.is_added;
        }
        let under_old = audit::encryptions_under_old_material(&requests);
        let mut balance = Balance([((Item::EncryptionsUnderOldMaterial, true), under_old)].into());
        for ((item, _), [first, last]) in first_and_last {
            *balance.0.entry((item, last)).or_default() += usize::from(first == last);
        }
        balance
    }

    /// That of the body of a test.
    pub fn of_test(trace: &Trace, test: Option<&str>) -> Balance {
        let in_test = trace
            .requests
            .iter()
            .filter(|it| it.scope.test.as_deref() == test);
        Balance::of(in_test.filter(|it| it.scope.phase == Phase::Body))
    }

    pub fn count(&self, change: (Item, bool)) -> usize {
        self.0.get(&change).copied().unwrap_or_default()
    }
}

/// Such as `grants added`.
pub fn words((item, is_added): (Item, bool)) -> String {
    format!(
        "{} {}",
        item.words(),
        if is_added { "added" } else { "removed" }
    )
}

/// A case for each number in `adds` and `removes`.
pub(crate) fn cases(faults: &[TestFault], trace: &Trace) -> Vec<Case> {
    let mut cases = Vec::new();
    for fault in faults {
        for (is_added, numbers) in [(true, &fault.adds), (false, &fault.removes)] {
            for (&item, &expected) in numbers.iter().flatten() {
                let actual = Balance::of_test(trace, fault.test.as_deref()).count((item, is_added));
                cases.push(Case {
                    name: format!("{}: {expected}", words((item, is_added))),
                    failure: (actual != expected).then(|| format!("the number was {actual}")),
                });
            }
        }
    }
    cases
}
