//! What a twin's reason says when its service's value is in force, and when it is not.

use super::*;
use crate::Value;

const DIMS: &str = "lighting.quiet level=30 sensor=loop";
const DIMMED: &str = "Dimmed to its minimum of 30 %, since there is almost no traffic at loop.";
const SERVICE: (Priority, &str, f64) = (Priority::Service, "a/lighting", 30.0);
const SAFE: (Priority, &str, f64) = (Priority::Default, "safe state", 100.0);

fn lamp(reason: &str, levels: &[(Priority, &str, f64)]) -> message::Twin {
    let wish = |&(priority, holder, level): &(Priority, &str, f64)| {
        Wish { holder: holder.into(), ..Wish::new(crate::AttributeNumber(1), priority, Value::Number(level)) }
            .to_message()
    };
    let value = Some(Value::Text(reason.into()).to_message());
    message::Twin {
        kind: "luminaire".into(),
        reported: vec![message::ReportedAttribute { attribute: 200, value, ..Default::default() }],
        desired: levels.iter().map(wish).collect(),
        ..Default::default()
    }
}

#[test]
fn a_device_that_cannot_be_handed_back_is_not_said_to_follow_its_own_control() {
    let hand_back = message::HandBack::Impossible.into();
    let twin =
        message::Twin { releases: vec![message::Release::default()], hand_back, ..lamp("lighting.released", &[]) };
    let explained = Explainer::new(TimeZone::UTC).explain(&twin, &Catalog::built_in()).unwrap();
    assert!(explained.sentences["en"].starts_with("It keeps its last order"), "{explained:?}");
}

#[test]
fn a_reason_explains_the_value_in_force() {
    let catalog = Catalog::built_in();
    let explainer = Explainer::new(TimeZone::UTC);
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
        let explained = explainer.explain(&lamp(DIMS, &levels), &catalog).unwrap();
        assert_eq!(explained.sentences["en"], expected);
        assert_eq!(explained.reason, if expected == DIMMED { DIMS } else { "lighting.replaced" });
    }
    for (reason, ending) in [("lighting.released", "ignores its orders."), (&format!("{DIMS} advice"), DIMMED)] {
        let sentence = &explainer.explain(&lamp(reason, &[SAFE]), &catalog).unwrap().sentences["en"];
        assert!(sentence.starts_with(&format!("{level} 100 % is its safe state. ")), "{sentence}");
        assert!(sentence.ends_with(ending), "{sentence}");
    }
}

#[test]
fn the_last_decision_of_a_service_that_is_off_or_gone_is_no_reason() {
    let catalog = Catalog::built_in();
    let mut explainer = Explainer::new(TimeZone::UTC);
    for (levels, part) in [(&[SERVICE][..], "30 % is the last value"), (&[SAFE], "100 % is its safe state"), (&[], "")]
    {
        let twin = message::Twin { lacks_service: true, ..lamp(DIMS, levels) };
        let Explained { reason, sentences, .. } = explainer.explain(&twin, &catalog).unwrap();
        assert_eq!(reason, "lighting.inactive");
        assert!(sentences["en"].contains(part) && sentences["en"].ends_with("it decides nothing."), "{sentences:?}");
        assert!(sentences["da"].ends_with("beslutter intet."));
    }
    let twin = message::Twin { lacks_service: true, ..lamp("waste.idle", &[]) };
    for (is_inactive, expected) in [(false, "waste.idle"), (true, "waste.inactive")] {
        explainer.is_inactive.insert("waste", is_inactive);
        assert_eq!(explainer.explain(&twin, &catalog).unwrap().reason, expected);
    }
}

#[test]
fn every_price_in_a_reason_is_in_the_towns_currency() {
    let catalog = Catalog::built_in();
    let currency = Currency { code: "DKK".to_owned(), per_euro: 7.5 };
    let explainer = Explainer { currency, ..Explainer::new(TimeZone::UTC) };
    let sentences = explainer.sentences("grid.waits_for_price price=100 later=1800 later_price=-50", 0, &catalog);
    assert_eq!(sentences["en"], "Rests at 750 DKK/MWh, and waits to charge at 00:30 for -375 DKK/MWh.");
    for (kind, code) in catalog.kinds().flat_map(|kind| kind.reasons.keys().map(move |code| (&kind.name, code))) {
        let reason = format!("{kind}.{code} price=1 later=1 later_price=1 current=1 mean=1");
        let sentences = explainer.sentences(&reason, 0, &catalog);
        assert!(sentences.values().all(|sentence| !sentence.contains("EUR")), "{sentences:?}");
    }
}

#[test]
fn a_reason_without_a_template_has_no_sentences() {
    let catalog = Catalog::built_in();
    let explainer = Explainer::new(TimeZone::UTC);
    assert_eq!(explainer.sentences("lighting.released", 0, &catalog).len(), 2);
    assert!(explainer.sentences("lighting.unheard_of", 0, &catalog).is_empty());
}
