//! Plots a sensor's readings, with its work orders, alarms and doubts in lanes below them. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_actors::replay::Episode;
use kvarter_control::Time;
use kvarter_conventions::unit_symbol;
use kvarter_import::readings::{Reading, Series};
use kvarter_languages::text;
use kvarter_plots::{Axis, picture, tenths};
use maud::{Html, html};

use super::outcome::Outcome;

/// Each takes about 8 kB.
const PLOTS_MAX: usize = 100;
/// Further plots are folded, so that the page stays short.
const UNFOLDED_PLOTS_MAX: usize = 6;

/// These say where a vehicle is or goes. Their range over time shows no fault.
const NOT_PLOTTED: [&str; 2] = ["heading", "currentStopSequence"];

/// These are in the units of the picture, which is 720 wide and 150 high.
const LEFT: f64 = 50.0;
const WIDTH: f64 = 668.0;
const TOP: f64 = 8.0;
const HEIGHT: f64 = 96.0;
const LANE: f64 = 8.0;
const LABELS_Y: f64 = 146.0;
const MARK_WIDTH_MIN: f64 = 1.5;

/// A column shows the range of its readings. With a year, that is about a day.
const COLUMNS: f64 = 334.0;

/// The line is interrupted where a sensor pauses for so many of its median intervals.
const GAP_INTERVALS: u32 = 4;

/// The class and the label of each of [`Outcome::lists`].
const LANES: [(&str, &str); 3] = [("order", "replay-orders"), ("alarm", "replay-alarms"), ("doubt", "replay-doubts")];

/// The episodes of one device, for each lane.
type Marks<'a> = [Vec<&'a Episode>; 3];

/// Sensors with the most work orders are first, and then those with the most alarms.
pub(super) fn all(outcome: &Outcome) -> Html {
    let mut by_device: BTreeMap<&str, Marks<'_>> = BTreeMap::new();
    for (lane, episodes) in outcome.lists().into_iter().enumerate() {
        episodes.iter().for_each(|episode| by_device.entry(&episode.device).or_default()[lane].push(episode));
    }
    let none = Marks::default();
    let numeric = outcome.recording.series.iter().filter(|series| series.readings[0].value.number().is_some());
    let plotted = numeric.filter(|series| !NOT_PLOTTED.contains(&series.attribute.as_str()));
    let mut plots: Vec<_> =
        plotted.map(|it| (it, by_device.get(it.device.short().as_str()).unwrap_or(&none))).collect();
    plots.sort_by_key(|(_, marks)| Reverse(marks.each_ref().map(Vec::len)));
    let shown = &plots[..plots.len().min(PLOTS_MAX)];
    let (first, folded) = shown.split_at(shown.len().min(UNFOLDED_PLOTS_MAX));
    html! {
        p.lead {
            (text!(outcome.language, "replay-plots-lead"))
            @for (class, label) in LANES { " " span.legend { span.key.(class) {} (text!(outcome.language, label)) } }
        }
        @for (series, marks) in first { (plot(outcome, series, marks)) }
        @if !folded.is_empty() {
            details {
                summary { (text!(outcome.language, "replay-show-plots", count = folded.len())) }
                @for (series, marks) in folded { (plot(outcome, series, marks)) }
            }
        }
        @if plots.len() > PLOTS_MAX {
            p.caution { (text!(outcome.language, "replay-more-plots", count = plots.len() - PLOTS_MAX)) }
        }
    }
}

fn plot(outcome: &Outcome, series: &Series, marks: &Marks<'_>) -> Html {
    let language = outcome.language;
    let device = series.device.short();
    let end = outcome.end();
    let (first, length) = (outcome.begin().seconds(), end.seconds() + 1.0 - outcome.begin().seconds());
    let times = Axis::between(first, first + length).over(LEFT, LEFT + WIDTH);
    let x = |time: Time| times.at(time.seconds());

    let attribute = outcome.kind_of(&device).and_then(|kind| outcome.kinds.attribute(&kind.name, &series.attribute));
    let unit = attribute.map_or("", |attribute| unit_symbol(&attribute.unit));
    let y = Axis::linear(without_outliers(series)).over(TOP + HEIGHT, TOP);
    let column_x = |seconds: f64| LEFT + 1.0 + (COLUMNS * (seconds - first) / length).floor() * WIDTH / COLUMNS;
    let ranges = trace(&points(&series.readings), column_x, y, series.median_interval().unwrap_or_default());

    let places = [(0.0, "first"), (0.25, ""), (0.5, ""), (0.75, ""), (1.0, "last")];
    let mut dates = places.map(|(share, class)| (Time::from_seconds(first + share * length), class)).to_vec();
    let has_clock_times = outcome.is_under_a_day();
    let time_label = |time: Time| {
        let local = outcome.local(time);
        if has_clock_times { language.time(local.time()) } else { language.date(local.date()) }
    };
    if dates.windows(2).any(|pair| time_label(pair[0].0) == time_label(pair[1].0)) {
        dates.drain(1..places.len() - 1);
    }

    let title = outcome.title(&device);
    let is_of_series = |episode: &&&Episode| episode.readings == 0 || episode.cause == series.attribute;
    let shapes = html! {
        (y.rows(LEFT, LEFT + WIDTH, |tick, decimals| language.number(tick, decimals)))
        path.readings d=(ranges) {}
        @for (lane, episodes) in marks.iter().enumerate() {
            @for episode in episodes.iter().filter(is_of_series) {
                @let width = tenths(x(episode.end.unwrap_or(end)) - x(episode.begin)).max(MARK_WIDTH_MIN);
                @let top = TOP + HEIGHT + LANE * (lane as f64 + 0.6);
                rect.(LANES[lane].0) x=(x(episode.begin)) y=(top) width=(width) height=(LANE - 1.0) {}
            }
        }
        @for (time, class) in dates { text.(class) x=(x(time)) y=(LABELS_Y) { (time_label(time)) } }
    };
    html! {
        figure {
            figcaption { span { (title) } small { (outcome.attribute_title(&device, &series.attribute)) " " (unit) } }
            (picture(720.0, 150.0, &title, &shapes))
        }
    }
}

/// The times and values of those readings that are numbers.
pub(super) fn points(readings: &[Reading]) -> Vec<(Time, f64)> {
    readings.iter().filter_map(|reading| Some((Time(reading.time_us), reading.value.number()?))).collect()
}

/// An SVG path through `points`, which usually come once in an `interval`. `x` places a time in seconds.
pub(super) fn trace(points: &[(Time, f64)], x: impl Fn(f64) -> f64, y: Axis, interval: Duration) -> String {
    let points: Vec<_> = points.iter().map(|(time, value)| (time.seconds(), *value)).collect();
    kvarter_plots::trace(&points, x, |value| y.at(value), (GAP_INTERVALS * interval).as_secs_f64())
}

/// The lowest and the highest number, without the outermost thousandth. A sensor's error code would flatten the plot.
fn without_outliers(series: &Series) -> [f64; 2] {
    let mut numbers: Vec<f64> = series.readings.iter().filter_map(|reading| reading.value.number()).collect();
    numbers.sort_unstable_by(f64::total_cmp);
    let outliers = numbers.len() / 1_000;
    [numbers[outliers], numbers[numbers.len() - 1 - outliers]]
}
