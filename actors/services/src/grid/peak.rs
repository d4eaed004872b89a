//! Compares the energy of each day's busiest hour under the baseline and under the service. Pure.

use prost::Message;

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Peaks {
    /// The local hour that is being summed, counted from 1970.
    #[prost(int64, tag = "1")]
    hour: i64,
    /// How much of it was observed. Above 1 if the clock repeats it, or if a span reaches into the next hour.
    #[prost(double, tag = "2")]
    observed_h: f64,
    #[prost(message, required, tag = "3")]
    baseline: Drawn,
    #[prost(message, required, tag = "4")]
    steered: Drawn,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Drawn {
    #[prost(double, tag = "1")]
    hour_kwh: f64,
    /// In the busiest of the day's earlier hours. Exports are no peak.
    #[prost(double, tag = "2")]
    peak_kwh: f64,
}

impl Peaks {
    /// Adds the transformer's loads in a span that begins in `hour`, and returns the gain of the hour that has ended, kWh.
    /// A later hour of the day may take that gain back.
    pub(super) fn add(&mut self, hour: i64, span_h: f64, baseline_kw: f64, steered_kw: f64) -> f64 {
        let mut gain_kwh = 0.0;
        if hour != self.hour {
            gain_kwh = self.baseline.end_hour(self.observed_h) - self.steered.end_hour(self.observed_h);
            if hour.div_euclid(24) != self.hour.div_euclid(24) {
                *self = Self::default();
            }
            self.hour = hour;
            self.observed_h = 0.0;
        }
        self.observed_h += span_h;
        self.baseline.hour_kwh += span_h * baseline_kw;
        self.steered.hour_kwh += span_h * steered_kw;
        gain_kwh
    }
}

impl Drawn {
    /// Returns by how much the hour has raised the day's peak.
    fn end_hour(&mut self, observed_h: f64) -> f64 {
        let hour_kwh = std::mem::take(&mut self.hour_kwh) / observed_h.max(1.0);
        let rise_kwh = (hour_kwh - self.peak_kwh).max(0.0);
        self.peak_kwh += rise_kwh;
        rise_kwh
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_day_counts_the_difference_between_the_busiest_hours() {
        let mut peaks = Peaks::default();
        let hours = [(8, 30.0, 10.0), (18, 50.0, 20.0), (22, 5.0, 40.0), (30, -20.0, 4.0), (31, 0.0, 0.0)];
        let gains_kwh = hours.map(|(hour, baseline_kw, steered_kw)| {
            peaks.add(hour, 0.5, baseline_kw, steered_kw) + peaks.add(hour, 0.5, baseline_kw, steered_kw)
        });
        assert_eq!(gains_kwh, [0.0, 20.0, 10.0, -20.0, -4.0]);
    }
}
