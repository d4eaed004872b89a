//! Places values along one side of a plot, and draws its grid and bars.

use maud::{Html, html};

/// The range of the values is divided into at most this many steps, before an axis is widened to whole steps.
const STEPS: f64 = 4.0;
/// The distance between a grid line and its label.
const LABEL_GAP: f64 = 6.0;
const LABEL_HEIGHT: f64 = 13.0;

/// Maps a range of values to coordinates: from 0 to 100, unless [`Axis::over`] says otherwise.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Axis {
    /// On a logarithmic axis, these three are exponents of ten.
    low: f64,
    high: f64,
    step: f64,
    is_logarithmic: bool,
    from: f64,
    to: f64,
}

impl Axis {
    /// Has ticks only at its ends.
    pub fn between(low: f64, high: f64) -> Self {
        Self { low, high, step: high - low, is_logarithmic: false, from: 0.0, to: 100.0 }
    }

    /// The shortest axis with 0 and all finite `values`.
    pub fn tight(values: impl IntoIterator<Item = f64>) -> Self {
        let (low, high) = extremes(values.into_iter().chain([0.0])).unwrap_or_default();
        Self::between(low, if high > low { high } else { 1.0 })
    }

    /// Includes 0 and all finite `values`. Its ends and ticks are multiples of 1, 2 or 5 times a power of ten.
    pub fn linear(values: impl IntoIterator<Item = f64>) -> Self {
        let Self { low, high, .. } = Self::tight(values);
        let least = (high - low) / STEPS;
        let power = 10_f64.powf(least.log10().floor());
        let step = power * [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= least).unwrap_or(10.0);
        Self { step, ..Self::between((low / step).floor() * step, (high / step).ceil() * step) }
    }

    /// Includes all finite `values` above 0. Its ends and ticks are powers of ten.
    pub fn logarithmic(values: impl IntoIterator<Item = f64>) -> Self {
        let (low, high) = extremes(values.into_iter().map(f64::log10)).unwrap_or_default();
        Self { step: 1.0, is_logarithmic: true, ..Self::between(low.floor(), high.ceil().max(low.floor() + 1.0)) }
    }

    /// Puts the lowest value at the coordinate `from`. In SVG, that is the larger one for a vertical axis.
    #[must_use]
    pub fn over(self, from: f64, to: f64) -> Self {
        Self { from, to, ..self }
    }

    /// The coordinate of `value`, or of the nearer end if the axis does not hold it.
    pub fn at(self, value: f64) -> f64 {
        tenths(self.from + self.share(value).clamp(0.0, 1.0) * (self.to - self.from))
    }

    pub fn holds(self, value: f64) -> bool {
        (0.0..=1.0).contains(&self.share(value))
    }

    pub fn ticks(self) -> impl Iterator<Item = f64> {
        let ticks = (0..).map(move |index| self.low + f64::from(index) * self.step);
        let ticks = ticks.take_while(move |tick| *tick < self.high + self.step / 2.0);
        ticks.map(move |tick| if self.is_logarithmic { 10_f64.powf(tick) } else { tick })
    }

    /// The grid of a vertical axis. `label` gets a tick, and the number of decimals that tells ticks apart.
    pub fn rows(self, left: f64, right: f64, label: impl Fn(f64, usize) -> String) -> Html {
        html! {
            @for tick in self.ticks() {
                path.grid d={ "M" (left) " " (self.at(tick)) "H" (right) } {}
                text.tick x=(left - LABEL_GAP) y=(self.at(tick)) { (label(tick, self.decimals())) }
            }
        }
    }

    /// The grid of a horizontal axis, with labels as in [`Axis::rows`].
    pub fn columns(self, top: f64, bottom: f64, label: impl Fn(f64, usize) -> String) -> Html {
        html! {
            @for tick in self.ticks() {
                path.grid d={ "M" (self.at(tick)) " " (top) "V" (bottom) } {}
                text x=(self.at(tick)) y=(bottom + LABEL_HEIGHT) { (label(tick, self.decimals())) }
            }
        }
    }

    /// The smaller coordinate and the length of a bar from 0 to `value`.
    pub fn bar(self, value: f64) -> (f64, f64) {
        (self.at(value).min(self.at(0.0)), tenths((self.at(value) - self.at(0.0)).abs()))
    }

    fn share(self, value: f64) -> f64 {
        let value = if self.is_logarithmic { value.log10() } else { value };
        (value - self.low) / (self.high - self.low)
    }

    fn decimals(self) -> usize {
        [1.0, 0.1, 0.01, 0.001].iter().take_while(|least| self.step < **least).count()
    }
}

/// The lowest and the highest finite value.
pub(crate) fn extremes(values: impl Iterator<Item = f64>) -> Option<(f64, f64)> {
    let finite = values.filter(|value| value.is_finite());
    finite.map(|value| (value, value)).reduce(|(low, high), (value, _)| (low.min(value), high.max(value)))
}

/// Rounds a coordinate, which keeps a page short.
pub fn tenths(coordinate: f64) -> f64 {
    (coordinate * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_linear_axis_has_round_ends_and_includes_zero() {
        let ticks = |values: &[f64]| Vec::from_iter(Axis::linear(values.iter().copied()).ticks());
        assert_eq!(ticks(&[120.0, 730.0, f64::NAN]), [0.0, 200.0, 400.0, 600.0, 800.0]);
        assert_eq!(ticks(&[-3.0, 12.0]), [-5.0, 0.0, 5.0, 10.0, 15.0]);
        assert_eq!(ticks(&[]), [0.0, 0.5, 1.0]);
    }

    #[test]
    fn a_logarithmic_axis_spans_whole_decades_without_zero() {
        let axis = Axis::logarithmic([0.3, 40.0, 0.0]).over(300.0, 0.0);
        assert_eq!(Vec::from_iter(axis.ticks().map(|tick| axis.at(tick))), [300.0, 200.0, 100.0, 0.0]);
        assert_eq!([0.0, 10.0, f64::NAN].map(|value| axis.holds(value)), [false, true, false]);
    }

    #[test]
    fn a_negative_bar_hangs_from_zero() {
        let axis = Axis::linear([-5.0, 15.0]).over(100.0, 0.0);
        assert_eq!([axis.bar(10.0), axis.bar(-5.0)], [(25.0, 50.0), (75.0, 25.0)]);
    }
}
