//! The traffic at each counting sensor relative to the peak of its road, and whether the sensor can be trusted.

use std::time::Duration;

use kvarter_control::kinds::lighting::text;
use kvarter_control::kinds::{Luminaire, TrafficFlowSensor, traffic_flow_sensor};
use kvarter_control::{Scope, Time, Twin, mean, stored_times};
use prost::Message;

use super::nearby::Nearby;
use super::power::Curve;
use super::presence::Detections;
use super::sky::Sky;
use super::{BUSY_MAX, Lighting};

/// Half-life of the peak without traffic that reaches it, hours, since traffic changes with the seasons.
const PEAK_HALF_LIFE_HOURS: f64 = 14.0 * 24.0;

/// Minimum for a road's peak, vehicles in five minutes, so that one car on an empty road does not count as rush hour.
const PEAK_MIN: f64 = 10.0;

/// Half-life of a flow's past, minutes. Single counts scatter too much to switch a lamp by them.
const FLOW_HALF_LIFE_MINUTES: f64 = 10.0;

/// A count that is so many standard deviations above the flow is no chance, and raises it at once.
const SURGE_DEVIATIONS: f64 = 2.5;

/// A road with this peak, vehicles in five minutes, counts half by its own sensor and half by the district's mean. The
/// fewer vehicles a sensor sees, the more of its difference from the others is chance.
const HALF_TRUSTED_PEAK: f64 = 20.0;

/// A lamp uses the nearest sensor within this distance, metres, unless their labels name different streets.
const NEAR_MAX_M: f64 = 300.0;
const STREET: &str = "street";

/// A sensor is stuck at 0 if it counts nothing for this long right after at least so many vehicles in five minutes.
/// Real traffic fades gradually.
const SUDDEN_ZERO_MAX: Duration = Duration::from_hours(1);
const SUDDEN_FLOW_MIN: f64 = 5.0;

/// Or for this long, while the district's other roads have this fraction of their peaks. Or while they count
/// nothing either, and one of their sensors is stuck.
const LONE_ZERO_MAX: Duration = Duration::from_hours(3);
const BUSY: f64 = 0.5;

/// Or for this long in any case.
const ZERO_MAX: Duration = Duration::from_hours(24);

/// Sensors that have counted nothing for this long do not stand in for one that has failed. They may have failed, too.
const STAND_IN_ZERO_MAX: Duration = Duration::from_hours(1);

/// The traffic at a sensor, vehicles in five minutes.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Traffic {
    /// The smoothed count.
    #[prost(double, tag = "1")]
    flow: f64,
    #[prost(double, tag = "2")]
    peak: f64,
    /// Microseconds since 1970.
    #[prost(sint64, tag = "3")]
    observed_us: i64,
    /// The mean of the last few counts above 0.
    #[prost(double, tag = "4")]
    recent: f64,
    /// Since when it has counted nothing.
    #[prost(sint64, optional, tag = "5")]
    zero_since_us: Option<i64>,
    /// It is not trusted until it counts a vehicle.
    #[prost(bool, tag = "6")]
    is_stuck: bool,
    /// A presence sensor has only this.
    #[prost(message, optional, tag = "7")]
    pub(super) detections: Option<Detections>,
    /// A lamp or a cabinet has only this.
    #[prost(message, optional, tag = "8")]
    pub(super) curve: Option<Curve>,
    /// A weather station has only this.
    #[prost(message, optional, tag = "9")]
    pub(super) sky: Option<Sky>,
}

stored_times!(Traffic { observed_us: restart, zero_since_us: restart, detections: nested, sky: nested });

#[derive(Clone, Copy)]
pub(super) struct Road<'a> {
    pub(super) sensor: &'a str,
    street: Option<&'a str>,
    /// Relative to the road's peak, 0 to 1. `None`: the sensor has failed, or has not reported yet.
    pub(super) traffic: Option<f64>,
}

/// The roads of a district that have a sensor.
pub(super) struct Roads<'a> {
    located: Nearby<Road<'a>>,
    /// Mean relative flow of the roads whose traffic is known, weighted by the trust in each. `None` if they cannot
    /// stand in for the others.
    pub(super) mean: Option<f64>,
    pub(super) has_sensors: bool,
}

impl<'a> Roads<'a> {
    pub(super) fn read(scope: &mut Scope<'a, Lighting>) -> Self {
        let sensors = scope.twins::<TrafficFlowSensor>();
        let reporting = sensors.iter().filter(|sensor| sensor.intensity().is_some());
        let known: Vec<_> = reporting.filter_map(|sensor| scope.item(*sensor)).collect();
        let is_zero_suspect = is_zero_suspect(&known);
        let trusted: Vec<_> = sensors.iter().map(|sensor| trusted_traffic(scope, *sensor, is_zero_suspect)).collect();
        let district = weighted_mean(trusted.iter().flatten().copied());
        let has_counted = trusted.iter().flatten().any(|traffic| traffic.zero_for() < STAND_IN_ZERO_MAX);
        let is_mean_known = has_counted || trusted.iter().all(Option::is_some);
        let located = sensors.iter().zip(trusted).filter_map(|(sensor, traffic)| {
            let traffic = traffic.zip(district).map(|(traffic, district)| traffic.estimate(district));
            Some((sensor.place()?, Road { sensor: sensor.name(), street: sensor.label(STREET), traffic }))
        });
        Self { located: located.collect(), mean: district.filter(|_| is_mean_known), has_sensors: !sensors.is_empty() }
    }

    pub(super) fn nearest(&self, lamp: Twin<'_, Luminaire>) -> Option<Road<'a>> {
        let street = lamp.label(STREET);
        let may_be_same = |road: &Road<'_>| street.zip(road.street).is_none_or(|(own, other)| own == other);
        let near = self.located.within(lamp.place()?, NEAR_MAX_M).filter(|(_, road)| may_be_same(road));
        near.min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, road)| road)
    }
}

/// Whether the district's roads are busy, or none counts anything while a sensor is stuck.
fn is_zero_suspect(roads: &[&Traffic]) -> bool {
    let counting = roads.iter().copied().filter(|traffic| traffic.zero_for() < LONE_ZERO_MAX);
    let is_one_stuck = roads.iter().any(|traffic| traffic.is_stuck);
    mean(counting.map(Traffic::relative)).map_or(is_one_stuck, |traffic| traffic >= BUSY)
}

fn weighted_mean<'a>(roads: impl Iterator<Item = &'a Traffic> + Clone) -> Option<f64> {
    let weights: f64 = roads.clone().map(Traffic::trust).sum();
    let total: f64 = roads.map(|traffic| traffic.trust() * traffic.relative()).sum();
    (weights > 0.0).then(|| total / weights)
}

/// Names a sensor that is stuck or has never reported.
fn trusted_traffic<'a>(
    scope: &mut Scope<'a, Lighting>,
    sensor: Twin<'_, TrafficFlowSensor>,
    is_zero_suspect: bool,
) -> Option<&'a Traffic> {
    if sensor.observed(traffic_flow_sensor::INTENSITY).is_none() {
        scope.fall_back(sensor, text::NO_TRAFFIC_YET);
    }
    let traffic = scope.item(sensor)?;
    let is_stuck = traffic.is_stuck || traffic.seems_stuck(is_zero_suspect);
    if is_stuck {
        scope.fall_back(sensor, text::TRAFFIC_STUCK);
    }
    if is_stuck && !traffic.is_stuck {
        scope.store(sensor, Traffic { is_stuck, ..*traffic });
    }
    let is_trusted = sensor.intensity().is_some() && !is_stuck;
    is_trusted.then_some(traffic)
}

impl Traffic {
    pub(super) fn of_meter(curve: Curve) -> Self {
        Self { curve: Some(curve), ..Self::default() }
    }

    pub(super) fn of_station(sky: Sky) -> Self {
        Self { sky: Some(sky), ..Self::default() }
    }

    /// Processes a flow; negative and absurd ones are clamped.
    pub(super) fn observe(&mut self, flow: f64, observed: Time) {
        let flow = flow.clamp(0.0, 1e6);
        let minutes = observed.since(Time(self.observed_us)).as_secs_f64() / 60.0;
        let kept = 0.5f64.powf(minutes / FLOW_HALF_LIFE_MINUTES);
        let certain = flow - SURGE_DEVIATIONS * flow.sqrt();
        self.flow = certain.max(flow + (self.flow - flow) * kept);
        self.peak = self.flow.max(self.peak * 0.5f64.powf(minutes / (PEAK_HALF_LIFE_HOURS * 60.0)));
        self.observed_us = observed.0;
        if flow == 0.0 {
            self.zero_since_us.get_or_insert(observed.0);
            return;
        }
        self.recent = flow + (self.recent - flow) * kept;
        self.zero_since_us = None;
        self.is_stuck = false;
    }

    fn zero_for(&self) -> Duration {
        Time(self.observed_us).since(Time(self.zero_since_us.unwrap_or(self.observed_us)))
    }

    fn seems_stuck(&self, is_zero_suspect: bool) -> bool {
        let zero_max = if self.recent >= SUDDEN_FLOW_MIN {
            SUDDEN_ZERO_MAX
        } else if is_zero_suspect {
            LONE_ZERO_MAX
        } else {
            ZERO_MAX
        };
        self.zero_for() >= zero_max
    }

    /// The relative flow, drawn towards that of the `district` unless the road is clearly busy.
    fn estimate(&self, district: f64) -> f64 {
        let own = self.relative();
        if own >= BUSY_MAX { own } else { district + (own - district) * self.trust() }
    }

    /// The weight of its own counts, 0 to 1.
    fn trust(&self) -> f64 {
        let peak = self.peak.max(PEAK_MIN);
        peak / (peak + HALF_TRUSTED_PEAK)
    }

    /// Flow relative to the peak, 0 to 1.
    fn relative(&self) -> f64 {
        (self.flow / self.peak.max(PEAK_MIN)).clamp(0.0, 1.0)
    }
}
