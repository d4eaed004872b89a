//! Limits the number of audit entries about successful calls in drill districts, by counting them. Those districts hold
//! the devices of fault drills. This module does no I/O.
//!
//! The calls are not left out entirely, since a twin in such a district may stand for a real device.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_conventions::{district_of, is_drill_district};

use super::{Entry, Outcome};

const PERIOD: Duration = Duration::from_secs(60);
/// Number of calls per caller and method that get their own entries in a period. Further ones are only counted.
pub(super) const LISTED_MAX: usize = 10;
/// The methods that a fault drill calls for single devices. It is safe to count these calls instead of auditing each
/// one, since none of them can change a device's route or properties.
const METHODS: [&str; 3] = ["IssueCommand", "PatchDesired", "RetireDevice"];

#[derive(Default)]
pub(super) struct DrillCalls {
    begin_us: i64,
    /// The counters for each caller and method, keyed by the audit entry that will report the count.
    tallies: BTreeMap<Entry, Tally>,
}

#[derive(Default)]
struct Tally {
    listed: usize,
    /// The number of calls that are not in the log yet, and the names of their districts.
    count: u64,
    districts: BTreeSet<String>,
}

impl DrillCalls {
    /// Returns `call`, which has no timestamp yet, if it should get its own entry in the audit log. Otherwise counts
    /// the call and returns `None`.
    pub(super) fn add(&mut self, call: Entry) -> Option<Entry> {
        let Some(district) = drill_district(&call) else { return Some(call) };
        let summary = "further calls in drill districts".to_owned();
        let tally = self.tallies.entry(Entry { objects: Vec::new(), summary, ..call.clone() }).or_default();
        if tally.listed < LISTED_MAX {
            tally.listed += 1;
            return Some(call);
        }
        tally.count += 1;
        tally.districts.insert(district);
        None
    }

    /// Entries for the calls that were only counted so far.
    pub(super) fn take_counts(&mut self) -> Vec<Entry> {
        let counted = self.tallies.iter_mut().filter(|(_, tally)| tally.count > 0);
        let entries = counted.map(|(entry, tally)| {
            let objects = std::mem::take(&mut tally.districts).into_iter().collect();
            Entry { objects, count: Some(std::mem::take(&mut tally.count)), ..entry.clone() }
        });
        entries.collect()
    }

    /// Starts a new period if the current one is over, and returns the entries with the old period's counts.
    pub(super) fn advance(&mut self, now_us: i64) -> Vec<Entry> {
        if Duration::from_micros(now_us.abs_diff(self.begin_us)) < PERIOD {
            return Vec::new();
        }
        let counts = self.take_counts();
        *self = Self { begin_us: now_us, ..Self::default() };
        counts
    }
}

/// Returns the full name of the call's district if this is a routine drill call, which may be counted instead of
/// listed.
fn drill_district(call: &Entry) -> Option<String> {
    let [twin] = call.objects.as_slice() else { return None };
    let district = district_of(twin)?;
    let is_routine = call.outcome == Outcome::Done && METHODS.contains(&call.method.as_str());
    (is_routine && is_drill_district(district)).then(|| format!("districts/{district}"))
}
