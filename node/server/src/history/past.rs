//! Lists the names under which the history of a device is stored. Pure.

use std::collections::BTreeMap;

use kvarter_actors::message::{CorrectedTotals, DeviceLife};
use kvarter_actors::{Bearers, Catalog};
use kvarter_conventions::DeviceId;
use kvarter_conventions::time::HOUR_US;
use kvarter_history::Row;

use super::lookup::Subject;
use super::{HistoryQuery, WantedSeries};
use crate::migration::history_rows::Owner;

/// How long after a move a device's former name may still have readings, since the device's clock may be ahead.
pub(crate) const CLOCK_MARGIN_US: i64 = HOUR_US;

/// Where the history of a twin is stored, or that of several devices that have had one name.
#[derive(Clone)]
pub(crate) struct Past {
    /// One series for each device and name, with the last name at the end. It is never empty.
    pub(crate) names: Vec<WantedSeries>,
    /// A query that needs no row before this time reads only the last name.
    joined_until_us: i64,
    /// The stored totals that corrections of exchanges have shown to be wrong, each with its device.
    corrections: Vec<(Option<DeviceId>, CorrectedTotals)>,
}

impl Past {
    /// `bearers` must have those names in `life` that other devices have had too.
    pub(crate) fn of(life: &DeviceLife, bearers: &BTreeMap<String, Bearers>) -> Self {
        let mut names: Vec<WantedSeries> = Vec::new();
        for period in &life.names {
            names.retain(|earlier| earlier.device != period.name);
            names.push(WantedSeries {
                device: period.name.clone(),
                registered_us: life.got_name_us(&period.name).unwrap_or(period.since_us),
                kind: life.kind.clone(),
                owner: Owner::of(life, &period.name, bearers.get(&period.name)),
                ..WantedSeries::default()
            });
        }
        let joined_until_us = match &life.names[..] {
            // One pass over the files reads each name once, and the name of a retired device may have another bearer.
            _ if life.is_retired => i64::MAX,
            [_, .., last] => last.since_us.saturating_add(CLOCK_MARGIN_US),
            _ => i64::MIN,
        };
        // Totals are corrected while the rows are joined.
        let corrections = life.sensor.iter().flat_map(|sensor| &sensor.corrections);
        let corrected_until_us = corrections.clone().map(|wrong| wrong.until_us.saturating_add(1));
        let joined_until_us = corrected_until_us.fold(joined_until_us, i64::max);
        let corrections = corrections.map(|wrong| (life.device_id(), wrong.clone())).collect();
        Self { names, joined_until_us, corrections }
    }

    /// Includes the retired twins that had `name` before, and of which only history knows. This needs the right to read
    /// the whole city, since their labels are unknown.
    pub(crate) fn add_predecessors(&mut self, name: &str) {
        for series in self.names.iter_mut().filter(|series| series.device == name) {
            series.has_predecessors = series.owner.is_none_or(Owner::is_first);
        }
    }

    /// Appends the past of a `later` bearer of a name.
    pub(crate) fn followed_by(mut self, later: Self) -> Self {
        self.names.extend(later.names);
        self.corrections.extend(later.corrections);
        Self { joined_until_us: i64::MAX, ..self }
    }

    /// Narrows this to one attribute, as queries need it.
    pub(crate) fn of_attribute(&self, attribute: &str) -> Self {
        let series = |name: &WantedSeries| WantedSeries { attribute: attribute.to_owned(), ..name.clone() };
        let corrections = self.corrections.iter().filter(|(_, wrong)| wrong.attribute == attribute).cloned().collect();
        Self { names: self.names.iter().map(series).collect(), corrections, ..*self }
    }

    /// Gives the `rows` of one attribute the totals that they would have had if each exchange had been entered correctly.
    pub(super) fn correct_totals(&self, rows: &mut [Row]) {
        for (id, wrong) in &self.corrections {
            for row in rows.iter_mut().filter(|row| row.device_id.is_none() || row.device_id == *id) {
                row.correct_total(&(wrong.since_us..wrong.until_us), wrong.difference);
            }
        }
    }

    pub(crate) fn last(&self) -> &WantedSeries {
        self.names.last().expect("a twin has a name")
    }

    /// Whether all rows from `from_us` on are under the last name.
    pub(crate) fn has_only_last_name(&self, from_us: i64) -> bool {
        self.joined_until_us <= from_us
    }

    /// Whether `query` needs more than the rows under the last name.
    pub(crate) fn needs_join(&self, query: &HistoryQuery, catalog: &Catalog) -> bool {
        self.joined_until_us > i64::MIN
            && !self.has_only_last_name(Subject::of(self.last(), catalog).earliest_us(query))
    }
}
