//! A real PostgreSQL database as a reader of a simulated town. The gate sets `KVARTER_POSTGRES` to include it.

use std::time::{Duration, Instant as RealInstant};

use anyhow::{anyhow, ensure};
use jiff::Timestamp;
use kvarter_testing::{Postgres, WAIT_MAX};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, advance};

use crate::town::Town;

/// Simulated time would race ahead while the publisher waits for the database. So it moves by this step in each millisecond.
const STEP: Duration = Duration::from_millis(20);
const STEPS_PER_LOOK: usize = 100;

pub(crate) struct Database(Postgres);

impl Database {
    pub(crate) fn start_if_wanted() -> Option<Self> {
        kvarter_testing::use_ring();
        std::env::var_os("KVARTER_POSTGRES").map(|_| Self(Postgres::start()))
    }

    /// Starts the publisher, and kills it when the database is complete up to now.
    pub(crate) async fn catch_up(&self, town: &Town) -> anyhow::Result<()> {
        let (client, address) = (town.client(), self.0.socket_address());
        let (began, began_at) = (town.now(), Instant::now());
        let now = || began + began_at.elapsed();
        let pacing = async {
            let give_up = RealInstant::now() + WAIT_MAX;
            let query = format!("SELECT complete_until > '{began}' FROM kvarter.status");
            while self.0.query("kvarter", &query).as_deref() != Ok("t") {
                ensure!(
                    RealInstant::now() < give_up,
                    "it stays behind: {:?}",
                    self.0.query("kvarter", "TABLE kvarter.status")
                );
                for _ in 0..STEPS_PER_LOOK {
                    spawn_blocking(|| std::thread::park_timeout(Duration::from_millis(1))).await?;
                    advance(STEP).await;
                }
            }
            Ok(())
        };
        tokio::select! {
            Err(error) = Box::pin(kvarter_publish::mirror_within(&client, &address, &now)) => Err(error),
            ended = pacing => ended,
        }
    }

    /// The use of the device `id` in each of `count` hours from `begin`.
    pub(crate) fn hours(&self, id: &str, begin: Timestamp, count: i32) -> anyhow::Result<Vec<f64>> {
        self.numbers(&format!(
            "SELECT coalesce(sum(amount), 0) FROM generate_series(0, {count} - 1) AS hour
            LEFT JOIN kvarter.use ON device_id = '{id}' AND begin_time = timestamptz '{begin}' + hour * interval '1 hour'
            GROUP BY hour ORDER BY hour"
        ))
    }

    pub(crate) fn values(&self, id: &str) -> anyhow::Result<Vec<f64>> {
        self.numbers(&format!("SELECT value FROM kvarter.readings WHERE device_id = '{id}' ORDER BY time"))
    }

    fn numbers(&self, query: &str) -> anyhow::Result<Vec<f64>> {
        self.0.query("kvarter", query).map_err(|error| anyhow!(error))?.lines().map(|line| Ok(line.parse()?)).collect()
    }
}
