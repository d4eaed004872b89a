//! Reads the history of one attribute of a twin, or of attributes of several twins at once.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;
use kvarter_actors::message::{DeviceLife, FormerName};
use kvarter_api::v1::{GetTwinHistoryRequest, Twin, TwinHistory};
use kvarter_conventions::time::DAY_US;
use kvarter_conventions::{DeviceId, district_of_short, short};
use prost_types::Timestamp;
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::{conversion, name, status};
use crate::history::HistoryQuery;

const POINTS_DEFAULT: u32 = 500;
const POINTS_MAX: u32 = 10_000;

pub(crate) async fn get(caller: &Caller, request: GetTwinHistoryRequest) -> Result<TwinHistory, Status> {
    let id = name::parse_device_id(&request.device_id, "device_id")?;
    if let Some(id) = id
        && request.name.is_empty()
    {
        let query = single_query(caller, request)?;
        let pasts = caller.own_pasts(&[caller.life_of(id).await?]).await?;
        return Box::pin(caller.history_of(&pasts[0], query)).await;
    }
    let device = name::parse_device(&request.name, "name")?;
    Box::pin(caller.history(&device, id, single_query(caller, request)?)).await
}

/// Like [`get`], but only for the twin that has the name now.
pub(crate) async fn of_twin(caller: &Caller, request: GetTwinHistoryRequest) -> Result<TwinHistory, Status> {
    let device = name::parse_device(&request.name, "name")?;
    Box::pin(caller.twin_history(&device, single_query(caller, request)?)).await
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
    let lives: Vec<_> = series.iter().map(|(twin, _)| life_of(twin)).collect();
    let mut by_shard = BTreeMap::<_, Vec<_>>::new();
    for (index, (past, (_, attribute))) in caller.pasts(&lives, None).await?.into_iter().zip(series).enumerate() {
        let shard = caller.shard_of(district_of_short(&past.last().device)).await?;
        by_shard.entry(shard).or_default().push((past.of_attribute(attribute), index));
    }
    let mut histories = vec![TwinHistory::default(); series.len()];
    for (shard, mut wanted) in by_shard {
        wanted.sort_by(|(one, _), (other, _)| one.last().cmp(other.last()));
        let (wanted, indexes): (Vec<_>, Vec<_>) = wanted.into_iter().unzip();
        let found: Vec<_> = caller.histories(shard, query.clone(), wanted).try_collect().await?;
        indexes.into_iter().zip(found).for_each(|(index, history)| histories[index] = history);
    }
    Ok(histories)
}

fn life_of(twin: &Twin) -> DeviceLife {
    let period = |name: &str, since: Option<Timestamp>, until: Option<Timestamp>| FormerName {
        name: short(name),
        since_us: since.map_or(i64::MAX, conversion::microseconds),
        until_us: until.map_or(0, conversion::microseconds),
        ..FormerName::default()
    };
    let former = twin.former_names.iter().map(|former| period(&former.name, former.begin_time, former.end_time));
    let present = period(twin.device.as_ref().map_or("", |device| &device.name), twin.register_time, None);
    DeviceLife {
        id: DeviceId::to_message(twin.device_id.parse().ok()),
        kind: twin.device.as_ref().map(|device| device.kind.clone()).unwrap_or_default(),
        names: former.chain([present]).collect(),
        ..DeviceLife::default()
    }
}

fn single_query(caller: &Caller, request: GetTwinHistoryRequest) -> Result<HistoryQuery, Status> {
    if request.attribute.is_empty() {
        return Err(status::invalid("attribute", "absent"));
    }
    query(caller, request)
}

fn query(caller: &Caller, request: GetTwinHistoryRequest) -> Result<HistoryQuery, Status> {
    let GetTwinHistoryRequest { attribute, begin_time, end_time, points_max, raw, border_times, .. } = request;
    if kvarter_actors::formula::is_kept_series(&attribute) {
        return Err(status::invalid("attribute", "not the name of an attribute"));
    }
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
