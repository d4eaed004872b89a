//! Indicators of the city, computed from the metrics of its services, by which cities can be compared.
//!
//! Their groups, formulas and names in standards are in the kind. `parts` combines the districts, and `counters` keeps
//! what retired services have counted.

mod counters;
mod parts;

use std::time::Duration;

use kvarter_control::kinds::{
    self, AirQuality, BinForecast, Buildings, Charging, Congestion, DistrictHeating, Fleet, Flood, Grid, HotSpots,
    Ideas, Leaks, Lighting, Maintenance, OpenData, Operations, ParkingGuidance, PublicTransport, Reports, Sharing,
    Signals, TrafficSignal, Waste, WaterSupply, WorkOrder, air_quality, bin_forecast, buildings, charging,
    city_figures as own, congestion, district_heating, fleet, flood, grid, hot_spots, ideas, lighting, maintenance,
    open_data, operations, parking_guidance, reports, signals, waste, work_order,
};
use kvarter_control::{
    Attribute, GAIN_METRICS, Gain, Kind, Mode, Numeric, POSSIBLE_GAIN_METRICS, Reach, Scope, Service, Twin, mean,
};
use kvarter_conventions::district_of_short;
use prost::Message;

use counters::Counters;
use parts::{Indicator, Parts};

const KWH_PER_MWH: f64 = 1_000.0;

#[derive(Clone, PartialEq, Message)]
pub(crate) struct CityFigures {
    /// The money and CO2 of rough gains that an earlier release has added. They stay, so that the totals do not fall.
    #[prost(message, optional, tag = "1")]
    carried: Option<Gain>,
    #[prost(message, optional, tag = "2")]
    counters: Option<Counters>,
}

type City<'a> = Scope<'a, CityFigures>;

/// The attributes of an indicator and of its completeness, and their values.
type Row<T> = (Attribute<kinds::CityFigures, T>, Attribute<kinds::CityFigures, f64>, Indicator);

impl Service for CityFigures {
    type Kind = kinds::CityFigures;
    type Item = ();
    const REACH: Reach = Reach::City;
    const PERIOD: Duration = Duration::from_secs(30);
    const RUNS_WITH: &[&str] = &[
        Lighting::NAME,
        Charging::NAME,
        ParkingGuidance::NAME,
        HotSpots::NAME,
        WorkOrder::NAME,
        BinForecast::NAME,
        Buildings::NAME,
        Congestion::NAME,
        DistrictHeating::NAME,
        Fleet::NAME,
        Flood::NAME,
        Grid::NAME,
        Leaks::NAME,
        Maintenance::NAME,
        PublicTransport::NAME,
        Reports::NAME,
        Signals::NAME,
        WaterSupply::NAME,
    ];
    const ALSO_SEES: &[&str] =
        &[Ideas::NAME, OpenData::NAME, Operations::NAME, Sharing::NAME, TrafficSignal::NAME, Waste::NAME];

    fn decide(&mut self, scope: &mut Scope<'_, Self>) {
        let carried = *self.carried.get_or_insert_with(|| already_added(scope));
        let counters = self.counters.get_or_insert_default();
        let mut have_data = Vec::new();
        for (metric, completeness, indicator) in amounts(scope, counters, carried) {
            scope.report(completeness, indicator.completeness);
            if let Some(value) = indicator.value {
                scope.report(metric, value);
            }
            if indicator.completeness <= 0.0 {
                scope.doubt_metric(metric);
            }
            have_data.push(indicator.completeness > 0.0);
        }
        for (metric, completeness, indicator) in counts(scope, counters) {
            scope.report(completeness, indicator.completeness);
            if let Some(value) = indicator.value {
                #[expect(clippy::cast_possible_truncation, reason = "a sum of counts is whole")]
                scope.report(metric, value as i64);
            }
            if indicator.completeness <= 0.0 {
                scope.doubt_metric(metric);
            }
            have_data.push(indicator.completeness > 0.0);
        }
        scope.report(own::INDICATORS_WITH_DATA, percentage(have_data).unwrap_or(0.0));
        scope.report(own::INDICATORS_WITH_DATA_COMPLETENESS, 100.0);
    }
}

fn amounts(city: &City<'_>, counters: &mut Counters, carried: Gain) -> Vec<Row<f64>> {
    let [_, money, co2] = GAIN_METRICS;
    let lamps = of(city, lighting::LAMPS).total().value;
    let signals = Some(city.twins::<TrafficSignal>().len() as f64);
    let lighting_mwh = counters.total(city, lighting::ENERGY_USED).per(KWH_PER_MWH);
    let charged_mwh = counters.total(city, charging::ENERGY_CHARGED).per(KWH_PER_MWH);
    let managed = automatic(city, lighting::LAMPS).percent_of(lamps);
    let adaptive = automatic(city, signals::JUNCTIONS).percent_of(signals);
    vec![
        (own::MANAGED_STREET_LIGHTING, own::MANAGED_STREET_LIGHTING_COMPLETENESS, managed),
        (own::STREET_LIGHTING_ENERGY, own::STREET_LIGHTING_ENERGY_COMPLETENESS, lighting_mwh),
        (own::STREET_LIGHTING_SAVED, own::STREET_LIGHTING_SAVED_COMPLETENESS, lighting_saved(city)),
        (own::PM25, own::PM25_COMPLETENESS, pollution(city, hot_spots::PM25, air_quality::PM25)),
        (own::PM10, own::PM10_COMPLETENESS, pollution(city, hot_spots::PM10, air_quality::PM10)),
        (own::NO2, own::NO2_COMPLETENESS, pollution(city, hot_spots::NO2, air_quality::NO2)),
        (own::VEHICLE_ENERGY, own::VEHICLE_ENERGY_COMPLETENESS, charged_mwh),
        (own::ADAPTIVE_JUNCTIONS, own::ADAPTIVE_JUNCTIONS_COMPLETENESS, adaptive),
        (own::PEAK_LOAD_AVOIDED, own::PEAK_LOAD_AVOIDED_COMPLETENESS, counters.total(city, grid::GAIN)),
        (own::STORM_WATER_HELD, own::STORM_WATER_HELD_COMPLETENESS, of(city, flood::WATER_HELD).sum()),
        (own::CO2_SAVED, own::CO2_SAVED_COMPLETENESS, gained(city, counters, co2, false).plus(carried.co2_kg)),
        (own::MONEY_SAVED, own::MONEY_SAVED_COMPLETENESS, gained(city, counters, money, false).plus(carried.eur)),
        (own::BUILDING_ENERGY_SAVED, own::BUILDING_ENERGY_SAVED_COMPLETENESS, counters.total(city, buildings::GAIN)),
        (own::WASTE_DRIVING_SAVED, own::WASTE_DRIVING_SAVED_COMPLETENESS, counters.total(city, waste::GAIN)),
        (own::TIME_LOST, own::TIME_LOST_COMPLETENESS, counters.total(city, congestion::TIME_LOST)),
        (own::BUS_DELAY, own::BUS_DELAY_COMPLETENESS, bus_delay(city)),
        (own::KEPT_PROMISES, own::KEPT_PROMISES_COMPLETENESS, of(city, reports::KEPT_SHARE).mean()),
        (own::FRESH_DATA_SETS, own::FRESH_DATA_SETS_COMPLETENESS, of(city, open_data::FRESH_SHARE).mean()),
    ]
}

fn counts(city: &City<'_>, counters: &mut Counters) -> Vec<Row<i64>> {
    let mut orders = city.twins::<WorkOrder>();
    orders.retain(|order| order.status() == Some(work_order::Status::Open));
    let open_orders = Indicator { value: Some(orders.len() as f64), completeness: 100.0 };
    let free_spaces = of(city, parking_guidance::AVAILABLE_SPOT_NUMBER).sum();
    let installations = of(city, district_heating::BAD_INSTALLATIONS).sum();
    vec![
        (own::HOT_SPOTS, own::HOT_SPOTS_COMPLETENESS, of(city, hot_spots::HOT_SPOTS).sum()),
        (own::AVAILABLE_SPOT_NUMBER, own::AVAILABLE_SPOT_NUMBER_COMPLETENESS, free_spaces),
        (own::OPEN_WORK_ORDERS, own::OPEN_WORK_ORDERS_COMPLETENESS, open_orders),
        (own::BAD_HEAT_INSTALLATIONS, own::BAD_HEAT_INSTALLATIONS_COMPLETENESS, installations),
        (own::SUSPECTED_LEAKS, own::SUSPECTED_LEAKS_COMPLETENESS, suspected_leaks(city)),
        (own::DRIFTING_DEVICES, own::DRIFTING_DEVICES_COMPLETENESS, of(city, maintenance::DRIFTING_DEVICES).sum()),
        (own::LATE_DELIVERIES, own::LATE_DELIVERIES_COMPLETENESS, of(city, fleet::LATE_JOBS).sum()),
        (own::BINS_SOON_FULL, own::BINS_SOON_FULL_COMPLETENESS, of(city, bin_forecast::FULL_BY_TOMORROW).sum()),
        (own::COMPLETED_IDEAS, own::COMPLETED_IDEAS_COMPLETENESS, counters.total(city, ideas::COMPLETED_IDEAS)),
        (own::VOTERS, own::VOTERS_COMPLETENESS, of(city, ideas::VOTERS).sum()),
        (own::OPEN_INCIDENTS, own::OPEN_INCIDENTS_COMPLETENESS, of(city, operations::OPEN).sum()),
        (own::DATA_SETS, own::DATA_SETS_COMPLETENESS, of(city, open_data::DATA_SETS).sum()),
    ]
}

fn of<K: Kind, T: Numeric>(city: &City<'_>, metric: Attribute<K, T>) -> Parts {
    Parts::of(city.twins(), |service| service.number(metric))
}

/// The sum of a count over the districts in which the service is automatic.
fn automatic<K: Kind>(city: &City<'_>, count: Attribute<K, i64>) -> Indicator {
    let steered =
        |service: Twin<'_, K>| if service.mode() == Mode::Automatic { service.number(count) } else { Some(0.0) };
    Parts::of(city.twins(), steered).total()
}

fn lighting_saved(city: &City<'_>) -> Indicator {
    // A district that has only advised has gained nothing.
    let gain =
        |district: Twin<'_, Lighting>| district.gain().or(district.metric(POSSIBLE_GAIN_METRICS[0]).and(Some(0.0)));
    let saved = Parts::of(city.twins::<Lighting>(), |district| district.energy_used().and(gain(district)));
    let baseline = Parts::of(city.twins::<Lighting>(), |district| Some(district.energy_used()? + gain(district)?));
    saved.total().percent_of(baseline.total().value)
}

/// The service reports a delay of 0 while no bus is on its way.
fn bus_delay(city: &City<'_>) -> Indicator {
    Parts::of(city.twins::<PublicTransport>(), |service| if service.buses()? > 0 { service.delay() } else { None })
        .mean()
}

/// A service that is still learning cannot say that there is no leak.
fn suspected_leaks(city: &City<'_>) -> Indicator {
    let known = |service: Twin<'_, Leaks>| {
        let count = service.leaks()?;
        (count > 0 || service.days_to_learn().unwrap_or(0) == 0).then_some(count as f64)
    };
    Parts::of(city.twins(), known).sum()
}

/// Counts only the stations that have ever measured the pollutant, since `hot_spots` also has other sensors.
fn pollution(city: &City<'_>, metric: Attribute<HotSpots, f64>, measured: Attribute<AirQuality, f64>) -> Indicator {
    let mut stations = city.twins::<AirQuality>();
    stations.retain(|station| station.observed(measured).is_some());
    let part = |service: Twin<'_, HotSpots>| {
        let district = district_of_short(service.full_name());
        let local = stations.iter().filter(|station| district_of_short(station.full_name()) == district);
        let valid_percent =
            percentage(local.map(|station| station.get(measured).is_some() && station.suspect() != Some(true)))?;
        Some(Indicator::part(service, service.get(metric), valid_percent))
    };
    Parts(city.twins().into_iter().filter_map(part).collect()).mean()
}

/// The rough gains in totals that were reported before the first decision of this release.
fn already_added(city: &City<'_>) -> Gain {
    let [_, money, co2] = GAIN_METRICS;
    let twin = city.find::<kinds::CityFigures>("city-figures");
    let rough = |total: Attribute<kinds::CityFigures, f64>, metric: &str| {
        twin?.last_known(total).and(gained(city, &mut Counters::default(), metric, true).value)
    };
    Gain { amount: 0.0, eur: rough(own::MONEY_SAVED, money), co2_kg: rough(own::CO2_SAVED, co2) }
}

/// The sum of one of the [`GAIN_METRICS`] over the services that have counted it: the rough ones, or the others.
fn gained(city: &City<'_>, counters: &mut Counters, metric: &str, is_rough: bool) -> Indicator {
    fn counted<K: Kind>(city: &City<'_>, counters: &mut Counters, metric: &str, is_rough: bool) -> Parts {
        if K::IS_ROUGH == is_rough { counters.parts::<K>(city, metric) } else { Parts(Vec::new()) }
    }
    let services = [
        counted::<Buildings>,
        counted::<Charging>,
        counted::<Fleet>,
        counted::<Flood>,
        counted::<Grid>,
        counted::<Lighting>,
        counted::<Sharing>,
        counted::<Signals>,
        counted::<Waste>,
        counted::<WaterSupply>,
    ];
    Parts(services.into_iter().flat_map(|parts| parts(city, counters, metric, is_rough).0).collect()).total()
}

/// Of those that are true; `None` if there are none at all.
fn percentage(all: impl IntoIterator<Item = bool>) -> Option<f64> {
    mean(all.into_iter().map(|counts| if counts { 100.0 } else { 0.0 }))
}

#[cfg(test)]
mod tests {
    use kvarter_control::kinds::leaks;
    use kvarter_control::test_harness::Harness;

    use super::*;

    fn city() -> Harness {
        let mut city = Harness::new::<CityFigures>();
        for (name, lamps, used, saved) in [("harbour/lighting", 30, 600.0, 600.0), ("village/lighting", 10, 400.0, 0.0)]
        {
            city.register::<Lighting>(name, None);
            city.report(name, lighting::LAMPS, lamps);
            city.report(name, lighting::ENERGY_USED, used);
            city.report(name, lighting::GAIN, saved);
        }
        for (name, pm25, count) in [("harbour/hot-spots", 8.0, 2), ("village/hot-spots", 4.0, 0)] {
            city.register::<HotSpots>(name, None);
            city.report(name, hot_spots::PM25, pm25);
            city.report(name, hot_spots::HOT_SPOTS, count);
            let station = name.replace("hot-spots", "station");
            city.register::<AirQuality>(&station, None);
            city.report(&station, air_quality::PM25, pm25);
        }
        city
    }

    #[test]
    fn the_city_is_the_sum_of_its_districts() {
        let mut city = city();
        city.set_mode("harbour/lighting", Mode::Automatic);
        city.run();
        assert_eq!(city.metric(own::MANAGED_STREET_LIGHTING), Some(75.0));
        assert_eq!(city.metric(own::STREET_LIGHTING_ENERGY), Some(1.0));
        assert_eq!(city.metric(own::STREET_LIGHTING_SAVED), Some(37.5));
        assert_eq!(city.metric(own::PM25), Some(6.0));
        assert_eq!(city.metric(own::HOT_SPOTS), Some(2));
        assert_eq!(city.metric(own::NO2), None);
    }

    /// The counters that a kind gets have no constants.
    fn money_of<K>(mut gain: Attribute<K, f64>) -> Attribute<K, f64> {
        gain.key.name = GAIN_METRICS[1];
        gain
    }

    #[test]
    fn rough_gains_add_nothing_to_a_total_and_an_upgrade_takes_none_out() {
        for (before_upgrade, total) in [(None, 5.0), (Some(12.0), 12.0)] {
            let mut city = city();
            city.register::<Fleet>("harbour/fleet", None);
            city.report("harbour/lighting", money_of(lighting::GAIN), 5.0);
            if let Some(money) = before_upgrade {
                city.report("city/city-figures", own::MONEY_SAVED, money);
            }
            for rough in [7.0, 9.0] {
                city.report("harbour/fleet", money_of(fleet::GAIN), rough);
                city.run();
                assert_eq!(city.metric(own::MONEY_SAVED), Some(total));
                city.restart();
            }
        }
    }

    #[test]
    fn totals_keep_what_a_retired_service_has_counted_also_when_another_replaces_it() {
        let mut city = city();
        city.report("harbour/lighting", money_of(lighting::GAIN), 5.0);
        city.report("village/lighting", money_of(lighting::GAIN), 2.0);
        city.run();
        city.retire("harbour/lighting");
        city.run_after(CityFigures::PERIOD);
        assert_eq!(city.metric(own::MONEY_SAVED), Some(7.0));
        assert_eq!(city.metric(own::STREET_LIGHTING_ENERGY), Some(1.0));

        city.restart();
        city.retire("village/lighting");
        city.register::<Lighting>("village/lighting", None);
        city.report("village/lighting", money_of(lighting::GAIN), 1.0);
        city.run_after(CityFigures::PERIOD);
        assert_eq!(city.metric(own::MONEY_SAVED), Some(8.0));
    }

    #[test]
    fn the_last_metrics_of_a_service_that_is_off_do_not_count_as_present() {
        let mut city = city();
        city.set_mode("harbour/hot-spots", Mode::Off);
        city.run();
        assert_eq!(city.metric(own::PM25), Some(4.0));
        assert_eq!(city.metric(own::HOT_SPOTS), Some(0));
    }

    #[test]
    fn a_district_whose_stations_are_silent_is_left_out_of_the_mean() {
        let mut city = city();
        city.advance(Duration::from_hours(4));
        city.report("village/station", air_quality::PM25, 5.0);
        city.run();
        assert_eq!(city.metric(own::PM25), Some(4.0));
        assert_eq!(city.metric(own::PM25_COMPLETENESS), Some(50.0));
    }

    #[test]
    fn an_indicator_without_any_data_is_uncertain() {
        let mut city = city();
        city.run();
        assert!(!city.doubts_metric(own::PM25));
        // The harness stores no metrics in the service's twin.
        city.report("city/city-figures", own::PM25, 4.0);
        city.run_after(Duration::from_hours(4));
        assert!(city.doubts_metric(own::PM25));
    }

    #[test]
    fn a_count_without_a_working_sensor_is_not_zero() {
        let mut city = city();
        city.register::<Leaks>("harbour/leaks", None);
        city.report("harbour/leaks", leaks::LEAKS, 0);
        for (completeness, count) in [(0.0, None), (25.0, Some(0))] {
            city.report("harbour/leaks", leaks::COMPLETENESS, completeness);
            city.run();
            assert_eq!(city.metric(own::SUSPECTED_LEAKS), count);
            assert_eq!(city.metric(own::SUSPECTED_LEAKS_COMPLETENESS), Some(completeness));
        }
    }

    #[test]
    fn silent_sensors_lower_the_completeness_of_their_service() {
        let mut district = Harness::new::<crate::hot_spots::HotSpots>();
        for station in ["one", "other"] {
            district.register::<AirQuality>(station, None);
        }
        district.report("one", air_quality::NO2, 12.0);
        district.run();
        assert_eq!(district.metric(hot_spots::COMPLETENESS), Some(50.0));
        district.run_after(Duration::from_hours(4));
        assert_eq!(district.metric(hot_spots::COMPLETENESS), Some(0.0));
    }
}
