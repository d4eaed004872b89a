//! The report on an incident in the pseudo-language.

use kvarter_control::Kind as RecordKind;
use kvarter_languages::test_harness::{language, untranslated};
use kvarter_records::{Change, new_record, set};

use super::*;
use crate::report::tests::visible_text;

fn record<K: RecordKind>(name: &str, content: impl IntoIterator<Item = Change>) -> Record<K> {
    Record::owning(Twin { device: Some(new_record::<K>(&record::full_name(name), content)), ..Twin::default() })
}

#[test]
fn the_report_has_no_untranslated_word() {
    let action = r#"{"title": "Ø", "work": "Ø", "set": {"kind": "pump", "values": {"speed": 0.5}}}"#;
    let planned = [set(incident_step::STATUS, incident_step::Status::Planned), set(incident_step::DEVICES, 2)];
    let warning = [
        set(warning::MESSAGE_TYPE, warning::MessageType::Alert),
        set(warning::EXERCISE, true),
        set(warning::SENT_AT, 1.0),
        set(warning::EXPIRES_AT, 4e9),
    ];
    let entry = |event, detail| record("1", [set(incident_entry::EVENT, event), set(incident_entry::DETAIL, detail)]);
    let report = IncidentReport {
        language: language("en-XA"),
        incident: record("incident-1", [set(incident::STATUS, incident::Status::Open), set(incident::STAGE, 3)]),
        steps: vec![(record("incident-1-step-1", planned), Step::decode(action).unwrap())],
        warnings: vec![record("incident-1-step-2-warning", warning)],
        log: vec![
            entry(incident_entry::Event::Alarm, "high_water"),
            entry(incident_entry::Event::Report, "flooding"),
            entry(incident_entry::Event::Rain, "1.5"),
            entry(incident_entry::Event::Taken, ""),
        ],
        work_orders: vec![record("incident-1-step-1-work", [set(work_order::STATUS, work_order::Status::Open)])],
        titles: Titles(BTreeMap::new()),
        people: People(BTreeMap::new()),
        kinds: translation::test_harness::kinds(),
        zone: TimeZone::UTC,
    };
    let text = visible_text(&html(&report));
    assert_eq!(untranslated(&text), ["UTC"], "{text}");
    assert_eq!(report.sections().len(), 3);
}
