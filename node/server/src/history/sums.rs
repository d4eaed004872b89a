//! Defines which series are kept in reduced form after their readings expire. The values of services that a monthly
//! report needs are kept as daily sums, and the measurements of devices are kept as summaries. Pure.

use jiff::Timestamp;
use kvarter_actors::formula::is_kept_series;
use kvarter_actors::{Attribute, CITY, Catalog, Class, Kind, READINGS_HEARD, TimeZone, completeness_of};
use kvarter_control::{BASELINE, GAIN_METRICS, POSSIBLE_GAIN_METRICS};
use kvarter_conventions::counter::Source;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_history::{Aggregation, Lasting, Measured, Series};

use super::answer::aggregation;
use super::policy::is_measured;

const RETIREMENTS: Lasting = Lasting { aggregation: Aggregation::State, range: f64::MIN..=f64::MAX };

/// Returns how a series of a service is reduced to one value per day when its readings expire, or `None` if it is just
/// deleted. The service is recognised by its twin's name, so that retired services are included.
/// The summaries of released totals are kept in the same way.
pub(super) fn lasting(catalog: &Catalog, series: Series<'_>) -> Option<Lasting> {
    if is_kept_series(series.attribute) {
        // This aggregation keeps the last row of each day.
        return Some(Lasting { aggregation: Aggregation::Balance, ..RETIREMENTS });
    }
    let (district, service) = series.device.split_once('/')?;
    let kind = catalog.kind(&service.replace('-', "_")).filter(|kind| kind.class == Class::Service)?;
    let name = series.attribute;
    if name.is_empty() {
        return Some(RETIREMENTS);
    }
    let attribute = kind.attribute_named(name).filter(|attribute| !attribute.is_personal())?;
    let is_of_gain = [GAIN_METRICS, POSSIBLE_GAIN_METRICS].as_flattened().contains(&name);
    let is_indicator =
        |known: &Attribute| !known.group.is_empty() && (known.name == name || completeness_of(&known.name) == name);
    let is_of_city = district == CITY && kind.attributes.iter().any(is_indicator);
    let is_lasting = is_of_gain || is_of_city || name == BASELINE || name == READINGS_HEARD;
    is_lasting.then(|| of_attribute(attribute))
}

/// Returns how a device's series is reduced to hourly and daily summaries when its readings expire, or `None` if it
/// gets none. This assumes that the summary policy keeps the device's summaries.
pub(super) fn measured(kind: &Kind, series: Series<'_>) -> Measured {
    if kind.class != Class::Device {
        return None;
    }
    if series.attribute.is_empty() {
        return Some((RETIREMENTS, Source::Program));
    }
    let attribute = kind.attribute_named(series.attribute).filter(|attribute| is_measured(attribute))?;
    Some((of_attribute(attribute), Source::meter(&attribute.unit)))
}

fn of_attribute(attribute: &Attribute) -> Lasting {
    let range = attribute.minimum.unwrap_or(f64::MIN)..=attribute.maximum.unwrap_or(f64::MAX);
    Lasting { aggregation: aggregation(Some(attribute)), range }
}

/// Returns the number of the local day of `time_us`, counted from 1970.
pub(super) fn day_of(zone: &TimeZone, time_us: i64) -> i64 {
    let time = Timestamp::from_microsecond(time_us).unwrap_or(Timestamp::UNIX_EPOCH);
    (time.as_second() + i64::from(zone.to_offset(time).seconds())).div_euclid(DAY_S)
}

/// Returns the number of the hour of `time_us`, with hours aligned to local time. The hour that repeats when daylight
/// saving time ends gets two different numbers.
pub(super) fn hour_of(zone: &TimeZone, time_us: i64) -> i64 {
    let time = Timestamp::from_microsecond(time_us).unwrap_or(Timestamp::UNIX_EPOCH);
    (time.as_second() + i64::from(zone.to_offset(time).seconds()) % HOUR_S).div_euclid(HOUR_S)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_gains_and_indicators_are_kept_as_daily_sums() {
        let catalog = Catalog::built_in();
        let of = |device, attribute| lasting(&catalog, Series { device, attribute }).map(|it| it.aggregation);
        assert_eq!(of("quay/water-supply", "possibleGainCo2"), Some(Aggregation::Balance));
        assert_eq!(of("city/city-figures", "streetLightingEnergy"), Some(Aggregation::Counter));
        assert_eq!(of("city/city-figures", "pm25Completeness"), Some(Aggregation::Mean));
        assert_eq!(of("quay/flood", ""), Some(Aggregation::State));
        assert_eq!([of("quay/flood", "waterHeld"), of("quay/lamp-1", "gain"), of("quay/basin", "")], [None; 3]);
    }

    #[test]
    fn a_day_ends_at_local_midnight() {
        let zone = TimeZone::get("Europe/Copenhagen").unwrap();
        let day = |time: &str| day_of(&zone, time.parse::<Timestamp>().unwrap().as_microsecond());
        assert_eq!(day("2026-07-01T21:59:59Z") + 1, day("2026-07-01T22:00:00Z"));
        assert_eq!(day("2026-10-24T22:00:00Z"), day("2026-10-25T22:59:59Z"));
    }
}
