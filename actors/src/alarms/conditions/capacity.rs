//! Alarm conditions for districts that are close to their limit on records (twins that hold data, such as citizens'
//! reports), and for the citizen portal's own limits.
//!
//! Discarded records, such as rejected reports, do not count, because they are retired when new records need the
//! capacity.

use kvarter_control::Kind as _;
use kvarter_control::kinds::alarm::text;
use kvarter_control::kinds::{Idea, Report, ReportComment, ReportFollower};
use kvarter_conventions::citizens::{IDEAS_MAX, NEW_IDEAS_MAX, REPORT_RECORDS_MAX};
use kvarter_conventions::without_drills;

use crate::message::Condition;
use crate::records::charging_records::Usage;
use crate::records::discarded::{discarded, with_status};
use crate::{CITY, Catalog, Class, DeviceNumber, ShardState};

const NEARLY_FULL_PERCENT: usize = 90;

/// Returns an alarm condition for each limit that is nearly reached. `records_max` is how many records (twins that hold
/// data, such as citizens' reports) a district may have.
pub(super) fn conditions(state: &ShardState, catalog: &Catalog, records_max: u32) -> Vec<Condition> {
    let Some(header) = state.header() else { return Vec::new() };
    let mut conditions = Vec::new();
    for district in without_drills(header.districts_with_records()) {
        if is_nearly_full(header.count_of(Class::Record, district) as usize, records_max as usize) {
            conditions.extend(of_district(state, catalog, district, records_max));
        }
    }
    // Count the portal's reports and ideas only if there are enough records to come close to its lowest limit.
    if is_nearly_full(header.count_of(Class::Record, CITY) as usize, NEW_IDEAS_MAX) {
        conditions.extend(of_portal(state, catalog));
    }
    conditions
}

/// Charging sessions have a limit of their own. The condition is about the limit that the district is closer to.
fn of_district(state: &ShardState, catalog: &Catalog, district: &str, records_max: u32) -> Option<Condition> {
    let sessions = Usage::of_sessions(state, catalog, district, records_max);
    let mut others = Usage::of_other_records(state, catalog, district, records_max);
    others.count = others.count.saturating_sub(u32::try_from(discarded(state, catalog, district).len()).ok()?);
    let share = |usage: Usage| f64::from(usage.count) / f64::from(usage.limit);
    let Usage { count, limit } = if share(sessions) > share(others) { sessions } else { others };
    let text = text::records_nearly_full(count as usize, limit as usize);
    condition("records_nearly_full", district, count as usize, limit as usize, &text)
}

fn of_portal(state: &ShardState, catalog: &Catalog) -> impl Iterator<Item = Condition> {
    let discarded = discarded(state, catalog, CITY);
    let count = |kind: &str| {
        if catalog.shadows_built_in(kind) {
            return 0;
        }
        let all = state.of_kind_in(kind, CITY, DeviceNumber(0)).count();
        all - discarded.iter().filter(|record| record.kind() == kind).count()
    };
    let reports = count(Report::NAME) + count(ReportComment::NAME) + count(ReportFollower::NAME);
    let ideas = count(Idea::NAME);
    let new_ideas = with_status(state, catalog, CITY, Idea::NAME, &["new"]).len();
    let tables = [
        ("reports_nearly_full", reports, REPORT_RECORDS_MAX, text::reports_nearly_full(reports, REPORT_RECORDS_MAX)),
        ("ideas_nearly_full", ideas, IDEAS_MAX, text::ideas_nearly_full(ideas, IDEAS_MAX)),
        ("moderation_nearly_full", new_ideas, NEW_IDEAS_MAX, text::moderation_nearly_full(new_ideas, NEW_IDEAS_MAX)),
    ];
    tables.into_iter().filter_map(|(rule, count, limit, text)| condition(rule, CITY, count, limit, &text))
}

fn condition(rule: &str, district: &str, count: usize, limit: usize, text: &str) -> Option<Condition> {
    let severity = if count < limit { "medium" } else { "high" };
    is_nearly_full(count, limit).then(|| Condition::with_numbers(rule, severity, district, text))
}

fn is_nearly_full(count: usize, limit: usize) -> bool {
    count * 100 >= limit * NEARLY_FULL_PERCENT
}
