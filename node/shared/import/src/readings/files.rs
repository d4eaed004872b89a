//! The open files of a recording. Each has options of its own, since its argument may name its attribute, and its name
//! its device.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use jiff::ZonedDateTime;

use super::columns::{self, split_heading};
use super::table::Table;
use super::{Devices, ReadingsOptions, sections};
use crate::devices::Heading;
use crate::sheet::Sheet;
use crate::timetable;

/// An argument `FILE` or `ATTRIBUTE=FILE`.
#[derive(Clone, Debug)]
pub struct FileArgument {
    pub path: PathBuf,
    /// It takes the place of `--attribute` for this file.
    attribute: Option<String>,
}

/// Each file is opened once, since it may be a pipe.
pub struct RecordedFiles(pub(super) Vec<RecordedFile>);

pub(super) struct RecordedFile {
    pub(super) sheet: Sheet,
    pub(super) options: ReadingsOptions,
    /// The file's name without its folder and its ending.
    pub(super) stem: String,
}

impl From<OsString> for FileArgument {
    fn from(argument: OsString) -> Self {
        let whole = PathBuf::from(argument);
        let is_attribute =
            |name: &str| !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
        match whole.to_str().and_then(|text| text.split_once('=')) {
            Some((name, path)) if is_attribute(name) && !whole.exists() => {
                Self { path: Path::new(path).to_owned(), attribute: Some(name.to_owned()) }
            }
            _ => Self { path: whole, attribute: None },
        }
    }
}

impl RecordedFiles {
    pub fn open(arguments: &[FileArgument], options: &ReadingsOptions) -> anyhow::Result<Self> {
        let mut files = Vec::new();
        for FileArgument { path, attribute } in arguments {
            ensure!(!timetable::is_feed(path), "{} is a GTFS timetable: write --timetable before it", path.display());
            let attribute = attribute.clone().or_else(|| options.attribute.clone());
            let options = ReadingsOptions { attribute, ..options.clone() };
            let is_packed = path.extension().is_some_and(|ending| ending == "gz" || ending == "zip");
            let name = if is_packed { path.with_extension("") } else { path.clone() };
            let stem = name.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            files.push(RecordedFile { sheet: options.open(path)?, options, stem });
        }
        Ok(Self(files))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl RecordedFile {
    /// The file once for each of its different headers, with the rows below that header.
    pub(super) fn parts(&self) -> anyhow::Result<Vec<Self>> {
        let parts = sections::divide(&self.sheet, &self.options)?.parts.into_iter();
        Ok(parts.map(|sheet| Self { sheet, options: self.options.clone(), stem: self.stem.clone() }).collect())
    }

    /// Whether `--device` or a column says to which device each row belongs.
    pub(super) fn has_device_for_rows(&self) -> anyhow::Result<bool> {
        Ok(self.options.device.is_some() || columns::has_device_column(&self.sheet, &self.options)?)
    }

    /// Reads the rows. The file's name names their device, if it is that of a registered device and nothing else does.
    pub(super) fn read(&self, devices: &Devices, now: &ZonedDateTime) -> anyhow::Result<Table> {
        let Self { sheet, options, stem } = self;
        ensure!(options.start_reading.is_none(), "the counters of a replay start at 0: leave out --start-reading");
        if !self.is_named_after_device(devices)? {
            return Table::read(sheet, options, devices, now);
        }
        let options = ReadingsOptions { device: Some(stem.clone()), ..options.clone() };
        let mut table = Table::read(sheet, &options, devices, now)?;
        table.notes.push(format!("no column names a device, so the file's name does: `{stem}`"));
        Ok(table)
    }

    fn is_named_after_device(&self, devices: &Devices) -> anyhow::Result<bool> {
        // An ambiguous name counts too, so that reading the file reports it.
        let is_device = |id: &str| !matches!(devices.find(id, ""), Ok(None));
        let names_device = |text: &String| match self.options.attribute {
            Some(_) => is_device(text) || is_device(&Heading::new(text).name),
            None => text.contains(':') && is_device(split_heading(text).0),
        };
        if !is_device(&self.stem) || self.sheet.header().iter().any(names_device) {
            return Ok(false);
        }
        for part in self.parts()? {
            if part.has_device_for_rows()? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
