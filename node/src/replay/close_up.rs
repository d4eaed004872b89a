//! Plots a device's readings in the days around the beginning and the end of its work order. Pure.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use kvarter_actors::replay::Episode;
use kvarter_control::kinds::{Solar, solar, water_gauge};
use kvarter_control::{Kind as _, Time, median};
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_conventions::unit_symbol;
use kvarter_import::readings::Series;
use kvarter_languages::text;
use kvarter_plots::{Axis, picture};
use maud::{Html, html};

use super::outcome::Outcome;
use super::plot::{points, trace};

/// The days in one window.
const WINDOW_DAYS: f64 = 12.0;
/// A service may need six days to order work, and the plot must also show the sound days before those.
const DAYS_BEFORE_BEGIN: f64 = 9.0;
/// The repair is some days before the end of an order.
const DAYS_BEFORE_END: f64 = 8.0;

/// These are in the units of the picture. The windows of an order share its width.
const PICTURE_WIDTH: f64 = 720.0;
const PICTURE_HEIGHT: f64 = 156.0;
const LEFT: f64 = 46.0;
const RIGHT: f64 = 8.0;
const TOP: f64 = 20.0;
const HEIGHT: f64 = 112.0;
const MARK_LABELS_Y: f64 = 13.0;
const DATES_Y: f64 = 150.0;

/// One attribute of the device of a work order.
struct CloseUp<'a> {
    outcome: &'a Outcome,
    order: &'a Episode,
    /// The usual time between two readings.
    interval: Duration,
    windows: Vec<Window>,
}

struct Window {
    times: Range<Time>,
    own: Vec<(Time, f64)>,
    /// The median of the peers.
    peers: Vec<(Time, f64)>,
}

pub(super) fn all(outcome: &Outcome, order: &Episode) -> Html {
    let relevant = relevant_series(outcome, order);
    html! {
        @if relevant.is_empty() { p.method { (text!(outcome.language, "replay-no-close-up")) } }
        @for series in relevant { (figure(outcome, order, series)) }
    }
}

/// The attribute that shows the order's loss; otherwise those that its service reads; otherwise all with numbers.
fn relevant_series<'a>(outcome: &'a Outcome, order: &Episode) -> Vec<&'a Series> {
    let is_own =
        |series: &&Series| series.device.short() == order.device && series.readings[0].value.number().is_some();
    let own: Vec<&Series> = outcome.recording.series.iter().filter(is_own).collect();
    let water = order.water_lost_m3.map(|_| water_gauge::INFLOW.key.name);
    let power = order.energy_lost_kwh.map(|_| solar::ACTIVE_POWER.key.name);
    let of_loss: Vec<&str> = water.into_iter().chain(power).collect();
    let inputs = outcome.kinds.named(&order.cause).into_iter().flat_map(|service| &service.inputs);
    let of_service: Vec<&str> = inputs.map(|input| input.attribute.as_str()).collect();
    for attributes in [of_loss, of_service] {
        let chosen: Vec<&Series> =
            own.iter().copied().filter(|series| attributes.contains(&series.attribute.as_str())).collect();
        if !chosen.is_empty() {
            return chosen;
        }
    }
    own
}

fn figure(outcome: &Outcome, order: &Episode, series: &Series) -> Html {
    let language = outcome.language;
    let interval = series.median_interval().unwrap_or_default();
    let peers = peers(outcome, series);
    let window = |times: Range<Time>| Window {
        own: points_within(series, &times),
        peers: medians(&peers, &times, interval),
        times,
    };
    let windows = window_times(order, outcome.end()).into_iter().map(window).collect();
    let close_up = CloseUp { outcome, order, interval, windows };

    let attribute =
        outcome.kind_of(&order.device).and_then(|kind| outcome.kinds.attribute(&kind.name, &series.attribute));
    let unit = attribute.map_or("", |attribute| unit_symbol(&attribute.unit));
    let title = outcome.attribute_title(&order.device, &series.attribute);
    html! {
        figure {
            figcaption {
                span { (title) " " small { (unit) } }
                small {
                    span.legend { span.key.own {} (text!(language, "replay-this-device")) }
                    @if !peers.is_empty() {
                        " " span.legend { span.key.peers {} (text!(language, "replay-peers", count = peers.len())) }
                    }
                    " " span.legend { span.key.open {} (text!(language, "replay-order-open")) }
                }
            }
            div.windows { @for window in &close_up.windows { (close_up.picture(window, title)) } }
        }
    }
}

/// One window for the beginning and one for the end, or one for both if they would overlap.
fn window_times(order: &Episode, recording_end: Time) -> Vec<Range<Time>> {
    let around = |time: Time, days_before: f64| {
        time.plus_seconds(-days_before * DAY_S)..time.plus_seconds((WINDOW_DAYS - days_before) * DAY_S)
    };
    let first = around(order.begin, DAYS_BEFORE_BEGIN);
    let last = order.end.map_or_else(|| around(recording_end, WINDOW_DAYS), |end| around(end, DAYS_BEFORE_END));
    if last.start > first.end {
        return vec![first, last];
    }
    let both = first.start..first.end.max(last.end);
    vec![both]
}

/// The same attribute of the other inverters in the district. Other kinds of devices have no peers.
fn peers<'a>(outcome: &'a Outcome, own: &Series) -> Vec<&'a Series> {
    let is_inverter =
        |series: &Series| outcome.kind_of(&series.device.short()).is_some_and(|it| it.name == Solar::NAME);
    if !is_inverter(own) {
        return Vec::new();
    }
    let others = outcome.recording.series.iter().filter(|it| it.attribute == own.attribute && it.device != own.device);
    others.filter(|it| it.device.district() == own.device.district() && is_inverter(it)).collect()
}

fn points_within(series: &Series, times: &Range<Time>) -> Vec<(Time, f64)> {
    let index = |time: Time| series.readings.partition_point(|reading| reading.time_us < time.0);
    points(&series.readings[index(times.start)..index(times.end)])
}

/// The median of all readings in each `interval`, at the time of the first of them.
fn medians(peers: &[&Series], times: &Range<Time>, interval: Duration) -> Vec<(Time, f64)> {
    let mut by_interval: BTreeMap<Time, Vec<(Time, f64)>> = BTreeMap::new();
    for (time, value) in peers.iter().flat_map(|series| points_within(series, times)) {
        by_interval.entry(time.floor(interval)).or_default().push((time, value));
    }
    let of_interval = |readings: Vec<(Time, f64)>| {
        let first = readings.iter().map(|(time, _)| *time).min()?;
        Some((first, median(readings.iter().map(|(_, value)| *value))?))
    };
    by_interval.into_values().filter_map(of_interval).collect()
}

impl CloseUp<'_> {
    /// All windows have the same scale, so that they can be compared.
    fn picture(&self, window: &Window, attribute: &str) -> Html {
        let Self { outcome, order, interval, .. } = *self;
        let language = outcome.language;
        let all = self.windows.iter().flat_map(|window| window.own.iter().chain(&window.peers));
        let y = Axis::linear(all.map(|(_, value)| *value)).over(TOP + HEIGHT, TOP);

        let width = PICTURE_WIDTH / self.windows.len() as f64;
        let right = width - RIGHT;
        let times = Axis::between(window.times.start.seconds(), window.times.end.seconds()).over(LEFT, right);
        let column_x = |seconds: f64| times.at(seconds).round();
        let x = |time: Time| column_x(time.seconds());
        let open_width = x(order.end.unwrap_or_else(|| outcome.end())) - x(order.begin);
        // The labels point away from each other, so that they do not overlap when the order is short.
        let marks = [(Some(order.begin), "replay-ordered", "last"), (order.end, "replay-ended", "first")];

        let [first, last] =
            [window.times.start, window.times.end].map(|time| language.date(outcome.local(time).date()));
        let device = outcome.title(&order.device);
        let label =
            text!(language, "replay-close-up", attribute = attribute, device = device, first = &first, last = &last);
        let shapes = html! {
            rect.open x=(x(order.begin)) y=(TOP) width=(open_width) height=(HEIGHT) {}
            (y.rows(LEFT, right, |tick, decimals| language.number(tick, decimals)))
            @if !window.peers.is_empty() { path.peers d=(trace(&window.peers, column_x, y, interval)) {} }
            @if !window.own.is_empty() { path.own d=(trace(&window.own, column_x, y, interval)) {} }
            @for (time, id, anchor) in marks {
                @if let Some(time) = time.filter(|time| window.times.contains(time)) {
                    line.mark x1=(x(time)) x2=(x(time)) y1=(TOP - 4.0) y2=(TOP + HEIGHT) {}
                    text.(anchor) x=(x(time)) y=(MARK_LABELS_Y) { (text!(language, id)) }
                }
            }
            text.first x=(LEFT) y=(DATES_Y) { (first) }
            text.last x=(right) y=(DATES_Y) { (last) }
        };
        picture(width, PICTURE_HEIGHT, &label, &shapes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn days(begin: f64, end: Option<f64>) -> Vec<[f64; 2]> {
        let day = |count: f64| Time::from_seconds(count * DAY_S);
        let order = Episode { begin: day(begin), end: end.map(day), ..Episode::default() };
        let windows = window_times(&order, day(100.0));
        windows.iter().map(|times| [times.start, times.end].map(|time| (time.seconds() / DAY_S).round())).collect()
    }

    #[test]
    fn a_long_order_has_two_windows_and_a_short_one_has_one() {
        assert_eq!(days(20.0, Some(60.0)), [[11.0, 23.0], [52.0, 64.0]]);
        assert_eq!(days(20.0, None), [[11.0, 23.0], [88.0, 100.0]]);
        assert_eq!(days(20.0, Some(21.0)), [[11.0, 25.0]]);
    }
}
