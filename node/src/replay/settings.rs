//! The services of a replay, with their modes and settings. Pure.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context as _, anyhow, ensure};
use jiff::tz::TimeZone;
use kvarter_actors::message::DeviceRegistration;
use kvarter_actors::{Catalog, Class, Definition, Kind, Mode};
use kvarter_control::Kind as _;
use kvarter_control::kinds::{CityFigures, DistrictHeating, HeatPlant, HotSpots, Leaks, Maintenance};
use kvarter_records::conversion::{kind_to_public, value};

/// The services that steer none of these devices. They order work only when they are automatic.
fn detectors(devices: &[DeviceRegistration]) -> Vec<&'static str> {
    let mut detectors = vec![HotSpots::NAME, Leaks::NAME, Maintenance::NAME];
    if !devices.iter().any(|device| device.kind == HeatPlant::NAME) {
        detectors.push(DistrictHeating::NAME);
    }
    detectors
}

/// `hot_spots.noiseLimit=60`
#[derive(Clone, Debug)]
pub(super) struct Setting {
    service: String,
    name: String,
    value: String,
}

/// The city's indicators are left out, since the page does not show them.
pub(super) fn services() -> Vec<Definition> {
    kvarter_services::all().into_iter().filter(|service| service.kind != CityFigures::NAME).collect()
}

/// The built-in kinds and the town's own, whose defaults are the modes and `settings` of the replay.
pub(super) fn catalog(
    settings: &[Setting],
    own_kinds: &[Kind],
    devices: &[DeviceRegistration],
) -> anyhow::Result<Catalog> {
    let mut kinds: Vec<Kind> = Catalog::built_in().kinds().map(|kind| Kind::clone(kind)).collect();
    // A replay steers nothing, so it may try the former defaults where `settings` give no limit.
    for kind in kinds.iter_mut().filter(|kind| kind.class == Class::Service) {
        let limits = kvarter_actors::former_defaults(&kind.name).iter();
        kind.safe_state.extend(limits.map(|(name, value)| ((*name).to_owned(), value.clone())));
    }
    for mut own in own_kinds.iter().cloned() {
        if own.class == Class::Service {
            own.safe_state.insert(Mode::ATTRIBUTE.into(), Mode::Advise.name().into());
        }
        kinds.retain(|kind| kind.name != own.name);
        kinds.push(own);
    }
    let detectors = detectors(devices);
    for detector in kinds.iter_mut().filter(|kind| detectors.contains(&kind.name.as_str())) {
        detector.safe_state.insert(Mode::ATTRIBUTE.into(), Mode::Automatic.name().into());
    }
    for setting in settings {
        setting.apply(&mut kinds).with_context(|| format!("--set {setting}"))?;
    }
    Ok(kinds.into_iter().collect())
}

impl Setting {
    fn apply(&self, kinds: &mut [Kind]) -> anyhow::Result<()> {
        let kind = kinds.iter_mut().find(|kind| kind.class == Class::Service && kind.name == self.service);
        let names: Vec<&str> = services().iter().map(|service| service.kind).collect();
        let kind = kind.with_context(|| format!("there is no such service, only {}", names.join(", ")))?;
        ensure!(
            self.name != Mode::ATTRIBUTE,
            "a replay chooses the mode itself, since recorded devices follow no order"
        );

        let known = kind.attributes.iter().filter(|attribute| attribute.writable);
        let names: Vec<&str> = known.clone().map(|attribute| attribute.name.as_str()).collect();
        let attribute = known.into_iter().find(|attribute| attribute.name == self.name);
        let attribute = attribute.with_context(|| format!("there is no such setting, only {}", names.join(", ")))?;
        let typed =
            kvarter_import::value::parse_as(&kind_to_public(kind).attributes, &self.name, &self.value, &TimeZone::UTC)?;
        let accepted = attribute.accept(Some(&value::from_public(Some(typed), &self.name)?));
        kind.safe_state.insert(self.name.clone(), accepted.map_err(|problem| anyhow!(problem))?);
        Ok(())
    }
}

impl FromStr for Setting {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "write SERVICE.SETTING=VALUE, such as hot_spots.noiseLimit=60";
        let (key, value) = text.split_once('=').ok_or(FORM)?;
        let (service, name) = key.split_once('.').ok_or(FORM)?;
        Ok(Self { service: service.replace('-', "_"), name: name.to_owned(), value: value.to_owned() })
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}={}", self.service, self.name, self.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_becomes_the_default_and_a_wrong_one_is_named() {
        let with = |text: &str| catalog(&[text.parse().unwrap()], &[], &[]).map_err(|error| format!("{error:#}"));
        let catalog = with("hot-spots.noiseLimit=60,5").unwrap();
        assert_eq!(catalog.kind("hot_spots").unwrap().safe_state["noiseLimit"].as_ref().number(), Some(60.5));
        assert!(with("hot_spots.noise=60").unwrap_err().contains("noiseLimit"));
        assert!(with("hot_spots.noiseLimit=loud").unwrap_err().contains("`noiseLimit`"));
        assert!(with("lighting.mode=automatic").unwrap_err().contains("chooses the mode"));
    }

    #[test]
    fn district_heating_orders_work_unless_it_would_steer_a_plant() {
        let mode_with = |kind: &str| {
            let devices = [DeviceRegistration { kind: kind.to_owned(), ..DeviceRegistration::default() }];
            let catalog = catalog(&[], &[], &devices).unwrap();
            catalog.kind(DistrictHeating::NAME).unwrap().safe_state[Mode::ATTRIBUTE].clone()
        };
        assert_eq!(mode_with("heat_meter"), Mode::Automatic.name().into());
        assert_eq!(mode_with("heat_plant"), Mode::Advise.name().into());
    }
}
