//! A small map as inline SVG: the town's own streets, with routes and marks. It needs no script and no tile server.

mod streets;
mod view;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_conventions::Point;
use maud::{Html, html};

pub(crate) use self::streets::Streets;
use self::streets::{Feature, Layer};
pub(crate) use self::view::{Bounds, View};
use self::view::{HEIGHT, WIDTH};
use crate::{Visit, icon, text};

/// A view with more streets and areas draws main roads first, then the longest streets.
const FEATURES_DRAWN: usize = 4_000;
/// A wider view has thin streets without names.
const DETAILED_M: f64 = 1_300.0;
const WIDE_M: f64 = 5_000.0;
/// Clearance around the middle of a street's name, in units of the picture.
const LABEL_CLEARANCE: f64 = 75.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tone {
    Accent,
    Quiet,
    Warning,
    Ink,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Mark {
    Number(usize),
    Icon(&'static str),
}

pub(crate) struct Map {
    /// Without it there is nothing to show.
    view: Option<View>,
    overlays: Vec<Html>,
}

impl Tone {
    fn class(self) -> &'static str {
        match self {
            Self::Accent => "tone-accent",
            Self::Quiet => "tone-quiet",
            Self::Warning => "tone-warning",
            Self::Ink => "tone-ink",
        }
    }
}

impl Map {
    pub(crate) fn around(centre: Point, width_m: f64) -> Self {
        Self { view: Some(View::new(centre, width_m)), overlays: Vec::new() }
    }

    pub(crate) fn fitting(points: &[Point]) -> Self {
        Self { view: Bounds::of(points.iter().copied()).map(View::fitting), overlays: Vec::new() }
    }

    pub(crate) fn route(self, line: &[Point], tone: Tone) -> Self {
        self.overlay(|view| html! { path.route.(tone.class()) d=(path_data(view, line)) {} })
    }

    /// Later marks cover earlier ones.
    pub(crate) fn mark(self, place: Point, mark: Mark, tone: Tone) -> Self {
        self.overlay(|view| {
            let [x, y] = view.project(place);
            html! {
                g.mark.(tone.class()) transform=(format!("translate({x:.0} {y:.0})")) {
                    @match mark {
                        Mark::Number(number) => { circle r="11" {} text { (number) } }
                        Mark::Icon(name) => { circle r="15" {} g transform="scale(.8) translate(-10 -10)" { (icon(name)) } }
                    }
                }
            }
        })
    }

    fn overlay(mut self, draw: impl FnOnce(View) -> Html) -> Self {
        self.overlays.extend(self.view.map(draw));
        self
    }

    /// `label` describes the map to those who cannot see it.
    pub(crate) async fn render(self, visit: &Visit, label: &str) -> Html {
        let Some(view) = self.view else { return html! {} };
        let streets = visit.streets().await;
        let mut features: Vec<_> = streets.within(view.bounds()).collect();
        features.sort_by_cached_key(|feature| Reverse((feature.layer, feature.bounds.diagonal_m().to_bits())));
        features.truncate(FEATURES_DRAWN);
        let credits: BTreeSet<_> = features.iter().map(|feature| &feature.credit).filter(|it| !it.is_empty()).collect();
        let is_detailed = view.width_m <= DETAILED_M;
        let is_wide = view.width_m > WIDE_M;
        let view_box = format!("{} {} {WIDTH} {HEIGHT}", -WIDTH / 2.0, -HEIGHT / 2.0);
        html! {
            figure.map.detailed[is_detailed].wide[is_wide].bare[features.is_empty()] {
                svg viewBox=(view_box) role="img" aria-label=(label) {
                    g.ground { (ground(view, &features)) @if is_detailed { (names(view, &features)) } }
                    @for overlay in &self.overlays { (overlay) }
                }
                figcaption {
                    @if is_wide { (text!(visit, "portal-map-width-km", width = (view.width_m / 1_000.0).round())) }
                    @else { (text!(visit, "portal-map-width-m", width = view.width_m.round())) }
                    @for credit in credits { " · " (credit) }
                }
            }
        }
    }
}

fn ground(view: View, features: &[&Feature]) -> Html {
    let mut layers = BTreeMap::<Layer, String>::new();
    for feature in features {
        layers.entry(feature.layer).or_default().extend(feature.lines.iter().map(|line| path_data(view, line)));
    }
    let class = |layer| match layer {
        Layer::Water => "water",
        Layer::Block => "block",
        Layer::Park => "park",
        Layer::Street => "street",
        Layer::MainRoad => "street main",
    };
    html! { @for (layer, data) in layers { path class=(class(layer)) d=(data) {} } }
}

/// Writes each street's name once along it, where there is room.
fn names(view: View, features: &[&Feature]) -> Html {
    // The centre often has a mark.
    let mut taken = vec![[0.0, 0.0]];
    let mut labels = BTreeMap::new();
    for feature in features.iter().filter(|feature| !feature.name.is_empty()) {
        for ends in feature.lines.iter().flat_map(|line| line.windows(2)) {
            let [start, end] = [ends[0], ends[1]].map(|point| view.project(point));
            let [x, y] = [0, 1].map(|axis| start[axis].midpoint(end[axis]));
            let is_inside = 2.0 * x.abs() < WIDTH - LABEL_CLEARANCE && 2.0 * y.abs() < HEIGHT - LABEL_CLEARANCE;
            let is_clear = is_inside && taken.iter().all(|other| (x - other[0]).hypot(y - other[1]) > LABEL_CLEARANCE);
            let degrees = ((end[1] - start[1]) / (end[0] - start[0])).atan().to_degrees();
            if is_clear && degrees.is_finite() && !labels.contains_key(&feature.name) {
                taken.push([x, y]);
                labels.insert(&feature.name, format!("translate({x:.0} {y:.0}) rotate({degrees:.0})"));
            }
        }
    }
    html! { @for (name, transform) in labels { text transform=(transform) { (name) } } }
}

#[expect(clippy::cast_possible_truncation, reason = "saturates far outside of the picture")]
fn path_data(view: View, line: &[Point]) -> String {
    let mut points: Vec<_> = line.iter().map(|point| view.project(*point).map(|unit| unit.round() as i32)).collect();
    points.dedup();
    points.iter().enumerate().map(|(index, [x, y])| format!("{}{x} {y}", if index == 0 { 'M' } else { ' ' })).collect()
}
