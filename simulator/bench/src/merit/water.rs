//! Measures the service for drinking water against the level switches of its pumps.
use anyhow::bail;
use clap::Args;
use jiff::civil::date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, v1};
use kvarter_simulator::SimulatedKind::{ElectricityPrice, WaterGauge, WaterPump, WaterTank};
use kvarter_simulator::{Preset, Signal, UtilityMetrics, electricity_price, midnight};

use super::lock_step::{LockStep, town};
use super::{DAY, Merit, Metric, city, mode, number_of, set, settled};

const SERVICE: &str = "water_supply";
const STEP: SignedDuration = SignedDuration::from_mins(15);
const DAY_STEPS: i32 = 96;
/// The service needs at most four weeks of readings, which may have gaps.
const ADVICE_DAYS_MAX: i32 = 35;

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct WaterPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
    /// Days of winter to evaluate, after those in which the service advises and learns, and its first automatic one
    #[arg(long, value_name = "N", default_value_t = 7, value_parser = clap::value_parser!(i32).range(1..=180))]
    pub days: i32,
}

impl WaterPlan {
    /// Plays the days into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let start = midnight(date(2025, 2, 1));
        let kinds = &[WaterTank, WaterPump, WaterGauge, ElectricityPrice];
        let mut alone = town(&city(Preset::Village, self.seed), kinds, start, [start; 2]);
        let mut steps = LockStep::begin(client, alone.clone(), &[(SERVICE, WaterTank)], "advise").await?;
        steps.watch_releases(&[Signal::WaterPumpRunning]).await?;
        let advice_days = advise(&mut steps, start, log).await?;
        set(client, SERVICE, &alone.district_names(), &[mode("automatic")]).await?;
        let from = start + DAY * (advice_days + 1);
        steps.play(from, STEP, log).await?.take_utility_metrics();
        alone.drive(from);
        alone.take_utility_metrics();
        let before_eur = counted(&steps, "gainMoney").await?;
        let before_kwh = counted(&steps, "gain").await?;
        let mut sums = [Sums::default(); 2];
        for step in 0..DAY_STEPS * self.days {
            let begin = from + STEP * step;
            let is_expensive = is_expensive(self.seed, begin);
            sums[0].add(&steps.play(begin + STEP, STEP, log).await?.take_utility_metrics(), is_expensive);
            alone.drive(begin + STEP);
            sums[1].add(&alone.take_utility_metrics(), is_expensive);
        }
        let counted_eur = counted(&steps, "gainMoney").await? - before_eur;
        let counted_kwh = counted(&steps, "gain").await? - before_kwh;
        steps.end().await?;
        let [planned, switches] = sums;
        let money = check_gain("EUR", counted_eur, planned.cost_eur, switches.cost_eur);
        let energy = check_gain("kWh in expensive hours", counted_kwh, planned.expensive_kwh, switches.expensive_kwh);
        let played = format!(
            "Seed {}: four tanks with two pumps each, {} day(s) after {advice_days} of advice. The counted gain must be \
             within 10 % of the true one, or within 1 % of the baseline's total.\n{money}\n{energy}",
            self.seed, self.days
        );
        let metrics = vec![
            Metric::of("cost", "EUR", &sums, |sum| sum.cost_eur),
            Metric::of("energy", "kWh", &sums, |sum| sum.energy_kwh),
            Metric::of("price of it", "EUR/MWh", &sums, |sum| 1_000.0 * sum.cost_eur / sum.energy_kwh),
            Metric::of("energy in expensive hours", "kWh", &sums, |sum| sum.expensive_kwh),
            Metric::of("below the lowest level", "min", &sums, |sum| sum.low_min.into()),
            Metric::of("water that ran over", "m³", &sums, |sum| sum.spilled_m3),
        ];
        Ok(Merit::new(SERVICE, played, &["planned", "level switches"], metrics))
    }
}

/// Plays whole days from `start` until no service is learning, and returns their number.
async fn advise(steps: &mut LockStep<'_>, start: Timestamp, log: &mut impl FnMut(&str)) -> anyhow::Result<i32> {
    for days in 1..=ADVICE_DAYS_MAX {
        steps.play(start + DAY * days, STEP, log).await?;
        if !steps.twins(SERVICE).await?.iter().any(is_learning) {
            return Ok(days);
        }
    }
    bail!("service `{SERVICE}` is still learning after {ADVICE_DAYS_MAX} days")
}

fn is_learning(service: &v1::Twin) -> bool {
    let learning = service.reported.iter().find(|it| it.attribute == "learning");
    learning.and_then(|it| it.value.as_ref()?.text()).is_some_and(|progress| !progress.is_empty())
}

/// A line that compares the counted gain with the true one. `planned` and `baseline` are the totals of the two controls.
fn check_gain(unit: &str, counted: f64, planned: f64, baseline: f64) -> String {
    let truth = baseline - planned;
    let allowed = (0.1 * truth.abs()).max(0.01 * baseline.abs());
    let verdict = if (counted - truth).abs() <= allowed { "holds" } else { "is missed" };
    format!("Gain in {unit}: counted {counted:.1}, true {truth:.1}, baseline's total {baseline:.1}. The bar {verdict}.")
}

/// What the pumps and tanks have done under one control.
#[derive(Clone, Copy, Default)]
struct Sums {
    cost_eur: f64,
    energy_kwh: f64,
    expensive_kwh: f64,
    low_min: u32,
    spilled_m3: f64,
}

impl Sums {
    fn add(&mut self, step: &UtilityMetrics, is_expensive: bool) {
        self.cost_eur += step.water_pumps_eur;
        self.energy_kwh += step.water_pumps_kwh;
        self.expensive_kwh += step.water_pumps_kwh * f64::from(is_expensive);
        self.low_min += step.tanks_low_min;
        self.spilled_m3 += step.spilled_m3;
    }
}

/// Whether the price of the step that begins `at` is above the mean of the last 24 hours.
fn is_expensive(seed: u64, at: Timestamp) -> bool {
    let sum: f64 = (0..DAY_STEPS).map(|steps| electricity_price(seed, at - STEP * steps)).sum();
    electricity_price(seed, at) > sum / f64::from(DAY_STEPS)
}

/// The sum of a metric over all districts so far.
async fn counted(steps: &LockStep<'_>, metric: &str) -> anyhow::Result<f64> {
    settled(async || {
        let services = steps.twins(SERVICE).await?;
        services.iter().map(|service| number_of(&service.reported, SERVICE, metric)).sum::<Result<f64, _>>()
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gain_may_be_off_by_a_tenth_or_by_a_hundredth_of_the_baseline() {
        let holds = |counted, planned| check_gain("EUR", counted, planned, 1_000.0).ends_with("holds.");
        assert!(holds(219.0, 800.0) && !holds(221.0, 800.0));
        assert!(holds(11.0, 980.0) && !holds(9.0, 980.0));
    }
}
