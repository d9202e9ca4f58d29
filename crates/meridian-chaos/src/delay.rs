//! How long an injected delay is: drawn from a distribution, in whole numbers,
//! so that a seed gives the same delays on every machine.

use meridian_proto::v1::Delay;
use meridian_proto::v1::delay::Distribution;

use crate::odds::Odds;

/// Powers of two in steps of an eighth, in parts of 256.
const EIGHTHS: [u64; 8] = [256, 279, 304, 332, 362, 395, 431, 470];

/// Draws one delay, in milliseconds.
pub(crate) fn draw_ms(delay: &Delay, odds: &mut dyn Odds) -> u64 {
    let by_ms = delay.by_ms;
    let drawn_ms = match delay.distribution() {
        Distribution::Constant => by_ms,
        Distribution::Even => odds.below(by_ms.saturating_add(1)),
        Distribution::Normal => {
            let (above, steps) = deviations(odds);
            let deviation_ms = delay.deviation_ms.unwrap_or(by_ms / 2);
            let off_ms = deviation_ms.saturating_mul(steps) / 1000;
            match above {
                true => by_ms.saturating_add(off_ms),
                false => by_ms.saturating_sub(off_ms),
            }
        }
        Distribution::LogNormal => {
            // One standard deviation is a factor of two.
            let (above, steps) = deviations(odds);
            let eighths = steps * 8 / 1000;
            let (whole, part) = (eighths / 8, EIGHTHS[(eighths % 8) as usize]);
            match above {
                true => (by_ms.saturating_mul(part) / 256) << whole,
                false => (by_ms.saturating_mul(256) / part) >> whole,
            }
        }
        Distribution::Pareto => {
            let part = odds.below(10_000) + 1;
            let root = part.isqrt().max(1);
            by_ms.saturating_mul(100) / root
        }
    };
    drawn_ms.min(delay.max_ms.unwrap_or(u64::MAX))
}

/// A distance from the mean in thousandths of a standard deviation: the sum of
/// twelve even draws is close to normal.
fn deviations(odds: &mut dyn Odds) -> (bool, u64) {
    let sum: u64 = (0..12).map(|_| odds.below(1001)).sum();
    (sum >= 6000, sum.abs_diff(6000))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::odds::tests::Counting;

    fn drawn(distribution: Distribution) -> Vec<u64> {
        let delay = Delay {
            by_ms: 1000,
            distribution: distribution.into(),
            ..Delay::default()
        };
        let mut odds = Counting::default();
        let mut drawn: Vec<u64> = (0..1000).map(|_| draw_ms(&delay, &mut odds)).collect();
        drawn.sort_unstable();
        drawn
    }

    #[test]
    fn each_distribution_is_where_the_schema_says() {
        assert_eq!(drawn(Distribution::Constant), [1000; 1000]);
        let even = drawn(Distribution::Even);
        assert!(even[10] < 50 && even[990] > 950 && even[999] <= 1000);
        assert!((450..550).contains(&even[500]), "{}", even[500]);
        let normal = drawn(Distribution::Normal);
        assert!((920..1080).contains(&normal[500]), "{}", normal[500]);
        assert!((1400..1600).contains(&normal[840]), "{}", normal[840]);
        let log_normal = drawn(Distribution::LogNormal);
        assert!((900..1120).contains(&log_normal[500]));
        assert!((1700..2300).contains(&log_normal[840]));
        let pareto = drawn(Distribution::Pareto);
        assert!(pareto[0] >= 1000 && pareto[500] < 2000);
        assert!(pareto[998] >= 10_000, "{}", pareto[998]);
    }

    #[test]
    fn the_deviation_and_the_maximum_limit_what_is_drawn() {
        let delay = Delay {
            by_ms: 1000,
            distribution: Distribution::Normal.into(),
            deviation_ms: Some(10),
            max_ms: Some(1005),
        };
        let mut odds = Counting::default();
        let drawn: Vec<u64> = (0..1000).map(|_| draw_ms(&delay, &mut odds)).collect();
        assert!((940..1000).contains(drawn.iter().min().unwrap()));
        assert_eq!(drawn.iter().max(), Some(&1005));
    }
}
