//! Measures how much all services together slow the town of `kvarter dev` when it runs as fast as it can.
//!
//! They are off and automatic in alternate weeks, so that a machine whose speed drifts affects both alike. A day would
//! pass before some services of the city have run.
use anyhow::bail;
use clap::Args;
use jiff::civil::date;
use kvarter_api::Client;
use kvarter_simulator::{CityOptions, World, limits_of, midnight};
use tokio::time::{Duration, Instant};

use super::{CITY, DAY, LANES, Merit, Metric, end, in_steps, mode, service_of, set_twin};
use crate::page::Plot;

const MODES: [&str; 2] = ["off", "automatic"];

/// What to play: the options of the command line.
#[derive(Clone, Debug, PartialEq, Args)]
pub struct CostPlan {
    /// Seed of the town: the same seed builds the same town
    #[arg(long, default_value_t = 7)]
    pub seed: u64,
    /// Weeks for each mode
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(i32).range(1..=20))]
    pub weeks: i32,
}

impl CostPlan {
    /// Plays the weeks into the cluster of `client`, which must be new.
    pub async fn run(&self, client: &Client, log: &mut impl FnMut(&str)) -> anyhow::Result<Merit> {
        let services = async || client.services(None, Duration::ZERO).await;
        // A new cluster may have alarms about its nodes.
        if services().await?.into_iter().filter_map(|twin| twin.device).any(|service| service.kind != "alarms") {
            bail!(
                "the cluster has services already, whose modes this would change: start one with `kvarter dev --idle --clean`"
            );
        }
        let mut at = midnight(date(2025, 3, 3));
        let world = World::city(&CityOptions { seed: self.seed, ..CityOptions::default() }, at - DAY);
        let mut play = in_steps(client, world, LANES).await?;
        play.go_on(at).await?;
        service_of(client, CITY, "city_figures").await?;
        for service in services().await? {
            let limits = limits_of(service.device.as_ref().map_or("", |device| &device.kind));
            if !limits.is_empty() {
                set_twin(client, service, &limits).await?;
            }
        }
        let mut rates = MODES.map(|_| Vec::new());
        for week in 1..=self.weeks {
            for (name, rates) in MODES.into_iter().zip(&mut rates) {
                log(&format!("week {week} of {} with all services {name}", self.weeks));
                for service in services().await? {
                    set_twin(client, service, &[mode(name)]).await?;
                }
                let (began, before) = (Instant::now(), play.readings_stored());
                at += DAY * 7;
                play.go_on(at).await?;
                rates.push((f64::from(week), (play.readings_stored() - before) as f64 / began.elapsed().as_secs_f64()));
            }
        }
        let (devices, instances) = (play.world().device_count(), services().await?.len());
        end(play).await?;
        let means =
            rates.each_ref().map(|rates| rates.iter().map(|(_, rate)| rate).sum::<f64>() / f64::from(self.weeks));
        let plot = Plot::over("Stored readings", "week", "readings a second");
        Ok(Merit {
            service: "all services",
            played: format!("Seed {}: {devices} devices, {instances} instances of services.", self.seed),
            ways: MODES.into(),
            metrics: vec![
                Metric::of("stored readings", "1/s", &means, f64::round),
                Metric::of("compared with off", "%", &means, |rate| 100.0 * rate / means[0]),
            ],
            plots: vec![MODES.into_iter().zip(rates).fold(plot, |plot, (name, rates)| plot.line(name, rates))],
        })
    }
}
