//! Reads the history of a trial's meters, with prices and weather. `kvarter_trial::announce` judges it.

use std::ops::Range;

use futures::{StreamExt as _, stream};
use kvarter_api::v1::{GetTwinHistoryRequest, HistoryPoint, TrialMeterUse};
use kvarter_control::kinds::{electricity_price, weather};
use kvarter_control::{AttributeKey, DAY_S, Time};
use kvarter_conventions::{DeviceName, district_of_short};
use kvarter_trial::{Announcement, Carrier, CounterHistory, MeterHistory, Sample, TrialPlan, announce};
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tonic::Status;

use super::meters::{self, Meters};
use super::usage::{self, Usage};
use crate::api::caller::Caller;
use crate::api::conversion::{microseconds, timestamp};
use crate::api::status;
use crate::api::twins::history;

/// A node runs four searches at a time, and other callers may need one.
const SEARCHES_AT_ONCE: usize = 3;

/// The announcement, and what each meter has counted lately. If there is no announcement, `warnings` says why.
pub(super) async fn of(
    caller: &Caller,
    plan: &TrialPlan,
    meters: &Meters,
    warnings: &mut Vec<String>,
) -> Result<(Option<Announcement>, Vec<TrialMeterUse>), Status> {
    let Some(history) = read(caller, plan, meters).await? else {
        warnings
            .push("the history of the meters could not be read in time: try fewer meters with --dry-run".to_owned());
        return Ok((None, Vec::new()));
    };
    let used = meters.counters.iter().zip(&history.counters).filter(|(counter, _)| counter.carrier != Carrier::Export);
    let usages: Vec<_> = used.map(|(counter, past)| Usage::of(&counter.twin, &past.readings)).collect();
    warnings.extend(usage::warnings(&usages));
    warnings.extend(usage::rare_renewals(&usages));
    let plan = plan.clone();
    let zone = caller.time_zone().clone();
    let announced = spawn_blocking(move || announce(&plan, &history, &zone)).await;
    let announced = announced.map_err(|error| status::broken_contract(error.to_string()))?;
    if let Err(cause) = announced
        && !usages.iter().all(Usage::stands_still)
    {
        warnings.push(format!("it is not known how small a gain the trial could show: {cause}"));
    }
    Ok((announced.ok(), usages.into_iter().map(Usage::into_public).collect()))
}

/// `None`: half of the caller's time was not enough.
async fn read(caller: &Caller, plan: &TrialPlan, meters: &Meters) -> Result<Option<MeterHistory>, Status> {
    let enough = Instant::now() + caller.deadline() / 2;
    // The blocks are laid out from each day of a block, and begin at noon.
    let days = plan.history_days_max() + plan.block_days() + 1;
    let end = meters.latest_reading().plus_seconds(1.0);
    let search = Search { caller, span: end.plus_seconds(-f64::from(days) * DAY_S)..end, hours: 24 * days };
    let mut reads = Vec::new();
    for counter in &meters.counters {
        reads.push(search.samples(&counter.twin, &counter.attribute));
    }
    let mut reads = stream::iter(reads).buffered(SEARCHES_AT_ONCE);
    let mut counters = Vec::new();
    while let Some(readings) = reads.next().await {
        if Instant::now() > enough {
            return Ok(None);
        }
        let carrier = meters.counters[counters.len()].carrier;
        counters.push(CounterHistory { carrier, readings: readings? });
    }
    let district = district_of_short(&plan.service);
    let prices = search.of_first_twin(district, electricity_price::PRICE.key).await?;
    let temperatures = search.of_first_twin(district, weather::TEMPERATURE.key).await?;
    let sunshine = search.of_first_twin(district, weather::SOLAR_RADIATION.key).await?;
    Ok(Some(MeterHistory { counters, prices, temperatures, sunshine, place: meters.place }))
}

struct Search<'a> {
    caller: &'a Caller,
    span: Range<Time>,
    /// The length of `span`.
    hours: u32,
}

impl Search<'_> {
    /// The readings of `{district}/{device}`; the last one of each hour if there are more.
    async fn samples(&self, twin: &str, attribute: &str) -> Result<Vec<Sample>, Status> {
        let request = GetTwinHistoryRequest {
            name: DeviceName::in_full(twin),
            attribute: attribute.to_owned(),
            begin_time: Some(timestamp(self.span.start.0)),
            end_time: Some(timestamp(self.span.end.0)),
            points_max: self.hours,
            ..GetTwinHistoryRequest::default()
        };
        Ok(history::get(self.caller, request).await?.points.iter().filter_map(sample).collect())
    }

    /// Empty if the district has no twin of that kind.
    async fn of_first_twin(&self, district: &str, key: AttributeKey) -> Result<Vec<Sample>, Status> {
        let twins = meters::of_kind(self.caller, district, key.kind, 1).await?;
        let Some(name) = twins.first().map(meters::name_of) else { return Ok(Vec::new()) };
        self.samples(&name, key.name).await
    }
}

fn sample(point: &HistoryPoint) -> Option<Sample> {
    if point.uncertain {
        return None;
    }
    Some(Sample { time: Time(microseconds(point.time?)), value: point.value.as_ref()?.number()? })
}
