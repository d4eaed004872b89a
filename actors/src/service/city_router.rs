//! Decodes one shard's facts once for all city-wide services, and buffers each service's readings until it takes them.
//! Pure.

use std::collections::BTreeMap;
use std::sync::Arc;

use fnv::FnvHashMap;
use kvarter_cluster::LogIndex;
use kvarter_control::{AttributeKey, Definition, Time, Value};
use kvarter_conventions::InDistrict as _;

use crate::message::{self, fact};
use crate::runtime::city::FeedEntry;
use crate::service::listed_twins::ListedTwin;
use crate::{AttributeNumber, Catalog, DeviceNumber, Kind, stable_name};

/// Maximum number of readings buffered for one service. Beyond that, buffering stops, and the log is read again when
/// the service asks for more.
const BACKLOG_MAX: usize = 250_000;

/// The twins of one shard whose readings are processed.
pub(crate) type Sources = FnvHashMap<DeviceNumber, SourceTwin>;

#[derive(Clone)]
pub(crate) struct SourceTwin {
    stable_name: Arc<str>,
    kind: Arc<Kind>,
    /// Whether the twin is under repair. Its readings are then ignored, since test runs do not reflect normal
    /// operation.
    is_out_of_service: bool,
}

/// A batch of readings that the reader hands to a city-wide service.
pub(crate) struct CityBatch {
    pub(crate) readings: Vec<CityReading>,
    /// The log index up to which this batch covers the feed.
    pub(crate) position: LogIndex,
}

/// A reading of good quality, of an attribute that the service processes.
pub(crate) struct CityReading {
    pub(crate) device: Arc<str>,
    pub(crate) key: AttributeKey,
    pub(crate) value: Value,
    pub(crate) observed: Time,
}

#[derive(Default)]
pub(crate) struct CityRouter {
    /// The twins whose readings any service processes, plus twins of the same kinds that were registered after the
    /// services listed theirs.
    sources: Sources,
    /// The buffered readings and log positions of each service, by the service's kind.
    routes: BTreeMap<&'static str, Route>,
}

struct Route {
    service: Definition,
    /// The twins whose readings the service processes, as it last listed them.
    listed: Arc<Sources>,
    /// The log index up to which readings have been handed to the service. Later readings, up to the index `read`, are
    /// buffered in `readings`.
    taken: LogIndex,
    read: LogIndex,
    readings: Vec<CityReading>,
}

impl CityRouter {
    /// Takes the service's buffered readings after the log entry `after`. From now on, the router buffers further
    /// readings for this service.
    pub(crate) fn take(&mut self, service: &Definition, listed: &Arc<Sources>, after: LogIndex) -> CityBatch {
        let known = self.routes.remove(service.kind);
        if known.as_ref().is_none_or(|route| !Arc::ptr_eq(&route.listed, listed)) {
            self.sources.extend(Sources::clone(listed));
        }
        // A restarted service continues from its stored position. If the buffer does not start there, it is discarded.
        let (readings, position) = match known {
            Some(route) if route.taken == after => (route.readings, route.read),
            _ => (Vec::new(), after),
        };
        let listed = Arc::clone(listed);
        let route = Route { service: service.clone(), listed, taken: position, read: position, readings: Vec::new() };
        self.routes.insert(service.kind, route);
        CityBatch { readings, position }
    }

    /// Buffers the readings of `entries`, which cover the log after `after` up to `through`. Services that have not yet
    /// read up to `after` are skipped, since they would have a gap.
    pub(crate) fn read(&mut self, after: LogIndex, entries: &[FeedEntry], through: LogIndex, catalog: &Catalog) {
        let continues = |route: &&mut Route| route.read >= after && route.readings.len() < BACKLOG_MAX;
        let mut routes: Vec<&mut Route> = self.routes.values_mut().filter(continues).collect();
        for entry in entries {
            for fact in entry.facts.facts.iter().filter_map(|fact| fact.fact.as_ref()) {
                match fact {
                    fact::Fact::ReadingsReported(reported) => route(reported, entry.index, &self.sources, &mut routes),
                    fact::Fact::DeviceRegistered(new) if routes.iter().any(|it| reads(&it.service, &new.kind)) => {
                        // This fact also follows each rename, which does not change the stable name.
                        let known = self.sources.get(&DeviceNumber(new.device));
                        let stable_name = known.map_or(&*new.name, |known| &known.stable_name);
                        let availability = new.availability.as_deref();
                        let source = source(new.device, &new.name, stable_name, &new.kind, availability, catalog);
                        self.sources.extend(source);
                    }
                    fact::Fact::DeviceArrived(arrived) => {
                        let source = self.sources.get_mut(&DeviceNumber(arrived.device));
                        if let Some((source, name)) = source.zip(stable_name(&arrived.former_names)) {
                            source.stable_name = name.into();
                        }
                    }
                    fact::Fact::DeviceRetired(retired) => drop(self.sources.remove(&DeviceNumber(retired.device))),
                    _ => {}
                }
            }
        }
        routes.iter_mut().for_each(|route| route.read = route.read.max(through));
    }
}

fn route(reported: &message::ReadingsReported, index: LogIndex, sources: &Sources, routes: &mut [&mut Route]) {
    for (device, readings) in reported.runs() {
        let Some(SourceTwin { stable_name: device, kind, is_out_of_service: false }) = sources.get(&device) else {
            continue;
        };
        for (reading, _) in readings.filter(|(_, mark)| mark.is_good() && !mark.is_late()) {
            let attribute = AttributeNumber::from_message(reading.attribute).and_then(|it| kind.attribute(it));
            let Some((attribute, value)) = attribute.zip(reading.value) else { continue };
            for route in routes.iter_mut().filter(|route| index > route.read) {
                let Some(key) = route.service.read_attribute(&kind.name, &attribute.name) else { continue };
                let observed = Time(reading.observed_us);
                route.readings.push(CityReading { device: Arc::clone(device), key, value: value.to_value(), observed });
            }
        }
    }
}

/// Selects from `twins` those whose readings `service` processes.
pub(crate) fn sources(service: &Definition, twins: &[ListedTwin<'_>], catalog: &Catalog) -> Sources {
    let read = twins.iter().filter(|twin| reads(service, twin.kind()));
    read.flat_map(|twin| {
        source(twin.number().0, twin.name(), twin.stable_name(), twin.kind(), twin.availability(), catalog)
    })
    .collect()
}

fn source(
    device: u32,
    name: &str,
    stable_name: &str,
    kind: &str,
    availability: Option<&message::Availability>,
    catalog: &Catalog,
) -> Option<(DeviceNumber, SourceTwin)> {
    if !name.counts_for_town() {
        return None;
    }
    let kind = Arc::clone(catalog.kind(kind)?);
    let is_out_of_service = availability.is_some_and(|it| it.out_of_service.is_some());
    Some((DeviceNumber(device), SourceTwin { stable_name: stable_name.into(), kind, is_out_of_service }))
}

fn reads(service: &Definition, kind: &str) -> bool {
    service.reads.iter().any(|key| key.kind == kind)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::shard_request::Request;
    use crate::service::test_harness::TestShard;

    fn feed(shard: &TestShard) -> Vec<FeedEntry> {
        let entry = |(facts, index): (&message::Facts, u64)| FeedEntry {
            index: LogIndex(index),
            facts: Arc::new(facts.clone()),
        };
        shard.log.iter().zip(1..).map(entry).collect()
    }

    #[test]
    fn readings_during_a_repair_are_left_out() {
        let congestion = kvarter_services::all().into_iter().find(|service| service.kind == "congestion").unwrap();
        let mut shard = TestShard::of(kvarter_services::all().remove(0));
        shard.register("road", "traffic_flow_sensor");
        let out = message::TakeOutOfService {
            name: "a/road".into(),
            note: "loop".into(),
            expected_ms: 1,
            ..Default::default()
        };
        let back = message::PutBackInService { name: "a/road".into(), ..Default::default() };
        for (request, kmh) in [(Request::TakeOutOfService(out), 10.0), (Request::PutBackInService(back), 20.0)] {
            shard.ask(request);
            shard.now.0 += 60_000_000;
            shard.observe("road", "averageVehicleSpeed", kmh, shard.now);
        }
        let none = Arc::default();
        let mut router = CityRouter::default();
        router.take(&congestion, &none, LogIndex(0));
        router.read(LogIndex(0), &feed(&shard), shard.applied(), &shard.catalog);
        let readings = router.take(&congestion, &none, LogIndex(0)).readings;
        assert_eq!(Vec::from_iter(readings.into_iter().map(|reading| reading.value)), [Value::Number(20.0)]);
    }

    #[test]
    fn one_read_serves_all_services_and_restarting_one_repeats_no_readings_for_the_others() {
        let congestion = kvarter_services::all().into_iter().find(|service| service.kind == "congestion").unwrap();
        let mut other = congestion.clone();
        other.kind = "other";
        let mut shard = TestShard::of(kvarter_services::all().remove(0));
        shard.register("road", "traffic_flow_sensor");
        let registered = shard.applied();
        for kmh in [10.0, 20.0] {
            shard.now.0 += 60_000_000;
            shard.observe("road", "averageVehicleSpeed", kmh, shard.now);
        }
        let entries = feed(&shard);
        let none = Arc::default();
        let speeds = |router: &mut CityRouter, service: &Definition, after: LogIndex| -> Vec<f64> {
            let readings = router.take(service, &none, after).readings;
            readings.iter().filter_map(|reading| reading.value.as_ref().number()).collect()
        };
        let mut router = CityRouter::default();
        router.take(&congestion, &none, LogIndex(0));
        router.take(&other, &none, LogIndex(registered.0 + 1));
        router.read(LogIndex(0), &entries, shard.applied(), &shard.catalog);
        assert_eq!(speeds(&mut router, &congestion, LogIndex(0)), [10.0, 20.0]);

        assert_eq!(router.take(&congestion, &none, registered).position, registered, "it was started again");
        router.read(registered, &entries[entries.len() - 2..], shard.applied(), &shard.catalog);
        assert_eq!(speeds(&mut router, &congestion, registered), [10.0, 20.0]);
        assert_eq!(speeds(&mut router, &other, LogIndex(registered.0 + 1)), [20.0]);
    }

    #[test]
    fn readings_have_the_same_device_after_a_rename_and_after_a_move() {
        let congestion = kvarter_services::all().into_iter().find(|service| service.kind == "congestion").unwrap();
        let mut shard = TestShard::of(kvarter_services::all().remove(0));
        shard.assign_ids();
        shard.register("road", "traffic_flow_sensor");
        shard.move_device("a/road", "a/street");
        shard.observe("street", "averageVehicleSpeed", 10.0, shard.now);
        shard.move_device("a/street", "b/street");
        shard.move_device("b/street", "a/avenue");
        shard.now.0 += 60_000_000;
        shard.observe("avenue", "averageVehicleSpeed", 20.0, shard.now);
        let none = Arc::default();
        let mut router = CityRouter::default();
        router.take(&congestion, &none, LogIndex(0));
        router.read(LogIndex(0), &feed(&shard), shard.applied(), &shard.catalog);
        let readings = router.take(&congestion, &none, LogIndex(0)).readings;
        assert_eq!(Vec::from_iter(readings.iter().map(|reading| &*reading.device)), ["a/road"; 2]);
    }

    #[test]
    fn readings_of_devices_in_a_drill_district_are_not_routed() {
        let catalog = Catalog::built_in();
        assert!(source(0, "a/road", "a/road", "traffic_flow_sensor", None, &catalog).is_some());
        assert!(source(0, "drill-0/road", "drill-0/road", "traffic_flow_sensor", None, &catalog).is_none());
    }
}
