//! Registers the lists and the timetable of a replay on a throw-away node, which checks them as a town's cluster would.
//!
//! The node listens on loopback and has its own authority. It ends, and its directory is deleted, before the readings are read.

use std::collections::BTreeMap;
use std::fs::File;
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use jiff::tz::TimeZone;
use kvarter_actors::message::DeviceRegistration;
use kvarter_actors::{Class, Kind};
use kvarter_api::v1::{KindClass, Twin};
use kvarter_api::{Client, DeviceName, TwinSelection};
use kvarter_cluster::Ports;
use kvarter_control::Kind as _;
use kvarter_control::kinds::{BusStop, Timetable};
use kvarter_import::devices::ReplayLists;
use kvarter_import::readings::{Devices, ReadingsOptions, RecordedFiles, Recording};
use kvarter_kit::{ConnectionArguments, time};
use kvarter_records::catalog::Kinds;
use kvarter_records::conversion::kind_to_public;
use tokio::time::{Instant, sleep};

use super::transit::{Buses, Transit};
use crate::dev::{Home, HomeOptions};

const START_TIMEOUT: Duration = Duration::from_secs(120);
const PAUSE: Duration = Duration::from_millis(50);

/// Variables that begin so could connect the node to another cluster, to its backups, or to its monitoring.
const FOREIGN_VARIABLES: [&str; 3] = ["KVARTER_NODE__", "OTEL_", "NOTIFY_SOCKET"];

pub(super) struct Registry {
    /// With their translations.
    pub(super) kinds: Kinds,
    pub(super) zone: TimeZone,
    pub(super) recording: Recording,
    /// Also the stops and the records of a timetable.
    pub(super) devices: Vec<DeviceRegistration>,
    /// The devices without those stops, which are no sensors. Sentences take their titles from here.
    pub(super) listed: BTreeMap<DeviceName, Option<Twin>>,
    pub(super) buses: Buses,
}

/// Dropping it kills the process.
struct ThrowAwayNode(Child);

impl Registry {
    pub(super) async fn read(
        own_kinds: &[Kind],
        lists: &ReplayLists,
        files: &mut RecordedFiles,
        readings: &ReadingsOptions,
        transit: Option<&Transit<'_>>,
        zone: Option<&str>,
    ) -> anyhow::Result<Self> {
        let dir = tempfile::Builder::new()
            .prefix("kvarter-replay-")
            .tempdir()
            .context("cannot create a temporary directory")?;
        let options = HomeOptions { clean: false, nodes: 1, shards: 1, random: &*Ports::system().random, map: None };
        let home = Home::open(dir.path(), &options)?;
        let mut node = ThrowAwayNode::start(&home, zone)?;
        let client = node.connect(&home).await?;
        // Services name the kinds of their inputs, so they come last.
        let (services, others): (Vec<_>, Vec<_>) = own_kinds.iter().partition(|kind| kind.class == Class::Service);
        for kind in others.into_iter().chain(services) {
            client.put_kind(kind_to_public(kind)).await.with_context(|| format!("the kind `{}`", kind.name))?;
        }
        lists.register(&client, files, readings).await?;
        let mut buses = Buses::default();
        let mut devices = Vec::new();
        if let Some(transit) = transit {
            buses = Box::pin(transit.register(&client, readings.district.as_ref())).await?;
            devices = timetables(&client).await?;
        }

        let mut listed = BTreeMap::new();
        let district = readings.district.clone();
        let mut pages = client.twins(TwinSelection { district, class: KindClass::Device, ..TwinSelection::default() });
        while let Some(page) = pages.next().await? {
            for twin in page {
                let (name, device) =
                    kvarter_server::registration_from_public(twin.device.clone().unwrap_or_default(), "device")?;
                if transit.is_none() || device.kind != BusStop::NAME {
                    listed.insert(name, Some(twin));
                }
                devices.push(device);
            }
        }
        if listed.is_empty() {
            bail!("the list has no device{}", if readings.district.is_some() { " in that --district" } else { "" });
        }
        devices.sort_by(|one, other| one.name.cmp(&other.name));
        let zone = time::city_zone(&client).await?;
        let now = time::now().to_zoned_datetime(zone.clone());
        let mut known = Devices::new(&client, readings.district.as_ref(), None).await?;
        Ok(Self {
            kinds: Kinds::new(client.kinds().await?),
            zone,
            recording: known.read_with(&client, |known| Recording::read(files, known, &now)).await?,
            devices,
            listed,
            buses,
        })
    }
}

/// Returns the records of the timetable as registrations that set all their values.
async fn timetables(client: &Client) -> anyhow::Result<Vec<DeviceRegistration>> {
    let mut records = Vec::new();
    let mut pages = client.twins(TwinSelection { kind: Some(Timetable::NAME.to_owned()), ..TwinSelection::default() });
    while let Some(page) = pages.next().await? {
        for twin in page {
            let mut record = twin.device.unwrap_or_default();
            let values = twin.desired.into_iter().filter_map(|desired| Some((desired.attribute, desired.value?)));
            record.properties.extend(values);
            records.push(kvarter_server::registration_from_public(record, "device")?.1);
        }
    }
    Ok(records)
}

impl ThrowAwayNode {
    fn start(home: &Home, zone: Option<&str>) -> anyhow::Result<Self> {
        let mut command = home.cluster().node_command(1, &std::env::current_exe()?, None).into_std();
        command.arg("--stop-with-stdin");
        let is_foreign = |name: &str| FOREIGN_VARIABLES.iter().any(|prefix| name.starts_with(prefix));
        command.env_clear().envs(crate::server::environment().filter(|(name, _)| !is_foreign(name)));
        command.env("KVARTER_NODE__DISK__BALLAST_BYTES", "0").env("KVARTER_NODE__DISK__FREE_MIN_PERCENT", "0");
        command.envs(zone.map(|zone| ("KVARTER_NODE__CITY__TIME_ZONE", zone)));
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(File::create(home.cluster().node_log(1))?);
        Ok(Self(command.spawn().context("the replay's node cannot be started")?))
    }

    async fn connect(&mut self, home: &Home) -> anyhow::Result<Client> {
        let connection = ConnectionArguments::of_profile(home.cluster().client_profile());
        let deadline = Instant::now() + START_TIMEOUT;
        while self.0.try_wait()?.is_none() && Instant::now() < deadline {
            if let Ok(client) = connection.connect().await
                && let Ok(status) = client.cluster_status().await
                && status.shards.iter().all(|shard| shard.leader.is_some())
            {
                return Ok(client);
            }
            sleep(PAUSE).await;
        }
        let log = std::fs::read_to_string(home.cluster().node_log(1))?;
        Err(anyhow!("the replay's node has not started: {}", log.lines().last().unwrap_or("it has logged nothing")))
    }
}

impl Drop for ThrowAwayNode {
    fn drop(&mut self) {
        // If this fails, the node ends with its standard input.
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}
