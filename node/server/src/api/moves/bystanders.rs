//! Lists the things that a device move affects, but does not itself update: gateways, pumping stations,
//! playbooks for incidents, trials of services, services, data sets, formulas, owners of alarms, prices and roles.
//! This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Binding, Permission, Rights};
use kvarter_actors::formula::{DeviceSelection, Term};
use kvarter_actors::{CITY, Class, Definition, DesiredValue, Kind, Mode, STATION_DISTANCE_MAX_M, message};
use kvarter_api::v1::{Effect, EffectType};
use kvarter_control::kinds::data_set;
use kvarter_control::playbook::Setting;
use kvarter_control::{DistrictPrice, Kind as _, Reach, kinds, resolve};
use kvarter_conventions::{InDistrict as _, KNOWN_AS_LABEL, Point, district_of_short};
use kvarter_records::routing::{Selection, Wants};
use kvarter_schedule::rota::{DutyPlan, RECORD_PREFIX};
use kvarter_trial::TrialPlan;

use super::effects::Effects;
use super::plan::{Mover, Situation, access_target};
use super::survey::Survey;

pub(super) fn add(situation: &Situation<'_>, effects: &mut Effects) {
    let survey = situation.survey;
    let mut movers: Vec<_> = situation.movers.values().filter(|mover| !mover.has_moved()).copied().collect();
    let built_in = kvarter_services::all();
    add_gateways(&movers, effects);
    movers.retain(Mover::leaves_district);
    add_ended_holds(survey, &movers, effects);
    add_stations(situation, effects);
    add_playbooks(survey, &movers, effects);
    add_trials(survey, &built_in, &movers, effects);
    add_services(survey, &built_in, &movers, effects);

    let crossing: Vec<_> = movers.into_iter().filter(|mover| mover.to.is_some()).collect();
    add_data_sets(survey, &crossing, effects);
    add_formulas(survey, &crossing, effects);
    add_owners(survey, &crossing, effects);
    add_prices(situation, &crossing, effects);
    add_roles(survey, &crossing, effects);
    if !situation.rights.allows_everywhere(Permission::Audit) {
        for mover in &crossing {
            effects.add(EffectType::RolesHidden, "", "", mover.from);
        }
    }
}

/// Reports the holds (desired values with operator or emergency priority, except settings) that end because their
/// devices are retired. For a device that only moves, its shard reports the holds.
fn add_ended_holds(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    for mover in movers.iter().filter(|mover| mover.to.is_none()) {
        let Some(kind) = survey.kind_of(mover.twin).filter(|kind| kind.class == Class::Device) else { continue };
        for hold in mover.twin.desired.iter().filter(|it| {
            DesiredValue::from_message(it).is_some_and(|desired| desired.is_order() && !desired.is_setting(kind))
        }) {
            effects.add_hold(mover.from, kind, hold);
        }
    }
}

fn add_gateways(movers: &[Mover<'_>], effects: &mut Effects) {
    for mover in movers.iter().filter(|mover| mover.to.is_some()) {
        if mover.twin.kind == kinds::Connector::NAME {
            if let Some(binding) = &mover.twin.binding {
                effects.add(EffectType::Gateway, &binding.connector, Effect::OWN_TWIN, mover.from);
            }
        } else if let Some((gateway, detail)) = gateway_of(mover.twin) {
            // After a rename, the old name keeps working for gateways.
            if mover.leaves_district() {
                effects.add(EffectType::Gateway, gateway, detail, mover.from);
            }
        } else if !mover.twin.labels.contains_key(KNOWN_AS_LABEL) {
            let known_as = if mover.leaves_district() { district_of_short(mover.from) } else { mover.from };
            effects.add(EffectType::NeverConnected, known_as, "", mover.from);
        }
    }
}

/// Returns the subject and the detail of the effect `Gateway`, or `None` if no gateway has ever had the device.
fn gateway_of(twin: &message::Twin) -> Option<(&str, &'static str)> {
    match (twin.binding.as_deref(), &twin.route) {
        (Some(binding), _) if binding.connector.is_empty() => Some((binding.client.as_str(), "")),
        (Some(binding), _) => Some((binding.connector.as_str(), Effect::BOUND)),
        (None, Some(route)) => Some((route.gateway.as_str(), "")),
        (None, None) => (twin.connectivity_us != 0).then_some(("", "")),
    }
}

/// Reports pumps that belong to a different pumping station after the move. A station is identified by its level
/// sensor, and a pump that names none uses the nearest one in its district.
fn add_stations(situation: &Situation<'_>, effects: &mut Effects) {
    let survey = situation.survey;
    let station = kinds::pump::STATION.key.name;
    let levels: Vec<_> = survey.of_kind(kinds::FloodLevel::NAME).collect();
    for pump in survey.of_kind(kinds::Pump::NAME) {
        let Some(district) = situation.name_after(&pump.name).map(district_of_short) else { continue };
        if survey.setting(pump, station).is_some() || pump.labels.contains_key(station) {
            continue;
        }
        let near = nearest_first(&levels, pump);
        let before = near.iter().copied().find(|level| district_of_short(level) == district_of_short(&pump.name));
        let after =
            near.iter().copied().find(|level| situation.name_after(level).map(district_of_short) == Some(district));
        if before != after {
            let involved = [Some(pump.name.as_str()), before, after].into_iter().flatten();
            for cause in involved.filter(|name| situation.movers.contains_key(*name)) {
                effects.add(EffectType::StationChanges, &pump.name, after.unwrap_or_default(), cause);
            }
        }
    }
}

fn nearest_first<'t>(levels: &[&'t message::Twin], pump: &message::Twin) -> Vec<&'t str> {
    let distance_m = |level: &message::Twin| Some(Point::from(level.location?).distance_m(Point::from(pump.location?)));
    let mut near: Vec<_> =
        levels.iter().copied().filter_map(|level| Some((distance_m(level)?, level.name.as_str()))).collect();
    near.retain(|(distance_m, _)| *distance_m <= STATION_DISTANCE_MAX_M);
    near.sort_by(|one, other| one.0.total_cmp(&other.0));
    near.into_iter().map(|(_, name)| name).collect()
}

fn add_playbooks(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    for playbook in survey.playbooks() {
        for mover in movers {
            let selects = |set: &Setting| {
                let has_labels = set.labels.iter().all(|(key, value)| mover.twin.labels.get(key) == Some(value));
                set.kind == mover.twin.kind && has_labels
            };
            if playbook.steps.iter().filter_map(|step| step.set.as_ref()).any(selects) {
                effects.add(EffectType::Playbook, &playbook.name, "", mover.from);
            }
        }
    }
}

/// A formula follows the devices that it names, but not those that it selects by their district.
fn add_formulas(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    for formula in survey.catalog.formulas().valid() {
        let own = formula.document.device.is_none().then(|| formula.document.selection());
        for mover in movers {
            let selects = |selection: &DeviceSelection| {
                !selection.district.is_empty() && selection.contains(&mover.twin.kind, mover.from, &mover.twin.labels)
            };
            if own.as_ref().is_some_and(selects)
                || formula.program.has(|term| matches!(term, Term::Total(total) if selects(&total.members)))
            {
                effects.add(EffectType::FormulaLoses, formula.name(), "", mover.from);
            }
        }
    }
}

/// Whether a service keeps what it has learnt about the device.
fn follows(service: &Definition, mover: &Mover<'_>) -> bool {
    service.follows_moves() && mover.to.is_some()
}

fn add_trials(survey: &Survey, built_in: &[Definition], movers: &[Mover<'_>], effects: &mut Effects) {
    for record in survey.of_kind(kinds::Trial::NAME) {
        let Some(Ok(plan)) = survey.setting(record, kinds::trial::PLAN.key.name).map(TrialPlan::parse) else {
            continue;
        };
        let service = survey.twins.get(&plan.service).and_then(|twin| survey.kind_of(twin));
        let used = service.map(|service| kinds_used_by(service, built_in)).unwrap_or_default();
        for mover in movers {
            let kind = mover.twin.kind.as_str();
            let takes_part = |name: &str| {
                let is_meter = plan.counters.iter().any(|counter| counter.kind == kind && counter.selects(name));
                district_of_short(name) == district_of_short(&plan.service) && (is_meter || used.contains(&kind))
            };
            if takes_part(mover.from) || mover.to.is_some_and(takes_part) {
                effects.add(EffectType::Trial, &record.name, "", mover.from);
            }
        }
    }
}

fn add_services(survey: &Survey, built_in: &[Definition], movers: &[Mover<'_>], effects: &mut Effects) {
    for service in survey.twins.values() {
        let Some(kind) = survey.kind_of(service).filter(|kind| kind.class == Class::Service) else { continue };
        let used = kinds_used_by(kind, built_in);
        let mode = survey.setting(service, Mode::ATTRIBUTE).unwrap_or_default();
        let reaches = |name: &str| [CITY, district_of_short(name)].contains(&district_of_short(&service.name));
        for mover in movers.iter().filter(|mover| used.contains(&mover.twin.kind.as_str())) {
            if built_in.iter().any(|definition| definition.kind == kind.name && follows(definition, mover)) {
                continue;
            }
            if mover.to.is_some_and(reaches) {
                effects.add(EffectType::ServiceLearns, &service.name, mode, mover.from);
            } else if reaches(mover.from) {
                effects.add(EffectType::ServiceLoses, &service.name, mode, mover.from);
            }
        }
    }
    for definition in built_in.iter().filter(|definition| definition.reach == Reach::District) {
        for mover in movers.iter().filter(|mover| definition.runs_with.contains(&mover.twin.kind.as_str())) {
            let Some(to) = mover.to else { continue };
            let service = definition.twin_name(district_of_short(to));
            if !follows(definition, mover) && !survey.twins.contains_key(&service) {
                effects.add(EffectType::ServiceStarts, &service, "", mover.from);
            }
        }
    }
}

fn kinds_used_by<'k>(service: &'k Kind, built_in: &[Definition]) -> Vec<&'k str> {
    let mut used: Vec<_> =
        service.inputs.iter().filter(|input| !input.setting).map(|input| input.kind.as_str()).collect();
    if let Some(definition) = built_in.iter().find(|definition| definition.kind == service.name) {
        used.extend_from_slice(definition.runs_with);
    }
    used
}

/// Reports the data sets that begin or cease to publish the values of devices. Counts name no devices, and are left out.
fn add_data_sets(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    for record in survey.of_kind(kinds::DataSet::NAME) {
        let setting = |attribute: &str| survey.setting(record, attribute).unwrap_or_default();
        if setting(data_set::CONTENT.key.name) != data_set::Content::Values.name() {
            continue;
        }
        let kind = setting(data_set::PUBLISHED_KIND.key.name);
        let district = setting(data_set::PUBLISHED_DISTRICT.key.name);
        let publishes = |name: &str| name.counts_for_town() && ["", district_of_short(name)].contains(&district);
        for mover in movers.iter().filter(|mover| mover.twin.kind == kind) {
            let of_type = match (publishes(mover.from), mover.to.is_some_and(publishes)) {
                (false, true) => EffectType::DataSetGains,
                (true, false) => EffectType::DataSetLoses,
                _ => continue,
            };
            effects.add(of_type, &record.name, "", mover.from);
        }
    }
}

/// Reports the rotas and receivers that select the district which a device leaves, and not the one that it enters.
fn add_owners(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    let mut add = |of_type: EffectType, owner: &str, selection: &Selection| {
        let selects = |name: &str| selection.districts.iter().any(|district| district == district_of_short(name));
        for mover in movers.iter().filter(|mover| selects(mover.from) && !mover.to.is_some_and(selects)) {
            let has_kind = selection.kinds.is_empty() || selection.kinds.contains(&mover.twin.kind);
            if has_kind && selection.labels.iter().all(|(key, value)| mover.twin.labels.get(key) == Some(value)) {
                effects.add(of_type, owner, district_of_short(mover.from), mover.from);
            }
        }
    };
    for record in survey.of_kind(kinds::Rota::NAME) {
        let plan = survey.setting(record, kinds::rota::DUTY_PLAN.key.name).unwrap_or_default();
        let name = record.name.strip_prefix(RECORD_PREFIX).unwrap_or(&record.name);
        add(EffectType::RotaLoses, name, &DutyPlan::parse(plan).unwrap_or_default().selection);
    }
    for record in survey.of_kind(kinds::Receiver::NAME) {
        let wants = survey.setting(record, kinds::receiver::WANTS.key.name).unwrap_or_default();
        let name = survey.setting(record, kinds::receiver::RECEIVER.key.name).unwrap_or(&record.name);
        add(EffectType::ReceiverLoses, name, &Wants::parse(wants).selection);
    }
}

/// Reports the districts that a price enters, and that then have several prices and no choice. As in [`DistrictPrice`],
/// the tariffs of pumps are not counted.
fn add_prices(situation: &Situation<'_>, movers: &[Mover<'_>], effects: &mut Effects) {
    let survey = situation.survey;
    let key = kinds::water_pump::TARIFF.key.name;
    let tariff_of = |pump: &message::Twin| {
        let written = survey.setting(pump, key).or(pump.labels.get(key).map(String::as_str))?;
        situation.name_after(&resolve(written, &pump.name)).map(str::to_owned)
    };
    let tariffs: BTreeSet<String> = survey.of_kind(kinds::WaterPump::NAME).filter_map(tariff_of).collect();
    for mover in movers.iter().filter(|mover| mover.twin.kind == kinds::ElectricityPrice::NAME) {
        let Some(to) = mover.to else { continue };
        let record = DistrictPrice::record_name(to);
        let setting = kinds::district::ELECTRICITY_PRICE.key.name;
        let choice = survey.twins.get(&record).and_then(|twin| survey.setting(twin, setting));
        let mut prices = situation.prices_after(district_of_short(to));
        prices.retain(|price| !tariffs.contains(*price));
        if choice.is_none() && prices.len() > 1 {
            effects.add(EffectType::PriceNotChosen, &record, "", mover.from);
        }
    }
}

fn add_roles(survey: &Survey, movers: &[Mover<'_>], effects: &mut Effects) {
    let mut roles = BTreeMap::<(&str, &str), Vec<&Binding>>::new();
    for binding in &survey.bindings {
        roles.entry((binding.subject.as_str(), binding.role.as_str())).or_default().push(binding);
    }
    for ((subject, role), bindings) in roles {
        let rights = Rights { gateway_client: subject.to_owned(), ..Rights::of(bindings) };
        let is_connector = rights.allows_somewhere(Permission::Report) && !rights.allows_somewhere(Permission::Grant);
        for mover in movers.iter().filter(|mover| !is_connector || is_connected_by_role(mover.twin, &rights)) {
            let covers = |name: &str| rights.allows(Permission::Read, access_target(mover.twin, name));
            let of_type = match (covers(mover.from), mover.to.is_some_and(covers)) {
                (true, false) if is_connector => EffectType::ConnectorLoses,
                (false, true) if is_connector => EffectType::ConnectorGains,
                (true, false) => EffectType::RoleLoses,
                (false, true) => EffectType::RoleGains,
                _ => continue,
            };
            effects.add(of_type, subject, role, mover.from);
        }
    }
}

/// Whether the role of the gateway with these `rights` decides if it may connect the device. For a bound device, it does
/// so only until the connector has run, and has entered its client in the binding.
fn is_connected_by_role(twin: &message::Twin, rights: &Rights) -> bool {
    let Some(binding) = twin.binding.as_deref() else { return true };
    binding.client.is_empty() && twin.connectivity_us == 0 && !binding.gives_rights_to(rights)
}
