//! What electricity is expected to cost: as published, and beyond that as usual at that time of the week.
//!
//! A service that uses it has [`PRICES`] in its `READS`, and `price` and `comingPrices` of `electricity_price` among its
//! inputs.

use kvarter_control::kinds::ElectricityPrice;
use kvarter_control::kinds::electricity_price::{COMING_PRICES, PRICE};
use kvarter_control::{AttributeKey, Gain, HOUR_S, Scope, Series, Service, Time, Twin, mean};

/// For `READS`: a service learns the usual prices from the readings that it processes.
pub(crate) const PRICES: AttributeKey = PRICE.key;

/// Begins the text in `fallback` of a service for which [`coming_prices`] is empty.
pub(crate) const NO_PRICES: &str = "no electricity prices are known";

/// Time in which today's difference from the usual price falls by two thirds, hours.
const TODAY_H: f64 = 12.0;

/// The current price and those of the following 23 hours, EUR/MWh; empty if none is known. Without a `market`, of
/// the district's first, or else from the city's forecast.
pub(crate) fn coming_prices<S: Service>(scope: &Scope<'_, S>, market: Option<Twin<'_, ElectricityPrice>>) -> Vec<f64> {
    let markets = market.map_or_else(|| scope.twins(), |market| vec![market]);
    let Some((market, current)) = markets.into_iter().find_map(|market| Some((market, market.price()?))) else {
        return for_a_day(&scope.forecast().prices, scope.now.seconds());
    };
    let published = published(market, scope.now);
    let usual = |hours: f64| scope.usual(market, PRICE, scope.in_hours(hours)).map(|usual| usual.mean);
    let unusual = current - usual(0.0).unwrap_or(current);
    let estimated = |hours: f64| Some(usual(hours)? + unusual * (-hours / TODAY_H).exp());
    let expected = |hours: u8| published.get(usize::from(hours) - 1).copied().or_else(|| estimated(hours.into()));
    std::iter::once(current).chain((1..24).map(|hours| expected(hours).unwrap_or(current))).collect()
}

/// The gain of not buying this energy now. The service needs `price` and `co2Intensity` of `electricity_price` among its
/// inputs.
pub(crate) fn electricity_saved<S: Service>(scope: &Scope<'_, S>, energy_kwh: f64) -> Gain {
    let markets = scope.twins::<ElectricityPrice>();
    let forecast = scope.forecast();
    let now_s = scope.now.seconds();
    let price = markets.iter().find_map(|market| market.price()).or_else(|| forecast.prices.at(now_s));
    let co2 = markets.iter().find_map(|market| market.co2_intensity()).or_else(|| forecast.co2.at(now_s));
    Gain {
        amount: energy_kwh,
        eur: price.map(|eur_per_mwh| energy_kwh * eur_per_mwh / 1_000.0),
        co2_kg: co2.map(|grams_per_kwh| energy_kwh * grams_per_kwh / 1_000.0),
    }
}

/// The published prices of the hours after the one of `now`.
fn published(market: Twin<'_, ElectricityPrice>, now: Time) -> Vec<f64> {
    let hour = |time: Time| (time.seconds() / HOUR_S).floor();
    let Some(observed) = market.observed(COMING_PRICES) else { return Vec::new() };
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
    let past_hours = (hour(now) - hour(observed)) as usize;
    market.cells(COMING_PRICES).iter().skip(past_hours).map_while(serde_json::Value::as_f64).collect()
}

/// The values of this hour and the following 23; empty if the forecast has none. Hours that it lacks get its mean.
pub(crate) fn for_a_day(series: &Series, now_s: f64) -> Vec<f64> {
    let values: Vec<_> = series.hourly_means(now_s).take(24).collect();
    let Some(mean) = mean(values.iter().flatten().copied()) else { return Vec::new() };
    values.into_iter().map(|value| value.unwrap_or(mean)).collect()
}
