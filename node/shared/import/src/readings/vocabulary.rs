//! What M-Bus gateways and network operators call the attributes of meters. Pure.

use crate::devices::{Heading, plain};

pub(super) const IMPORT: &str = "totalActiveEnergyImport";
pub(super) const EXPORT: &str = "totalActiveEnergyExport";
/// What Enedis writes above or beside the direction of the energy, as [`plain`] gives it.
pub(super) const DIRECTION_LABEL: &str = "grandeurmetier";
/// Other languages' headings for the attribute `energy`.
const ENERGY_HEADINGS: [&str; 3] = ["energi", "energie", "energia"];

/// The descriptions of M-Bus records, each with its attributes in the kinds of meters.
const RECORDS: [(&str, &[&str]); 6] = [
    ("energy", &["energy", IMPORT]),
    ("volume", &["volume", "waterConsumption"]),
    ("power", &["power", "totalActivePower"]),
    ("volume-flow", &["flow"]),
    ("flow-temp", &["forwardTemperature"]),
    ("return-temp", &["returnTemperature"]),
];

/// The heading of an M-Bus record, such as `energy,Wh,inst-value,0,0,0`.
pub(super) struct BusRecord<'t> {
    /// Empty if it has none.
    pub(super) unit: &'t str,
    /// The attributes that it may be. A maximum, a tariff, a subunit or a stored value is none.
    pub(super) attributes: &'static [&'static str],
}

impl<'t> BusRecord<'t> {
    pub(super) fn of(heading: &'t str) -> Option<Self> {
        let parts: Vec<&str> = heading.split(',').map(str::trim).collect();
        let [description, unit, function, tariff, subunit, storage] = parts[..] else { return None };
        let function = function.to_ascii_lowercase();
        if !function.ends_with("-value") {
            return None;
        }
        let is_present_total = function == "inst-value" && [tariff, subunit, storage] == ["0"; 3];
        let record = RECORDS.iter().find(|(known, _)| is_present_total && known.eq_ignore_ascii_case(description));
        Some(Self { unit, attributes: record.map_or(&[], |(_, attributes)| attributes) })
    }
}

/// Whether utilities use `heading` for the attribute, although it is neither its name nor its title.
pub(super) fn is_synonym(heading: &Heading, attribute: &str) -> bool {
    attribute == "energy" && ENERGY_HEADINGS.iter().any(|name| heading.is_named(name))
}

/// The attributes in which the kinds of meters have the same quantity as `attribute`.
pub(super) fn counterparts(attribute: &str) -> &'static [&'static str] {
    let record = RECORDS.iter().find(|(_, names)| names.iter().any(|name| name.eq_ignore_ascii_case(attribute)));
    record.map_or(&[], |(_, names)| names)
}

/// Whether a description such as `24 Hr Active Import Register (kWh)` is that of a meter's counts.
pub(super) fn is_register(description: &str) -> bool {
    plain(&Heading::new(description).name).ends_with("register")
}

/// The counter that a description such as `Active Import Interval (kW)` or `Production` means.
pub(super) fn direction(description: &str) -> Option<&'static str> {
    match plain(description).as_str() {
        "consommation" | "cons" => return Some(IMPORT),
        "production" | "prod" => return Some(EXPORT),
        _ => {}
    }
    let name = plain(&Heading::new(description).name);
    let says = |word: &str| name.starts_with(word) || name.contains(&format!("active{word}"));
    if name.contains("reactive") {
        None
    } else if says("import") {
        Some(IMPORT)
    } else {
        says("export").then_some(EXPORT)
    }
}
