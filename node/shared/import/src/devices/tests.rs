//! Lists in the formats in which people, Windows, spreadsheets and GIS programs save them.

mod codes;
mod unnamed;

use std::collections::BTreeMap;

use kvarter_api::v1::{Device, Point, Twin, Value};

use super::test_harness::{KINDS, import, import_over, import_with};
use crate::sheet::test_harness::workbook;

/// The devices and refusals of a list with these bytes.
fn read(bytes: &[u8], options: &str) -> anyhow::Result<(Vec<Device>, Vec<String>)> {
    import(bytes, options).map(|imported| (imported.devices, imported.refused))
}

/// The devices of a list of which nothing is refused.
fn devices(list: &str, options: &str) -> Vec<Device> {
    let imported = import(list.as_bytes(), options).unwrap();
    assert_eq!(imported.refused, Vec::<String>::new(), "{list}");
    imported.devices
}

const LAMPS: &str = "--kind luminaire --district town";
const BINS: &str = "--kind waste_container --district town";
const AARHUS: Option<Point> = Some(Point { latitude: 56.15, longitude: 10.21 });

const LIST: &str = "\
device,kind,latitude,longitude,street
harbour/lamp-1,luminaire,56.1502,10.2101,Søndergade 4
harbour/bin-1,waste_container,56.1504,10.2103,Torvet
";

#[test]
fn a_list_is_the_same_however_it_is_saved() {
    let expected = read(LIST.as_bytes(), "").unwrap();
    assert_eq!((expected.0.len(), &expected.1), (2, &Vec::new()));
    assert_eq!(expected.0[0].location, Some(Point { latitude: 56.1502, longitude: 10.2101 }));
    assert_eq!(expected.0[0].labels, BTreeMap::from([("street".to_owned(), "Søndergade 4".to_owned())]));
    let european = LIST.replace(',', ";").replace("56.", "56,").replace("10.", "10,");
    let utf_16 = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let in_one_column = |name: &str| {
        let text = LIST.replace("latitude,longitude", name);
        text.replace(",10.21", " 10.21").replace("56.1502 10.2101", "\"56.1502, 10.2101\"")
    };
    let many: [(&str, Vec<u8>); 14] = [
        ("semicolons and decimal commas", european.clone().into()),
        ("tabs", LIST.replace(',', "\t").into()),
        ("a line for Excel", format!("sep=;\r\n{european}").into()),
        ("lines of Windows", LIST.replace('\n', "\r\n").into()),
        ("a byte order mark", format!("\u{feff}{LIST}").into()),
        ("UTF-16 as Windows writes it", utf_16(&format!("\u{feff}{LIST}"), u16::to_le_bytes)),
        ("UTF-16, the other way round", utf_16(&format!("\u{feff}{LIST}"), u16::to_be_bytes)),
        ("capital letters", LIST.replace("device,kind,latitude,longitude", "Device,KIND,Latitude,Lng").into()),
        ("words for kinds", LIST.replace("waste_container", "Waste container").into()),
        ("a title above", format!("Lamps of the harbour,,,,\n,,,,\n{LIST}").into()),
        ("empty rows", format!("{}\n,,,,\n,,,,\n", LIST.replace("\nharbour/bin", "\n\n,,,,\nharbour/bin")).into()),
        ("quotes", LIST.replace("Torvet", "\"Torvet\"").replace("56.1502,10.2101", "\"56,1502\",\"10,2101\"").into()),
        (
            "a header of two rows",
            LIST.replace("latitude,longitude,street", "where,,street\n,,latitude,longitude,").into(),
        ),
        ("one column with the place", in_one_column("geo_point_2d").into()),
    ];
    for (what, bytes) in many {
        assert_eq!(read(&bytes, "").unwrap(), expected, "{what}");
    }
    let windows: Vec<u8> = LIST.chars().map(|character| u8::try_from(character).unwrap()).collect();
    for (encoding, line, bytes) in [("windows-1252", 2, windows), ("utf-16le", 1, utf_16(LIST, u16::to_le_bytes))] {
        let refused = read(&bytes, "").unwrap_err().to_string();
        assert!(refused.contains(&format!("line {line}: the text is not UTF-8")), "{refused}");
        assert!(refused.contains(&format!("--encoding {encoding}")), "{refused}");
        assert_eq!(read(&bytes, &format!("--encoding {encoding}")).unwrap(), expected, "{encoding}");
    }
}

#[test]
fn a_list_that_was_made_for_something_else_is_read_as_the_caller_specifies() {
    let list = "PoleNo;WGS84;Owner;Watt\nABC0012;56,1502 10,2101;City;60\n";
    let options = "--kind luminaire --district harbour --map id=poleno,place=WGS84 --label owner";
    let (devices, refused) = read(list.as_bytes(), options).unwrap();
    assert_eq!(refused, Vec::<String>::new());
    assert_eq!(devices[0].name, "districts/harbour/devices/abc0012");
    assert_eq!(devices[0].location, Some(Point { latitude: 56.1502, longitude: 10.2101 }));
    let labels = [("id", "ABC0012"), ("owner", "City")].map(|(key, value)| (key.to_owned(), value.to_owned()));
    assert_eq!(devices[0].labels, BTreeMap::from(labels));
}

#[test]
fn a_danish_list_in_utm_gives_titles_places_and_volumes() {
    let options = format!("{BINS} --crs EPSG:25832 --map title=Navn");
    let csv = "Beholdere 2026\nNr.;Navn;Øst (m);Nord (m);Rumfang [l]\nB 1;Bøgevej;575.170,388;6.223.433,627;1.100\n";
    let bin = devices(csv, &options).remove(0);
    assert_eq!((bin.name.as_str(), bin.title(), bin.location), ("districts/town/devices/b-1", "Bøgevej", AARHUS));
    assert_eq!(bin.properties, BTreeMap::from([("binCapacity".to_owned(), 1100.0.into())]));
    let sheet = "Beholdernr|Navn|UTM32_X|Y-koordinat|Rumfang (m3)\n||||m³\nB 1|Bøgevej|#575170.388|6223433,627|#1.1";
    assert_eq!(read(&workbook(&[("Bins", sheet)]), &options).unwrap(), (vec![bin], Vec::new()));
}

#[test]
fn personal_data_do_not_become_names_unnoticed() {
    let list = b"Kortnummer;issuedTo\n04A1B2C3;Van 12\n";
    let options = "--kind charging_token --district town --map id=Kortnummer";
    assert!(import(list, options).unwrap().summary.contains("no column sets `token`"));
    let refusal = read(list, &format!("{options} --map token=Kortnummer")).unwrap_err();
    assert!(refusal.to_string().contains("the ids are personal data"), "{refusal}");
}

#[test]
fn a_text_that_a_spreadsheet_has_shortened_is_refused() {
    let list = b"id;token\ncard-1;4,12E+13\ncard-2;0412E013\ncard-3;41200000000017\ncard-4;2.E14\n";
    let (cards, refused) = read(list, "--kind charging_token --district town").unwrap();
    assert_eq!(cards.len(), 3);
    assert!(refused[0].contains("a spreadsheet has shortened it to `4,12E+13`"), "{refused:?}");
}

#[test]
fn a_property_is_found_by_name_title_or_map_and_converted_to_its_unit() {
    let mut kinds = KINDS.clone();
    let mut attributes = kinds.iter_mut().flat_map(|kind| &mut kind.attributes);
    attributes.find(|it| it.name == "binCapacity").unwrap().title.insert("de".to_owned(), "Größe".to_owned());
    for (heading, cell, options) in [
        ("binCapacity", "240", ""),
        ("BIN_CAPACITY", "240 L", ""),
        ("größe (m3)", "0,24", ""),
        ("Größe i liter", "0,24 m³", ""),
        ("Size [hl]", "2,4", "--map binCapacity=Size"),
        ("Size", "0,24", "--map binCapacity[m3]=size"),
    ] {
        let list = format!("id;{heading}\n1;{cell}\n2;\n3;n/a\n");
        let bins = import_with(kinds.clone(), list.as_bytes(), &format!("{BINS} {options}")).unwrap().devices;
        let volumes: Vec<_> =
            bins.iter().map(|bin| bin.properties.get("binCapacity").and_then(Value::number)).collect();
        assert_eq!(volumes, [Some(240.0), None, None], "{heading}");
        assert!(bins[0].labels.is_empty(), "{heading}");
    }
}

#[test]
fn a_column_is_interpreted_by_the_kind_of_each_row() {
    let list = "id,kind,capacity,tank\nTårn 1,water_tank,800,\nb,battery,50,\np,water_pump,large,Tårn 1\n";
    let [tank, battery, pump] = &devices(list, "--district works")[..] else { panic!("three rows") };
    assert_eq!((&tank.properties["capacity"], &battery.properties["capacity"]), (&800.0.into(), &50.0.into()));
    assert_eq!((tank.name.as_str(), &pump.properties["tank"]), ("districts/works/devices/taarn-1", &"taarn-1".into()));
    assert!(pump.labels.is_empty() && !pump.properties.contains_key("capacity"));
}

#[test]
fn a_place_is_read_in_the_forms_that_lists_have() {
    for (columns, cells, options) in [
        ("place", "56.15, 10.21", ""),
        ("place", "(56.15,10.21)", ""),
        ("place", "56,15; 10,21", ""),
        ("place", "575170.388 6223433.627", "--crs 25832"),
        ("location", r#"{"type":"Point","coordinates":[10.21, 56.15, 4]}"#, ""),
        ("WKT", "MULTIPOINT ((10.21 56.15))", "--map place=WKT"),
        ("WKT", "POINT Z (10.21 56.15 4.5)", ""),
        ("wkb_geometry", "point(10.21 56.15 4.5)", ""),
        ("geom", "SRID=25832;POINT(575170.388 6223433.627)", ""),
        ("WKT", "LINESTRING (10.2 56.15, 10.205 56.15, 10.22 56.15)", ""),
        ("WKT", "POLYGON ((10.2 56.1, 10.22 56.1, 10.22 56.2, 10.2 56.1))", ""),
        ("X\tY", "10.21\t56.15", ""),
        ("X\tY", "575170.388\t6223433.627", "--map latitude=Y,longitude=X --crs EPSG:25832"),
        ("Breddegrad\tLængdegrad\tX\tY", "56,150\t10,210\t1\t2", ""),
        ("lat\tlon\tEasting\tNorthing", "1\t2\t575170.388\t6223433.627", "--crs EPSG:25832"),
        ("lat\tlon\tgeom", "56.15\t10.21\t0101000020E6100000", ""),
    ] {
        let lamps = devices(&format!("id\t{columns}\n1\t{cells}\n"), &format!("{LAMPS} {options}"));
        assert_eq!(lamps[0].location, AARHUS, "{cells}");
    }
    assert_eq!(devices("id,WKT\n1,POINT EMPTY\n", LAMPS)[0].location, None);
}

#[test]
fn geojson_gives_places_and_lines_in_the_system_that_it_names() {
    let file = r#"{"type": "FeatureCollection", "features": [
        {"type": "Feature", "id": "layer.1", "properties": {"Nr": 7.0, "kind": "luminaire", "location": "by the bridge"},
         "geometry": {"type": "Point", "coordinates": [575170.388, 6223433.627]}},
        {"type": "Feature", "properties": {"Nr": "r", "kind": "road_segment", "length (m)": 125.125},
         "geometry": {"type": "LineString", "coordinates": [[575170.388, 6223433.627], [575230.555, 6223546.008]]}},
        {"type": "Feature", "properties": {"Nr": "nowhere", "kind": "luminaire"}, "geometry": null}
    ], "crs": {"type": "name", "properties": {"name": "urn:ogc:def:crs:EPSG::25832"}}}"#;
    let [lamp, road, nowhere] = &devices(file, "--district town --map label:location=location")[..] else {
        panic!("three features")
    };
    assert_eq!((lamp.name.as_str(), lamp.location), ("districts/town/devices/7", AARHUS));
    assert_eq!(lamp.labels["location"], "by the bridge");
    assert_eq!(road.location, Some(Point { latitude: 56.1505, longitude: 10.2105 }));
    let line = r#"{"type":"LineString","coordinates":[[10.21,56.15],[10.211,56.151]]}"#;
    assert_eq!((&road.properties["location"], &road.properties["length"]), (&line.into(), &0.125_125.into()));
    assert_eq!(nowhere.location, None);

    let feature =
        |id| format!(r#"{{"type":"Feature","id":{id},"geometry":{{"type":"Point","coordinates":[10.21,56.15]}}}}"#);
    let lamps = devices(&format!("{}\n{}\n", feature(1), feature(2)), LAMPS);
    assert_eq!((lamps[1].name.as_str(), lamps[1].location), ("districts/town/devices/2", AARHUS));
}

#[test]
fn a_list_that_is_wrong_as_a_whole_is_refused_with_the_cause() {
    let utm = "id,x,y\n1,575170,6223433\n2,575171,6223434\n3,,\n";
    for (list, options, reason) in [
        ("", "", "is empty"),
        ("lamp,place\n1,2\n", "", "no row names a column `device` or `id`; the first has `lamp`, `place`"),
        ("cod;nome;a;b\n1;Norte;2;3\n;Sem id;-2,5;4,5\n2;Sul;5;6\n", BINS, "the first has `cod`, `nome`"),
        ("device\na/b\n", "", "there is no column `kind`"),
        ("device\na/b\n", "--kind lamp", "there is no kind `lamp`"),
        ("device,kind,street,street\na/b,c,d,e\n", "", "the column `street` is there twice"),
        ("device,kind\na/b,c\n", "--map place=WGS84", "there is no column `WGS84`"),
        ("device,kind\na/b,c\n", "--label pole", "there is no column `pole`"),
        ("device,kind,size\na/b,luminaire,1\n", "--map volume=size", "`volume` is neither a field"),
        (utm, BINS, "column `y`: 2 of 2 values are refused, so nothing was changed\n  the first is in row 2"),
        (utm, &format!("{BINS} --crs 25832 --map x=y,y=x"), "x is the easting"),
        ("id,x,y\n1,10.2,56.1\n2,10.2,56.2\n", &format!("{BINS} --crs 25832"), "looks like degrees"),
        ("id,binCapacity (kg)\n1,50\n", BINS, "row 2: `1`: `binCapacity` is in l, and `kg` cannot be converted"),
        ("id,binCapacity (m3)\n1,30\n2,240\n3,660\n", BINS, "2 of 3 values are refused"),
        ("id;binCapacity\n1;660\n2;1.100\n", BINS, "row 3: `2`: `1.100` is 1.1 with --decimal point, and 1100 with"),
        (r#"{"features": [{"properties": {"id": 1}}, {"prop"#, BINS, "cannot be read as GeoJSON: EOF"),
    ] {
        let error = format!("{:#}", read(list.as_bytes(), options).unwrap_err());
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_row_that_is_no_device_is_refused_with_the_reason() {
    for (row, reason) in [
        (",luminaire,,", "it has no device name"),
        ("a/b,,,", "it has no kind"),
        ("a/b,lamp,,", "there is no kind `lamp`"),
        ("a/b,lighting,,", "is a service"),
        ("lamp-9,luminaire,,", "`lamp-9` has no district"),
        ("a/good,luminaire", "is there twice"),
        ("a/b,luminaire,56.1,", "only one of latitude and longitude"),
        ("a/b,luminaire,north,10", "the latitude `north` is not in degrees"),
        ("a/b,luminaire,6230000,574000", "the latitude 6230000 is not between -90 and 90"),
        ("a/b,luminaire,,,5 kW", "powerRating: 5000 W is out of range"),
        ("a/b,luminaire,,,5 kg", "powerRating: `5 kg` is not a number of W"),
        ("a/b,luminaire,56.1,10.2,,,2. floor", "it has 7 cells for 6 columns"),
    ] {
        let list = format!("device,kind,latitude,longitude,powerRating,upstream\na/good,luminaire\n{row}\n");
        let (devices, refused) = read(list.as_bytes(), "").unwrap();
        assert!(devices.len() == 1 && refused.len() == 1 && refused[0].contains(reason), "{row}: {refused:?}");
    }
}

#[test]
fn only_a_reference_to_any_kind_may_name_another_district() {
    let list = "device,kind,upstream,meter\na/fed,battery,c/cabinet,a/main\na/metered,battery,,c/main\n";
    let (devices, refused) = read(list.as_bytes(), "").unwrap();
    assert_eq!(devices[0].properties["upstream"], Value::from("c/cabinet"));
    assert_eq!(devices[0].properties["meter"], Value::from("main"));
    assert!(refused.len() == 1 && refused[0].contains("`c/main` is not in the district `a`"), "{refused:?}");
}

#[test]
fn only_columns_that_name_modbus_set_or_suggest_its_properties() {
    let pumps = |list: &str| import(list.as_bytes(), "--kind water_pump --district town").unwrap();
    let plain = pumps("id,Address,Unit,Model\np1,Havnegade 4,3,Flygt\n");
    assert_eq!(plain.devices[0].properties.len(), 0);
    assert!(!plain.summary.contains("modbus"), "{}", plain.summary);

    let named = pumps("id,Address,Modbus address,Modbus-enhed,modbus_model\np1,Havnegade 4,10.0.0.7:502,3,flygt\n");
    let properties = &named.devices[0].properties;
    let values = ["modbusAddress", "modbusUnit", "modbusModel"].map(|name| properties[name].clone());
    assert_eq!(values, [Value::from("10.0.0.7:502"), Value::from(3_i64), Value::from("flygt")]);

    let summary = pumps("id,Modbus IP\np1,10.0.0.7\n").summary;
    assert!(summary.contains("add --map 'modbusAddress=Modbus IP'"), "{summary}");
}

#[test]
fn a_column_of_tags_is_a_label_in_its_own_spelling() {
    let pumps = |list: &str| import(list.as_bytes(), "--kind water_pump --district town").unwrap();
    let tagged = pumps("id,Tag,Plant model\np1,Station1.Pump1,flygt\np2,Station1.Pump1,flygt\n");
    assert_eq!(tagged.devices.len(), 2);
    for device in &tagged.devices {
        assert_eq!(device.labels["tag"], "Station1.Pump1");
        assert_eq!(device.properties["plantModel"], Value::from("flygt"));
    }

    let summary = pumps("id,OPC UA tag,BACnet model\np1,Station1.Pump1,flygt\n").summary;
    assert!(summary.contains("add --map 'label:tag=OPC UA tag'"), "{summary}");
    assert!(summary.contains("add --map 'plantModel=BACnet model'"), "{summary}");
}

#[test]
fn the_summary_lists_the_columns_read_and_likely_mistakes() {
    let list = format!(
        "id,lat,lon,storedWasteKind,binFullnessThreshold,Størrelse (l),fillingLevel,comment,note\n\
         a,56.15,10.21,glass,80,240,0.5,{},1\nb,56.16,10.2,,90\nc,10.21,56.15\nI alt,0,0\ne,,,rest\n",
        "long ".repeat(20)
    );
    let summary = import(list.as_bytes(), &format!("{BINS} --skip note --label comment")).unwrap().summary;
    for line in [
        "`note` is left out: named by --skip",
        "\n  binFullnessThreshold: 2 devices, 80 to 90 %\n",
        "4 devices to register (4 new, 0 changed, 0 unchanged), refused rows: 1",
        "places: 2 devices near latitude,longitude 56.1500,10.2100",
        "warning: 1 device far from there, the first in row 4 at 10.2100,56.1500",
        "warning: 1 device at 0,0, the first in row 5",
        "warning: row 5 looks like a sum",
        "warning: for `storedWasteKind`, use its values or their titles (Andet, ",
        "label comment: left out of 1 device",
        "if it is `binCapacity` of waste_container, add --map 'binCapacity=Størrelse (l)'",
        "`fillingLevel` does not set `fillingLevel`, which is not a property",
    ] {
        assert!(summary.contains(line), "{line}\n{summary}");
    }
}

#[test]
fn years_may_be_headings_below_a_title() {
    assert_eq!(devices("Bins;;;\nid;2024;2025;2026\nb1;5;6;7\n", BINS).len(), 1);
}

#[test]
fn a_house_number_is_no_id_and_a_row_of_units_may_have_a_dash() {
    let bins = devices("Beholdernr;Vej;Nr;Volumen\n[-];;;[m3]\nB-1;Bøgevej;12;1,1\nB-2;Åvej;12;0,24\n", BINS);
    assert_eq!(bins[1].name, "districts/town/devices/b-2");
    assert_eq!(bins[1].properties["binCapacity"], Value::from(240.0));
}

#[test]
fn columns_that_were_labels_in_released_versions_stay_labels() {
    let lamps = devices("device,Bydel,X,Y\nharbour/Lamp 9,Midtbyen,12,40\n", "--kind luminaire --label Bydel,X,Y");
    assert_eq!(lamps[0].name, "districts/harbour/devices/lamp-9");
    assert_eq!(lamps[0].location, None);
    assert_eq!(lamps[0].labels["bydel"], "Midtbyen");
}

#[test]
fn a_column_of_streets_sets_the_label_that_the_page_uses() {
    let labels = |list, options: &str| devices(list, &format!("{BINS} {options}")).remove(0).labels;
    let narrow = "Nr;VEJNAVN\nB 1;Bøgevej\n";
    assert_eq!(labels(narrow, "")["street"], "Bøgevej");
    assert_eq!(labels(narrow, "--label vejnavn")["vejnavn"], "Bøgevej");
    assert!(!labels(narrow, "--skip vejnavn").contains_key("street"));

    let wide = "Nr;a1;a2;a3;a4;a5;a6;a7;a8;Vej\nB 1;1;2;3;4;5;6;7;8;Åvej\n";
    let eight = "--label a1,a2,a3,a4,a5,a6,a7,a8";
    let summary = import(wide.as_bytes(), &format!("{BINS} {eight}")).unwrap().summary;
    assert!(summary.contains("--map 'label:street=Vej'"), "{summary}");
    assert_eq!(labels(wide, &format!("{eight} --map label:street=Vej"))["street"], "Åvej");
}

#[test]
fn a_mapping_gives_the_unit_of_the_expected_interval() {
    let bins = devices("id,Interval\na,60\n", &format!("{BINS} --map expected_interval[min]=Interval"));
    assert_eq!(bins[0].expected_interval_s, Some(3_600));
}

#[test]
fn a_column_sets_the_expected_interval() {
    let list = b"id,Expected interval (min)\na,60\nb,1d\nc,auto\nd,\ne,15m\nf,1h\ng,0\nh,32d\n";
    let imported = import(list, "--kind waste_container --district quay").unwrap();
    let intervals: Vec<_> = imported.devices.iter().map(|device| device.expected_interval_s).collect();
    assert_eq!(intervals, [Some(3_600), Some(86_400), Some(0), None, Some(900), Some(3_600)]);
    assert!(imported.refused[1].contains("`32d` is no interval"), "{:?}", imported.refused);
}

#[test]
fn a_column_sets_the_expected_delay_in_its_own_unit() {
    let list = b"id,Interval,Expected delay (h)\na,60,48\nb,60,auto\nc,60,\nd,60,32d\n";
    let imported = import(list, &format!("{BINS} --map expected_interval[min]=Interval")).unwrap();
    let delays: Vec<_> = imported.devices.iter().map(|device| device.expected_delay_s).collect();
    assert_eq!(delays, [Some(172_800), Some(0), None]);
    assert!(imported.refused[0].contains("`32d` is no delay"), "{:?}", imported.refused);
}

#[test]
fn a_column_sets_the_silent_hours() {
    let list = b"id,Silent hours\na,17:00-8:00\nb,auto\nc,\nd,at night\n";
    let imported = import(list, "--kind waste_container --district quay").unwrap();
    let hours: Vec<_> = imported.devices.iter().map(|device| device.silent_hours.as_deref()).collect();
    assert_eq!(hours, [Some("17:00..08:00"), Some(""), None]);
    assert!(imported.refused[0].contains("`at night` is not valid"), "{:?}", imported.refused);
}

#[test]
fn a_column_that_resembles_silent_hours_gets_a_hint() {
    for heading in ["Silent hours (local)", "silent_hour", "Quiet hours"] {
        let summary = import(format!("id,{heading}\na,17:00..08:00\n").as_bytes(), BINS).unwrap().summary;
        assert!(summary.contains(&format!("add --map 'silent_hours={heading}'")), "{summary}");
    }
}

#[test]
fn an_exported_row_does_not_change_another_device_with_its_name() {
    const RETIRED: &str = "dev_0000000000000001";
    const SUCCESSOR: &str = "dev_0000000000000002";
    let list = |street: &str, id: &str| format!("id,street,kvarter:device_id\nlamp-1,{street},{id}\n");
    let device = devices(&list("Algade", RETIRED), LAMPS).pop();
    let twin = Twin { device, device_id: SUCCESSOR.to_owned(), ..Twin::default() };
    let refused =
        |street: &str, id: &str| import_over(twin.clone(), list(street, id).as_bytes(), LAMPS).unwrap().refused;

    let reasons = refused("Torvet", RETIRED).join("\n");
    assert!(reasons.contains(RETIRED) && reasons.contains(SUCCESSOR), "{reasons}");
    for (street, id) in [("Torvet", SUCCESSOR), ("Torvet", ""), ("Algade", RETIRED)] {
        assert_eq!(refused(street, id), Vec::<String>::new(), "{street}, {id}");
    }
}

#[test]
fn an_exported_row_with_an_edited_name_registers_no_duplicate() {
    const OWN: &str = "dev_000000000000000a";
    const OF_ANOTHER_CLUSTER: &str = "dev_000000000000000b";
    let list = |name: &str, id: &str| format!("device,kvarter:device_id\n{name},{id}\n");
    let device = devices(&list("town/lamp-1", OWN), LAMPS).pop();
    let twin = Twin { device, device_id: OWN.to_owned(), ..Twin::default() };
    let imported = |id: &str, options: &str| {
        import_over(twin.clone(), list("quay/lamp-2", id).as_bytes(), &format!("{LAMPS} {options}")).unwrap()
    };

    let reasons = imported(OWN, "").refused.join("\n");
    assert!(reasons.contains("`kvarter twin move town/lamp-1 --to quay/lamp-2`"), "{reasons}");
    assert!(reasons.contains("empty the cell `kvarter:device_id`"), "{reasons}");
    for (id, options) in [("", ""), (OF_ANOTHER_CLUSTER, ""), (OWN, "--skip kvarter:device_id")] {
        assert_eq!(imported(id, options).devices.len(), 1, "{id} {options}");
    }
}
