//! Tests of the sentences for a twin's reason, both when its service's value is in force and when it is not.

use kvarter_actors::{Priority, TimeZone, Value};
use kvarter_control::Currency;
use kvarter_languages::pseudo;
use kvarter_languages::test_harness::{languages, untranslated};

use super::*;

const DIMS: &str = "lighting.quiet level=30 sensor=loop";
const DIMMED: &str = "Dimmed to its minimum of 30 %, since there is almost no traffic at loop.";
const SERVICE: (Priority, &str, f64) = (Priority::Service, "a/lighting", 30.0);
const SAFE: (Priority, &str, f64) = (Priority::Default, "safe state", 100.0);

fn wording(change: impl FnOnce(&mut Explainer)) -> Wording {
    let mut explainer = Explainer::new(TimeZone::get("Europe/Copenhagen").unwrap());
    change(&mut explainer);
    Wording { explainer: Arc::new(explainer), languages: languages() }
}

fn sentences(wording: &Wording, reason: &str) -> Title {
    wording.sentences(&StoredReason::parse(reason).unwrap(), 0, &Catalog::built_in())
}

fn lamp(reason: &str, levels: &[(Priority, &str, f64)]) -> message::Twin {
    let to_desired = |&(priority, holder, level): &(Priority, &str, f64)| message::DesiredAttribute {
        attribute: 1,
        value: Some(Value::Number(level).to_message()),
        priority: priority.to_message(),
        holder: holder.into(),
        ..Default::default()
    };
    let value = Some(Value::Text(reason.into()).to_message());
    message::Twin {
        kind: "luminaire".into(),
        reported: vec![message::ReportedAttribute { attribute: 200, value, ..Default::default() }],
        desired: levels.iter().map(to_desired).collect(),
        ..Default::default()
    }
}

#[test]
fn a_device_that_cannot_be_handed_back_is_described_as_keeping_its_last_order() {
    let hand_back = message::HandBack::Impossible.into();
    let twin =
        message::Twin { releases: vec![message::Release::default()], hand_back, ..lamp("lighting.released", &[]) };
    let explained = wording(|_| {}).explain(&twin, &Catalog::built_in()).unwrap();
    assert!(explained.sentences["en"].starts_with("It keeps its last order"), "{explained:?}");
}

#[test]
fn a_reason_explains_the_value_in_force() {
    let catalog = Catalog::built_in();
    let wording = wording(|_| {});
    let level = &catalog.kind("luminaire").unwrap().attribute_named("dimmingLevel").unwrap().title["en"];
    let cases = [
        (vec![SERVICE, SAFE], DIMMED.to_owned()),
        (vec![(Priority::Limit, "limit", 30.0), SERVICE], DIMMED.to_owned()),
        (vec![(Priority::Operator, "client:anna", 93.5), SERVICE], format!("{level} 93.5 % is set by an operator.")),
        (vec![(Priority::Emergency, "command 7", 0.0)], format!("{level} 0 % is set by an emergency order.")),
        (
            vec![(Priority::Limit, "client:anna", 60.0), SERVICE],
            format!("{level} 60 % is a limit that has been set for it."),
        ),
        (
            vec![(Priority::Service, "city/operations", 100.0)],
            format!("{level} 100 % is set by the service {}.", catalog.kind("operations").unwrap().title["en"]),
        ),
    ];
    for (levels, expected) in cases {
        let explained = wording.explain(&lamp(DIMS, &levels), &catalog).unwrap();
        assert_eq!(explained.sentences["en"], expected);
        assert_eq!(explained.reason.as_deref(), (expected != DIMMED).then_some("lighting.replaced"));
        assert!(untranslated(&explained.sentences[pseudo::TAG]).iter().all(|word| *word == "loop"), "{explained:?}");
    }
    for (reason, ending) in [("lighting.released", "ignored orders."), (&format!("{DIMS} advice"), DIMMED)] {
        let sentence = &wording.explain(&lamp(reason, &[SAFE]), &catalog).unwrap().sentences["en"];
        assert!(sentence.starts_with(&format!("{level} 100 % is its safe state. ")), "{sentence}");
        assert!(sentence.ends_with(ending), "{sentence}");
    }
}

#[test]
fn a_schedule_is_named_with_a_reason_and_without_one() {
    let catalog = Catalog::built_in();
    let mut twin = lamp(&format!("{DIMS} advice"), &[(Priority::Schedule, "a/schedule-night", 40.0)]);
    twin.desired[0].until_us = 1;
    let named = "40 % is set by the schedule a/night.";
    assert!(wording(|_| {}).explain(&twin, &catalog).unwrap().sentences["en"].contains(named));
    twin.reported.clear();
    let sentences = wording(|_| {}).schedules(&twin, catalog.kind("luminaire").unwrap(), &catalog);
    assert!(sentences["en"].ends_with(named) && sentences["da"].ends_with("tidsplanen a/night."), "{sentences:?}");
}

#[test]
fn the_reason_of_a_service_that_is_off_or_gone_is_shown_as_inactive() {
    let catalog = Catalog::built_in();
    for (levels, part) in [(&[SERVICE][..], "30 % is the last value"), (&[SAFE], "100 % is its safe state"), (&[], "")]
    {
        let twin = message::Twin { lacks_service: true, ..lamp(DIMS, levels) };
        let Worded { reason, sentences, .. } = wording(|_| {}).explain(&twin, &catalog).unwrap();
        assert_eq!(reason.unwrap(), "lighting.inactive");
        assert!(sentences["en"].contains(part) && sentences["en"].ends_with("it decides nothing."), "{sentences:?}");
        assert!(sentences["da"].ends_with("beslutter intet."));
    }
    let twin = message::Twin { lacks_service: true, ..lamp("waste.idle", &[]) };
    for (is_inactive, expected) in [(false, None), (true, Some("waste.inactive"))] {
        let wording = wording(|explainer| explainer.is_inactive = [("waste", is_inactive)].into());
        assert_eq!(wording.explain(&twin, &catalog).unwrap().reason.as_deref(), expected);
    }
}

#[test]
fn prices_are_in_the_towns_currency_and_times_and_numbers_follow_the_language() {
    let wording = wording(|explainer| explainer.currency = Currency { code: "DKK".to_owned(), per_euro: 7.5 });
    let today = sentences(&wording, "grid.waits_for_price price=100 later=1800 later_price=-50");
    assert_eq!(today["en"], "Rests at 750 DKK/MWh, and waits to charge at 01:30 for -375 DKK/MWh.");
    let tomorrow = sentences(&wording, "grid.waits_for_price price=0.2 later=88200 later_price=0 advice");
    for (code, parts) in [
        ("en", ["Advice only: ", " 1.5 DKK", " 01:30 on 2 January "]),
        ("da", ["Kun anbefaling: ", " 1,5 DKK", " 01.30 den 2/1 "]),
    ] {
        assert!(parts.iter().all(|part| tomorrow[code].contains(part)), "{tomorrow:?}");
    }
    for kind in Catalog::built_in().kinds() {
        for code in kind.reasons.keys() {
            let all =
                sentences(&wording, &format!("{}.{code} price=1 later=1 later_price=1 current=1 mean=1", kind.name));
            assert!(all.contains_key(pseudo::TAG) && all.values().all(|sentence| !sentence.contains("EUR")), "{all:?}");
        }
    }
}

#[test]
fn a_reason_without_a_template_has_no_sentences() {
    assert!(sentences(&wording(|_| {}), "lighting.unheard_of").is_empty());
}
