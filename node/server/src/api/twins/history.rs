//! Reads the history of one attribute of a twin, or of attributes of several twins at once.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use kvarter_api::v1::{FormerName, GetTwinHistoryRequest, Twin, TwinHistory};
use kvarter_conventions::time::DAY_US;
use kvarter_conventions::{district_of_short, short};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::{conversion, name, status};
use crate::history::{HistoryQuery, Tenure, WantedSeries};

const POINTS_DEFAULT: u32 = 500;
const POINTS_MAX: u32 = 10_000;

pub(crate) async fn get(caller: &Caller, request: GetTwinHistoryRequest) -> Result<TwinHistory, Status> {
    let device = name::parse_device(&request.name, "name")?;
    if request.attribute.is_empty() {
        return Err(status::invalid("attribute", "absent"));
    }
    caller.history(&device, query(caller, request)?).await
}

/// Reads the history of each (twin, attribute) pair in `series`, in one pass and without events. The name and attribute
/// in `request` are ignored. Unless `caller` may read the whole city, pass only twins that were read with the rights of
/// `caller`.
pub(crate) async fn of_twins(
    caller: &Caller,
    series: &[(&Twin, &str)],
    request: GetTwinHistoryRequest,
) -> Result<Vec<TwinHistory>, Status> {
    let query = query(caller, request)?;
    let mut by_shard = BTreeMap::<_, Vec<_>>::new();
    for (index, (twin, attribute)) in series.iter().enumerate() {
        let device = twin.device.as_ref().map(|device| short(&device.name)).unwrap_or_default();
        let registered_us = twin.register_time.map_or(i64::MAX, conversion::microseconds);
        let shard = caller.shard_of(district_of_short(&device)).await?;
        let series = WantedSeries {
            device,
            attribute: (*attribute).to_owned(),
            registered_us,
            kind: twin.device.as_ref().map(|device| device.kind.clone()).unwrap_or_default(),
            former_names: twin.former_names.iter().map(tenure).collect(),
            ..WantedSeries::default()
        };
        by_shard.entry(shard).or_default().push((series, index));
    }
    let mut histories = vec![TwinHistory::default(); series.len()];
    for (shard, mut wanted) in by_shard {
        wanted.sort_unstable();
        let (wanted, indexes): (Vec<_>, Vec<_>) = wanted.into_iter().unzip();
        let found: Vec<_> = caller.histories(shard, query.clone(), wanted).try_collect().await?;
        indexes.into_iter().zip(found).for_each(|(index, history)| histories[index] = history);
    }
    Ok(histories)
}

fn tenure(former: &FormerName) -> Tenure {
    Tenure { device: short(&former.name), since_us: former.begin_time.map_or(0, conversion::microseconds) }
}

fn query(caller: &Caller, request: GetTwinHistoryRequest) -> Result<HistoryQuery, Status> {
    let GetTwinHistoryRequest { attribute, begin_time, end_time, points_max, raw, border_times, .. } = request;
    if points_max > POINTS_MAX {
        return Err(status::invalid("points_max", format!("above {POINTS_MAX}")));
    }
    let now_us = caller.ports().clock.now().0;
    let borders_us: Vec<i64> = border_times.into_iter().map(conversion::microseconds).collect();
    if !borders_us.is_empty() && (raw || begin_time.is_some() || end_time.is_some()) {
        return Err(status::invalid("border_times", "not allowed with `raw`, `begin_time` or `end_time`"));
    }
    let is_rising = borders_us.is_sorted_by(|earlier, later| earlier < later);
    if !is_rising || borders_us.len() == 1 || borders_us.len() > POINTS_MAX as usize + 1 {
        return Err(status::invalid("border_times", format!("not 2 to {} rising times", POINTS_MAX + 1)));
    }
    let until_us = borders_us.last().copied().or(end_time.map(conversion::microseconds)).unwrap_or(now_us);
    let from_us = borders_us.first().copied().or(begin_time.map(conversion::microseconds));
    let from_us = from_us.unwrap_or(until_us.saturating_sub(DAY_US));
    if from_us >= until_us {
        return Err(status::invalid("end_time", "not after `begin_time`"));
    }
    let points_max = match points_max {
        _ if !borders_us.is_empty() => 1,
        0 => POINTS_DEFAULT,
        _ => points_max,
    };
    Ok(HistoryQuery { attribute, from_us, until_us, points_max, is_raw: raw, borders_us, ..HistoryQuery::default() })
}
