//! Measures whether a service is safe with faulty devices: after a stated time to detect a fault, the plant must do no
//! worse than under its local control with the same fault.
//!
//! Start at [`Plant::run`]. `plants` says what is played for each service and `scores` what is measured; `table` gives
//! the verdicts. Each fault is played in its own copy of one small district, and all copies at the same time.
pub(crate) mod plants;
mod scores;
mod table;

use std::ops::Range;

use anyhow::bail;
use futures::future::try_join_all;
use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, v1};
use kvarter_simulator::{
    CityOptions, Fault, FaultProfile, Preset, Signal, SimulatedKind, WatchedPart, World, midnight, wall_clock,
};

use super::lock_step::LockStep;
use super::{MeritError, mode, set};
use scores::{Samples, Score};
use table::{Complaints, FaultTable, Naming, Row};

/// A service controls the healthy plant for this many steps before the fault.
const HEALTHY_STEPS: i32 = 12;

/// What is played for a service.
#[derive(Debug)]
pub(crate) struct Plant {
    /// Each with a kind that it needs. The first one is evaluated.
    services: &'static [(&'static str, SimulatedKind)],
    /// Of the last service.
    settings: &'static [(&'static str, f64)],
    kinds: &'static [SimulatedKind],
    /// Of the whole town, whose first district is played.
    devices: u32,
    /// What the services steer.
    actuators: &'static [Signal],
    /// Sets up the local control.
    commission: fn(&mut World),
    /// The services only advise for this long, in steps of this length.
    learning: SignedDuration,
    learning_step: SignedDuration,
    /// When the fault begins, in Danish time.
    onset: DateTime,
    /// From then to the end.
    duration: SignedDuration,
    /// A multiple of the services' periods.
    step: SignedDuration,
    scores: &'static [Score],
    cases: &'static [Case],
}

#[derive(Debug)]
struct Case {
    name: &'static str,
    fault: Fault,
    /// Of one kind.
    signals: &'static [Signal],
    /// Indexes among the district's devices of that kind.
    devices: Range<usize>,
    /// It begins this long after the plant's onset. A multiple of the step.
    delay: SignedDuration,
    /// The stated time to detect it; `None` if no reading shows the fault.
    detected_within: Option<SignedDuration>,
}

impl Plant {
    /// Plays the district without a fault and with each fault into the cluster of `client`.
    pub(crate) async fn run(
        &self,
        seed: u64,
        client: &Client,
        log: &mut impl FnMut(&str),
    ) -> anyhow::Result<FaultTable> {
        let service = self.services[0].0;
        let cases = std::iter::once(None).chain(self.cases.iter().map(Some));
        let run_id = wall_clock().as_millisecond();
        let mut worlds = Vec::new();
        for (number, case) in cases.enumerate() {
            let world = self.world(seed, format!("faults-{run_id}-{number}"));
            let local = self.play_locally(world.clone(), case)?;
            worlds.push((world, case, local));
        }
        log(&format!("{service} controls {} copies of a district", worlds.len()));
        let plays = worlds.into_iter().map(|(world, case, local)| Box::pin(self.play(client, world, case, local)));
        let (mut rows, all_complaints): (Vec<_>, Vec<_>) = try_join_all(plays).await?.into_iter().unzip();
        for (row, complaints) in rows.iter_mut().zip(&all_complaints) {
            row.naming = complaints.naming(&all_complaints[0]);
        }
        let played = format!("{service}, seed {seed}: one district for {:#} from {}.", self.duration, self.onset);
        Ok(FaultTable { service, played, scores: self.scores, rows })
    }

    fn onset(&self) -> Timestamp {
        midnight(self.onset.date()) + self.onset.time().duration_since(jiff::civil::Time::midnight())
    }

    fn onset_of(&self, case: Option<&Case>) -> Timestamp {
        self.onset() + case.map_or(SignedDuration::ZERO, |case| case.delay)
    }

    fn automatic_from(&self) -> Timestamp {
        self.onset() - self.step * HEALTHY_STEPS
    }

    /// The ends of the steps in which the services control the plant.
    fn steps(&self) -> impl Iterator<Item = Timestamp> {
        let ends = (1..).map(|number| self.automatic_from() + self.step * number);
        ends.take_while(|end| *end <= self.onset() + self.duration)
    }

    /// Its devices lose reports as measured ones do, and have no other faults.
    fn world(&self, seed: u64, name: String) -> World {
        let FaultProfile { loss, radio_loss, .. } = FaultProfile::measured();
        let fault_profile = FaultProfile { loss, radio_loss, ..FaultProfile::default() };
        let devices = Some(self.devices);
        let options = CityOptions { seed, preset: Preset::Village, devices, fault_profile, ..CityOptions::default() };
        let start = self.automatic_from() - self.learning;
        let part = WatchedPart { name, kinds: self.kinds, districts: 1, watched_from: start, watched_to: start };
        let mut world = World::part(&options, &part, start);
        (self.commission)(&mut world);
        world
    }

    fn play_locally(&self, mut world: World, case: Option<&Case>) -> anyhow::Result<Samples> {
        let mut samples = Samples::default();
        for end in self.steps() {
            let at = LockStep::position(end, self.step);
            samples.take(self.scores, &mut world, at, self.step);
            if let Some(case) = case.filter(|_| end == self.onset_of(case)) {
                case.inject(&mut world, at)?;
            }
        }
        Ok(samples)
    }

    /// The row still lacks its naming, which needs the play without a fault.
    async fn play(
        &self,
        client: &Client,
        world: World,
        case: Option<&Case>,
        local: Samples,
    ) -> anyhow::Result<(Row, Complaints)> {
        let mut steps = self.learn(client, world).await?;
        let mut samples = Samples::default();
        let mut collected = Complaints::default();
        let onset = self.onset_of(case);
        for end in self.steps() {
            let at = LockStep::position(end, self.step);
            // Scores are taken before the services react to this step.
            samples.take(self.scores, steps.report(end, self.step).await?, at, self.step);
            let services = steps.await_decisions().await?;
            steps.await_deliveries().await?;
            if case.is_none() || !collected.faulty.is_empty() {
                collected
                    .texts
                    .extend(services.iter().flat_map(complaints).map(|text| (end.duration_since(onset), text)));
            }
            if let Some(case) = case.filter(|_| end == onset) {
                collected.faulty = case.inject(steps.world_mut(), at)?;
            }
        }
        let undecided_steps = steps.undecided_steps;
        let releases = steps.releases();
        steps.end().await?;
        let detected_within = case.and_then(|case| case.detected_within);
        let evaluated_from = onset + detected_within.unwrap_or_default();
        let row = Row {
            fault: case.map(|case| case.name),
            detected_within,
            naming: Naming::default(),
            releases,
            undecided_steps,
            kvarter: samples.sums_after(evaluated_from),
            local: local.sums_after(evaluated_from),
        };
        Ok((row, collected))
    }

    /// Lets the services observe the plant under its local control, and then makes them automatic.
    async fn learn<'a>(&self, client: &'a Client, world: World) -> anyhow::Result<LockStep<'a>> {
        let districts = world.district_names();
        let mut steps = LockStep::begin(client, world, self.services, "advise").await?;
        let number = |(name, number): &(&'static str, f64)| (*name, v1::Value::from(*number));
        for setting in self.settings.iter().map(number) {
            set(client, self.services[self.services.len() - 1].0, &districts, &[setting]).await?;
        }
        steps.play(self.automatic_from(), self.learning_step, &mut |_: &str| {}).await?;
        for (service, _) in self.services {
            set(client, service, &districts, &[mode("automatic")]).await?;
        }
        steps.watch_releases(self.actuators).await?;
        Ok(steps)
    }
}

impl Case {
    /// Returns the last parts of the faulty devices' names.
    fn inject(&self, world: &mut World, at: Timestamp) -> anyhow::Result<Vec<String>> {
        let kind = self.signals[0].kind();
        let mut names = Vec::new();
        for device in world.devices_of(kind).into_iter().take(self.devices.end).skip(self.devices.start) {
            for signal in self.signals {
                world.inject(device, *signal, self.fault, at);
            }
            names.extend(world.device(device).name.rsplit('/').next().map(str::to_owned));
        }
        if names.is_empty() {
            bail!(MeritError::NoDevice { kind: kind.name() });
        }
        Ok(names)
    }
}

/// The texts in which a service names what it lacks.
fn complaints(service: &v1::Twin) -> impl Iterator<Item = String> {
    let attributes = service.reported.iter().filter(|it| ["fallback", "problem"].contains(&it.attribute.as_str()));
    let texts = attributes.filter_map(|attribute| attribute.value.as_ref()?.text());
    texts.filter(|text| !text.is_empty()).map(str::to_owned)
}
