//! Converts the ids of other systems to names of devices.

use kvarter_api::DeviceName;
use kvarter_conventions::name_part;

use super::notation::OptionNotation;
use crate::remark::{self, Remark};

/// The device's name, and the original id if it had to be changed.
pub(super) fn device_name<'i>(
    id: &'i str,
    district: &str,
    notation: OptionNotation,
) -> Result<(DeviceName, Option<&'i str>), Remark> {
    if id.is_empty() {
        return Err(remark::no_id());
    }
    if let Ok(name) = DeviceName::from_typed(id) {
        return Ok((name, None));
    }
    let (district, device) = if district.is_empty() {
        id.split_once('/').ok_or_else(|| {
            let option = notation.option("district");
            remark::needs_district(format!("`{id}` has no district: write DISTRICT/DEVICE, or set {option}"))
        })?
    } else {
        (district, id)
    };
    let name = DeviceName::new(&name_part(district), &name_part(device)).map_err(|error| error.to_string())?;
    let is_changed = name.as_str().rsplit('/').next() != Some(device);
    Ok((name, is_changed.then_some(device)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_ids_become_names() {
        for (id, district, expected) in [
            ("harbour/lamp-9", "", "harbour/lamp-9"),
            ("lamp-9", "harbour", "harbour/lamp-9"),
            ("Indre By/ABC0012", "", "indre-by/abc0012"),
            ("urn:ngsi-ld:Streetlight:9", "r3", "r3/urn-ngsi-ld-streetlight-9"),
            ("møllevej_9.", "Nørrebro", "noerrebro/moellevej-9"),
        ] {
            let (name, foreign) = device_name(id, district, OptionNotation::CommandLine).unwrap();
            assert_eq!(name.short(), expected);
            assert_eq!(foreign.is_some(), !expected.ends_with(id), "{id}");
        }
        assert!(
            device_name("lamp-9", "", OptionNotation::CommandLine).unwrap_err().to_string().ends_with("--district")
        );
    }
}
