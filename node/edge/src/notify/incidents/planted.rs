//! Evenings in a town of 6 by 6 km: everyday alarms and reports, and one planted incident.
//!
//! Rates and numbers of devices are assumed. The delays of alarms follow from the intervals and rules of the kinds.

use std::ops::Range;

use kvarter_control::kinds::alarm::Severity::{self, Critical, High, Low, Medium};
use kvarter_conventions::Point;
use kvarter_conventions::time::HOUR_S;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Times are seconds since the evening began.
pub(super) const ONSET_S: i64 = HOUR_S;
pub(super) const END_S: i64 = 6 * HOUR_S;
/// The period of the service `alarms`.
pub(super) const TICK_S: i64 = 5;
const SIDE_M: i64 = 6_000;

/// Kind, name and severity.
pub(super) type Rule = (&'static str, &'static str, Severity);

/// With their numbers in a day.
const EVERYDAY: [(Rule, i64); 16] = [
    (("luminaire", "defective", Low), 30),
    (("traffic_flow_sensor", "unusual_jam", Low), 12),
    (silent("luminaire"), 36),
    (silent("waste_container"), 12),
    (silent("parking_bay"), 12),
    (silent("water_meter"), 12),
    (silent("ev_charger"), 6),
    (silent("cabinet"), 2),
    (silent("traffic_signal"), 2),
    (("ev_charger", "faulted", Medium), 10),
    (("cabinet", "open", High), 3),
    (("pump", "blocked", High), 2),
    (("water_gauge", "low_pressure", High), 2),
    (("flood_level", "high_water", High), 1),
    (("traffic_signal", "dark", Critical), 1),
    (("waste_container", "burning", Critical), 1),
];
const EVERYDAY_REPORTS: [(&str, i64); 5] = [("lamp", 20), ("pothole", 30), ("signal", 4), ("flooding", 4), ("leak", 2)];

const fn silent(kind: &'static str) -> Rule {
    (kind, "silent", Medium)
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cause {
    Cloudburst,
    PowerCut,
    BurstMain,
    /// Behind a network server, so that only its sensors' silence shows it.
    RadioGateway,
    /// Connected to the cluster, which raises one alarm for it.
    ConnectedGateway,
}

/// Metres east and north.
#[derive(Clone, Copy)]
pub(super) struct Place(i64, i64);

pub(super) struct PlantedAlarm {
    pub(super) rule: Rule,
    pub(super) source: String,
    pub(super) place: Place,
    pub(super) devices: i64,
    pub(super) raised_s: i64,
    pub(super) cleared_s: i64,
    /// Not an everyday one.
    pub(super) is_caused: bool,
}

#[derive(Default)]
pub(super) struct Evening {
    pub(super) alarms: Vec<PlantedAlarm>,
    pub(super) reports: Vec<(i64, &'static str, Place)>,
    pub(super) stations: Vec<Place>,
    /// Time, index of the station, and millimetres.
    pub(super) rain: Vec<(i64, usize, f64)>,
    random: u64,
}

impl Cause {
    pub(super) const ALL: [Self; 5] =
        [Self::Cloudburst, Self::PowerCut, Self::BurstMain, Self::RadioGateway, Self::ConnectedGateway];

    pub(super) fn playbook(self) -> &'static str {
        match self {
            Self::Cloudburst => "cloudburst",
            Self::PowerCut => "power-cut",
            Self::BurstMain => "burst-main",
            Self::RadioGateway | Self::ConnectedGateway => "dead-gateway",
        }
    }
}

impl Place {
    pub(super) fn district(self) -> String {
        format!("d{}{}", self.0 / 2_000, self.1 / 2_000)
    }

    pub(super) fn point(self) -> Point {
        Point::from_degrees(56.0 + self.1 as f64 / 111_195.0, 10.0 + self.0 as f64 / 62_180.0).unwrap()
    }
}

impl PlantedAlarm {
    /// To a receiver with the default severity.
    pub(super) fn is_sent(&self) -> bool {
        self.rule.2 >= Medium
    }
}

impl Evening {
    pub(super) fn new(seed: u64, cause: Option<Cause>) -> Self {
        let mut evening = Self { random: xxh3_64_with_seed(format!("{cause:?}").as_bytes(), seed), ..Self::default() };
        evening.add_everyday();
        let centre = Place(evening.draw(1_500..4_500), evening.draw(1_500..4_500));
        evening.add_weather((cause == Some(Cause::Cloudburst)).then_some(centre));
        cause.into_iter().for_each(|cause| evening.plant(cause, centre));
        evening.alarms.sort_by_key(|alarm| alarm.raised_s);
        evening
    }

    /// 1,000 alarms in ten minutes all over the town, of one rule or of the everyday mix. Some end within that time.
    pub(super) fn storm(seed: u64, only: Option<Rule>) -> Self {
        let mut evening = Self::new(seed, None);
        let mix: Vec<Rule> = EVERYDAY.iter().flat_map(|(rule, count)| (0..*count).map(|_| *rule)).collect();
        for rule in mix.into_iter().cycle().take(1_000) {
            let place = evening.anywhere();
            let raised_s = ONSET_S + evening.draw(0..600);
            let cleared_s = raised_s + evening.draw(60..3_600);
            evening.add(only.unwrap_or(rule), place, raised_s..cleared_s, true);
        }
        evening.alarms.sort_by_key(|alarm| alarm.raised_s);
        evening
    }

    fn add_everyday(&mut self) {
        for minute_s in (0..END_S).step_by(60) {
            let place = self.anywhere();
            let at_s = minute_s + self.draw(0..60);
            let mut lot = self.draw(0..1_440);
            let mut wins = |count: i64| {
                lot -= count;
                lot < 0
            };
            if let Some((rule, _)) = EVERYDAY.iter().find(|(_, count)| wins(*count)) {
                let cleared_s = at_s + self.draw(600..7_200);
                self.add(*rule, place, at_s..cleared_s, false);
            } else if let Some((category, _)) = EVERYDAY_REPORTS.iter().find(|(_, count)| wins(*count)) {
                self.reports.push((at_s, category, place));
            }
        }
    }

    /// Five stations report every ten minutes. A cloudburst lasts 40 minutes, and is 5 km wide.
    fn add_weather(&mut self, cloudburst: Option<Place>) {
        for station in 0..5 {
            let place = self.anywhere();
            self.stations.push(place);
            let is_hit = cloudburst.is_some_and(|centre| centre.point().distance_m(place.point()) < 2_500.0);
            for at_s in (self.draw(0..600)..END_S).step_by(600) {
                let wet_s = if is_hit { (at_s.min(ONSET_S + 2_400) - (at_s - 600).max(ONSET_S)).max(0) } else { 0 };
                let tenths_mm = self.draw(0..15) + self.draw(40..140) * wet_s / 600;
                self.rain.push((at_s, station, tenths_mm as f64 / 10.0));
            }
        }
    }

    fn plant(&mut self, cause: Cause, centre: Place) {
        // The rule, how many devices, and after how many minutes it is raised and cleared.
        let (reach_m, category, effects) = match cause {
            Cause::Cloudburst => (
                1_500,
                Some("flooding"),
                vec![
                    (("basin", "rising", Medium), 2..7, 10..30, 50..90),
                    (("basin", "rising_fast", High), 1..5, 15..40, 45..80),
                    (("flood_level", "high_water", High), 3..10, 15..45, 100..170),
                    (("flood_level", "flood", Critical), 0..5, 30..60, 70..120),
                    (("pump", "blocked", High), 0..2, 20..60, 90..170),
                ],
            ),
            Cause::PowerCut => (
                500,
                Some("lamp"),
                vec![
                    (silent("transformer"), 1..4, 4..5, 90..91),
                    (silent("traffic_signal"), 0..5, 4..5, 90..92),
                    (silent("cabinet"), 2..7, 30..45, 90..95),
                    (silent("luminaire"), 20..80, 30..45, 90..105),
                ],
            ),
            Cause::BurstMain => (
                350,
                Some("leak"),
                vec![
                    (("water_gauge", "low_pressure", High), 2..7, 15..35, 120..140),
                    (("water_tank", "low", High), 0..2, 50..100, 150..200),
                ],
            ),
            Cause::RadioGateway => (
                700,
                None,
                ["waste_container", "parking_bay", "water_meter"]
                    .map(|kind| (silent(kind), 10..40, 120..180, 190..250))
                    .to_vec(),
            ),
            Cause::ConnectedGateway => (1, None, vec![(("luminaire", "gateway_gone", High), 1..2, 1..2, 30..120)]),
        };
        let seconds = |minutes: &Range<i64>| ONSET_S + 60 * minutes.start..ONSET_S + 60 * minutes.end;
        for (rule, count, raised, cleared) in effects {
            for _ in 0..self.draw(count) {
                let place = self.around(centre, reach_m);
                let span = self.draw(seconds(&raised))..self.draw(seconds(&cleared));
                self.add(rule, place, span, true);
            }
        }
        let Some(category) = category else { return };
        for _ in 0..self.draw(0..8) {
            let report = (self.draw(seconds(&(5..60))), category, self.around(centre, reach_m));
            self.reports.push(report);
        }
    }

    fn add(&mut self, rule: Rule, place: Place, span: Range<i64>, is_caused: bool) {
        let source = format!("{}/device-{}", place.district(), self.alarms.len());
        let devices = if rule.1 == "gateway_gone" { 200 } else { 1 };
        let [raised_s, cleared_s] = [span.start, span.end].map(|at_s| at_s - at_s % TICK_S);
        self.alarms.push(PlantedAlarm { rule, source, place, devices, raised_s, cleared_s, is_caused });
    }

    fn anywhere(&mut self) -> Place {
        Place(self.draw(0..SIDE_M), self.draw(0..SIDE_M))
    }

    fn around(&mut self, centre: Place, reach_m: i64) -> Place {
        Place(centre.0 + self.draw(-reach_m..reach_m), centre.1 + self.draw(-reach_m..reach_m))
    }

    fn draw(&mut self, range: Range<i64>) -> i64 {
        self.random = xxh3_64_with_seed(b"next", self.random);
        range.start + self.random.cast_signed().rem_euclid(range.end - range.start)
    }
}
