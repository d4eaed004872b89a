//! Stores a counter's offsets in the twin's attribute `meterOffsets`, and restores the counter from them.

use kvarter_records::rows;
use kvarter_records::rows::ev_charger::MeterOffsets;
use serde_json::{Value as Json, json};

use super::{Count, Counter, Origin, Series, Swap};
use crate::values;

/// The names of the rows in the twin's attribute `meterOffsets`, a table from which the energy counter is restored
/// after a restart.
const START: &str = "start";
const ENDS: &str = "ends";
/// The time of the exchange follows this prefix. The row has the offset of the old meter.
const EXCHANGE: &str = "exchange ";
const ORIGINS: [(Origin, &str); 3] =
    [(Origin::Register, "register"), (Origin::Zero, "session"), (Origin::Assumed, "assumed")];

impl Counter {
    /// Restores the counter from the twin's `energyActiveImportRegister` and `meterOffsets`.
    pub(in crate::ocpp) fn restored(newest: Option<Count>, offsets: &str, is_running: bool) -> Self {
        let mut counter = Self { newest, followed: newest, is_running, ..Self::default() };
        let rows: Vec<MeterOffsets> = rows::of_list(&offsets.into(), None);
        for row in &rows {
            let offset_wh = row.offset * 1e3;
            match row.readings.as_str() {
                START => counter.start_wh = Some(offset_wh),
                ENDS => counter.ends_offset_wh = Some(offset_wh),
                name if name.starts_with(EXCHANGE) => {
                    let exchanged = name[EXCHANGE.len()..].parse().ok();
                    counter.swap = exchanged.map(|exchanged| Swap { exchanged, old_offset_wh: offset_wh });
                }
                name => {
                    let known = ORIGINS.into_iter().find(|(_, known)| *known == name);
                    counter.series.extend(known.map(|(origin, _)| Series { origin, offset_wh }));
                }
            }
        }
        if newest.is_some() && rows.is_empty() {
            counter.series.push(Series { origin: Origin::Register, offset_wh: 0.0 });
        }
        counter
    }

    /// Returns the value for the attribute `meterOffsets`, which stores how to convert meter readings to the energy
    /// counter. Returns `None` if there is nothing to store: no transaction has started, and all offsets are zero.
    /// After an exchange, even zero offsets are stored, because they tell the shard not to add its own.
    pub(in crate::ocpp) fn offsets(&self) -> Option<Json> {
        let is_needed = |series: &Series| series.offset_wh != 0.0 || self.exchanged.is_some();
        if self.start_wh.is_none() && !self.series.iter().any(is_needed) {
            return None;
        }
        let exchange = self.swap.map(|swap| (format!("{EXCHANGE}{}", swap.exchanged), swap.old_offset_wh));
        let mut rows = vec![(START, self.start_wh), (ENDS, self.ends_offset_wh)];
        rows.extend(exchange.as_ref().map(|(name, wh)| (name.as_str(), Some(*wh))));
        for series in &self.series {
            let named = ORIGINS.into_iter().find(|(origin, _)| *origin == series.origin);
            rows.extend(named.map(|(_, name)| (name, Some(series.offset_wh))));
        }
        let rows = rows.into_iter().filter_map(|(name, wh)| Some([json!(name), values::rounded(wh? / 1e3)?]));
        Some(rows.flatten().collect())
    }
}
