//! What an application does that works, and that AWS advises against all the same.

mod usage;

use std::collections::BTreeSet;

use meridian_kms::RegionName;
use serde::Serialize;

use crate::application::requests::{End, Requests, Target};
pub(super) use usage::Usage;
use usage::{KeyUsage, PLAINTEXT_MAX, Share};

/// Something that an application does as a rule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Habit {
    pub seen: String,
    /// Why it goes wrong one day.
    pub risk: &'static str,
    /// What to do instead.
    pub instead: &'static str,
}

/// What habits are recognised from.
struct Evidence<'a> {
    regions: &'a [RegionName],
    requests: &'a Requests,
    usage: &'a Usage,
}

/// How a habit is recognised.
struct Rule {
    seen: fn(&Evidence<'_>) -> Option<String>,
    risk: &'static str,
    instead: &'static str,
}

static RULES: [Rule; 7] = [
    Rule {
        seen: context_is_left_out,
        risk: "without an encryption context, one ciphertext can be swapped for another unnoticed",
        instead: "give each ciphertext an encryption context, such as the ID of its record",
    },
    Rule {
        seen: key_is_left_out,
        risk: "without a KeyId, KMS decrypts with any key that the caller is allowed to use",
        instead: "pass KeyId in each Decrypt request",
    },
    Rule {
        seen: data_comes_in_pieces,
        risk: "each chunk is a request that counts against the request quota",
        instead: "use envelope encryption: call GenerateDataKey once and encrypt the data locally",
    },
    Rule {
        seen: key_is_described_before_each_use,
        risk: "it doubles the requests, and the key state can change between the two",
        instead: "use the key, and handle the error if it cannot be used",
    },
    Rule {
        seen: gives_up_at_once,
        risk: "KMS throttles requests whenever the account exceeds its request quota",
        instead: "let the SDK retry with exponential backoff",
    },
    Rule {
        seen: repeats_what_was_refused,
        risk: "the error stays the same, and the retries count against the request quota",
        instead: "retry only after throttling, server errors and timeouts",
    },
    Rule {
        seen: names_the_key_of_another_region,
        risk: "an ARN is valid only in its own region, so the request fails in any other",
        instead: "refer to a multi-Region key by its key ID, or by an alias that exists in each region",
    },
];

/// Calls of one habit, at least: once is no rule.
const OFTEN: usize = 3;

/// Errors with which KMS asks to be called again.
const TRANSIENT: [&str; 3] = [
    "ThrottlingException",
    "KMSInternalException",
    "DependencyTimeoutException",
];

/// Errors that only another request can avoid.
const FINAL: [&str; 7] = [
    "ValidationException",
    "InvalidCiphertextException",
    "IncorrectKeyException",
    "InvalidKeyUsageException",
    "InvalidArnException",
    "UnsupportedOperationException",
    "MalformedPolicyDocumentException",
];

/// Reads them out of the requests of an application.
pub(super) fn habits(regions: &[RegionName], requests: &Requests, usage: &Usage) -> Vec<Habit> {
    let evidence = Evidence {
        regions,
        requests,
        usage,
    };
    let habit = |rule: &Rule| {
        Some(Habit {
            seen: (rule.seen)(&evidence)?,
            risk: rule.risk,
            instead: rule.instead,
        })
    };
    RULES.iter().filter_map(habit).collect()
}

fn context_is_left_out(run: &Evidence<'_>) -> Option<String> {
    let (key, usage) = run.usage.first(|it| it.context.is_mixed())?;
    let Share { lacking, all } = usage.context;
    Some(format!(
        "{lacking} of {all} ciphertexts under {key} have no encryption context"
    ))
}

fn key_is_left_out(run: &Evidence<'_>) -> Option<String> {
    let (key, usage) = run.usage.first(|it| it.named_in_decrypt.is_mixed())?;
    let Share { lacking, all } = usage.named_in_decrypt;
    Some(format!(
        "{lacking} of {all} Decrypt requests for {key} have no KeyId"
    ))
}

fn data_comes_in_pieces(run: &Evidence<'_>) -> Option<String> {
    let (key, usage) = run.usage.first(|it| it.full_plaintexts >= OFTEN)?;
    let pieces = usage.full_plaintexts;
    Some(format!(
        "{pieces} Encrypt requests for {key} have {PLAINTEXT_MAX} bytes each"
    ))
}

fn key_is_described_before_each_use(run: &Evidence<'_>) -> Option<String> {
    let described_uses = |key: &KeyUsage| {
        let mut regions = key.regions.values();
        let found = regions.find(|it| it.uses >= OFTEN && it.uses_after_describe == it.uses);
        found.map(|it| it.uses)
    };
    let (key, usage) = run.usage.first(|it| described_uses(it).is_some())?;
    let uses = described_uses(usage)?;
    Some(format!(
        "DescribeKey is called before each of {uses} uses of {key}"
    ))
}

fn gives_up_at_once(run: &Evidence<'_>) -> Option<String> {
    let mut later = BTreeSet::new();
    let mut earliest = None;
    for request in run.requests.iter().rev() {
        // Perhaps the application itself tries again, or asks another region.
        let is_last = later.insert((request.target.operation, request.subject));
        if let Some(code) = run.requests.code(request.first.end)
            && is_last
            && request.retries.is_empty()
            && TRANSIENT.contains(&code)
        {
            earliest = Some((request.target, code));
        }
    }
    let (Target { region, operation }, code) = earliest?;
    let (region, operation) = (&run.regions[region], operation.name());
    Some(format!(
        "{operation} in {region} is not retried after {code}"
    ))
}

fn repeats_what_was_refused(run: &Evidence<'_>) -> Option<String> {
    let calls = run.requests.iter().flat_map(|request| {
        request.attempts().map(move |attempt| {
            let code = run.requests.code(attempt.end)?;
            let by_fault = matches!(attempt.end, End::Refused { by_fault: true, .. });
            let what = (request.target, code, request.body?, request.subject.epoch);
            (!by_fault && FINAL.contains(&code)).then_some(what)
        })
    });
    let (mut repeated, mut times) = (None, 0);
    for refused in calls {
        if refused.is_some() && refused == repeated {
            times += 1;
        } else if times >= OFTEN {
            break;
        } else {
            (repeated, times) = (refused, 1);
        }
    }
    let (Target { region, operation }, code, ..) = repeated.filter(|_| times >= OFTEN)?;
    let (region, operation) = (&run.regions[region], operation.name());
    Some(format!(
        "the same {operation} was sent {times} times to {region}, and failed each time with {code}"
    ))
}

fn names_the_key_of_another_region(run: &Evidence<'_>) -> Option<String> {
    run.usage.arn_regions.iter().find_map(|(target, home)| {
        let (called, operation) = (&run.regions[target.region], target.operation.name());
        (home != called.as_str())
            .then(|| format!("{operation} in {called} uses a key ARN of {home}"))
    })
}

#[cfg(test)]
mod tests;
