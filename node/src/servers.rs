//! `kvarter server`: adds, replaces and retires servers in a directory from `kvarter setup` or `kvarter certs`.
//!
//! `roster` reads the servers, `change` plans and writes a change, and `references` keeps the lists that name servers.
//! Deliberately not here: calls to the cluster or to a server, so that it also works before a restore.

mod change;
mod document;
mod references;
mod roster;
#[cfg(test)]
mod tests;

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::ensure;

pub(crate) use self::change::Change;
pub(crate) use self::roster::{NamedHosts, Roster, check_servers};
use crate::certs::parse_node;

const SERVER: &str = "[NAME=]HOST[,HOST…]";

pub(crate) const HELP: &str = "\
Examples:
  kvarter server add city kv4.example
  kvarter server replace city kv3 kv5.example
  kvarter server replace city kv2 kv2=10.0.0.22     the same name at another address
  kvarter server retire city kv1
  kvarter server update city lamps/client.toml      a profile that is kept elsewhere

DIR is from `kvarter setup` or `kvarter certs`. These commands change only files: `cluster.join` of each node, \
`endpoints` of the edge and of profiles, and `servers` of parts. Other settings and all comments stay. They print the \
steps on the servers, and you can repeat them.

The files of a former server move to DIR/retired. Adding it again brings them back, with a new certificate.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ServerCommand {
    /// Print the host of each server, one per line
    List {
        /// The town's directory
        dir: PathBuf,
        /// Print NAME=HOST
        #[arg(long)]
        names: bool,
    },
    /// Add servers, with a copy of the first server's settings
    Add {
        /// The town's directory
        dir: PathBuf,
        /// The host names and addresses by which others reach each. Without NAME, it is named after its first host
        #[arg(value_name = SERVER, required = true, value_parser = parse_node)]
        servers: Vec<NamedHosts>,
    },
    /// Give a server's settings and parts to a new one, and retire it
    Replace {
        /// The town's directory
        dir: PathBuf,
        /// Name or host of the old server
        old: String,
        /// The new server
        #[arg(value_name = SERVER, value_parser = parse_node)]
        new: NamedHosts,
    },
    /// Take a server out of all files; at least three must remain
    Retire {
        /// The town's directory
        dir: PathBuf,
        /// Name or host of the server
        server: String,
    },
    /// Write the present servers into files that are out of date, such as those from a backup
    Update {
        /// The town's directory
        dir: PathBuf,
        /// Client profiles outside that directory
        #[arg(value_name = "PROFILE")]
        profiles: Vec<PathBuf>,
    },
}

impl ServerCommand {
    pub(crate) fn run(self) -> anyhow::Result<ExitCode> {
        let lines = self.execute()?;
        let text = if lines.is_empty() { "the files are up to date".to_owned() } else { lines.join("\n") };
        writeln!(std::io::stdout(), "{text}")?;
        Ok(ExitCode::SUCCESS)
    }

    /// Returns the lines to print.
    fn execute(self) -> anyhow::Result<Vec<String>> {
        let (Self::List { dir, .. }
        | Self::Add { dir, .. }
        | Self::Replace { dir, .. }
        | Self::Retire { dir, .. }
        | Self::Update { dir, .. }) = &self;
        let roster = Roster::read(dir)?;
        ensure!(
            !roster.present.is_empty(),
            "{} has no servers: name the directory from `kvarter setup`",
            dir.display()
        );
        let mut change = Change::new(&roster);
        match self {
            Self::List { names, .. } => return Ok(roster.listing(names)),
            Self::Add { servers, .. } => servers.iter().try_for_each(|server| change.add(server))?,
            Self::Replace { old, new, .. } => change.replace(roster.find(&old)?, &new)?,
            Self::Retire { server, .. } => change.retire(roster.find(&server)?),
            Self::Update { profiles, .. } => change.profiles = profiles,
        }
        change.write()
    }
}
