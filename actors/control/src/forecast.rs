//! The city's forecasts and its terms for electricity, from the record `city/forecast`. Each node keeps a copy.

use kvarter_conventions::time::as_f64::HOUR_S;

/// A row holds until the next one, but no longer than this: a gap is not filled.
const ROW_MAX_S: f64 = 6.0 * HOUR_S;

#[derive(Debug)]
pub struct Forecast {
    /// EUR/MWh.
    pub prices: Series,
    /// Grams for a kWh.
    pub co2: Series,
    /// Millimetres in each period.
    pub precipitation: Series,
    /// Outdoors, °C.
    pub temperatures: Series,
    /// W/m² on a horizontal surface.
    pub solar_radiation: Series,
    pub tariffs: Tariffs,
    /// EUR/MWh, for a city that knows no other price.
    pub fixed_price: Option<f64>,
    /// Grams for a kWh, likewise.
    pub fixed_co2: Option<f64>,
    /// The share of the price without tariffs that exported energy earns, 0 to 1.
    pub export_share: f64,
    /// What exported energy earns besides, EUR/MWh.
    pub export_price: f64,
}

/// What is added to the price of bought energy: rows of an hour of the day and EUR/MWh, in the order of the hours.
#[derive(Debug)]
pub struct Tariffs(Vec<[f64; 2]>);

/// Values for periods, in the order of time.
#[derive(Debug, Default)]
pub struct Series(Vec<Period>);

/// Times are seconds since 1970.
#[derive(Debug)]
struct Period {
    begin_s: f64,
    end_s: f64,
    value: f64,
}

impl Forecast {
    pub const NONE: Self = Self {
        prices: Series(Vec::new()),
        co2: Series(Vec::new()),
        precipitation: Series(Vec::new()),
        temperatures: Series(Vec::new()),
        solar_radiation: Series(Vec::new()),
        tariffs: Tariffs(Vec::new()),
        fixed_price: None,
        fixed_co2: None,
        export_share: 0.0,
        export_price: 0.0,
    };

    /// The price without tariffs, EUR/MWh: that of the district's market, or else the forecast, or else the fixed one.
    pub fn price_at(&self, time_s: f64, market: Option<f64>) -> Option<f64> {
        market.or_else(|| self.prices.at(time_s)).or(self.fixed_price)
    }

    /// Grams for a kWh, from the same sources as [`Self::price_at`].
    pub fn co2_at(&self, time_s: f64, market: Option<f64>) -> Option<f64> {
        market.or_else(|| self.co2.at(time_s)).or(self.fixed_co2)
    }

    /// What exported energy earns at a price without tariffs, EUR/MWh.
    pub fn export_pay(&self, price: f64) -> f64 {
        self.export_share * price + self.export_price
    }
}

impl Tariffs {
    pub fn decode(list: &str) -> Self {
        let mut rows = decode_rows(list);
        rows.sort_by(|one, other| one[0].total_cmp(&other[0]));
        Self(rows)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// EUR/MWh at an hour of the day. The last row holds over midnight until the first.
    pub fn at(&self, hour: f64) -> f64 {
        let row = self.0.iter().rfind(|row| row[0] <= hour).or(self.0.last());
        row.map_or(0.0, |row| row[1])
    }
}

fn decode_rows(list: &str) -> Vec<[f64; 2]> {
    let cells: Vec<f64> = serde_json::from_str(list).unwrap_or_default();
    cells.as_chunks::<2>().0.to_vec()
}

impl Series {
    /// Reads a list with the columns of a time and a value.
    pub fn decode(list: &str) -> Self {
        Self::new(decode_rows(list))
    }

    /// From rows of a time and a value. The last row lasts as long as the one before it, a single one an hour.
    pub fn new(mut rows: Vec<[f64; 2]>) -> Self {
        rows.sort_by(|one, other| one[0].total_cmp(&other[0]));
        rows.dedup_by_key(|row| row[0]);
        let mut periods = Vec::with_capacity(rows.len());
        let mut length_s = HOUR_S;
        for (index, [begin_s, value]) in rows.iter().copied().enumerate() {
            let gap_s = rows.get(index + 1).map(|next| next[0] - begin_s);
            length_s = gap_s.filter(|gap_s| *gap_s <= ROW_MAX_S).unwrap_or(length_s);
            periods.push(Period { begin_s, end_s: begin_s + length_s, value });
        }
        Self(periods)
    }

    /// The mean of each hour; `None` where the forecast has nothing. The first begins at `now_s`, and all end at full hours.
    pub fn hourly_means(&self, now_s: f64) -> impl Iterator<Item = Option<f64>> {
        let next_hour_s = |time_s: f64| ((time_s / HOUR_S).floor() + 1.0) * HOUR_S;
        std::iter::successors(Some(now_s), move |begin_s| Some(next_hour_s(*begin_s))).map(move |begin_s| {
            let overlaps = self.overlaps(begin_s, next_hour_s(begin_s));
            let known_s: f64 = overlaps.clone().map(|(overlap_s, _)| overlap_s).sum();
            let sum: f64 = overlaps.map(|(overlap_s, period)| overlap_s * period.value).sum();
            (known_s > 0.0).then(|| sum / known_s)
        })
    }

    /// The value at a time.
    pub fn at(&self, time_s: f64) -> Option<f64> {
        self.0.iter().find(|period| (period.begin_s..period.end_s).contains(&time_s)).map(|period| period.value)
    }

    /// The sum of the amounts that are forecast for a span of time. `None`: the forecast has nothing for it.
    pub fn total(&self, begin_s: f64, end_s: f64) -> Option<f64> {
        let share = |(overlap_s, period): (f64, &Period)| period.value * overlap_s / (period.end_s - period.begin_s);
        self.overlaps(begin_s, end_s).map(share).reduce(|sum, amount| sum + amount)
    }

    /// The periods in a span of time, each with its seconds in it.
    fn overlaps(&self, begin_s: f64, end_s: f64) -> impl Iterator<Item = (f64, &Period)> + Clone {
        let overlaps = self.0.iter().map(move |period| (period.end_s.min(end_s) - period.begin_s.max(begin_s), period));
        overlaps.filter(|(overlap_s, _)| *overlap_s > 0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quarter_hours_give_the_means_of_hours_until_the_forecast_ends() {
        let prices = Series::decode("[900,20, 0,10, 1800,30, 2700,40, 3600,100, 4500,200]");
        let means = |now_s| prices.hourly_means(now_s).take(3).collect::<Vec<_>>();
        assert_eq!(means(1_800.0), [Some(35.0), Some(150.0), None]);
        assert_eq!(means(-60.0), [None, Some(25.0), Some(150.0)]);
        assert_eq!(means(5_400.0), [None; 3], "an old forecast says nothing");
    }

    #[test]
    fn the_last_tariff_of_the_day_holds_until_the_first() {
        let tariffs = Tariffs::decode("[17,130, 6,45, 21.5,15]");
        assert_eq!([0.0, 6.0, 21.25, 23.0].map(|hour| tariffs.at(hour)), [15.0, 45.0, 130.0, 15.0]);
    }

    #[test]
    fn rain_is_summed_over_a_span_and_a_gap_is_not_filled() {
        let rain = Series::decode("[0,2, 3600,4, 90000,50]");
        assert_eq!(rain.total(1_800.0, 20_000.0), Some(5.0));
        assert_eq!(rain.total(7_200.0, 80_000.0), None);
    }
}
