//! A town with a publisher's target, and the deliveries that tests make to it.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::cell::RefCell;
use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::{
    Device, DeviceMove, ExtendImportRequest, FeedFilter, ImportedReading, MoveDevicesRequest, StatedUse,
    UndoImportRequest,
};
use kvarter_api::{DeviceName, DistrictName};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_kit::time;
use tokio::task::{JoinSet, LocalSet};
use tokio::time::{Instant, sleep};

use crate::target::Target;
use crate::town::{Town, WAIT_MAX};

pub(crate) const BIN: (&str, &str) = ("waste_container", "fillingLevel");
pub(crate) const LAMP: (&str, &str) = ("luminaire", "lifetimePowerConsumption");
/// Longer than a publisher takes to store its position.
pub(crate) const SETTLING: Duration = Duration::from_secs(15);

/// The town, and the target of one publisher.
pub(crate) struct Scene {
    pub(crate) town: Town,
    pub(crate) target: Rc<RefCell<Target>>,
}

/// The time of a reading, so many hours after the town's day began.
pub(crate) fn hour(number: u8) -> Timestamp {
    "2025-10-23T00:00:00Z".parse::<Timestamp>().unwrap() + SignedDuration::from_hours(number.into())
}

pub(crate) fn reading(device: &str, attribute: &str, number: u8, value: f64) -> ImportedReading {
    ImportedReading {
        device: device.to_owned(),
        attribute: attribute.to_owned(),
        observe_time: Some(time::to_message(hour(number))),
        value: Some(value.into()),
        ..ImportedReading::default()
    }
}

pub(crate) fn level(device: &str, number: u8, value: f64) -> ImportedReading {
    reading(device, BIN.1, number, value)
}

/// The use between two hours.
pub(crate) fn used(begin: u8, end: u8, amount: f64) -> ImportedReading {
    let stated = StatedUse { begin_time: Some(time::to_message(hour(begin))), amount, ..Default::default() };
    ImportedReading { stated_use: Some(stated), ..reading("north/lamp", LAMP.1, end, f64::from(end)) }
}

impl Scene {
    pub(crate) async fn start(nodes: u64) -> Self {
        Self { town: Box::pin(Town::start(1, nodes, hour(20))).await.unwrap(), target: Rc::default() }
    }

    pub(crate) async fn register(&self, name: &str, kind: &str, labels: &[(&str, &str)]) {
        let labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let device = Device { name: DeviceName::in_full(name), kind: kind.to_owned(), labels, ..Device::default() };
        assert_eq!(self.town.client().register(vec![device]).await.unwrap()[0].error, "");
    }

    pub(crate) async fn publish(&self, filter: FeedFilter) -> JoinSet<()> {
        let publisher = Target::publish(&self.target, &self.town, "test", filter);
        sleep(SETTLING).await;
        publisher
    }

    pub(crate) async fn deliver(&self, id: &str, mut readings: Vec<ImportedReading>) {
        let parent = DistrictName::in_full(district_of_short(&readings[0].device));
        for reading in &mut readings {
            reading.device = last_part(&reading.device).to_owned();
        }
        let connector = format!("{parent}/devices/files");
        let title = id.to_owned();
        let request =
            ExtendImportRequest { parent, id: id.to_owned(), title, readings, connector, ..Default::default() };
        self.town.client().extend_import(request).await.unwrap();
    }

    pub(crate) async fn undo(&self, id: &str) {
        let request = UndoImportRequest { parent: DistrictName::in_full("north"), id: id.to_owned() };
        self.town.client().undo_import(request).await.unwrap();
    }

    pub(crate) async fn move_to(&self, from: &str, to: &str, merges: bool) {
        let moves = vec![DeviceMove { name: DeviceName::in_full(from), new_name: DeviceName::in_full(to) }];
        let request = MoveDevicesRequest { moves, merges, ..MoveDevicesRequest::default() };
        while self.town.client().move_devices(request.clone()).await.unwrap().remaining_count > 0 {}
    }

    /// Waits until `read` gives `expected`, and checks that it stays so.
    pub(crate) async fn expect<T: PartialEq + Debug>(&self, read: impl Fn(&Target) -> Vec<T>, expected: &[T]) {
        let deadline = Instant::now() + 2 * WAIT_MAX;
        while read(&self.target.borrow()) != expected && Instant::now() < deadline {
            sleep(Duration::from_secs(1)).await;
        }
        sleep(SETTLING).await;
        let target = self.target.borrow();
        assert_eq!(read(&target), expected, "{:#?}", Vec::from_iter(target.messages.iter().map(ToString::to_string)));
    }
}

pub(crate) fn values(target: &Target) -> Vec<f64> {
    target.values.values().map(|value| value.as_f64().unwrap()).collect()
}

pub(crate) fn amounts(target: &Target) -> Vec<f64> {
    target.uses.values().map(|interval| interval["amount"].as_f64().unwrap()).collect()
}

pub(crate) async fn run(story: impl Future<Output = Scene>) {
    let mut scene = LocalSet::new().run_until(Box::pin(story)).await;
    Box::pin(scene.town.stop()).await;
}
