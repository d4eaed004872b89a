//! Collects the texts by which a file names devices, and the kinds that have its attributes. It calls no cluster.
//!
//! Reading a file takes several passes over its rows. This takes one, so that the devices are known before those begin.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Kind, KindClass};

use super::columns::{Columns, Field, split_heading};
use super::devices::{Devices, Registered};
use super::subject::Subject;
use super::{ReadingsOptions, titles};
use crate::devices::Heading;
use crate::sheet::Sheet;

/// Maximum number of different attributes from which the kinds of a file's devices are inferred.
const ATTRIBUTES_MAX: usize = 200;

/// Lets `devices` note what the rows below one header need to have looked up.
pub(super) fn note_devices(sheet: &Sheet, options: &ReadingsOptions, devices: &Devices) -> anyhow::Result<()> {
    let columns = Columns::of(sheet, options, devices)?;
    drop(column_devices(sheet, &columns, options, devices));
    drop(devices.find(options.device.as_deref().unwrap_or_default(), ""));
    let mut attributes = BTreeSet::new();
    let mut previous_id = String::new();
    let mut rows = sheet.rows()?;
    while let Some((_, row)) = rows.next()? {
        let [id, district, attribute] =
            [Field::Device, Field::District, Field::Attribute].map(|it| columns.cell(row, it));
        if id != previous_id || !district.is_empty() {
            id.clone_into(&mut previous_id);
            drop(devices.find(id, district));
            columns.device_id.and_then(|column| devices.with_device_id(row.get(column)?));
        }
        if !attribute.is_empty() && attributes.len() < ATTRIBUTES_MAX && !attributes.contains(attribute) {
            attributes.insert(attribute.to_owned());
        }
    }
    if columns.index(Field::Attribute).is_none() {
        let headings = columns.values.iter().take(ATTRIBUTES_MAX).map(|column| sheet.header()[*column].as_str());
        attributes.extend(headings.map(|it| attribute_in(it, options, !columns.has_one_for_each_device).to_owned()));
    }
    let subject = Subject::of(&titles::paired(sheet.titles()?));
    let has_attribute =
        |kind: &&Kind| attributes.iter().any(|it| subject.values(it, kind, &columns, options, &[]).is_ok());
    let of_devices = devices.kinds.iter().filter(|kind| kind.class() == KindClass::Device);
    of_devices.filter(has_attribute).for_each(|kind| devices.prefer(kind));
    Ok(())
}

/// In a file with a column for each device: its device or its ambiguity, by column.
pub(super) fn column_devices<'a>(
    sheet: &Sheet,
    columns: &Columns,
    options: &ReadingsOptions,
    devices: &'a Devices,
) -> BTreeMap<usize, Result<&'a Registered, String>> {
    let find = |id: &str| devices.find(id, "").transpose();
    let device_of = |column: &usize| {
        let text = &sheet.header()[*column];
        let heading = Heading::new(if options.attribute.is_some() { text } else { split_heading(text).0 });
        Some((*column, find(&heading.text).or_else(|| find(&heading.name))?))
    };
    columns.values.iter().filter(|_| columns.has_one_for_each_device).filter_map(device_of).collect()
}

/// The name of the attribute below `heading`, in a file without the column `attribute`.
pub(super) fn attribute_in<'a>(heading: &'a str, options: &'a ReadingsOptions, has_row_device: bool) -> &'a str {
    match &options.attribute {
        Some(attribute) => attribute,
        None if has_row_device => heading,
        None => split_heading(heading).1,
    }
}
