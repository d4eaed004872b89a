//! `/gtfs-realtime`: trip updates, vehicle positions and alerts for journey planners, from the copies that the boards use.
//!
//! Each district has its own feeds, since ids are unique only within an operator's GTFS feed. `entities` writes them.

use std::collections::BTreeMap;

use axum::extract::Path;
use axum::response::IntoResponse as _;
use bytes::Bytes;
use http::header::ACCESS_CONTROL_ALLOW_ORIGIN;
use kvarter_api::Warning;
use kvarter_kit::gtfs_realtime::{FULL_DATASET, FeedEntity, FeedHeader, FeedMessage};
use parking_lot::Mutex;
use prost::Message as _;

use super::board::{self, Bus, Line, Timetable};
use super::entities::Network;
use super::{Predicted, Stop};
use crate::warnings::FEED_AGE_MAX_S;
use crate::{Answer, Problem, Visit, download};

const FILES: [&str; 3] = ["trip-updates.pb", "vehicle-positions.pb", "alerts.pb"];
/// All readers within this time get the same bytes.
const EDITION_S: i64 = 2;

/// The latest feeds of each district.
#[derive(Default)]
pub(crate) struct Editions(Mutex<BTreeMap<String, Edition>>);

#[derive(Default)]
struct Edition {
    made_s: i64,
    /// In the order of [`FILES`].
    feeds: [Bytes; 3],
}

pub(super) async fn feed(visit: Visit, Path((district, file)): Path<(String, String)>) -> Answer {
    let index = FILES.iter().position(|known| *known == file).ok_or(Problem::NotFound)?;
    let city = visit.city();
    let (stops, timetables, lines, buses, service, warnings) = futures::try_join!(
        city.all::<Stop>(),
        city.all::<Timetable>(),
        Box::pin(city.all::<Line>()),
        city.all::<Bus>(),
        city.all::<Predicted>(),
        city.all::<Warning>()
    )?;
    if !timetables.iter().any(|it| it.pattern.district == district) {
        return Err(Problem::NotFound);
    }
    let mut editions = visit.portal.editions.0.lock();
    let now_s = city.now().as_second();
    if now_s - stops.read_at.min(buses.read_at).min(warnings.read_at).as_second() > FEED_AGE_MAX_S {
        return Err(Problem::Unavailable);
    }
    let edition = editions.entry(district.clone()).or_default();
    if (now_s - edition.made_s).abs() >= EDITION_S {
        let cancellations = board::cancellations(&lines);
        let network = Network::new(&district, &timetables, &cancellations, &stops, now_s);
        let (updates, positions) = network.buses(&buses, service.iter().any(|it| it.is_current(now_s)));
        let alerts = network.alerts(&warnings, &visit.portal.url("/warnings"), visit.portal.languages.local_tag());
        *edition = Edition { made_s: now_s, feeds: [updates, positions, alerts].map(|it| encode(it, now_s)) };
    }
    let body = download("application/x-protobuf", edition.feeds[index].clone());
    Ok(([(ACCESS_CONTROL_ALLOW_ORIGIN, "*")], body).into_response())
}

fn encode(entity: Vec<FeedEntity>, now_s: i64) -> Bytes {
    let header = FeedHeader {
        gtfs_realtime_version: "2.0".to_owned(),
        incrementality: Some(FULL_DATASET),
        timestamp: Some(now_s),
    };
    FeedMessage { header: Some(header), entity }.encode_to_vec().into()
}
