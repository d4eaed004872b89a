//! Plays a town's vehicles for a service that dispatches them. The town's clock waits while the service plans.
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::{Client, TwinSelection, v1};
use kvarter_simulator::{CityOptions, FleetFigures, PlayOptions, Player, SimulatedKind, Speed, WatchedPart, World};
use tokio::time::Instant;

use super::{CITY, MeritError, NEWS_INTERVAL, PATIENCE, SETTLE_MAX, end, mode, service_of, set};
use crate::compare::Tell;

const PERIOD: Duration = Duration::from_millis(50);
/// The first step that is seen may have begun before the last reading, and so may the second.
const STEPS_SEEN: usize = 3;

/// The devices of these kinds in all districts. Vehicles have no outages, since the usual rules have none either.
pub(super) fn town(mut options: CityOptions, kinds: &'static [SimulatedKind], start: Timestamp) -> World {
    options.dials.outages = 0.0;
    let name = options.preset.to_string();
    World::part(
        &options,
        &WatchedPart { name, kinds, districts: u32::MAX, watched_from: start, watched_to: start },
        start,
    )
}

/// Plays up to each of the `moments` in turn, and returns the figures at each. The first of `services` plans the tours.
pub(super) async fn play(
    client: &Client,
    services: &[&'static str],
    world: World,
    moments: &[Timestamp],
    tell: &mut impl Tell,
) -> Result<Vec<FleetFigures>, MeritError> {
    let vehicles = TwinSelection { kind: Some("fleet_vehicle".to_owned()), ..TwinSelection::default() };
    let mut vehicles = client.twins(vehicles);
    while let Some(twins) = vehicles.next().await? {
        if !twins.is_empty() {
            return Err(MeritError::OtherVehicles);
        }
    }
    // With several gateways, one vehicle is hours ahead of another during a step, which then counts as silent.
    let options = PlayOptions { speed: Speed::Max, gateways: 1, patience: PATIENCE };
    let mut play = Box::pin(Player::prepare(client, world, options)).await?.in_steps();
    let (service, city) = (services[0], [CITY.to_owned()]);
    set(client, service, &city, &[("period", v1::value::Kind::Number(PERIOD.as_secs_f64()))]).await?;
    for service in services {
        set(client, service, &city, &[mode("automatic")]).await?;
    }
    let (mut figures, mut told) = (Vec::new(), Instant::now());
    for &at in moments {
        play.go_on(at).await?;
        let (mut steps, give_up) = (Vec::new(), Instant::now() + SETTLE_MAX);
        loop {
            let twin = service_of(client, CITY, service).await?;
            steps.push(twin.activity.and_then(|activity| activity.step_time));
            steps.dedup();
            let planning =
                twin.reported.into_iter().find(|said| said.attribute == "planning").and_then(|it| it.value?.kind);
            if steps.len() >= STEPS_SEEN && planning == Some(v1::value::Kind::Boolean(false)) {
                break;
            } else if Instant::now() >= give_up {
                return Err(MeritError::Behind { service, at });
            }
            play.quiet(PERIOD / 4).await?;
        }
        play.quiet(PERIOD).await?;
        figures.push(play.world().fleet_figures());
        if told.elapsed() >= NEWS_INTERVAL {
            told = Instant::now();
            tell.tell(&format!("{service} controls, {at}: {:.0} km", play.world().fleet_figures().driven_km));
        }
    }
    end(play).await?;
    Ok(figures)
}
