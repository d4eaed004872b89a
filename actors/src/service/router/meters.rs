//! Routes meter readings to the service instances that are running a trial, an experiment that uses those meters to
//! measure how much the service saves. Without a trial, no reading is examined.

use std::collections::BTreeSet;

use fnv::FnvHashMap;
use kvarter_cluster::LogIndex;
use kvarter_control::{AttributeKey, Time};
use kvarter_conventions::district_of_short;
use kvarter_trial::{KIND, Sample};

use super::{Event, InstanceId, Router};
use crate::message::{self, fact::Fact};
use crate::records::trials;
use crate::twins::reading::Reading;
use crate::{Catalog, DeviceNumber, ShardState};

#[derive(Default)]
pub(super) struct TrialMeters {
    /// The records of the active trials.
    trials: BTreeSet<DeviceNumber>,
    counters: FnvHashMap<DeviceNumber, Vec<(InstanceId, AttributeKey)>>,
}

impl TrialMeters {
    /// Whether `fact` may have started or ended a trial, or added a meter to one.
    pub(super) fn is_changed_by(&self, fact: &Fact) -> bool {
        match fact {
            Fact::DeviceRegistered(new) => new.kind == KIND || !self.trials.is_empty(),
            Fact::DesiredChanged(changed) => self.trials.contains(&DeviceNumber(changed.device)),
            _ => false,
        }
    }
}

impl Router {
    pub(super) fn find_meters(&mut self, state: &ShardState) {
        let mut meters = TrialMeters::default();
        for record in state.records_of_kind(KIND).filter(|record| trials::is_active(*record)) {
            let Some(plan) = trials::plan(record) else { continue };
            let district = district_of_short(&plan.service);
            let service = self.services.iter().position(|service| service.twin_name(district) == plan.service);
            let Some(service) = service else { continue };
            let Some(design) = self.services[service].trial else { continue };
            let id = InstanceId { district: self.district_index(district), service };
            meters.trials.insert(record.number());
            for key in design.meters {
                let twins = state.of_kind_beside(key.kind, &plan.service);
                for twin in twins.filter(|twin| plan.measures(trials::meter_name(record, *twin), *key)) {
                    meters.counters.entry(twin.number()).or_default().push((id, *key));
                }
            }
        }
        self.meters = meters;
    }

    /// Routes meter readings to the trials that measure a service's savings with those meters. Imported readings are
    /// left out, since they are older than the meter's last reading, and their import may be undone.
    pub(super) fn route_meters(
        &mut self,
        index: LogIndex,
        accepted: Time,
        reported: &message::ReadingsReported,
        catalog: &Catalog,
    ) {
        if self.meters.counters.is_empty() {
            return;
        }
        for (device, readings) in reported.runs() {
            let Some(counters) = self.meters.counters.get(&device) else { continue };
            for (reading, _) in readings.filter(|(_, mark)| mark.is_good() && !mark.is_late()) {
                let Some(value) = reading.value.and_then(|value| value.number()) else { continue };
                let is_ahead = Reading::is_ahead(reading.observed_us, accepted.0);
                let sample = Sample { time: if is_ahead { accepted } else { Time(reading.observed_us) }, value };
                for (id, key) in counters.iter().filter(|(_, key)| number_of(*key, catalog) == Some(reading.attribute))
                {
                    let route = self.districts[id.district].routes[id.service].as_mut();
                    let Some(route) = route.filter(|route| index.0 > route.after.index) else { continue };
                    route.events.push((index, Event::Metered { device, attribute: key.name, sample }));
                    self.backlog += 1;
                }
            }
        }
    }
}

fn number_of(key: AttributeKey, catalog: &Catalog) -> Option<u32> {
    Some(catalog.kind(key.kind)?.attribute_named(key.name)?.number.to_message())
}
