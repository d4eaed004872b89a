//! Distinguishes a defective sensor from a loud, polluted or quiet place.
//!
//! Both may be far from their neighbours. But a real place has the same traffic peaks, nights and weather, so its level
//! rises and falls with theirs. That of a sensor which is stuck, erratic or has a large offset does not.
//! A sensor is also suspect if [`super::checks`] finds most of its hours too low for its own place.

use kvarter_control::kinds::{self, hot_spots::reason};
use kvarter_control::{Kind, Reason, mean};

use super::Sensor;
use super::measure::Measure;
use super::series::{AGES, Series};

/// The neighbours of an hour are among so many nearest sensors, since some lack that hour.
const CANDIDATES: usize = 8;

/// What makes a sensor suspect.
#[derive(Clone, Copy)]
struct Evidence {
    /// Hours of the last day in which it was far from all neighbours.
    apart_h: usize,
    /// In these hours, it followed their changes by less than this part.
    response: f64,
    /// Or else: hours of the last day that were too low for its place.
    too_low_h: usize,
}

/// Road works and festivals are mostly shorter.
const TO_BEGIN: Evidence = Evidence { apart_h: 18, response: 0.3, too_low_h: 18 };
/// Less, so that a work order does not come and go.
const TO_STAY: Evidence = Evidence { apart_h: 12, response: 0.6, too_low_h: 6 };

/// Neighbours whose logarithm has a lower standard deviation give nothing to follow. This is 10 %, or 0.4 dB.
const VARIATION_MIN: f64 = 0.1;

/// A sensor is suspect sooner if it was far from its neighbours and above its ceiling in so many hours.
const ABOVE_CEILING_H: usize = 6;

pub(super) struct Suspicion {
    pub(super) sign: Sign,
    pub(super) reason: Reason<kinds::HotSpots>,
}

pub(super) enum Sign {
    TooLow,
    /// The sensor is far from its neighbours in the measure with this number.
    Disagrees {
        measure: u32,
    },
    /// The sensor was suspect, and the readings that could clear it are missing.
    Unresolved,
}

/// An hour of a sensor and of its two nearest neighbours, as logarithms of amounts.
struct Pair {
    own: f64,
    neighbours: f64,
    /// The sensor was much higher, or much lower, than both.
    is_apart: bool,
}

/// Why `sensor`, which is one of `sensors`, is probably defective.
pub(super) fn suspicion<K: Kind>(sensor: &Sensor<'_, K>, sensors: &[Sensor<'_, K>]) -> Option<Suspicion> {
    let needed = if sensor.was_suspect { TO_STAY } else { TO_BEGIN };
    for series in sensor.series.iter().chain(sensor.failed.iter().map(|failed| &failed.series)) {
        let too_low_h = hours_too_low(series);
        if too_low_h >= needed.too_low_h {
            return Some(Suspicion {
                sign: Sign::TooLow,
                reason: reason::too_low(series.measure.name, too_low_h as f64),
            });
        }
    }
    let disagreeing = sensor.day.finding.as_ref().and_then(|finding| finding.disagreeing);
    let mut is_unresolved = sensor.was_suspect && lacks_readings(sensor);
    for series in &sensor.series {
        let measure = series.measure;
        let neighbours = neighbours(sensor, sensors, measure);
        let pairs = (0..AGES).filter_map(|age| pair(series, &neighbours, age));
        let (apart, near): (Vec<Pair>, Vec<Pair>) = pairs.partition(|pair| pair.is_apart);
        let sign = Sign::Disagrees { measure: measure.number };
        let above_ceiling_h = apart.iter().filter(|pair| pair.own > measure.ceiling.ln()).count();
        if above_ceiling_h >= ABOVE_CEILING_H {
            return Some(Suspicion { sign, reason: reason::impossible(measure.name, above_ceiling_h as f64) });
        }
        if apart.len() >= needed.apart_h && response(&apart).is_some_and(|response| response < needed.response) {
            return Some(Suspicion { sign, reason: reason::suspect(measure.name, apart.len() as f64) });
        }
        is_unresolved |= disagreeing == Some(measure.number) && !agrees_again(&apart, &near);
    }
    is_unresolved.then(|| Suspicion { sign: Sign::Unresolved, reason: reason::still_suspect() })
}

/// Whether enough hours were compared, and the sensor was mostly near its neighbours or has followed their changes.
fn agrees_again(apart: &[Pair], near: &[Pair]) -> bool {
    let follows = response(apart).is_some_and(|response| response >= TO_STAY.response);
    apart.len() + near.len() >= TO_STAY.apart_h && (near.len() > apart.len() || follows)
}

/// Readings get lost, so a gap between two low hours counts too, for up to half of the result.
fn hours_too_low(series: &Series<'_>) -> usize {
    let mut low_h = 0;
    let mut gaps_h = 0;
    let mut previous_low = None;
    for (age, hour) in series.hours.iter().enumerate() {
        let Some(hour) = hour else { continue };
        if hour.is_too_low() {
            low_h += 1;
            gaps_h += previous_low.map_or(0, |previous| age - previous - 1);
        }
        previous_low = hour.is_too_low().then_some(age);
    }
    low_h + gaps_h.min(low_h)
}

/// Only readings can clear a suspect sensor. Those near zero cannot, since a dead sensor is right in clean air.
fn lacks_readings<K>(sensor: &Sensor<'_, K>) -> bool {
    let is_sparse = |series: &Series<'_>| {
        series.hours.iter().flatten().filter(|hour| hour.mean > series.measure.least).count() < TO_STAY.apart_h
    };
    !sensor.failed.is_empty() || sensor.series.iter().any(is_sparse)
}

/// `None` unless the sensor and two neighbours have this hour. With one neighbour, it would be unclear which of the two
/// is defective.
fn pair(series: &Series<'_>, neighbours: &[&Series<'_>], age: usize) -> Option<Pair> {
    let measure = series.measure;
    let own = series.mean(age)?.max(measure.least);
    // An hour of zeros is more often a dead sensor than clean air, so it is no evidence against another one.
    let hours = neighbours.iter().filter_map(|other| other.hours[age]);
    let mut valid = hours.filter(|hour| hour.mean > 0.0 && !hour.is_too_low());
    let near = [valid.next()?, valid.next()?].map(|hour| hour.mean.max(measure.least));
    let is_higher = near.iter().all(|other| own > other * measure.apart);
    let is_lower = near.iter().all(|other| own * measure.apart * series.leeway < *other);
    Some(Pair { own: own.ln(), neighbours: near[0].ln().midpoint(near[1].ln()), is_apart: is_higher || is_lower })
}

/// The slope of the sensor's level over that of its neighbours, by least squares.
fn response(pairs: &[Pair]) -> Option<f64> {
    let centre = mean(pairs.iter().map(|pair| pair.neighbours))?;
    let variance = mean(pairs.iter().map(|pair| (pair.neighbours - centre).powi(2)))?;
    let covariance = mean(pairs.iter().map(|pair| (pair.neighbours - centre) * pair.own))?;
    (variance.sqrt() >= VARIATION_MIN).then(|| covariance / variance)
}

/// The nearest other sensors of this measure, the nearest first.
fn neighbours<'a, K>(sensor: &Sensor<'a, K>, sensors: &'a [Sensor<'a, K>], measure: &Measure) -> Vec<&'a Series<'a>> {
    let Some(here) = sensor.place else { return Vec::new() };
    // A district is small enough to be flat, which saves the trigonometry for each pair of sensors.
    let east_scale = (f64::from(here.latitude_e7) / 1e7).to_radians().cos();
    let mut near: Vec<(f64, &Series<'_>)> = Vec::with_capacity(CANDIDATES + 1);
    for other in sensors.iter().filter(|other| !std::ptr::eq(*other, sensor)) {
        let series = other.series.iter().find(|series| series.measure.number == measure.number);
        let Some((there, series)) = other.place.zip(series) else { continue };
        let north = f64::from(there.latitude_e7) - f64::from(here.latitude_e7);
        let east = (f64::from(there.longitude_e7) - f64::from(here.longitude_e7)) * east_scale;
        let square = north * north + east * east;
        if near.get(CANDIDATES - 1).is_none_or(|(furthest, _)| square < *furthest) {
            near.insert(near.partition_point(|(nearer, _)| *nearer <= square), (square, series));
            near.truncate(CANDIDATES);
        }
    }
    near.into_iter().map(|(_, series)| series).collect()
}
