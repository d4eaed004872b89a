//! Runs trials through a cluster, and compares their intervals and the service's estimates with the truth.
//!
//! Copies of one town are played side by side. In the first, the service steers all the time. In the others, each district
//! has a trial with a draw of its own. The truth is the difference between the first copy and the town under its previous
//! control, which is played without a cluster.
mod meters;
mod town;

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{bail, ensure};
use clap::Args;
use futures::future::try_join_all;
use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, v1};
use kvarter_simulator::{World, midnight, wall_clock};

use super::lock_step::LockStep;
use super::{DAY, Merit, MeritError, Metric, number_of};
use meters::TrueMeters;
pub use town::TrialTown;

const NOON: SignedDuration = SignedDuration::from_hours(12);
/// Trials are started this long before the noon at which they begin.
const NOTICE: SignedDuration = SignedDuration::from_hours(6);
/// A trial waits this long for late readings, at most.
const RESULT_DELAY_MAX: SignedDuration = SignedDuration::from_hours(72);

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct TrialsPlan {
    /// Service to try
    #[arg(value_name = "SERVICE")]
    pub town: TrialTown,
    /// Number of trials, each in a district of its own
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=400))]
    pub trials: u32,
    /// Length of each trial
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=52))]
    pub weeks: u32,
    /// Day at whose noon the trials begin (Danish time)
    #[arg(long, value_name = "DATE", default_value = "2025-01-13")]
    pub from: Date,
    /// Seed of the town: the same seed builds the same town. The cluster draws the blocks anew in each run
    #[arg(long, default_value_t = 11)]
    pub seed: u64,
}

/// A trial that has been started.
struct Started {
    name: String,
    /// The index of its district in the town.
    district: usize,
    days: u32,
}

/// The copies of the town, which advance together.
struct Copies<'a> {
    town: TrialTown,
    plays: Vec<LockStep<'a>>,
    at: Timestamp,
}

impl TrialsPlan {
    /// Plays the weeks into the cluster of `client`.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let Self { town, seed, .. } = *self;
        let begin = midnight(self.from) + NOON;
        let start = begin - DAY * town.learning_days();
        if begin + DAY * 7 * self.weeks.cast_signed() + RESULT_DELAY_MAX > wall_clock() {
            bail!(MeritError::DayNotOver { day: self.from.saturating_add(DAY * 7 * self.weeks.cast_signed()) });
        }
        let name = format!("trial-{}", wall_clock().as_second());
        let alone = town.world(&name, seed, start);
        let districts: Vec<usize> = TrueMeters::new(town, &mut alone.clone(), start).used.into_keys().collect();
        let copies = 0..=(self.trials as usize).div_ceil(districts.len());
        let worlds = copies.map(|copy| town.world(&format!("{name}-{copy}"), seed, start));
        let plays = try_join_all(worlds.map(|world| town.begin(client, world))).await?;
        let mut copies = Copies { town, plays, at: start };

        copies.play(begin - NOTICE, log).await?;
        let trials = self.start_trials(client, &mut copies, &districts).await?;
        copies.play(begin, log).await?;
        let days = trials[0].days;
        let span = begin..begin + DAY * days.cast_signed();
        let before = copies.counted_gains().await?;
        let steered = copies.measure(span.end, log).await?;
        let after = copies.counted_gains().await?;
        let gains = copies.await_results(client, &trials, log).await?;
        try_join_all(copies.plays.into_iter().map(LockStep::end)).await?;

        log("playing the previous control");
        let previous = previous_use(town, alone, &span);
        let mut metrics = Vec::new();
        for (Started { name, district, .. }, gain) in trials.iter().zip(gains) {
            let Some(gain) = gain else {
                log(&format!("{name} has no interval: see `kvarter trial show {name}`"));
                continue;
            };
            let mut values = vec![previous[district], previous[district] - steered[district]];
            values.push(after[district] - before[district]);
            values.extend([gain.per_day, gain.low_per_day, gain.high_per_day].map(|gain| gain * f64::from(days)));
            let unit = if town.gains_money() { "EUR" } else { "kWh" };
            metrics.push(Metric { name: format!("district {district}"), unit, values });
        }
        ensure!(!metrics.is_empty(), "no trial has an interval: choose more weeks");
        Ok(self.merit(days, metrics))
    }

    async fn start_trials(
        &self,
        client: &Client,
        copies: &mut Copies<'_>,
        districts: &[usize],
    ) -> anyhow::Result<Vec<Started>> {
        let mut places = Vec::new();
        for play in &mut copies.plays[1..] {
            let names = play.world_mut().district_names();
            places.extend(districts.iter().map(|district| (*district, names[*district].clone())));
        }
        let mut trials = Vec::new();
        for (district, name) in places.into_iter().take(self.trials as usize) {
            let request = v1::StartTrialRequest {
                service: format!("{name}/{}", self.town.service().replace('_', "-")),
                meters: vec![self.town.meter().kind().name().to_owned()],
                weeks: self.weeks,
                ..v1::StartTrialRequest::default()
            };
            let trial = client.start_trial(request).await?.trial.unwrap_or_default();
            let plan = trial.plan.unwrap_or_default();
            let days = 2 * plan.pairs * (plan.settling_days + plan.measured_days);
            trials.push(Started { name: trial.name, district, days });
        }
        Ok(trials)
    }

    fn merit(&self, days: u32, mut metrics: Vec<Metric>) -> Merit {
        const WAYS: [&str; 6] = ["previous use", "true gain", "estimate", "trial", "from", "to"];
        let contains_truth =
            |metric: &&Metric| matches!(metric.values[..], [_, truth, .., low, high] if (low..=high).contains(&truth));
        let played = format!(
            "Seed {}: trials of {days} days from {}. {} of {} trials have an interval that contains the true gain.",
            self.seed,
            self.from,
            metrics.iter().filter(contains_truth).count(),
            self.trials
        );
        let mean = |way: usize| metrics.iter().map(|metric| metric.values[way]).sum::<f64>() / metrics.len() as f64;
        let means =
            Metric { name: "mean".to_owned(), unit: metrics[0].unit, values: (0..WAYS.len()).map(mean).collect() };
        metrics.push(means);
        Merit::new(self.town.service(), played, &WAYS, metrics)
    }
}

impl Copies<'_> {
    async fn step(&mut self, log: &mut impl FnMut(&str)) -> anyhow::Result<()> {
        let step = self.town.step();
        self.at += step;
        try_join_all(self.plays.iter_mut().map(|play| play.step(self.at, step))).await?;
        if self.at.as_second() % DAY.as_secs() == 0 {
            log(&format!("{:.0}", self.at));
        }
        Ok(())
    }

    async fn play(&mut self, until: Timestamp, log: &mut impl FnMut(&str)) -> anyhow::Result<()> {
        while self.at < until {
            self.step(log).await?;
        }
        Ok(())
    }

    /// Plays on, and returns what the first copy uses meanwhile, by district.
    async fn measure(&mut self, until: Timestamp, log: &mut impl FnMut(&str)) -> anyhow::Result<BTreeMap<usize, f64>> {
        let step = self.town.step();
        let mut meters = TrueMeters::new(self.town, self.plays[0].world_mut(), LockStep::position(self.at, step));
        while self.at < until {
            self.step(log).await?;
            meters.read(self.plays[0].world_mut(), LockStep::position(self.at, step));
        }
        Ok(meters.used)
    }

    /// What the services of the first copy have counted, by district.
    async fn counted_gains(&mut self) -> anyhow::Result<BTreeMap<usize, f64>> {
        let service = self.town.service();
        let counter = if self.town.gains_money() { "gainMoney" } else { "gain" };
        let districts = self.plays[0].world_mut().district_names();
        let mut gains = BTreeMap::new();
        for twin in self.plays[0].twins(service).await? {
            let name = twin.device.unwrap_or_default().name;
            let district = districts.iter().position(|district| name.split('/').nth(1) == Some(district));
            gains.insert(district.expect("it is played"), number_of(&twin.reported, service, counter)?);
        }
        Ok(gains)
    }

    /// Plays on until all trials have finished, and returns their gains in the main measure. `None`: too few pairs.
    async fn await_results(
        &mut self,
        client: &Client,
        trials: &[Started],
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<Vec<Option<v1::TrialGain>>> {
        let give_up = self.at + RESULT_DELAY_MAX;
        let mut gains = Vec::new();
        for Started { name, .. } in trials {
            let mut trial = client.trial(name).await?;
            while trial.result.is_none() && self.at < give_up {
                self.step(log).await?;
                trial = client.trial(name).await?;
            }
            let main = trial.plan.unwrap_or_default().main_measure;
            gains.push(trial.result.and_then(|result| result.gains.into_iter().find(|gain| gain.measure == main)));
        }
        Ok(gains)
    }
}

/// What the town uses in `span` under its previous control, by district.
fn previous_use(town: TrialTown, mut world: World, span: &Range<Timestamp>) -> BTreeMap<usize, f64> {
    let start = world.start();
    let mut meters = TrueMeters::new(town, &mut world, start);
    for at in (0..).map(|steps| start + town.step() * steps).take_while(|at| *at < span.end) {
        if at == span.start {
            meters = TrueMeters::new(town, &mut world, at);
        }
        town.run_previous_control(&mut world, at);
        meters.read(&mut world, at + town.step());
    }
    meters.used
}

/// Plays a town whose districts are `town-0` to `town-3`, through `span`.
pub async fn fast_forward(
    client: &Client,
    town: TrialTown,
    seed: u64,
    span: Range<Timestamp>,
    log: &mut impl FnMut(&str),
) -> anyhow::Result<()> {
    let mut world = town.world("town", seed, span.start);
    let names = world.district_names();
    let metered = TrueMeters::new(town, &mut world, span.start).used.into_keys();
    let metered: Vec<&str> = metered.map(|district| names[district].as_str()).collect();
    let play = town.begin(client, world).await?;
    let meter = town.meter().kind().name();
    log(&format!("{} is automatic; twins of the kind {meter} measure it in {}", town.service(), metered.join(", ")));
    let mut copies = Copies { town, plays: vec![play], at: span.start };
    while copies.at < span.end - town.step() {
        copies.step(log).await?;
        if let Some(service) = &copies.plays[0].ahead {
            bail!(MeritError::PastEnded { service: service.short() });
        }
    }
    try_join_all(copies.plays.into_iter().map(LockStep::end)).await?;
    Ok(())
}
