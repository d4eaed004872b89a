//! Tests tables from an inventory and the days of its meters, without a cluster.

use jiff::civil::date;
use kvarter_api::v1::{HistoryPoint, TwinHistory};
use kvarter_import::sheet::Dialect;
use prost_types::Timestamp;

use super::*;
use crate::compare::inventory::{Asset, EarlierTarget, Inventory};
use crate::compare::period::ComparedPeriod;
use crate::compare::question::{Question, RowSubject};
use crate::history::NameOrId;

/// A town whose table covers three days.
struct SmallTown {
    inventory: Inventory,
    question: Question,
    subject: RowSubject,
    evidence: Evidence,
}

impl SmallTown {
    fn new() -> Self {
        let period: ComparedPeriod = "2026-01-01..2026-01-03".parse().unwrap();
        let evidence = Evidence {
            years: period.years(date(2027, 1, 1)).unwrap(),
            current: BTreeMap::new(),
            before: BTreeMap::new(),
            degree_days: None,
            hot_water_percent: 0,
            whole_districts: None,
            without_summaries: BTreeSet::new(),
        };
        let mut inventory = Inventory::default();
        for (name, area) in [("a/gym", 10.0), ("a/school", 100.0)] {
            inventory.buildings.push(Asset { name: name.to_owned(), divisor: Some(area), ..Asset::default() });
        }
        Self { inventory, question: Question::default(), subject: RowSubject::Buildings, evidence }
    }

    /// Adds a meter. Its days are as in [`days`].
    fn meter(&mut self, name: &str, building: &str, current: &str, before: &str) -> &mut Asset {
        self.evidence.current.insert(name.to_owned(), days(&[current]));
        self.evidence.before.insert(name.to_owned(), days(&[before]));
        let building = Some(building.to_owned());
        let meter = Asset { name: name.to_owned(), building, has_building_property: true, ..Asset::default() };
        self.inventory.meters.push(meter);
        self.inventory.meters.last_mut().unwrap()
    }

    fn retire(&mut self, name: &str) {
        self.inventory.retired.push(Asset { name: name.to_owned(), is_retired: true, ..Asset::default() });
    }

    fn layout(&self) -> RowLayout<'_> {
        self.inventory.layout(&self.question, self.subject).unwrap()
    }

    fn table(&self) -> UseTable {
        let mut table = UseTable::of(&self.layout(), &self.evidence);
        table.unit = "kWh".to_owned();
        table.divide("floorArea".to_owned(), "m²".to_owned());
        table
    }

    fn row(&self, name: &str) -> UseRow {
        self.table().rows.into_iter().find(|row| row.device == name).unwrap()
    }
}

/// Adds up the histories of a meter and its predecessors. Each has a word for each day: its use, `USE:MARK`, or `-`.
fn days(histories: &[&str]) -> DailyUse {
    let borders = [0, 1, 2, 3].map(|seconds| Timestamp { seconds, nanos: 0 });
    let mut daily = DailyUse::new(3);
    for history in histories {
        let point = |(word, begin): (&str, Timestamp)| {
            let mut parts = word.split(':');
            let increase = parts.next().unwrap().parse::<f64>().ok();
            let marks = parts.map(str::to_owned).collect();
            HistoryPoint { begin_time: Some(begin), increase, marks, ..HistoryPoint::default() }
        };
        let points = history.split(' ').zip(borders).map(point).collect();
        daily.add(&TwinHistory { points, ..TwinHistory::default() }, &borders);
    }
    daily
}

fn names(table: &UseTable) -> Vec<&str> {
    table.rows.iter().map(|row| row.device.as_str()).collect()
}

#[test]
fn a_building_has_the_sum_of_its_meters_per_square_metre() {
    let mut town = SmallTown::new();
    town.meter("a/east", "a/school", "10 20 30", "20 20 20");
    town.meter("b/west", "a/school", "20 20 20", "10 10 20");
    let school = town.row("a/school");
    assert_eq!([school.used, school.value, school.value_before], [Some(120.0), Some(1.2), Some(1.0)]);
    assert_eq!((school.change_percent, school.days_compared), (Some(20.0), 3));
    assert!(school.complete && school.complete_before && school.marks.is_empty() && school.flags.is_empty());
    let gym = town.row("a/gym");
    assert_eq!((gym.used, gym.complete, gym.flags), (None, false, vec![RowFlag::NoMeter]));
}

#[test]
fn a_sub_meter_counts_once_even_behind_a_cabinet() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "100 100 100", "100 100 100");
    town.meter("a/kitchen", "a/school", "30 - 30", "30 30 30").upstream = Some("a/main".to_owned());
    town.meter("a/hall", "a/gym", "10 10 10", "20 20 20").upstream = Some("a/cabinet".to_owned());
    assert_eq!(Vec::from_iter(town.inventory.unknown_upstreams()), ["a/cabinet"]);
    let upstream = Some("a/main".to_owned());
    town.inventory.links.push(Asset { name: "a/cabinet".to_owned(), upstream, ..Asset::default() });
    let school = town.row("a/school");
    assert_eq!((school.used, school.complete, school.flags), (Some(270.0), true, vec![RowFlag::Subtracted]));
    assert_eq!(town.row("a/gym").used, Some(30.0));
}

#[test]
fn a_meter_that_is_supplied_from_itself_still_counts() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "1 1 1", "1 1 1").upstream = Some("a/main".to_owned());
    assert_eq!(town.row("a/school").used, Some(3.0));
}

#[test]
fn a_file_that_has_not_arrived_is_no_saving() {
    let mut town = SmallTown::new();
    town.meter("a/east", "a/school", "10 10 4:missing", "10 10 10");
    town.meter("a/west", "a/school", "10 10 10", "10:jump 10 10");
    let school = town.row("a/school");
    assert_eq!((school.used, school.change_percent, school.days_compared), (Some(54.0), Some(0.0), 1));
    assert!(!school.complete && !school.complete_before);
    assert_eq!(Vec::from_iter(school.marks), ["missing"]);
    assert_eq!(Vec::from_iter(school.marks_before), ["jump", "missing"]);
}

#[test]
fn estimated_use_is_compared_and_marked() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "10 10:estimated 10", "10 10 10");
    let school = town.row("a/school");
    assert_eq!((school.days_compared, school.complete), (3, true));
    assert_eq!(Vec::from_iter(school.marks), ["estimated"]);
}

#[test]
fn a_retired_meter_counts_with_the_meter_that_took_its_name() {
    let mut town = SmallTown::new();
    town.meter("a/new", "a/school", "-", "10 10 10").former_names = vec!["a/old".to_owned()];
    town.evidence.current.insert("a/new".to_owned(), days(&["10 -:missing -", "-:missing 10 10"]));
    assert_eq!(town.layout().narrowest_selection().1.r#where.len(), 1);
    town.retire("a/old");
    town.retire("a/forgotten");
    let layout = town.layout();
    assert_eq!(layout.places, BTreeMap::from([("a/new", "a/new"), ("a/old", "a/new")]));
    assert!(layout.narrowest_selection().1.r#where.is_empty(), "a condition would exclude the retired meter");
    let school = town.row("a/school");
    assert_eq!((school.used, school.complete), (Some(30.0), true));
    assert_eq!(town.table().unassigned_meters, 1);

    town.subject = RowSubject::Devices;
    assert_eq!(names(&town.table()), ["a/new", "a/forgotten"]);
    assert!(town.row("a/forgotten").flags.contains(&RowFlag::Retired));
}

#[test]
fn a_reference_to_a_former_name_finds_the_building() {
    let mut town = SmallTown::new();
    town.inventory.buildings[1].former_names = vec!["b/old-school".to_owned()];
    town.meter("a/main", "b/old-school", "1 1 1", "1 1 1");
    assert_eq!(town.row("a/school").used, Some(3.0));
}

#[test]
fn a_sum_that_may_lack_hidden_meters_or_further_days_is_not_complete() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "1 1 1", "1 1 1");
    town.evidence.whole_districts = Some(BTreeSet::from(["b".to_owned()]));
    let school = town.row("a/school");
    assert_eq!((school.complete, school.flags), (false, vec![RowFlag::Restricted]));
    town.evidence.whole_districts = Some(BTreeSet::from(["a".to_owned()]));
    assert!(town.row("a/school").complete && town.table().has_hidden_districts);
    town.evidence.years.is_unfinished = true;
    let school = town.row("a/school");
    assert_eq!((school.complete, school.flags), (false, vec![RowFlag::Unfinished]));
}

#[test]
fn a_missing_year_and_missing_summaries_are_explained() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "1 1 1", "- - -");
    town.evidence.without_summaries.insert("a/main".to_owned());
    let school = town.row("a/school");
    assert_eq!((school.used_before, school.change_percent), (None, None));
    assert_eq!(school.flags, [RowFlag::NoYearBefore, RowFlag::NoSummaries]);
    let notes = town.table().notes();
    assert_eq!(notes.iter().filter(|note| note.contains("`kvarter twin declare not-personal METER`")).count(), 2);
}

#[test]
fn degree_days_correct_the_year_before_unless_the_weather_is_missing_or_mild() {
    let mut town = SmallTown::new();
    town.meter("a/main", "a/school", "150 150 150", "100 100 100");
    let mut corrected = |current: [Option<f64>; 3]| {
        town.evidence.degree_days = Some(DegreeDays::of(17.0, &current, &[Some(7.0); 3]));
        let school = town.row("a/school");
        assert_eq!(school.change_percent, Some(50.0));
        (school.corrected_before, school.corrected_change_percent, school.flags)
    };
    assert_eq!(corrected([Some(-3.0); 3]), (Some(6.0), Some(-25.0), Vec::new()));
    assert_eq!(corrected([Some(2.0), None, Some(2.0)]), (None, Some(0.0), vec![RowFlag::NoWeather]));
    assert_eq!(corrected([None; 3]), (None, None, vec![RowFlag::NoWeather]));
    assert_eq!(corrected([Some(16.0); 3]), (None, None, vec![RowFlag::Mild]));
}

#[test]
fn rows_without_a_value_come_last_in_both_directions() {
    let mut town = SmallTown::new();
    town.inventory.buildings.push(Asset { name: "a/barn".to_owned(), ..Asset::default() });
    town.meter("a/1", "a/school", "10 10 10", "1 1 1");
    town.meter("a/2", "a/gym", "5 5 5", "1 1 1");
    town.meter("a/3", "a/barn", "99 99 99", "1 1 1");
    assert_eq!(town.row("a/barn").flags, [RowFlag::NoDivisor]);
    let mut table = town.table();
    table.sort(SortColumn::Value, None);
    assert_eq!(names(&table), ["a/gym", "a/school", "a/barn"]);
    table.sort(SortColumn::Value, Some(SortOrder::Ascending));
    assert_eq!(names(&table), ["a/school", "a/gym", "a/barn"]);
    table.sort(SortColumn::Use, None);
    assert_eq!(names(&table), ["a/barn", "a/school", "a/gym"]);
}

#[test]
fn an_unknown_id_is_counted_and_an_unknown_name_is_refused() {
    let mut town = SmallTown::new();
    let typed = |texts: [&str; 2]| Vec::from(texts.map(|text| NameOrId::from_typed(text).unwrap()));
    town.question.devices = typed(["a/gym", "dev_3f9a0c41d2b87e65"]);
    let table = town.table();
    assert_eq!((names(&table), table.absent_devices), (vec!["a/gym"], 1));
    town.question.devices = typed(["a/gym", "a/shool"]);
    let error = town.inventory.layout(&town.question, town.subject).err().unwrap();
    assert_eq!(error.to_string(), "`a/shool` is not a registered building");
}

#[test]
fn a_csv_file_has_the_figures_and_keeps_a_title_as_text() {
    let mut town = SmallTown::new();
    town.inventory.buildings[1].title = "=1+1".to_owned();
    town.meter("a/main", "a/school", "50 50 -", "40 40 40");
    let mut file = Vec::new();
    town.table().write_csv(&mut file, Dialect { decimal_comma: true }).unwrap();
    let file = String::from_utf8(file).unwrap();
    assert!(file.contains(";divisor (m²);value (kWh/m²);"), "{file}");
    let expected = "a/school;'=1+1;2026-01-01;2026-01-03;100;120;100;1;1,2;25;;;3;2;false;true;missing;;;";
    assert_eq!(file.lines().last(), Some(expected));
}

#[test]
fn a_meter_counts_where_it_was_on_each_day_also_after_its_retirement() {
    let mut town = SmallTown::new();
    let second_day = town.evidence.years.current.first.tomorrow().unwrap();
    let in_school_until = |end_day| {
        vec![EarlierTarget { reference: "building".to_owned(), target: Some("a/school".to_owned()), end_day }]
    };
    town.meter("a/moved", "a/gym", "1 2 4", "8 8 8").earlier_targets = in_school_until(second_day);
    town.meter("a/old", "a/school", "10 20 -", "80 80 80");
    let end_day = second_day.tomorrow().unwrap();
    let old = town.inventory.meters.pop().unwrap();
    let (earlier_targets, end_day) = (in_school_until(end_day), Some(end_day));
    town.inventory.retired.push(Asset { is_retired: true, building: None, earlier_targets, end_day, ..old });
    let [school, gym] = ["a/school", "a/gym"].map(|name| town.row(name));
    assert_eq!(
        [school.used, school.used_before, gym.used, gym.used_before],
        [Some(31.0), Some(264.0), Some(6.0), None]
    );
    assert_eq!((school.days_compared, town.table().unassigned_meters), (2, 0));
}
