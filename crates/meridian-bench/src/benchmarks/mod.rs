//! One file for each benchmark, and their list.

mod active_faults;
mod create_key;
mod disk;
mod enforcement;
mod from_audit;
mod growth;
mod grpc_wire;
mod idle;
mod imported_rotation;
mod json_wire;
mod long_report;
mod long_scenario;
mod long_workload;
mod many_regions;
mod many_streams;
pub mod memory;
mod moto;
mod pending_rotation;
mod policy_wildcards;
mod races;
mod request_log;
mod reset;
mod seed;
mod seed_import;
mod simulate;
mod start;
mod steady_memory;
mod test_run;

use clap::ValueEnum;

use crate::Effort;
use crate::report::Report;

/// What can be measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Benchmark {
    /// Encrypt over gRPC against a null unary RPC
    EncryptGrpc,
    /// Decrypt over gRPC against a null unary RPC
    DecryptGrpc,
    /// Encrypt over AWS JSON against a null POST
    EncryptJson,
    /// Decrypt over AWS JSON against a null POST
    DecryptJson,
    /// Encrypt over AWS JSON with authorization enforced, against `open`
    EncryptEnforced,
    /// Encrypt over AWS JSON with the request log on, against off
    RequestLog,
    /// Durable writes of three processes against etcd's puts
    #[value(alias = "create-alias")]
    CreateKey,
    /// The same writes with the Raft stream against gRPC alone
    RaftStream,
    /// Start, Encrypt and reset against moto's server
    Moto,
    /// From the last replica's import to PENDING_ROTATION at the primary
    PendingRotation,
    /// CPU time of an imported rotation with RSA_4096 wrapping keys, after a reset
    ImportedRotation,
    /// Resident memory for each key and node
    Memory,
    /// Resident memory late in a long run against earlier in it
    SteadyMemory,
    /// Disk space of a region whose keys have changed many times
    Disk,
    /// Time from starting a cluster to its first leaders
    Start,
    /// CPU time, wakeups and memory of `meridian up` without requests
    Idle,
    /// Time, memory and size of a report of 27,000 calls
    LongReport,
    /// `meridian test` with refused calls against answered ones
    RefusedCalls,
    /// Memory of `meridian test` with a million calls
    MillionCalls,
    /// A run that finds its races, against one that does not
    Races,
    /// A simulated scenario against one with a tenth of the steps
    LongScenario,
    /// A simulated workload against one with a tenth of the requests
    LongWorkload,
    /// `meridian simulate` on all cores against one thread
    Simulate,
    /// CPU time of a reset against that of a start
    Reset,
    /// Start with a seed file of 10,000 keys against one of 1,000
    Seed,
    /// `seed import` of 10,000 keys against 1,000, and a start with the result
    SeedImport,
    /// Encrypt with 1,000 faults in another region against one
    ActiveFaults,
    /// Encrypt under a policy with long wildcard patterns against a tenth of the length
    PolicyWildcards,
    /// `scenario from-audit` of 20,000 records against 2,000, and playing the result
    FromAudit,
    /// CPU time of a write with 1,000 streams on other keys against none
    ManyStreams,
    /// CPU time to replicate a key into 34 regions against 17
    ManyRegions,
}

impl Benchmark {
    /// All of them, in the order of the list.
    pub fn all() -> Vec<Benchmark> {
        Benchmark::value_variants().to_vec()
    }

    /// What it measures, in a line.
    pub fn title(self) -> &'static str {
        match self {
            Benchmark::EncryptGrpc => "Encrypt of 256 B over gRPC against a null unary RPC",
            Benchmark::DecryptGrpc => "Decrypt of 256 B over gRPC against a null unary RPC",
            Benchmark::EncryptJson => "Encrypt of 256 B over AWS JSON against a null POST",
            Benchmark::DecryptJson => "Decrypt of 256 B over AWS JSON against a null POST",
            Benchmark::EncryptEnforced => {
                "Encrypt of 256 B over AWS JSON, authorization enforced against open"
            }
            Benchmark::RequestLog => "Encrypt of 256 B over AWS JSON, request log on against off",
            Benchmark::CreateKey => "Durable writes: CreateKey, three processes, against etcd",
            Benchmark::RaftStream => "Durable writes: the Raft stream against gRPC alone",
            Benchmark::Moto => "`meridian up --ephemeral` against `moto_server`",
            Benchmark::PendingRotation => {
                "Last import answered, to PENDING_ROTATION at the primary"
            }
            Benchmark::ImportedRotation => "An imported rotation with RSA_4096 wrapping keys",
            Benchmark::Memory => "Resident memory: a cluster with keys against one without",
            Benchmark::SteadyMemory => "Resident memory of `meridian up` under steady traffic",
            Benchmark::Disk => "Disk space of three nodes in one process",
            Benchmark::Start => "Start of a cluster",
            Benchmark::Idle => "`meridian up` without requests",
            Benchmark::LongReport => "The report of a long simulated run with faults",
            Benchmark::RefusedCalls => "`meridian test`: refused calls against answered ones",
            Benchmark::MillionCalls => "`meridian test`: memory of a long run",
            Benchmark::Races => "`meridian test`: finding the races of a run",
            Benchmark::LongScenario => "A simulated scenario against one with a tenth of the steps",
            Benchmark::LongWorkload => "A simulated workload against a tenth of the requests",
            Benchmark::Simulate => "`meridian simulate`: all cores against one thread",
            Benchmark::Reset => "Reset of an ephemeral cluster, three regions of three nodes",
            Benchmark::Seed => "`meridian up` with a seed file against a tenth of the keys",
            Benchmark::SeedImport => "`meridian seed import` against a tenth of the keys",
            Benchmark::ActiveFaults => "Encrypt with many faults in another region against one",
            Benchmark::PolicyWildcards => "Encrypt under a long wildcard pattern against a tenth",
            Benchmark::ManyStreams => "A write with streams on other keys against none",
            Benchmark::ManyRegions => "Replicating a key everywhere, against half the regions",
            Benchmark::FromAudit => "A CloudTrail log against one with a tenth of the records",
        }
    }

    /// Measures it.
    ///
    /// # Errors
    /// A server does not start, or does not answer as it should.
    pub async fn run(self, effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
        match self {
            Benchmark::EncryptGrpc => grpc_wire::encrypt(effort, report).await,
            Benchmark::DecryptGrpc => grpc_wire::decrypt(effort, report).await,
            Benchmark::EncryptJson => json_wire::encrypt(effort, report).await,
            Benchmark::DecryptJson => json_wire::decrypt(effort, report).await,
            Benchmark::EncryptEnforced => enforcement::run(effort, report).await,
            Benchmark::RequestLog => request_log::run(effort, report).await,
            Benchmark::CreateKey => create_key::run(effort, report).await,
            Benchmark::PendingRotation => pending_rotation::run(effort, report).await,
            Benchmark::ImportedRotation => imported_rotation::run(effort, report).await,
            Benchmark::RaftStream => create_key::raft_stream(effort, report).await,
            Benchmark::Moto => moto::run(effort, report).await,
            Benchmark::Memory => memory::run(effort, report).await,
            Benchmark::SteadyMemory => steady_memory::run(effort, report).await,
            Benchmark::Disk => disk::run(report).await,
            Benchmark::Start => start::run(effort, report).await,
            Benchmark::Idle => idle::run(effort, report).await,
            Benchmark::LongReport => long_report::run(effort, report).await,
            Benchmark::RefusedCalls => test_run::refused(effort, report).await,
            Benchmark::MillionCalls => test_run::memory(effort, report).await,
            Benchmark::Races => races::run(effort, report).await,
            Benchmark::LongScenario => long_scenario::run(effort, report).await,
            Benchmark::LongWorkload => long_workload::run(effort, report).await,
            Benchmark::Simulate => simulate::run(effort, report).await,
            Benchmark::Reset => reset::run(effort, report).await,
            Benchmark::Seed => seed::run(effort, report).await,
            Benchmark::SeedImport => seed_import::run(effort, report).await,
            Benchmark::ActiveFaults => active_faults::run(effort, report).await,
            Benchmark::PolicyWildcards => policy_wildcards::run(effort, report).await,
            Benchmark::ManyStreams => many_streams::run(effort, report).await,
            Benchmark::ManyRegions => many_regions::run(effort, report).await,
            Benchmark::FromAudit => from_audit::run(effort, report).await,
        }
    }
}
