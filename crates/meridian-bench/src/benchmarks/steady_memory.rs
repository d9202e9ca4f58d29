//! Whether resident memory levels off while the same keys are used and changed. The first half of
//! the run fills the Raft logs, the request log and the console's events. The last quarter is then
//! compared with the third.

use meridian_proto::v1::{
    CreateKeyRequest, DescribeKeyRequest, GenerateDataKeyRequest, UpdateKeyDescriptionRequest,
};

use crate::Effort;
use crate::benchmarks::memory::mib;
use crate::grpc::connect;
use crate::kms::Region;
use crate::load::{Client, Load, median};
use crate::process::resident_bytes;
use crate::program::Program;
use crate::program::up::UpCommand;
use crate::report::{Report, Row, Target};
use crate::server::data_directory;

const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];
const CLIENTS: usize = 30;
const ITERATIONS: u64 = 300_000;
const REQUESTS_PER_ITERATION: u64 = 3;
const SAMPLES_PER_QUARTER: u64 = 10;
const GROWTH_MAX: f64 = 1.05;

struct KeyUser {
    region: Region,
    key: String,
    iterations: u64,
}

impl Client for KeyUser {
    async fn call(&mut self) -> anyhow::Result<()> {
        self.iterations += 1;
        let (kms, key_id) = (&mut self.region.kms, || Some(self.key.clone()));
        let unique = format!("{} {}", self.key, self.iterations);
        let generate = GenerateDataKeyRequest {
            key_id: key_id(),
            number_of_bytes: Some(32),
            encryption_context: [("order".to_owned(), unique.clone())].into(),
            ..Default::default()
        };
        kms.generate_data_key(generate).await?;
        let describe = DescribeKeyRequest {
            key_id: key_id(),
            ..Default::default()
        };
        kms.describe_key(describe).await?;
        let update = UpdateKeyDescriptionRequest {
            key_id: key_id(),
            description: Some(unique),
        };
        kms.update_key_description(update).await?;
        Ok(())
    }
}

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let program = Program::find()?;
    let data = data_directory()?;
    let [command, _] = UpCommand::sides(&program);
    let up = command.start(Some(data.path())).await?;
    let mut clients = Vec::new();
    for name in REGIONS.into_iter().cycle().take(CLIENTS) {
        let mut region = Region::new(connect(up.address()).await?, name);
        let key = region.create_key(CreateKeyRequest::default()).await?;
        clients.push(KeyUser {
            region,
            key,
            iterations: 0,
        });
    }
    let mut load = Load::new(clients, vec![up.pid()]);
    let step = effort.scaled(ITERATIONS / 4 / SAMPLES_PER_QUARTER);
    let mut before = mib(resident_bytes(up.pid())?);
    for quarter in 1..=4 {
        let mut samples = Vec::new();
        for _ in 0..SAMPLES_PER_QUARTER {
            load.requests(step).await?;
            samples.push(mib(resident_bytes(up.pid())?));
        }
        let resident = median(samples.into_iter());
        let requests = quarter * SAMPLES_PER_QUARTER * step * REQUESTS_PER_ITERATION;
        report.row(Row {
            case: format!("up to {requests} requests"),
            figure: format!("{resident:.1} MiB"),
            against: format!("{before:.1} MiB before"),
            ratio: Some(resident / before),
            target: (quarter == 4).then_some(Target::AtMost(GROWTH_MAX)),
        });
        before = resident;
    }
    up.stop().await
}
