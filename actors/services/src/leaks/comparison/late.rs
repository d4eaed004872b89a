//! Evaluates a zone whose inflow arrives days late, as from a nightly file, hour by hour as it is delivered.
//!
//! Such a meter has a second [`Record`], which runs behind the service's time, so that no other zone waits for it. That
//! record knows neither pumps, tanks nor the map. It is used once it has learnt for eight days, and is dropped after six
//! days without a late reading. So a live meter that delivers a backlog once is still evaluated as a live one.

use kvarter_control::kinds::WaterGauge;
use kvarter_control::{Scope, Time, Twin};
use kvarter_conventions::time::HOUR_US;
use prost::Message;

use super::Record;
use crate::delay::{self, KEPT_H, WAIT_MAX_H};
use crate::leaks::burst::RecentFlows;
use crate::leaks::series::{self, Hour, Series};
use crate::leaks::suspicion::{self, Suspicion};
use crate::leaks::{Leaks, hour_of};

/// All hours are counted from 1970.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Late {
    /// The meter's second record. Its `hours` hold the inflows that are not evaluated yet.
    #[prost(message, required, tag = "1")]
    record: Record,
    /// The hour of the last late reading.
    #[prost(int64, tag = "2")]
    late_hour: i64,
    #[prost(int64, tag = "3")]
    delivered_hour: i64,
    #[prost(int64, tag = "4")]
    evaluated_hour: i64,
}

impl Record {
    /// Takes each reading of a meter. `decided_hour` is that of the service's last decision.
    pub(in crate::leaks) fn keep_if_late(&mut self, hour: i64, inflow_m3_h: f64, decided_hour: i64) {
        if delay::is_from_file(hour, decided_hour) {
            let late = self.late.get_or_insert_with(|| Box::new(Late::new(&self.series, hour)));
            late.late_hour = hour;
        }
        self.late.take_if(|late| hour > late.late_hour + WAIT_MAX_H);
        let Some(late) = &mut self.late else { return };
        late.record.hours.add_keeping(usize::try_from(KEPT_H).expect("it is positive"), hour, inflow_m3_h);
        late.delivered_hour = hour;
        // An earlier hour follows a correction of the clocks.
        late.evaluated_hour = late.evaluated_hour.min(hour);
    }

    /// The series with which a gauge is compared.
    pub(in crate::leaks) fn evaluated_series(&self) -> Option<&Series> {
        self.late.as_ref().map_or(self, |late| &late.record).series.first()
    }
}

impl Late {
    /// Starts from the weekly baseline that the meter has, for example from an import. A new meter has none yet, and
    /// starts with an empty one.
    fn new(series: &[Series], hour: i64) -> Self {
        let series = vec![series.first().map_or_else(Series::default, Series::without_last_day)];
        Self { record: Record { series, ..Record::default() }, evaluated_hour: hour - 1, ..Self::default() }
    }

    /// Follows the zone through the hours that were delivered since the last call. Returns the last evaluated local
    /// hour, unless the record is still learning.
    pub(super) fn catch_up(
        &mut self,
        meter: Twin<'_, WaterGauge>,
        suspicions: &mut Vec<Suspicion>,
        scope: &Scope<'_, Leaks>,
    ) -> Option<i64> {
        let local = |hour: i64| scope.local_hour(Time(hour * HOUR_US));
        let last = self.delivered_hour.min(hour_of(scope.now) - 1);
        for ended in (self.evaluated_hour + 1).max(last - KEPT_H)..=last {
            let learns = self.record.suspected_h == 0;
            let hour = Hour { number: local(ended), previous: local(self.evaluated_hour), learns };
            self.evaluated_hour = ended;
            let inflow_m3_h = self.record.mean(ended);
            let series = &mut self.record.series[0];
            series.discard_zeros();
            series::add_hour(&mut [&mut *series], 1, &[inflow_m3_h], hour, scope.days(), |_| learns);
            let days = series::unexplained(&[series], 1, hour.number, scope.days());
            let zone = self.record.evaluate_zone(meter, false, &days[0], suspicions, hour, scope.days());
            if self.has_learnt() {
                suspicion::follow_zone(suspicions, &zone, hour.number, scope);
            }
        }
        self.record.hours.retain(&(self.evaluated_hour + 1..=self.evaluated_hour + KEPT_H));
        self.has_learnt().then(|| local(self.evaluated_hour))
    }

    fn has_learnt(&self) -> bool {
        self.record.recent_flows.as_ref().is_some_and(RecentFlows::has_learnt)
    }
}
