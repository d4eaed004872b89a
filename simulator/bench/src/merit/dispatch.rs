//! Plays a town's vehicles for a service that dispatches them. The town's clock waits while the service plans.
use std::time::Duration;

use anyhow::{bail, ensure};
use jiff::Timestamp;
use kvarter_api::{Client, TwinSelection, v1};
use kvarter_simulator::{CityOptions, FleetMetrics, SimulatedKind, WatchedPart, World};
use tokio::time::Instant;

use super::{CITY, MeritError, PROGRESS_INTERVAL, SETTLE_MAX, end, in_steps, mode, service_of, set};

const PERIOD: Duration = Duration::from_millis(50);
/// The first step that is seen may have begun before the last reading, and so may the second.
const STEPS_SEEN: usize = 3;

/// The devices of these kinds in all districts. Vehicles have no outages, since the usual rules have none either.
pub(super) fn town(mut options: CityOptions, kinds: &'static [SimulatedKind], start: Timestamp) -> World {
    options.fault_profile.outages = 0.0;
    let name = options.preset.to_string();
    let part = WatchedPart { name, kinds, districts: u32::MAX, watched_from: start, watched_to: start };
    World::part(&options, &part, start)
}

/// Plays up to each of the `moments` in turn, and returns the metrics at each. The first of `services` plans the tours.
pub(super) async fn play(
    client: &Client,
    services: &[&'static str],
    world: World,
    moments: &[Timestamp],
    log: &mut impl FnMut(&str),
) -> anyhow::Result<Vec<FleetMetrics>> {
    let vehicles = TwinSelection { kind: Some("fleet_vehicle".to_owned()), ..TwinSelection::default() };
    ensure!(
        client.twins(vehicles).collect().await?.is_empty(),
        "the cluster has vehicles already, for which the service would plan too: start one with `kvarter dev --idle --clean`"
    );
    // With several gateways, one vehicle is hours ahead of another during a step, which then counts as silent.
    let mut play = in_steps(client, world, 1).await?;
    let (service, city) = (services[0], [CITY.to_owned()]);
    set(client, service, &city, &[("period", PERIOD.as_secs_f64().into())]).await?;
    for service in services {
        set(client, service, &city, &[mode("automatic")]).await?;
    }
    let (mut metrics, mut logged_at) = (Vec::new(), Instant::now());
    for &at in moments {
        play.go_on(at).await?;
        let (mut steps, give_up) = (Vec::new(), Instant::now() + SETTLE_MAX);
        loop {
            let twin = service_of(client, CITY, service).await?;
            steps.push(twin.activity.and_then(|activity| activity.step_time));
            steps.dedup();
            if steps.len() >= STEPS_SEEN && twin.value("planning") == Some(&v1::Value::from(false)) {
                break;
            } else if Instant::now() >= give_up {
                bail!(MeritError::Behind { service, at });
            }
            play.quiet(PERIOD / 4).await?;
        }
        play.quiet(PERIOD).await?;
        metrics.push(play.world().fleet_metrics());
        if logged_at.elapsed() >= PROGRESS_INTERVAL {
            logged_at = Instant::now();
            log(&format!("{service} controls, {at}: {:.0} km", play.world().fleet_metrics().driven_km));
        }
    }
    end(play).await?;
    Ok(metrics)
}
