//! Says which device an address means at a given time. Nodes run [`find`] for `ConnectorService.FindDevices`, which
//! all connectors and imports call. Pure.
//!
//! Each device makes its claims on the address: a clue, and the times for which that holds. `senders` has the
//! claims on the id in a message, and `rows` those on a cell of a file. At each time the best claim wins, and equal
//! claims of several devices make the address ambiguous. [`moves`] chooses among the names of an unbound device.

mod addresses;
mod claim;
pub mod moves;
mod rows;
mod senders;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use kvarter_api::DeviceName;
use kvarter_api::v1::{AddressHistory, AddressPeriod, AddressSource, Device, SourceAddress, Twin};
use kvarter_conventions::{last_part, short};

pub use self::addresses::{
    CONNECTOR_LABEL, address_key, default_address, exchanged_id, label_of, name_in, names_connector, sensor_label,
};
use self::claim::{Claim, Clue};
use crate::conversion::{microseconds, shortened, timestamp};
use crate::kinds::connector::text;

/// What the bindings of a connector for files have as their protocol.
pub const FILES_PROTOCOL: &str = "files";

/// The number of candidates that the refusal of an ambiguous address names.
const CANDIDATES_SHOWN: usize = 5;

/// A registered or retired device.
#[derive(Debug, Default)]
pub struct KnownDevice {
    pub twin: Twin,
    /// The caller may not read the device, so no answer names it.
    pub is_hidden: bool,
    /// Those of its former names that a person has freed for other devices.
    pub freed_names: Vec<DeviceName>,
}

/// Returns the texts of which a device must have one, in any spelling, to have a claim on `address`.
pub fn search_texts(source: &AddressSource, address: &SourceAddress) -> Vec<String> {
    let mut texts = vec![address.id.clone()];
    if source.is_file {
        texts.extend(rows::with_district(&address.id).map(|(_, id)| id));
    } else {
        texts.extend(name_in(&address.district, &address.id).map(|name| last_part(name.as_str()).to_owned()));
        texts.extend(Some(address.dev_eui.clone()).filter(|dev_eui| !dev_eui.is_empty()));
    }
    texts
}

/// Returns what `address` has meant over time. `devices` must include all that have one of its [`search_texts`].
pub fn find(source: &AddressSource, address: &SourceAddress, devices: &[&KnownDevice]) -> AddressHistory {
    let mut claims =
        if source.is_file { rows::claims(source, address, devices) } else { senders::claims(source, address, devices) };
    claim::add_upcoming(&mut claims);
    let changes = claims.iter().flat_map(|claim| [claim.times.start, claim.times.end, claim.end_us()]);
    let starts: BTreeSet<i64> = changes.chain([i64::MIN]).filter(|time_us| *time_us < i64::MAX).collect();
    let mut periods: Vec<AddressPeriod> = Vec::new();
    for start_us in starts {
        let period = period_of(source, address, &claim::best(&claims, start_us));
        match periods.last_mut() {
            Some(last) if *last == period => continue,
            Some(last) => last.end_time = Some(timestamp(start_us)),
            None => {}
        }
        periods.push(period);
    }
    let mut holders = Vec::from_iter(claims.iter().filter(|claim| claim.is_present()).map(|claim| claim.device));
    holders.sort_by_key(|device| device.name());
    holders.dedup_by_key(|device| device.name());
    let shown_name = |device: &KnownDevice| if device.is_hidden { String::new() } else { device.name().to_owned() };
    AddressHistory { periods, holders: holders.into_iter().map(shown_name).collect() }
}

/// Returns the period that contains `time_us`, or the present one for `None`.
pub fn period_at(history: &AddressHistory, time_us: Option<i64>) -> Option<&AddressPeriod> {
    let has_ended =
        |period: &&AddressPeriod| period.end_time.is_some_and(|end| microseconds(end) <= time_us.unwrap_or(i64::MAX));
    history.periods.iter().find(|period| !has_ended(period))
}

/// `best` has one claim of each device that fits best.
fn period_of(source: &AddressSource, address: &SourceAddress, best: &[&Claim<'_>]) -> AddressPeriod {
    let Some(claim) = best.first() else { return unclaimed(source, address) };
    let id = shortened(if claim.is_by_dev_eui { &address.dev_eui } else { &address.id });
    let is_assigned = !claim.device.is_hidden && claim.clue <= Clue::FormerSensor;
    let period = AddressPeriod { is_by_dev_eui: claim.is_by_dev_eui, is_assigned, ..AddressPeriod::default() };
    let refusal = match &claim.refusal {
        Some(refusal) if !claim.device.is_hidden || claim.clue == Clue::Retired => refusal.clone(),
        _ if claim.device.is_hidden && source.is_file => String::new(),
        _ if claim.device.is_hidden => text::listed_elsewhere(id, short(&source.connector)),
        _ if best.len() > 1 => ambiguity(&id, best, source),
        _ => {
            let name = claim.name.as_ref().map_or(claim.device.name(), DeviceName::as_str).to_owned();
            return AddressPeriod { twin: Some(claim.device.identity()), name, is_by_name: claim.is_by_name, ..period };
        }
    };
    AddressPeriod { refusal, ..period }
}

fn unclaimed(source: &AddressSource, address: &SourceAddress) -> AddressPeriod {
    let new_name = if source.is_file {
        Ok(String::new())
    } else if source.id_label.is_empty() {
        name_in(&address.district, &address.id).map(String::from)
    } else {
        Err(text::not_labelled(shortened(&address.id), &source.id_label))
    };
    match new_name {
        Ok(name) => AddressPeriod { name, ..AddressPeriod::default() },
        Err(refusal) => AddressPeriod { refusal, ..AddressPeriod::default() },
    }
}

fn ambiguity(id: &str, claims: &[&Claim<'_>], source: &AddressSource) -> String {
    let mut names = Vec::from_iter(claims.iter().take(CANDIDATES_SHOWN).map(|claim| short(claim.device.name())));
    match (names.as_slice(), source.is_file) {
        ([one, other], false) => return text::shared_sensor(id, one, other),
        _ if claims.len() > CANDIDATES_SHOWN => names.push(format!("{} more", claims.len() - CANDIDATES_SHOWN)),
        _ => {}
    }
    let remedy = match (source.connector.is_empty(), source.is_file) {
        (true, true) if source.district.is_empty() => "choose with --district, or write DISTRICT/DEVICE".to_owned(),
        (true, true) => "write the device's name instead".to_owned(),
        (true, false) => "give that id to only one of them".to_owned(),
        (false, _) => {
            format!("choose with `kvarter twin bind DEVICE --connector {} --address ID`", short(&source.connector))
        }
    };
    format!("`{id}` may be {}: {remedy}", names.join(" or "))
}

impl KnownDevice {
    /// The present name in full, or the last one of a retired device.
    fn name(&self) -> &str {
        self.twin.device.as_ref().map_or("", |device| &device.name)
    }

    fn kind(&self) -> &str {
        self.twin.device.as_ref().map_or("", |device| &device.kind)
    }

    fn retired_us(&self) -> Option<i64> {
        self.twin.retire_time.map(microseconds)
    }

    /// Each name that the device has had, with the time at which it left that name, or `i64::MAX`.
    fn names(&self) -> impl Iterator<Item = (DeviceName, i64)> {
        let former = self.twin.former_names.iter().map(|it| (it.name.as_str(), it.end_time.map_or(0, microseconds)));
        let all = former.chain([(self.name(), self.retired_us().unwrap_or(i64::MAX))]);
        all.filter_map(|(name, until_us)| Some((name.parse().ok()?, until_us)))
    }

    /// The parts of the twin that an answer has.
    fn identity(&self) -> Twin {
        let Twin { device_id, former_names, sensor, retire_time, .. } = &self.twin;
        Twin {
            device: Some(Device { name: self.name().to_owned(), kind: self.kind().to_owned(), ..Device::default() }),
            device_id: device_id.clone(),
            former_names: former_names.clone(),
            sensor: sensor.clone(),
            retire_time: *retire_time,
            ..Twin::default()
        }
    }
}
