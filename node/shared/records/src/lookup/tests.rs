//! What addresses mean in small towns. Times are microseconds, and the connector is `town/own`.

use kvarter_api::v1::{Connectivity, ConnectorBinding, EarlierAddress, FormerName};
use proptest::prelude::*;

use super::*;

const EUI: &str = "24e124713d320001";

fn device(name: &str) -> KnownDevice {
    let device = Some(Device { name: DeviceName::in_full(name), kind: "meter".to_owned(), ..Device::default() });
    KnownDevice { twin: Twin { device, device_id: format!("dev_{name}"), ..Twin::default() }, ..KnownDevice::default() }
}

impl KnownDevice {
    fn with(mut self, change: impl FnOnce(&mut Device)) -> Self {
        change(self.twin.device.as_mut().unwrap());
        self
    }

    fn label(self, name: &str, value: &str) -> Self {
        self.with(|device| drop(device.labels.insert(name.to_owned(), value.to_owned())))
    }

    fn bound(mut self, connector: &str, address: &str) -> Self {
        let (connector, address) = (DeviceName::in_full(connector), address.to_owned());
        self.twin.binding = Some(Box::new(ConnectorBinding { connector, address, ..ConnectorBinding::default() }));
        self
    }

    /// Changes the address in the binding, as the shard does.
    fn rebound(mut self, address: &str, time_us: i64) -> Self {
        let binding = self.twin.binding.as_mut().unwrap();
        let end_time = Some(timestamp(time_us));
        let earlier = std::mem::replace(&mut binding.address, address.to_owned());
        binding.earlier_addresses.push(EarlierAddress { address: earlier, start_time: binding.address_time, end_time });
        binding.address_time = end_time;
        self
    }

    fn exchanged(mut self, id: &str, time_us: i64) -> Self {
        let old = exchanged_id(&self.twin).unwrap_or(last_part(self.name())).to_owned();
        let sensor = self.twin.sensor.get_or_insert_default();
        let end_time = Some(timestamp(time_us));
        sensor.earlier_ids.push(EarlierAddress { address: old.clone(), start_time: sensor.exchange_time, end_time });
        sensor.former_ids.push(old);
        sensor.exchange_time = end_time;
        id.clone_into(&mut sensor.id);
        if self.twin.binding.is_some() { self.rebound(id, time_us) } else { self }
    }

    /// Moves a device that a gateway has served.
    fn moved(mut self, to: &str, time_us: i64) -> Self {
        let end_time = Some(timestamp(time_us));
        self.twin.former_names.push(FormerName { name: self.name().to_owned(), end_time, ..FormerName::default() });
        self.twin.connectivity = Some(Connectivity { change_time: end_time, ..Connectivity::default() });
        self.with(|device| device.name = DeviceName::in_full(to))
    }

    fn retired(mut self, time_us: i64) -> Self {
        self.twin.retire_time = Some(timestamp(time_us));
        self
    }

    fn hidden(self) -> Self {
        Self { is_hidden: true, ..self }
    }
}

fn mqtt() -> AddressSource {
    let (connector, district) = (DeviceName::in_full("town/own"), "town".to_owned());
    AddressSource { connector, district, has_sensor_ids: true, ..AddressSource::default() }
}

fn files() -> AddressSource {
    AddressSource { is_file: true, kinds: vec!["meter".to_owned()], ..mqtt() }
}

fn history(source: &AddressSource, id: &str, dev_eui: &str, town: &[KnownDevice]) -> AddressHistory {
    let district = if source.is_file { "" } else { "town" }.to_owned();
    let address = SourceAddress { id: id.to_owned(), district, dev_eui: dev_eui.to_owned() };
    find(source, &address, &Vec::from_iter(town))
}

/// The present name of the device, or else the refusal, or else `new` with the name to register.
fn described(period: &AddressPeriod) -> String {
    match &period.twin {
        Some(twin) => twin.names().last().unwrap().short(),
        None if period.refusal.is_empty() => format!("new {}", short(&period.name)).trim_end().to_owned(),
        None => period.refusal.clone(),
    }
}

fn at(source: &AddressSource, id: &str, time_us: i64, town: &[KnownDevice]) -> String {
    described(period_at(&history(source, id, "", town), Some(time_us)).unwrap())
}

fn now(source: &AddressSource, id: &str, town: &[KnownDevice]) -> String {
    at(source, id, i64::MAX, town)
}

#[test]
fn a_binding_outranks_each_guess_wherever_its_device_has_moved() {
    let town = [
        device("town/7"),
        device("town/labelled").label("id", "7").label("dev_eui", "7"),
        device("park/bound").bound("town/own", "7").moved("quay/bound", 10),
        device("town/foreign").bound("town/other", "7"),
    ];
    assert_eq!([mqtt(), files()].map(|source| now(&source, "7", &town)), ["quay/bound"; 2]);
}

#[test]
fn a_file_finds_a_bound_device_by_its_label_in_any_district() {
    let town = [device("quay/new").label("id", "7").bound("town/own", ""), device("town/unbound").label("id", "7")];
    assert_eq!(now(&files(), "7", &town), "quay/new");
    assert_eq!(now(&files(), "7", &[device("quay/new").label("id", "7")]), "new");
}

#[test]
fn an_import_follows_the_bindings_of_a_connector_for_files_within_its_district() {
    let mut town = [device("town/a").label("id", "7").bound("town/own", ""), device("town/b").label("id", "7")];
    FILES_PROTOCOL.clone_into(&mut town[0].twin.binding.as_mut().unwrap().protocol);
    let import = |district: &str| AddressSource { connector: String::new(), district: district.to_owned(), ..files() };
    assert_eq!(["town", "park"].map(|district| now(&import(district), "7", &town)), ["town/a", "new"]);
}

#[test]
fn a_refitted_meter_counts_for_its_old_place_until_it_is_taken_out() {
    for is_bound in [false, true] {
        let place = |name| if is_bound { device(name).bound("town/own", "") } else { device(name) };
        let town = [place("town/school").label("id", "7").exchanged("8", 10), place("town/library").exchanged("7", 20)];
        let found = [9, 10, 20].map(|time_us| at(&files(), "7", time_us, &town));
        assert_eq!(found, ["town/school", "town/library", "town/library"]);
        assert_eq!(now(&files(), "7", &town[..1]), "town/school", "the label may be the number of the place");
    }
}

#[test]
fn an_exchange_without_a_record_of_times_counts_from_its_own_time() {
    let mut town = [device("town/7").exchanged("8", 10), device("town/library").exchanged("7", 20)];
    town.iter_mut().for_each(|device| device.twin.sensor.as_mut().unwrap().earlier_ids.clear());
    for source in [mqtt(), files()] {
        assert_eq!([9, 20].map(|time_us| at(&source, "7", time_us, &town)), ["town/7", "town/library"]);
    }
}

#[test]
fn the_old_place_does_not_get_the_rows_of_a_meter_that_has_left_the_callers_role() {
    let town = [device("town/7").exchanged("8", 10), device("town/library").exchanged("7", 20).hidden()];
    assert_eq!([9, 20].map(|time_us| at(&files(), "7", time_us, &town)), ["town/7", "new"]);
}

#[test]
fn a_reading_follows_the_binding_of_its_time() {
    let town = [
        device("town/school").bound("town/own", "7").rebound("8", 10),
        device("town/library").bound("town/own", "9").rebound("7", 20),
    ];
    let found = [9, 10, 20].map(|time_us| at(&mqtt(), "7", time_us, &town));
    assert_eq!(found, ["town/school", "town/library", "town/library"]);
}

#[test]
fn only_a_present_binding_takes_the_times_before_it_from_other_devices() {
    let gym = || device("town/gym").label("id", "7");
    let school = || device("town/school").bound("town/own", "");
    for mistaken in [school().exchanged("7", 10), school().rebound("7", 10).rebound("8", 11)] {
        assert_eq!(at(&files(), "7", 9, &[gym(), mistaken]), "town/gym");
    }
    let chosen = school().label("id", "7").rebound("7", 10);
    assert_eq!(at(&files(), "7", 9, &[gym().bound("town/own", ""), chosen]), "town/school");
}

#[test]
fn a_former_sensor_reports_for_a_renamed_device_that_has_it_in_its_label() {
    let mut renamed = device("town/b").label("dev_eui", EUI).moved("town/c", 20);
    renamed.twin.connectivity = None;
    assert_eq!(now(&mqtt(), EUI, &[device(&format!("town/{EUI}")).exchanged("8", 10), renamed]), "town/c");
}

#[test]
fn a_file_prefers_the_kinds_that_have_its_attributes() {
    let lamp = || device("town/7").with(|device| "lamp".clone_into(&mut device.kind));
    assert_eq!(now(&files(), "7", &[lamp(), device("town/school").label("id", "7")]), "town/school");
    assert_eq!(now(&files(), "7", &[lamp()]), "town/7");
}

#[test]
fn an_ambiguous_address_is_refused_with_its_candidates() {
    let town = ["town/a", "town/b", "town/c"].map(|name| device(name).label("id", EUI).label("dev_eui", EUI));
    assert_eq!(now(&mqtt(), EUI, &town[..2]), text::shared_sensor(EUI, "town/a", "town/b"));
    assert!(now(&files(), EUI, &town).contains("may be town/a or town/b or town/c: choose with `kvarter twin bind"));
    assert_eq!(history(&mqtt(), EUI, "", &town).holders.len(), 3);
}

#[test]
fn a_retired_device_comes_back_only_when_a_person_gives_its_address_to_a_device() {
    for (id, retired) in [
        ("Bin_7", device("town/bin-7")),
        (EUI, device("park/bin").label("dev_eui", EUI).hidden()),
        ("serial-7", device("town/bin").bound("town/own", "serial-7").moved("quay/bin", 5)),
    ] {
        let mut town = vec![retired.retired(10)];
        assert_eq!(now(&mqtt(), id, &town), text::retired_sender(id));
        let name = name_in("town", id).unwrap().short();
        for (successor, expected) in [(device(&name), &*name), (device("quay/new").bound("town/own", id), "quay/new")] {
            town.push(successor);
            assert_eq!(now(&mqtt(), id, &town), expected);
        }
    }
}

#[test]
fn a_device_has_only_its_present_sender() {
    let town = [device("town/bin").exchanged(EUI, 10), device("town/pump").bound("town/own", "serial-7")];
    assert_eq!(now(&mqtt(), "eui-24E124713D320001", &town), "town/bin");
    assert_eq!(now(&mqtt(), "bin", &town), text::former_sensor("bin", "town/bin"));
    assert_eq!(now(&mqtt(), "pump", &town), text::bound_to_address("town/pump", "serial-7"));
}

#[test]
fn only_an_eui_finds_a_device_in_another_district() {
    let listed = |name: &str, id: &str| now(&mqtt(), id, &[device(name).label("dev_eui", id)]);
    assert_eq!([listed("park/bin", EUI), listed("park/bin", "7")], ["park/bin", "new town/7"]);
    assert_eq!(listed("drill-1/bin", EUI), format!("new town/{EUI}"));
    let hidden = [device("park/bin").label("dev_eui", EUI).hidden()];
    assert_eq!(now(&mqtt(), EUI, &hidden), text::listed_elsewhere(EUI, "town/own"));
}

#[test]
fn an_unbound_device_keeps_its_sender_after_a_move_until_its_name_is_freed() {
    let mut town = [device("town/a").moved("town/b", 10)];
    assert_eq!(period_at(&history(&mqtt(), "a", "", &town), None).unwrap().name, DeviceName::in_full("town/a"));
    assert!(now(&mqtt(), "b", &town).contains("connectors serve it only as town/a"));
    town[0].freed_names.push(DeviceName::from_short("town/a").unwrap());
    assert_eq!(now(&mqtt(), "a", &town), "new town/a");
}

#[test]
fn the_serial_numbers_of_a_merged_district_do_not_hide_those_of_the_destination() {
    let by_serial = AddressSource { id_label: "Serial".to_owned(), ..mqtt() };
    let town = [device("north/bin").moved("town/bin", 10), device("town/pump")].map(|it| it.label("serial", "a-7"));
    assert_eq!(now(&by_serial, "A7", &town), "town/pump");
    assert_eq!(now(&by_serial, "pump", &town), text::not_labelled("pump", "Serial"));
}

#[test]
fn a_sender_goes_by_its_dev_eui_unless_the_connector_has_served_a_twin_with_its_id() {
    let found = |named: KnownDevice| {
        let history = history(&mqtt(), "lamp", EUI, &[device("town/listed").label("dev_eui", EUI), named]);
        period_at(&history, None).map(|period| (described(period), period.is_by_dev_eui)).unwrap()
    };
    let lamp = || device("town/lamp");
    assert_eq!([lamp(), lamp().retired(5)].map(found), [0; 2].map(|_| ("town/listed".to_owned(), true)));
    let served = [lamp().label(CONNECTOR_LABEL, "own"), lamp().bound("town/own", "lamp")];
    assert_eq!(served.map(found), [0; 2].map(|_| ("town/lamp".to_owned(), false)));
}

#[test]
fn ids_become_names_as_in_imported_lists() {
    let name = |id: &str| name_in("Indre By", id).map(|name| name.short());
    assert_eq!(name("Køkken/Lampe 1").as_deref(), Ok("indre-by/koekken-lampe-1"));
    assert!(name("§").unwrap_err().contains("cannot be made a device's name"));
    let long = "urn:ngsi-ld:NoiseLevelObserved:".repeat(3);
    assert_ne!(name(&format!("{long}1")).unwrap(), name(&format!("{long}2")).unwrap());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// Three places are named after their first meters, and exchange them for the one spare meter in any order.
    #[test]
    fn each_meter_counts_for_the_place_that_had_it_at_the_time(
        exchanges in prop::collection::vec(0..3usize, 1..10),
        are_bound in any::<[bool; 3]>(),
    ) {
        let mut fitted = ["0", "1", "2"];
        let mut spare = "3";
        let place = |index: usize| device(&format!("town/{index}"));
        let mut town = Vec::from_iter((0..3).map(|it| if are_bound[it] { place(it).bound("town/own", fitted[it]) } else { place(it) }));
        let mut timeline = vec![(0, fitted)];
        for (index, time_us) in exchanges.into_iter().zip(1..) {
            town[index] = std::mem::take(&mut town[index]).exchanged(spare, time_us);
            std::mem::swap(&mut fitted[index], &mut spare);
            timeline.push((time_us, fitted));
        }
        for (time_us, fitted) in timeline {
            for (index, meter) in fitted.into_iter().enumerate() {
                for source in [mqtt(), files()] {
                    prop_assert_eq!(at(&source, meter, time_us, &town), format!("town/{index}"), "{} at {}", meter, time_us);
                }
            }
        }
        prop_assert!(period_at(&history(&mqtt(), spare, "", &town), None).unwrap().twin.is_none());
    }
}
