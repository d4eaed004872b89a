//! The history of a twin's attribute.

use kvarter_api::v1::{GetTwinHistoryRequest, TwinHistory};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::{conversion, name, status};
use crate::history::HistoryQuery;

const POINTS_DEFAULT: u32 = 500;
const POINTS_MAX: u32 = 10_000;
const DAY_US: i64 = 24 * 3_600 * 1_000_000;

pub(crate) async fn get(caller: &Caller, request: GetTwinHistoryRequest) -> Result<TwinHistory, Status> {
    let GetTwinHistoryRequest { name, attribute, begin_time, end_time, points_max, raw, border_times } = request;
    let device = name::parse_device(&name, "name")?;
    if attribute.is_empty() {
        return Err(status::invalid("attribute", "absent"));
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
    let query = HistoryQuery {
        attribute,
        from_us,
        until_us,
        points_max: if points_max == 0 { POINTS_DEFAULT } else { points_max },
        is_raw: raw,
        borders_us,
        ..HistoryQuery::default()
    };
    caller.history(&device, query).await
}
