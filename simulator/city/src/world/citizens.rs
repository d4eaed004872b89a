//! What the people of a live town report on its portal, and the repair of a lamp. All rates are assumptions, and far
//! above those of a real town, so that a visitor sees something happen.
use jiff::{SignedDuration, Timestamp};
use kvarter_api::v1::Device;

use super::World;
use crate::device::DeviceIndex;
use crate::draw::{Draw, Subject};
use crate::signal::{Signal, SimulatedKind, TimedReading};
use crate::streets::Spot;

/// One report is made in each such time.
pub(crate) const REPORT_INTERVAL_S: i64 = 600;
/// Marks simulated reports. Its value is [`MISTAKEN`] if a crew will find nothing.
pub(crate) const SIMULATED_LABEL: &str = "simulated";
pub(crate) const MISTAKEN: &str = "mistaken";

/// A category, and what people write.
type Problem = (&'static str, &'static str);

const DARK_LAMP: Problem = ("lamp", "Lampen lyser ikke.");
const OF_DEVICES: [(SimulatedKind, Problem); 3] = [
    (SimulatedKind::FloodLevel, ("flooding", "Der står vand på vejen.")),
    (SimulatedKind::Luminaire, DARK_LAMP),
    (SimulatedKind::WasteContainer, ("bin", "Skraldespanden er overfyldt.")),
];
const OF_STREETS: [Problem; 2] = [("pothole", "Der er et dybt hul i asfalten."), ("sign", "Skiltet er væltet.")];

const REPEATED_SHARE: f64 = 0.2;
const MISTAKEN_SHARE: f64 = 0.15;
/// A person passes this share of the devices of a kind, but no more than so many.
const PASSED_SHARE: f64 = 0.2;
const PASSED_MAX: usize = 200;
/// Standard deviation of a pin on the map.
const PIN_ERROR_M: f64 = 4.0;

/// The reports of a new town's past, one in each such time, and the mean days of their repairs.
const PAST_REPORTS: i32 = 48;
const PAST_INTERVAL: SignedDuration = SignedDuration::from_hours(14);
const PAST_PROBLEMS: [(Problem, f64); 2] = [(DARK_LAMP, 2.0), (OF_STREETS[0], 4.0)];

impl World {
    /// The report of an interval since 1970, about what can be seen at `at`.
    pub(crate) fn citizen_report(&mut self, interval: i64, at: Timestamp) -> Device {
        let mut own = Draw::new(self.city.plan.seed, Subject::Citizen, 0, interval);
        // A second person takes the same walk as the one before.
        let walk = interval - i64::from(own.chance(REPEATED_SHARE));
        let mut draw = Draw::new(self.city.plan.seed, Subject::Citizen, 1, walk);
        let lamp = self.any_lamp(&mut draw);
        let is_mistaken = draw.chance(MISTAKEN_SHARE) && !self.is_amiss(lamp, at);
        let in_street = (lamp, OF_STREETS[usize::from(draw.chance(0.3))]);
        let (device, problem) =
            if is_mistaken { (lamp, DARK_LAMP) } else { self.fault_on_walk(&mut draw, at).unwrap_or(in_street) };
        let mut report = self.report_at(device, problem, interval * REPORT_INTERVAL_S, &mut own);
        if is_mistaken {
            report.labels.insert(SIMULATED_LABEL.to_owned(), MISTAKEN.to_owned());
        }
        report
    }

    fn fault_on_walk(&mut self, draw: &mut Draw, at: Timestamp) -> Option<(DeviceIndex, Problem)> {
        OF_DEVICES.into_iter().find_map(|(kind, problem)| {
            let mut passed = self.devices_of(kind).into_iter().filter(|_| draw.chance(PASSED_SHARE)).take(PASSED_MAX);
            Some((passed.find(|device| self.is_amiss(*device, at))?, problem))
        })
    }

    /// People also report by day a lamp that was dark at night.
    fn is_amiss(&mut self, device: DeviceIndex, at: Timestamp) -> bool {
        if self.kind(device) == SimulatedKind::Luminaire {
            return self.true_value(device, Signal::LuminaireStatus, at)
                == Signal::LuminaireStatus.choice("defectiveLamp");
        }
        self.city.inspect(device, at, |site| site.is_amiss())
    }

    /// The reports of the four weeks before `now`. Most are closed.
    pub(crate) fn past_reports(&self, now: Timestamp) -> Vec<Device> {
        let report = |(age, (problem, mean_days)): (i32, (Problem, f64))| {
            let mut draw = Draw::new(self.city.plan.seed, Subject::Citizen, 2, age.into());
            let reported = now - PAST_INTERVAL * age;
            let closed = reported + SignedDuration::from_hours(24).mul_f64(mean_days * draw.around_one(0.5));
            let mut report = self.report_at(self.any_lamp(&mut draw), problem, reported.as_second(), &mut draw);
            report.properties.insert("published".to_owned(), true.into());
            if closed < now {
                report.properties.insert("status".to_owned(), "done".into());
                report.properties.insert("closedAt".to_owned(), closed.as_second().into());
            }
            report
        };
        (1..=PAST_REPORTS).rev().zip(PAST_PROBLEMS.into_iter().cycle()).map(report).collect()
    }

    fn any_lamp(&self, draw: &mut Draw) -> DeviceIndex {
        let plan = &self.city.plan;
        plan.device(SimulatedKind::Luminaire, draw.below(plan.count(SimulatedKind::Luminaire)))
    }

    fn report_at(&self, device: DeviceIndex, (category, text): Problem, reported_s: i64, draw: &mut Draw) -> Device {
        let seen = self.device(device);
        let error = Spot { east: draw.bell() * PIN_ERROR_M, north: draw.bell() * PIN_ERROR_M };
        let content = [("category", category.into()), ("description", text.into()), ("reportedAt", reported_s.into())];
        let street = seen.labels.into_iter().filter(|(key, _)| key == "street");
        Device {
            name: format!("districts/city/devices/report-{}", reported_s / 60),
            kind: "report".to_owned(),
            location: seen.place.map(|place| place.moved(error).into()),
            labels: street.chain([(SIMULATED_LABEL.to_owned(), "true".to_owned())]).collect(),
            properties: content.map(|(attribute, value)| (attribute.to_owned(), value)).into(),
            ..Device::default()
        }
    }

    /// Repairs the device with this full name if it is a defective lamp, and appends what it then reports.
    pub(crate) fn repair_lamp(&mut self, name: &str, at: Timestamp, readings: &mut Vec<TimedReading>) {
        let lamp = self.devices_of(SimulatedKind::Luminaire).into_iter().find(|lamp| self.device(*lamp).name == name);
        if let Some(lamp) = lamp.filter(|lamp| self.is_amiss(*lamp, at)) {
            self.city.repair_lamp(lamp, at, readings);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CityOptions, FaultProfile};

    /// A town in which a lamp has just failed.
    fn town() -> (World, Timestamp) {
        let start = "2026-01-18T01:30:00Z".parse().unwrap();
        let mut town =
            World::live(&CityOptions { fault_profile: FaultProfile::default(), ..CityOptions::default() }, start);
        town.begin_present(start);
        (town, start + SignedDuration::from_mins(2))
    }

    #[test]
    fn people_report_dark_lamps_some_things_twice_and_some_wrongly() {
        let (mut town, now) = town();
        let reports: Vec<_> = (0..80).map(|interval| town.citizen_report(interval, now)).collect();
        let is = |report: &Device, category: &str| report.properties["category"] == category.into();
        for label in ["true", MISTAKEN] {
            assert!(reports.iter().any(|report| is(report, "lamp") && report.labels[SIMULATED_LABEL] == label));
        }
        assert!(reports.windows(2).any(|two| two.iter().all(|it| is(it, "pothole")) && two[0].labels == two[1].labels));
    }

    #[test]
    fn a_repaired_lamp_reports_it_and_stays_healthy() {
        let (mut town, now) = town();
        let lamp = town.devices_of(SimulatedKind::Luminaire).into_iter().find(|it| town.is_amiss(*it, now)).unwrap();
        let mut readings = Vec::new();
        town.repair_lamp(&town.device(lamp).name, now, &mut readings);
        assert_eq!(Some(readings.remove(0).value), Signal::LuminaireStatus.choice("ok"));
        assert!(!town.is_amiss(lamp, now + SignedDuration::from_hours(1)));
    }
}
