//! What `meridian up` costs while nobody calls it: CPU time, wakeups and resident memory.

use std::fmt;
use std::time::{Duration, Instant};

use crate::Effort;
use crate::load::median;
use crate::process::{ThreadUsage, resident_bytes};
use crate::program::Program;
use crate::program::up::UpCommand;
use crate::report::{Report, Row, Target};
use crate::server::data_directory;

/// What follows the start is not idle time.
const SETTLING_TIME: Duration = Duration::from_secs(2);

/// A measurement lasts so many rounds, so that it includes tasks that wake once a second.
const ROUNDS_OBSERVED: u32 = 3;

const GOAL_CPU_PERCENT: f64 = 1.0;
const GOAL_MEGABYTES: f64 = 45.0;

struct IdleCost {
    /// Of one core.
    cpu_percent: f64,
    wakeups_per_second: f64,
    megabytes: f64,
}

impl IdleCost {
    fn median(all: &[IdleCost]) -> IdleCost {
        IdleCost {
            cpu_percent: median(all.iter().map(|it| it.cpu_percent)),
            wakeups_per_second: median(all.iter().map(|it| it.wakeups_per_second)),
            megabytes: median(all.iter().map(|it| it.megabytes)),
        }
    }
}

impl fmt::Display for IdleCost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (cpu, wakeups) = (self.cpu_percent, self.wakeups_per_second);
        write!(f, "{cpu:.2} %, {wakeups:.0} wakeups/s")
    }
}

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let program = Program::find()?;
    let sides = UpCommand::sides(&program);
    let mut costs = [Vec::new(), Vec::new()];
    for _ in 0..effort.rounds {
        for (side, costs) in sides.iter().zip(&mut costs) {
            costs.push(measure(side, effort.round * ROUNDS_OBSERVED).await?);
        }
    }
    let [own, other] = costs.map(|it| IdleCost::median(&it));
    let [own_name, other_name] = sides.map(|it| it.name);
    report.row(Row {
        case: format!("CPU, {own_name} against {other_name}"),
        figure: own.to_string(),
        against: other.to_string(),
        // A process that never wakes has no CPU time to compare with.
        ratio: (other.cpu_percent > 0.0).then(|| own.cpu_percent / other.cpu_percent),
        target: None,
    });
    report.row(Row {
        case: format!("memory, {own_name} against {other_name}"),
        figure: format!("{:.1} MB", own.megabytes),
        against: format!("{:.1} MB", other.megabytes),
        ratio: Some(own.megabytes / other.megabytes),
        target: None,
    });
    for (what, figure, goal, unit) in [
        ("CPU", own.cpu_percent, GOAL_CPU_PERCENT, "% of a core"),
        ("memory", own.megabytes, GOAL_MEGABYTES, "MB"),
    ] {
        report.row(Row {
            case: format!("{what} against its goal"),
            figure: format!("{figure:.2} {unit}"),
            against: format!("{goal:.0} {unit}"),
            ratio: Some(figure / goal),
            target: Some(Target::AtMost(1.0)),
        });
    }
    Ok(())
}

async fn measure(command: &UpCommand, observed: Duration) -> anyhow::Result<IdleCost> {
    let data = data_directory()?;
    let up = command.start(Some(data.path())).await?;
    tokio::time::sleep(SETTLING_TIME).await;
    let (before, began) = (ThreadUsage::of(up.pid())?, Instant::now());
    tokio::time::sleep(observed).await;
    let used = ThreadUsage::of(up.pid())?.since(&before);
    let seconds = began.elapsed().as_secs_f64();
    let cost = IdleCost {
        cpu_percent: 100.0 * used.cpu.as_secs_f64() / seconds,
        wakeups_per_second: used.wakeups as f64 / seconds,
        megabytes: resident_bytes(up.pid())? as f64 / 1e6,
    };
    up.stop().await?;
    Ok(cost)
}
