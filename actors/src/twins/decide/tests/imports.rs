//! Tests of importing old readings from files, and of undoing such imports.

use kvarter_conventions::time::DAY_US;

use super::authorization::binding;
use super::*;
use crate::twins::request::samples::import;

#[test]
fn imported_readings_enter_the_log_and_change_no_twin() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(attach(1, &["a/lamp-0"]));
    shard.submit(&[(0, 1, -DAY_US, ValueRef::Number(10.0))]);
    let before = shard.pages();
    shard.ask(import(&[
        ("a/lamp-0", "dimmingLevel", NOW_US - 2 * DAY_US, 20.0),
        ("a/lamp-0", "dimmingLevel", NOW_US, 30.0),
        ("a/lamp-1", "dimmingLevel", NOW_US, 700.0),
    ]));
    let Some(fact::Fact::ReadingsReported(reported)) = &shard.facts.facts[0].fact else { panic!("no readings") };
    assert_eq!(reported.mark, [49, 49, 51]);
    assert_eq!(shard.pages(), before);
    assert_eq!(shard.submit(&[(0, 1, 0, ValueRef::Number(30.0))]).outcomes, [1], "it is no duplicate for the twin");
}

#[test]
fn an_uncertain_reading_is_imported_as_uncertain_unless_it_is_out_of_range() {
    let mut shard = Shard::with_lamps(1);
    let mut request =
        import(&[("a/lamp-0", "dimmingLevel", NOW_US - 1, 30.0), ("a/lamp-0", "dimmingLevel", NOW_US, 700.0)]);
    let Request::ImportReadings(imported) = &mut request else { panic!("no import") };
    imported.readings.iter_mut().for_each(|reading| reading.uncertain = true);
    shard.ask(request);
    let Some(fact::Fact::ReadingsReported(reported)) = &shard.facts.facts[0].fact else { panic!("no readings") };
    assert_eq!(reported.mark, [50, 51]);
}

#[test]
fn one_bad_reading_refuses_its_import() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(register([device("a/bin", "waste_container")]));
    for (bad, field) in [
        (("a/bin", "dimmingLevel", NOW_US, 1.0), "readings[1].attribute"),
        (("a/bin", "fullAt", NOW_US, 1.0), "readings[1].attribute"),
        (("a/bin", "status", NOW_US, 1.0), "readings[1].value"),
        (("a/bin", "fillingLevel", NOW_US + DAY_US, 1.0), "readings[1].observe_time"),
        (("a/bin", "fillingLevel", 0, 1.0), "readings[1].observe_time"),
        (("a/nobody", "fillingLevel", NOW_US, 1.0), ""),
    ] {
        assert_eq!(shard.refusal(import(&[("a/lamp-0", "dimmingLevel", NOW_US, 1.0), bad])).field, field);
    }
}

/// Builds a request that adds one reading for each device to the import `id`. The first device also gets a reading that
/// is marked as belonging to another import too.
fn extension(id: &str, devices: &[&str]) -> Request {
    let readings: Vec<_> = devices.iter().map(|device| (*device, "dimmingLevel", NOW_US - DAY_US, 20.0)).collect();
    let Request::ImportReadings(message::ImportReadings { readings }) = import(&readings) else { panic!("no import") };
    let shared_readings = vec![message::ImportedReading { observed_us: NOW_US, ..readings[0].clone() }];
    let title = "lamps.csv".to_owned();
    Request::ExtendImport(message::ExtendImport {
        district: "a".into(),
        id: id.into(),
        title,
        readings,
        shared_readings,
        connector: String::new(),
    })
}

fn undo(id: &str) -> Request {
    Request::UndoImport(message::UndoImport { id: id.into(), ..Default::default() })
}

#[test]
fn an_import_is_undone_once_and_stays_undone_in_a_restored_state() {
    let mut shard = Shard::with_lamps(2);
    shard.ask(extension("first", &["a/lamp-0"]));
    let Some(fact::Fact::ReadingsReported(reported)) = &shard.facts.facts[1].fact else { panic!("no readings") };
    let for_services: Vec<_> = reported.mark.iter().map(|mark| ReadingMark(*mark).is_for_services()).collect();
    assert_eq!(for_services, [true, false]);
    shard.ask(extension("first", &["a/lamp-0", "a/lamp-1"]));
    shard.ask(extension("second", &["a/lamp-0"]));

    let Reply::ImportsListed(undone) = shard.ask(undo("first")) else { panic!("not undone") };
    let import = &undone.imports[0];
    assert_eq!((import.device_count, import.values, import.first_us, import.last_us), (2, 3, NOW_US - DAY_US, NOW_US));
    shard.now = Timestamp(NOW_US + DAY_US);
    assert_eq!(shard.ask(undo("first")), Reply::ImportsListed(undone));
    assert_eq!(shard.refusal(extension("first", &["a/lamp-0"])).reason(), FailureReason::Conflict);
    assert_eq!(shard.refusal(undo("")).field, "id");

    let restored = ShardState::restore(&mut shard.pages().into_iter()).unwrap();
    assert_eq!(restored.undone_imports(), [("a".to_owned(), ["first".to_owned()].into())].into());
}

#[test]
fn a_full_shard_forgets_its_oldest_import_but_no_undone_one() {
    let mut shard = Shard::with_lamps(1);
    for number in 0..1_001 {
        shard.now = Timestamp(NOW_US + number);
        shard.ask(extension(&number.to_string(), &["a/lamp-0"]));
        if number == 0 {
            shard.ask(undo("0"));
        }
    }
    let is_known = |id| !shard.state.imports_of("a", id).is_empty();
    assert_eq!(["0", "1", "2", "1000"].map(is_known), [true, false, true, true]);
}

#[test]
fn an_import_is_undone_only_by_an_engineer_of_all_its_devices() {
    let mut shard = Shard::with_lamps(1);
    shard.ask(register([labelled("a/mine", "luminaire", "owner", "me")]));
    shard.ask(extension("both", &["a/mine", "a/lamp-0"]));
    shard.ask(extension("mine", &["a/mine"]));
    let engineer = [binding("engineer", None, Some("me")), binding("reader", None, None)];
    assert!(shard.error_as(&engineer, undo("both")).contains("all of its devices"));
    assert!(shard.error_as(&engineer, extension("both", &["a/mine"])).contains("all of its devices"));
    assert_eq!(shard.error_as(&engineer[..1], undo("both")), "", "it is not found");
    assert_eq!(shard.error_as(&engineer[..1], undo("mine")), "");
    assert_eq!(Vec::from_iter(&shard.state.undone_imports()["a"]), ["mine"]);
}
