//! How the cost of a simulated scenario grows with its workload, and with the runs of one step.

use super::growth;
use crate::Effort;
use crate::program::Program;
use crate::report::Report;

const HEAD: &str = "version: 1\nname: long\ntime_limit: 100d\n";

/// `#` stands for the number of requests.
const CASES: [(&str, &str); 4] = [
    ("workload", "workload: {clients: 8, operations: #}"),
    (
        "workload with stale reads",
        "profile: aws-worst\nworkload: {clients: 8, operations: #}",
    ),
    (
        "workload with crashed nodes",
        "workload: {clients: 8, operations: #}
timeline:
  - {at: 1s, for: 1s, fault: {node: us-east-1/1, crash: {}}}
  - {at: 1s, for: 99d, fault: {node: eu-west-1/2, crash: {}}}",
    ),
    (
        "repeated step",
        "keys: [{name: k, origin: generated, region: us-east-1}]
timeline:
  - {every: 10ms, times: #, region: us-east-1, call: {encrypt: {key: k, as: c}}}",
    ),
];

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let requests = effort.scaled(10_000);
    let files = [("long.yaml", 10 * requests), ("short.yaml", requests)];
    for (case, body) in CASES {
        for (file, count) in files {
            let text = HEAD.to_owned() + &body.replace('#', &count.to_string());
            std::fs::write(directory.path().join(file), text)?;
        }
        let [long, short] = files.map(|(file, _)| ["scenario", "run", file, "--simulate"]);
        let compared = meridian.compare(directory.path(), effort.rounds, [&long, &short]);
        growth::rows(report, case, compared.await?.0);
    }
    Ok(())
}
