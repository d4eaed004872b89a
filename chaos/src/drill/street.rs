//! A district with devices for every service, to check that a service processes each reading exactly once, even if its
//! node fails between reading and deciding.
use std::ops::Range;
use std::time::Duration;

use kvarter_actors::READINGS_HEARD;
use kvarter_api::v1::{Reading, reading, value};
use kvarter_api::{Client, GatewayEvents, GatewayOptions, GatewayStream, StreamTotals};
use kvarter_simulator::{open_attached, register, wall_clock};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;

use super::{DRAIN_MAX, device};
use crate::check::{Violation, Violations};

/// Services of a district, each with a device, and the attribute that the service reads.
const SERVICES: [(&str, &str, &str); 4] = [
    ("charging", "ev_charger", "powerActiveImport"),
    ("hot-spots", "noise", "LAeq"),
    ("lighting", "traffic_flow_sensor", "intensity"),
    ("parking-guidance", "garage", "occupiedSpotNumber"),
];
/// Apart from the copies, whose readings its services would count too.
const DISTRICT: &str = "districts/drill-9999";
/// The lighting service needs a lamp.
const LAMP: &str = "luminaire";

const READING_INTERVAL: Duration = Duration::from_millis(100);
/// For all services together; each stores its count within seconds.
const PROCESSING_MAX: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Street {
    client: Client,
    stop: CancellationToken,
    /// Each with its service, and the range of that service's count that its readings make up.
    devices: JoinSet<anyhow::Result<(String, Range<u64>)>>,
}

impl Street {
    /// Registers the devices, which report until [`Street::finish`].
    pub(super) async fn open(client: &Client) -> anyhow::Result<Self> {
        let stop = CancellationToken::new();
        let name = |kind: &str| format!("{DISTRICT}/devices/{}", kind.replace('_', "-"));
        let kinds = SERVICES.map(|(_, kind, _)| kind).into_iter().chain([LAMP]);
        register(client, kinds.map(|kind| device(&name(kind), kind)).collect()).await?;
        let mut devices = JoinSet::new();
        for (service, kind, attribute) in SERVICES {
            let known = client.kind(kind).await?.attributes;
            let number = known.iter().find(|known| known.name == attribute).map_or(0, |known| known.number);
            // One stream each, so that totals are for one attribute.
            let (stream, events, _) = open_attached(client, GatewayOptions::default(), &[name(kind)]).await?;
            let service = format!("{DISTRICT}/devices/{service}");
            // The service may remain from the drill before.
            let before = readings_processed(client, &service).await?;
            let reporting = report(stream, events, number, stop.clone());
            devices.spawn(async move { Ok((service, before..before + reporting.await?.stored)) });
        }
        Ok(Self { client: client.clone(), stop, devices })
    }

    /// Returns how many readings were stored for services, and reports services that processed more or fewer.
    pub(super) async fn finish(mut self) -> anyhow::Result<(u64, Violations)> {
        self.stop.cancel();
        let give_up = Instant::now() + PROCESSING_MAX;
        let (mut all, mut found) = (0, Violations::default());
        while let Some(reported) = self.devices.join_next().await {
            let (service, counts) = reported??;
            while readings_processed(&self.client, &service).await? < counts.end && Instant::now() < give_up {
                sleep(POLL_INTERVAL).await;
            }
            let stored = counts.end - counts.start;
            let processed = readings_processed(&self.client, &service).await?.saturating_sub(counts.start);
            if processed != stored {
                found.add(Violation::ServiceMiscounted { service, processed, stored });
            }
            all += stored;
        }
        found.require("services", "readings", all, 1);
        Ok((all, found))
    }
}

/// The readings that `service` has processed.
async fn readings_processed(client: &Client, service: &str) -> anyhow::Result<u64> {
    let twin = kvarter_kit::or_empty(client.twin(&service.parse()?, Duration::ZERO).await)?.twin.unwrap_or_default();
    let attribute = twin.reported.into_iter().find(|reported| reported.attribute == READINGS_HEARD);
    Ok(match attribute.and_then(|reported| reported.value?.kind) {
        Some(value::Kind::Integer(processed)) => processed.unsigned_abs(),
        _ => 0,
    })
}

/// Reports an attribute until `stop`, never with the same value twice in a row.
pub(super) async fn report(
    stream: GatewayStream,
    mut events: GatewayEvents,
    attribute: u32,
    stop: CancellationToken,
) -> anyhow::Result<StreamTotals> {
    let mut ticks = interval(READING_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut level = 0;
    while !stop.is_cancelled() {
        tokio::select! {
            // Desired values are ignored here.
            event = events.next() => if event.is_none() { break },
            _ = ticks.tick() => {
                level = (level + 1) % 50;
                let (observed_us, value) = (wall_clock().as_microsecond(), Some(reading::Value::Integer(level)));
                stream.send(vec![Reading { alias: 0, attribute, observed_us, value }]).await?;
            }
        }
    }
    let totals = stream.close(DRAIN_MAX).await;
    anyhow::ensure!(totals.acknowledged == totals.sent, "readings of the street were not answered: {totals:?}");
    Ok(totals)
}
