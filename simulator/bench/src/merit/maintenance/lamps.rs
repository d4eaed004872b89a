//! Nights of street lamps, some of which fail in one of five ways. All shares and sizes are assumed.
use kvarter_simulator::Draw;

pub(super) const NIGHTS: usize = 77;
/// No lamp wears out in them.
pub(super) const LEARNING_NIGHTS: usize = 16;
/// A failed lamp is dark for so long. After its repair it is as it was at first.
pub(super) const DARK_NIGHTS: usize = 3;

/// Far more than in a real town, so that few lamps give enough failures.
const FAILING: f64 = 0.25;
const LOST_REPORTS: f64 = 0.05;
/// Share of the nights in which a disturbed supply restarts all lamps, and makes them count errors.
const DISTURBED_NIGHTS: f64 = 0.06;
/// From this night on, the town dims ten points deeper after midnight.
const DEEPER_FROM: usize = 40;

/// By the data sheet: the power of the driver and the radio, and how much each watt warms the lamp.
const STANDBY_W: f64 = 2.0;
const K_PER_W: f64 = 0.4;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Heat,
    Power,
    Starts,
    Errors,
    Sudden,
}

#[derive(Clone, Copy)]
pub(super) struct Failure {
    pub(super) cause: Cause,
    pub(super) wears_from: usize,
    /// The first dark one.
    pub(super) night: usize,
    /// The drift at the failure: kelvin, a share of the power, or a number a day.
    size: f64,
    /// The drift grows with this power of the time.
    exponent: f64,
}

pub(super) struct Lamp {
    pub(super) rating_w: f64,
    pub(super) failure: Option<Failure>,
    pub(super) nights: Vec<Night>,
}

pub(super) struct Night {
    /// In the evening and after midnight.
    reports: [Option<Report>; 2],
    /// What thresholds compare: kelvin above the data sheet, percent of power beside it, starts, and errors.
    pub(super) deviations: [Option<f64>; 4],
}

#[derive(Clone, Copy)]
struct Report {
    level: f64,
    power_w: f64,
    temperature_c: Option<f64>,
    /// The counters of starts and errors, which are read in the evening.
    counts: Option<[f64; 2]>,
    /// By the data sheet.
    expected_w: f64,
    expected_c: f64,
}

/// What all lamps have in common in a night.
struct Surroundings {
    outdoor_c: f64,
    disturbances: f64,
}

/// How a healthy lamp differs from its data sheet.
struct Build {
    rating_w: f64,
    power_share: f64,
    /// `None` without a thermometer.
    offset_k: Option<f64>,
    night_level: f64,
    /// Extra starts and errors a day.
    rates: [f64; 2],
}

pub(super) fn town(seed: u64, lamps: u32) -> Vec<Lamp> {
    let mut draw = Draw::planted(seed, u32::MAX);
    let mut outdoor_c = 8.0;
    let night = |_| {
        outdoor_c = 0.8 * outdoor_c + 0.4 + 2.5 * draw.bell();
        let disturbances = if draw.chance(DISTURBED_NIGHTS) { f64::from(1 + draw.below(5)) } else { 0.0 };
        Surroundings { outdoor_c, disturbances }
    };
    let surroundings: Vec<Surroundings> = (0..NIGHTS).map(night).collect();
    (0..lamps).map(|number| Lamp::new(number, &surroundings, &mut Draw::planted(seed, number))).collect()
}

impl Cause {
    pub(super) const ALL: [Self; 5] = [Self::Heat, Self::Power, Self::Starts, Self::Errors, Self::Sudden];

    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Heat => "that warm up",
            Self::Power => "whose power drifts",
            Self::Starts => "that restart",
            Self::Errors => "that count errors",
            Self::Sudden => "without warning",
        }
    }
}

impl Failure {
    /// Wear lasts from 10 to 44 days.
    fn new(draw: &mut Draw) -> Self {
        let cause = Cause::ALL[draw.below(5) as usize];
        let wear_nights = 10 + draw.below(35) as usize;
        let latest = NIGHTS - DARK_NIGHTS - LEARNING_NIGHTS - wear_nights;
        let night = LEARNING_NIGHTS + wear_nights + draw.below(u32::try_from(latest).expect("few nights")) as usize;
        let size = match cause {
            Cause::Heat => draw.between(6.0, 20.0),
            Cause::Power => draw.between(0.05, 0.25) * if draw.chance(0.5) { 1.0 } else { -1.0 },
            Cause::Starts | Cause::Errors => draw.between(4.0, 30.0),
            Cause::Sudden => 0.0,
        };
        let wears_from = if cause == Cause::Sudden { night } else { night - wear_nights };
        Self { cause, wears_from, night, size, exponent: draw.between(1.0, 3.0) }
    }

    fn drift(self, cause: Cause, night: usize) -> f64 {
        if cause != self.cause || !(self.wears_from..self.night).contains(&night) {
            return 0.0;
        }
        let worn = (night + 1 - self.wears_from) as f64 / (self.night - self.wears_from) as f64;
        self.size * worn.powf(self.exponent)
    }
}

impl Build {
    fn new(number: u32, draw: &mut Draw) -> Self {
        Self {
            rating_w: if number % 8 < 2 { 80.0 } else { 40.0 },
            power_share: draw.around_one(0.03),
            offset_k: number.is_multiple_of(2).then(|| 2.0 * draw.bell()),
            night_level: 40.0 + 10.0 * f64::from(draw.below(4)),
            // Most lamps have almost none, and a few have several a day without failing.
            rates: [0.05 * (1.3 * draw.bell()).exp(), 0.1 * (1.3 * draw.bell()).exp()],
        }
    }
}

impl Lamp {
    fn new(number: u32, surroundings: &[Surroundings], draw: &mut Draw) -> Self {
        let build = Build::new(number, draw);
        let failure = draw.chance(FAILING).then(|| Failure::new(draw));
        let mut counts = [0.0; 2];
        let mut nights = Vec::new();
        for (night, Surroundings { outdoor_c, disturbances }) in surroundings.iter().enumerate() {
            let drift = |cause| failure.map_or(0.0, |failure| failure.drift(cause, night));
            let is_dark = failure.is_some_and(|failure| (failure.night..failure.night + DARK_NIGHTS).contains(&night));
            let starts = 1.0 + disturbances + draw.count(build.rates[0] + drift(Cause::Starts));
            let errors = draw.count(disturbances + build.rates[1] + drift(Cause::Errors));
            counts = [counts[0] + starts, counts[1] + errors];
            let wind_k = 0.5 * draw.bell();
            let late_level = build.night_level - if night >= DEEPER_FROM { 10.0 } else { 0.0 };
            let reports = [(100.0, Some(counts)), (late_level, None)].map(|(level, counts)| {
                let expected_w = STANDBY_W + (build.rating_w - STANDBY_W) * level / 100.0;
                // LEDs draw a little more in the cold.
                let share = build.power_share * (1.0 - 0.001 * outdoor_c) * draw.around_one(0.01);
                let power_w = if is_dark { STANDBY_W } else { expected_w * share * (1.0 + drift(Cause::Power)) };
                let lamp_c = outdoor_c + K_PER_W * power_w + wind_k + drift(Cause::Heat);
                let temperature_c = build.offset_k.map(|offset_k| lamp_c + offset_k);
                let expected_c = outdoor_c + K_PER_W * expected_w;
                let report = Report { level, power_w, temperature_c, counts, expected_w, expected_c };
                (!draw.chance(LOST_REPORTS)).then_some(report)
            });
            nights.push(Night::new(reports, [starts, errors]));
        }
        Self { rating_w: build.rating_w, failure, nights }
    }
}

impl Night {
    fn new(reports: [Option<Report>; 2], counted: [f64; 2]) -> Self {
        let mut night = Self { reports, deviations: [None; 4] };
        let [starts, errors] = counted.map(|count| reports[0].and(Some(count)));
        let warmer_k = night.mean(|report| Some(report.temperature_c? - report.expected_c));
        night.deviations = [warmer_k, night.power_deviation().map(f64::abs), starts, errors];
        night
    }

    /// Percent above the data sheet.
    pub(super) fn power_deviation(&self) -> Option<f64> {
        self.mean(|report| Some(100.0 * (report.power_w / report.expected_w - 1.0)))
    }

    fn mean(&self, value: impl Fn(&Report) -> Option<f64>) -> Option<f64> {
        let values: Vec<f64> = self.reports.iter().flatten().filter_map(value).collect();
        (!values.is_empty()).then(|| values.iter().sum::<f64>() / values.len() as f64)
    }

    /// The attributes and values of the first or the second report.
    pub(super) fn readings(&self, number: usize) -> Vec<(&'static str, f64)> {
        let Some(report) = self.reports[number] else { return Vec::new() };
        let mut readings = vec![("dimmingLevel", report.level), ("activePower", report.power_w)];
        readings.extend(report.temperature_c.map(|temperature_c| ("temperature", temperature_c)));
        if let Some([starts, errors]) = report.counts {
            readings.extend([("switchOnCount", starts), ("errorCount", errors)]);
        }
        readings
    }
}
