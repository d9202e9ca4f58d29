//! Which nodes of a region can still commit under the active faults.

use crate::{Condition, Effect, Faults, When};

impl Faults {
    /// The nodes that no fault stops or separates from a majority. Empty if the region has lost its
    /// quorum. `is_stopped` names further nodes, for reasons that only the caller knows.
    pub fn working_nodes(
        &self,
        region: &str,
        nodes: &[u64],
        now_ms: i64,
        is_stopped: impl Fn(u64, Condition) -> bool,
    ) -> Vec<u64> {
        let mut up = nodes.to_vec();
        up.retain(|node| {
            let it = self.condition(region, *node, now_ms);
            !(it.down
                || it.paused
                || it.cut
                || it.disk_full
                || it.flush_fails
                || is_stopped(*node, it))
        });
        let faults = self.there_in(region, now_ms).filter(|it| match it.effect {
            Effect::Cut(()) | Effect::Pause(()) => it.is_on_single_nodes(),
            Effect::Lose(()) => it.is_on_single_nodes() && it.when == When::default(),
            _ => false,
        });
        let faults: Vec<_> = faults.collect();
        let are_connected = |one: u64, other: u64| {
            !faults.iter().any(|it| {
                let (one, other) = (format!("{region}/{one}"), format!("{region}/{other}"));
                it.is_on_way(&one, &other) || it.is_on_way(&other, &one)
            })
        };
        let has_majority = |node: &u64| {
            let reached = up.iter().filter(|it| are_connected(*node, **it));
            2 * reached.count() > nodes.len()
        };
        up.iter().copied().filter(has_majority).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::fixture::{ENDS_AT_MS, fault, faults, link};
    use crate::{At, Effect};

    #[test]
    fn a_node_works_while_it_reaches_a_majority() {
        let crash = |node: &str| fault(At::Node(node.into()), Effect::Crash(()));
        let cut = |from, to| fault(link(from, to), Effect::Cut(()));
        let cases: [(Vec<_>, &[u64]); 6] = [
            (vec![cut("a", "b"), crash("b/1")], &[1, 2, 3]),
            (vec![crash("a/1")], &[2, 3]),
            (vec![crash("a/1"), crash("a/2")], &[]),
            (vec![cut("a/1", "a/2"), cut("a/3", "a/1")], &[2, 3]),
            (vec![crash("a/1"), cut("a/2", "a/3")], &[]),
            (
                vec![fault(At::Region("a".into()), Effect::FillDisk(()))],
                &[],
            ),
        ];
        for (active, expected) in cases {
            let active = faults(active);
            let working = |now_ms| active.working_nodes("a", &[1, 2, 3], now_ms, |_, _| false);
            assert_eq!(working(0), expected, "{active:?}");
            assert_eq!(working(ENDS_AT_MS), [1, 2, 3]);
        }
    }
}
