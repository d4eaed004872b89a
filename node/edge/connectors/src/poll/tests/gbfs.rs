//! Feeds of shared bicycles in GBFS.

use super::*;

#[tokio::test]
async fn gbfs_2_and_3_give_installed_stations_with_their_counts_places_and_capacities() {
    let versions = [
        ("num_bikes_available", json!(1_798_200_000), json!("Harbour")),
        (
            "num_vehicles_available",
            json!("2026-12-25T13:00:00+01:00"),
            json!([{ "text": "Harbour", "language": "en" }]),
        ),
    ];
    for (count, reported, name) in versions {
        // Large systems have more stations than a message may have elements.
        let station = |id: usize| json!({ "station_id": id.to_string(), count: 4, "num_docks_available": 9, "is_installed": id > 0, "last_reported": reported });
        let counts = json!({ "data": { "stations": Vec::from_iter((0..1_500).map(station)) } });
        let harbour = json!({ "station_id": "1", "name": name, "lat": 56.15, "lon": 10.21, "capacity": 20 });
        let information = json!({ "data": { "stations": [harbour] } });
        let mock =
            Mock::start(move |request, _| ok(if path(request) == "/status" { &counts } else { &information })).await;
        let poll = mock.connector("--format gbfs --url API/status --details-url API/information");
        let window = window(&poll, NOON);
        let mut memory = Memory::default();
        Box::pin(poll.fetch(window, None, &mut memory)).await.unwrap();
        let rows = Box::pin(poll.fetch(window, None, &mut memory)).await.unwrap().rows;
        assert_eq!(mock.paths(), ["/status", "/information", "/status"]);
        assert_eq!(rows.len(), 1_500);
        assert_eq!(rows[0].as_ref().unwrap().is_offline(), Some(true));
        let first = rows[1].as_ref().unwrap();
        assert_eq!(value(first, "numDocksAvailable"), 9);
        assert_eq!([first.kind.as_deref(), first.title.as_deref()], [Some("sharing_station"), Some("Harbour")]);
        assert_eq!(first.location.map(|place| [place.latitude, place.longitude]), Some([56.15, 10.21]));
        assert_eq!([value(first, "numVehiclesAvailable"), value(first, "capacity")], [json!(4), json!(20)]);
        assert_eq!(first.time, Some(time(NOON)));
    }
}

#[tokio::test]
async fn gbfs_says_with_booleans_or_numbers_whether_a_station_is_open() {
    let stations = json!([
        { "station_id": "1", "num_bikes_available": 4, "is_renting": false, "is_returning": true },
        { "station_id": "2", "num_bikes_available": 4, "is_renting": 1, "is_returning": 0 },
        { "station_id": "3", "num_bikes_available": 4 },
    ]);
    let answer = json!({ "last_updated": 1_798_200_000, "data": { "stations": stations } });
    let mock = Mock::start(move |_, _| ok(&answer)).await;
    let poll = mock.connector("--format gbfs --url API/status");
    let window = window(&poll, NOON);
    let mut memory = Memory::default();
    let rows = Box::pin(poll.fetch(window, None, &mut memory)).await.unwrap().rows;
    let attributes = vec![
        attribute("numVehiclesAvailable", ValueType::Integer),
        attribute("isRenting", ValueType::Boolean),
        attribute("isReturning", ValueType::Boolean),
    ];
    let kind = kvarter_api::v1::Kind { name: "sharing_station".to_owned(), attributes, ..Default::default() };
    let expected = [
        json!({ "numVehiclesAvailable": 4, "isRenting": false, "isReturning": true }),
        json!({ "numVehiclesAvailable": 4, "isRenting": true, "isReturning": false }),
        json!({ "numVehiclesAvailable": 4 }),
    ];
    assert_eq!(rows.len(), expected.len());
    for (row, expected) in rows.iter().zip(expected) {
        let fitted = row.as_ref().unwrap().fit(&kind);
        let values = fitted.values.iter().map(|it| (it.attribute.name.clone(), kvarter_kit::value_to_json(&it.value)));
        assert_eq!(values.collect::<Json>(), expected);
        assert!(fitted.refusals.is_empty(), "{:?}", fitted.refusals);
    }
}

#[tokio::test]
async fn ttl_spaces_the_calls_and_failing_details_hold_back_only_new_stations() {
    let feed = |ids: &[&str], ttl: u32| {
        let station = |id| json!({ "station_id": id, "num_bikes_available": 4, "capacity": 20 });
        ok(
            &json!({ "last_updated": 1_798_200_000, "ttl": ttl, "data": { "stations": Vec::from_iter(ids.iter().map(station)) } }),
        )
    };
    let down = status("503 Busy");
    let answers = [feed(&["a"], 90), feed(&["a"], 0), feed(&["a"], 0), down.clone(), feed(&["a", "new"], 86_400), down];
    let mock = Mock::start(move |_, index| answers[index].clone()).await;
    let poll = mock.connector("--format gbfs --url API/status --details-url API/information");
    let mut memory = Memory::default();
    for (pause_s, has_doubt, outcome) in
        [(90, false, Outcome::Rows), (60, true, Outcome::Rows), (300, true, Outcome::Failed)]
    {
        let window = window(&poll, NOON);
        let Pages { rows, doubt, ttl, .. } = Box::pin(poll.fetch(window, None, &mut memory)).await.unwrap();
        assert_eq!(ids(&rows), ["a"]);
        assert_eq!(doubt.as_ref().is_some_and(|doubt| doubt.to_string().starts_with("--details-url")), has_doubt);
        let fetched = Ok(Stored { has_rows: true, doubt, ttl });
        assert_eq!(poll.outcome(&fetched), outcome);
        assert_eq!(poll.adjusted_pause(poll.limits.every, &fetched).as_secs(), pause_s);
    }
}

#[tokio::test]
async fn details_that_ask_for_a_pause_are_not_called_in_it_and_delay_no_station() {
    let feed = json!({ "ttl": 0, "data": { "stations": [{ "station_id": "a", "num_bikes_available": 4 }] } });
    let busy = status("503 Busy\r\nretry-after: 240");
    let mock = Mock::start(move |_, index| if index == 3 { busy.clone() } else { ok(&feed) }).await;
    let poll = mock.connector("--format gbfs --url API/status --details-url API/details");
    let mut memory = Memory::default();
    for has_doubt in [false, true, true] {
        let pages = Box::pin(poll.fetch(window(&poll, NOON), None, &mut memory)).await.unwrap();
        assert_eq!((ids(&pages.rows), pages.doubt.is_some()), (vec!["a"], has_doubt));
    }
    assert_eq!(mock.paths(), ["/status", "/details", "/status", "/details", "/status"]);
    memory.details.failure.as_mut().unwrap().1 = poll.now();
    assert!(Box::pin(poll.fetch(window(&poll, NOON), None, &mut memory)).await.unwrap().doubt.is_none());
}
