//! The map of a round: its stops around the next one, and the shortest ways between them.

use std::time::Duration;

use kvarter_conventions::Point;
use kvarter_records::Record;
use kvarter_records::kinds::{self, road_segment};
use kvarter_routing::{Street, Streets, line_from_geojson};
use maud::Html;

use super::round::{Round, State};
use crate::{Listed, Map, Mark, Problem, Tone, Visit, text};

/// More would cover each other on a phone.
const STOPS_DRAWN: usize = 24;
const STOPS_BEHIND: usize = 4;

impl Listed for Street {
    type Kind = kinds::RoadSegment;
    const REFRESH: Duration = Duration::from_secs(300);

    fn read(road: &Record<'_, Self::Kind>) -> Option<Self> {
        Some(Self {
            crossings: [road.get(road_segment::START_CROSSING)?, road.get(road_segment::END_CROSSING)?],
            line: line_from_geojson(road.text(road_segment::LOCATION))?,
            is_one_way: road.is(road_segment::ONE_WAY, true),
        })
    }
}

pub(super) async fn map(visit: &Visit, round: &Round) -> Result<Html, Problem> {
    let next = round.tasks.iter().position(|task| task.state == State::Open).unwrap_or(round.tasks.len());
    let numbered = (round.earlier + 1..).zip(&round.tasks).skip(next.saturating_sub(STOPS_BEHIND)).take(STOPS_DRAWN);
    let stops: Vec<_> = numbered.filter_map(|(number, task)| Some((number, task.place?, task.state))).collect();
    let places: Vec<Point> = stops.iter().map(|(_, place, _)| *place).collect();
    let ways = if round.is_tour { ways(visit, places.clone()).await? } else { Vec::new() };
    let tone = |state| if state == State::Open { Tone::Accent } else { Tone::Quiet };
    let mut map = Map::fitting(&[places, ways.concat(), Vec::from_iter(round.position)].concat());
    for (way, (.., state)) in ways.iter().zip(stops.iter().skip(1)) {
        map = map.route(way, tone(*state));
    }
    for (number, place, state) in stops.into_iter().rev() {
        map = map.mark(place, Mark::Number(number), tone(state));
    }
    if let Some(position) = round.position {
        map = map.mark(position, Mark::Icon("truck"), Tone::Ink);
    }
    Ok(map.render(visit, &text!(visit, "portal-drivers-map")).await)
}

/// From each place to the next; straight where there are no streets.
async fn ways(visit: &Visit, places: Vec<Point>) -> Result<Vec<Vec<Point>>, Problem> {
    // Each search builds the town's graph, so one at a time bounds the memory.
    static SEARCHING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let streets = visit.city().all::<Street>().await?;
    let turn = SEARCHING.lock().await;
    let search = move || {
        let _turn = turn;
        let network = Streets::new(streets.iter().cloned());
        places.windows(2).map(|ends| network.way(ends[0], ends[1])).collect()
    };
    tokio::task::spawn_blocking(search).await.map_err(|_panic| Problem::Unavailable)
}
