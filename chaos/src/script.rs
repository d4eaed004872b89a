//! A drill as data: a load, faults in time, and expectations.
//!
//! Start at [`Script::open`]. `timeline` expands the faults into steps, `victim` says which nodes they affect, and `value`
//! reads the forms of values. Nothing here knows a running cluster.
mod built_in;
mod entry;
#[cfg(test)]
mod tests;
mod timeline;
mod value;
mod victim;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{anyhow, ensure};
use kvarter_kit::file::directory_of;
use serde::Deserialize;
use toml::Spanned;

use crate::expectation::Metric;
use crate::remote::Node;
pub(crate) use built_in::{BUILT_IN, DRILLS};
pub(crate) use entry::FaultEntry;
pub(crate) use timeline::Step;
pub(crate) use value::{Between, Text, TimeRange, Words, unknown};
use value::{Nodes, Time, one_or_more};
pub(crate) use victim::{Choice, Layout, Victim, busiest_leader};

/// The checkers keep a record of each command, and read the whole feed again at the end.
pub(crate) const DURATION_MAX: Duration = Duration::from_hours(4);
const BYTES_MAX: u64 = 1 << 20;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Script {
    /// Its path, or its built-in name.
    #[serde(skip)]
    pub(crate) file: PathBuf,
    #[serde(skip)]
    pub(crate) text: String,
    #[serde(default)]
    pub(crate) name: String,
    #[serde(rename = "for")]
    duration: Option<Text<Time>>,
    pub(crate) seed: Option<u64>,
    pub(crate) step: Option<Spanned<NamedStep>>,
    cluster: Option<Spanned<ClusterSection>>,
    load: Option<Spanned<LoadSection>>,
    #[serde(default, rename = "fault")]
    pub(crate) faults: Vec<Spanned<FaultEntry>>,
    #[serde(default)]
    pub(crate) expect: BTreeMap<Text<Metric>, Spanned<Text<Time>>>,
}

/// A drill with a cluster, a load and checks of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum NamedStep {
    TotalLoss,
    InterruptedRecovery,
    Edge,
}

/// The throw-away cluster. An existing one ignores it.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ClusterSection {
    nodes: Nodes,
    /// Assigned to the nodes in turn.
    zones: Vec<String>,
    pub(crate) shards: Between<1, 16>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct LoadSection {
    pub(crate) devices: Option<PathBuf>,
    /// A client profile, or `target`.
    pub(crate) devices_of: Option<PathBuf>,
    #[serde(deserialize_with = "one_or_more")]
    pub(crate) kinds: Vec<PathBuf>,
    /// These five are as for `kvarter twin import`.
    pub(crate) kind: Option<String>,
    pub(crate) district: Option<String>,
    pub(crate) encoding: Option<String>,
    pub(crate) sheet: Option<String>,
    #[serde(deserialize_with = "one_or_more")]
    pub(crate) map: Vec<String>,
    pub(crate) growth: Option<f64>,
    pub(crate) probes: Between<1, 100_000>,
    /// Readings of all probes per second.
    pub(crate) rate: Between<1, 100_000>,
    /// Per second.
    pub(crate) commands: Between<1, 1_000>,
    pub(crate) gateways: Between<1, 256>,
}

impl Default for ClusterSection {
    fn default() -> Self {
        Self { nodes: Nodes::numbered(3), zones: Vec::new(), shards: Between(3) }
    }
}

impl ClusterSection {
    /// Without addresses, which they get when they start.
    pub(crate) fn nodes(&self) -> Vec<Node> {
        let mut zones = self.zones.iter().cycle();
        let node = |(id, name): (u64, &String)| {
            let zone = zones.next().cloned().unwrap_or_else(|| format!("zone-{id}"));
            Node { id, name: name.clone(), zone, ..Node::default() }
        };
        (1..).zip(&self.nodes.0).map(node).collect()
    }
}

impl Default for LoadSection {
    fn default() -> Self {
        Self {
            devices: None,
            devices_of: None,
            kinds: Vec::new(),
            kind: None,
            district: None,
            encoding: None,
            sheet: None,
            map: Vec::new(),
            growth: None,
            probes: Between(60),
            rate: Between(100),
            commands: Between(10),
            gateways: Between(3),
        }
    }
}

impl LoadSection {
    fn check(&self) -> anyhow::Result<()> {
        ensure!(self.devices.is_none() || self.devices_of.is_none(), "set either `devices` or `devices_of`");
        let describes_list =
            self.kind.is_some() || self.district.is_some() || self.sheet.is_some() || !self.map.is_empty();
        ensure!(self.devices.is_some() || !describes_list, "`kind`, `district`, `sheet` and `map` need `devices`");
        ensure!(self.kind.as_ref().is_none_or(|kind| !kind.contains('.')), "`kind` is a name; files belong in `kinds`");
        let has_model = self.devices.is_some() || self.devices_of.is_some();
        let describes_model = self.growth.is_some() || !self.kinds.is_empty();
        ensure!(has_model || !describes_model, "`growth` and `kinds` need `devices` or `devices_of`");
        Ok(())
    }
}

impl Script {
    /// Reads a file, or else the built-in script with that name.
    pub(crate) fn open(file: &Path) -> anyhow::Result<Self> {
        let Some(found) = file.metadata().ok().filter(|found| !found.is_dir()) else {
            return Self::built_in(&file.to_string_lossy());
        };
        ensure!(found.len() <= BYTES_MAX, "{}: a script has at most {BYTES_MAX} bytes", file.display());
        Self::parse(file, &kvarter_kit::text_file::read(file)?)
    }

    /// An error names the file, the line and the cause.
    pub(crate) fn parse(file: &Path, text: &str) -> anyhow::Result<Self> {
        let mut script: Self = toml::from_str(text).map_err(|error| {
            let line = line_at(text, error.span().unwrap_or_default().start);
            let is_single_table = text.lines().nth(line - 1).is_some_and(|it| it.trim_start().starts_with("[fault]"));
            let cause = if is_single_table { "write [[fault]], with two brackets" } else { error.message().trim() };
            anyhow!("{}:{line}: {cause}", file.display())
        })?;
        script.file = file.to_owned();
        script.text = text.to_owned();
        if script.name.is_empty() {
            script.name = file.display().to_string();
        }
        script.check()?;
        Ok(script)
    }

    fn check(&self) -> anyhow::Result<()> {
        let has_timeline = !self.faults.is_empty() || self.duration.is_some();
        if let Some(step) = &self.step {
            let has_more = has_timeline || self.load.is_some() || self.cluster.is_some() || !self.expect.is_empty();
            let cause = "a `step` has its own cluster, load, faults and checks: remove all keys but `name` and `step`";
            ensure!(!has_more, self.error(self.line(step), cause));
            return Ok(());
        }
        ensure!(has_timeline, self.error(1, "the script does nothing: add a [[fault]], or a duration in `for`"));
        self.load().check().map_err(|cause| self.load_error(cause))?;
        for fault in &self.faults {
            fault.get_ref().check().map_err(|cause| self.error(self.line(fault), cause))?;
        }
        if let Some(limit) = self.expect.get(&Text(Metric::Recovery)) {
            ensure!(!self.faults.is_empty(), self.error(self.line(limit), "`recovery` needs a [[fault]]"));
        }
        Ok(())
    }

    /// The load runs at least this long.
    pub(crate) fn duration(&self) -> Option<Duration> {
        self.duration.map(|Text(Time(duration))| duration)
    }

    pub(crate) fn cluster(&self) -> ClusterSection {
        self.cluster.clone().map(Spanned::into_inner).unwrap_or_default()
    }

    pub(crate) fn load(&self) -> LoadSection {
        self.load.clone().map(Spanned::into_inner).unwrap_or_default()
    }

    pub(crate) fn limit(&self, metric: Metric) -> Option<Duration> {
        let Text(Time(limit)) = self.expect.get(&Text(metric))?.get_ref();
        Some(*limit)
    }

    /// Its relative paths start there, and its commands run there.
    pub(crate) fn directory(&self) -> &Path {
        directory_of(&self.file)
    }

    pub(crate) fn line<T>(&self, value: &Spanned<T>) -> usize {
        line_at(&self.text, value.span().start)
    }

    pub(crate) fn error(&self, line: usize, cause: impl Display) -> anyhow::Error {
        anyhow!("{}:{line}: {cause:#}", self.file.display())
    }

    pub(crate) fn load_error(&self, cause: impl Display) -> anyhow::Error {
        self.error(self.load.as_ref().map_or(1, |load| self.line(load)), cause)
    }
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}
