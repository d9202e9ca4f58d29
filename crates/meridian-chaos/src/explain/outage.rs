//! The faults that keep a region's Raft group from serving a request.

use std::sync::Arc;

use meridian_kms::{Consistency, Operation, Reason, ReasonKind};

use super::evidence::{Applied, Evidence, RequestEnd, distinct};
use super::outcome::{Cause, Explanation};
use crate::Fault;
use crate::action::{Action, OnMessage, OnNode};
use crate::fault::node;

/// What a fault does to the nodes that it targets, most severe first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    Down,
    Unresponsive,
    /// They may be late, or lose their leader.
    Degraded,
}

fn severity(fault: &Fault, is_write: bool) -> Option<Severity> {
    Some(match fault.action() {
        Action::Node(action) => match action {
            OnNode::Crash | OnNode::Replace => Severity::Down,
            OnNode::Pause | OnNode::Isolate | OnNode::FailFlush => Severity::Unresponsive,
            OnNode::FillDisk if is_write => Severity::Unresponsive,
            OnNode::FillDisk | OnNode::SlowDisk { .. } => Severity::Degraded,
            OnNode::SlowStart { .. } | OnNode::SkewClock { .. } | OnNode::StopClock => return None,
        },
        Action::Message(OnMessage::Duplicate) => return None,
        // A region that is cut off from the others keeps its own quorum.
        Action::Message(_) => fault.link().map(|_| Severity::Degraded)?,
        Action::Proposal(_) => is_write.then_some(Severity::Degraded)?,
        Action::Request(_)
        | Action::Stream(..)
        | Action::Read(_)
        | Action::Key(_)
        | Action::Once => return None,
    })
}

pub(super) fn hinders_commits(fault: &Fault) -> bool {
    severity(fault, true).is_some()
}

/// The faults inside the request's region.
fn inside<'a>(evidence: &Evidence<'a>) -> Vec<&'a Fault> {
    let mut faults = evidence.cluster.faults_in(evidence.region);
    faults.retain(|it| it.region() == Some(evidence.region));
    faults
}

/// For a request that was unavailable or cancelled.
pub(super) fn explain(evidence: &Evidence<'_>) -> Explanation {
    let cluster = evidence.cluster;
    let is_write = Operation::from_name(evidence.operation).is_none_or(Operation::is_write);
    let active = inside(evidence);
    let at_least = |least: Severity| -> Vec<&Fault> {
        let is_severe = |it: &&Fault| severity(it, is_write).is_some_and(|it| it <= least);
        active.iter().copied().filter(is_severe).collect()
    };
    let unavailable =
        |text: String| Explanation::new(Cause::RegionUnavailable, ReasonKind::Unavailable, text);
    for least in [Severity::Down, Severity::Unresponsive] {
        if let Some((what, faults)) = sufficient(evidence, at_least(least)) {
            let is_full = faults
                .iter()
                .all(|it| it.action() == Action::Node(OnNode::FillDisk));
            let problem = if is_full {
                "could not write"
            } else {
                "was unavailable"
            };
            return unavailable(format!("{what} {problem}.")).caused_by(&faults);
        }
    }
    let mut recovering: Vec<&Fault> = cluster.recovering_from.iter().map(Arc::as_ref).collect();
    if let Some((what, mut faults)) = sufficient(evidence, distinct(recovering.clone())) {
        faults.extend(
            active
                .iter()
                .filter(|it| matches!(it.action(), Action::Node(OnNode::SlowStart { .. }))),
        );
        return unavailable(format!("{what} was still restarting.")).caused_by(&faults);
    }
    let explanation = match &evidence.end {
        RequestEnd::Unavailable { message } => unavailable(message.clone()),
        _ => Explanation::of_reason(Cause::Cancelled, &Reason::from_code("Cancelled", None)),
    };
    recovering.extend(at_least(Severity::Degraded));
    match recovering.is_empty() {
        true => explanation,
        false => explanation.possible().caused_by(&distinct(recovering)),
    }
}

/// Those of the faults that stop the whole region, or else its majority, or else the request's node,
/// with the name of what they stop.
fn sufficient<'a>(
    evidence: &Evidence<'_>,
    faults: Vec<&'a Fault>,
) -> Option<(String, Vec<&'a Fault>)> {
    let (region, nodes) = (evidence.region, &evidence.cluster.nodes);
    let (mut on_nodes, on_region): (Vec<&Fault>, _) =
        faults.into_iter().partition(|it| it.node().is_some());
    if !on_region.is_empty() {
        return Some((region.to_owned(), on_region));
    }
    let is_stopped = |node: &&u64| on_nodes.iter().any(|it| it.is_at_node(region, **node));
    let stopped = nodes.iter().filter(is_stopped).count();
    if stopped > 0 && 2 * stopped >= nodes.len() {
        return Some((format!("The quorum of {region}"), on_nodes));
    }
    let node = evidence.node?;
    on_nodes.retain(|it| it.is_at_node(region, node));
    (!on_nodes.is_empty()).then(|| (format!("Node {region}/{node}"), on_nodes))
}

/// The faults that a request which the region served had to wait for, or whose clock it read.
pub(super) fn noticed<'a>(evidence: &Evidence<'a>, applied: &Applied) -> Vec<&'a Fault> {
    let operation = Operation::from_name(evidence.operation);
    let is_write = operation.is_some_and(Operation::is_write);
    let needs_quorum = operation.is_none_or(|it| it.consistency() != Consistency::Local);
    let (region, mut faults) = (evidence.region, inside(evidence));
    let is_here = |fault: &Fault| evidence.node.is_some_and(|it| fault.is_at_node(region, it));
    let ends_here = |fault: &Fault| {
        let mut ends = fault.link().into_iter().flat_map(|it| [&it.from, &it.to]);
        ends.any(|it| node(it).map(|(_, id)| id) == evidence.node)
    };
    let on_nodes = faults
        .iter()
        .copied()
        .filter(|it| it.is_condition() && hinders_commits(it));
    let commit_waited = is_write
        && evidence.end == RequestEnd::Succeeded
        && sufficient(evidence, on_nodes.collect()).is_some();
    faults.retain(|fault| match fault.action() {
        Action::Node(OnNode::SkewClock { .. } | OnNode::StopClock) => is_here(fault),
        Action::Node(OnNode::SlowDisk { .. } | OnNode::FillDisk) => commit_waited,
        Action::Message(OnMessage::Delay(_) | OnMessage::Throttle { .. }) => {
            needs_quorum && ends_here(fault)
        }
        _ => applied.waited_for_leader && hinders_commits(fault),
    });
    faults
}
