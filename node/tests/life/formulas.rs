//! What remains of the results of formulas, in history and at a target, when their inputs or the formulas themselves go.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::rc::Rc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use kvarter_api::DeviceName;
use kvarter_api::v1::{
    EraseReadingsRequest, FeedFilter, Formula, GetTwinHistoryRequest, ImportedReading, Reading, TwinHistory, reading,
};
use kvarter_kit::time;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::gateway::Gateway;
use crate::scene::{BIN, LAMP, SETTLING, Scene, hour, level, reading, run, used};
use crate::target::Target;
use crate::town::Town;

const ZONE: &str = "north/zone";
const LIGHT: &str = "sum(use(lifetimePowerConsumption) of luminaire)";

fn used_by(device: &str, amounts: &[f64]) -> Vec<ImportedReading> {
    let of_hour =
        |(begin, amount): (u8, &f64)| ImportedReading { device: device.to_owned(), ..used(begin, begin + 1, *amount) };
    (0..).zip(amounts).map(of_hour).collect()
}

/// The results that the target has of the formula `light`.
fn light(target: &Target) -> Vec<f64> {
    let own = target.values.iter().filter(|((_, attribute, _), _)| attribute == "light");
    own.map(|(_, value)| value.as_f64().unwrap()).collect()
}

impl Scene {
    async fn put_total(&self, name: &str, text: &str) {
        let (name, text, device) = (name.to_owned(), text.to_owned(), DeviceName::in_full(ZONE));
        self.town.client().put_formula(Formula { name, text, device, ..Formula::default() }).await.unwrap();
        sleep(SETTLING).await;
    }

    async fn release(&self, name: &str) {
        self.town.client().release_formula(name, true).await.unwrap();
        sleep(SETTLING).await;
    }

    async fn erase(&self, name: &str) {
        let request = EraseReadingsRequest { device: DeviceName::in_full(name), confirm: true, ..Default::default() };
        self.town.client().erase_readings(request).await.unwrap();
        sleep(SETTLING).await;
    }

    async fn history(&self, device: &str, attribute: &str, borders: &[u8]) -> TwinHistory {
        let request = GetTwinHistoryRequest {
            name: DeviceName::in_full(device),
            attribute: attribute.to_owned(),
            border_times: borders.iter().map(|it| time::to_message(hour(*it))).collect(),
            ..GetTwinHistoryRequest::default()
        };
        self.town.client().twin_history(request).await.unwrap()
    }

    /// The rounded results that an export of the zone has.
    async fn history_since(&self, attribute: &str, begin: Timestamp) -> Vec<f64> {
        let request = GetTwinHistoryRequest {
            name: DeviceName::in_full(ZONE),
            attribute: attribute.to_owned(),
            begin_time: Some(time::to_message(begin)),
            raw: true,
            ..GetTwinHistoryRequest::default()
        };
        let points = self.town.client().twin_history(request).await.unwrap().points;
        points.iter().map(|point| point.mean.round()).collect()
    }

    /// The use in each of the first three hours, and in all together.
    async fn uses(&self, device: &str, attribute: &str) -> Vec<f64> {
        let hours = self.history(device, attribute, &[0, 1, 2, 3]).await.points;
        let whole = self.history(device, attribute, &[0, 3]).await.points;
        hours.iter().chain(&whole).filter_map(|point| point.increase).collect()
    }

    /// The minimum, the mean and the maximum of the first hour, in percent.
    async fn levels(&self, device: &str) -> Vec<f64> {
        let points = self.history(device, "level", &[0, 1]).await.points;
        points.iter().flat_map(|it| [it.minimum, it.mean, it.maximum]).map(|it| (it * 100.0).round()).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_released_total_follows_corrections_and_outlives_erased_and_expired_inputs() {
    run(async {
        let mut scene = Scene::start(1).await;
        for (name, (kind, _)) in [("north/a", LAMP), ("north/b", LAMP), ("north/bin", BIN)] {
            scene.register(name, kind, &[]).await;
        }
        let half_past = ImportedReading {
            observe_time: Some(time::to_message(hour(0) + SignedDuration::from_mins(30))),
            ..level("north/bin", 0, 0.4)
        };
        let readings = [
            used_by("north/a", &[1.0, 2.0, 3.0]),
            used_by("north/b", &[10.0; 3]),
            vec![level("north/bin", 0, 0.2), half_past],
        ];
        scene.deliver("night", readings.concat()).await;
        scene.put_total("light", LIGHT).await;
        scene.put_total("twice", "light * 2").await;
        scene.put_total("level", "mean(fillingLevel of waste_container)").await;
        scene.release("light").await;
        scene.release("level").await;
        scene.deliver("fix", used_by("north/b", &[20.0])).await;
        scene.deliver("wrong", used_by("north/a", &[7.0, 7.0])).await;
        sleep(SETTLING).await;
        scene.undo("wrong").await;
        sleep(SETTLING).await;
        assert_eq!(scene.uses(ZONE, "light").await, [21.0, 12.0, 13.0, 46.0]);

        scene.erase("north/b").await;
        scene.erase("north/bin").await;
        scene.erase(ZONE).await;
        scene.deliver("later", used_by("north/a", &[5.0])).await;
        sleep(SETTLING).await;
        assert_eq!(scene.uses(ZONE, "light").await, [21.0, 12.0, 13.0, 46.0]);
        assert_eq!(scene.uses(ZONE, "twice").await, [42.0, 24.0, 26.0, 92.0]);
        assert_eq!(scene.levels(ZONE).await, [20.0, 30.0, 40.0]);

        scene.put_total("light", &LIGHT.replace("luminaire", "luminaire, at least 10%")).await;
        assert_eq!(scene.uses(ZONE, "light").await, [5.0, 2.0, 3.0, 10.0]);
        scene.release("light").await;
        assert_eq!(scene.history(ZONE, "light", &[0, 3]).await.points[0].marks, ["estimated"]);
        scene.move_to(ZONE, "quay/zone", false).await;
        for day in 0..8 {
            scene.town.skip(Duration::from_hours(20)).await.unwrap();
            scene.register(&format!("north/other-{day}"), "pump", &[]).await;
            sleep(SETTLING).await;
        }
        let backup = scene.town.back_up().await.unwrap();
        Box::pin(scene.town.restore(&backup)).await.unwrap();
        sleep(SETTLING).await;
        assert!(scene.history("quay/zone", "light", &[0, 3]).await.expired_until_time.is_some());
        assert_eq!(scene.uses("quay/zone", "light").await, [21.0, 12.0, 13.0, 46.0]);
        assert_eq!(scene.levels("quay/zone").await, [20.0, 30.0, 40.0]);
        let whole_past = GetTwinHistoryRequest {
            name: DeviceName::in_full("quay/zone"),
            attribute: "light".to_owned(),
            begin_time: Some(time::to_message(Timestamp::UNIX_EPOCH)),
            raw: true,
            ..GetTwinHistoryRequest::default()
        };
        assert_eq!(scene.town.client().twin_history(whole_past).await.unwrap().points.len(), 3);
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_target_loses_the_results_of_erased_inputs_also_for_a_retired_total_and_all_with_their_formula() {
    run(async {
        let scene = Scene::start(1).await;
        for name in ["north/a", "north/b"] {
            scene.register(name, LAMP.0, &[]).await;
        }
        scene.put_total("light", LIGHT).await;
        let _publisher = scene.publish(FeedFilter::default()).await;
        scene.deliver("night", [used_by("north/a", &[1.0, 2.0, 3.0]), used_by("north/b", &[10.0; 3])].concat()).await;
        scene.expect(light, &[11.0, 12.0, 13.0]).await;
        scene.put_total("light", &format!("2 * {LIGHT}")).await;
        scene.expect(light, &[22.0, 24.0, 26.0]).await;
        scene.put_total("light", "use(north/a.lifetimePowerConsumption) + use(north/b.lifetimePowerConsumption)").await;
        scene.expect(light, &[11.0, 12.0, 13.0]).await;
        scene.put_total("light", LIGHT).await;

        scene.town.client().retire(&DeviceName::from_short(ZONE).unwrap()).await.unwrap();
        scene.erase("north/b").await;
        scene.expect(light, &[1.0, 2.0, 3.0]).await;
        scene.town.client().remove_formula("light").await.unwrap();
        scene.expect(light, &[]).await;
        scene
    })
    .await;
}

/// A town with ten days of history, whose publisher sends the use of `north/a` as the formula `light`.
async fn with_published_use() -> (Scene, JoinSet<()>) {
    let town = Box::pin(Town::with_history_days(1, 1, hour(20), 10)).await.unwrap();
    let scene = Scene { town, target: Rc::default() };
    scene.register("north/a", LAMP.0, &[]).await;
    scene.put_total("light", "use(north/a.lifetimePowerConsumption)").await;
    let publisher = scene.publish(FeedFilter::default()).await;
    (scene, publisher)
}

/// The time so many hours before the town's day began.
fn time_ago(hours: u8) -> Timestamp {
    hour(0) - SignedDuration::from_hours(hours.into())
}

fn count(hours_ago: u8, value: f64) -> ImportedReading {
    let observe_time = Some(time::to_message(time_ago(hours_ago)));
    ImportedReading { observe_time, ..reading("north/a", LAMP.1, 0, value) }
}

fn rounded_light(target: &Target) -> Vec<f64> {
    light(target).into_iter().map(f64::round).collect()
}

#[tokio::test(start_paused = true)]
async fn a_late_count_changes_the_results_at_a_target_throughout_the_gap_that_it_falls_into() {
    run(async {
        let (scene, _publisher) = with_published_use().await;
        scene.deliver("first", vec![count(120, 100.0), count(0, 340.0)]).await;
        scene.expect(rounded_light, &[2.0; 120]).await;
        scene.deliver("late", vec![count(60, 160.0)]).await;
        scene.expect(rounded_light, &[[1.0; 60], [3.0; 60]].concat()).await;
        scene.undo("late").await;
        scene.expect(rounded_light, &[2.0; 120]).await;
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_counter_that_catches_up_changes_the_results_at_a_target_throughout_its_standstill() {
    run(async {
        let (scene, _publisher) = with_published_use().await;
        // The counter rises by 5 in each hour, but shows nothing of that from 70 to 7 hours ago.
        let true_value = |hours_ago: u8| 2_000.0 - 5.0 * f64::from(hours_ago);
        let true_count = |hours_ago: u8| count(hours_ago, true_value(hours_ago));
        let stuck = (7..70).rev().map(|hours_ago| count(hours_ago, 1_650.0));
        scene.deliver("stuck", (70..=200).rev().map(true_count).chain(stuck).collect()).await;
        let total = |target: &Target| vec![light(target).into_iter().sum::<f64>().round()];
        scene.expect(total, &[650.0]).await;
        let kinds = scene.town.client().kinds().await.unwrap();
        let mut attributes = kinds.iter().filter(|kind| kind.name == LAMP.0).flat_map(|kind| &kind.attributes);
        let attribute = attributes.find(|it| it.name == LAMP.1).unwrap().number;
        let mut gateway =
            Gateway::connect(scene.town.api(), &DeviceName::from_short("north/a").unwrap()).await.unwrap();
        for hours_ago in (0..7).rev() {
            let observed_us = time_ago(hours_ago).as_microsecond();
            let value = Some(reading::Value::Number(true_value(hours_ago)));
            gateway.report(vec![Reading { alias: 0, attribute, observed_us, value }]).await.unwrap();
            sleep(SETTLING).await;
            let exported = scene.history_since("light", time_ago(200)).await;
            scene.expect(rounded_light, &exported).await;
        }
        scene.expect(rounded_light, &[5.0; 200]).await;
        scene
    })
    .await;
}
