//! Whether an application has kept within its limits.

use meridian_analysis::service::ServiceResult;
use meridian_analysis::{Application, AtRisk, Case, OperationSummary};
use meridian_scenario::{Limit, LimitKind, Span};

use crate::trace::Trace;
use crate::trace::audit::{EARLY_EXPIRY, early_expiries};

/// A case for each limit. Unless one allows probes to fail, all must succeed.
pub fn cases(
    limits: &[Limit],
    application: &Application,
    service: Option<&ServiceResult>,
    trace: &Trace,
) -> Vec<Case> {
    let case = |limit: &Limit| Case {
        name: limit.to_string(),
        failure: match service.filter(|_| limit.what.needs_service()) {
            Some(service) => service_failure(&limit.what, service),
            None if limit.what == LimitKind::NoEarlyExpiry => early_expiries(trace)
                .first()
                .map(|it| format!("after {} in {}, {EARLY_EXPIRY}", it.operation, it.region)),
            None => failure(limit, application),
        },
    };
    let allows_failures = |it: &Limit| matches!(it.what, LimitKind::ProbesSucceeded(_));
    let all_probes = Limit {
        operation: None,
        what: LimitKind::ProbesSucceeded(100.0),
    };
    let implied = (service.is_some() && !limits.iter().any(allows_failures)).then_some(&all_probes);
    implied.into_iter().chain(limits).map(case).collect()
}

/// Ciphertexts that the replicas of their key cannot decrypt, and that in words.
pub fn missing_material(application: &Application) -> Option<(&AtRisk, String)> {
    let risk = application.at_risk.iter().find(|it| it.replicated > 0)?;
    let (region, count) = (&risk.region, risk.replicated);
    let plural = if count == 1 { "" } else { "s" };
    let words = format!(
        "{count} ciphertext{plural} can be decrypted only in {region}: the other regions lack the key material"
    );
    Some((risk, words))
}

/// Why the limit is not met: nothing was measured, or the first operation in a region that breaks it.
fn failure(limit: &Limit, application: &Application) -> Option<String> {
    match limit.what {
        LimitKind::KeysLeft(most) => {
            let left = application.keys_left;
            return (left > most).then(|| format!("{left} keys are left"));
        }
        LimitKind::ReplicasCanDecrypt => return missing_material(application).map(|it| it.1),
        _ if limit.what.needs_service() => {
            return Some("not measured: the service has no result".into());
        }
        _ => {}
    }
    let wanted = limit.operation.map(|it| it.name());
    let is_measured = |it: &&OperationSummary| wanted.is_none_or(|name| name == it.operation);
    let mut measured = application.operations.iter().filter(is_measured).peekable();
    if measured.peek().is_none() {
        let calls = wanted.unwrap_or("KMS");
        return Some(format!(
            "not measured: the application made no {calls} call"
        ));
    }
    if let LimitKind::SucceededAcrossRegions(share) = limit.what {
        return across_regions(share, &measured.collect::<Vec<_>>());
    }
    measured.find_map(|it| broken(&limit.what, it))
}

fn broken(limit: &LimitKind, it: &OperationSummary) -> Option<String> {
    let (operation, region) = (it.operation, &it.region);
    match limit {
        LimitKind::Succeeded(share) | LimitKind::Answered(share) => {
            let answered = it.answered as f64 * 100.0 / it.requests.max(1) as f64;
            (answered < *share).then(|| {
                let (answered, requests) = (it.answered, it.requests);
                format!("{answered} of {requests} {operation} requests in {region} succeeded")
            })
        }
        LimitKind::RecoversWithin(span) => (it.recovery_ms > span.ms()).then(|| {
            let took = Span::of_ms(it.recovery_ms);
            format!("{operation} in {region} took {took} to recover")
        }),
        _ => None,
    }
}

fn across_regions(share: f64, operations: &[&OperationSummary]) -> Option<String> {
    let answered: usize = operations.iter().map(|it| it.answered).sum();
    let requests: usize = operations
        .iter()
        .map(|it| it.requests - it.failed_over)
        .sum();
    (answered as f64 * 100.0 < share * requests as f64)
        .then(|| format!("{answered} of {requests} requests succeeded in any region"))
}

fn service_failure(limit: &LimitKind, service: &ServiceResult) -> Option<String> {
    let not_measured = |why: &str| Some(format!("not measured: {why}"));
    let exceeds = |ms: Option<i64>, most: &Span| ms.is_none_or(|it| it > most.ms());
    let mut failovers = service.affecting().filter(|it| it.failover_ms.is_some());
    match limit {
        _ if service.probes == 0 => not_measured("the service got no probes"),
        LimitKind::ProbesSucceeded(share) => service.probes_text().filter(|_| {
            service.succeeded as f64 * 100.0 < share * (service.probes - service.excused) as f64
        }),
        LimitKind::KeysHaveReplicas => service.key_problems.first().cloned(),
        LimitKind::FailsOverWithin(_)
            if service.affecting().next().is_none() && !service.has_started_in_outage() =>
        {
            not_measured(match service.failure {
                Some(_) => "the service ended first",
                None => "no outage hit a region that the service was using",
            })
        }
        LimitKind::FailsOverWithin(most) => {
            let outage = service
                .affecting()
                .find(|it| exceeds(it.failover_ms, most))?;
            Some(format!(
                "failover from {}: {}",
                outage.title(),
                outage.failover
            ))
        }
        LimitKind::FailsBackWithin(_) if failovers.clone().next().is_none() => {
            not_measured("the service never failed over")
        }
        LimitKind::FailsBackWithin(_) if service.has_background_requests => {
            not_measured("keys were also used between the probes")
        }
        LimitKind::FailsBackWithin(_) if failovers.clone().any(|it| !it.could_fail_back) => {
            not_measured("the service sent no request after an outage")
        }
        LimitKind::FailsBackWithin(most) => {
            let outage = failovers.find(|it| exceeds(it.failback_ms, most))?;
            Some(format!(
                "failback to {}: {}",
                outage.title(),
                outage.failback
            ))
        }
        LimitKind::CiphertextsDecrypt if service.ciphertexts.encrypted == 0 => {
            not_measured("the service encrypted nothing during an outage")
        }
        LimitKind::CiphertextsDecrypt => service
            .ciphertexts_text()
            .filter(|_| !service.ciphertexts.problems.is_empty()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_names_the_region_that_breaks_it() {
        let operation = |region: &str, answered| OperationSummary {
            region: region.into(),
            operation: "Decrypt",
            requests: 10,
            answered,
            failed_over: 0,
            longest_outage_ms: 900,
            recovery_ms: 700,
        };
        let application = Application {
            operations: vec![operation("us-east-1", 10), operation("eu-west-1", 9)],
            ..Application::default()
        };
        let failures = |limit: &str| {
            cases(
                &[limit.parse().unwrap()],
                &application,
                None,
                &Trace::default(),
            )[0]
            .failure
            .clone()
        };
        assert_eq!(failures("Decrypt answered 90%"), None);
        assert!(
            failures("Encrypt answered 100%")
                .unwrap()
                .contains("no Encrypt call")
        );
        assert_eq!(
            failures("succeeded 99.9%").as_deref(),
            Some("9 of 10 Decrypt requests in eu-west-1 succeeded")
        );
        assert_eq!(failures("recovers within 700ms"), None);
        assert!(failures("recovers within 500ms").unwrap().contains("700ms"));
    }
}
