//! `kvarter feed archive`: runs the archive of `node/edge`, and prints each file that it seals.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use kvarter_api::Client;
use kvarter_edge::archive;
use kvarter_edge::history::{SealedFile, SegmentBounds};
use kvarter_kit::output::Output;
use kvarter_kit::stop_signal;

use super::{Devices, cursor};
use crate::json::fields;
use crate::{duration, json};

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

impl ArchiveArguments {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let stop = stop_signal().context("cannot install signal handlers")?;
        let bounds = SegmentBounds { bytes: self.segment_bytes, age: self.segment_age };
        archive::run(client, self.dir, self.devices.filter()?, bounds, move |sealed| print(sealed, output), stop).await
    }
}

fn print(sealed: &SealedFile, output: Output) -> std::io::Result<()> {
    let (path, account) = (sealed.file.path.display().to_string(), &sealed.account);
    let text =
        format!("sealed {path}: {} facts, {} gaps, up to {}", account.facts, account.gaps, cursor(&account.next));
    let next = json::position(Some(&account.next));
    output.say(&fields!(account: facts, gaps; "sealed": path, "next": next), text)
}
