//! What one feed after another does to a district.

use kvarter_api::v1::Device;
use kvarter_records::kinds::timetable::STATUS;

use super::*;
use crate::timetable::calendar::days_after;
use crate::timetable::plan::{District, Refusal, Stored};

/// A feed with one trip on every day from `first` to `last`. It takes `minutes`.
fn season(first: Date, last: Date, minutes: i32, today: Date) -> Twins {
    let calendar = format!("{WEEK}\nw,1,1,1,1,1,1,1,{},{}\n", first.strftime("%Y%m%d"), last.strftime("%Y%m%d"));
    let times = format!("{TIMES}\nt1,7:00:00,,a,1\nt1,7:{minutes}:00,,b,2\n");
    read(directory(&[("calendar.txt", &calendar), ("stop_times.txt", &times)]).path(), &Selection::default(), today)
        .unwrap()
}

fn winter(minutes: i32) -> Twins {
    season(date(2026, 12, 1), date(2027, 3, 31), minutes, TODAY)
}

fn empty(twins_max: usize) -> District {
    District { twins_max, ..District::default() }
}

/// Changes the district as the plan says, checks that a second import would change nothing, and returns the report.
fn import(twins: &Twins, district: &mut District) -> String {
    let plan = TimetablePlan::new(twins, district).unwrap();
    let report = Report { twins, district, plan: &plan }.text(false);
    district.devices.extend(plan.new_stops.into_iter().chain(plan.changed_stops).map(|it| (it.name.clone(), it)));
    for (name, content) in plan.new_timetables.into_iter().chain(plan.updated).chain(plan.shortened) {
        district.timetables.entry(name).or_default().content = content;
    }
    for name in &plan.expired {
        district.timetables.get_mut(name).unwrap().content.0.insert("status".to_owned(), "expired".to_owned());
    }
    district.timetables.retain(|name, _| !plan.retired.contains(name));
    assert_eq!((district.devices.len(), district.records()), (plan.devices, plan.records));
    assert!(TimetablePlan::new(twins, district).unwrap().changes_nothing());
    report
}

/// The first and last day of each valid timetable.
fn in_force(district: &District) -> Vec<String> {
    let valid = district.timetables.values().filter(|stored| stored.content.text(STATUS) == "valid");
    let periods = valid.filter_map(|stored| stored.content.period());
    let mut periods: Vec<_> = periods.map(|period| format!("{} {}", period.first, period.last)).collect();
    periods.sort();
    periods
}

#[test]
fn a_feed_that_has_begun_replaces_the_old_one() {
    let mut district = empty(100);
    import(&winter(10), &mut district);
    let report = import(&winter(12), &mut district);
    assert!(report.starts_with("2 stops and 1 trip in 1 timetable imported; 1 old one expired\n"), "{report}");
    assert_eq!(in_force(&district), ["2026-12-01 2027-03-31"]);
}

#[test]
fn the_running_timetable_stays_until_the_next_season_begins() {
    let mut district = empty(100);
    import(&winter(10), &mut district);
    let report = import(&season(date(2027, 3, 1), date(2027, 9, 30), 10, TODAY), &mut district);
    assert!(report.contains("0 old ones expired") && report.contains("in force until 2027-02-28"), "{report}");
    assert_eq!(in_force(&district), ["2026-12-01 2027-02-28", "2027-03-01 2027-09-30"]);

    // A correction of the running season leaves the next one alone.
    import(&season(date(2026, 12, 1), date(2027, 2, 28), 12, TODAY), &mut district);
    assert_eq!(in_force(&district), ["2026-12-01 2027-02-28", "2027-03-01 2027-09-30"]);
    let report = import(&season(date(2027, 4, 1), date(2027, 9, 30), 10, TODAY), &mut district);
    assert!(report.contains("in force until 2027-03-31"), "{report}");
}

#[test]
fn a_gap_before_the_next_season_is_named() {
    let mut district = empty(100);
    import(&winter(10), &mut district);
    let report = import(&season(date(2027, 5, 1), date(2027, 9, 30), 10, TODAY), &mut district);
    assert!(report.contains("the district has no trips from 2027-04-01 to 2027-04-30"), "{report}");
}

#[test]
fn a_feed_that_ends_before_the_timetable_it_replaces_causes_a_warning() {
    let mut district = empty(100);
    import(&season(date(2027, 1, 1), date(2027, 12, 31), 10, TODAY), &mut district);
    let july = season(date(2027, 7, 1), date(2027, 7, 31), 12, TODAY);
    let warning = "warning: the feed ends on 2027-07-31, but replaces a timetable that was valid until 2027-12-31; \
                   the old trips do not resume, so also import a feed that begins on 2027-08-01";
    let plan = TimetablePlan::new(&july, &district).unwrap();
    let dry_run = Report { twins: &july, district: &district, plan: &plan }.text(true);
    assert!(dry_run.contains(warning), "{dry_run}");
    let report = import(&july, &mut district);
    assert!(report.contains(warning), "{report}");

    // A correction for July ends on the same day as the feed that it replaces, and leaves the later feed alone.
    import(&season(date(2027, 8, 1), date(2027, 12, 31), 10, TODAY), &mut district);
    let report = import(&season(date(2027, 7, 1), date(2027, 7, 31), 14, TODAY), &mut district);
    assert!(!report.contains("warning"), "{report}");
    assert_eq!(in_force(&district), ["2027-01-01 2027-06-30", "2027-07-01 2027-07-31", "2027-08-01 2027-12-31"]);
}

#[test]
fn a_trip_over_midnight_outlasts_the_feed_that_begins_today() {
    let mut district = empty(100);
    import(&with(&[]).unwrap(), &mut district);
    import(&season(TODAY, date(2027, 3, 31), 10, TODAY), &mut district);
    assert_eq!(in_force(&district), ["2026-12-21 2026-12-22", "2026-12-23 2027-03-31"]);
}

#[test]
fn a_feed_that_is_over_replaces_no_running_timetable() {
    let past = season(date(2025, 1, 1), date(2025, 12, 31), 10, TODAY);
    let mut district = empty(100);
    assert!(import(&past, &mut district).contains("the feed has expired"));
    import(&winter(10), &mut district);
    assert!(matches!(TimetablePlan::new(&past, &district), Err(Refusal::FeedIsOver(_))));
}

#[test]
fn daily_imports_do_not_fill_the_district() {
    // With the same times, one record is updated. With new ones, one expired record stays.
    for (minutes_per_day, records) in [(0, 1), (1, 2)] {
        let mut district = empty(100);
        for day in 0..40 {
            let today = days_after(TODAY, day);
            import(&season(today, days_after(today, 60), 10 + day * minutes_per_day, today), &mut district);
        }
        assert_eq!((district.records(), in_force(&district).len()), (records, 1));
    }
}

#[test]
fn replaced_and_empty_records_free_capacity_and_a_full_district_is_refused() {
    let mut district = empty(2);
    district.other_records.insert("districts/transit/devices/order".to_owned());
    district.timetables.insert("districts/transit/devices/empty".to_owned(), Stored::default());
    import(&winter(10), &mut district);
    import(&winter(12), &mut district);
    let next = season(date(2027, 4, 1), date(2027, 9, 30), 10, TODAY);
    assert!(matches!(
        TimetablePlan::new(&next, &district),
        Err(Refusal::OverCapacity { what: "records", needed: 3, most: 2 })
    ));
    assert!(matches!(
        TimetablePlan::new(&next, &empty(1)),
        Err(Refusal::OverCapacity { what: "devices", needed: 2, most: 1 })
    ));
}

#[test]
fn manual_labels_and_edited_timetables_survive_an_import() {
    let mut district = empty(100);
    import(&winter(10), &mut district);
    district.devices.values_mut().for_each(|stop| stop.labels = [("upstream".to_owned(), "mast".to_owned())].into());
    district.timetables.values_mut().for_each(|stored| stored.is_edited = true);
    import(&winter(12), &mut district);
    import(&winter(14), &mut district);
    assert!(district.devices.values().all(|stop| stop.labels.len() == 3));
    assert!(district.timetables.values().any(|stored| stored.is_edited));
}

#[test]
fn a_stop_does_not_take_the_name_of_another_device() {
    let mut district = empty(100);
    let lamp = Device { kind: "luminaire".to_owned(), ..Device::default() };
    district.devices.insert("districts/transit/devices/b".to_owned(), lamp);
    let refused = TimetablePlan::new(&winter(10), &district).unwrap_err().to_string();
    assert!(refused.starts_with("stop `b` would be transit/b, which is a luminaire"), "{refused}");
}
