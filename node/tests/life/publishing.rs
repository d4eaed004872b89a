//! What a target has after corrections, crashes, a restore, new labels and a merge of districts.

use std::rc::Rc;
use std::time::Duration;

use kvarter_api::v1::{EraseReadingsRequest, ExtendImportRequest, FeedFilter, ImportedReading, SubscribeRequest, fact};
use kvarter_api::{DeviceName, DistrictName};
use tokio::time::{sleep, timeout};

use crate::scene::{BIN, LAMP, SETTLING, Scene, amounts, hour, level, run, used, values};
use crate::target::Target;
use crate::town::WAIT_MAX;

/// The device, the type and the value of each message.
fn summaries(target: &Target) -> Vec<String> {
    let text = |it: &serde_json::Value| format!("{} {} {}", it["device"], it["type"], it["value"]).replace('"', "");
    target.messages.iter().map(text).collect()
}

#[tokio::test(start_paused = true)]
async fn a_target_follows_replacements_and_undos_through_a_backlog_a_crash_and_a_move() {
    run(async {
        let scene = Scene::start(3).await;
        scene.register("north/bin", BIN.0, &[]).await;
        let publisher = scene.publish(FeedFilter::default()).await;
        scene.deliver("first", vec![level("north/bin", 1, 0.1), level("north/bin", 2, 0.2)]).await;
        scene.expect(values, &[0.1, 0.2]).await;
        scene.deliver("fix", vec![ImportedReading { replaces: true, ..level("north/bin", 1, 0.5) }]).await;
        scene.expect(values, &[0.5, 0.2]).await;

        // The first revision is read after the last undo, and the reading that this withdraws follows it.
        scene.target.borrow_mut().is_down = true;
        scene.undo("fix").await;
        scene.deliver("wrong", vec![level("north/bin", 3, 0.9)]).await;
        sleep(WAIT_MAX).await;
        drop(publisher);
        scene.move_to("north/bin", "quay/bin", false).await;
        scene.undo("wrong").await;
        scene.target.borrow_mut().is_down = false;
        let _successor = scene.publish(FeedFilter::default()).await;
        scene.expect(values, &[0.1, 0.2]).await;
        scene.undo("first").await;
        scene.expect(values, &[]).await;
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_target_has_the_use_that_counts_also_after_a_restore() {
    run(async {
        let mut scene = Scene::start(1).await;
        scene.register("north/lamp", LAMP.0, &[]).await;
        let publisher = scene.publish(FeedFilter::default()).await;
        scene.deliver("night", vec![used(0, 2, 10.0), used(2, 4, 20.0), used(4, 6, 30.0)]).await;
        scene.expect(amounts, &[10.0, 20.0, 30.0]).await;
        let backup = scene.town.back_up().await.unwrap();

        scene.deliver("finer", vec![used(2, 3, 1.0), used(3, 4, 2.0)]).await;
        scene.expect(amounts, &[10.0, 1.0, 2.0, 30.0]).await;
        scene.deliver("coarser", vec![used(0, 4, 5.0), used(6, 8, 40.0)]).await;
        scene.expect(amounts, &[5.0, 30.0, 40.0]).await;

        drop(publisher);
        Box::pin(scene.town.restore(&backup)).await.unwrap();
        // A test's restore may hold nothing back.
        drop(scene.town.client().confirm_restore().await);
        let _restarted = scene.publish(FeedFilter::default()).await;
        scene.expect(amounts, &[10.0, 20.0, 30.0]).await;
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_backlog_follows_the_labels_of_its_time_and_a_device_that_enters_is_sent_at_once() {
    run(async {
        let scene = Scene::start(1).await;
        let [acme, other] = [[("contractor", "acme")], [("contractor", "other")]];
        scene.register("north/leaves", BIN.0, &acme).await;
        scene.register("north/joins", BIN.0, &other).await;
        let filter =
            FeedFilter { labels: [("contractor".to_owned(), "acme".to_owned())].into(), ..FeedFilter::default() };
        drop(scene.publish(filter.clone()).await);
        let levels = vec![level("north/leaves", 1, 0.1), level("north/joins", 1, 0.2), level("north/joins", 2, 0.3)];
        scene.deliver("before", levels).await;
        scene.register("north/leaves", BIN.0, &other).await;
        scene.register("north/joins", BIN.0, &acme).await;
        scene.deliver("after", vec![level("north/leaves", 2, 0.4)]).await;

        let _publisher = scene.publish(filter).await;
        let mut expected = vec!["north/leaves new 0.1".to_owned(), "north/joins current 0.3".to_owned()];
        scene.expect(summaries, &expected).await;
        scene.register("north/leaves", BIN.0, &acme).await;
        expected.push("north/leaves current 0.4".to_owned());
        scene.expect(summaries, &expected).await;
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn withdrawals_follow_a_device_that_has_left_and_name_none_that_the_target_never_had() {
    run(async {
        let scene = Scene::start(1).await;
        let [acme, other] = [[("contractor", "acme")], [("contractor", "other")]];
        for name in ["north/relabelled", "north/moved", "north/earlier"] {
            scene.register(name, BIN.0, &acme).await;
        }
        scene.register("north/stranger", BIN.0, &other).await;
        scene.move_to("north/earlier", "quay/earlier", false).await;
        sleep(SETTLING).await;
        let labels = [("contractor".to_owned(), "acme".to_owned())].into();
        let filter = FeedFilter { districts: vec![DistrictName::in_full("north")], labels, ..FeedFilter::default() };
        let _publisher = scene.publish(filter).await;
        for (id, number) in [("first", 1), ("wrong", 2)] {
            let names = ["north/relabelled", "north/moved", "north/stranger"];
            scene.deliver(id, names.map(|name| level(name, number, f64::from(number) / 8.0)).into()).await;
        }
        scene.expect(values, &[0.125, 0.25, 0.125, 0.25]).await;

        scene.register("north/relabelled", BIN.0, &other).await;
        scene.move_to("north/relabelled", "quay/relabelled", false).await;
        scene.move_to("north/moved", "quay/moved", false).await;
        scene.undo("wrong").await;
        scene.expect(values, &[0.125, 0.125]).await;
        let client = scene.town.client();
        client.retire_with_holds(&DeviceName::from_short("quay/relabelled").unwrap()).await.unwrap();
        for name in ["quay/relabelled", "quay/moved", "quay/earlier", "north/stranger"] {
            let request =
                EraseReadingsRequest { device: DeviceName::in_full(name), confirm: true, ..Default::default() };
            client.erase_readings(request).await.unwrap();
        }
        scene.expect(values, &[]).await;
        let mut named = Vec::from_iter(scene.target.borrow().messages.iter().map(|it| it["device"].clone()));
        named.retain(|name| name != "north/relabelled" && name != "north/moved");
        assert!(named.is_empty(), "{named:?}");
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_feed_announces_an_import_for_the_earlier_bearer_of_a_name() {
    run(async {
        let scene = Scene::start(1).await;
        let client = scene.town.client();
        let name = DeviceName::from_short("north/lamp").unwrap();
        scene.register("north/lamp", LAMP.0, &[]).await;
        let earlier = client.twin(&name, Duration::ZERO).await.unwrap().twin.unwrap().device_id;
        client.retire_with_holds(&name).await.unwrap();
        scene.register("north/lamp", LAMP.0, &[]).await;
        sleep(SETTLING).await;
        let mut feed = client.subscribe(SubscribeRequest::default()).await.unwrap();
        let readings = [used(2, 4, 20.0), used(0, 2, 10.0)].map(|it| ImportedReading { device: "lamp".into(), ..it });
        let parent = DistrictName::in_full("north");
        let request = ExtendImportRequest { parent, id: "old".into(), readings: readings.into(), ..Default::default() };
        client.extend_import(request).await.unwrap();

        let mut announced = Vec::new();
        while announced.is_empty() {
            for fact in timeout(WAIT_MAX, feed.next()).await.unwrap().unwrap().facts {
                let Some(fact::Fact::HistoryChanged(changed)) = fact.fact else { continue };
                let seconds = [changed.begin_time, changed.end_time].map(|time| time.unwrap().seconds);
                announced.push((fact.device_id, changed.attribute, seconds));
            }
        }
        assert_eq!(announced, [(earlier, LAMP.1.to_owned(), [0, 4].map(|number| hour(number).as_second()))]);
        scene
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_merge_of_districts_changes_only_the_selections_that_come_after_it() {
    run(async {
        let scene = Scene::start(1).await;
        for name in ["north/merged", "quay/own", "hill/moved"] {
            scene.register(name, BIN.0, &[]).await;
        }
        let start = |name: &str, district: &str| {
            let target = Rc::default();
            let filter = FeedFilter { districts: vec![DistrictName::in_full(district)], ..FeedFilter::default() };
            (Target::publish(&target, &scene.town, name, filter), target)
        };
        let north = start("north", "north");
        let stopped = start("quay", "quay");
        sleep(SETTLING).await;
        drop(stopped);
        scene.move_to("north/merged", "quay/merged", true).await;
        scene.move_to("hill/moved", "quay/moved", false).await;
        let levels = vec![level("quay/merged", 1, 0.1), level("quay/own", 1, 0.2), level("quay/moved", 1, 0.3)];
        scene.deliver("levels", levels).await;
        let publishers = [north, start("quay", "quay"), start("later", "quay")];
        sleep(WAIT_MAX).await;
        let received = publishers.each_ref().map(|(_, target)| {
            let mut values = values(&target.borrow());
            values.sort_by(f64::total_cmp);
            values
        });
        assert_eq!(received, [vec![0.1], vec![0.2, 0.3], vec![0.1, 0.2, 0.3]]);
        scene
    })
    .await;
}
