//! The names and kinds of a list's devices, for programs that need nothing else of them. Calls no cluster.

use std::path::PathBuf;

use jiff::tz::TimeZone;
use kvarter_api::v1::Kind;
use kvarter_api::{DeviceName, DistrictName};
use kvarter_conventions::text::Encoding;
use kvarter_geo::Crs;

use super::ListOptions;
use super::hashes::Hashes;
use super::list::List;
use super::notation::OptionNotation;

/// A list, with the options of `kvarter twin import` that find its names and kinds.
#[derive(Clone, Debug, Default)]
pub struct InventoryFile {
    pub file: PathBuf,
    pub kind: Option<String>,
    pub district: Option<String>,
    pub encoding: Encoding,
    pub sheet: Option<String>,
    /// Each is `FIELD=COLUMN`.
    pub map: Vec<String>,
    pub notation: OptionNotation,
}

/// Gives the name and the kind of each row's device to `each`, or else a sentence with file, row and cause.
/// Places and properties are not read, so their units need not be known.
pub fn read_inventory(
    source: &InventoryFile,
    kinds: impl Iterator<Item = Kind>,
    mut each: impl FnMut(Result<(DeviceName, &str), String>) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let options = ListOptions {
        file: source.file.clone(),
        kind: source.kind.clone(),
        district: source.district.as_deref().map(DistrictName::from_typed).transpose()?,
        encoding: source.encoding,
        sheet: source.sheet.clone(),
        map: source.map.iter().map(|text| text.parse()).collect::<Result<_, String>>().map_err(anyhow::Error::msg)?,
        notation: source.notation,
        // So that an unknown system in the file is no error.
        crs: Some(Crs::WGS84),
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
            Err(refusal) => Err(refusal.reason.into()),
        };
        each(device.map_err(|cause| format!("{}, {} {number}: {cause}", list.sheet, list.row_word)))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hints_for_a_script_name_its_keys() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let source =
            InventoryFile { file: file.path().to_owned(), notation: OptionNotation::Script, ..Default::default() };
        for (list, hint) in [
            ("pole,kind\n1,luminaire\n", r#"`map = ["id=COLUMN"]`"#),
            ("id,colour\n1,red\n", r#"`map = ["kind=COLUMN"]`"#),
            ("id,kind\n1,\n", "`kind` in [load]"),
        ] {
            std::fs::write(&file, list).unwrap();
            let read = read_inventory(&source, std::iter::empty(), |row| row.map(drop).map_err(anyhow::Error::msg));
            let error = read.unwrap_err().to_string();
            assert!(error.contains(hint) && !error.contains(" --"), "{error}");
        }
    }
}
