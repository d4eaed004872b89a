//! What `schedule put` finds out about a town, and what the operator of one district may put.
use kvarter_api::Client;
use kvarter_api::v1::{PreviewScheduleRequest, Schedule, ScheduleFindingCode as Code, Value};

use super::{Program, device, register, run, run_as, run_failing};
use crate::test_harness::ProcessCluster;

/// A schedule of `quay` that dims these devices at night.
fn night(devices: &[&str]) -> Schedule {
    Schedule {
        name: "quay/night".to_owned(),
        devices: devices.iter().map(|device| (*device).to_owned()).collect(),
        hours: vec!["22:00..06:00".to_owned()],
        set: [("dimmingLevel".to_owned(), Value::from(30.0))].into(),
        ..Schedule::default()
    }
}

/// The codes of its errors, or else of its warnings.
async fn findings(client: &Client, schedule: Schedule) -> Vec<Code> {
    let request = PreviewScheduleRequest { schedule: Some(schedule), ..PreviewScheduleRequest::default() };
    let preview = client.preview_schedule(request).await.unwrap();
    preview.errors.iter().chain(&preview.warnings).map(|finding| finding.code()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_of_a_district_is_warned_of_what_cannot_work_and_what_would_outrank_a_schedule() {
    let cluster = ProcessCluster::start().await;
    let twins = [("quay/lamp", "luminaire"), ("quay/pump", "pump"), ("park/lamp", "luminaire")];
    register(cluster.client(), twins.map(|(name, kind)| device(name, kind, "a"))).await;
    let anna = Program::add(&cluster, "anna", &["operator --district quay"]).await;
    let lamp = night(&["lamp"]);
    let when = |condition: &str| Schedule { when: vec![condition.to_owned()], ..lamp.clone() };
    for (schedule, code) in [
        (night(&["lump"]), Code::UnknownDevice),
        (night(&["lamp", "pump"]), Code::MixedKinds),
        (Schedule { days: vec!["2020-01-01".to_owned()], ..lamp.clone() }, Code::NeverOn),
        (Schedule { name: "park/night".to_owned(), ..lamp.clone() }, Code::UnknownDistrict),
        (Schedule { name: "city/night".to_owned(), ..night(&["quay/lamp"]) }, Code::NotAllowed),
        (when("park/lamp.dimmingLevel > 1"), Code::UnknownSensor),
        (when("pump.sped > 1"), Code::UnknownAttribute),
        (when("pump.speed > 10 hysteresis 20"), Code::NeverStops),
    ] {
        assert_eq!(findings(&anna.client, schedule.clone()).await, [code], "{schedule:?}");
        anna.client.put_schedule(schedule).await.unwrap_err();
    }

    let of_kind = Schedule { kind: "luminaire".to_owned(), ..night(&[]) };
    assert_eq!(findings(&anna.client, of_kind).await.first(), Some(&Code::AllOfKind));

    // Of the two kinds with this label, one has the attribute.
    let put = "schedule put quay/all --label vendor=a --set dimmingLevel=80%";
    assert!(run_as(&anna.profile, put, true).await.contains("each luminaire with vendor=a, now quay/lamp"));
    run(&cluster, "schedule pause quay/all").await;
    assert!(run_as(&anna.profile, put, true).await.contains("quay/all is unchanged"));
    run(&cluster, "schedule resume quay/all").await;
    run(&cluster, "twin set quay/lamp dimmingLevel=10 --priority operator").await;
    assert_eq!(
        findings(&anna.client, when("pump.speed > 10")).await,
        [
            Code::ServiceWouldOutrank,
            Code::OperatorHolds,
            Code::SafeState,
            Code::OutranksSchedule,
            Code::SensorUntrusted
        ]
    );

    a_district_is_merged_with_its_schedule_and_a_hold(&cluster).await;
    Box::pin(a_moved_meter_is_shown_under_its_present_name(&cluster)).await;

    // With the first lamp, there is one more than a preview checks.
    register(cluster.client(), (0..1_000).map(|number| device(&format!("quay/lamp-{number}"), "luminaire", "a"))).await;
    let labelled = Schedule { labels: [("vendor".to_owned(), "a".to_owned())].into(), ..night(&[]) };
    assert_eq!(findings(&anna.client, labelled).await.last(), Some(&Code::ManyDevices));
}

async fn a_moved_meter_is_shown_under_its_present_name(cluster: &ProcessCluster) {
    for command in [
        "twin register west/meter --kind electricity_meter",
        "summaries add west/meter",
        "twin move west/meter --to park --yes",
        "twin move park/meter --to park/school --yes",
    ] {
        run(cluster, command).await;
    }
    let refused = run_failing(cluster, "summaries remove park/meter --yes").await;
    assert!(refused.contains("park/school"), "{refused}");
    let policy = cluster.client().summary_policy().await.unwrap();
    assert_eq!(policy.devices, ["districts/park/devices/school"]);

    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("readings.csv");
    std::fs::write(&file, "device,time,totalActiveEnergyImport\nmeter,2026-01-01T00:00:00Z,1\n").unwrap();
    let imported = run(cluster, &format!("import readings {} --district west", file.display())).await;
    assert!(imported.contains("west/meter is now park/school"), "{imported}");
}

async fn a_district_is_merged_with_its_schedule_and_a_hold(cluster: &ProcessCluster) {
    for command in [
        "twin register north/box --kind cabinet",
        "twin register north/lamp --kind luminaire upstream=box",
        "twin register south/lamp --kind luminaire upstream=north/box",
        "twin register south/order --kind work_order status=open device=north/lamp",
        "schedule put north/dim --kind luminaire --set dimmingLevel=40",
        "twin set north/lamp dimmingLevel=0",
    ] {
        run(cluster, command).await;
    }
    Program::add(cluster, "lora", &["gateway --district north --about-people"]).await;
    let merge = "twin move --district north --to park --yes";
    let blocked = run_failing(cluster, merge).await;
    assert!(blocked.contains("blocked: park/lamp is taken"), "{blocked}");
    let unconfirmed = run_failing(cluster, &format!("{merge} --prefix n-")).await;
    assert!(unconfirmed.contains("--with-holds") && unconfirmed.contains("client:lora loses"), "{unconfirmed}");
    assert_eq!(cluster.twin("south/lamp").await["device"]["properties"]["upstream"], "north/box");

    for outcome in ["moved 2 devices", "moved 0 devices"] {
        let printed = run(cluster, &format!("{merge} --prefix n- --with-holds")).await;
        assert!(printed.contains(outcome), "{printed}");
    }
    // An interruption after the last device leaves such a schedule.
    run(cluster, "schedule put north/left --kind luminaire --set dimmingLevel=40").await;
    run(cluster, merge).await;
    assert!(!run(cluster, "schedule list").await.contains("north/left"));
    assert!(run(cluster, "twin move north/lamp --to park --prefix n-").await.contains("moved 0 devices"));
    assert_eq!(cluster.twin("park/n-lamp").await["desired"]["dimmingLevel"], 0.0);
    assert_eq!(cluster.twin("south/lamp").await["device"]["properties"]["upstream"], "park/box");
    let dependents = run(cluster, "twin retire park/n-lamp --dry-run").await;
    assert!(dependents.contains("schedule park/dim loses") && dependents.contains("south/order"), "{dependents}");
    assert!(!run(cluster, "twin retire park/lamp --dry-run").await.contains("park/dim"));
    assert!(!run(cluster, "schedule list").await.contains("north/dim"));
    let is_audited = async || run(cluster, "audit --json").await.contains("north/lamp>park/n-lamp").then_some(());
    cluster.eventually("the audit entry", is_audited).await;
    run(cluster, "twin retire park/n-lamp --with-holds").await;
    run(cluster, "twin retire north/lamp --free-name").await;
    assert!(!run(cluster, "twin register north/lamp --kind luminaire").await.contains("warning"));

    run(cluster, "twin register south/post --kind luminaire upstream=box").await;
    assert!(!run(cluster, "twin register south/box --kind cabinet").await.contains("warning"));
    run(cluster, "twin retire south/box").await;
    let reused = run(cluster, "twin register south/box --kind cabinet").await;
    assert!(reused.contains("refer to the new device: the upstream of south/post"), "{reused}");
}
