//! What messages need to know about the town: its time zone, the address of its page, its kinds, and titles of twins.
//!
//! A loop of its own reads them. A message goes without whatever is missing, and has names instead of titles.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{ReportedAttribute, Twin};
use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_control::resolve;
use kvarter_conventions::{district_of_short, last_part};
use kvarter_kit::mail::host_name;
use kvarter_model::CITY;
use kvarter_records::catalog::Kinds;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::incidents::incident_of;
use super::log::Log;
use super::watcher::Snapshot;
use crate::record::Alarm;

/// How long a poll waits for a look-up that has neither succeeded nor failed.
const LOOK_UP_WAIT: Duration = Duration::from_secs(1);
/// Changed kinds and titles are noticed after this time.
const REFRESH_INTERVAL: Duration = Duration::from_secs(60);
/// Titles rarely change, so a shard without a leader may answer.
const STALENESS_MAX: Duration = Duration::from_secs(600);

type Names = BTreeSet<DeviceName>;

/// What the messages about one snapshot need.
#[derive(Clone, Default)]
pub(super) struct Wanted {
    names: Names,
    digest: String,
}

#[derive(Default)]
pub(super) struct Glossary {
    /// The notifier's machine.
    pub(super) host: String,
    /// `None` until the cluster has answered.
    pub(super) zone: Option<TimeZone>,
    pub(super) kinds: Kinds,
    /// Only those that can be silent have readings, without values. `None`: it was not found.
    pub(super) twins: BTreeMap<DeviceName, Option<Twin>>,
    pub(super) configured_page: Option<String>,
    page_of_cluster: Option<String>,
    districts: Vec<String>,
    /// The digest of the snapshot for which the cluster's status was last asked for.
    status_digest: String,
}

impl Glossary {
    pub(super) fn new(configured_page: Option<String>) -> Self {
        Self { host: host_name(), configured_page, ..Self::default() }
    }

    /// The address of a view such as `/alarms`; `None` if that of the page is not known.
    pub(super) fn link(&self, view: &str) -> Option<String> {
        self.configured_page.as_ref().or(self.page_of_cluster.as_ref()).map(|page| format!("{page}{view}"))
    }

    /// The twins whose titles the messages about `alarms` may have.
    fn names<'a>(&self, alarms: impl Iterator<Item = &'a Alarm>) -> Names {
        let mut names: Vec<String> = self.districts.iter().map(|district| format!("{district}/district")).collect();
        for alarm in alarms {
            names.push(alarm.source.clone());
            names.push(format!("{}/district", district_of_short(&alarm.source)));
            names.extend_from_slice(alarm.named_members());
            names.extend(incident_of(alarm).map(|incident| format!("{CITY}/{incident}")));
            let words = alarm.description.split([' ', ',', ';', ':']);
            names.extend(words.filter(|word| word.contains(['-', '/'])).map(|id| resolve(id, &alarm.source)));
        }
        names.iter().filter_map(|name| DeviceName::from_short(name).ok()).collect()
    }
}

/// Asks [`follow`] for what the messages about `snapshot` need. Returns at once if that is known.
pub(super) async fn look_up(snapshot: &Snapshot, wanted: &watch::Sender<Wanted>, glossary: &watch::Sender<Glossary>) {
    let alarms = snapshot.alarms.iter().chain(snapshot.work_orders.as_deref().unwrap_or_default());
    let names = glossary.borrow().names(alarms);
    wanted.send_replace(Wanted { names: names.clone(), digest: snapshot.digest.clone() });
    let is_complete = |known: &Glossary| {
        let has_status = known.zone.is_some() && known.status_digest == snapshot.digest;
        has_status && known.kinds.iter().next().is_some() && names.iter().all(|name| known.twins.contains_key(name))
    };
    drop(timeout(LOOK_UP_WAIT, glossary.subscribe().wait_for(is_complete)).await);
}

/// Completes `glossary` after each [`look_up`]. Ends only if the output cannot be written.
pub(super) async fn follow(
    client: &Client,
    mut wanted: watch::Receiver<Wanted>,
    glossary: &watch::Sender<Glossary>,
    log: Log,
) -> anyhow::Result<!> {
    let mut refreshed: Option<Instant> = None;
    let mut is_failing = false;
    loop {
        wanted.changed().await?;
        let Wanted { names, digest } = wanted.borrow_and_update().clone();
        let is_refresh = refreshed.is_none_or(|at| at.elapsed() >= REFRESH_INTERVAL);
        let needs_status = is_refresh || is_failing || glossary.borrow().status_digest != digest;
        let status = async { if needs_status { read_status(client, digest, glossary).await } else { Ok(()) } };
        let read_kinds = async {
            if is_refresh {
                let kinds = client.kinds().await?;
                glossary.send_modify(|known| known.kinds = Kinds::new(kinds));
                refreshed = Some(Instant::now());
            }
            Ok::<(), ApiError>(())
        };
        let (status, kinds, twins) = tokio::join!(status, read_kinds, read_twins(client, &names, is_refresh, glossary));
        let read = status.and(kinds).and(twins);
        match &read {
            Err(error) if !is_failing => log.error(&format!("messages may lack titles: {error}"))?,
            _ => {}
        }
        is_failing = read.is_err();
    }
}

/// The page is that of the node which answers. So it is read before new messages, whose links must not lead to a lost node.
async fn read_status(client: &Client, digest: String, glossary: &watch::Sender<Glossary>) -> Result<(), ApiError> {
    let read = client.cluster_status().await;
    glossary.send_modify(|known| {
        known.status_digest = digest;
        let Ok(status) = &read else { return };
        known.zone = Some(TimeZone::get(&status.time_zone).unwrap_or(TimeZone::UTC));
        known.districts = status.districts.iter().map(|district| last_part(&district.name).to_owned()).collect();
        known.page_of_cluster = Some(status.page_address.clone()).filter(|address| !address.is_empty());
    });
    read.map(drop)
}

fn without_value(reading: &ReportedAttribute) -> ReportedAttribute {
    ReportedAttribute {
        attribute: reading.attribute.clone(),
        observe_time: reading.observe_time,
        ..ReportedAttribute::default()
    }
}

/// Twins that cannot be read count as not found until the next refresh, so that no poll waits for them.
async fn read_twins(
    client: &Client,
    names: &Names,
    is_refresh: bool,
    glossary: &watch::Sender<Glossary>,
) -> Result<(), ApiError> {
    let is_asked = |name: &&DeviceName| is_refresh || !glossary.borrow().twins.contains_key(*name);
    let asked: Vec<DeviceName> = names.iter().filter(is_asked).cloned().collect();
    let read = client.twins_named(&asked, STALENESS_MAX).await;
    glossary.send_modify(|known| {
        if is_refresh {
            known.twins.retain(|name, _| names.contains(name));
        }
        for name in asked {
            known.twins.entry(name).or_default();
        }
        for twin in read.iter().flatten() {
            let Some(name) = twin.device.as_ref().and_then(|device| device.name.parse().ok()) else { continue };
            let reported =
                if twin.reporting.is_some() { twin.reported.iter().map(without_value).collect() } else { Vec::new() };
            let twin = Twin { device: twin.device.clone(), reported, desired: twin.desired.clone(), ..Twin::default() };
            known.twins.insert(name, Some(twin));
        }
    });
    read.map(drop)
}
