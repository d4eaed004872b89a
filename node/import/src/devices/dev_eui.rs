//! Lists with both a number and a DevEUI. The number names a device, since its sensor may be exchanged. Earlier
//! releases and connectors name devices by the DevEUI, and such devices must not be registered a second time.

use std::collections::BTreeMap;

use anyhow::bail;
use kvarter_api::DeviceName;
use kvarter_api::v1::Twin;
pub(crate) use kvarter_conventions::DEV_EUI_LABEL;

use super::hashes::Hashes;
use super::list::List;
use crate::plan::BATCH_TWINS;
use crate::remark;
use crate::sheet::Rows;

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
    let Some(column) = list.columns.dev_eui else { return Ok(()) };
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

    use crate::devices::test_harness::import_after;

    const LIST: &str = "Beholdernr,DevEUI\nB 1,24E1\nB 2,24E2\n";

    fn bins(registered: &[Device], list: &str, options: &str) -> anyhow::Result<Vec<Device>> {
        let options = format!("--kind waste_container --district town {options}");
        Ok(import_after(registered, list.as_bytes(), &options)?.devices)
    }

    #[test]
    fn a_bin_is_named_by_its_number_and_its_dev_eui_is_always_a_label() {
        let crowded = "Nr,a1,a2,a3,a4,a5,a6,a7,a8,Dev EUI\nB 1,a,a,a,a,a,a,a,a,24E1\n";
        for (list, options) in [(LIST, ""), ("deveui,Bin no.\n24E1,B 1\n", ""), (crowded, ""), (crowded, "--label a1")]
        {
            let bin = &bins(&[], list, options).unwrap()[0];
            assert_eq!([last_part(&bin.name), bin.labels["dev_eui"].as_str()], ["b-1", "24E1"], "{list}");
        }
    }

    #[test]
    fn other_number_columns_are_not_used_as_the_bins_name() {
        for heading in ["Husnr", "Løbenr", "fid", "Application ID", "Serial number", "Navn"] {
            let bin = &bins(&[], &format!("{heading},DevEUI\n7,24E1\n"), "").unwrap()[0];
            assert_eq!(last_part(&bin.name), "24e1", "{heading}");
        }
    }

    #[test]
    fn numbers_that_are_repeated_or_incomplete_name_no_bin() {
        for list in ["Rutenr,DevEUI\n7,24E1\n7,24E2\n", "Nr,DevEUI\n7,24E1\n,24E2\n"] {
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
        assert!(error.contains("`town/b-1` is named by its number, but `town/24e2` by its DevEUI"), "{error}");
    }
}
