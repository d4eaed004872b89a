//! A publisher as a part: a table `[publish.NAME]` of `edge.toml`, or the options of `kvarter publish`.

use std::cell::RefCell;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use futures::future::LocalBoxFuture;
use jiff::Timestamp;
use kvarter_api::v1::{ClusterStatus, Position};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::failure::explained_if_of_a_call;
use kvarter_kit::part::{Context, Fault, Needs, Part, Settings, Sort, WorkStatus, options_as_keys, parse_options};
use kvarter_kit::{OUTAGE_MAX, log, through_outages, time};
use kvarter_model::version::STATED_USE_VERSION;
use kvarter_records::parts;
use tokio::time::{sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

use crate::bookmark::{self, Bookmark, BookmarkStore};
use crate::database::{MirrorContext, keep_in_step};
use crate::delivery::{Courier, DeliveryQueue};
use crate::destination::Destination;
use crate::feed::ends;
use crate::latest_kinds::LatestKinds;
use crate::options::PublishOptions;
use crate::selection::{DeviceSelection, PublishedKinds};
use crate::source::{ReadingSource, SourceContext};

pub(crate) const TABLE: &str = "publish";
/// How often the position is stored. After a crash, the successor repeats the readings of about this time.
const STORE_INTERVAL: Duration = Duration::from_secs(5);
/// How often a waiting publisher asks whether a restore has been confirmed.
const CONFIRMATION_INTERVAL: Duration = Duration::from_secs(2);
/// The timeout for storing the position at shutdown. It fits within the supervisor's grace period.
const LAST_STORE_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout for the calls of a probe, which would otherwise wait for a cluster that is unavailable.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct PublisherPart {
    pub(crate) name: String,
    pub(crate) twin: DeviceName,
    pub(crate) selection: DeviceSelection,
    pub(crate) target: Destination,
    /// Whether the target gets revisions.
    pub(crate) has_revisions: bool,
    /// The key that names the target.
    pub(crate) target_key: &'static str,
    pub(crate) files: Vec<PathBuf>,
    /// Whether the publisher runs as a standalone command, without a supervisor and a lease.
    pub(crate) is_alone: bool,
}

/// What a publisher has read from the cluster before it sends anything.
struct Beginning {
    kinds: PublishedKinds,
    bookmark: Bookmark,
    status: ClusterStatus,
}

/// Where and how a publisher runs.
pub(crate) struct Surroundings<'a> {
    pub(crate) client: &'a Client,
    pub(crate) work: &'a WorkStatus,
    /// The cluster's time.
    pub(crate) now: &'a dyn Fn() -> Timestamp,
    /// Ends when the publisher must stop, and says whether it may still write to its twin.
    pub(crate) stopped: LocalBoxFuture<'a, bool>,
}

/// The tables `[publish.NAME]`.
pub fn sort() -> Sort {
    let read = |settings: Settings| -> Result<Box<dyn Part>, Vec<Fault>> {
        let part = PublisherPart::new(settings.name, parse_options(&settings.table)?);
        Ok(Box::new(part.map_err(|fault| vec![in_file(&fault.key, &fault.cause)])?))
    };
    Sort { table: TABLE, is_named: true, inherited: &[], read: Box::new(read) }
}

fn in_file(key: &str, cause: &str) -> Fault {
    Fault::new(key, options_as_keys(cause))
}

async fn in_probe_time<T>(call: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    timeout(PROBE_TIMEOUT, call).await.unwrap_or_else(|_elapsed| Err(anyhow::anyhow!("the cluster does not answer")))
}

impl Part for PublisherPart {
    fn needs(&self) -> Needs {
        let grants = self.selection.grants(matches!(self.target, Destination::Database(_)));
        Needs { grants, files: self.files.clone(), ..Needs::default() }
    }

    fn probe(self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>> {
        Box::pin(async move {
            let mut tried = vec![(self.target_key, Box::pin(self.target.probe()).await)];
            if let Some(client) = client {
                match in_probe_time(Box::pin(self.selection.read_kinds(&client))).await {
                    Ok(_kinds) => {
                        let districts = in_probe_time(Box::pin(self.selection.check_districts(&client))).await;
                        tried.push(("district", districts));
                    }
                    Err(error) => tried.push(("kind", Err(error))),
                }
            }
            tried.into_iter().filter_map(|(key, tried)| Some(in_file(key, &format!("{:#}", tried.err()?)))).collect()
        })
    }

    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>> {
        Box::pin(async move {
            let connecting = Box::pin(context.connection.connect_for_outages(OUTAGE_MAX));
            let Some(client) = context.stop.run_until_cancelled(connecting).await.transpose()? else { return Ok(()) };
            let stopped = Box::pin(async {
                context.stop.cancelled().await;
                *context.lease.borrow()
            });
            let now = || time::of(client.clock());
            let surroundings = Surroundings { client: &client, work: &context.work, now: &now, stopped };
            tokio::select! {
                ended = Box::pin((*self).publish(surroundings)) => ended.map_err(explained_if_of_a_call),
                never = context.connection.follow_certificate(&client) => match never {},
            }
        })
    }
}

impl PublisherPart {
    pub(crate) fn new(name: String, options: PublishOptions) -> Result<Self, Fault> {
        let twin = DeviceName::from_short(&parts::record_name(&name));
        let twin =
            twin.map_err(|_malformed| Fault::new("", "its name must be lowercase letters, digits and hyphens"))?;
        let selection = options.selection()?;
        let files = options.files();
        let has_revisions = options.has_revisions();
        let (target_key, target) = options.target()?;
        let part = Self { name, twin, selection, target, has_revisions, target_key, files, is_alone: false };
        let first_start =
            Bookmark::default().resume(&part.selection.filter.districts, &part.digest(), &[], time::now());
        first_start.map_err(|error| Fault::new("district", error))?;
        Ok(part)
    }

    /// A digest that changes when the target needs all current values again. It depends on no secret.
    fn digest(&self) -> String {
        let DeviceSelection { filter, about_people } = &self.selection;
        let lists = [filter.districts.join(" "), filter.kinds.join(" ")].join(";");
        let text = format!("{lists};{:?};{about_people};{}", filter.labels, self.target);
        format!("{:016x}", xxh3_64(text.as_bytes()))
    }

    /// Waits while a restore holds back the orders to devices, since the restored values may be the wrong ones.
    ///
    /// Data about people wait for every restore, since a backup may contain a role that has been revoked since.
    async fn wait_for_confirmation(&self, client: &Client) -> anyhow::Result<ClusterStatus> {
        let mut has_logged = false;
        loop {
            let status = through_outages(|| client.cluster_status()).await?;
            let may_have_revoked_role = self.selection.about_people && status.unconfirmed_restore().is_some();
            if !status.is_holding_back_orders() && !may_have_revoked_role {
                return Ok(status);
            }
            if !has_logged {
                log("warning: the cluster was restored, so the publisher waits for `kvarter restore confirm`");
                has_logged = true;
            }
            sleep(CONFIRMATION_INTERVAL).await;
        }
    }

    async fn begin(&mut self, store: &mut BookmarkStore<'_>, now: &dyn Fn() -> Timestamp) -> anyhow::Result<Beginning> {
        let status = Box::pin(self.wait_for_confirmation(store.client)).await?;
        // If the town is restored after this point, storing the bookmark fails.
        store.cluster = store.client.cluster_id();
        store.is_upgraded = status.cluster_version >= STATED_USE_VERSION;
        let kinds = self.selection.read_kinds(store.client).await?;
        self.selection.check_districts(store.client).await?;
        let mut bookmark = store.load(&self.name).await?;
        // A database has a bookmark of its own, of which the twin shows a copy.
        if let Destination::Database(_) = self.target {
            ensure!(
                store.is_upgraded,
                "a database needs a cluster whose upgrade is finished: see `kvarter cluster status`"
            );
            return Ok(Beginning { kinds, bookmark, status });
        }
        bookmark.resume(&self.selection.filter.districts, &self.digest(), &status.restores, now())?;
        self.selection.filter.district_times = bookmark.district_times()?;
        let ends = ends(store.client, &self.selection.filter).await?;
        let cursor = |end: Position| (end.shard, bookmark.positions.get(&end.shard).copied().unwrap_or(end));
        bookmark.positions = ends.into_iter().map(cursor).collect();
        if bookmark.current_values_digest != self.digest() {
            bookmark.current_values_digest.clear();
        }
        // Without this, a successor would begin at later ends, and miss the readings in between.
        while !store.store(&bookmark).await? {
            sleep(STORE_INTERVAL).await;
        }
        Ok(Beginning { kinds, bookmark, status })
    }

    pub(crate) async fn publish(mut self, surroundings: Surroundings<'_>) -> anyhow::Result<()> {
        let Surroundings { client, work, now, mut stopped } = surroundings;
        let name = self.twin.clone();
        let own_status = self.is_alone.then_some(work);
        let mut store = BookmarkStore { client, name: &name, cluster: String::new(), own_status, is_upgraded: false };
        let Beginning { kinds, bookmark, status } = tokio::select! {
            begun = Box::pin(self.begin(&mut store, now)) => begun?,
            _has_lease = &mut stopped => return Ok(()),
        };
        log(format_args!("publishes to {}; see `kvarter twin get {}`", self.target, name.short()));

        let digest = self.digest();
        let selected_since = Timestamp::from_microsecond(bookmark.digest_us)?;
        let bookmark = RefCell::new(bookmark);
        let selection = &self.selection;
        let cluster = &store.cluster.clone();
        let has_own_position = matches!(self.target, Destination::Database(_));
        let sending = async {
            let target = match self.target {
                Destination::Messages(target) => target,
                Destination::Database(target) => {
                    let (target, name, status, digest, shown) = (&*target, &*self.name, &status, &*digest, &bookmark);
                    let context =
                        MirrorContext { client, target, name, cluster, status, selection, digest, shown, work, now };
                    return Box::pin(keep_in_step(context)).await;
                }
            };
            let kinds = &LatestKinds::new(client, selection, kinds);
            let mut courier = Courier { target, digest: &digest, bookmark: &bookmark, work, failures: 0 };
            let (has_revisions, restores) = (self.has_revisions, bookmark::count(&status.restores));
            let context =
                SourceContext { client, cluster, selection, kinds, has_revisions, selected_since, restores, now };
            tokio::select! {
                ended = Box::pin(keep_delivering(context, &mut courier)) => ended,
                ended = Box::pin(kinds.keep_refreshing()) => ended,
            }
        };
        let has_lease = tokio::select! {
            Err(error) = Box::pin(sending) => return Err(error),
            Err(error) = Box::pin(keep_storing(&mut store, &bookmark)) => return Err(error),
            has_lease = &mut stopped => has_lease,
        };
        let last = bookmark.take();
        let has_failed =
            has_lease && !matches!(timeout(LAST_STORE_TIMEOUT, Box::pin(store.store(&last))).await, Ok(Ok(true)));
        if has_failed && !has_own_position {
            log("has not stored its last position, so the next start repeats some readings");
        }
        Ok(())
    }
}

/// Begins again at the bookmark whenever the courier gives up a batch.
async fn keep_delivering(context: SourceContext<'_>, courier: &mut Courier<'_>) -> anyhow::Result<!> {
    loop {
        let (queue, steps) = DeliveryQueue::new();
        let source = ReadingSource::new(context, &courier.bookmark.borrow(), queue);
        tokio::select! {
            // A source that has failed closes the queue, and its error must win.
            biased;
            Err(error) = Box::pin(source.run()) => return Err(error),
            () = Box::pin(courier.run(steps, context.now)) => {}
        }
    }
}

async fn keep_storing(store: &mut BookmarkStore<'_>, bookmark: &RefCell<Bookmark>) -> anyhow::Result<!> {
    loop {
        sleep(STORE_INTERVAL).await;
        if !store.is_upgraded {
            let status = Box::pin(store.client.cluster_status()).await;
            store.is_upgraded = status.is_ok_and(|status| status.cluster_version >= STATED_USE_VERSION);
        }
        let acknowledged = bookmark.borrow().clone();
        store.store(&acknowledged).await?;
    }
}

#[cfg(test)]
mod tests {
    use kvarter_kit::part::Placement;

    use super::*;

    fn needs(table: &str) -> Result<Needs, Vec<Fault>> {
        kvarter_testing::use_ring();
        let table = table.parse().unwrap();
        let settings = Settings { name: "levels".to_owned(), table, state_dir: "state".into(), server: None };
        (sort().read)(settings).map(|part| part.needs())
    }

    #[test]
    fn a_publisher_runs_once_and_asks_an_admin_for_data_about_people() {
        let needs = needs("broker = 'mqtt://localhost'\nkind = ['water_meter']\nabout_people = true").unwrap();
        assert_eq!(needs.placement, Placement::Once);
        assert_eq!(needs.grants.iter().map(|grant| grant.role).collect::<Vec<_>>(), ["reader", "discloser"]);
        assert!(needs.grants.iter().all(|grant| grant.scope.kinds == ["water_meter"]));
    }

    #[test]
    fn more_districts_than_the_twin_can_hold_are_refused_before_the_start() {
        let table = |count| {
            let districts = Vec::from_iter((0..count).map(|number| format!("quay-{number:04}")));
            format!("webhook = 'http://localhost'\ndistrict = {districts:?}")
        };
        assert_eq!(needs(&table(180)).unwrap().placement, Placement::Once);
        let fault = needs(&table(190)).unwrap_err().remove(0);
        assert_eq!(fault.key, "district");
        assert!(fault.cause.contains("divide them among several publishers"), "{fault:?}");
    }

    #[test]
    fn a_fault_names_its_key_and_quotes_no_secret() {
        let cases = [
            ("kind = ['noise']", ""),
            ("broker = 'mqtt://localhost'\nwebhook = 'http://localhost/s3cret'", ""),
            ("webhook = 'localhost/s3cret'", "webhook"),
            ("webhook = 'http://localhost'\nheader = ['s3cret']", "header"),
            ("webhook = 'http://localhost'\nheader = ['X-Key=s3cret', 'x-key=s3cret']", "header"),
            ("webhook = 'http://localhost'\nheader_file = 'no/such/file'", "header_file"),
            ("webhook = 'http://localhost'\nabout_people = true", "about_people"),
            ("broker = 'mqtt://localhost'\ntopic = 'town/#'", "topic"),
            ("postgres = 'postgres://anna:s3cret@localhost/town'", "postgres"),
            ("postgres = 'postgres://localhost'", "postgres"),
            ("postgres = 'postgres://localhost/town'\nkind = ['heat_meter']\nabout_people = true", "about_people"),
            ("postgres = 'postgres://localhost/town'\nwebhook = 'http://localhost/s3cret'", ""),
        ];
        for (table, key) in cases {
            let faults = needs(table).unwrap_err();
            assert_eq!(faults[0].key, key, "{table}");
            assert!(!faults[0].cause.contains("s3cret"), "{faults:?}");
        }
    }
}
