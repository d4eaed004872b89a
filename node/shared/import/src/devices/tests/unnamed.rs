//! Text from a list is stored only if somebody names its column.

use std::collections::BTreeMap;

use kvarter_api::v1::Device;

use crate::devices::test_harness::import;
use crate::sheet::test_harness::workbook;

const CSV: &str = "Nr;Navn;Kunde;CPR;Adresse;Vej;tag\n1;Anna Berg;Bo Berg;010101-0000;Algade 4;Algade;T1\n";

fn labels(device: &Device) -> BTreeMap<&str, &str> {
    device.labels.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect()
}

#[test]
fn customers_are_left_out_of_every_format_and_the_import_says_how_to_name_their_columns() {
    let geojson = r#"{"type": "Feature", "geometry": null, "properties": {"Nr": 1, "Navn": "Anna Berg", "Kunde": "Bo Berg",
        "CPR": "010101-0000", "Adresse": "Algade 4", "Vej": "Algade", "tag": "T1"}}"#;
    let sheet = CSV.trim().replace(';', "|");
    for file in [CSV.into(), geojson.into(), workbook(&[("Meters", sheet.as_str())])] {
        for (kind, street) in [("water_meter", None), ("waste_container", Some(("street", "Algade")))] {
            let imported = import(&file, &format!("--kind {kind} --district town")).unwrap();
            let device = &imported.devices[0];
            assert_eq!(labels(device), street.into_iter().chain([("tag", "T1")]).collect(), "{kind}");
            assert_eq!(device.title, None);
            for part in ["`Kunde`", "`CPR`", "`Adresse`", "add --label COLUMN", "add --map 'title=Navn'"] {
                assert!(imported.summary.contains(part), "{part}: {}", imported.summary);
            }
            assert_eq!(imported.summary.contains("`Vej`"), street.is_none(), "{}", imported.summary);
        }
    }
}

#[test]
fn named_columns_are_stored_beside_those_that_connectors_read() {
    let options = "--kind water_meter --district town --map title=Navn --label Vej";
    let meter = &import(CSV.as_bytes(), options).unwrap().devices[0];
    assert_eq!(meter.title(), "Anna Berg");
    assert_eq!(labels(meter), [("street", "Algade"), ("tag", "T1"), ("vej", "Algade")].into());
}

#[test]
fn an_unnamed_column_declares_no_meter_not_personal() {
    let imported = import(b"id,Not personal\nm-1,no\n", "--kind water_meter --district town").unwrap();
    assert!(imported.devices[0].labels.is_empty());
}

#[test]
fn the_headings_of_an_export_name_their_columns() {
    let export = b"device,kind,title,label:use\ntown/m-1,water_meter,North School,school\n";
    let meter = &import(export, "").unwrap().devices[0];
    assert_eq!((meter.title(), labels(meter)), ("North School", [("use", "school")].into()));
}

#[test]
fn people_do_not_become_the_names_of_devices_unless_their_column_is_chosen() {
    for heading in ["Navn", "CPR-nr", "Kundenr"] {
        let list = format!("{heading};tag\n4711;T1\n");
        let options = "--kind water_meter --district town";
        let error = import(list.as_bytes(), options).unwrap_err().to_string();
        assert!(error.contains(heading) && error.ends_with("--map id=COLUMN"), "{error}");
        assert_eq!(import(list.as_bytes(), &format!("{options} --map id={heading}")).unwrap().devices.len(), 1);
    }
}

#[test]
fn titles_become_the_names_of_devices_about_people_only_if_their_column_is_chosen() {
    let list = b"Meter;Title;Name\nE-1;Anna Berg;Bo Berg\n";
    for options in ["", "--map title=Name", "--skip Title --label Name"] {
        let error = import(list, &format!("--kind water_meter --district town {options}")).unwrap_err().to_string();
        assert!(error.ends_with("--map id=COLUMN"), "{error}");
    }
    for options in ["--kind water_meter --map id=Meter", "--kind waste_container"] {
        assert_eq!(import(list, &format!("--district town {options}")).unwrap().devices.len(), 1);
    }
}
