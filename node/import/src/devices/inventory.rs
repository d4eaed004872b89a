//! The names and kinds of a list's devices, for programs that need nothing else of them. Calls no cluster.

use std::path::Path;

use jiff::tz::TimeZone;
use kvarter_api::v1::Kind;
use kvarter_api::{DeviceName, DistrictName};

use super::ListOptions;
use super::hashes::Hashes;
use super::list::List;

/// Gives the name and the kind of each row's device to `each`, or else a sentence with file, row and cause. `kind` and
/// `district` are for rows without one. Places and properties are not read, so their units need not be known.
pub fn read_inventory(
    file: &Path,
    kind: Option<&str>,
    district: Option<&str>,
    kinds: impl Iterator<Item = Kind>,
    mut each: impl FnMut(Result<(DeviceName, &str), String>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let options = ListOptions {
        file: file.to_owned(),
        kind: kind.map(str::to_owned),
        district: district.map(DistrictName::from_typed).transpose()?,
        ..ListOptions::default()
    };
    let without_properties = kinds.map(|kind| Kind { attributes: Vec::new(), ..kind });
    let list = List::open(&options, without_properties.collect(), TimeZone::UTC)?;
    let mut names = Hashes::default();
    let mut rows = list.sheet.rows()?;
    while let Some((number, row)) = rows.next()? {
        let device = list.layout(row).and_then(|layout| Ok((list.name(row)?.0, layout.kind.name.as_str())));
        let device = match device {
            Ok((name, kind)) if names.insert(name.as_str()) => Ok((name, kind)),
            Ok((name, _)) => Err(format!("device `{}` is there twice", name.short())),
            Err(refusal) => Err(refusal.reason),
        };
        each(device.map_err(|cause| format!("{}, {} {number}: {cause}", list.sheet, list.row_word)))?;
    }
    Ok(())
}
