//! Selects the requests that `meridian logs` prints.

use std::collections::HashSet;
use std::time::{Duration, UNIX_EPOCH};

use clap::Args;
use futures::future::join_all;
use meridian_client::Cluster;
use meridian_client::key_list::aliases;
use meridian_client::locate::alias_name;
use meridian_kms::KeyId;
use meridian_proto::v1::LoggedRequest;

use super::record::is_failed;

/// A region that is down must not hold up the log that explains it.
const ALIAS_TIMEOUT: Duration = Duration::from_secs(2);
/// Keys that one alias has pointed to.
const KEYS_MAX: usize = 10_000;

#[derive(Args, Default)]
#[command(next_help_heading = "Filters")]
pub struct FilterArgs {
    /// Only requests that failed
    #[arg(long)]
    failed: bool,
    /// Only requests to these regions
    #[arg(long, value_name = "REGION,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    region: Vec<String>,
    /// Only these operations, such as Decrypt
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    operation: Vec<String>,
    /// Only requests for this key: key ID, key ARN, alias or alias ARN
    ///
    /// An alias also matches requests that named its key by ID or ARN. To resolve it, the command
    /// calls ListAliases in each region.
    #[arg(long, value_name = "KEY")]
    key: Option<String>,
    /// Only callers whose ARN contains this text
    #[arg(long, value_name = "TEXT")]
    caller: Option<String>,
    /// Only these results: ok, or an error code such as NotFoundException
    #[arg(long, value_name = "CODE,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    result: Vec<String>,
    /// Only requests newer than this, such as 5m
    #[arg(long, value_name = "DURATION", value_parser = meridian_input::duration::parse)]
    since: Option<Duration>,
    /// Include the lookups of the web console, the command line and the test fixtures
    #[arg(long)]
    all: bool,
}

pub struct Filter {
    args: FilterArgs,
    since_ms: u128,
    /// The value of --key, if it is an alias without an ARN.
    alias: Option<String>,
    /// IDs of the keys that --key stands for.
    key_ids: HashSet<String>,
}

impl Filter {
    pub async fn new(args: FilterArgs, cluster: &Cluster) -> Filter {
        let mut filter = Filter::unresolved(args);
        if let Some(alias) = &filter.alias {
            filter.key_ids = targets(cluster, alias).await;
        }
        filter
    }

    fn unresolved(args: FilterArgs) -> Filter {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default();
        let since = args.since.map(|since| now.saturating_sub(since));
        let key = args.key.as_deref().filter(|it| !it.starts_with("arn:"));
        let id = key.filter(|it| it.parse::<KeyId>().is_ok());
        Filter {
            since_ms: since.unwrap_or_default().as_millis(),
            alias: key.filter(|_| id.is_none()).map(alias_name),
            key_ids: id.map(str::to_owned).into_iter().collect(),
            args,
        }
    }

    pub fn apply(&mut self, mut records: Vec<LoggedRequest>) -> Vec<LoggedRequest> {
        // The log itself says which key an alias meant, also if it is newer than this command.
        for record in &records {
            let (named, id) = (record.key_id(), key_id(record.key_arn()));
            if self.is_alias(named) && !id.is_empty() && self.key_ids.len() < KEYS_MAX {
                self.key_ids.insert(id.to_owned());
            }
        }
        records.retain(|record| self.matches(record));
        records
    }

    fn is_alias(&self, named: &str) -> bool {
        let name = named.rsplit(':').next();
        self.alias.as_deref().is_some_and(|it| name == Some(it))
    }

    fn matches(&self, record: &LoggedRequest) -> bool {
        let args = &self.args;
        let is_one_of = |value: &str, values: &[String]| {
            values.is_empty() || values.iter().any(|it| it.eq_ignore_ascii_case(value))
        };
        let is_key = |key: &String| {
            let names = [record.key_id(), record.key_arn()];
            let means_it = |it: &str| self.is_alias(it) || self.key_ids.contains(key_id(it));
            names.into_iter().any(|it| it == key || means_it(it))
        };
        let is_caller = |text: &String| record.caller().contains(text.as_str());
        let time_ms = u128::try_from(record.time_ms).unwrap_or_default();
        (!args.failed || is_failed(record))
            && (args.all || !record.lookup)
            && is_one_of(record.region(), &args.region)
            && is_one_of(&record.operation, &args.operation)
            && is_one_of(&record.result, &args.result)
            && args.key.as_ref().is_none_or(is_key)
            && args.caller.as_ref().is_none_or(is_caller)
            && time_ms >= self.since_ms
    }
}

/// The ID in a key ARN; any other text as it is.
fn key_id(key: &str) -> &str {
    key.split_once(":key/").map_or(key, |(_, id)| id)
}

/// The IDs of the keys that have this alias. Reading the log does not need the permission to list
/// aliases, so errors are ignored.
async fn targets(cluster: &Cluster, alias: &str) -> HashSet<String> {
    let regions = cluster.regions().await.unwrap_or_default();
    let lists = regions.iter().map(|it| aliases(it, None));
    let lists = join_all(lists.map(|list| tokio::time::timeout(ALIAS_TIMEOUT, list))).await;
    let pairs = lists.into_iter().flatten().flatten().flatten();
    let named = pairs.filter(|(_, name)| name == alias);
    named.map(|(key_id, _)| key_id).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const ID: &str = "mrk-00000000000000000000000000000001";

    /// The positions of the records that pass.
    fn passing(args: FilterArgs) -> Vec<u64> {
        let arn = format!("arn:aws:kms:us-east-1:000000000000:key/{ID}");
        let now = u64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
        let records = vec![
            json!({"id": "0", "result": "ok", "key_arn": arn, "time_ms": now}),
            json!({"id": "1", "result": "ok", "key_arn": arn, "key_id": "alias/a"}),
            json!({"id": "2", "result": "NotFoundException", "key_id": "alias/ab"}),
            json!({"id": "3", "result": "ok", "lookup": true, "operation": "ListKeys"}),
            json!({"id": "4", "result": "ok", "client": "console", "operation": "Encrypt"}),
        ];
        let passed =
            Filter::unresolved(args).apply(serde_json::from_value(records.into()).unwrap());
        passed.iter().map(|it| it.id.parse().unwrap()).collect()
    }

    #[test]
    fn a_key_is_found_by_any_of_its_names() {
        let key = |key: &str| {
            passing(FilterArgs {
                key: Some(key.into()),
                ..FilterArgs::default()
            })
        };
        let arn = format!("arn:aws:kms:us-east-1:000000000000:key/{ID}");
        for name in ["a", "alias/a", ID, &arn] {
            assert_eq!(key(name), [0, 1], "{name}");
        }
        assert_eq!(key("ab"), [2]);
    }

    #[test]
    fn lookups_are_hidden_by_default() {
        assert_eq!(passing(FilterArgs::default()), [0, 1, 2, 4]);
        let all = FilterArgs {
            all: true,
            ..FilterArgs::default()
        };
        assert_eq!(passing(all), [0, 1, 2, 3, 4]);
    }

    #[test]
    fn since_leaves_out_older_requests() {
        let recent = FilterArgs {
            since: Some(Duration::from_secs(3_600)),
            ..FilterArgs::default()
        };
        assert_eq!(passing(recent), [0]);
    }
}
