//! Tests the compact page that stores devices' recent readings, by comparing it with plain maps and lists that get the
//! same changes.

use kvarter_control::Value;
use kvarter_conventions::Point;
use proptest::prelude::*;
use prost::Message as _;

use super::*;

#[derive(Clone, Debug)]
enum Change {
    Report { device: u32, attribute: u16, observed_us: i64, value: Value, mark: ReadingMark },
    Retire { device: u32 },
    Restore,
}

struct PlainValue {
    value: Value,
    observed_us: i64,
    mark: ReadingMark,
    unchanged_s: u32,
}

#[derive(Default)]
struct PlainPage {
    versions: [u64; SLOTS],
    values: BTreeMap<(u32, u16), PlainValue>,
    /// All observations that each device has had, oldest first.
    observations: BTreeMap<u32, Vec<Observation>>,
    trusted: BTreeMap<(u32, u16), f64>,
}

impl PlainPage {
    fn report(&mut self, key: (u32, u16), observed_us: i64, value: Value, mark: ReadingMark) {
        let (device, attribute) = key;
        let fingerprint = value.as_ref().fingerprint();
        let observation = Observation { observed_us, fingerprint, attribute: AttributeNumber(attribute) };
        self.observations.entry(device).or_default().push(observation);
        if mark.is_late() {
            return;
        }
        self.versions[device as usize] += 1;
        let old = self.values.get(&key);
        if !mark.is_uncertain() {
            self.trusted.remove(&key);
        } else if let Some(good) = old.filter(|old| !old.mark.is_uncertain()) {
            self.trusted.extend(good.value.as_ref().number().map(|number| (key, number)));
        }
        let unchanged_s = match old {
            Some(old) if mark.is_repeated() => still_unchanged_s(old.unchanged_s, old.observed_us, observed_us),
            _ if mark.is_withdrawn() => WITHDRAWN_S,
            _ => 0,
        };
        self.values.insert(key, PlainValue { value, observed_us, mark, unchanged_s });
    }

    fn retire(&mut self, device: u32) {
        self.values.retain(|key, _| key.0 != device);
        self.trusted.retain(|key, _| key.0 != device);
        self.observations.remove(&device);
    }

    fn last_eight(&self, device: u32) -> &[Observation] {
        let all = self.observations.get(&device).map_or(&[][..], Vec::as_slice);
        &all[all.len().saturating_sub(8)..]
    }

    fn encode(&self) -> Vec<u8> {
        let mut page = message::RecentPage { format: 1, kind: vec![0; SLOTS], ..Default::default() };
        page.version = self.versions.into();
        let base_us = self.values.values().map(|plain| plain.observed_us).max().unwrap_or(0);
        let columns = page.reported.insert(message::Readings { base_us, ..Default::default() });
        for (&(device, attribute), plain) in &self.values {
            columns.push(DeviceNumber(device), AttributeNumber(attribute), plain.observed_us, plain.value.as_ref());
            page.quality.push(plain.mark.quality().into());
            page.unchanged_s.push(plain.unchanged_s);
        }
        if page.unchanged_s.iter().all(|seconds| *seconds == 0) {
            page.unchanged_s.clear();
        }
        for device in 0..PER_PAGE {
            for &Observation { observed_us, fingerprint, attribute } in self.last_eight(device) {
                page.ring_device.push(device);
                page.ring_attribute.push(attribute.to_message());
                page.ring_us.push(observed_us);
                page.ring_fingerprint.push(fingerprint);
            }
        }
        for (&(device, attribute), &number) in &self.trusted {
            page.trusted.push(message::TrustedNumber { device, attribute: attribute.into(), number });
        }
        page.encode_to_vec()
    }
}

fn bytes_of(page: &RecentPage) -> Vec<u8> {
    let mut bytes = Vec::new();
    page.encode(&mut bytes);
    bytes
}

#[test]
fn a_sensor_pace_survives_later_readings_and_a_restore() {
    let pace = SensorPace::from_bits(u8::MAX);
    let good = ReadingMark::new(true, false);
    let mut page = RecentPage::default();
    page.report(0, AttributeNumber(1), 1, ValueRef::Number(1.0), good.with_pace(pace));
    page.report(0, AttributeNumber(1), 2, ValueRef::Number(2.0), good.doubted());
    let restored = RecentPage::decode(&bytes_of(&page)).unwrap();
    let reported = restored.reported(0, AttributeNumber(1)).unwrap();
    assert_eq!((reported.pace, reported.quality), (pace, 2));
}

/// A random change. There are few devices, attributes and values to choose from, so that changes often collide.
fn change() -> impl Strategy<Value = Change> {
    use proptest::sample::select;
    let device = || select(vec![0, 1, PER_PAGE - 1]);
    let mut values = vec![Value::Number(0.0), Value::Number(-0.0), Value::Integer(-7), Value::Boolean(true)];
    values.extend(["", "on", "off", &"long".repeat(20)].map(Value::from));
    values.push(Value::Point(Point { latitude_e7: -1, longitude_e7: 2 }));
    let good = ReadingMark::new(true, false);
    let marks = vec![good, good.repeated(), good.doubted(), good.withdrawn(), ReadingMark::new(false, true)];
    let report = (device(), select(vec![1, 2, 3, AttributeNumber::MAX.0]), -1..3i64, select(values), select(marks));
    prop_oneof![
        20 => report.prop_map(|(device, attribute, second, value, mark)| {
            Change::Report { device, attribute, observed_us: second * 1_000_000, value, mark }
        }),
        1 => device().prop_map(|device| Change::Retire { device }),
        1 => Just(Change::Restore),
    ]
}

proptest! {
    #[test]
    fn a_page_encodes_and_detects_duplicates_like_a_model_of_plain_maps(changes in proptest::collection::vec(change(), 0..100)) {
        let mut page = RecentPage::default();
        let mut plain = PlainPage::default();
        for change in changes {
            match change {
                Change::Report { device, attribute, observed_us, value, mark } => {
                    page.report(device as usize, AttributeNumber(attribute), observed_us, value.as_ref(), mark);
                    plain.report((device, attribute), observed_us, value, mark);
                }
                Change::Retire { device } => {
                    page.retire(device as usize);
                    plain.retire(device);
                }
                Change::Restore => page = RecentPage::decode(&plain.encode()).unwrap(),
            }
        }
        prop_assert_eq!(bytes_of(&page), plain.encode());
        for (device, all) in &plain.observations {
            let mut added = Ring::default();
            let mut last = plain.last_eight(*device).to_vec();
            for observed_us in 1..=10 {
                for observation in all.iter().chain(&last) {
                    let is_recent = last.iter().rev().take(8).any(|recent| recent == observation);
                    prop_assert_eq!(page.is_recent(*device as usize, &added, *observation), is_recent);
                }
                let next = Observation { observed_us, ..Observation::default() };
                added.push(next);
                last.push(next);
            }
        }
    }
}

#[test]
fn a_page_holds_eight_late_observations_of_each_device() {
    let mut page = RecentPage::default();
    let mut plain = PlainPage::default();
    let late = ReadingMark::new(true, true);
    for observed_us in 0..10 {
        for device in 0..PER_PAGE {
            page.report(device as usize, AttributeNumber(1), observed_us, ValueRef::Integer(device.into()), late);
            plain.report((device, 1), observed_us, Value::Integer(device.into()), late);
        }
    }
    assert_eq!(bytes_of(&page), plain.encode());
}
