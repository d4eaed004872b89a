//! SensorService: records that a device's physical sensor was replaced. This module checks that no other device has the
//! new sensor, and the device's shard then validates and stores the change.

use std::collections::BTreeMap;

use kvarter_access::{Permission, Scope, Target};
use kvarter_actors::message;
use kvarter_api::v1::sensor_service_server::SensorService;
use kvarter_api::v1::{ExchangeSensorRequest, ExchangeSensorResponse, GetTwinHistoryRequest, HistoryPoint};
use kvarter_conventions::time::DAY_US;
use kvarter_conventions::{DeviceName, SENSOR_CHECK_PERIOD, eui, sensor_key, without_drills};
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::twins::history;
use crate::api::{microseconds, name, status, timestamp};

/// Older readings say too little about a meter's final count.
const LATEST_TOTAL_AGE_MAX_US: i64 = 90 * DAY_US;

pub(crate) struct Sensors;

#[tonic::async_trait]
impl SensorService for Sensors {
    async fn exchange_sensor(
        &self,
        request: Request<ExchangeSensorRequest>,
    ) -> Result<Response<ExchangeSensorResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let ExchangeSensorRequest {
            name,
            sensor_id,
            old_counts,
            new_counts,
            dry_run,
            correct,
            confirmed,
            exchange_time,
        } = request;
        let device = name::parse_device(&name, "name")?;
        let shard = caller.shard_of(device.district()).await?;
        let sensor_id = sensor_id.trim().to_owned();
        let mut checked = message::ExchangeSensor {
            latest_totals: BTreeMap::new(),
            name: device.short(),
            sensor_id,
            old_counts,
            new_counts,
            dry_run: true,
            correct,
            confirmed,
            exchanged_us: exchange_time.map_or(0, microseconds),
        };
        // This first check leaves out the plausibility of counts. It shows that the caller may ask, and names counters.
        caller.ask(shard, message::ExchangeSensor { confirmed: true, ..checked.clone() }).await?;
        checked.latest_totals = latest_totals(&caller, &name, &checked.old_counts).await;
        caller.ask(shard, checked.clone()).await?;
        let other = other_device(&caller, &device, &checked.sensor_id).await?;
        if dry_run {
            caller.audit().mark_as_routine();
            let other_device = other.as_deref().map(DeviceName::in_full).unwrap_or_default();
            return Ok(Response::new(ExchangeSensorResponse { other_device }));
        }
        if let Some(other) = other {
            return Err(in_use(&other));
        }
        caller.ask(shard, message::ExchangeSensor { dry_run: false, ..checked }).await?;
        tokio::time::sleep(SENSOR_CHECK_PERIOD).await;
        Ok(Response::new(ExchangeSensorResponse::default()))
    }
}

/// Reads the latest total of each counter from history, which also has the imported readings that the twin lacks. A
/// counter is left out if its history is empty or cannot be read, since an exchange must work without history.
async fn latest_totals(
    caller: &Caller,
    name: &str,
    counts: &BTreeMap<String, f64>,
) -> BTreeMap<String, message::StoredTotal> {
    let begin_time = Some(timestamp(caller.ports().clock.now().0 - LATEST_TOTAL_AGE_MAX_US));
    let mut totals = BTreeMap::new();
    for counter in counts.keys() {
        let (name, attribute) = (name.to_owned(), counter.clone());
        let request = GetTwinHistoryRequest { name, attribute, begin_time, points_max: 1, ..Default::default() };
        let Ok(mut history) = history::of_twin(caller, request).await else { continue };
        if let Some(HistoryPoint { time: Some(time), value: Some(value), .. }) = history.points.pop()
            && let Some(total) = value.number()
        {
            totals.insert(counter.clone(), message::StoredTotal { observed_us: microseconds(time), total });
        }
    }
    totals
}

/// Returns the short name of another device that has the sensor `id`, if any. An EUI must be unique in the city, and
/// any other id in its district. Fails if the caller may not read that other device.
async fn other_device(caller: &Caller, device: &DeviceName, id: &str) -> Result<Option<String>, Status> {
    if id.is_empty() {
        return Ok(None);
    }
    let filter = message::TwinFilter { sensor_key: sensor_key(id), ..Default::default() };
    let district = if eui(id).is_some() { "" } else { device.district() };
    let list =
        message::ListTwins { district: district.to_owned(), filter: Some(Box::new(filter)), ..Default::default() };
    let is_other = |twin: &&message::Twin| twin.name != device.short();
    let reader = caller.as_reader_of(Scope::default());
    let shards = if district.is_empty() { caller.shards() } else { vec![caller.shard_of(district).await?] };
    for shard in shards {
        let twins = reader.all_twins(shard, list.clone()).await?;
        if let Some(message::Twin { name, kind, labels, .. }) = without_drills(&twins).find(is_other) {
            let may_read = caller.rights().allows(Permission::Read, Target { name, kind, labels });
            return if may_read { Ok(Some(name.clone())) } else { Err(in_use("a device outside your role")) };
        }
    }
    Ok(None)
}

fn in_use(other: &str) -> Status {
    let text = format!("{other} has this sensor: give it another one first, or retire it if it is a duplicate");
    status::invalid("sensor_id", text)
}
