//! Bars as inline SVG: by day or month, and beside a row of a table. `page.css` has their colours. Pure.

use jiff::civil::Date;
use kvarter_languages::Language;
use maud::{Markup, PreEscaped, Render as _};

use super::words::Words;

/// The size of a plot over time and its margins, in pixels of a page that is as wide as A4.
const WIDTH: f64 = 680.0;
const HEIGHT: f64 = 150.0;
const LEFT: f64 = 58.0;
const TOP: f64 = 8.0;
const BOTTOM: f64 = HEIGHT - 20.0;

/// The share of its column that a bar fills.
const BAR_SHARE: f64 = 0.72;

/// The range of the values is divided into at most this many steps, before the axis is widened to whole steps.
const STEPS: f64 = 4.0;

/// A range of values that includes 0.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Scale {
    pub low: f64,
    pub high: f64,
}

impl Scale {
    pub fn of(values: impl Iterator<Item = f64> + Clone) -> Self {
        let low = values.clone().fold(0.0, f64::min);
        let high = values.fold(0.0, f64::max);
        Self { low, high: if high > low { high } else { 1.0 } }
    }

    /// The scale with round ends, and the distance of its ticks: 1, 2 or 5 times a power of ten.
    pub fn rounded(self) -> (Self, f64) {
        let least = (self.high - self.low) / STEPS;
        let power = 10_f64.powf(least.log10().floor());
        let step = power * [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= least).unwrap_or(10.0);
        (Self { low: (self.low / step).floor() * step, high: (self.high / step).ceil() * step }, step)
    }

    /// The ticks of a rounded scale, and their labels.
    pub fn ticks(self, step: f64, language: Language) -> Vec<(f64, String)> {
        let decimals =
            (0..).zip([1.0, 0.1, 0.01, 0.001]).find(|(_, least)| step >= *least).map_or(4, |(count, _)| count);
        let ticks = (0..).map(|index| self.low + f64::from(index) * step);
        let ticks = ticks.take_while(|tick| *tick < self.high + step / 2.0);
        ticks.map(|tick| (tick, language.number(tick, decimals))).collect()
    }

    /// From 0 at `low` to 1 at `high`.
    pub fn share(self, value: f64) -> f64 {
        (value - self.low) / (self.high - self.low)
    }
}

/// The gain of a day, or in the report of a year that of a month.
pub(super) struct Bar {
    pub(super) first: Date,
    /// `None`: it has no data.
    pub(super) value: Option<f64>,
}

/// `bars` are those that have begun, and `unit` is a code.
pub(super) fn over_time(words: Words<'_>, bars: &[Bar], unit: &str, label: &str) -> Markup {
    let Words { report, language } = words;
    let period = &report.period;
    let (scale, step) = Scale::of(bars.iter().filter_map(|bar| bar.value)).rounded();
    let y = |value: f64| BOTTOM - scale.share(value) * (BOTTOM - TOP);
    let count = period.bar_of(period.last);
    let width = (WIDTH - LEFT) / f64::from(count);
    let left = |number: i8| LEFT + f64::from(number - 1) * width;
    let mut svg = format!(r#"<svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{}">"#, escaped(label));
    for bar in bars.iter().filter(|bar| bar.value.is_none()) {
        let x = left(period.bar_of(bar.first));
        svg += &format!(r#"<rect class="gap" x="{x:.1}" y="{TOP}" width="{width:.1}" height="{}"/>"#, BOTTOM - TOP);
    }
    for (tick, number) in scale.ticks(step, language) {
        let y = y(tick);
        svg += &format!(r#"<path class="grid" d="M{LEFT} {y:.1}H{WIDTH}"/>"#);
        let number = escaped(&number);
        svg += &format!(r#"<text class="tick" x="{}" y="{y:.1}">{number}</text>"#, LEFT - 6.0);
    }
    for bar in bars {
        let Some(value) = bar.value else { continue };
        let x = left(period.bar_of(bar.first)) + width * (1.0 - BAR_SHARE) / 2.0;
        let title = if period.is_year() { language.month(bar.first) } else { language.date(bar.first) };
        svg += &format!(
            r#"<rect class="{}" x="{x:.1}" y="{:.1}" width="{:.1}" height="{:.1}"><title>{}: {}</title></rect>"#,
            class(value),
            y(value.max(0.0)),
            width * BAR_SHARE,
            (y(value) - y(0.0)).abs(),
            escaped(&title),
            escaped(&words.quantity(Some(value), unit))
        );
    }
    for number in 1..=count {
        let name = escaped(&words.bar_label(number));
        svg += &format!(r#"<text x="{:.1}" y="{}">{name}</text>"#, left(number) + width / 2.0, HEIGHT - 5.0);
    }
    PreEscaped(svg + &format!(r#"<path class="zero" d="M{LEFT} {:.1}H{WIDTH}"/></svg>"#, y(0.0)))
}

/// A bar that fills a cell at the end of `scale`. Screen readers skip it, since its number is in the same row.
pub(super) fn in_row(value: f64, scale: Scale) -> Markup {
    let x = scale.share(value.min(0.0)) * 100.0;
    let width = (scale.share(value) - scale.share(0.0)).abs() * 100.0;
    let bar = format!(r#"<rect class="{}" x="{x:.1}%" width="{width:.1}%" height="100%"/>"#, class(value));
    PreEscaped(format!(r#"<svg aria-hidden="true">{bar}</svg>"#))
}

fn escaped(text: &str) -> String {
    text.render().into_string()
}

fn class(value: f64) -> &'static str {
    if value < 0.0 { "loss" } else { "gain" }
}
