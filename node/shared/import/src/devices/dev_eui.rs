//! Checks the DevEUIs of a list, and decides whether they name its devices.
//!
//! If a list has both a number and a DevEUI, the number names a device, since its sensor may be exchanged. Earlier
//! releases and connectors name devices by the DevEUI, and such devices must not be registered a second time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anyhow::bail;
use csv::StringRecord;
use kvarter_api::DeviceName;
use kvarter_api::v1::{Device, KindClass, Twin};
pub(super) use kvarter_conventions::DEV_EUI_LABEL;
use kvarter_conventions::{eui, last_part, sensor_id};

use super::columns::Field;
use super::hashes::Hashes;
use super::list::{Entry, List};
use super::place::is_missing;
use super::property::is_shortened;
use super::refusal::Refusal;
use crate::plan::BATCH_TWINS;
use crate::remark;
use crate::sheet::Rows;

/// A DevEUI has 16 digits. Spreadsheets drop up to three leading zeros from the usual ones.
const DAMAGED_DIGITS: RangeInclusive<usize> = 13..=17;

/// The DevEUIs of the rows that have been read.
#[derive(Default)]
pub(super) struct DevEuis(Hashes);

impl DevEuis {
    /// Refuses a row whose DevEUI is damaged, or is that of an earlier row. Any other text only causes a warning, since
    /// the label may also hold another id of a sensor. The column `label:dev_eui` of an export is never refused.
    pub(super) fn check(&mut self, list: &List, row: &StringRecord, entry: Entry) -> Result<Entry, Refusal> {
        let Some(column) = list.layouts[&entry.device.kind].dev_eui else { return Ok(entry) };
        let cell = row.get(column).unwrap_or_default();
        if is_missing(cell) {
            return Ok(entry);
        }
        // A column of ids may have districts.
        let id = if list.columns.index(Field::Id) == Some(column) { last_part(cell) } else { cell };
        let refusal = match eui(id) {
            Some(digits) if self.0.insert(&digits) => return Ok(entry),
            Some(_) => Refusal::row(remark::dev_eui_twice(cell)),
            None if is_shortened(cell) => Refusal::cell(column, remark::shortened(cell)),
            None => Refusal::cell(column, remark::not_dev_eui(cell)),
        };
        let is_other_id = eui(id).is_none() && !is_damaged(id);
        if list.columns.headings[column].role.is_none() && !is_other_id {
            return Err(refusal);
        }
        Ok(Entry { dev_eui_warning: Some(refusal.reason), ..entry })
    }
}

/// Returns the name of `device` and its label `dev_eui`, if the id of its sensor is an EUI. A record has no sensor.
pub(super) fn device_with_eui(list: &List, device: &Device) -> Option<(DeviceName, Option<String>)> {
    let is_record = list.layouts[&device.kind].kind.class() == KindClass::Record;
    if is_record || eui(sensor_id(None, &device.labels, &device.name)).is_none() {
        return None;
    }
    Some((device.name.parse().ok()?, device.labels.get(DEV_EUI_LABEL).cloned()))
}

/// Whether `id` was a DevEUI before a spreadsheet or a slip of the finger changed it.
fn is_damaged(id: &str) -> bool {
    is_shortened(id) || (DAMAGED_DIGITS.contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// The two names that the device of a row may have.
struct Names {
    kind: String,
    dev_eui: String,
    by_number: Option<DeviceName>,
    by_dev_eui: Option<DeviceName>,
}

/// Makes the DevEUIs the list's ids if its devices are registered under them, or if the numbers of a new list are
/// incomplete or repeated. Fails if names of both sorts are in use. `twins` finds the registered ones among full names.
pub(super) async fn keep_registered_names(
    list: &mut List,
    twins: impl AsyncFn(Vec<String>) -> anyhow::Result<BTreeMap<String, Twin>>,
) -> anyhow::Result<()> {
    let Some(column) = list.columns.other_ids else { return Ok(()) };
    let mut by_number = None;
    let mut by_dev_eui = None;
    let mut numbers = Hashes::default();
    let mut are_numbers_ids = true;
    let mut rows = list.sheet.rows()?;
    while let Some(batch) = next_batch(list, column, &mut rows)? {
        let names = batch.iter().flat_map(|row| row.by_number.iter().chain(&row.by_dev_eui));
        let names: Vec<String> = names.map(ToString::to_string).collect();
        let known = twins(names).await?;
        for row in batch {
            are_numbers_ids &=
                row.by_number.as_ref().map_or(row.dev_eui.is_empty(), |name| numbers.insert(name.as_str()));
            let registered = |name: Option<&DeviceName>| {
                known.get(name?.as_str())?.device.as_ref().filter(|device| device.kind == row.kind)
            };
            let numbered = registered(row.by_number.as_ref());
            let is_settled = numbered.is_some_and(|device| device.labels.get(DEV_EUI_LABEL) == Some(&row.dev_eui));
            if !is_settled && registered(row.by_dev_eui.as_ref()).is_some() {
                by_dev_eui = row.by_dev_eui;
            }
            if numbered.is_some() {
                by_number = row.by_number;
            }
        }
    }
    match (by_number, by_dev_eui) {
        (Some(_), None) => {}
        (None, None) if are_numbers_ids => {}
        (None, _) => list.take_ids_from(column),
        (Some(one), Some(other)) => bail!(remark::needs_mapping(format!(
            "{}: `{}` is named by its number, but `{}` by its DevEUI: split the list, or choose with --map id=COLUMN",
            list.sheet,
            one.short(),
            other.short()
        ))),
    }
    Ok(())
}

/// Skips what is wrong in a row, which the import reports later.
fn next_batch(list: &List, column: usize, rows: &mut Rows) -> anyhow::Result<Option<Vec<Names>>> {
    let mut batch = Vec::new();
    while batch.len() < BATCH_TWINS / 2
        && let Some((_, row)) = rows.next()?
    {
        let Ok(layout) = list.layout(row) else { continue };
        let dev_eui = row.get(column).unwrap_or_default();
        batch.push(Names {
            dev_eui: dev_eui.to_owned(),
            kind: layout.kind.name.clone(),
            by_number: list.name(row).ok().map(|(name, _)| name),
            by_dev_eui: list.name_by(dev_eui, row).ok().map(|(name, _)| name),
        });
    }
    Ok((!batch.is_empty()).then_some(batch))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::Device;
    use kvarter_conventions::last_part;

    use crate::devices::test_harness::{Imported, import, import_after};

    const LIST: &str = "Beholdernr,DevEUI\nB 1,24E124713D320001\nB 2,24E124713D320002\n";

    fn bins(registered: &[Device], list: &str, options: &str) -> anyhow::Result<Vec<Device>> {
        let options = format!("--kind waste_container --district town {options}");
        Ok(import_after(registered, list.as_bytes(), &options)?.devices)
    }

    #[test]
    fn a_bin_is_named_by_its_number_and_its_dev_eui_is_always_a_label() {
        let crowded = "Nr,a1,a2,a3,a4,a5,a6,a7,a8,Dev EUI\nB 1,a,a,a,a,a,a,a,a,24E124713D320001\n";
        for (list, options) in [
            (LIST, ""),
            ("deveui,Bin no.\n24E124713D320001,B 1\n", ""),
            (crowded, ""),
            (crowded, "--label a1,a2,a3,a4,a5,a6,a7,a8"),
        ] {
            let bin = &bins(&[], list, options).unwrap()[0];
            assert_eq!([last_part(&bin.name), bin.labels["dev_eui"].as_str()], ["b-1", "24E124713D320001"], "{list}");
        }
    }

    fn imported(list: &str) -> Imported {
        import(list.as_bytes(), "--kind waste_container --district town").unwrap()
    }

    #[test]
    fn the_usual_headings_of_a_dev_eui_give_its_label_beside_any_id() {
        let usual = "DEVEUI,Dev-EUI,Device EUI,EUI,EUI-64,LoRaWAN DevEUI,DevEUI (hex),Enhedens EUI,Sensor-EUI,EUI-nr.";
        for heading in usual.split(',') {
            for id in ["id", "Beholdernr"] {
                let bin = &imported(&format!("{id},{heading}\nB 1,24E124713D320001\n")).devices[0];
                assert_eq!(last_part(&bin.name), "b-1", "{heading}");
                assert_eq!(bin.labels["dev_eui"], "24E124713D320001", "{heading}");
            }
            let alone = imported(&format!("{heading}\n24E124713D320001\n"));
            assert_eq!(last_part(&alone.devices[0].name), "24e124713d320001", "{heading}");
        }
        for heading in ["AppEUI", "Join EUI", "Gateway EUI", "Gammel DevEUI", "EUI (kWh/m2)"] {
            let bin = &imported(&format!("id,{heading}\nB 1,24E124713D320001\n")).devices[0];
            assert!(!bin.labels.contains_key("dev_eui"), "{heading}");
        }
    }

    #[test]
    fn a_list_with_another_heading_keeps_its_names_and_its_label() {
        let bin = &imported("Titel,Device EUI\nTorvet,24E124713D320001\n").devices[0];
        assert_eq!(last_part(&bin.name), "torvet");
        assert_eq!(bin.labels["device_eui"], bin.labels["dev_eui"]);
    }

    #[test]
    fn a_wrong_dev_eui_refuses_its_row_except_in_an_export() {
        for (value, cause) in [
            ("2.4E+124", "a spreadsheet has shortened it to `2.4E+124`"),
            ("4A30B001C0530", "`4A30B001C0530` is not a DevEUI"),
            ("24:e1:24:71:3d:32:00:01", "an earlier row also has the DevEUI `24:e1:24:71:3d:32:00:01`"),
        ] {
            let rows = format!("B 1,24E124713D320001\nB 2,{value}\nB 3,\nB 4,-\n");
            let listed = imported(&format!("Nr,DevEUI\n{rows}"));
            assert_eq!(listed.devices.len(), 3, "{:?}", listed.refused);
            assert!(listed.refused[0].starts_with(&format!("row 3: `B 2`: {cause}")), "{:?}", listed.refused);
            assert!(!listed.devices[2].labels.contains_key("dev_eui"));

            let as_ids = imported(&format!("DevEUI,Vej\n24E124713D320001,Algade\n{value},Algade\n"));
            assert!(as_ids.refused[0].contains(cause), "{:?}", as_ids.refused);

            let exported = imported(&format!("device,label:dev_eui\n{rows}"));
            assert_eq!(exported.devices[1].labels["dev_eui"], value);
            assert!(exported.summary.contains(&format!("the first in row 3: {cause}")), "{}", exported.summary);
        }
    }

    #[test]
    fn another_id_in_a_column_of_dev_euis_is_imported_with_a_warning() {
        for (heading, is_dev_eui) in [("DevEUI", true), ("EUI", false)] {
            let listed = imported(&format!("Nr,{heading}\nB 1,120\nB 2,120\n"));
            assert_eq!(listed.devices.len(), 2, "{:?}", listed.refused);
            assert_eq!(listed.devices[0].labels.contains_key("dev_eui"), is_dev_eui);
            assert!(listed.summary.contains("`120` is not a DevEUI"), "{}", listed.summary);
        }
    }

    #[test]
    fn other_number_columns_are_not_used_as_the_bins_name() {
        for heading in ["Husnr", "Løbenr", "fid", "Application ID", "Serial number", "Navn"] {
            let bin = &bins(&[], &format!("{heading},DevEUI\n7,24E124713D320001\n"), "").unwrap()[0];
            assert_eq!(last_part(&bin.name), "24e124713d320001", "{heading}");
        }
    }

    #[test]
    fn numbers_that_are_repeated_or_incomplete_name_no_bin() {
        for list in [
            "Rutenr,DevEUI\n7,24E124713D320001\n7,24E124713D320002\n",
            "Nr,DevEUI\n7,24E124713D320001\n,24E124713D320002\n",
        ] {
            assert_eq!(bins(&[], list, "").unwrap(), bins(&[], list, "--map id=DevEUI").unwrap());
        }
    }

    #[test]
    fn a_list_keeps_the_names_of_its_earlier_import() {
        let by_dev_eui = bins(&[], LIST, "--map id=DevEUI").unwrap();
        let by_number = bins(&[], LIST, "").unwrap();
        assert_eq!(bins(&by_dev_eui[1..], LIST, "").unwrap(), by_dev_eui);
        assert_eq!(bins(&[by_number[0].clone(), by_dev_eui[0].clone()], LIST, "").unwrap(), by_number);
        let error = bins(&[by_number[0].clone(), by_dev_eui[1].clone()], LIST, "").unwrap_err().to_string();
        assert!(
            error.contains("`town/b-1` is named by its number, but `town/24e124713d320002` by its DevEUI"),
            "{error}"
        );
    }
}
