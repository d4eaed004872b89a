//! Tests that rows are read back from a file exactly as they were written.

use bytes::Bytes;
use proptest::prelude::*;

use super::*;
use crate::row::{Event, Series};

type NamedRow = (Vec<u8>, Vec<u8>, Row);

fn assert_is_read_back(draft: &Draft) {
    let rows = draft.sorted();
    let content = Bytes::from(encode(draft, &rows).unwrap());
    let reader = Reader::of(content).unwrap();
    let read = |device: Option<&str>| {
        let mut read: Vec<NamedRow> = Vec::new();
        for group in reader.groups().iter().filter(|group| device.is_none_or(|device| group.may_have(device))) {
            reader.read(group, device, |device, name, row| read.push((device.into(), name.into(), row))).unwrap();
        }
        read
    };
    let named = |row: &DraftRow| {
        let (device, attribute) = draft.names(row.series);
        (device.into(), attribute.into(), draft.row(*row))
    };
    let mut expected: Vec<NamedRow> = rows.iter().map(named).collect();
    assert_eq!(read(None), expected);
    expected.retain(|(device, ..)| device == b"7");
    assert_eq!(read(Some("7")), expected);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn runs_of_any_length_are_read_back(runs in prop::collection::vec((5..9u8, 0..3u8, 0..5usize, 1..20u8), 0..30)) {
        let values = [Value::None, Value::Number(1.5), Value::Text("".into()), Value::Text("on".into()), Value::Text("æ".into())];
        let mut draft = Draft::after(0);
        let mut time_us = 0;
        for (device, attribute, choice, rows) in runs {
            let series = draft.named_series(&device.to_string(), &"a".repeat(attribute.into()));
            for _ in 0..rows {
                time_us += 1;
                let event = Event::ALL[choice % Event::ALL.len()];
                draft.push(series, event, time_us, &values[choice], ["", "anna", "bo"][usize::from(rows) % 3]);
            }
        }
        assert_is_read_back(&draft);
    }
}

#[test]
fn many_devices_and_texts_without_a_dictionary_are_read_back_from_several_groups() {
    let mut draft = Draft::after(0);
    for device in 0..1_000 {
        let series = draft.named_series(&device.to_string(), "line");
        for time_us in 0..=device % 21 {
            let value = if time_us == 3 { Value::None } else { Value::Text(format!("{device:120}{time_us}").into()) };
            draft.push_reading(series, time_us, &value, false);
        }
    }
    assert!(draft.sorted().len() > GROUP_ROWS);
    assert_is_read_back(&draft);
}

#[test]
fn the_ids_of_devices_are_read_back() {
    let mut draft = Draft::after(0);
    // 0 means that the device has no id.
    for (time_us, bits) in [(1, 0), (2, 0x6b25_ec03_afdd_6a1a), (3, u64::MAX)] {
        let series = draft.device_series(Series { device: "7", attribute: "power" }, DeviceId::from_message(bits));
        draft.push_reading(series, time_us, &Value::Number(1.5), false);
    }
    let with_id = draft.sorted().into_iter().filter(|row| draft.row(*row).device_id.is_some());
    assert_eq!(with_id.count(), 2);
    assert_is_read_back(&draft);
}
