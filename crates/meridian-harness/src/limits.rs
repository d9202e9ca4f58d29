//! Whether an application has kept within its limits.

use meridian_analysis::{Application, AtRisk, Case, OperationSummary};
use meridian_scenario::{Limit, LimitKind};

/// A case for each limit.
pub fn cases(limits: &[Limit], application: &Application) -> Vec<Case> {
    let case = |limit: &Limit| Case {
        name: limit.to_string(),
        failure: failure(limit, application),
    };
    limits.iter().map(case).collect()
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
        LimitKind::Succeeded(_) | LimitKind::Answered(_) | LimitKind::RecoversWithin(_) => {}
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
            let took = meridian_scenario::Span::of_ms(it.recovery_ms);
            format!("{operation} in {region} took {took} to recover")
        }),
        LimitKind::KeysLeft(_) | LimitKind::ReplicasCanDecrypt => None,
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
            longest_outage_ms: 900,
            recovery_ms: 700,
        };
        let application = Application {
            operations: vec![operation("us-east-1", 10), operation("eu-west-1", 9)],
            ..Application::default()
        };
        let failures = |limit: &str| {
            cases(&[limit.parse().unwrap()], &application)[0]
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
