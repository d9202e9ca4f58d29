//! The examples in the help.

/// For each command: pairs of a comment and a command line, on alternate lines.
const EXAMPLES: &str = "
[meridian]
See what Meridian does, in a few seconds
meridian demo rotation
Start a cluster, then paste the `export` lines that it prints
meridian up
Run your tests with AWS's usual replication lag; this starts a cluster of its own
meridian test -- pytest tests/

[meridian up]
Start three regions at http://127.0.0.1:4599, with the data in ./meridian-data
meridian up
Start an in-memory cluster in the background, for a script or CI; `meridian down` stops it
meridian up --detach --ephemeral
Start with your keys and users, and with AWS's usual replication lag
meridian up --seed-file seed.yaml --profile aws-typical
Pick a free port and print the endpoints as JSON
meridian up --detach --ephemeral --listen 0 --output json

[meridian down]
Stop the cluster that `meridian up --detach` started
meridian down
Stop one of several clusters
meridian down --endpoint http://127.0.0.1:5599

[meridian seed]
Convert Terraform state into a seed file
meridian seed import terraform.tfstate > keys.yaml

[meridian seed import]
Convert Terraform state into a seed file
meridian seed import terraform.tfstate > keys.yaml
Convert what the AWS CLI printed in two regions
meridian seed import us-east-1.json eu-west-1.json > keys.yaml

[meridian status]
Show the leader, nodes, faults and clock of each region
meridian status

[meridian logs]
Watch what your application sends
meridian logs --follow
Find out why requests failed
meridian logs --failed
Show the last 20 Decrypt requests for one key in one region
meridian logs --operation Decrypt --key alias/orders --region eu-west-1 --tail 20

[meridian key]
Create a multi-Region key with a replica and an alias
meridian key create --region us-east-1 --replicate-to eu-west-1 --alias orders
Show its state in each region
meridian key show orders
Rotate it, and wait until every region uses the new key material
meridian key rotate orders

[meridian key create]
Create a symmetric key in the default region
meridian key create --alias orders
Create a multi-Region key with imported key material
meridian key create --replicate-to eu-west-1 --origin external --material random
Create a signing key
meridian key create --spec ECC_NIST_P256 --usage SIGN_VERIFY

[meridian key import]
Import new key material into every region, and keep a copy
meridian key import orders --material random --save material.bin --all-regions
Reimport it wherever it has expired or was deleted
meridian key import orders --again --material material.bin

[meridian key rotate]
Rotate a key whose key material KMS generates
meridian key rotate orders
Import new key material into every region, rotate to it, and show each change
meridian key rotate orders --material random --watch

[meridian key replicate]
Add two replica keys
meridian key replicate orders --to eu-west-1,ap-southeast-2

[meridian key move]
Make the replica key in eu-west-1 the primary key
meridian key move orders --to eu-west-1

[meridian key show]
Show a key by its alias
meridian key show alias/orders

[meridian key wait]
Wait until a new replica key can be used
meridian key wait orders --state Enabled --region eu-west-1 --timeout 1m
Wait until every region has acknowledged the new key material
meridian key wait orders --material-state PENDING_ROTATION

[meridian key enable]
Enable a key in all its regions
meridian key enable orders --all-regions

[meridian key disable]
Disable a key in one region
meridian key disable orders --region eu-west-1

[meridian key delete]
Delete a key in 7 days; `meridian clock advance 8d` skips the wait
meridian key delete orders --all-regions --days 7

[meridian key alias]
Add a second alias in every region of the key
meridian key alias orders billing --all-regions

[meridian chaos]
Take a region down for 30 seconds
meridian chaos crash eu-west-1 --for 30s
Partition two regions; both still serve clients
meridian chaos cut us-east-1 eu-west-1
Throttle the next three Decrypt requests
meridian chaos refuse us-east-1 ThrottlingException --operation Decrypt --first 3
End all faults
meridian chaos heal

[meridian chaos cut]
Partition two regions for 30 seconds
meridian chaos cut us-east-1 eu-west-1 --for 30s
Isolate one region from all others
meridian chaos cut eu-west-1

[meridian chaos crash]
Take a region down until `meridian chaos heal`
meridian chaos crash eu-west-1
Crash one node for 10 seconds
meridian chaos crash eu-west-1/2 --for 10s

[meridian chaos delay]
Add 2 seconds of replication lag between two regions
meridian chaos delay us-east-1 eu-west-1 2s
Add 500 ms of latency to Decrypt requests
meridian chaos delay us-east-1 500ms --operation Decrypt

[meridian chaos refuse]
Throttle one request in five
meridian chaos refuse us-east-1 ThrottlingException --probability 0.2

[meridian chaos lose]
Let the next CreateKey take effect, but return a timeout
meridian chaos lose us-east-1 --operation CreateKey --first 1

[meridian chaos stale]
Serve aliases as they were 5 seconds ago
meridian chaos stale eu-west-1 5s --part alias

[meridian chaos slow-replicas]
Keep new replica keys in the state Creating for a minute
meridian chaos slow-replicas eu-west-1 1m

[meridian chaos profile]
Add AWS's usual replication lag
meridian chaos profile aws-typical
Remove it again; other faults stay
meridian chaos profile instant

[meridian chaos heal]
End all faults
meridian chaos heal
End one fault
meridian chaos heal 0c2aaa05

[meridian chaos add]
Cut one direction of a link
meridian chaos add '{\"link\": {\"from\": \"us-east-1\", \"to\": \"eu-west-1\"}, \"cut\": {}}'

[meridian clock]
Finish the rotations, replication and timed faults of the next 10 minutes
meridian clock skip 10m
Trigger the automatic rotations and deletions of the next 400 days
meridian clock advance 400d

[meridian reset]
Start the next test from a clean state
meridian reset

[meridian snapshot]
Save the cluster
meridian snapshot save baseline.snapshot
Restore it as a new in-memory cluster
meridian up --from baseline.snapshot

[meridian test]
Run your tests with AWS's usual replication lag
meridian test -- pytest tests/
Compare a run without lag and a run with it
meridian test --profile instant,aws-typical -- npm test
Throttle the first three Encrypt attempts; each SDK retry is an attempt
meridian test --fault 'refuse us-east-1 ThrottlingException --operation Encrypt --first 3' -- pytest
Take a region down at the first Decrypt, and write an HTML report
meridian test --fault 'crash eu-west-1 at Decrypt' --report report -- go test ./...

[meridian hunt]
Find the faults that make your tests fail
meridian hunt -- pytest tests/
Try only two kinds of faults
meridian hunt --only regions-down,stale-read -- npm test
In CI, fail only for new findings
meridian hunt --baseline hunt-baseline.txt --require-complete --budget 10m -- go test ./...

[meridian run]
Run a program against the cluster that `meridian up` started
meridian run -- aws kms list-keys
Let it reach the real S3 as well
meridian run --allow s3.eu-west-1.amazonaws.com -- python app.py

[meridian demo]
Watch a key rotate across three regions
meridian demo rotation

[meridian replay]
List the incidents
meridian replay --list
Replay one in simulated time, in under a second
meridian replay half-imported-set --simulate
Replay it in real time, on a port that your application can use
meridian replay half-imported-set --listen 4599

[meridian scenario]
Validate a scenario file
meridian scenario check outage.yaml
Run it in simulated time
meridian scenario run outage.yaml --simulate

[meridian scenario run]
Run a scenario in simulated time
meridian scenario run outage.yaml --simulate
Run it in real time, and write an HTML report
meridian scenario run outage.yaml --report report

[meridian scenario from-audit]
Turn CloudTrail records into a scenario
meridian scenario from-audit cloudtrail.json > incident.yaml
Read a directory of log files, gzipped as CloudTrail delivers them
meridian scenario from-audit AWSLogs/111122223333/CloudTrail > incident.yaml

[meridian simulate]
Simulate 1,000 runs
meridian simulate --seeds 1000
Repeat one run, and print every event
meridian simulate --random-seed 7 --trace

[meridian verdict]
Check a cluster that was started with `meridian up --record history.jsonl`
meridian verdict --verbose
Check a history, and write an HTML report
meridian verdict history.jsonl --report report

[meridian node]
Run node 2 of eu-west-1
meridian node --config node.toml --region eu-west-1 --node-id 2

[meridian member]
Show the nodes of every region, with their roles and versions
meridian member list
Add a node that you have started with an empty data directory and `--joins true`
meridian member add us-east-1/4 --peer-address 10.0.0.4:4700
Record the new address of a node that you have restarted there
meridian member update us-east-1/2 --peer-address 10.0.0.7:4700
Remove a node, which you can then stop
meridian member remove us-east-1/1

[meridian secrets]
Create the secrets for two regions of three nodes
meridian secrets create --dir secrets --regions us-east-1,eu-west-1

[meridian health]
Readiness check: every region can read and write
meridian health
Liveness check of one node
meridian health --live --endpoint http://127.0.0.1:4600

[meridian env]
Print the variables for a cluster on the default port
meridian env
Print JSON that also hides your AWS credentials
meridian env --endpoint http://127.0.0.1:4599 --dir .aws-test

[meridian proto]
Write the files into proto/meridian/v1
meridian proto

[meridian completions]
Install the completions for bash
meridian completions bash > ~/.local/share/bash-completion/completions/meridian
";

/// Each command, such as `meridian key create`, with its lines.
fn sections() -> impl Iterator<Item = (&'static str, &'static str)> {
    EXAMPLES.split("\n[").filter_map(|it| it.split_once("]\n"))
}

/// The comment and the command line of each example of a command.
pub fn of(path: &str) -> Vec<(&'static str, &'static str)> {
    let section = sections().filter(|(name, _)| *name == path);
    let lines: Vec<&str> = section.flat_map(|(_, text)| text.lines()).collect();
    lines.chunks_exact(2).map(|it| (it[0], it[1])).collect()
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, Parser as _};

    use super::*;
    use crate::cli::Cli;

    /// The words of a line as a shell splits them, without a redirection.
    fn words(line: &str) -> Vec<String> {
        let line = line.split(" > ").next().unwrap();
        let script = format!(r"printf '%s\0' {line}");
        let mut shell = std::process::Command::new("sh");
        let printed = shell.args(["-fc", &script]).output().unwrap().stdout;
        let printed = String::from_utf8(printed).unwrap();
        printed.split_terminator('\0').map(Into::into).collect()
    }

    #[test]
    fn every_example_is_valid() {
        let top = Cli::command();
        for (path, text) in sections() {
            let mut names = path.split(' ').skip(1);
            let command = names.try_fold(&top, |command, name| command.find_subcommand(name));
            assert!(command.is_some(), "{path} is not a command");
            assert_eq!(of(path).len() * 2, text.lines().count(), "{path}");
            assert!(of(path)[0].1.starts_with(path), "{path}");
            for (_, line) in of(path) {
                if let Err(error) = Cli::try_parse_from(words(line)) {
                    panic!("{line}\n{error}");
                }
            }
        }
    }

    #[test]
    fn every_main_command_has_an_example() {
        for command in Cli::command().get_subcommands() {
            let path = format!("meridian {}", command.get_name());
            assert!(!of(&path).is_empty(), "{path}");
        }
    }
}
