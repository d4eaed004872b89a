//! Tests SunSpec with devices that are simulated as lists of registers. `node/api/python/tests/test_sunspec.py` checks
//! the offsets against pysunspec2.

mod makers;
mod polled;

use kvarter_api::v1::Value;
use serde_json::{Value as Json, json};

use super::*;
use crate::modbus::register::{Registers, Write};
use crate::plant::model::{Held, Model as _};

const STEERS: Settings = Settings { steers: true, revert: Duration::from_secs(90) };

/// Offsets of registers with their contents.
type Points<'a> = &'a [(u16, i32)];

/// A simulated SunSpec device, whose registers start at the address `base`.
struct Device {
    base: u16,
    words: Vec<u16>,
    /// The device refuses every read that includes the word with this index.
    hole: Option<usize>,
}

impl Device {
    /// Builds a device with the common model, the given `models` and an end marker. Each model has an id, a length, and
    /// register contents by offset. All other registers are 0xFFFF, which means "not implemented" for most points.
    fn new(maker: &str, models: &[(u16, u16, Points<'_>)]) -> Self {
        let mut device = Self { base: 40_000, words: MARKER.to_vec(), hole: None };
        for (id, length, _) in [(COMMON, 66, &[][..])].iter().chain(models) {
            device.words.extend([*id, *length]);
            device.words.extend(vec![if *id == COMMON { 0 } else { 0xFFFF }; usize::from(*length)]);
        }
        device.words.extend([END, 0]);
        device.name(COMMON, 0, maker);
        models.iter().for_each(|(id, _, points)| device.set(*id, points));
        device
    }

    fn index(&self, model: u16, offset: u16) -> usize {
        let mut header = 2;
        while self.words[header] != model {
            header += 2 + usize::from(self.words[header + 1]);
        }
        header + 2 + usize::from(offset)
    }

    fn set(&mut self, model: u16, points: Points<'_>) {
        for (offset, number) in points {
            let index = self.index(model, *offset);
            self.words[index] = u16::try_from(number.rem_euclid(0x1_0000)).unwrap();
        }
    }

    fn name(&mut self, model: u16, offset: u16, name: &str) {
        let bytes = format!("{name:\0<16}").into_bytes();
        for (offset, pair) in (offset..).zip(bytes.chunks(2)) {
            self.set(model, &[(offset, i32::from(pair[0]) * 256 + i32::from(pair[1]))]);
        }
    }

    fn read(&self, block: Block) -> Option<&[u16]> {
        assert!((1..=125).contains(&block.count), "{block:?}");
        let first = usize::from(block.first.address.checked_sub(self.base)?);
        let range = first..first + usize::from(block.count);
        if self.hole.is_some_and(|hole| range.contains(&hole)) {
            return None;
        }
        self.words.get(range)
    }

    fn discover(&self) -> Discovery {
        let mut discovery = Discovery::new();
        while let Some(block) = discovery.next() {
            discovery.take(self.read(block));
        }
        discovery
    }

    fn poll(&self, kind: &str) -> (Plant, Registers) {
        self.poll_member(kind, 1)
    }

    fn poll_member(&self, kind: &str, index: usize) -> (Plant, Registers) {
        let plant = self.discover().model(kind, index, &STEERS).unwrap();
        let mut registers = Registers::default();
        for block in plant.blocks() {
            registers.insert(block.first, self.read(*block).unwrap());
        }
        (plant, registers)
    }

    /// Polls the device and returns its readings by attribute. A refused value is replaced by the text of its refusal.
    fn report(&self, kind: &str) -> Json {
        let (plant, registers) = self.poll(kind);
        let fields = plant.fields(&registers).into_iter();
        Json::Object(fields.map(|field| (field.name, field.value.unwrap_or_else(Json::String))).collect())
    }

    /// Applies `writes` to the device. Returns the offset in `model` and the words of each write.
    fn write(&mut self, model: u16, writes: &[Write]) -> Vec<(usize, Vec<u16>)> {
        let mut written = Vec::new();
        for Write { first, words } in writes {
            let index = usize::from(first.address - self.base);
            self.words[index..index + words.len()].copy_from_slice(words);
            written.push((index - self.index(model, 0), words.clone()));
        }
        written
    }

    fn take(&self, kind: &str, attribute: &str, number: f64) -> Result<Vec<Write>, Refusal> {
        let (plant, registers) = self.poll(kind);
        plant.take(attribute, &Value::from(number), &registers)
    }

    /// Writes the control's preparatory settings, such as the revert time, and then returns all writes that set it to
    /// `number`.
    fn order(&mut self, model: u16, kind: &str, attribute: &str, number: f64) -> Vec<Write> {
        let settings = self.take(kind, attribute, number).unwrap();
        self.write(model, &settings);
        self.take(kind, attribute, number).unwrap()
    }

    fn release(&self, kind: &str, attribute: &str) -> Vec<Write> {
        let (plant, registers) = self.poll(kind);
        plant.release(attribute, &Held::new(), &registers).unwrap()
    }
}

/// An inverter that delivers 4.321 kW, with a nameplate rating of 10 kW.
const INVERTER: Points<'_> = &[(12, 4_321), (13, 0), (22, 1), (23, 0), (24, 0), (31, 415), (35, -1), (36, 4)];
const NAMEPLATE: Points<'_> = &[(0, 4), (1, 1_000), (2, 1)];
const LIMIT: Points<'_> = &[(3, 10_000), (5, 0), (7, 0), (21, -2)];
/// A 5 kW battery that is 55 % full.
const STORAGE: Points<'_> =
    &[(0, 5_000), (3, 0), (6, 5_500), (10, 10_000), (11, 10_000), (13, 0), (16, 0), (20, -2), (23, -2)];

fn inverter() -> Device {
    Device::new("Acme", &[(103, 50, INVERTER), (120, 26, NAMEPLATE), (123, 24, LIMIT)])
}

/// Builds a hybrid inverter whose battery delivers 1.5 kW. It has six panel inputs, so that model 160 needs two
/// requests.
fn hybrid() -> Device {
    let inputs: Points<'_> = &[(2, -1), (8 + 120 + 11, 0), (8 + 140 + 11, 15_000)];
    let models = [(103, 50, INVERTER), (120, 26, NAMEPLATE), (123, 24, LIMIT), (160, 168, inputs), (124, 24, STORAGE)];
    let mut device = Device::new("Fronius", &models);
    device.set(120, &[(0, 82), (17, 10_240), (18, 0)]);
    device.name(160, 8 + 120 + 1, "StCha 7");
    device.name(160, 8 + 140 + 1, "StDisCha 8");
    device
}

/// Builds a SolarEdge inverter that delivers 3 kW. Each battery has a capacity in Wh, a charging power in W, and a
/// state of charge.
fn solaredge(batteries: &[[f32; 3]]) -> Device {
    let mut device = Device::new("SolarEdge ", &[(103, 50, INVERTER)]);
    device.set(103, &[(12, 3_000)]);
    device.words.resize(0xE300 - 40_000, 0);
    for (base, numbers) in [0xE100 - 40_000, 0xE200 - 40_000].into_iter().zip(batteries) {
        device.words[base] = u16::from_be_bytes(*b"LG");
        for (offset, number) in [0x42, 0x74, 0x84].into_iter().zip(numbers) {
            device.words[base + offset] = u16::try_from(number.to_bits() & 0xFFFF).unwrap();
            device.words[base + offset + 1] = u16::try_from(number.to_bits() >> 16).unwrap();
        }
    }
    device
}

/// Builds a battery with its own inverter, which uses the IEEE 1547 models and is charging at 20 kW.
fn container() -> Device {
    let control: Points<'_> = &[(20, 0), (21, 0), (28, 1), (29, 0), (30, 0), (53, 1)];
    let models: [(u16, u16, Points<'_>); 4] = [
        (701, 153, &[(8, -2_000), (114, 1)]),
        (702, 50, &[(0, 10_000), (8, 8_000), (9, 10_000), (43, 1)]),
        (704, 65, control),
        (713, 7, &[(0, 2_000), (2, 405), (3, 980), (5, 2), (6, -1)]),
    ];
    Device::new("Acme", &models)
}

#[test]
fn models_are_found_at_each_base_address_and_with_any_end_marker() {
    for base in BASES {
        for end in [&[END, 0][..], &[0, 0], &[END], &[], &[999, 0xFFFF]] {
            let mut device = Device { base, ..inverter() };
            device.words.truncate(device.words.len() - 2);
            device.words.extend(end);
            let Description { identity, models, kinds } = device.discover().describe().unwrap();
            assert_eq!((identity.maker.as_str(), models, kinds), ("Acme", vec![1, 103, 120, 123], vec!["solar"]));
        }
    }
}

#[test]
fn a_base_without_a_reply_is_tried_again_after_the_others() {
    for base in BASES {
        let device = Device { base, ..inverter() };
        let mut discovery = Discovery::new();
        discovery.postpone_base();
        while let Some(block) = discovery.next() {
            discovery.take(device.read(block));
        }
        assert_eq!(discovery.describe().unwrap().kinds, ["solar"]);
    }
}

#[test]
fn the_refusal_of_a_wrong_kind_names_the_kinds_that_the_device_can_be() {
    let refusal = |device: Device| device.discover().model("battery", 1, &STEERS).unwrap_err();
    assert_eq!(refusal(inverter()), "it has no SunSpec model of a battery, only 1, 103, 120, 123; it can be solar");
    assert!(refusal(Device { base: 0, words: vec![0; 60_000], hole: None }).starts_with("it has no SunSpec marker"));
}

#[test]
fn an_inverter_is_read_with_the_scale_factors_of_each_poll() {
    let mut device = inverter();
    let expected = json!({
        "activePower": 4.321, "energyGenerated": 65.536, "nominalPeakPowerGeneration": 10, "temperature": 41.5,
        "powerLimit": 100,
    });
    assert_eq!(device.report("solar"), expected);
    device.set(103, &[(13, -1)]);
    assert_eq!(device.report("solar")["activePower"], 0.432);
}

#[test]
fn unimplemented_points_are_not_reported_and_the_power_at_night_is_zero() {
    let power = |points| {
        let mut device = inverter();
        device.set(103, points);
        device.report("solar")["activePower"].as_f64()
    };
    assert_eq!(power(&[(12, 0x8000)]), None);
    assert_eq!(power(&[(13, 0x8000)]), None);
    assert_eq!(power(&[(12, 0x8000), (36, 2)]), Some(0.0));
    assert_eq!(power(&[(12, -12)]), Some(0.0));
    // In a float model, the unset points are 0xFFFF_FFFF, which is NaN and must not be reported.
    assert_eq!(Device::new("Acme", &[(113, 60, &[(20, 0x447A), (21, 0)])]).report("solar"), json!({"activePower": 1}));
}

#[test]
fn a_hybrid_inverter_is_a_solar_plant_and_a_battery_whose_powers_add_up() {
    let mut device = hybrid();
    let expected = json!({
        "stateOfCharge": 55, "activePower": 1.5, "batteryStatus": "givingEnergy", "capacity": 10.24, "powerRating": 5,
        "powerSetpoint": 0,
    });
    assert_eq!(device.report("battery"), expected);
    assert_eq!(device.report("solar")["activePower"], 2.821);
    device.set(160, &[(8 + 120 + 11, 20_000), (8 + 140 + 11, 0)]);
    assert_eq!(["battery", "solar"].map(|kind| device.report(kind)["activePower"].as_f64()), [Some(-2.0), Some(6.321)]);
}

#[test]
fn the_sum_of_panels_and_battery_is_never_taken_for_one_of_them() {
    let mut device = Device::new("Acme", &[(103, 50, INVERTER), (120, 26, NAMEPLATE), (124, 24, STORAGE)]);
    for kind in ["solar", "battery"] {
        assert!(device.report(kind)["activePower"].as_str().unwrap().contains("only the sum"), "{kind}");
    }
    device.set(124, &[(0, 0), (6, 0)]);
    assert_eq!(device.report("solar")["activePower"], 4.321, "no battery is connected");

    let (plant, _) = hybrid().poll("solar");
    let mut partial = Registers::default();
    partial.insert(plant.blocks()[0].first, hybrid().read(plant.blocks()[0]).unwrap());
    assert_eq!(plant.fields(&partial), []);
}

#[test]
fn the_state_of_a_battery_bank_gives_its_power_the_sign() {
    for (watts, state, expected) in [(700, 4, -0.7), (-700, 4, -0.7), (-700, 3, 0.7), (700, 0xFFFF, 0.7)] {
        let bank = [(14, state), (45, watts), (61, 0)];
        let device = Device::new("KOSTAL", &[(103, 50, INVERTER), (120, 26, NAMEPLATE), (802, 62, &bank)]);
        assert_eq!(device.report("battery")["activePower"], expected);
    }
}

#[test]
fn the_meters_of_all_makers_report_imported_power_as_positive() {
    let meter = |maker, watts, exported_high, exported_low| {
        let energies = [(36, exported_high), (37, exported_low), (44, 0), (45, 3_000), (52, 0)];
        let mut device = Device::new(maker, &[(203, 105, &[(14, 4_998), (15, -2), (16, watts), (20, 0)])]);
        device.set(203, &energies);
        device.report("electricity_meter")
    };
    let expected = json!({
        "totalActiveEnergyImport": 3, "totalActiveEnergyExport": 2, "totalActivePower": 800, "frequency": 49.98,
    });
    assert_eq!(meter("Acme", 800, 0, 2_000), expected);
    assert_eq!(meter("SolarEdge ", -800, 0, 2_000), expected);
    assert_eq!(meter("KOSTAL", 800, -1, -2_000), expected);
}

#[test]
fn a_limit_is_enabled_once_the_device_shows_its_revert_time_and_is_released_by_its_enable_point() {
    let mut device = inverter();
    let first = device.take("solar", "powerLimit", 37.5).unwrap();
    assert_eq!(device.write(123, &first), [(5, vec![90])]);
    let writes = device.take("solar", "powerLimit", 37.5).unwrap();
    assert_eq!(device.write(123, &writes), [(5, vec![90]), (3, vec![3_750]), (7, vec![1])]);
    assert_eq!(device.report("solar")["powerLimit"], 37.5);

    let (plant, registers) = device.poll("solar");
    assert_eq!(plant.feed(&Held::from([("powerLimit".to_owned(), Value::from(37.5))]), 0, &registers), writes);
    assert_eq!(plant.timer().map(|timer| timer.interval), Some(Duration::from_secs(30)));

    let release = device.release("solar", "powerLimit");
    assert_eq!(device.write(123, &release), [(7, vec![0])]);
    assert_eq!(device.report("solar")["powerLimit"], 100);
}

#[test]
fn a_limit_of_100_percent_leaves_the_inverter_to_its_own_control() {
    let mut device = inverter();
    let writes = device.order(123, "solar", "powerLimit", 40.0);
    device.write(123, &writes);
    let writes = device.take("solar", "powerLimit", 100.0).unwrap();
    assert_eq!(device.write(123, &writes), [(7, vec![0])]);
    assert_eq!(device.report("solar")["powerLimit"], 100);
}

#[test]
fn the_limit_of_another_controller_is_not_replaced() {
    let mut device = inverter();
    device.set(123, &[(3, 6_000), (7, 1)]);
    for percent in [30.0, 100.0] {
        let refusal = device.take("solar", "powerLimit", percent).unwrap_err();
        assert!(refusal.starts_with("another controller limits the device to 60 %"), "{refusal}");
    }
    device.set(123, &[(3, 10_000)]);
    assert_eq!(device.take("solar", "powerLimit", 30.0).unwrap().len(), 1, "100 % limits nothing");
}

#[test]
fn a_timer_that_can_only_lead_to_another_fixed_value_is_no_revert_timeout() {
    let mut device = container();
    device.set(704, &[(24, 0), (25, 0), (28, 0xFFFF)]);
    assert!(device.take("battery", "powerSetpoint", 5.0).unwrap_err().contains("no revert timeout"));
    device.set(704, &[(24, 0x8000)]);
    assert_eq!(device.order(704, "battery", "powerSetpoint", 5.0).len(), 4);
}

#[test]
fn both_rates_of_a_battery_are_written_in_one_request() {
    let mut device = hybrid();
    let writes = device.order(124, "battery", "powerSetpoint", -1.234);
    let rates = vec![(-2_468_i16).cast_unsigned(), 2_468];
    assert_eq!(device.write(124, &writes), [(13, vec![90]), (10, rates), (3, vec![3])]);
    assert_eq!(device.report("battery")["powerSetpoint"], -1.234);
    assert_eq!(device.take("battery", "powerSetpoint", 6.0).unwrap_err(), "6 kW is more than the battery's 5 kW");
}

#[test]
fn a_battery_with_its_own_inverter_is_set_in_watts_and_reverts_to_its_own_control() {
    let mut device = container();
    let expected = json!({
        "stateOfCharge": 40.5, "activePower": -20, "stateOfHealth": 98, "batteryStatus": "consumingEnergy",
        "capacity": 200, "powerRating": 80, "powerSetpoint": 0,
    });
    assert_eq!(device.report("battery"), expected);
    let writes = device.order(704, "battery", "powerSetpoint", 50.0);
    let expected = [(29, vec![0, 90]), (28, vec![0]), (21, vec![1]), (22, vec![0, 5_000]), (20, vec![1])];
    assert_eq!(device.write(704, &writes), expected);
    assert_eq!(device.report("battery")["powerSetpoint"], 50);
}

#[test]
fn nothing_is_written_without_a_revert_timeout_or_without_down() {
    let mut device = inverter();
    let (_, registers) = device.poll("solar");
    let reader = device.discover().model("solar", 1, &Settings::default()).unwrap();
    assert!(reader.take("powerLimit", &Value::from(50.0), &registers).unwrap_err().contains("only reads"));
    assert_eq!(reader.timer(), None);

    device.set(123, &[(5, 0xFFFF)]);
    assert!(device.take("solar", "powerLimit", 50.0).unwrap_err().contains("no revert timeout"));
    assert_eq!(device.report("solar")["powerLimit"], 100);
}
