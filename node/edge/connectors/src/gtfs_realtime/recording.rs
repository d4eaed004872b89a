//! Converts recorded positions of buses to the readings that the connector would have reported, for a replay.

use std::collections::BTreeMap;

use kvarter_api::v1::{Kind, Value};
use kvarter_api::{Client, DeviceName, DistrictName};
use kvarter_conventions::name_part;
use kvarter_conventions::time::SECOND_US;
use kvarter_kit::gtfs_realtime::{FeedEntity, FeedMessage, VehiclePosition};

use super::KIND;
use super::fleet::Fleet;
use super::trips::Trips;
use crate::observation::{FittedValue, Message};

/// A feed repeats the last position of a bus, but a recording has each position once. So a recorded bus keeps its trip
/// for as long as departure boards would show it.
const RECORDED_ABSENT_S: i64 = 180;

/// The values of one attribute of a bus.
pub struct BusReadings {
    pub attribute: String,
    /// Each with its time in microseconds since 1970, in the order of time.
    pub values: Vec<(i64, Value)>,
}

#[derive(Default)]
pub struct RecordedBuses {
    /// By the bus and the number of the attribute, which is the order in which the connector reports them.
    pub readings: BTreeMap<(DeviceName, u32), BusReadings>,
    /// For each cause for which the connector would have refused something, how often, and its first explanation.
    pub refusals: BTreeMap<String, (usize, String)>,
}

impl RecordedBuses {
    /// Matches `positions`, which are in the order of their timestamps, to the timetable of `district`.
    pub async fn read(client: &Client, district: &DistrictName, positions: &[VehiclePosition]) -> anyhow::Result<Self> {
        let trips = Trips::read(client, district).await?;
        let kind = client.kind(KIND).await?;
        let mut buses = Self::default();
        let mut fleet = Fleet::new(false);
        fleet.absent_s = RECORDED_ABSENT_S;
        for at_once in positions.chunk_by(|one, other| one.timestamp == other.timestamp) {
            let Some(now_s) = at_once[0].timestamp else { continue };
            // An empty response ends the trips of absent buses. The connector dates such an end back to the last position,
            // but a replay must not know it any earlier than a cluster would.
            for message in fleet.read(&FeedMessage::default(), &trips, now_s).messages {
                buses.add(message, district, &kind, RECORDED_ABSENT_S * SECOND_US)?;
            }
            let entity = |position: &VehiclePosition| FeedEntity {
                vehicle: Some(Box::new(position.clone())),
                ..FeedEntity::default()
            };
            let feed = FeedMessage { header: None, entity: at_once.iter().map(entity).collect() };
            for message in fleet.read(&feed, &trips, now_s).messages {
                buses.add(message, district, &kind, 0)?;
            }
        }
        Ok(buses)
    }

    fn add(&mut self, message: Message, district: &DistrictName, kind: &Kind, delay_us: i64) -> anyhow::Result<()> {
        for observation in message.observations {
            let observation = match observation {
                Ok(observation) => observation,
                Err(refusal) => {
                    self.refusals.entry(message.origin.clone()).or_insert((0, refusal)).0 += 1;
                    continue;
                }
            };
            let bus = DeviceName::new(district.district(), &name_part(&observation.address.id))?;
            for FittedValue { attribute, value, time } in observation.fit(kind).values {
                let time_us = time.expect("each observation of a bus has a time").as_microsecond() + delay_us;
                let new = || BusReadings { attribute: attribute.name.clone(), values: Vec::new() };
                self.readings.entry((bus.clone(), attribute.number)).or_insert_with(new).values.push((time_us, value));
            }
        }
        Ok(())
    }
}
