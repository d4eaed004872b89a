//! Tests results against a simple model, and the rules for times, members and quality.

mod follower;
mod model;
mod town;

use kvarter_conventions::time::{HOUR_US, MINUTE_US};

use self::town::{BEGIN_US, Town, hour};
use crate::ResultQuality::{Estimated, Good, Uncertain};

const SCHOOL_USE: &str = "sum(use(energy) of heat_meter where building = this)";

#[test]
fn a_result_has_the_time_of_each_reading_and_takes_the_last_value_of_other_inputs_until_it_is_stale() {
    let mut town = Town::new("heat_meter", "forwardTemperature - returnTemperature");
    town.register("a/m", "heat_meter");
    town.report("a/m", "returnTemperature", &[(hour(1), 40.0)]);
    town.report("a/m", "forwardTemperature", &[0, 1, 2, 4, 5].map(|it| (hour(it), 70.0 + it as f64)));
    assert_eq!(town.results("a/m"), [(hour(1), 31.0, Good), (hour(2), 32.0, Good), (hour(4), 34.0, Good)]);
}

#[test]
fn a_sum_leaves_out_a_silent_meter_and_is_good_while_its_share_is_present() {
    for (share, quality) in [("", Uncertain), (", at least 60%", Good), (", at least 70%", Uncertain)] {
        let mut town = Town::new("building", &SCHOOL_USE.replace("this", &format!("this{share}")));
        town.register("a/school", "building");
        for (meter, amounts) in [("a/1", &[1.0, 2.0][..]), ("a/2", &[10.0, 20.0]), ("a/3", &[100.0])] {
            town.meter(meter, "school", amounts);
        }
        assert_eq!(town.results("a/school"), [(hour(1), 111.0, Good), (hour(2), 22.0, quality)]);
        assert_eq!(town.past("a/school")[2].missing, 1);
    }
}

#[test]
fn an_hour_waits_for_a_meter_that_is_not_overdue_and_counts_an_estimate() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/1", "school", &[1.0, 2.0]);
    town.meter("a/2", "school", &[10.0]);
    town.history.get_mut(&("a/2".to_owned(), "energy".to_owned())).unwrap()[0].quality = Estimated;
    town.now_us = hour(3);
    assert_eq!(town.results("a/school"), [(hour(1), 11.0, Estimated)]);
}

#[test]
fn a_sub_meter_counts_once_and_a_meter_counts_where_it_belonged() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.register("a/library", "building");
    town.meter("a/main", "school", &[100.0; 3]);
    town.meter("a/gym", "school", &[10.0; 3]);
    town.meter("a/wing", "library", &[1.0; 3]);
    for meter in ["a/gym", "a/wing"] {
        town.twin(meter).labels.insert("upstream".to_owned(), "main".to_owned());
    }
    let references = [("building".to_owned(), "a/school".to_owned())].into();
    let moved =
        kvarter_actors::message::EarlierLabels { time_us: hour(1) + MINUTE_US, references, ..Default::default() };
    town.twin("a/wing").label_history.push(moved);
    let values = |name| town.results(name).into_iter().map(|(_, value, _)| value).collect::<Vec<_>>();
    assert_eq!(values("a/school"), [100.0, 99.0, 99.0]);
    assert_eq!(values("a/library"), [1.0, 1.0]);
}

#[test]
fn a_sub_meter_is_subtracted_although_its_own_building_is_not_asked_for() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/main", "school", &[100.0]);
    town.meter("a/wing", "library", &[1.0]);
    town.twin("a/wing").labels.insert("upstream".to_owned(), "main".to_owned());
    assert_eq!(town.results("a/school"), [(hour(1), 99.0, Good)]);
}

#[test]
fn a_building_with_the_name_of_a_retired_one_gets_its_meters_but_not_its_past() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/1", "school", &[1.0, 2.0, 3.0]);
    town.retire("a/school", hour(1));
    town.register("a/school", "building");
    town.twin("a/school").registered_us = hour(2);
    assert_eq!(town.results("a/school"), [(hour(3), 3.0, Good)]);
}

#[test]
fn the_first_value_of_a_label_counts_for_the_whole_past_and_a_later_one_from_its_time() {
    let mut town = Town::new("building", "sum(use(energy) of heat_meter where zone = north)");
    town.register("a/school", "building");
    for (meter, amount, earlier, present) in
        [("a/1", 1.0, None, "north"), ("a/2", 10.0, Some("south"), "north"), ("a/3", 100.0, Some("north"), "south")]
    {
        town.meter(meter, "school", &[amount; 2]);
        let labels = earlier.map(|zone| ("zone".to_owned(), zone.to_owned())).into_iter().collect();
        let twin = town.twin(meter);
        twin.labels.insert("zone".to_owned(), present.to_owned());
        twin.label_history.push(kvarter_actors::message::EarlierLabels::of(&labels, 0, hour(1)));
    }
    assert_eq!(town.results("a/school"), [(hour(1), 101.0, Good), (hour(2), 11.0, Good)]);
}

#[test]
fn a_meter_is_not_missed_before_it_existed_or_after_it_was_retired() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/lasting", "school", &[1.0; 3]);
    town.meter("a/old", "school", &[10.0]);
    town.retire("a/old", hour(1));
    town.meter("a/new", "school", &[]);
    town.twin("a/new").registered_us = hour(2);
    town.report("a/new", "energy", &[(hour(3), 100.0)]);
    assert_eq!(town.results("a/school"), [(hour(1), 11.0, Good), (hour(2), 1.0, Good), (hour(3), 101.0, Good)]);
}

#[test]
fn an_erasure_makes_a_meter_missing_only_from_its_begin() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("a/school", "building");
    town.meter("a/lasting", "school", &[1.0; 3]);
    town.meter("a/new", "school", &[]);
    town.twin("a/new").registered_us = hour(5);
    town.report("a/new", "energy", &[(hour(2), 10.0), (hour(3), 10.0)]);
    town.erase("a/new", hour(1)..hour(2) + 1);
    assert_eq!(town.results("a/school"), [(hour(1), 1.0, Good), (hour(2), 1.0, Uncertain), (hour(3), 11.0, Good)]);
}

#[test]
fn the_last_value_before_an_erasure_does_not_stand_in_for_the_erased_ones() {
    let mut town = Town::new("heat_meter", "forwardTemperature - returnTemperature");
    town.register("a/1", "heat_meter");
    let minutes = [0, 1, 2].map(|minute| hour(1) + minute * MINUTE_US);
    town.report("a/1", "forwardTemperature", &minutes.map(|time_us| (time_us, 70.0)));
    town.report("a/1", "returnTemperature", &[(minutes[0], 40.0)]);
    town.erase("a/1", minutes[1]..minutes[2]);
    assert_eq!(town.results("a/1"), [(minutes[0], 30.0, Good)]);
}

#[test]
fn a_released_total_of_fewer_than_five_households_has_no_value() {
    let mut town = Town::with(|document| document.is_released = true, "building", SCHOOL_USE);
    town.register("a/school", "building");
    (0..5).for_each(|flat| town.meter(&format!("a/{flat}"), "school", &[1.0; 2][..if flat == 0 { 1 } else { 2 }]));
    assert_eq!(town.results("a/school"), [(hour(1), 5.0, Good)]);
}

#[test]
fn a_window_of_use_needs_all_its_hours() {
    let mut town = Town::new("heat_meter", "use(energy, 2h)");
    town.register("a/m", "heat_meter");
    town.report("a/m", "energy", &[(hour(1), 1.0), (hour(2), 2.0), (hour(4), 0.0), (hour(5), 0.0)]);
    assert_eq!(town.results("a/m"), [(hour(2), 3.0, Good), (hour(5), 0.0, Good)]);
}

#[test]
fn a_mean_is_weighted_by_time_and_a_change_compares_with_the_value_that_held() {
    let minute = |minutes| BEGIN_US + minutes * MINUTE_US;
    for (text, expected) in [("mean(flow, 10m)", [16.0, 28.0]), ("change(flow, 10m)", [30.0, 40.0])] {
        let mut town = Town::new("pump", text);
        town.register("a/p", "pump");
        town.report("a/p", "flow", &[(minute(0), 10.0), (minute(4), 20.0), (minute(10), 40.0), (minute(14), 60.0)]);
        assert_eq!(town.results("a/p"), [(minute(10), expected[0], Good), (minute(14), expected[1], Good)], "{text}");
    }
}

#[test]
fn a_condition_lasts_by_the_times_of_readings_and_is_unknown_after_a_gap() {
    let minute = |minutes| BEGIN_US + minutes * MINUTE_US;
    let mut town = Town::new("pump", "flow < 1 for 5m");
    town.register("a/p", "pump");
    let flows = [(0, 9.0), (1, 0.0), (3, 9.0), (4, 0.0), (12, 0.0), (60, 0.0), (62, 9.0)];
    town.report("a/p", "flow", &flows.map(|(minutes, flow)| (minute(minutes), flow)));
    let results: Vec<_> =
        town.results("a/p").into_iter().map(|(time_us, truth, _)| ((time_us - BEGIN_US) / MINUTE_US, truth)).collect();
    assert_eq!(results, [(0, 0.0), (1, 0.0), (3, 0.0), (4, 0.0), (9, 1.0), (12, 1.0), (62, 0.0)]);
}

#[test]
fn hours_follow_the_zone() {
    let hours = crate::Hours::ending_in(&(hour(1)..hour(3)), 0);
    assert_eq!(hours.ends_us().collect::<Vec<_>>(), [hour(1), hour(2)]);
    let hours = crate::Hours::ending_in(&(hour(1)..hour(3)), -11 * HOUR_US / 2);
    assert_eq!(hours.ends_us().collect::<Vec<_>>(), [hour(1) + HOUR_US / 2, hour(2) + HOUR_US / 2]);
}

#[test]
fn a_meter_that_a_merge_moves_before_its_building_is_a_member_again_afterwards() {
    let mut town = Town::new("building", SCHOOL_USE);
    town.register("b/school", "building");
    town.meter("b/1", "school", &[1.0, 2.0]);
    for (name, moved_us) in [("1", hour(1) + 1), ("school", hour(1) + 30)] {
        let former = kvarter_actors::message::FormerName {
            name: format!("a/{name}"),
            since_us: BEGIN_US,
            until_us: moved_us,
            merged: true,
            ..Default::default()
        };
        town.twin(&format!("b/{name}")).former_names.push(former);
    }
    assert_eq!(town.results("b/school"), [(hour(1), 1.0, Good), (hour(2), 2.0, Good)]);
}
