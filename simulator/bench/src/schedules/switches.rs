//! The devices of the measurement, with a gateway for each district. A device reports each new value that it gets.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use jiff::Timestamp;
use kvarter_api::v1::{Attribute, Device, Kind, ValueType};
use kvarter_api::{Client, Deliveries, Delivery, DeviceName, Gateway};
use kvarter_kit::time::system_time;
use kvarter_local::LocalCluster;
use kvarter_simulator::{Latencies, LatencySummary, register, wall_clock};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

pub(super) const KIND: &str = "scheduled_load";
pub(super) const LEVEL: &str = "level";
/// The label by which a schedule selects its devices.
pub(super) const GROUP: &str = "group";

const DEVICES_PER_CALL: usize = 1_000;
/// Until all nodes have the kind, and after its time until a switching has reached all devices.
const WAIT_MAX: Duration = Duration::from_mins(10);

/// A device has got another value than it had.
struct Arrival {
    level: f64,
    time: Timestamp,
}

pub(super) struct Switches {
    arrivals: mpsc::Receiver<Arrival>,
    /// They end only with an error.
    gateways: JoinSet<anyhow::Result<()>>,
}

impl Switches {
    /// Registers and connects a device for each of `groups`: its district, and the value of its label.
    pub(super) async fn connect(
        client: &Client,
        cluster: &LocalCluster,
        groups: Vec<(String, u32)>,
    ) -> anyhow::Result<Self> {
        put_kind(client, cluster).await?;
        let mut districts = BTreeMap::<String, Vec<DeviceName>>::new();
        let mut devices = Vec::new();
        for (number, (district, group)) in groups.into_iter().enumerate() {
            let name = DeviceName::new(&district, &format!("switch-{number}"))?;
            let labels = [(GROUP.to_owned(), group.to_string())].into();
            devices.push(Device { name: name.to_string(), kind: KIND.to_owned(), labels, ..Device::default() });
            districts.entry(district).or_default().push(name);
        }
        let (tx, arrivals) = mpsc::channel(2 * devices.len());
        register(client, devices).await?;
        let mut gateways = JoinSet::new();
        for names in districts.into_values() {
            let (gateway, deliveries) = Gateway::open(client).await?;
            for names in names.chunks(DEVICES_PER_CALL) {
                for added in gateway.add(names).await? {
                    added?;
                }
            }
            gateways.spawn(serve(gateway, deliveries, tx.clone()));
        }
        Ok(Self { arrivals, gateways })
    }

    /// Waits until `count` devices have got `level`. Returns how long after `due` they did; zero if before.
    pub(super) async fn delays(&mut self, level: f64, count: u32, due: Timestamp) -> anyhow::Result<LatencySummary> {
        let since = |later: Timestamp, earlier| Duration::try_from(later.duration_since(earlier)).unwrap_or_default();
        let mut delays = Latencies::default();
        while delays.count() < u64::from(count) {
            let arrival = tokio::select! {
                arrival = timeout(since(due + WAIT_MAX, wall_clock()), self.arrivals.recv()) => arrival.ok().flatten(),
                Some(ended) = self.gateways.join_next() => bail!("a gateway has ended: {ended:?}"),
            };
            let arrival =
                arrival.with_context(|| format!("only {} of {count} devices have switched", delays.count()))?;
            if arrival.level == level {
                delays.record(since(arrival.time, due));
            }
        }
        Ok(delays.summary())
    }
}

async fn serve(gateway: Gateway, mut deliveries: Deliveries, arrivals: mpsc::Sender<Arrival>) -> anyhow::Result<()> {
    let mut levels = BTreeMap::new();
    loop {
        let Delivery::Desired { device, settings, .. } = deliveries.next().await? else { continue };
        let time = wall_clock();
        for setting in settings {
            ensure!(!setting.is_released, "`{}` was released", device.short());
            let level = setting.value.number().context("a level is a number")?;
            if levels.insert(device.clone(), level) != Some(level) {
                ensure!(arrivals.send(Arrival { level, time }).await.is_ok(), "the measurement has ended");
                let values = vec![(LEVEL.to_owned(), setting.value)];
                drop(gateway.report(&device, system_time(time), values).await?);
            }
        }
    }
}

/// A kind that no service uses, so that only the schedules cost something.
async fn put_kind(client: &Client, cluster: &LocalCluster) -> anyhow::Result<()> {
    let level = Attribute {
        number: 1,
        name: LEVEL.to_owned(),
        r#type: ValueType::Number.into(),
        writable: true,
        ..Attribute::default()
    };
    let kind = Kind {
        name: KIND.to_owned(),
        description: "A device of `kvarter-sim schedules`.".to_owned(),
        source: "kvarter-sim".to_owned(),
        attributes: vec![level],
        ..Kind::default()
    };
    client.put_kind(kind).await?;
    let give_up = Instant::now() + WAIT_MAX;
    for node in cluster.nodes()? {
        let client = client.only(&node.api_address)?;
        while client.kind(KIND).await.is_err() {
            ensure!(Instant::now() < give_up, "node {} does not get the kind", node.id);
            sleep(Duration::from_millis(100)).await;
        }
    }
    Ok(())
}
