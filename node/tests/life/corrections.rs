//! Gives some meters a random past, with every way in which it can change. After each step, the export, a publisher's
//! target and a database must have the use that a small model has. In the end, so must the summaries.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_api::v1::{
    Device, DeviceMove, EraseReadingsRequest, ExchangeSensorRequest, FeedFilter, MoveDevicesRequest, Reading,
    UndoImportRequest, UpdateSummaryPolicyRequest, reading,
};
use kvarter_import::readings::{ALL_DISTRICTS, DeliveredFile, DeliveryOrigin, Devices, ReadingsOptions};
use kvarter_kit::time::to_message;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tokio::task::{JoinSet, LocalSet};
use tokio::time::sleep;

use self::model::{Meter, Use};
use crate::database::Database;
use crate::gateway::Gateway;
use crate::target::Target;
use crate::town::Town;

mod model;

const KIND: &str = "luminaire";
const COUNTER: &str = "lifetimePowerConsumption";
/// The meters' past, in quarters of an hour.
const QUARTERS: i32 = 96;
const DISTRICTS: [&str; 4] = ["north", "south", "east", "west"];
const STEPS: usize = 14;
/// A publisher has sent everything and stored its position after this time.
const SETTLING: Duration = Duration::from_secs(15);

fn time(quarter: i32) -> Timestamp {
    "2025-10-20T00:00:00Z".parse::<Timestamp>().expect("it is a time") + SignedDuration::from_mins(15) * quarter
}

#[derive(clap::Parser)]
struct FileOptions {
    #[command(flatten)]
    options: ReadingsOptions,
}

struct Story {
    town: Town,
    random: StdRng,
    /// Files state the use of the first two. The last one reports its counts itself.
    meters: Vec<Meter>,
    deliveries: u32,
    target: Rc<RefCell<Target>>,
    publisher: JoinSet<()>,
    database: Option<Database>,
    journal: Vec<String>,
}

#[test]
fn exports_summaries_and_a_target_agree_with_the_model_whatever_happens_to_the_past() {
    for seed in crate::seeds() {
        let runtime = crate::runtime(seed);
        LocalSet::new().block_on(&runtime, async {
            let mut story = Box::pin(Story::start(seed)).await.unwrap();
            let outcome = Box::pin(story.run()).await;
            Box::pin(story.town.stop()).await;
            outcome.unwrap_or_else(|error| panic!("seed {seed}:\n  {}\n  {error:#}", story.journal.join("\n  ")));
        });
    }
}

impl Story {
    async fn start(seed: u64) -> anyhow::Result<Self> {
        let nodes = if seed % 5 == 1 { 3 } else { 1 };
        let town = Box::pin(Town::start(seed, nodes, time(QUARTERS + 20))).await?;
        let mut meters = Vec::new();
        for name in ["north/school", "south/library", "north/pool"] {
            let name = DeviceName::from_typed(name)?;
            town.client()
                .register(vec![Device { name: name.to_string(), kind: KIND.into(), ..Device::default() }])
                .await?;
            let add = vec![name.to_string()];
            town.client().update_summary_policy(UpdateSummaryPolicyRequest { add, ..Default::default() }).await?;
            let twin = town.client().twin(&name, Duration::ZERO).await?.twin.context("no twin")?;
            meters.push(Meter::new(name, twin.device_id));
        }
        let random = StdRng::seed_from_u64(seed);
        let mut story = Self {
            town,
            random,
            meters,
            deliveries: 0,
            target: Rc::default(),
            publisher: JoinSet::new(),
            database: Database::start_if_wanted(),
            journal: Vec::new(),
        };
        story.publish().await;
        Ok(story)
    }

    async fn publish(&mut self) {
        self.publisher = Target::publish(&self.target, &self.town, "billing", FeedFilter::default());
        sleep(SETTLING).await;
    }

    async fn run(&mut self) -> anyhow::Result<()> {
        for _ in 0..STEPS {
            match self.random.random_range(0..16) {
                0..=5 => Box::pin(self.deliver()).await?,
                6 => self.undo(0).await?,
                7 => self.undo(1).await?,
                8..=10 => self.report().await?,
                11 => self.exchange().await?,
                12 => self.move_meter().await?,
                13 => self.erase().await?,
                14 => Box::pin(self.change_leader()).await?,
                _ => Box::pin(self.restore()).await?,
            }
            Box::pin(self.check()).await?;
        }
        // A retired meter's past can still be undone.
        self.journal.push(format!("retire {}", self.meters[0].name.short()));
        self.town.client().retire_with_holds(&self.meters[0].name).await?;
        self.undo(0).await?;
        Box::pin(self.check()).await?;
        self.journal.push("the readings expire".to_owned());
        self.publisher = JoinSet::new();
        for hours in [13, 13, 1, 1] {
            self.town.skip(Duration::from_hours(hours)).await?;
            // A file expires only when a later one is written.
            for district in DISTRICTS {
                let name = DeviceName::new(district, &format!("lamp-{}", self.town.now().as_second()))?.to_string();
                self.town.client().register(vec![Device { name, kind: KIND.into(), ..Device::default() }]).await?;
            }
            sleep(SETTLING).await;
        }
        Box::pin(self.check()).await
    }

    /// Delivers a file with intervals of one length for one of the first two meters.
    async fn deliver(&mut self) -> anyhow::Result<()> {
        let meter = &mut self.meters[self.random.random_range(0..2)];
        let length = *[1, 4, 4, 24, 48].choose(&mut self.random).context("no length")?;
        let first = self.random.random_range(0..4) * 24 + if self.random.random_bool(0.2) { 8 } else { 0 };
        let end = (first + length.max(*[4, 24, 48].choose(&mut self.random).context("no span")?)).min(QUARTERS);
        let is_estimated = self.random.random_bool(0.3);
        let is_plain = self.random.random();
        let mut stated = Vec::new();
        let mut content = format!("device,from,until,{COUNTER},quality\n");
        for start in (first..end).step_by(length.try_into()?) {
            let end = (start + length).min(end);
            let amount = f64::from(if is_plain { end - start } else { self.random.random_range(0..50) });
            let quality = if is_estimated { "estimated" } else { "measured" };
            writeln!(content, "{},{},{},{amount},{quality}", meter.name.short(), time(start), time(end))?;
            stated.push(Use { quarters: start..end, amount, is_estimated, is_certain: !is_estimated });
        }
        self.deliveries += 1;
        let id = format!("file-{}", self.deliveries);
        self.journal.push(format!("{id} for {}: {stated:?}", meter.name.short()));
        meter.deliver(&id, stated);

        let file = tempfile::Builder::new().suffix(".csv").tempfile()?;
        std::fs::write(&file, content)?;
        let client = self.town.client();
        let mut devices = Devices::new(&client, None, None).await?;
        let options = <FileOptions as clap::Parser>::parse_from(["files", "--per-interval"]).options;
        let now = self.town.now().to_zoned_datetime(TimeZone::UTC);
        let read =
            devices.read_with(&client, |devices| DeliveredFile::read(file.path(), &options, devices, &now)).await?;
        let origin = DeliveryOrigin { connector: "north/files", id: &id, title: &id };
        Box::pin(read.store(&client, &devices, &origin)).await.map(drop)
    }

    async fn undo(&mut self, index: usize) -> anyhow::Result<()> {
        let meter = &mut self.meters[index];
        let Some(id) = meter.undo(self.random.random_range(0..100)) else { return Ok(()) };
        self.journal.push(format!("undo {id}"));
        self.town.client().undo_import(UndoImportRequest { parent: ALL_DISTRICTS.to_owned(), id }).await?;
        Ok(())
    }

    /// The last meter reports some more hours, is reset, or revises a count as a poll does.
    async fn report(&mut self) -> anyhow::Result<()> {
        let meter = &mut self.meters[2];
        let attribute = self.town.client().kind(KIND).await?.attributes.into_iter().find(|it| it.name == COUNTER);
        let attribute = attribute.context("the kind has no counter")?.number;
        let reading = |(quarter, value): (i32, reading::Value)| Reading {
            alias: 0,
            attribute,
            observed_us: time(quarter).as_microsecond(),
            value: Some(value),
        };
        let revised = self.random.random_bool(0.4).then(|| meter.revise(self.random.random_range(0..100))).flatten();
        let values: Vec<_> = match revised {
            Some((quarter, count)) => vec![(quarter, reading::Value::Revised(Box::new(count.into())))],
            None => {
                let counts = meter.count_on(self.random.random_bool(0.3));
                counts.into_iter().map(|(quarter, count)| (quarter, reading::Value::Number(count))).collect()
            }
        };
        self.journal.push(format!("{} reports {values:?}", meter.name.short()));
        if values.is_empty() {
            return Ok(());
        }
        Gateway::connect(self.town.api(), &meter.name).await?.report(values.into_iter().map(reading).collect()).await
    }

    /// Exchanges a meter whose use is stated, which must change none of it.
    async fn exchange(&mut self) -> anyhow::Result<()> {
        let meter = &self.meters[self.random.random_range(0..2)];
        self.journal.push(format!("exchange {}", meter.name.short()));
        let sensor_id = format!("{:016x}", self.random.random::<u64>());
        let request = ExchangeSensorRequest { name: meter.name.to_string(), sensor_id, ..Default::default() };
        Ok(self.town.client().exchange_sensor(request).await.map(drop)?)
    }

    async fn move_meter(&mut self) -> anyhow::Result<()> {
        let meter = &mut self.meters[self.random.random_range(0..3)];
        let district = DISTRICTS.choose(&mut self.random).context("no district")?;
        let name = DeviceName::new(district, &format!("meter-{}", self.journal.len()))?;
        self.journal.push(format!("{} becomes {}", meter.name.short(), name.short()));
        let moves = vec![DeviceMove { name: meter.name.to_string(), new_name: name.to_string() }];
        let request = MoveDevicesRequest { moves, ..Default::default() };
        while self.town.client().move_devices(request.clone()).await?.remaining_count > 0 {}
        meter.name = name;
        Ok(())
    }

    async fn erase(&mut self) -> anyhow::Result<()> {
        let meter = &mut self.meters[self.random.random_range(0..2)];
        let first = self.random.random_range(0..QUARTERS - 12);
        let quarters = first..first + self.random.random_range(1..12);
        self.journal.push(format!("erase {quarters:?} of {}", meter.name.short()));
        let [begin_time, end_time] = [quarters.start, quarters.end].map(|quarter| Some(to_message(time(quarter))));
        let request = EraseReadingsRequest {
            device: meter.id.clone(),
            begin_time,
            end_time,
            confirm: true,
            ..Default::default()
        };
        meter.erase(quarters);
        Ok(self.town.client().erase_readings(request).await.map(drop)?)
    }

    async fn change_leader(&mut self) -> anyhow::Result<()> {
        self.journal.push("the leader is killed".to_owned());
        self.publisher = JoinSet::new();
        self.town.kill_leader(&self.meters[0].name).await?;
        self.publish().await;
        Ok(())
    }

    /// Restores a backup, which loses a delivery and an undo that the target has already seen.
    async fn restore(&mut self) -> anyhow::Result<()> {
        self.journal.push("backup".to_owned());
        let backup = self.town.back_up().await?;
        let meters = self.meters.clone();
        Box::pin(self.deliver()).await?;
        self.undo(1).await?;
        // A database would keep what the restore loses, which the model does not.
        let database = self.database.take();
        Box::pin(self.check()).await?;
        self.database = database;
        self.journal.push("restore".to_owned());
        self.publisher = JoinSet::new();
        self.town.restore(&backup).await?;
        self.meters = meters;
        self.publish().await;
        Ok(())
    }

    async fn check(&self) -> anyhow::Result<()> {
        sleep(SETTLING).await;
        if let Some(database) = &self.database {
            Box::pin(database.catch_up(&self.town)).await?;
        }
        for meter in &self.meters {
            let name = meter.name.short();
            let exported = self.export(meter).await?;
            let expected = meter.hours(QUARTERS / 4);
            let differs = |(one, other): (&f64, &f64)| (one - other).abs() > 1e-4;
            ensure!(!exported.iter().zip(&expected).any(differs), "{name} exports {exported:?}, not {expected:?}");
            if let Some(database) = &self.database {
                let stored = database.hours(&meter.id, time(0), QUARTERS / 4)?;
                ensure!(
                    !stored.iter().zip(&expected).any(differs),
                    "the database has {stored:?} for {name}, not {expected:?}"
                );
                let values = database.values(&meter.id)?;
                let is_right = meter.counts.is_empty() || values.iter().eq(meter.counts.values());
                ensure!(is_right, "the database has the counts {values:?} for {name}");
            }

            let target = self.target.borrow();
            let own = |rows: &BTreeMap<_, serde_json::Value>| {
                let own = rows.iter().filter(|((id, ..), _): &(&(String, String, Timestamp), _)| *id == meter.id);
                own.map(|((.., time), row)| (*time, row.clone())).collect::<Vec<_>>()
            };
            let described = |it: &Use| {
                (time(it.quarters.end), time(it.quarters.start).to_string(), Some(it.amount), Some(it.is_estimated))
            };
            let received = own(&target.uses).into_iter().map(|(end, it)| {
                (
                    end,
                    it["begin"].as_str().unwrap_or_default().to_owned(),
                    it["amount"].as_f64(),
                    it["estimated"].as_bool(),
                )
            });
            let received = Vec::from_iter(received);
            let expected = Vec::from_iter(meter.intervals().iter().map(described));
            ensure!(received == expected, "the target has {received:?} for {name}, not {expected:?}");
            if !meter.counts.is_empty() {
                let received = Vec::from_iter(own(&target.values).into_iter().map(|(time, it)| (time, it.as_f64())));
                let expected =
                    Vec::from_iter(meter.counts.iter().map(|(quarter, count)| (time(*quarter), Some(*count))));
                ensure!(received == expected, "the target has {received:?} for {name}, not {expected:?}");
            }
        }
        Ok(())
    }

    /// The use in each hour, as a spreadsheet gets it.
    async fn export(&self, meter: &Meter) -> anyhow::Result<Vec<f64>> {
        let span = format!("from={}&until={}&by=hour&time_zone=UTC", time(0), time(QUARTERS));
        let address = format!("/history.csv?device={}&attribute={COUNTER}&{span}", meter.name.short());
        let file = kvarter_export::address::csv(address.parse()?, self.town.api()).await.context(address)?;
        let mut hours = vec![0.0; usize::try_from(QUARTERS / 4)?];
        for row in String::from_utf8(file)?.lines().skip(1) {
            let cells: Vec<&str> = row.split(',').collect();
            hours[cells[1][11..13].parse::<usize>()?] = cells[2].parse().unwrap_or(0.0);
        }
        Ok(hours)
    }
}
