//! Finds the sensors that cannot be trusted, and reports where they may hide or fake an incident.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::kinds::incident_entry::Event;
use kvarter_control::kinds::operations::text;
use kvarter_control::kinds::{Alarm, FloodLevel, Weather, incident};
use kvarter_control::playbook::Playbook;
use kvarter_control::{Kind as _, first_of, stored_times};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::as_f64::HOUR_S;
use prost::Message;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::correlation::REACH;
use super::incident::Incident;
use super::log::Entry;
use super::observation::{Fact, Observation, SENSOR_RULES, members};
use super::{City, Playbooks};

/// Neither heavy rain nor the water level in it stays exactly the same for this long. In dry weather both may, so their
/// kinds have no such rule.
const FROZEN_S: f64 = HOUR_S;
/// Their members get no alarm `silent` of their own.
const GATEWAY_RULES: [&str; 4] = ["gateway_gone", "gateway_silent", "source_failing", "connector_gone"];
/// Gauges in an incident's record, and in the service's problem.
const LISTED: usize = 20;
const NAMED: usize = 3;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Sensors {
    /// Seconds since 1970, by a hash of a sensor's stable name and its present value.
    #[prost(btree_map = "fixed64, double", tag = "1")]
    unchanged_since_s: BTreeMap<u64, f64>,
}

stored_times!(Sensors { unchanged_since_s: restart });

impl Sensors {
    /// The devices that are silent, frozen or implausible, and the gauges that have lost their gateway.
    pub(super) fn doubted<'a>(&mut self, city: &City<'a>) -> BTreeSet<&'a str> {
        let faults =
            city.twins::<Alarm>().into_iter().filter(|it| it.rule().is_some_and(|rule| SENSOR_RULES.contains(&rule)));
        let mut named: Vec<&str> = faults.filter_map(|alarm| alarm.alert_source()).collect();
        let gateways =
            city.twins::<Alarm>().into_iter().filter(|it| it.rule().is_some_and(|rule| GATEWAY_RULES.contains(&rule)));
        named.extend(gateways.flat_map(members).filter(|name| city.find::<FloodLevel>(name).is_some()));
        let mut doubted: BTreeSet<&str> = named.into_iter().map(|name| city.present_name(name)).collect();
        let levels = city.all::<FloodLevel>().into_iter().map(|gauge| (gauge.full_name(), gauge.current_level()));
        let rains = city.all::<Weather>().into_iter().map(|station| (station.full_name(), station.precipitation()));
        let now_s = city.input_time().seconds();
        let earlier = std::mem::take(&mut self.unchanged_since_s);
        for (name, value) in levels.chain(rains) {
            let key = xxh3_64_with_seed(city.key_of(name).as_bytes(), value.unwrap_or(f64::NAN).to_bits());
            let since_s = earlier.get(&key).copied().unwrap_or(now_s);
            self.unchanged_since_s.insert(key, since_s);
            if value.is_none() || now_s - since_s >= FROZEN_S {
                doubted.insert(name);
            }
        }
        doubted
    }
}

/// Names each doubted gauge in the incidents around it. Under heavy rain without an incident, it is a problem.
pub(super) fn report_doubts(
    city: &mut City<'_>,
    playbooks: &Playbooks<'_>,
    observations: &[Observation<'_>],
    doubted: &BTreeSet<&str>,
    incidents: &mut [Incident],
) {
    let gauges: Vec<_> =
        city.all::<FloodLevel>().into_iter().filter(|gauge| doubted.contains(gauge.full_name())).collect();
    let mut named = BTreeSet::new();
    for incident in incidents.iter_mut().filter(|incident| incident.is_open()) {
        let Some(playbook) = playbooks.get(&*incident.playbook) else { continue };
        let members = observations.iter().filter(|it| it.is_doubted && incident.has(it));
        let mut names: BTreeSet<&str> = members.map(|member| member.source).collect();
        if uses_gauges(playbook) {
            let reach_m = REACH * f64::from(playbook.within_m);
            let near = gauges
                .iter()
                .filter(|it| incident.area.is_near(it.place(), &[district_of_short(it.full_name())].into(), reach_m));
            names.extend(near.map(|gauge| gauge.full_name()));
        }
        for subject in &names {
            incident.log.write_once(city, Entry { subject, ..Event::Doubted.into() });
        }
        if let Some(record) = incident.record(city) {
            let listed = serde_json::Value::from_iter(names.iter().copied().take(LISTED));
            city.set(record, incident::DOUBTED, &listed.to_string());
        }
        named.extend(names);
    }

    let mut unseen = BTreeSet::new();
    for rain in observations.iter().filter(|it| matches!(it.fact, Fact::Rain { .. })) {
        if rain.is_doubted {
            city.report_fallback(&kvarter_control::kinds::alarm::text::about(rain.source, text::FROZEN));
            continue;
        }
        for playbook in playbooks.values().filter(|playbook| uses_gauges(playbook) && rain.fits(playbook)) {
            let near = gauges.iter().filter(|it| {
                rain.is_near(it.place(), &[district_of_short(it.full_name())].into(), playbook.within_m.into())
            });
            unseen.extend(near.map(|gauge| gauge.full_name()).filter(|name| !named.contains(name)));
        }
    }
    if !unseen.is_empty() {
        city.report_problem_in_any_mode(text::unconfirmed_rain(first_of(&Vec::from_iter(unseen), NAMED)));
    }
}

fn uses_gauges(playbook: &Playbook) -> bool {
    playbook.signs.iter().any(|sign| sign.rain_mm.is_some() || sign.kind.as_deref() == Some(FloodLevel::NAME))
}
