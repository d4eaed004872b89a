//! The model of a town: how many devices of each kind its districts have, from a list or from a running cluster.
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use kvarter_api::{Client, v1};
use kvarter_conventions::district_of;
use kvarter_import::devices::{InventoryFile, read_inventory};
use kvarter_kit::{counted, printable, text_file};
use kvarter_records::catalog::built_in;
use kvarter_records::conversion::kind_to_public;

use super::behaviour::{ASSUMED_INTERVAL, has_intervals, intervals, is_measured};
use crate::drill_districts::{all_devices, is_real};

/// Further refused rows are only counted.
const ROW_NOTES_MAX: usize = 10;
const OWN_KINDS: &str = "If a kind is missing, name its file in `kinds` of the script, or with --kind.";
/// A cause may quote a long cell.
const CAUSE_BYTES_MAX: usize = 512;

#[derive(Clone, Debug)]
pub enum ModelSource {
    List(InventoryFile),
    /// It is only read.
    Cluster(Client),
}

/// All that a copy takes from a device, besides the shard of its district.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Original {
    pub(super) kind: String,
    /// Names of the attributes that it reports. Empty: not known.
    pub(super) reported: BTreeSet<String>,
}

/// From 1 to [`TownModel::DEVICES_MAX`] devices.
#[derive(Clone, Debug)]
pub struct TownModel {
    /// The kinds of its devices, by name.
    pub(super) kinds: BTreeMap<String, v1::Kind>,
    /// Numbers of devices, by the id of their district.
    pub(super) counts: BTreeMap<Original, BTreeMap<String, usize>>,
    devices: usize,
    notes: Vec<String>,
}

impl TownModel {
    pub const DEVICES_MAX: usize = 500_000;

    /// Changes nothing. Of kinds with the same name, the target's is used, or else a file's, the source cluster's, or
    /// the built-in one.
    pub async fn read(source: &ModelSource, kind_files: &[PathBuf], target: Option<&Client>) -> anyhow::Result<Self> {
        let of_files: Vec<_> = kind_files.iter().map(|file| read_kind(file)).collect::<anyhow::Result<_>>()?;
        let mut kinds = built_in();
        if let ModelSource::Cluster(client) = source {
            kinds.extend(client.stored_kinds().await.context("the model cluster cannot be read")?);
        }
        let of_target = match target {
            Some(client) => client.kinds().await?,
            None => built_in(),
        };
        let mut notes = Vec::new();
        for (file, kind) in kind_files.iter().zip(&of_files) {
            if of_target.iter().any(|known| known.name == kind.name) {
                notes.push(format!("{} is not used: the cluster keeps its kind `{}`", file.display(), kind.name));
            }
        }
        let kinds = kinds.into_iter().chain(of_files).chain(of_target).map(|kind| (kind.name.clone(), kind)).collect();
        let mut model = Self { kinds, counts: BTreeMap::new(), devices: 0, notes };
        match source {
            ModelSource::List(list) => model.add_list(list)?,
            ModelSource::Cluster(client) => model.add_cluster(client).await?,
        }
        model.drop_unused_kinds();
        Ok(model)
    }

    fn add_list(&mut self, list: &InventoryFile) -> anyhow::Result<()> {
        let file = &list.file;
        let mut causes = Vec::new();
        let mut refused = 0;
        let mut others = 0;
        read_inventory(list, self.kinds.clone().into_values(), |row| {
            match row {
                Ok((name, kind))
                    if self.kinds[kind].class() != v1::KindClass::Record && is_real(name.as_str(), kind) =>
                {
                    let original = Original { kind: kind.to_owned(), reported: BTreeSet::new() };
                    self.add(original, name.district(), 1).with_context(|| file.display().to_string())?;
                }
                Ok(_) => others += 1,
                Err(cause) => {
                    refused += 1;
                    if causes.len() < ROW_NOTES_MAX {
                        causes.push(printable(&cause, CAUSE_BYTES_MAX));
                    }
                }
            }
            Ok(())
        })?;
        let rows = refused + others + self.devices;
        ensure!(
            refused <= rows / 2 && refused <= ROW_NOTES_MAX.max(rows / 100),
            "{refused} of {} cannot be used; the first is {}. {OWN_KINDS}",
            counted(rows, "row"),
            causes[0]
        );
        ensure!(self.devices > 0, "{} has no devices to copy", file.display());
        self.notes.extend(causes.iter().map(|cause| format!("skipped {cause}")));
        if refused > causes.len() {
            self.notes.push(format!("skipped {} with errors", counted(refused - causes.len(), "more row")));
        }
        if refused > 0 {
            self.notes.push(OWN_KINDS.to_owned());
        }
        if others > 0 {
            self.notes.push(format!("skipped {} with records, connectors or drill devices", counted(others, "row")));
        }
        Ok(())
    }

    async fn add_cluster(&mut self, client: &Client) -> anyhow::Result<()> {
        let mut silent = 0;
        let mut pages = client.twins(all_devices());
        while let Some(twins) = pages.next().await.context("the model cluster cannot be read")? {
            for twin in twins {
                let Some(device) = twin.device.filter(|device| is_real(&device.name, &device.kind)) else { continue };
                let kind = self.kinds.get(&device.kind);
                let kind = kind.with_context(|| format!("the kind `{}` was just added: try again", device.kind))?;
                let measured: Vec<_> = kind.attributes.iter().filter(|it| is_measured(it)).map(|it| &it.name).collect();
                let reported = twin.reported.into_iter().map(|reported| reported.attribute);
                let reported: BTreeSet<_> = reported.filter(|name| measured.contains(&name)).collect();
                silent += usize::from(reported.is_empty() && !measured.is_empty());
                let district = district_of(&device.name).context("a twin has no district")?;
                self.add(Original { kind: device.kind, reported }, district, 1)?;
            }
        }
        ensure!(self.devices > 0, "the model cluster has no devices to copy");
        if silent > 0 {
            let devices = counted(silent, "device");
            self.notes.push(format!("{devices} never reported: the copies report all attributes of their kinds"));
        }
        Ok(())
    }

    fn add(&mut self, original: Original, district: &str, count: usize) -> anyhow::Result<()> {
        self.devices += count;
        ensure!(self.devices <= Self::DEVICES_MAX, "the model exceeds the limit of {} copies", Self::DEVICES_MAX);
        *self.counts.entry(original).or_default().entry(district.to_owned()).or_default() += count;
        Ok(())
    }

    fn drop_unused_kinds(&mut self) {
        self.kinds.retain(|name, _| self.counts.keys().any(|original| original.kind == *name));
    }

    /// The same mix with `factor` times as many devices. Below 1, small kinds and districts may be left out.
    pub fn grown(&self, factor: f64) -> anyhow::Result<Self> {
        ensure!(factor.is_finite() && factor > 0.0, "the growth must be a number above 0, such as 1.5, not {factor}");
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "not negative, and saturates")]
        let scaled = |count: usize| (count as f64 * factor).round() as usize;
        ensure!(
            (1..=Self::DEVICES_MAX).contains(&scaled(self.devices)),
            "a growth of {factor} turns {} into {} copies; there must be 1 to {}",
            counted(self.devices, "device"),
            scaled(self.devices),
            Self::DEVICES_MAX
        );
        let mut grown = Self { counts: BTreeMap::new(), devices: 0, ..self.clone() };
        let mut originals = 0;
        for (original, counts) in &self.counts {
            for (district, count) in counts {
                // Rounding the running sum keeps the total exact.
                originals += count;
                let copies = scaled(originals) - grown.devices;
                if copies > 0 {
                    grown.add(original.clone(), district, copies)?;
                }
            }
        }
        grown.drop_unused_kinds();
        Ok(grown)
    }

    pub fn devices(&self) -> usize {
        self.devices
    }

    /// The ids of the originals' districts, in order.
    pub fn districts(&self) -> Vec<String> {
        let districts: BTreeSet<_> = self.counts.values().flat_map(BTreeMap::keys).collect();
        districts.into_iter().cloned().collect()
    }

    /// The mean rate of all copies together.
    pub fn readings_per_s(&self) -> f64 {
        let mut rate = 0.0;
        for (original, counts) in &self.counts {
            let devices: usize = counts.values().sum();
            for interval in intervals(&self.kinds[&original.kind], &original.reported).values() {
                rate += devices as f64 / interval.as_secs_f64();
            }
        }
        rate
    }

    /// What was skipped or assumed, for people.
    pub fn notes(&self) -> Vec<String> {
        let mut notes = self.notes.clone();
        for (name, kind) in &self.kinds {
            if !kind.attributes.iter().any(is_measured) {
                notes.push(format!("the kind `{name}` has no readings: its copies only connect"));
            } else if !has_intervals(kind) {
                let seconds = ASSUMED_INTERVAL.as_secs();
                notes.push(format!("the kind `{name}` has no `interval_s`: its copies report every {seconds} s"));
            }
        }
        notes
    }

    /// The kinds that [`Copies::prepare`](super::Copies::prepare) will add to this cluster.
    pub async fn missing_kinds(&self, client: &Client) -> anyhow::Result<Vec<String>> {
        let known = client.kinds().await?;
        Ok(self.kinds.keys().filter(|name| known.iter().all(|kind| kind.name != **name)).cloned().collect())
    }
}

fn read_kind(file: &Path) -> anyhow::Result<v1::Kind> {
    let kind = kvarter_model::Kind::from_yaml(&text_file::read(file)?);
    Ok(kind_to_public(&kind.with_context(|| file.display().to_string())?))
}
