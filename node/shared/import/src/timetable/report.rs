//! What an import has done, or a dry run would do: as text and as JSON.

use std::collections::BTreeMap;

use kvarter_kit::counted;
use serde_json::{Value as Json, json};

use super::calendar::days_after;
use super::plan::{District, TimetablePlan};
use super::remarks::examples;
use super::twins::Twins;

pub(super) struct Report<'a> {
    pub(super) twins: &'a Twins,
    pub(super) district: &'a District,
    pub(super) plan: &'a TimetablePlan,
}

impl Report<'_> {
    pub(super) fn text(&self, is_dry_run: bool) -> String {
        let Self { twins, district, plan } = self;
        let (imported, expired) =
            if is_dry_run { ("would be imported", "would expire") } else { ("imported", "expired") };
        let summary = format!(
            "{} and {} in {} {imported}; {} {expired}",
            counted(twins.stops.len(), "stop"),
            counted(twins.trips, "trip"),
            counted(twins.timetables.len(), "timetable"),
            counted(plan.expired.len(), "old one"),
        );
        let changes = if plan.changes_nothing() {
            "no changes: the district has this feed already".to_owned()
        } else {
            format!(
                "stops: {} new, {} updated; timetables: {} new, {} updated, {} shortened, {} retired",
                plan.new_stops.len(),
                plan.changed_stops.len(),
                plan.new_timetables.len(),
                plan.updated.len(),
                plan.shortened.len(),
                plan.retired.len(),
            )
        };
        let period = format!("the feed is for {} to {}", twins.period.first, twins.period.last);
        let capacity = format!(
            "the district has room: {} and {} with this feed, of at most {} each",
            counted(plan.devices, "device"),
            counted(plan.records, "record"),
            district.twins_max,
        );
        [summary, period, changes, capacity].into_iter().chain(self.notes()).collect::<Vec<_>>().join("\n")
    }

    /// What the feed has, without what changes in the district.
    pub(super) fn contents(&self) -> String {
        let Twins { stops, trips, period, .. } = self.twins;
        let summary = format!(
            "{} and {}, for {} to {}",
            counted(stops.len(), "stop"),
            counted(*trips, "trip"),
            period.first,
            period.last
        );
        std::iter::once(summary).chain(self.notes()).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn json(&self) -> Json {
        let Self { twins, district, plan } = self;
        let left_out = twins.remarks.left_out.iter().map(|(omission, trips)| (omission, trips.len()));
        json!({
            "stops": twins.stops.len(),
            "trips": twins.trips,
            "timetables": twins.timetables.len(),
            "first_day": twins.period.first.to_string(),
            "last_day": twins.period.last.to_string(),
            "new_stops": plan.new_stops.len(),
            "updated_stops": plan.changed_stops.len(),
            "new": plan.new_timetables.len(),
            "updated": plan.updated.len(),
            "shortened": plan.shortened.len(),
            "expired": plan.expired.len(),
            "retired": plan.retired.len(),
            "kept": plan.earlier + plan.later,
            "left_out": left_out.collect::<BTreeMap<_, _>>(),
            "district": { "devices": plan.devices, "records": plan.records, "max": district.twins_max },
            "notes": self.notes(),
        })
    }

    fn notes(&self) -> Vec<String> {
        let Self { twins, district, plan } = self;
        let mut notes = Vec::new();
        if twins.period.last < twins.today {
            notes.push("the feed has expired: none of its trips runs any more".to_owned());
        }
        if let Some(end) = plan.earlier_end {
            notes.push(format!("in force until {end}: {}", counted(plan.earlier, "old timetable")));
        }
        let gap_first = plan.earlier_end.map_or(twins.today, |end| days_after(end, 1));
        if gap_first < twins.period.first {
            notes.push(format!("the district has no trips from {gap_first} to {}", days_after(twins.period.first, -1)));
        }
        let new_end = twins.period.last;
        if let Some(old_end) = plan.replaced_end.filter(|end| *end > new_end) {
            let next_day = days_after(new_end, 1);
            notes.push(format!(
                "warning: the feed ends on {new_end}, but replaces a timetable that was valid until {old_end}; the \
                 old trips do not resume, so also import a feed that begins on {next_day}"
            ));
        }
        if plan.later > 0 {
            notes.push(format!("kept for the days after this feed: {}", counted(plan.later, "timetable")));
        }
        if !plan.ended_lines.is_empty() {
            let count = counted(plan.ended_lines.len(), "line");
            let lines = examples(&plan.ended_lines);
            notes.push(format!("ending, since the feed has no trips for them: {count} ({lines})"));
        }
        if plan.unserved_stops > 0 {
            let stops = counted(plan.unserved_stops, "stop");
            notes.push(format!("not served by the feed, and still registered: {stops}"));
        }
        let edited = district.timetables.values().filter(|stored| stored.is_edited).count();
        if edited > 0 {
            let edited = counted(edited, "timetable");
            notes.push(format!(
                "people have set values in {edited}; these stay there, and do not apply to new timetables"
            ));
        }
        notes.extend(twins.remarks.sentences());
        notes
    }
}
