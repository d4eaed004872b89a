//! Faults, plots, links and leaders on one time axis.
//!
//! Positions are percentages and labels are HTML, so the chart fits any width while its text keeps its size.
use std::collections::BTreeSet;
use std::ops::Range;

use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_kit::counted;
use maud::{Html, html};

use super::plot;
use crate::report::table::{self, Cell};
use crate::report::{FaultResult, Link, Report, clock, span};

/// Up to this many faults get a lane each, with their title. More faults share the lanes, and show their number.
const LANES: usize = 8;
/// The share of the axis that a fault's number needs.
const NUMBER_WIDTH: f64 = 0.04;
const TICKS: u32 = 8;

pub(super) fn timeline(report: &Report) -> Html {
    if report.seconds.is_empty()
        && report.shards.iter().all(|shard| shard.leaders.is_empty() && shard.outages.is_empty())
    {
        return Html::default();
    }
    let axis = TimeAxis::new(report);
    html! {
        div.scroll { figure.crowded[report.faults.len() > LANES] {
            div.bands { @for fault in &report.faults { div style=(axis.place(fault.begin_s, fault.end_s)) {} } }
            @if report.faults.len() > LANES { (numbered_faults(report, axis)) } @else { (titled_faults(report, axis)) }
            @if !report.seconds.is_empty() { (plot::latency(report, axis.end_s)) (plot::readings(report, axis.end_s)) }
            @if !report.links.is_empty() { (links(report, axis)) }
            @if !report.shards.is_empty() { (leaders(report, axis)) }
            div.ticks {
                @for time_s in axis.ticks() { span style={ "left:" (axis.percent(time_s)) } { (clock(time_s)) } }
            }
        } }
    }
}

#[derive(Clone, Copy)]
struct TimeAxis {
    end_s: f64,
}

impl TimeAxis {
    fn new(report: &Report) -> Self {
        let faults = report.faults.iter().map(|fault| fault.end_s);
        let outages = report.shards.iter().flat_map(|shard| &shard.outages).map(|outage| outage.end_s);
        Self {
            end_s: faults.chain(outages).chain([report.duration_s, report.seconds.len() as f64]).fold(1.0, f64::max),
        }
    }

    fn percent(self, time_s: f64) -> String {
        format!("{:.2}%", (100.0 * time_s / self.end_s).clamp(0.0, 100.0))
    }

    fn place(self, begin_s: f64, end_s: f64) -> String {
        format!("left:{};right:{};", self.percent(begin_s), self.percent(self.end_s - end_s))
    }

    fn ticks(self) -> impl Iterator<Item = f64> {
        let least_s = self.end_s / f64::from(TICKS);
        let steps_s = [1.0, 2.0, 5.0, 10.0, 15.0, 30.0, 60.0, 120.0, 300.0, 600.0, 900.0, 1_800.0];
        let whole_hours_s = (least_s / HOUR_S).ceil() * HOUR_S;
        let step_s = steps_s.into_iter().find(|&step_s| step_s >= least_s).unwrap_or(whole_hours_s);
        (0..=TICKS).map(move |tick| f64::from(tick) * step_s).filter(move |&time_s| time_s <= self.end_s)
    }
}

struct FaultBar<'a> {
    fault: &'a FaultResult,
    number: usize,
    /// Whether the table of faults marks one of its values.
    is_bad: bool,
}

impl<'a> FaultBar<'a> {
    fn all(report: &'a Report) -> Vec<Self> {
        let rows = table::faults(report).rows;
        let is_bad = |index: usize| rows[index].cells.iter().any(|cell| matches!(cell, Cell::Bad(_)));
        let faults = report.faults.iter().enumerate();
        faults.map(|(index, fault)| Self { fault, number: index + 1, is_bad: is_bad(index) }).collect()
    }

    /// The time that the bar and its number cover.
    fn extent(&self, axis: TimeAxis) -> Range<f64> {
        self.fault.begin_s..self.fault.end_s.max(self.fault.begin_s + NUMBER_WIDTH * axis.end_s)
    }

    fn overlaps(&self, other: &Self, axis: TimeAxis) -> bool {
        self.extent(axis).contains(&other.fault.begin_s) || other.extent(axis).contains(&self.fault.begin_s)
    }

    fn draw(&self, axis: TimeAxis, label: &str, label_style: &str) -> Html {
        let fault = self.fault;
        html! {
            div.fault.bad[self.is_bad] title={ (clock(fault.begin_s)) " " (fault.title) " (line " (fault.line) ")" } {
                span style=(label_style) { (label) }
                div style=(axis.place(fault.begin_s, fault.end_s)) {}
            }
        }
    }
}

fn titled_faults(report: &Report, axis: TimeAxis) -> Html {
    // A title extends to the side that has more room.
    let style = |fault: &FaultResult| {
        if axis.end_s - fault.begin_s >= fault.end_s {
            axis.place(fault.begin_s, axis.end_s)
        } else {
            axis.place(0.0, fault.end_s) + "text-align:right"
        }
    };
    html! {
        @for bar in FaultBar::all(report) {
            div.lane { (bar.draw(axis, &format!("{}. {}", bar.number, bar.fault.title), &style(bar.fault))) }
        }
    }
}

fn numbered_faults(report: &Report, axis: TimeAxis) -> Html {
    let mut bars = FaultBar::all(report);
    bars.sort_by_key(|bar| !bar.is_bad);
    let mut lanes: [Vec<FaultBar<'_>>; LANES] = Default::default();
    let mut unnumbered = 0;
    for bar in bars {
        match lanes.iter_mut().find(|lane| !lane.iter().any(|other| bar.overlaps(other, axis))) {
            Some(lane) => lane.push(bar),
            None => unnumbered += 1,
        }
    }
    html! {
        div.legend {
            b { "Faults" }
            "numbered as in the table"
            @if unnumbered > 0 { "; no room for " (counted(unnumbered, "number")) }
        }
        @for lane in lanes.iter().filter(|lane| !lane.is_empty()) {
            div.lane {
                @for bar in lane {
                    (bar.draw(axis, &bar.number.to_string(), &format!("left:{}", axis.percent(bar.fault.begin_s))))
                }
            }
        }
    }
}

fn links(report: &Report, axis: TimeAxis) -> Html {
    let pairs: BTreeSet<_> = report.links.iter().flat_map(|period| &period.links).map(Link::ends).collect();
    let states: BTreeSet<_> = report.links.iter().map(|period| period.state).collect();
    // A worse state covers a milder one. What status has named is a thin bar on top of all.
    let mut periods = Vec::from_iter(&report.links);
    periods.sort_by_key(|period| period.state);
    html! {
        div.legend {
            b { "Links" }
            @for state in &states { span { i.swatch data-state=(state.title()) {} (state.title()) } }
        }
        @for (first, second) in pairs {
            div.lane.link {
                @for period in &periods {
                    @for link in period.links.iter().filter(|link| link.ends() == (first, second)) {
                        div data-state=(period.state.title()) style=(axis.place(period.begin_s, period.end_s))
                            title={ (link.to_string()) ": " (period.state.title()) " from " (clock(period.begin_s)) } {
                            @if link.is_one_way { @if link.from == first { "→" } @else { "←" } }
                        }
                    }
                }
                // This label stands above the lane, since two names do not fit into the margin.
                span { (first) " – " (second) }
            }
        }
    }
}

fn leaders(report: &Report, axis: TimeAxis) -> Html {
    let nodes: BTreeSet<_> = report.shards.iter().flat_map(|shard| &shard.leaders).map(|leader| &leader.node).collect();
    // The hues leave out red and orange, which mean outages and faults.
    let colour = |node: &String| {
        let index = nodes.iter().take_while(|&&other| other != node).count();
        let hue = 90 + 200 * index / (nodes.len() - 1).max(1);
        format!("background:hsl({hue} 50% {}%)", [84, 76][index % 2])
    };
    html! {
        div.legend {
            b { "Leaders" }
            @for node in &nodes { span { i.swatch style=(colour(node)) {} (node) } }
            span { i.swatch.outage {} "outage" }
        }
        @for shard in &report.shards {
            div.lane.shard {
                span.label title=(shard.districts.join(", ")) { "shard " (shard.shard) }
                @for (index, leader) in shard.leaders.iter().enumerate() {
                    @let end_s = shard.leaders.get(index + 1).map_or(axis.end_s, |next| next.begin_s);
                    div.leader style={ (axis.place(leader.begin_s, end_s)) (colour(&leader.node)) }
                        title={ (leader.node) " from " (clock(leader.begin_s.max(0.0))) } { span { (leader.node) } }
                }
                @for outage in &shard.outages {
                    div.outage style=(axis.place(outage.begin_s, outage.end_s))
                        title={ "outage of " (span(outage.ms())) " at " (clock(outage.begin_s)) } {}
                }
            }
        }
    }
}
