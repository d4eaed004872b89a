//! Bars as inline SVG: by day or month, and beside a row of a table. `page.css` has their colours. Pure.

use jiff::civil::Date;
use kvarter_plots::{Axis, picture, tenths};
use maud::{Html, html};

use super::words::Words;

/// The size of a plot over time and its margins, in pixels of a page that is as wide as A4.
const WIDTH: f64 = 680.0;
const HEIGHT: f64 = 150.0;
const LEFT: f64 = 58.0;
const TOP: f64 = 8.0;
const BOTTOM: f64 = HEIGHT - 20.0;

/// The share of its column that a bar fills.
const BAR_SHARE: f64 = 0.72;

/// The gain of a day, or in the report of a year that of a month.
pub(super) struct Bar {
    pub(super) first: Date,
    /// `None`: it has no data.
    pub(super) value: Option<f64>,
}

/// `bars` are those that have begun, and `unit` is a code.
pub(super) fn over_time(words: Words<'_>, bars: &[Bar], unit: &str, label: &str) -> Html {
    let Words { report, language } = words;
    let period = &report.period;
    let y = Axis::linear(bars.iter().filter_map(|bar| bar.value)).over(BOTTOM, TOP);
    let count = period.bar_of(period.last);
    let width = (WIDTH - LEFT) / f64::from(count);
    let x = |number: i8, share: f64| tenths(LEFT + (f64::from(number - 1) + share) * width);
    let date = |bar: &Bar| if period.is_year() { language.month(bar.first) } else { language.date(bar.first) };
    let shapes = html! {
        @for bar in bars.iter().filter(|bar| bar.value.is_none()) {
            rect.gap x=(x(period.bar_of(bar.first), 0.0)) y=(TOP) width=(tenths(width)) height=(BOTTOM - TOP) {}
        }
        (y.rows(LEFT, WIDTH, |tick, decimals| language.number(tick, decimals)))
        @for (bar, value) in bars.iter().filter_map(|bar| Some((bar, bar.value?))) {
            @let left = x(period.bar_of(bar.first), (1.0 - BAR_SHARE) / 2.0);
            @let (top, height) = y.bar(value);
            rect.(class(value)) x=(left) y=(top) width=(tenths(width * BAR_SHARE)) height=(height) {
                title { (date(bar)) ": " (words.quantity(Some(value), unit)) }
            }
        }
        @for number in 1..=count { text x=(x(number, 0.5)) y=(HEIGHT - 5.0) { (words.bar_label(number)) } }
        path.zero d={ "M" (LEFT) " " (y.at(0.0)) "H" (WIDTH) } {}
    };
    picture(WIDTH, HEIGHT, label, &shapes)
}

/// A bar that fills a cell at the end of `axis`. Screen readers skip it, since its number is in the same row.
pub(super) fn in_row(value: f64, axis: Axis) -> Html {
    let (left, width) = axis.bar(value);
    html! { svg aria-hidden="true" { rect.(class(value)) x={ (left) "%" } width={ (width) "%" } height="100%" {} } }
}

fn class(value: f64) -> &'static str {
    if value < 0.0 { "loss" } else { "gain" }
}
