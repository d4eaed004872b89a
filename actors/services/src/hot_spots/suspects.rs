//! Tells a defective sensor from a loud, polluted or quiet place.
//!
//! Both may be far from their neighbours. But a real place has the same traffic peaks, nights and weather, so its level
//! rises and falls with theirs. That of a sensor which is stuck, erratic or has a large offset does not.

use kvarter_control::kinds::{self, hot_spots::reason};
use kvarter_control::{Kind, Reason, mean};

use super::Sensor;
use super::day::{DAY_H, Day};
use super::measure::{MEASURES, Measure};

/// Number of nearest neighbours to compare with. With one, it would be unclear which of the two is defective.
const NEIGHBOURS: usize = 2;

/// What makes a sensor suspect.
#[derive(Clone, Copy)]
struct Evidence {
    /// Hours of the last day in which it was far from all neighbours.
    apart_h: usize,
    /// In these hours, it followed their changes by less than this part.
    response: f64,
}

/// Road works and festivals are mostly shorter.
const TO_BEGIN: Evidence = Evidence { apart_h: 18, response: 0.3 };
/// Less, so that a work order does not come and go.
const TO_STAY: Evidence = Evidence { apart_h: 12, response: 0.6 };

/// Neighbours whose logarithm has a lower standard deviation give nothing to follow. This is 10 %, or 0.4 dB.
const VARIATION_MIN: f64 = 0.1;

/// A sensor is suspect sooner if it was far from its neighbours and above its ceiling in so many hours.
const ABOVE_CEILING_H: usize = 6;

/// An hour as logarithms of amounts.
struct Pair {
    own: f64,
    neighbours: f64,
}

/// Why `sensor`, which is one of `sensors`, is probably defective.
pub(super) fn suspicion<K: Kind>(
    sensor: &Sensor<'_, K>,
    sensors: &[Sensor<'_, K>],
    was_suspect: bool,
    now: i64,
) -> Option<Reason<kinds::HotSpots>> {
    let needed = if was_suspect { TO_STAY } else { TO_BEGIN };
    let neighbours = neighbours(sensor, sensors);
    for measure in &MEASURES {
        let apart = |hour| pair_apart(&sensor.day, &neighbours, measure, hour);
        let pairs: Vec<Pair> = (now - DAY_H..now).filter_map(apart).collect();
        let above_ceiling_h = pairs.iter().filter(|pair| pair.own > measure.ceiling.ln()).count();
        if above_ceiling_h >= ABOVE_CEILING_H {
            return Some(reason::impossible(measure.name, above_ceiling_h as f64));
        }
        if pairs.len() >= needed.apart_h && response(&pairs).is_some_and(|response| response < needed.response) {
            return Some(reason::suspect(measure.name, pairs.len() as f64));
        }
    }
    // Only readings can clear a suspect sensor.
    let has_readings = |hour: &i64| sensor.day.hours.iter().any(|known| known.hour == *hour);
    let lacks_readings = sensor.has_failed || (now - DAY_H..now).filter(has_readings).count() < TO_BEGIN.apart_h;
    (was_suspect && lacks_readings).then(reason::still_suspect)
}

/// `None` unless the sensor was much higher, or much lower, than all neighbours.
fn pair_apart(day: &Day, neighbours: &[&Day], measure: &Measure, hour: i64) -> Option<Pair> {
    let own = day.mean(measure, hour)?.max(measure.least);
    // An hour of zeros is more often a dead sensor than clean air, so it is no evidence against another one.
    let others = neighbours.iter().filter_map(|day| day.mean(measure, hour)).filter(|other| *other > 0.0);
    let near: Vec<f64> = others.map(|other| other.max(measure.least)).take(NEIGHBOURS).collect();
    let is_higher = near.iter().all(|other| own > other * measure.apart);
    let is_lower = near.iter().all(|other| own * measure.apart < *other);
    let neighbours = mean(near.iter().map(|other| other.ln()))?;
    (near.len() == NEIGHBOURS && (is_higher || is_lower)).then(|| Pair { own: own.ln(), neighbours })
}

/// The slope of the sensor's level over that of its neighbours, by least squares.
fn response(pairs: &[Pair]) -> Option<f64> {
    let centre = mean(pairs.iter().map(|pair| pair.neighbours))?;
    let variance = mean(pairs.iter().map(|pair| (pair.neighbours - centre).powi(2)))?;
    let covariance = mean(pairs.iter().map(|pair| (pair.neighbours - centre) * pair.own))?;
    (variance.sqrt() >= VARIATION_MIN).then(|| covariance / variance)
}

/// The other sensors with a known location, the nearest first.
fn neighbours<'a, K: Kind>(sensor: &Sensor<'_, K>, sensors: &'a [Sensor<'_, K>]) -> Vec<&'a Day> {
    let others = sensors.iter().filter(|other| other.twin.name() != sensor.twin.name());
    let distance_m = |other: &Sensor<'_, K>| Some(sensor.twin.place()?.distance_m(other.twin.place()?));
    let mut near: Vec<(f64, &Day)> = others.filter_map(|other| Some((distance_m(other)?, &other.day))).collect();
    near.sort_by(|(one_m, _), (other_m, _)| one_m.total_cmp(other_m));
    near.into_iter().map(|(_, day)| day).collect()
}
