//! Models from lists, and what copies report, without a cluster.
use std::time::Duration;

use kvarter_records::catalog::built_in;
use kvarter_records::conversion::kind_to_public;

use super::devices::CopyReport;
use super::*;

const FOUNTAIN: &str = "
name: fountain
description: A fountain.
source: this test
attributes:
  - {number: 1, name: level, type: integer, minimum: 0, maximum: 500, interval_s: 10,
     plausible: {change_max: 2, never: [250], unchanged_max_s: 60}}
  - {number: 2, name: energy, type: number, unit: KWH, interval_s: 10}
  - {number: 3, name: height, type: number, minimum: 0, maximum: 5, writable: true, interval_s: 10}
  - {number: 4, name: basin, type: text, refers_to: [any], interval_s: 10}
";
const START: Timestamp = Timestamp::constant(1_736_150_400, 0);

async fn model(list: &str) -> anyhow::Result<TownModel> {
    let dir = tempfile::tempdir()?;
    let [file, kind] = ["list.csv", "fountain.yaml"].map(|name| dir.path().join(name));
    std::fs::write(&file, list)?;
    std::fs::write(&kind, FOUNTAIN)?;
    let list = crate::InventoryFile { file, district: Some("park".to_owned()), ..Default::default() };
    TownModel::read(&ModelSource::List(list), &[kind], None).await
}

fn copies(kind: &v1::Kind, count: u32, seed: u64) -> CopiedDevices {
    let behaviour = Arc::new(Behaviour::new(kind, &BTreeSet::new()).unwrap());
    let signals: Vec<_> = behaviour.sources.iter().filter_map(|source| source.signal).collect();
    let name = |number| DeviceName::new("drill-0", &format!("copy-{number}")).unwrap();
    let copies = (0..count).map(|number| CopiedDevice::new(name(number), number, Arc::clone(&behaviour), seed));
    CopiedDevices::new(copies.collect(), SampleTown::new(seed, &signals, START))
}

fn fountains(count: u32, seed: u64) -> CopiedDevices {
    copies(&kind_to_public(&kvarter_model::Kind::from_yaml(FOUNTAIN).unwrap()), count, seed)
}

fn reports(devices: &mut CopiedDevices, count: usize) -> Vec<CopyReport> {
    std::iter::from_fn(|| devices.report_next(START)).take(count).collect()
}

fn number(report: &CopyReport, attribute: &str) -> f64 {
    report.values.iter().find(|(name, _)| name == attribute).unwrap().1.number().unwrap()
}

#[tokio::test]
async fn a_list_with_many_rows_of_an_unknown_kind_is_refused() {
    let row = |number| format!("d-{number};{}", if number % 4 == 0 { "jetty" } else { "fountain" });
    let list = format!("id;kind\n{}", (0..100).map(row).collect::<Vec<_>>().join("\n"));
    let error = model(&list).await.err().unwrap().to_string();
    assert!(error.starts_with("25 of 100 rows") && error.contains("`kinds`"), "{error}");
}

#[tokio::test]
async fn a_list_gives_its_real_devices_and_names_the_skipped_rows() {
    let list = "id;kind;district\na;fountain;\nb;probe;quay\na;fountain;\nc;work_order;\nd;probe;drill-0\n";
    let model = model(list).await.unwrap();
    assert_eq!(model.devices(), 2);
    assert_eq!(model.districts(), ["park", "quay"]);
    assert!((model.readings_per_s() - 0.3 - 1.0 / 60.0).abs() < 1e-9);
    let notes = model.notes().join("\n");
    for part in
        ["list.csv, row 4: device `park/a` is there twice", "2 rows with records", "`probe` has no `interval_s`"]
    {
        assert!(notes.contains(part), "{notes}");
    }
}

#[tokio::test]
async fn a_list_of_unknown_kinds_is_refused() {
    let error = model("id,kind\na,geyser\n").await.unwrap_err().to_string();
    assert!(error.contains("list.csv, row 2: there is no kind `geyser`"), "{error}");
}

#[tokio::test]
async fn growth_keeps_the_total_exact_and_within_the_limit() {
    let model = model("id,kind,district\na,probe,a\nb,probe,b\nc,probe,c\nd,probe,d\n").await.unwrap();
    assert_eq!([0.25, 1.5, 125_000.0].map(|factor| model.grown(factor).unwrap().devices()), [1, 6, 500_000]);
    for factor in [0.0, -1.0, 0.01, 125_001.0, f64::NAN, f64::INFINITY] {
        assert!(model.grown(factor).is_err(), "{factor}");
    }
}

#[test]
fn reports_are_spread_over_the_interval_and_follow_the_seed() {
    let first = reports(&mut fountains(1_000, 1), 3_000);
    for second in 0..25 {
        let count = first.iter().filter(|report| report.due.as_secs() == second).count();
        assert!((65..135).contains(&count), "{count} in second {second}");
    }
    assert!(first == reports(&mut fountains(1_000, 1), 3_000));
    assert!(first != reports(&mut fountains(1_000, 2), 3_000));
}

#[test]
fn values_keep_the_rules_of_their_kind() {
    for pair in reports(&mut fountains(1, 1), 20_000).windows(2) {
        let level = number(&pair[1], "level");
        assert!((0.0..=500.0).contains(&level) && level != 250.0);
        assert!((level - number(&pair[0], "level")).abs() <= 2.0);
        assert!(number(&pair[1], "energy") > number(&pair[0], "energy"));
        assert_eq!(pair[1].values.len(), 3, "no reference is reported");
    }
}

#[test]
fn copies_of_every_built_in_kind_report_values_in_range() {
    for kind in built_in().iter().filter(|kind| kind.class() == v1::KindClass::Device) {
        for (name, value) in reports(&mut copies(kind, 20, 1), 60).into_iter().flat_map(|report| report.values) {
            let attribute = kind.attributes.iter().find(|attribute| attribute.name == name).unwrap();
            let range = attribute.minimum.unwrap_or(f64::MIN)..=attribute.maximum.unwrap_or(f64::MAX);
            let is_listed = attribute.values.iter().any(|known| Some(known.as_str()) == value.text());
            assert!(value.number().is_none_or(|number| range.contains(&number)), "{name}: {value:?}");
            assert!(attribute.values.is_empty() || is_listed, "{name}: {value:?}");
        }
    }
}

#[test]
fn a_copy_reports_a_set_value_until_its_release() {
    let mut devices = fountains(1, 1);
    let name = devices.names().remove(0);
    let height = |value| vec![("height".to_owned(), value)];
    let set = devices.set(&name, height(Some(4.5.into())), START, Duration::ZERO).unwrap();
    assert_eq!(number(&set, "height"), 4.5);
    let held = devices.report_next(START).unwrap();
    assert_eq!(number(&held, "height"), 4.5);
    let released = devices.set(&name, height(None), START, held.due).unwrap();
    assert_ne!(number(&released, "height"), 4.5);
    assert!(released.observed.as_microsecond() > held.observed.as_microsecond());
}

#[test]
fn a_tally_ignores_the_order_but_detects_a_loss_masked_by_a_repeat() {
    let tally = |readings: [(&str, i64); 2]| {
        let mut tally = Tally::default();
        readings.into_iter().for_each(|(attribute, observed_us)| tally.add(attribute, observed_us));
        tally
    };
    assert_eq!(tally([("a", 1), ("b", 2)]), tally([("b", 2), ("a", 1)]));
    assert_ne!(tally([("a", 1), ("b", 2)]), tally([("a", 1), ("a", 1)]));
    assert_ne!(tally([("a", 1), ("b", 2)]), tally([("a", 2), ("b", 1)]));
}

#[test]
fn copies_share_the_shard_of_their_district() {
    let status = v1::ClusterStatus {
        shards: (0..3).map(|shard| v1::ShardStatus { shard, ..Default::default() }).collect(),
        districts: vec![v1::DistrictStatus { name: "districts/a".to_owned(), shard: 2 }],
        district_devices_max: 20_000,
        ..Default::default()
    };
    let shards = choose_shards(&status, ["a", "b", "c", "d"].map(str::to_owned).to_vec()).unwrap();
    assert_eq!(Vec::from_iter(shards.into_values()), [2, 1, 2, 1]);
    assert_eq!(district_capacity(&status).unwrap(), 14_000);
}
