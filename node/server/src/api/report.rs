//! Collects this node's diagnostics for support: the files of `kvarter debug bundle`.

use std::fmt::Write as _;

use kvarter_api::v1::node_report::File;

use crate::config::Config;
use crate::telemetry::{MetricsPage, recent_log};

/// Files in which Linux reports on this process and its machine.
const SYSTEM: [&str; 5] =
    ["/proc/self/status", "/proc/self/limits", "/proc/self/io", "/proc/loadavg", "/proc/pressure/cpu"];

/// Produces the node's diagnostic files. Including the settings is safe: they contain only the paths of keys, never
/// keys.
#[derive(Clone)]
pub(crate) struct Reporter {
    pub(crate) settings: Config,
    pub(crate) metrics: MetricsPage,
}

impl Reporter {
    pub(crate) fn files(&self) -> Vec<File> {
        let settings = toml::to_string_pretty(&self.settings).unwrap_or_else(|error| error.to_string());
        let metrics = self.metrics.render().unwrap_or_else(|error| error.to_string());
        let mut system = format!("kvarter {}\n", env!("CARGO_PKG_VERSION"));
        for file in SYSTEM {
            let text = std::fs::read_to_string(file).unwrap_or_else(|error| error.to_string());
            writeln!(system, "\n{file}\n{text}").expect("a string takes all");
        }
        let files =
            [("settings.toml", settings), ("metrics.txt", metrics), ("log.txt", recent_log()), ("system.txt", system)];
        files.map(|(name, text)| File { name: name.to_owned(), text }).into()
    }
}
