//! How the traffic of one street differs from the city's daily curve in `traffic`: always, and from day to day.
//!
//! The spreads are measured on 20 road segments of Aarhus, Monday to Thursday from 1 to 11 September 2014, in the
//! five-minute archive of the City of Aarhus (Open Data DK, CC BY 4.0), collected by the CityPulse project. Each is a
//! standard deviation of the logarithm of a segment's flow over its own mean. Those of days are without the noise of
//! counting. A segment has one direction of travel, so a street with two may differ less between morning and evening.
use super::calendar::LocalTime;
use crate::draw::{Draw, Subject};

/// The spreads in one part of the day.
struct Part {
    /// Its middle, local time.
    hour: f64,
    /// What depends on one property of the street: roads into the city are busier in the morning, and roads out of it
    /// later. Mornings have a correlation of -0.83 with afternoons, and of -0.70 with evenings.
    commuting: f64,
    /// The rest of the spread between streets.
    street: f64,
    /// Between the days of one street.
    day: f64,
}

/// From 23 to 5, 6 to 9, 10 to 14, 15 to 18 and 19 to 23 o'clock.
const PARTS: [Part; 5] = [
    Part { hour: 2.0, commuting: 0.0, street: 0.55, day: 0.44 },
    Part { hour: 7.5, commuting: 0.37, street: 0.12, day: 0.27 },
    Part { hour: 12.0, commuting: 0.0, street: 0.17, day: 0.23 },
    Part { hour: 16.5, commuting: -0.25, street: 0.14, day: 0.25 },
    Part { hour: 21.0, commuting: -0.2, street: 0.2, day: 0.25 },
];

/// The traffic of a street as a multiple of that by the city's curve, which is the median of all streets.
pub(crate) fn street_factor(seed: u64, street: u32, local: &LocalTime) -> f64 {
    let draw = |subject, when| Draw::new(seed, subject, street, when).bell();
    let commuting = draw(Subject::StreetCurve, -1);
    // Parts are numbered from the first of today. Returns the hour and the logarithm of the factor.
    let knot = |number: i64| {
        let count = i64::try_from(PARTS.len()).expect("a day has few parts");
        let (days, index) = (number.div_euclid(count), number.rem_euclid(count));
        let part = &PARTS[usize::try_from(index).expect("a remainder is not negative")];
        let always = part.commuting * commuting + part.street * draw(Subject::StreetCurve, index);
        let today = part.day * draw(Subject::StreetDay, local.day * count + number);
        (part.hour + 24.0 * days as f64, always + today)
    };
    let next: i64 = PARTS.iter().map(|part| i64::from(part.hour <= local.hour)).sum();
    let (from_h, from) = knot(next - 1);
    let (until_h, until) = knot(next);
    (from + (until - from) * (local.hour - from_h) / (until_h - from_h)).exp()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logarithms(moment: &str) -> Vec<f64> {
        let local = LocalTime::of(moment.parse().unwrap());
        (0..1_000).map(|street| street_factor(3, street, &local).ln()).collect()
    }

    fn covariance(one: &str, other: &str) -> f64 {
        logarithms(one).iter().zip(logarithms(other)).map(|(one, other)| one * other).sum::<f64>() / 1_000.0
    }

    #[test]
    fn streets_keep_their_measured_spread_and_a_busy_morning_means_a_quiet_afternoon() {
        let lasting = covariance("2025-09-02T05:30:00Z", "2025-09-03T05:30:00Z").sqrt();
        assert!((lasting - 0.39).abs() < 0.04, "{lasting}");
        assert!(covariance("2025-09-02T05:30:00Z", "2025-09-02T14:30:00Z") < -0.06);
    }

    #[test]
    fn a_street_does_not_jump_at_midnight() {
        let pairs = logarithms("2025-09-02T21:59:00Z").into_iter().zip(logarithms("2025-09-02T22:00:00Z"));
        assert!(pairs.map(|(before, after)| (before - after).abs()).all(|step| step < 0.02));
    }
}
