//! A part: a client that runs for long, such as a connector or the portal. Start at [`Part`].
//!
//! `kvarter edge` supervises many parts, and a part's own command runs one through [`run_alone`]. Deliberately not here:
//! leases, restarts and the file `edge.toml`, which are in `node/edge`.

mod fence;
mod options;
pub mod place;
mod typed;
mod work;

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Context as _;
use futures::future::LocalBoxFuture;
use kvarter_api::Client;
use kvarter_api::v1::AccessScope;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub use self::fence::{Fence, FencedStream};
pub use self::options::{did_you_mean, options_as_keys, parse_options};
pub use self::typed::parse_typed;
pub use self::work::{WorkStatus, unless_stuck};
use crate::{ConnectionArguments, stop_signal, watchdog};

/// The settings of a part, with the files that they name already read. Each start reads them anew.
pub trait Part {
    fn needs(&self) -> Needs;

    /// Tries each connection, and changes no data anywhere. `client` has the part's credential; it is absent if the
    /// cluster cannot be called with it. It must not disturb the same part where that runs.
    fn probe(self: Box<Self>, client: Option<Client>) -> LocalBoxFuture<'static, Vec<Fault>>;

    /// Compares the part's settings with the equipment that it would serve, under the same rules as [`Part::probe`]. The
    /// result is the same on every server, so standbys do not call it.
    fn inspect(self: Box<Self>, _client: Option<Client>) -> LocalBoxFuture<'static, Inspection> {
        Box::pin(async { Inspection::default() })
    }

    /// Runs until `context.stop` is cancelled, and then finishes what it has begun. A supervisor may drop the future
    /// some seconds after that, and starts the part again if it ends earlier.
    fn run(self: Box<Self>, context: Context) -> LocalBoxFuture<'static, anyhow::Result<()>>;
}

/// The result of [`Part::inspect`].
#[derive(Debug, Default)]
pub struct Inspection {
    pub faults: Vec<Fault>,
    /// What could not be compared, each with the cause.
    pub untested: Vec<String>,
}

/// What a part needs of its servers and of the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Needs {
    pub placement: Placement,
    /// The least roles with which it works.
    pub grants: Vec<Grant>,
    /// Files that it reads when it starts. A reload restarts it if one has changed.
    pub files: Vec<PathBuf>,
    /// The addresses on which it listens, each with the key that names it.
    pub listens: Vec<(&'static str, SocketAddr)>,
    /// Keys that name a directory with lasting data. Such a part needs one server, or a directory that all share.
    pub directories: Vec<&'static str>,
    /// Threads for its tasks, beside its own.
    pub workers: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Placement {
    /// On the server that holds its lease. It is stopped before that lease can end.
    #[default]
    Once,
    /// Like `Once`, but only a known successor stops it. While [`Context::lease`] is false it writes nothing to the
    /// cluster, and only hands back devices whose holds end.
    OnceWithHandBack,
    Everywhere,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Grant {
    pub role: &'static str,
    /// The default is the whole city.
    pub scope: AccessScope,
}

/// What a running part is given.
pub struct Context {
    pub connection: ConnectionArguments,
    pub stop: CancellationToken,
    /// Whether this process may write as the part. Always true for a part that runs everywhere or alone.
    pub lease: watch::Receiver<bool>,
    pub work: WorkStatus,
}

/// What is wrong with the settings of a part, or with what they name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The key in the part's table, such as `broker` or `receiver.1.webhook`. Empty: the whole table.
    pub key: String,
    /// Names the cause and the next step. It has no secret.
    pub cause: String,
}

impl Fault {
    pub fn new(key: &str, cause: impl fmt::Display) -> Self {
        Self { key: key.to_owned(), cause: format!("{cause:#}") }
    }
}

/// The table of one part in `edge.toml`.
#[derive(Clone, Debug, PartialEq)]
pub struct Settings {
    /// `bins` for `[connect.bins]`, and `portal` for `[portal]`.
    pub name: String,
    /// Without the keys that the supervisor reads itself. Relative paths start at the working directory.
    pub table: toml::Table,
    /// For what the part keeps on this server only. It may not exist yet.
    pub state_dir: PathBuf,
    /// The server that runs it. `None` if the file is read for all servers.
    pub server: Option<String>,
}

/// A table that `edge.toml` can have, and the code that it runs.
pub struct Sort {
    /// Such as `connect` or `portal`.
    pub table: &'static str,
    /// Whether there can be many, as `[connect.NAME]`.
    pub is_named: bool,
    /// Its keys whose default is elsewhere in the file, each with the dotted path of that default.
    pub inherited: &'static [(&'static str, &'static str)],
    pub read: Box<Reader>,
}

/// Reads settings and their files. It creates nothing, and uses no network.
pub type Reader = dyn Fn(Settings) -> Result<Box<dyn Part>, Vec<Fault>> + Send + Sync;

impl Needs {
    /// A runtime for the part alone. Its threads log with the calling thread's label.
    pub fn runtime(&self) -> std::io::Result<tokio::runtime::Runtime> {
        let mut builder = if self.workers == 0 {
            tokio::runtime::Builder::new_current_thread()
        } else {
            let mut builder = tokio::runtime::Builder::new_multi_thread();
            builder.worker_threads(self.workers);
            builder
        };
        let label = crate::log::label();
        builder.on_thread_start(move || crate::label_log(&label)).enable_all().build()
    }
}

/// Runs `part` in this thread until a signal stops it.
pub fn run_alone(part: Box<dyn Part>, connection: ConnectionArguments) -> anyhow::Result<()> {
    let runtime = part.needs().runtime()?;
    let ended = runtime.block_on(async {
        let signal = stop_signal().context("cannot install signal handlers")?;
        let stop = CancellationToken::new();
        let (_always, lease) = watch::channel(true);
        let mut running = part.run(Context { connection, stop: stop.clone(), lease, work: WorkStatus::default() });
        tokio::select! {
            ended = &mut running => return ended,
            () = signal => stop.cancel(),
            never = watchdog::feed(|| true) => match never {},
        }
        running.await
    });
    // A thread may still wait for standard input.
    runtime.shutdown_background();
    ended
}
