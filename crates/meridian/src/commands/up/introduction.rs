//! What `meridian up` says once its cluster runs.

use std::net::SocketAddr;

use meridian_node::RunningCluster;

use crate::commands::up::tls::Tls;
use crate::console::{Console, bad, bold, dim};
use crate::shell::shell_word;
use crate::table::Table;
use crate::trust::TRUST_VARIABLES;

/// What runs where, and lines to paste.
pub fn introduce(
    console: Console,
    cluster: &RunningCluster,
    kept: &str,
    tls: Option<&Tls>,
    has_others: bool,
) {
    let front_door = url(cluster.front_door());
    console.say(format!(
        "{} listens at {} and {kept}",
        bold("Meridian"),
        bold(&front_door)
    ));
    console.say("open that address in a browser to see its regions, keys and faults");
    console.say(who_may_call(cluster));
    console.say("");
    let mut table = Table::new(["REGION", "ITS OWN ENDPOINT", "NODES"]);
    for region in cluster.regions() {
        let ports: Vec<String> = region
            .nodes
            .iter()
            .map(|node| node.address.to_string())
            .collect();
        table.row([
            region.name.to_string(),
            url(region.address),
            ports.join(" "),
        ]);
    }
    console.table(&table);
    let first = cluster
        .regions()
        .first()
        .map(|region| region.name.to_string());
    console.say("");
    console.say(dim(match cluster.is_open() {
        true => "# for any AWS SDK and the AWS CLI, with any credentials",
        false => "# for any AWS SDK and the AWS CLI, with an access key of the seed",
    }));
    let scheme = if tls.is_some() { "https" } else { "http" };
    let place = cluster.front_door();
    let all = if has_others { &[""][..] } else { &[] };
    for service in ["_KMS", "_STS", "_IAM"].iter().chain(all) {
        console.say(format!(
            "export AWS_ENDPOINT_URL{service}={scheme}://{place}"
        ));
    }
    if cluster.is_open() {
        console.say("export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test");
    }
    console.say(format!(
        "export AWS_DEFAULT_REGION={}",
        first.unwrap_or_default()
    ));
    if let Some(file) = tls.and_then(|tls| tls.trusted.as_ref()) {
        for variable in TRUST_VARIABLES {
            console.say(format!(
                "export {variable}={}",
                shell_word(file.as_os_str())
            ));
        }
    }
    if !front_door.ends_with(":4599") {
        console.say(dim("# for the meridian commands"));
        console.say(format!("export MERIDIAN_ENDPOINT={front_door}"));
    }
    console.say("");
}

/// What is open to whom.
fn who_may_call(cluster: &RunningCluster) -> String {
    let is_reachable = !cluster.front_door().ip().is_loopback();
    match (cluster.is_open(), is_reachable) {
        (true, true) => bad("anybody who reaches this machine may use every key and inject faults"),
        (true, false) => "programs on this machine may use every key and inject faults".to_owned(),
        (false, _) => "callers sign, and policies decide, also about faults and time; \
                       /health and /metrics are open"
            .to_owned(),
    }
}

pub fn url(address: SocketAddr) -> String {
    format!("http://{address}")
}
