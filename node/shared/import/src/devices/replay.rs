//! The lists of a replay, whose options stand beside those for its readings.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Kind, KindClass};
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_geo::Crs;
use kvarter_kit::progress::note;
use kvarter_kit::{counted, similar};

use super::columns::Mapping;
use super::{ListImport, ListOptions, Purpose};
use crate::readings::{ReadingsOptions, RecordedFiles};
use crate::value;

/// The district of devices for which neither the list nor an option names one.
const DISTRICT: &str = "town";

const OPTIONS: &str = "for the list, write --devices-map instead of --map, --devices-label instead of --label, \
    --devices-encoding instead of --encoding, and --devices-sheet instead of --sheet";

#[derive(Debug, clap::Args)]
pub struct ReplayLists {
    /// List of the devices, as for `kvarter twin import`; repeat it for more lists [default: the devices that the readings
    /// name, all of one kind]
    #[arg(long, value_name = "LIST")]
    pub devices: Vec<PathBuf>,
    /// Kind of the devices for which the list has none, e.g. water_gauge [default without a list: the only one that fits the
    /// readings]
    #[arg(long, value_parser = value::parse_kind_name)]
    kind: Option<String>,
    /// Without a list: when the devices may send nothing, e.g. 17:00..08:00
    #[arg(long, value_name = "HOURS", value_parser = kvarter_records::SilentHours::normalise, conflicts_with = "devices")]
    silent_hours: Option<String>,
    /// Coordinate system of the places, e.g. EPSG:25832
    #[arg(long, value_name = "EPSG:CODE", requires = "devices")]
    crs: Option<Crs>,
    /// Encoding of the list, such as windows-1252 for one from Excel. A byte order mark overrides it
    #[arg(long, value_name = "NAME", default_value = "utf-8", requires = "devices")]
    devices_encoding: Encoding,
    /// Sheet of the workbook with the list
    #[arg(long, value_name = "NAME", requires = "devices")]
    devices_sheet: Option<String>,
    /// Columns of the list, as --map of `kvarter twin import`
    #[arg(long, value_name = "FIELD=COLUMN", value_delimiter = ',', requires = "devices")]
    devices_map: Vec<Mapping>,
    /// Columns of the list that become labels, as --label of `kvarter twin import`
    #[arg(long, value_name = "COLUMN", value_delimiter = ',', requires = "devices")]
    devices_label: Vec<String>,
    /// Columns of the list to leave out
    #[arg(long, value_name = "COLUMN", value_delimiter = ',', requires = "devices")]
    skip: Vec<String>,
}

impl ReplayLists {
    /// Registers the devices of the lists, or without any list those that `files` name. Fails if a row is refused. The
    /// district and the decimal mark are those of the `readings`.
    pub async fn register(
        &self,
        client: &Client,
        files: &mut RecordedFiles,
        readings: &ReadingsOptions,
    ) -> anyhow::Result<()> {
        if self.devices.is_empty() && !files.is_empty() {
            return Box::pin(self.register_unlisted(client, files, readings)).await;
        }
        for file in &self.devices {
            let options = ListOptions {
                kind: self.kind.clone(),
                crs: self.crs.clone(),
                encoding: self.devices_encoding,
                sheet: self.devices_sheet.clone(),
                map: self.devices_map.clone(),
                labels: self.devices_label.clone(),
                skip: self.skip.clone(),
                ..list_options(file, readings)?
            };
            let import = ListImport::check(client, &options).await.inspect_err(|_| note(OPTIONS))?;
            let renamed =
                |text: String, option: &str| text.replace(&format!("--{option} "), &format!("--devices-{option} "));
            note(["map", "label", "sheet"].into_iter().fold(import.summary.to_string(), renamed));
            let print_refusal = |row: u64, reason: &str| {
                note(format!("{} {row} is refused: {reason}", import.row_word()));
                Ok(())
            };
            let (_, refused) = import.pass(Purpose::Register, print_refusal).await?;
            ensure!(refused == 0, "{} has {}: correct the list", file.display(), counted(refused, "refused row"));
        }
        Ok(())
    }

    async fn register_unlisted(
        &self,
        client: &Client,
        files: &mut RecordedFiles,
        readings: &ReadingsOptions,
    ) -> anyhow::Result<()> {
        let kinds = client.kinds().await?;
        let kind = match &self.kind {
            Some(name) => {
                let found = kinds.iter().find(|kind| kind.name == *name);
                found.with_context(|| unknown_kind(name, &kinds))?
            }
            None => files.infer_kind(&kinds)?,
        };
        note(format!("there is no list, so the files name the devices, and their kind is {}", kind.name));
        for (name, list) in files.take_lists(kind, self.silent_hours.as_deref().unwrap_or_default())? {
            let file = tempfile::NamedTempFile::new().context("cannot create a temporary file")?;
            std::fs::write(file.path(), list).context("cannot write a temporary file")?;
            let options = ListOptions { kind: Some(kind.name.clone()), ..list_options(file.path(), readings)? };
            let checked = Box::pin(ListImport::check(client, &options)).await;
            let import = checked.with_context(|| format!("the devices of {name} cannot be listed"))?;
            let print_refusal = |_: u64, reason: &str| {
                note(format!("a device is refused: {reason}"));
                Ok(())
            };
            let (_, refused) = Box::pin(import.pass(Purpose::Register, print_refusal)).await?;
            let refused_devices = counted(refused, "refused device");
            ensure!(refused == 0, "{name} has {refused_devices}: correct the file, or give a list with --devices");
        }
        Ok(())
    }
}

/// The error for a `--kind` that does not exist. It suggests a kind with a similar name, or those whose description has
/// the word, and then lists all kinds of devices.
fn unknown_kind(typed: &str, kinds: &[Kind]) -> String {
    let of_devices = || kinds.iter().filter(|kind| !matches!(kind.class(), KindClass::Service | KindClass::Record));
    let all: Vec<&str> = of_devices().map(|kind| kind.name.as_str()).collect();
    let described = of_devices().filter(|kind| kind.description.to_lowercase().contains(typed));
    let likely: Vec<&str> = match similar::closest(typed, all.iter().copied()) {
        Some(name) => vec![name],
        None => described.map(|kind| kind.name.as_str()).collect(),
    };
    let hint = if likely.is_empty() { String::new() } else { format!(" Did you mean {}?", likely.join(" or ")) };
    format!("--kind: there is no kind `{typed}`.{hint} The kinds of devices are {}", all.join(", "))
}

fn list_options(file: &Path, readings: &ReadingsOptions) -> anyhow::Result<ListOptions> {
    Ok(ListOptions {
        file: file.to_owned(),
        district: Some(readings.district.clone().unwrap_or(DistrictName::from_typed(DISTRICT)?)),
        decimal: readings.decimal,
        ..ListOptions::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_kind_is_answered_with_the_known_ones() {
        let error = unknown_kind("solr", &kvarter_records::translation::test_harness::kinds());
        assert!(error.contains("Did you mean solar?") && error.contains("water_gauge"), "{error}");
    }
}
