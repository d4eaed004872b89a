//! Sends prepared readings to a service that steers nothing, as one gateway of a new district.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::bail;
use jiff::Timestamp;
use kvarter_api::{Client, DeviceName, DistrictName, GatewayOptions, GatewayStream, TwinSelection, v1};
use kvarter_simulator::{SimulatedKind, open_attached, register, wall_clock};
use tokio::time::{Instant, sleep};

use super::{DRAIN_TIMEOUT, MeritError, PROGRESS_INTERVAL, SETTLE_MAX, mode, service_of, set};

/// The first pause between two polls of the service. Later ones grow up to the second.
const PAUSE_MIN: Duration = Duration::from_millis(15);
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// Devices are named by their index: `device-0`.
const NAME_PREFIX: &str = "device-";

pub(super) struct Playback<'a> {
    client: &'a Client,
    district: DistrictName,
    service: &'static str,
    service_name: DeviceName,
    /// The last step of the service that was seen.
    last_step: Option<v1::ServiceActivity>,
    stream: GatewayStream,
    /// For each device, the attributes of its kind.
    attributes: Vec<Vec<v1::Attribute>>,
    waiting: Vec<v1::Reading>,
    at: Timestamp,
    logged_at: Instant,
}

/// A device that [`Playback::open`] gives its name.
pub(super) fn device(kind: SimulatedKind) -> v1::Device {
    v1::Device { kind: kind.name().to_owned(), ..v1::Device::default() }
}

/// The index of a device, from its full or short name.
pub(super) fn index_of(name: &str) -> Option<usize> {
    name.rsplit_once(NAME_PREFIX)?.1.parse().ok()
}

impl<'a> Playback<'a> {
    /// Registers the devices, and makes the service automatic. `home` is its district, if that is not the new one.
    pub(super) async fn open(
        client: &'a Client,
        service: &'static str,
        home: Option<&str>,
        mut devices: Vec<v1::Device>,
    ) -> anyhow::Result<Self> {
        let district = format!("planted-{}", wall_clock().as_millisecond());
        for (index, device) in devices.iter_mut().enumerate() {
            device.name = format!("districts/{district}/devices/{NAME_PREFIX}{index}");
        }
        let names: Vec<String> = devices.iter().map(|device| device.name.clone()).collect();
        let kinds: BTreeMap<_, _> = client.kinds().await?.into_iter().map(|it| (it.name, it.attributes)).collect();
        let attributes = devices.iter().map(|device| kinds.get(&device.kind).cloned().unwrap_or_default()).collect();
        register(client, devices).await?;
        let (stream, ..) = open_attached(client, GatewayOptions::default(), &names).await?;
        let home = home.unwrap_or(&district).to_owned();
        set(client, service, std::slice::from_ref(&home), &[mode("automatic")]).await?;
        let twin = service_of(client, &home, service).await?;
        Ok(Self {
            client,
            district: DistrictName::new(&district).expect("the cluster has accepted the name"),
            service,
            service_name: twin.device.unwrap_or_default().name.parse().expect("the cluster has accepted the name"),
            last_step: twin.activity,
            stream,
            attributes,
            waiting: Vec::new(),
            at: Timestamp::UNIX_EPOCH,
            logged_at: Instant::now(),
        })
    }

    /// Adds a reading to the next [`Self::send`]. The cluster rejects one whose attribute it does not know.
    pub(super) fn add(&mut self, device: usize, attribute: &str, at: Timestamp, number: f64) {
        let attribute = self.attributes[device].iter().find(|known| known.name == attribute);
        #[expect(clippy::cast_possible_truncation, reason = "counts are small whole numbers")]
        let value = match attribute.map(v1::Attribute::r#type) {
            Some(v1::ValueType::Integer) => v1::reading::Value::Integer(number as i64),
            _ => v1::reading::Value::Number(number),
        };
        self.at = at;
        self.waiting.push(v1::Reading {
            alias: u32::try_from(device).expect("there are few devices"),
            attribute: attribute.map_or(0, |attribute| attribute.number),
            observed_us: at.as_microsecond(),
            value: Some(value),
        });
    }

    /// Returns once the readings are stored.
    pub(super) async fn send(&mut self, log: &mut impl FnMut(&str)) -> anyhow::Result<()> {
        for batch in std::mem::take(&mut self.waiting).chunks(self.stream.batch_readings_max() as usize) {
            self.stream.send(batch.to_vec()).await?;
        }
        let totals = self.stream.drained().await?;
        if totals.rejected > 0 {
            bail!(MeritError::NotPlayed { errors: totals.rejected, unanswered: 0 });
        }
        if self.logged_at.elapsed() >= PROGRESS_INTERVAL {
            self.logged_at = Instant::now();
            log(&format!("{}: {} readings", self.at, totals.stored));
        }
        Ok(())
    }

    /// Waits for a step of the service after the one that it has seen last, and returns the service's twin.
    pub(super) async fn await_step(&mut self) -> anyhow::Result<v1::Twin> {
        let began = Instant::now();
        while began.elapsed() < SETTLE_MAX {
            sleep((began.elapsed() / 2).clamp(PAUSE_MIN, PAUSE_MAX)).await;
            let twin = self.client.twin(&self.service_name, Duration::ZERO).await?.twin.unwrap_or_default();
            if twin.activity != self.last_step {
                self.last_step = twin.activity;
                return Ok(twin);
            }
        }
        bail!(MeritError::Behind { service: self.service, at: self.at })
    }

    /// The district's twins of a kind.
    pub(super) async fn twins(&self, kind: &str) -> anyhow::Result<Vec<v1::Twin>> {
        let district = Some(self.district.clone());
        let selection = TwinSelection { district, kind: Some(kind.to_owned()), ..TwinSelection::default() };
        Ok(self.client.twins(selection).collect().await?)
    }

    pub(super) async fn close(self) {
        self.stream.close(DRAIN_TIMEOUT).await;
    }
}
