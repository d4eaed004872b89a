//! One plot as SVG: lines over a linear or logarithmic axis.

use kvarter_plots::{picture, trace};
use maud::{Html, html};

const WIDTH: f64 = 860.0;
const HEIGHT: f64 = 300.0;
const LEFT: f64 = 70.0;
const RIGHT: f64 = 150.0;
const TOP: f64 = 30.0;
const BOTTOM: f64 = 45.0;
/// Distinguishable for people with red-green colour blindness (Okabe and Ito, "Color Universal Design", 2008).
const COLORS: [&str; 7] = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#888888"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Axis {
    /// From 0, or from the lowest negative value.
    Linear,
    /// Values that are not above 0 are omitted.
    Logarithmic,
}

#[derive(Clone, Debug)]
pub(crate) struct Plot {
    pub(crate) title: String,
    pub(crate) x: (String, Axis),
    pub(crate) y: (String, Axis),
    pub(crate) lines: Vec<Line>,
    /// Events on the horizontal axis.
    pub(crate) marks: Vec<(f64, String)>,
}

#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) name: String,
    /// Sorted by the first coordinate.
    pub(crate) points: Vec<(f64, f64)>,
}

impl Plot {
    /// A plot with linear axes from 0.
    pub(crate) fn over(title: &str, x: &str, y: &str) -> Self {
        Self {
            title: title.to_owned(),
            x: (x.to_owned(), Axis::Linear),
            y: (y.to_owned(), Axis::Linear),
            lines: Vec::new(),
            marks: Vec::new(),
        }
    }

    #[must_use]
    pub(crate) fn line(mut self, name: &str, points: impl IntoIterator<Item = (f64, f64)>) -> Self {
        self.lines.push(Line { name: name.to_owned(), points: points.into_iter().collect() });
        self
    }

    pub(crate) fn svg(&self) -> Html {
        let all = || self.lines.iter().flat_map(|line| &line.points);
        let (right, bottom) = (WIDTH - RIGHT, HEIGHT - BOTTOM);
        let x = self.x.1.of(all().map(|point| point.0)).over(LEFT, right);
        let y = self.y.1.of(all().map(|point| point.1)).over(bottom, TOP);
        let shapes = html! {
            text.title.first x=(LEFT) y="18" { (self.title) }
            (x.columns(TOP, bottom, |tick, _| short(tick)))
            (y.rows(LEFT, right, |tick, _| short(tick)))
            @for (place, name) in self.marks.iter().filter(|(place, _)| x.holds(*place)) {
                path.mark d={ "M" (x.at(*place)) " " (TOP) "V" (bottom) } {}
                text.first x=(x.at(*place) + 3.0) y=(TOP + 10.0) { (name) }
            }
            text x=(f64::midpoint(LEFT, right)) y=(HEIGHT - 8.0) { (self.x.0) }
            text.first x="8" y=(TOP - 10.0) { (self.y.0) }
            @for ((line, color), row) in self.lines.iter().zip(COLORS.iter().cycle()).zip(0..) {
                @let points = Vec::from_iter(line.points.iter().copied().filter(|it| x.holds(it.0) && y.holds(it.1)));
                @let path = trace(&points, |value| x.at(value), |value| y.at(value), f64::INFINITY);
                path.line.dot[points.len() == 1] stroke=(color) d=(path) {}
                @let legend_y = TOP + 8.0 + 16.0 * f64::from(row);
                path stroke=(color) stroke-width="3" d={ "M" (right + 12.0) " " (legend_y) "h16" } {}
                text.first x=(right + 33.0) y=(legend_y + 4.0) { (line.name) }
            }
        };
        picture(WIDTH, HEIGHT, &self.title, &shapes)
    }
}

impl Axis {
    fn of(self, values: impl Iterator<Item = f64>) -> kvarter_plots::Axis {
        match self {
            Self::Linear => kvarter_plots::Axis::linear(values),
            Self::Logarithmic => kvarter_plots::Axis::logarithmic(values),
        }
    }
}

/// A number in few characters: 250k, 1.5M, 0.05.
pub(super) fn short(number: f64) -> String {
    let (scaled, unit) = match number.abs() {
        size if size >= 1e9 => (number / 1e9, "G"),
        size if size >= 1e6 => (number / 1e6, "M"),
        size if size >= 1e4 => (number / 1e3, "k"),
        _ => (number, ""),
    };
    let digits = match scaled.abs() {
        size if !(1e-9..100.0).contains(&size) => 0,
        size if size >= 1.0 => 2,
        _ => 4,
    };
    let text = format!("{scaled:.digits$}");
    let text = if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
    format!("{text}{unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_short() {
        let all = [0.0, 0.05, 1.5, 250.0, 9_999.0, 250_000.0, 1_500_000.0].map(short);
        assert_eq!(all, ["0", "0.05", "1.5", "250", "9999", "250k", "1.5M"]);
    }

    #[test]
    fn points_that_cannot_be_plotted_are_left_out() {
        let mut plot = Plot::over("a & b", "s", "ms").line("p50", [(1.0, f64::NAN), (2.0, 5.0), (3.0, 6.0)]);
        plot.y.1 = Axis::Logarithmic;
        let svg = plot.line("p99", [(1.0, 0.0)]).svg().into_string();
        assert!(svg.contains("a &amp; b") && !svg.contains("NaN") && !svg.contains("inf"), "{svg}");
        assert!(!Plot::over("nothing", "s", "ms").svg().into_string().contains("NaN"));
    }
}
