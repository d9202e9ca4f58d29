//! What a rehearsal has not shown.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::Operation;

use super::observations::Observations;
use super::outage::Outage;

pub(super) fn warnings(seen: &Observations, outages: &[Outage]) -> Vec<String> {
    let mut warnings = Vec::new();
    // An outage of a standby region is expected to go unnoticed, but not every outage of a kind.
    let mut tested: BTreeMap<&str, bool> = BTreeMap::new();
    for outage in outages {
        *tested.entry(&outage.symptom).or_default() |= outage.affected;
    }
    let untested = tested.into_iter().filter(|it| !it.1);
    warnings.extend(untested.map(|(symptom, _)| {
        format!("not tested: {symptom}, since the service was not using the region at the time")
    }));
    if outages.iter().all(|it| it.failover_ms.is_none()) {
        return warnings;
    }
    if seen.has_background_requests() {
        warnings.push("keys were also used between the probes, as by a health check: the failovers and failbacks include those requests".into());
    }
    let regions: BTreeSet<_> = seen.keys.values().flat_map(|it| it.keys()).collect();
    for region in regions {
        let mut served = seen
            .requests
            .iter()
            .filter(|it| it.region == *region && it.has_served());
        if served.clone().next().is_none() {
            warnings.push(format!(
                "not tested: the aliases and permissions in {region}, which served no request"
            ));
        } else if served.clone().any(|it| it.has_encrypted())
            && served.all(|it| it.operation != Operation::Decrypt)
        {
            warnings.push(format!(
                "not tested: the permission to decrypt in {region}; add a probe that decrypts"
            ));
        }
    }
    warnings
}
