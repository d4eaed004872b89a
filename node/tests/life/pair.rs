//! The two devices, what the cluster should know of them, and the readings that both get while time passes.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Kind, Reading, RegistrationOutcome, Twin, UpdateSummaryPolicyRequest, Value, reading};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::gateway::Gateway;
use crate::kinds::{self, Course, TestedKind};
use crate::town::Town;

/// A life begins within two days after this time, so that many include the day of 25 hours.
const EARLIEST_BIRTH: &str = "2025-10-23T00:00:00Z";
/// The time between two readings. An hour has more readings than its summary has rows.
pub(crate) const INTERVAL: SignedDuration = SignedDuration::from_mins(10);
/// One in so many seeds has three nodes. The others have one, which takes much less CPU time.
const THREE_NODES_EVERY: u64 = 6;

pub(crate) type Readings = BTreeMap<Timestamp, f64>;

pub(crate) struct Pair {
    pub(crate) town: Town,
    pub(crate) random: StdRng,
    pub(crate) kind: &'static TestedKind,
    declared: Kind,
    pub(crate) control: Tracked,
    pub(crate) subject: Tracked,
    /// The devices that have had a name of the subject before or after it, or have moved with it.
    pub(crate) others: Vec<Tracked>,
    pub(crate) birth: Timestamp,
    next_reading: Timestamp,
    /// Whether the readings are those that raise the kind's alarm.
    pub(crate) is_faulty: bool,
    /// The subject's imports that are not undone, each with the readings that it added.
    pub(crate) imports: Vec<(String, Readings)>,
    pub(crate) journal: Vec<String>,
    names_used: u32,
}

/// A device, and what the cluster should know of it.
pub(crate) struct Tracked {
    pub(crate) id: String,
    pub(crate) name: DeviceName,
    pub(crate) former_names: Vec<DeviceName>,
    pub(crate) is_retired: bool,
    /// For a counter, these are totals over all its meters.
    pub(crate) readings: Readings,
    /// The total minus the count of the present meter.
    pub(crate) meter_offset: f64,
    /// `None` while the device is not connected.
    pub(crate) gateway: Option<Gateway>,
}

impl Pair {
    pub(crate) async fn start(seed: u64) -> anyhow::Result<Self> {
        let mut random = StdRng::seed_from_u64(seed);
        let kind = &kinds::ALL[usize::try_from(seed)? % kinds::ALL.len()];
        let nodes = if seed.is_multiple_of(THREE_NODES_EVERY) { 3 } else { 1 };
        let birth = EARLIEST_BIRTH.parse::<Timestamp>()? + SignedDuration::from_hours(random.random_range(0..48));
        // Some devices report at the full hour. The values of the others hold across the borders of periods.
        let phase = SignedDuration::from_mins(if random.random() { 0 } else { 3 });
        let town = Box::pin(Town::start(seed, nodes, birth)).await?;
        let control = register(&town, kind, DeviceName::from_typed("home/control")?).await?;
        let subject = register(&town, kind, DeviceName::from_typed("north/subject")?).await?;
        ensure!(control.id != subject.id, "both devices have the id `{}`", control.id);
        // Kinds about people have no summaries unless their devices are selected.
        let add = vec![control.name.to_string(), subject.name.to_string()];
        town.client().update_summary_policy(UpdateSummaryPolicyRequest { add, ..Default::default() }).await?;
        let declared = town.client().kind(kind.name).await?;
        Ok(Self {
            town,
            random,
            kind,
            declared,
            control,
            subject,
            others: Vec::new(),
            birth,
            next_reading: birth + phase + INTERVAL,
            is_faulty: false,
            imports: Vec::new(),
            journal: vec![format!("kind: {}, nodes: {nodes}", kind.name)],
            names_used: 0,
        })
    }

    pub(crate) fn note(&mut self, what: fmt::Arguments<'_>) {
        self.journal.push(format!("{:.3} {what}", self.town.now()));
    }

    /// Returns a name in `district` that no device has had.
    pub(crate) fn new_name(&mut self, district: &str) -> anyhow::Result<DeviceName> {
        self.names_used += 1;
        Ok(DeviceName::from_typed(&format!("{district}/device-{}", self.names_used))?)
    }

    /// Lets the time of `count` readings pass, and reports them. The subject loses those whose index `is_lost`.
    pub(crate) async fn pass(&mut self, count: u32, is_lost: impl Fn(u32) -> bool) -> anyhow::Result<()> {
        let first = self.next_reading;
        self.next_reading += INTERVAL * i32::try_from(count)?;
        let last = self.next_reading - INTERVAL;
        self.disconnect();
        self.town.skip(self.town.now().duration_until(last).max(SignedDuration::ZERO).try_into()?).await?;
        if self.subject.is_retired {
            return Ok(());
        }
        let mut batches = [Readings::new(), Readings::new()];
        for index in 0..count {
            let time = first + INTERVAL * i32::try_from(index)?;
            let previous = batches[0].values().chain(self.control.readings.values()).copied().fold(1000.0, f64::max);
            let value = self.draw_value(previous);
            batches[0].insert(time, value);
            if !is_lost(index) {
                batches[1].insert(time, value);
            }
        }
        self.connect().await?;
        let number = self.number_of(self.kind.measured)?;
        let status = self.status_reading(last)?;
        for (device, batch) in [&mut self.control, &mut self.subject].into_iter().zip(batches) {
            device.report(number, batch, status.clone()).await?;
        }
        Ok(())
    }

    /// Values are multiples of a power of two, so that offsets and files keep them exact.
    fn draw_value(&mut self, previous_total: f64) -> f64 {
        let fault = self.kind.fault.as_ref().filter(|fault| fault.attribute == self.kind.measured);
        let share = f64::from(self.random.random_range(32..=64)) / 64.0;
        match (fault.and_then(|fault| (fault.value)(self.is_faulty)), self.kind.course) {
            (Some(reading::Value::Number(faulty)), _) => faulty + share,
            (_, Course::Level { highest }) => highest * share,
            (_, Course::Counter) => previous_total + share / 4.0,
        }
    }

    /// The reading that says whether the device is faulty, if the measured number does not say it.
    fn status_reading(&self, time: Timestamp) -> anyhow::Result<Option<Reading>> {
        let Some(fault) = self.kind.fault.as_ref().filter(|fault| fault.attribute != self.kind.measured) else {
            return Ok(None);
        };
        let attribute = self.number_of(fault.attribute)?;
        let value = (fault.value)(self.is_faulty);
        Ok(Some(Reading { alias: 0, attribute, observed_us: time.as_microsecond(), value }))
    }

    fn number_of(&self, attribute: &str) -> anyhow::Result<u32> {
        let declared = self.declared.attributes.iter().find(|declared| declared.name == attribute);
        Ok(declared.with_context(|| format!("the kind has no attribute `{attribute}`"))?.number)
    }

    /// Connects those of the two devices that are registered and not connected.
    pub(crate) async fn connect(&mut self) -> anyhow::Result<()> {
        for device in [&mut self.control, &mut self.subject] {
            if device.gateway.is_none() && !device.is_retired {
                device.gateway = Some(Gateway::connect(self.town.api(), &device.name).await?);
            }
        }
        Ok(())
    }

    pub(crate) fn disconnect(&mut self) {
        self.control.gateway = None;
        self.subject.gateway = None;
    }

    /// Registers another device of the kind, which reports one value that neither of the two has.
    pub(crate) async fn add_other(&mut self, name: DeviceName) -> anyhow::Result<Tracked> {
        let mut other = register(&self.town, self.kind, name).await?;
        let mut known = [&self.control, &self.subject].into_iter().chain(&self.others);
        ensure!(known.all(|known| known.id != other.id), "the id {} is used again", other.id);
        let add = vec![other.name.to_string()];
        self.town.client().update_summary_policy(UpdateSummaryPolicyRequest { add, ..Default::default() }).await?;
        other.gateway = Some(Gateway::connect(self.town.api(), &other.name).await?);
        let readings = Readings::from([(self.town.now(), 0.25)]);
        other.report(self.number_of(self.kind.measured)?, readings, None).await?;
        other.gateway = None;
        Ok(other)
    }
}

impl Tracked {
    pub(crate) async fn twin(&self, town: &Town) -> anyhow::Result<Twin> {
        town.client().twin(&self.name, Duration::ZERO).await?.twin.context("the response has no twin")
    }

    pub(crate) async fn retire(&mut self, town: &Town) -> anyhow::Result<()> {
        town.client().retire_with_holds(&self.name).await?;
        self.is_retired = true;
        self.gateway = None;
        Ok(())
    }

    async fn report(&mut self, attribute: u32, readings: Readings, status: Option<Reading>) -> anyhow::Result<()> {
        let measured = readings.iter().map(|(time, value)| Reading {
            alias: 0,
            attribute,
            observed_us: time.as_microsecond(),
            value: Some(reading::Value::Number(value - self.meter_offset)),
        });
        let batch = measured.chain(status).collect();
        self.gateway.as_mut().context("the device is not connected")?.report(batch).await?;
        self.readings.extend(readings);
        Ok(())
    }
}

async fn register(town: &Town, kind: &TestedKind, name: DeviceName) -> anyhow::Result<Tracked> {
    let properties = kind.properties.iter().map(|(name, value)| ((*name).to_owned(), Value::from(*value))).collect();
    let device = Device { name: name.to_string(), kind: kind.name.to_owned(), properties, ..Device::default() };
    let registration = town.client().register(vec![device]).await?.remove(0);
    ensure!(registration.outcome() == RegistrationOutcome::Registered, "{registration:?}");
    let mut tracked = Tracked {
        id: String::new(),
        name,
        former_names: Vec::new(),
        is_retired: false,
        readings: Readings::new(),
        meter_offset: 0.0,
        gateway: None,
    };
    tracked.id = tracked.twin(town).await?.device_id;
    ensure!(!tracked.id.is_empty(), "{} has no id", tracked.name.short());
    Ok(tracked)
}
