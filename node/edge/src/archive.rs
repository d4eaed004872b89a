//! The archive: a subscriber that writes the feed to sealed files.
//!
//! One task reads the feed and one thread writes. The queue between them is bounded, so a slow disk slows the reading.
//! The directory belongs to one town, and the positions in its files to one cluster of that town.

mod arguments;
mod part;

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::pin::{Pin, pin};
use std::time::Duration;

use anyhow::Context;
use kvarter_api::v1::{FeedFilter, FeedMessage, Position, SubscribeRequest};
use kvarter_api::{ApiError, Client, Subscription};
use kvarter_kit::part::unless_stuck;
use kvarter_kit::town::log_refusals;
use kvarter_kit::{log, through_outages, time};
use kvarter_records::parts;
use prost_types::Timestamp;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

pub use self::arguments::{ArchiveArguments, Devices};
pub use self::part::sort;
use crate::history::{Archive, SealedFile, SegmentBounds, show};
use crate::town;

/// Messages that wait for the disk; each has a few thousand facts at most.
const MESSAGES_MAX: usize = 32;
/// How often the age of files is checked.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A writer that takes no message from its full queue for this long hangs.
const WRITE_TIMEOUT: Duration = Duration::from_mins(2);
/// Has the id of the cluster whose feed the files continue.
const CLUSTER_FILE: &str = "cluster";

enum WriterInput {
    Message(Box<FeedMessage>),
    /// A moment to check the age of files.
    Tick,
}

/// Why the reading of one cluster's feed has ended.
enum End {
    Stopped,
    Failed(ApiError),
    Restored,
}

/// What stays the same when the town is restored.
struct Archiver<'a, F> {
    client: &'a Client,
    dir: PathBuf,
    filter: FeedFilter,
    bounds: SegmentBounds,
    on_sealed: F,
}

/// Writes the feed to files until `stop` ends. An error of `on_sealed` ends it, too.
pub async fn run(
    client: &Client,
    arguments: &ArchiveArguments,
    on_sealed: impl Fn(&SealedFile) -> io::Result<()> + Clone + Send + 'static,
    stop: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    let mut filter = arguments.devices.filter()?;
    filter.districts.sort();
    filter.kinds.sort();
    let dir = arguments.dir.clone();
    // The feed has personal data, so other users get no access.
    DirBuilder::new().recursive(true).mode(0o770).create(&dir).with_context(|| dir.display().to_string())?;
    let starting = async {
        town::keep(client, &dir).await?;
        anyhow::Ok(client.cluster_status().await?.cluster)
    };
    let mut stop = pin!(stop);
    let cluster = tokio::select! {
        cluster = starting => cluster?,
        () = &mut stop => return Ok(()),
    };
    let bounds = SegmentBounds { bytes: arguments.segment_bytes, age: arguments.segment_age };
    let archiver = Archiver { client, dir, filter, bounds, on_sealed };
    tokio::select! {
        ended = archiver.run(cluster, stop) => ended,
        never = log_refusals(client) => match never {},
    }
}

/// A line for people.
pub fn sealed_text(sealed: &SealedFile) -> String {
    let SealedFile { file, account } = sealed;
    let path = file.path.display();
    format!("sealed {path}: {} facts, {} gaps, up to {}", account.facts, account.gaps, show(&account.next))
}

impl<F: Fn(&SealedFile) -> io::Result<()> + Clone + Send + 'static> Archiver<'_, F> {
    /// Outlasts outages and restores.
    async fn run(&self, mut cluster: String, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
        let mut stop = pin!(stop);
        loop {
            let refusal = match self.archive(&cluster, stop.as_mut()).await? {
                End::Stopped => return Ok(()),
                End::Failed(error @ ApiError::Rejected { .. }) => Some(error),
                End::Failed(error) => {
                    log(format_args!("waiting for the cluster: {error}"));
                    None
                }
                End::Restored => None,
            };
            let status = tokio::select! {
                status = through_outages(|| self.client.cluster_status()) => status?,
                () = &mut stop => return Ok(()),
            };
            match refusal {
                // A restored cluster refuses cursors that are ahead of it.
                Some(error) if status.cluster == cluster => return Err(error.into()),
                _ => cluster = status.cluster,
            }
        }
    }

    /// Writes the feed of `cluster`, and seals the files at the end.
    async fn archive(&self, cluster: &str, stop: Pin<&mut impl Future<Output = ()>>) -> anyhow::Result<End> {
        let (dir, filter, bounds) = (self.dir.clone(), self.filter.clone(), self.bounds);
        let mut archive = tokio::task::spawn_blocking(move || Archive::open(&dir, filter, bounds, now())).await??;
        let mut feed = self.subscribe(cluster, &mut archive).await?;

        let (inputs_tx, inputs) = mpsc::channel(MESSAGES_MAX);
        let on_sealed = self.on_sealed.clone();
        let mut writing = tokio::task::spawn_blocking(move || write(archive, inputs, on_sealed));
        let is_restored = || ![cluster, ""].contains(&&*self.client.cluster_id());
        let end = tokio::select! {
            end = pass_on(&mut feed, is_restored, &inputs_tx) => end?,
            () = stop => End::Stopped,
            failed = &mut writing => return Err(failed?.err().unwrap_or_else(|| anyhow::anyhow!("the writer ended by itself"))),
        };
        // The writer seals its files and ends.
        drop(inputs_tx);
        writing.await??;
        Ok(end)
    }

    /// Subscribes to every shard that the filter can match, each from the end of its files.
    async fn subscribe(&self, cluster: &str, archive: &mut Archive) -> anyhow::Result<Subscription> {
        let request = SubscribeRequest {
            filter: Some(self.filter.clone()),
            without_personal_data: true,
            with_reasons: true,
            ..SubscribeRequest::default()
        };
        // The first subscription only serves to list the shards, and where their feeds begin.
        let firsts =
            self.client.subscribe(SubscribeRequest { from_beginning: true, ..request.clone() }).await?.cursors();
        follow_restore(&self.dir, cluster, &firsts, archive)?;
        let cursors = archive.cursors(firsts.iter().map(|first| first.shard));
        Ok(self.client.subscribe(SubscribeRequest { cursors, ..request }).await?)
    }
}

/// A restored feed begins far after that of its backup, which gives a gap. But two restores of the same backups use the
/// same positions, so the files of the first one have to make way.
fn follow_restore(dir: &Path, cluster: &str, firsts: &[Position], archive: &mut Archive) -> anyhow::Result<()> {
    let file = dir.join(CLUSTER_FILE);
    match town::read_id(&file)? {
        Some(before) if before == cluster => return Ok(()),
        Some(before) => {
            log("the town was restored from a backup; the archive goes on");
            let folder = dir.join(format!("cluster-{before}"));
            if archive.set_aside(firsts, &folder)? {
                log(format_args!("files that are ahead of the restored feed are now in {}", folder.display()));
            }
        }
        None => {}
    }
    town::write_id(&file, cluster)
}

/// Passes on messages of the feed until it fails, or comes from another cluster. An error: the writer hangs.
async fn pass_on(
    feed: &mut Subscription,
    is_restored: impl Fn() -> bool,
    inputs: &mpsc::Sender<WriterInput>,
) -> anyhow::Result<End> {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let next = tokio::select! {
            message = feed.next() => match message {
                Ok(mut message) => {
                    message.facts.retain(|fact| !parts::is_renewal(fact));
                    WriterInput::Message(Box::new(message))
                }
                Err(error) => return Ok(End::Failed(error)),
            },
            _ = ticks.tick() => WriterInput::Tick,
        };
        if is_restored() {
            return Ok(End::Restored);
        }
        if unless_stuck(WRITE_TIMEOUT, inputs.send(next)).await?.is_err() {
            // The writer reports its own error.
            std::future::pending::<()>().await;
        }
    }
}

/// Writes until the queue is closed, then seals the open files.
fn write(
    mut archive: Archive,
    mut inputs: mpsc::Receiver<WriterInput>,
    on_sealed: impl Fn(&SealedFile) -> io::Result<()>,
) -> anyhow::Result<()> {
    while let Some(next) = inputs.blocking_recv() {
        let sealed = match next {
            WriterInput::Message(message) => Vec::from_iter(archive.take(*message, now())?),
            WriterInput::Tick => archive.seal_old(now())?,
        };
        sealed.iter().try_for_each(&on_sealed)?;
    }
    archive.seal_all(now())?.iter().try_for_each(&on_sealed)?;
    Ok(())
}

fn now() -> Timestamp {
    time::to_message(time::now())
}
