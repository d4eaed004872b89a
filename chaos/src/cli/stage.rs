//! `kvarter-chaos stage`: prepares the environment of a cluster before its first start.
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Subcommand;

use super::DATA_DIR;
use crate::stage::{self, Filler, FreeSpace};

#[derive(Debug, Subcommand)]
pub(super) enum StageCommand {
    /// Prepare what this machine supports, before the first start of the cluster, and print how to start it
    Make {
        /// Directory of the new cluster, as in `kvarter dev --data`
        #[arg(long, value_name = "DIR", default_value = DATA_DIR)]
        data: PathBuf,
        /// Number of nodes
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=9))]
        nodes: u64,
        /// Size of each disk; its file takes only the space of the data written
        #[arg(long, value_name = "GIB", default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=1024))]
        size: u64,
    },
    /// Remove all of this again, with the data on the disks; stop the cluster first
    Remove {
        /// Directory of the cluster
        #[arg(long, value_name = "DIR", default_value = DATA_DIR)]
        data: PathBuf,
    },
    /// Fill a disk until a node no longer has enough space; ends with this command
    Fill {
        /// Directory on the disk
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
}

impl StageCommand {
    #[tokio::main]
    pub(super) async fn run(self) -> anyhow::Result<ExitCode> {
        let mut out = std::io::stdout();
        match self {
            Self::Make { data, nodes, size } => {
                let made = stage::make(&data, nodes, size << 30).await?;
                for (part, lacks) in made.parts {
                    let outcome = lacks.map_or("made".to_owned(), |lacks| format!("skipped: {lacks}"));
                    writeln!(out, "{part}: {outcome}")?;
                }
                let (data, launcher) = (data.display(), made.launcher.display());
                writeln!(out, "start the cluster with: kvarter dev --idle --data {data} --launcher {launcher}")?;
            }
            Self::Remove { data } => {
                stage::remove(&data).await?;
                writeln!(out, "removed the disks, networks and clocks in {}", data.display())?;
            }
            Self::Fill { directory } => {
                let stop = kvarter_kit::stop_signal()?;
                let filler = Filler::within(directory);
                filler.fill(FreeSpace::Little)?;
                writeln!(out, "the disk is full until this command ends")?;
                stop.await;
                filler.remove()?;
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}
