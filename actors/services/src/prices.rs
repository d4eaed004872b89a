//! What electricity is expected to cost: as published, and beyond that by the weekly profile.
//!
//! Prices come from the district's `electricity_price`, or else from the city's forecast, or else from its fixed price.
//! The city's tariffs are added to each of them, unless the twin's prices include tariffs already.
//!
//! A service that plans with prices has [`PRICES`] in its `READS`, and `price` and `comingPrices` of `electricity_price`
//! among its inputs. For quarter hours it also needs `quarterPrices`.

use std::time::Duration;

use kvarter_control::kinds::ElectricityPrice;
use kvarter_control::kinds::electricity_price::{COMING_PRICES, PRICE, QUARTER_PRICES};
use kvarter_control::{AttributeKey, Gain, Scope, Series, Service, Time, Twin, mean};
use kvarter_conventions::time::as_f64::HOUR_S;

/// For `READS`: a service learns the typical prices from the readings that it processes.
pub(crate) const PRICES: AttributeKey = PRICE.key;

/// The period of the day-ahead market.
pub(crate) const QUARTER: Duration = Duration::from_mins(15);

/// Prices are given for a day.
const QUARTERS: u32 = 96;
const HOURS: u32 = 24;

/// Time in which today's difference from the typical price falls by two thirds, hours.
const TODAY_H: f64 = 12.0;

type Market<'a> = Twin<'a, ElectricityPrice>;

/// A price before the city's tariffs are added, EUR/MWh.
#[derive(Clone, Copy)]
struct Quote {
    price: f64,
    /// The part of it that is a tariff already.
    tariff: f64,
}

/// What bought power costs now and in the following 23 hours, EUR/MWh; empty if that is unknown. Without a `market`,
/// the district's price applies.
pub(crate) fn coming_prices<S: Service>(scope: &Scope<'_, S>, market: Option<Market<'_>>) -> Vec<f64> {
    let forecast = scope.forecast();
    let priced = priced(scope, market);
    let prices = match priced {
        Some((market, current)) => hourly(scope, market, current),
        None => filled(forecast.prices.hourly_means(scope.now.seconds()).take(24).collect(), forecast.fixed_price),
    };
    with_tariffs(scope, priced.map(|(market, _)| market), prices)
}

/// The same from `comingPrices` alone, for a market whose `price` has failed. Later hours get the mean of the published ones.
pub(crate) fn published_prices<S: Service>(scope: &Scope<'_, S>, market: Market<'_>) -> Vec<f64> {
    let past_hours = market.observed(COMING_PRICES).map_or(0, |observed| hours_between(observed, scope.now));
    let Some(present) = past_hours.checked_sub(1) else { return Vec::new() };
    let cells = market.cells(COMING_PRICES);
    let prices = filled((present..present + 24).map(|index| cells.get(index)?.as_f64()).collect(), None);
    with_tariffs(scope, Some(market), prices)
}

fn with_tariffs<S: Service>(scope: &Scope<'_, S>, source: Option<Market<'_>>, prices: Vec<f64>) -> Vec<f64> {
    if includes_tariffs(scope, source) {
        return prices;
    }
    (0..HOURS).zip(prices).map(|(hours, price)| price + tariff(scope, scope.in_hours(hours.into()))).collect()
}

/// Whether the prices of `source` include tariffs already. `None` stands for the city's prices, which never do.
fn includes_tariffs<S: Service>(scope: &Scope<'_, S>, source: Option<Market<'_>>) -> bool {
    // This is asked for each building, so the twin's list is read only if the answer matters.
    !scope.forecast().tariffs.is_empty() && source.is_some_and(|market| scope.includes_tariffs(market))
}

/// What bought power costs in the quarter hour of now and the following 95, as in [`coming_prices`].
pub(crate) fn coming_quarters<S: Service>(scope: &Scope<'_, S>, market: Option<Market<'_>>) -> Vec<f64> {
    let is_included = includes_tariffs(scope, priced(scope, market).map(|(market, _)| market));
    let cost = |(quote, at): (Quote, Time)| if is_included { quote.price } else { quote.price + tariff(scope, at) };
    quotes(scope, market).into_iter().zip(quarters(scope.now)).map(cost).collect()
}

/// What exported power earns in the same quarter hours, EUR/MWh; empty if no price is known.
pub(crate) fn export_quarters<S: Service>(scope: &Scope<'_, S>, market: Option<Market<'_>>) -> Vec<f64> {
    let pay = |quote: Quote| scope.forecast().export_pay(quote.price - quote.tariff);
    quotes(scope, market).into_iter().map(pay).collect()
}

/// The beginnings of the quarter hour of `now` and of the following 95.
pub(crate) fn quarters(now: Time) -> impl Iterator<Item = Time> {
    (0..QUARTERS).map(move |count| now.floor(QUARTER).plus_seconds((QUARTER * count).as_secs_f64()))
}

/// The gain of not buying this energy now. The service needs `price` and `co2Intensity` of `electricity_price` among its
/// inputs.
pub(crate) fn electricity_saved<S: Service>(scope: &Scope<'_, S>, energy_kwh: f64) -> Gain {
    let market = scope.district_price();
    let own_price = market.and_then(|market| market.price());
    let is_included = own_price.is_some() && includes_tariffs(scope, market);
    let forecast = scope.forecast();
    let now_s = scope.now.seconds();
    let price = forecast.price_at(now_s, own_price);
    let price = price.map(|price| if is_included { price } else { price + tariff(scope, scope.now) });
    let co2 = forecast.co2_at(now_s, co2_of(scope, market));
    Gain {
        amount: energy_kwh,
        eur: price.map(|eur_per_mwh| energy_kwh * eur_per_mwh / 1_000.0),
        co2_kg: co2.map(|grams_per_kwh| energy_kwh * grams_per_kwh / 1_000.0),
    }
}

/// The CO2 intensity of the district's price twin, in grams per kWh. If that twin has none, this is the mean of the
/// district's other price twins.
pub(crate) fn current_co2<S: Service>(scope: &Scope<'_, S>) -> Option<f64> {
    co2_of(scope, scope.district_price())
}

/// Like [`current_co2`], for a caller that has already found the district's price twin.
fn co2_of<S: Service>(scope: &Scope<'_, S>, market: Option<Market<'_>>) -> Option<f64> {
    let own = market.and_then(|market| market.co2_intensity());
    own.or_else(|| mean(scope.twins::<ElectricityPrice>().iter().filter_map(|market| market.co2_intensity())))
}

/// The values of a forecast for [`quarters`]. Those that it lacks get its mean, and if it has none, `fixed`.
pub(crate) fn by_quarter(series: &Series, now: Time, fixed: Option<f64>) -> Vec<f64> {
    filled(quarters(now).map(|at| series.at(at.max(now).seconds())).collect(), fixed)
}

/// Empty if there is neither a value nor `fixed`.
fn filled(values: Vec<Option<f64>>, fixed: Option<f64>) -> Vec<f64> {
    let Some(filler) = mean(values.iter().flatten().copied()).or(fixed) else { return Vec::new() };
    values.into_iter().map(|value| value.unwrap_or(filler)).collect()
}

fn tariff<S: Service>(scope: &Scope<'_, S>, at: Time) -> f64 {
    // Half a second later, so that a rounding error does not give the tariff that has just ended.
    scope.forecast().tariffs.at(scope.hour_of_week(at.plus_seconds(0.5)) % 24.0)
}

/// The given market, or else the district's, with its current price.
fn priced<'a, S: Service>(scope: &Scope<'a, S>, market: Option<Market<'a>>) -> Option<(Market<'a>, f64)> {
    let market = market.or_else(|| scope.district_price())?;
    Some((market, market.price()?))
}

fn quotes<S: Service>(scope: &Scope<'_, S>, market: Option<Market<'_>>) -> Vec<Quote> {
    let Some((market, current)) = priced(scope, market) else {
        let forecast = scope.forecast();
        let prices = by_quarter(&forecast.prices, scope.now, forecast.fixed_price);
        return prices.into_iter().map(|price| Quote { price, tariff: 0.0 }).collect();
    };
    let cells: Vec<f64> = market.cells(QUARTER_PRICES).iter().map_while(serde_json::Value::as_f64).collect();
    let column = |index: usize| Series::new(cells.as_chunks::<3>().0.iter().map(|row| [row[0], row[index]]).collect());
    let prices = column(1);
    let tariffs = by_quarter(&column(2), scope.now, Some(0.0));
    let hourly = hourly(scope, market, current);
    let quote = |(at, tariff): (Time, f64)| {
        let price = prices.at(at.seconds()).unwrap_or(hourly[hours_between(scope.now, at)]);
        Quote { price, tariff }
    };
    quarters(scope.now).zip(tariffs).map(quote).collect()
}

/// The current price and those of the following 24 hours.
fn hourly<S: Service>(scope: &Scope<'_, S>, market: Market<'_>, current: f64) -> Vec<f64> {
    let past_hours = market.observed(COMING_PRICES).map_or(0, |observed| hours_between(observed, scope.now));
    let cells = market.cells(COMING_PRICES);
    let mut published = cells.iter().skip(past_hours).map_while(serde_json::Value::as_f64).fuse();
    let typical = |hours: f64| scope.typical(market, PRICE, scope.in_hours(hours)).map(|typical| typical.mean);
    let deviation = current - typical(0.0).unwrap_or(current);
    let estimated = |hours: f64| Some(typical(hours)? + deviation * (-hours / TODAY_H).exp());
    let expected = |hours: u32| published.next().or_else(|| estimated(hours.into())).unwrap_or(current);
    std::iter::once(current).chain((1..=HOURS).map(expected)).collect()
}

/// How many full hours begin after `earlier`, up to `later`.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
fn hours_between(earlier: Time, later: Time) -> usize {
    let hour = |time: Time| (time.seconds() / HOUR_S).floor();
    (hour(later) - hour(earlier)) as usize
}
