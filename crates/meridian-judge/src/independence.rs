//! R8: a region whose links are all cut or bad still serves every operation that needs no other
//! region.

use std::collections::BTreeSet;

use meridian_kms::Operation;

use crate::history::{HistoryEvent, Invoked};
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

/// Calls that began in regions that could not count on others.
#[derive(Clone, Default)]
pub struct Independence {
    open: BTreeSet<u64>,
}

const NAME: &str = "R8 independence";
const BAD_LINKS: &str = "R8, every link disturbed";

/// Errors of a cluster that could not serve a call.
const NOT_SERVED: [&str; 2] = ["NoLeader", "Unreachable"];

impl Promise for Independence {
    fn name(&self) -> &'static str {
        NAME
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let regions = context.regions.len();
        let (call, sound, why) = match seen {
            HistoryEvent::Invoke(call) => {
                // These two ask another region, and fail if it does not answer.
                let regional = !matches!(
                    call.operation,
                    Operation::ReplicateKey | Operation::UpdatePrimaryRegion
                );
                let surrounded = || context.disturbances.surround(call.region, regions);
                if regional && (call.cut_off || surrounded()) {
                    self.open.insert(call.call);
                }
                return Ok(());
            }
            HistoryEvent::Ok(returned) => {
                if let Some(call) = self.ended(returned.call, context) {
                    context.checked(if call.cut_off { NAME } else { BAD_LINKS });
                }
                return Ok(());
            }
            HistoryEvent::Fail {
                call,
                code,
                sound,
                by_fault: false,
                ..
            } if NOT_SERVED.contains(&code.as_str()) => (call, sound, code.as_str()),
            HistoryEvent::Unknown { call, sound, .. } => (call, sound, "no response"),
            HistoryEvent::Fail { call, .. } => {
                self.open.remove(call);
                return Ok(());
            }
            _ => return Ok(()),
        };
        match self.ended(*call, context) {
            Some(call) if *sound => Err(format!(
                "{} is isolated from the other regions and returned {why} for {}",
                context.name(call.region),
                call.operation.name()
            )
            .into()),
            Some(_) | None => Ok(()),
        }
    }

    fn outlives_put_back(&mut self, _: usize) -> bool {
        true
    }
}

impl Independence {
    fn ended<'a>(&mut self, call: u64, context: &PromiseContext<'a>) -> Option<&'a Invoked> {
        let was_alone = self.open.remove(&call);
        let call = context.open.get(&call)?;
        was_alone.then_some(call)
    }
}
