//! Rules that the page has too, with the examples that its tests use.

use std::collections::BTreeMap;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, Twin, Value};
use kvarter_languages::test_harness::language;
use serde_json::Value as Json;

use crate::catalog::Kinds;
use crate::titles::Titles;
use crate::translation::test_harness::kind;

fn examples(rule: &str) -> Vec<Json> {
    let all: Json = serde_json::from_str(include_str!("../../../tests/shared-rules.json")).unwrap();
    all[rule].as_array().unwrap().clone()
}

#[test]
fn an_alarm_has_the_state_that_the_page_computes() {
    let value = |cell: &Json| match cell {
        Json::Bool(is_set) => Value::from(*is_set),
        Json::String(text) => Value::from(text.as_str()),
        number => Value::from(number.as_f64().unwrap()),
    };
    for example in examples("alarms") {
        let values = example["values"].as_object().unwrap();
        let properties = values.iter().map(|(name, cell)| (name.clone(), value(cell))).collect();
        let device = Some(Device { kind: "alarm".to_owned(), properties, ..Device::default() });
        let state = crate::state_of(&Twin { device, ..Twin::default() }, example["now"].as_i64().unwrap());
        assert_eq!(example["state"], state.unwrap().status, "{example}");
    }
}

#[test]
fn twins_have_the_pages_titles() {
    let kinds = Kinds::new(["alarm", "maintenance", "luminaire", "fleet_vehicle"].map(kind));
    for example in examples("titles") {
        let text = |key: &str| example[key].as_str().unwrap_or_default().to_owned();
        let labels = [("street".to_owned(), text("street"))].into();
        let device = Some(Device { kind: text("kind"), title: Some(text("own")), labels, ..Device::default() });
        let name = DeviceName::from_short(&text("name")).unwrap();
        let twins = BTreeMap::from([(name, Some(Twin { device, ..Twin::default() }))]);
        let titles = Titles { language: language("en"), kinds: &kinds, zone: None, twins: Some(&twins) };
        assert_eq!(titles.twin(&text("name")), Some(text("title")));
    }
}
