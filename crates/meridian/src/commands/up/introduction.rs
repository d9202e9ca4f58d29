//! What `meridian up` says once its cluster runs.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::Path;

use meridian_node::{RegionPlace, RunningCluster};
use serde_json::{Map, Value, json};

use crate::commands::up::listen::reached;
use crate::commands::up::tls::Tls;
use crate::console::{bad, bold, dim};
use crate::table::Table;
use crate::trust::TRUST_VARIABLES;

/// What runs where, and lines to paste.
pub fn banner(
    cluster: &RunningCluster,
    data_dir: Option<&Path>,
    tls: Option<&Tls>,
    has_others: bool,
) -> Vec<String> {
    let front_door = url(cluster.front_door());
    let storage = match data_dir {
        Some(dir) => dir.display().to_string(),
        None => "memory".to_owned(),
    };
    let mut lines = vec![
        format!(
            "{} is listening at {} and stores its data in {storage}",
            bold("Meridian"),
            bold(&front_door)
        ),
        "open that URL in a browser for the web console".to_owned(),
        who_may_call(cluster),
        String::new(),
    ];
    let mut table = Table::new(["REGION", "REGIONAL ENDPOINT", "NODES"]);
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
    lines.extend(table.lines());
    lines.push(String::new());
    lines.push(dim(match cluster.is_open() {
        true => "# for any AWS SDK and the AWS CLI; any credentials work",
        false => "# for any AWS SDK and the AWS CLI; use an access key from the seed file",
    }));
    for line in environment(cluster, cluster.front_door(), tls, has_others) {
        let words = line
            .iter()
            .map(|(name, value)| format!("{name}={}", meridian_escape::shell(value)));
        lines.push(format!("export {}", words.collect::<Vec<_>>().join(" ")));
    }
    lines.push(dim(
        "# for gRPC clients; `meridian proto` writes the .proto files",
    ));
    let target = cluster.front_door().to_string();
    lines.push(format!(
        "export MERIDIAN_GRPC_TARGET={}",
        meridian_escape::shell(&target)
    ));
    if !front_door.ends_with(":4599") {
        lines.push(dim("# for the meridian commands"));
        let endpoint = meridian_escape::shell(&front_door);
        lines.push(format!("export MERIDIAN_ENDPOINT={endpoint}"));
    }
    lines.push(String::new());
    lines
}

/// The same for a program: the endpoints, and the variables that point clients at them.
pub fn addresses(cluster: &RunningCluster, tls: Option<&Tls>, has_others: bool) -> Value {
    let front_door = reached(cluster.front_door());
    let variables = environment(cluster, front_door, tls, has_others).concat();
    let variables = variables.into_iter();
    let mut variables: Map<String, Value> = variables
        .map(|(name, value)| (name.to_owned(), value.to_string_lossy().into()))
        .collect();
    variables.insert("MERIDIAN_ENDPOINT".into(), url(front_door).into());
    variables.insert("MERIDIAN_GRPC_TARGET".into(), front_door.to_string().into());
    let region = |region: &RegionPlace| {
        let nodes: Vec<String> = region
            .nodes
            .iter()
            .map(|it| url(reached(it.address)))
            .collect();
        json!({"name": region.name, "endpoint": url(reached(region.address)), "nodes": nodes})
    };
    let regions: Vec<Value> = cluster.regions().iter().map(region).collect();
    json!({"endpoint": url(front_door), "regions": regions, "environment": variables})
}

/// The variables for AWS clients, grouped into the lines that the banner prints.
fn environment(
    cluster: &RunningCluster,
    front_door: SocketAddr,
    tls: Option<&Tls>,
    has_others: bool,
) -> Vec<Vec<(&'static str, OsString)>> {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let endpoint = OsString::from(format!("{scheme}://{front_door}"));
    let services = [
        "AWS_ENDPOINT_URL_KMS",
        "AWS_ENDPOINT_URL_STS",
        "AWS_ENDPOINT_URL_IAM",
    ];
    let services = services
        .into_iter()
        .chain(has_others.then_some("AWS_ENDPOINT_URL"));
    let mut lines: Vec<_> = services
        .map(|name| vec![(name, endpoint.clone())])
        .collect();
    if cluster.is_open() {
        let credentials = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
        lines.push(credentials.map(|name| (name, "test".into())).into());
    }
    if let Some(first) = cluster.regions().first() {
        lines.push(vec![("AWS_DEFAULT_REGION", first.name.as_str().into())]);
    }
    if let Some(file) = tls.and_then(|tls| tls.trusted.as_ref()) {
        lines.extend(TRUST_VARIABLES.map(|name| vec![(name, file.into())]));
    }
    lines
}

/// What is open to whom.
fn who_may_call(cluster: &RunningCluster) -> String {
    let is_reachable = !cluster.front_door().ip().is_loopback();
    match (cluster.is_open(), is_reachable) {
        (true, true) => {
            bad("no authentication: any host that can connect can use every key and inject faults")
        }
        (true, false) => {
            "no authentication: any program on this machine can use every key and inject faults"
                .to_owned()
        }
        (false, _) => "authorization is enforced, also for faults and the clock; \
                       /health and /metrics need no credentials"
            .to_owned(),
    }
}

pub fn url(address: SocketAddr) -> String {
    format!("http://{address}")
}
