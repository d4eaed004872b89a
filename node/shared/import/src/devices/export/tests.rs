//! What is exported is imported unchanged.

use kvarter_api::v1::{DesiredValue, Point, Quality, ReportedAttribute};
use kvarter_model::{DEVICE_SETTINGS, DeviceSettings, SettingFormat};
use proptest::prelude::*;

use super::*;
use crate::devices::test_harness::{KINDS, import, import_after, import_with, is_unchanged};

#[derive(Clone, Copy, Debug)]
enum Format {
    Csv,
    DanishCsv,
    GeoJson,
}

const FORMATS: [Format; 3] = [Format::Csv, Format::DanishCsv, Format::GeoJson];

fn exported(twins: &[Twin], format: Format) -> Vec<u8> {
    let mut export = Export::new(KINDS.clone(), TimeZone::UTC, std::io::Cursor::new(Vec::new()));
    twins.iter().for_each(|twin| export.add(twin).unwrap());
    let mut bytes = Vec::new();
    match format {
        Format::Csv => export.write_csv(&mut bytes, Dialect::default()).unwrap(),
        Format::DanishCsv => export.write_csv(&mut bytes, Dialect { decimal_comma: true }).unwrap(),
        Format::GeoJson => export.write_geojson(&mut bytes).unwrap(),
    }
    bytes
}

fn device(name: &str, kind: &str, properties: &[(&str, Value)]) -> Device {
    let properties = properties.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
    Device { name: format!("districts/town/devices/{name}"), kind: kind.to_owned(), properties, ..Device::default() }
}

fn twin(device: Device) -> Twin {
    Twin { device: Some(device), ..Twin::default() }
}

#[test]
fn a_row_has_properties_labels_and_reported_values_under_matching_headings() {
    let mut bin = device("bin-1", "waste_container", &[("binCapacity", 1100.0.into())]);
    bin.title = Some("=Bøgevej".to_owned());
    bin.location = Some(Point { latitude: 56.15, longitude: 10.21 });
    bin.labels.insert("kind".to_owned(), "0042".to_owned());
    let level =
        ReportedAttribute { attribute: "fillingLevel".to_owned(), value: Some(0.5.into()), ..Default::default() };
    let twins = [Twin { reported: vec![level], ..twin(bin) }];
    let csv = String::from_utf8(exported(&twins, Format::DanishCsv)).unwrap();
    let lines: Vec<_> = csv.lines().map(|line| line.split(';')).collect();
    let row: Vec<_> = lines[0].clone().zip(lines[1].clone()).filter(|(_, cell)| !cell.is_empty()).collect();
    let expected = [
        ("\u{feff}device", "town/bin-1"),
        ("kind", "waste_container"),
        ("title", "'=Bøgevej"),
        ("latitude", "56,15"),
        ("longitude", "10,21"),
        ("binCapacity (l)", "1100"),
        ("label:kind", "'0042"),
        ("reported:fillingLevel", "0,5"),
        ("property:if-empty", "remove"),
    ];
    assert_eq!(row, expected);
    let map: Json = serde_json::from_slice(&exported(&twins, Format::GeoJson)).unwrap();
    assert_eq!(map["features"][0]["geometry"], json!({ "type": "Point", "coordinates": [10.21, 56.15] }));
    assert_eq!(map["features"][0]["properties"]["title"], "=Bøgevej");
}

#[test]
fn every_setting_is_exported_and_imported() {
    let mut settings = DeviceSettings::default();
    for setting in DEVICE_SETTINGS {
        let typed = match setting.format {
            SettingFormat::Seconds { .. } => "90m".to_owned(),
            SettingFormat::Integer { max, .. } => max.to_string(),
            SettingFormat::Hours => "17:00..08:00, sun".to_owned(),
        };
        settings.set(setting, Some(value::parse_setting(setting, &typed).unwrap()));
    }
    let Device { name, kind, .. } = device("bin-1", "waste_container", &[]);
    let plain = twin(Device { name: name.clone(), kind: kind.clone(), ..Device::default() });
    let bin = twin(Device { name, kind, ..device_settings::to_public(settings.clone()) });
    for format in FORMATS {
        let imported = import(&exported(std::slice::from_ref(&bin), format), "").unwrap().devices.remove(0);
        assert_eq!(device_settings::from_public(&imported), settings, "{format:?}");
        assert!(is_unchanged(imported.clone(), &bin) && !is_unchanged(imported, &plain), "{format:?}");
    }
}

#[test]
fn readings_in_full_have_their_time_and_quality_in_columns_that_depend_only_on_the_kind() {
    let kinds = vec![kvarter_records::translation::test_harness::kind("garage")];
    let in_full = |twins: &[Twin]| {
        let mut export = Export::new(kinds.clone(), TimeZone::UTC, std::io::Cursor::new(Vec::new()));
        export.show_readings_in_full(Some("garage"));
        twins.iter().for_each(|twin| export.add(twin).unwrap());
        let mut bytes = Vec::new();
        export.write_csv(&mut bytes, Dialect::default()).unwrap();
        String::from_utf8(bytes).unwrap()
    };
    let mut free = ReportedAttribute { attribute: "availableSpotNumber".to_owned(), ..Default::default() };
    free.value = Some(0_i64.into());
    free.observe_time.get_or_insert_default().seconds = 60;
    free.set_quality(Quality::Stale);
    let garage = device("garage", "garage", &[("totalSpotNumber", 400_i64.into())]);
    let csv = in_full(&[Twin { reported: vec![free], ..twin(garage.clone()) }]);
    assert!(csv.starts_with(&in_full(&[])) && !csv.contains("modbus"), "{csv}");
    let lines: Vec<_> = csv.lines().map(|line| line.split(',')).collect();
    let row: BTreeMap<_, _> = lines[0].clone().zip(lines[1].clone()).collect();
    let cells = ["reported", "observed", "quality"].map(|role| row[format!("{role}:availableSpotNumber").as_str()]);
    assert_eq!(cells, ["0", "1970-01-01 00:01:00+00:00", "stale"]);
    assert_eq!(import_with(kinds, csv.as_bytes(), "").unwrap().devices, [garage]);
}

#[test]
fn lines_lists_times_and_records_are_read_back_unchanged() {
    let line = r#"{"coordinates": [[10.200000001, 56.15], [10.21, 56.16]], "type": "LineString"}"#;
    let desired = |attribute: &str, value: Value| DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(value),
        ..DesiredValue::default()
    };
    let twins = [
        twin(device("road", "road_segment", &[("location", line.into()), ("length", 0.123_456_789_012_345_67.into())])),
        twin(device("school", "building", &[("openingHours", r#"["monday", 7.5, 16.0]"#.into())])),
        Twin { desired: vec![desired("dueAt", 1_800_000_000_i64.into())], ..twin(device("job", "job", &[])) },
        Twin { desired: vec![desired("device", "town/road".into())], ..twin(device("order", "work_order", &[])) },
    ];
    for format in FORMATS {
        let devices = import(&exported(&twins, format), "").unwrap().devices;
        let counts: Vec<_> = devices.iter().map(|device| device.properties.len()).collect();
        assert_eq!(counts, [2, 1, 1, 1], "{format:?}");
        for (device, twin) in devices.into_iter().zip(&twins) {
            assert!(is_unchanged(device.clone(), twin), "{format:?}: {device:?}");
        }
    }
}

#[test]
fn empty_cells_remove_properties_only_in_a_file_that_asks_for_it() {
    let changed = [device("lamp", "luminaire", &[("minimumLevel", 3.0.into())])];
    let plain = [device("lamp", "luminaire", &[])];
    for format in FORMATS {
        let file = exported(&plain.clone().map(twin), format);
        let imported = import_after(&changed, &file, "").unwrap();
        assert_eq!(imported.devices, [device("lamp", "luminaire", &[("minimumLevel", Value::default())])]);
        assert!(imported.summary.contains("remove minimumLevel from 1 device"), "{}", imported.summary);
        assert_eq!(import_after(&changed, &file, "--skip property:if-empty").unwrap().devices, plain);
    }
    assert_eq!(import_after(&changed, b"device,kind,minimumLevel\ntown/lamp,luminaire,\n", "").unwrap().devices, plain);
}

#[test]
fn the_name_of_a_road_gives_no_device_a_label() {
    let devices = [device("road", "road_segment", &[("roadName", "Algade".into())])];
    for format in FORMATS {
        assert_eq!(import(&exported(&devices.clone().map(twin), format), "").unwrap().devices, devices);
    }
}

/// Formulas, quotes, separators, white space, and what reads as a number or as no value.
fn hostile_text() -> impl Strategy<Value = String> {
    prop_oneof!["[-=+@'\" \t\r\n\0,;|01.eø{\u{a0}\u{feff}]{1,8}", "\\PC{1,12}", "null|N/A|-|id|true|1\\.100|1,100|0042"]
}

fn any_device() -> impl Strategy<Value = Device> {
    // Both have three decimals at times, like a number with a separator of thousands.
    let number = || (1_000..50_000).prop_map(|thousandths| Value::from(f64::from(thousandths) / 1000.0));
    let with_properties = prop_oneof![
        number().prop_map(|volume| device("", "water_tank", &[("capacity", volume)])),
        number().prop_map(|energy| device("", "battery", &[("capacity", energy)])),
        hostile_text().prop_map(|name| device("", "road_segment", &[("roadName", name.into())])),
        "none|0042|1-2|tower".prop_map(|tank| device("", "water_pump", &[("tank", tank.into())])),
        Just(device("", "luminaire", &[])),
    ];
    let place = (-900_000_000..900_000_000, -1_800_000_000..1_800_000_000)
        .prop_map(|(north, east)| Point { latitude: f64::from(north) / 1e7, longitude: f64::from(east) / 1e7 });
    let key = "id|kind|title|latitude|capacity|tank|x|[a-c][_0]?";
    let labels = prop::collection::btree_map(key, hostile_text(), 0..=8);
    (with_properties, prop::option::of(hostile_text()), prop::option::of(place), labels)
        .prop_map(|(device, title, location, labels)| Device { title, location, labels, ..device })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn devices_with_hostile_texts_are_read_back_as_they_were(
        mut devices in prop::collection::vec(any_device(), 1..8),
        format in prop::sample::select(&FORMATS),
    ) {
        for (number, device) in devices.iter_mut().enumerate() {
            device.name += &number.to_string();
        }
        let twins: Vec<_> = devices.iter().cloned().map(twin).collect();
        let imported = import(&exported(&twins, format), "").unwrap();
        prop_assert_eq!(imported.refused, Vec::<String>::new());
        prop_assert_eq!(imported.devices, devices);
    }
}
