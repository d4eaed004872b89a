//! `kvarter feed archive`: a subscriber that writes the feed to sealed files.
//!
//! One task reads the feed and one thread writes. The queue between them is bounded, so a slow disk slows the reading.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use kvarter_api::v1::{FeedFilter, FeedMessage, SubscribeRequest};
use kvarter_api::{Client, Subscription};
use kvarter_cluster::Ports;
use kvarter_connectors::stop_signal;
use prost_types::Timestamp;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

use super::{Devices, cursor};
use crate::history::{Archive, SealedFile, SegmentBounds};
use crate::json::fields;
use crate::output::Output;
use crate::{duration, json};
use kvarter_server::timestamp;

/// Messages that wait for the disk; each has a few thousand facts at most.
const MESSAGES_MAX: usize = 32;
/// How often the age of files is checked.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  kvarter feed archive --dir /var/lib/kvarter/history
  kvarter feed archive --dir harbour --district harbour --segment-age 24h
  kvarter history verify /var/lib/kvarter/history       nothing missing, nothing changed
  kvarter history cat harbour --json                    the facts, as `feed watch` prints them

Begins with the oldest fact that the cluster keeps. After a stop or a crash, start it again: it continues where the \
files end, and nothing is missing or repeated. If the cluster no longer keeps some of the facts by then, the files \
have a gap. The files are length-delimited protobuf: see kvarter/v1/history.proto.")]
pub(crate) struct ArchiveArguments {
    /// Directory for the files; created if missing
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    devices: Devices,
    /// Begin a new file when one reaches this size ...
    #[arg(long, value_name = "BYTES", default_value_t = 64 << 20, value_parser = clap::value_parser!(u64).range(1..=1 << 40))]
    segment_bytes: u64,
    /// ... or at this age
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = duration::parse)]
    segment_age: Duration,
}

/// A message to the writing thread.
enum Told {
    Message(Box<FeedMessage>),
    /// A moment to check the age of files.
    Tick,
}

impl ArchiveArguments {
    pub(super) async fn run(self, client: &Client, output: &Output) -> anyhow::Result<ExitCode> {
        let stop = stop_signal().context("cannot install signal handlers")?;
        let mut filter = self.devices.filter()?;
        filter.districts.sort();
        filter.kinds.sort();
        let bounds = SegmentBounds { bytes: self.segment_bytes, age: self.segment_age };
        let (dir, of_files) = (self.dir, filter.clone());
        let archive =
            tokio::task::spawn_blocking(move || Archive::open(&dir, of_files, bounds, now(&Ports::system()))).await??;
        let mut feed = subscribe(client, filter, &archive).await?;

        let (told_tx, told) = mpsc::channel(MESSAGES_MAX);
        let mut lines = Output::new(output.is_json());
        let mut writing = tokio::task::spawn_blocking(move || write(archive, told, &mut lines));
        let reading = pass_on(&mut feed, &told_tx);
        let ended = tokio::select! {
            error = reading => Err(error),
            () = stop => Ok(()),
            failed = &mut writing => return Err(failed?.err().unwrap_or_else(|| anyhow::anyhow!("the writer ended by itself"))),
        };
        // The writer seals its files and ends.
        drop(told_tx);
        writing.await??;
        ended.map(|()| ExitCode::SUCCESS)
    }
}

/// Subscribes to every shard that the filter can match, each from the end of its files.
async fn subscribe(client: &Client, filter: FeedFilter, archive: &Archive) -> anyhow::Result<Subscription> {
    let request = SubscribeRequest {
        filter: Some(filter),
        without_personal_data: true,
        with_reasons: true,
        ..SubscribeRequest::default()
    };
    // The first subscription only serves to list the shards.
    let shards = client.subscribe(request.clone()).await?.cursors();
    let cursors = archive.cursors(shards.into_iter().map(|cursor| cursor.shard));
    Ok(client.subscribe(SubscribeRequest { cursors, ..request }).await?)
}

/// Passes on messages of the feed until the feed or the writer fails.
async fn pass_on(feed: &mut Subscription, told: &mpsc::Sender<Told>) -> anyhow::Error {
    let mut ticks = interval(LOOK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let next = tokio::select! {
            message = feed.next() => match message {
                Ok(message) => Told::Message(Box::new(message)),
                Err(error) => return error.into(),
            },
            _ = ticks.tick() => Told::Tick,
        };
        if told.send(next).await.is_err() {
            // The writer reports its own error.
            std::future::pending::<()>().await;
        }
    }
}

/// Writes until the queue is closed, then seals the open files.
fn write(mut archive: Archive, mut told: mpsc::Receiver<Told>, output: &mut Output) -> anyhow::Result<()> {
    let ports = Ports::system();
    while let Some(next) = told.blocking_recv() {
        match next {
            Told::Message(message) => {
                if let Some(sealed) = archive.take(*message, now(&ports))? {
                    print(&sealed, output)?;
                }
            }
            Told::Tick => {
                for sealed in archive.seal_old(now(&ports))? {
                    print(&sealed, output)?;
                }
            }
        }
    }
    for sealed in archive.seal_all(now(&ports))? {
        print(&sealed, output)?;
    }
    Ok(())
}

fn print(sealed: &SealedFile, output: &mut Output) -> std::io::Result<()> {
    let (path, account) = (sealed.file.path.display().to_string(), &sealed.account);
    let text =
        format!("sealed {path}: {} facts, {} gaps, up to {}", account.facts, account.gaps, cursor(&account.next));
    let next = json::position(Some(&account.next));
    output.say(&fields!(account: facts, gaps; "sealed": path, "next": next), text)
}

fn now(ports: &Ports) -> Timestamp {
    timestamp(ports.clock.now().0)
}
