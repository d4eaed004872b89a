//! What `schedule put` finds out about a town, and what the operator of one district may put.
use kvarter_api::Client;
use kvarter_api::v1::{PreviewScheduleRequest, Schedule, ScheduleFindingCode as Code, Value};

use super::{Program, device, register, run, run_as};
use crate::fleet::Fleet;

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
async fn an_operator_of_a_district_is_told_what_cannot_work_and_what_would_outrank_a_schedule() {
    let fleet = Fleet::start().await;
    let twins = [("quay/lamp", "luminaire"), ("quay/pump", "pump"), ("park/lamp", "luminaire")];
    register(fleet.client(), twins.map(|(name, kind)| device(name, kind, "a"))).await;
    let anna = Program::add(&fleet, "anna", &["operator --district quay"]).await;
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
    run(&fleet, "schedule pause quay/all").await;
    assert!(run_as(&anna.profile, put, true).await.contains("quay/all is unchanged"));
    run(&fleet, "schedule resume quay/all").await;
    run(&fleet, "twin set quay/lamp dimmingLevel=10 --priority operator").await;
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

    // With the first lamp, there is one more than a preview checks.
    register(fleet.client(), (0..1_000).map(|number| device(&format!("quay/lamp-{number}"), "luminaire", "a"))).await;
    let labelled = Schedule { labels: [("vendor".to_owned(), "a".to_owned())].into(), ..night(&[]) };
    assert_eq!(findings(&anna.client, labelled).await.last(), Some(&Code::ManyDevices));
}
