//! The labels of devices about people, and the titles in data sets of earlier releases.

use kvarter_api::v1::Device;

use super::*;

fn with_meter(keys: &[&str]) -> impl FnOnce(&mut Facts) {
    let labels = keys.iter().map(|key| ((*key).to_owned(), "Anna Berg".to_owned())).collect();
    let meter = Device { kind: "water_meter".to_owned(), labels, ..Device::default() };
    move |facts: &mut Facts| {
        let texts = facts.list_texts.as_mut().unwrap();
        texts.about_people.insert(meter.kind.clone());
        texts.add(Device { kind: "luminaire".to_owned(), ..meter.clone() });
        texts.add(meter);
    }
}

#[test]
fn the_labels_of_meters_are_listed_and_those_of_customers_are_a_warning() {
    assert!(faults(with_meter(&["use", "tag"])).is_empty());
    assert!(diagnosis(with_meter(&["use", "tag"])).text().contains("have the labels use (1 device)\n"));
    assert_eq!(faults(with_meter(&["navn"])), ["warning labels"]);
    assert_eq!(faults(with_meter(&["cpr"])), ["warning labels"; 2], "also on a lamp");
    let text = diagnosis(with_meter(&["cpr", "navn", "use"])).text();
    assert!(text.contains("kvarter twin unlabel cpr navn --kind water_meter") && !text.contains("Anna"), "{text}");
}

#[test]
fn titles_that_are_public_since_an_earlier_release_are_a_warning() {
    let with_set = |facts: &mut Facts| facts.list_texts.as_mut().unwrap().sets_with_titles.push("bins".to_owned());
    assert_eq!(faults(with_set), ["warning labels"]);
}
