//! Lists all selected twins, again and again.
//!
//! That fills a new database and repairs a gap. It also finds what the feed does not show: a device that has left the
//! selection or has been declared personal, and a label of a retired device that has been erased.

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_api::Client;
use tokio::time::Instant;

use super::catalog::StoredCatalog;
use super::devices::DeviceWriter;
use super::rows::DeviceKey;
use crate::selection::DeviceSelection;
use crate::twins::SelectedTwins;

/// The pause after a census is at least this long, and at least so many times as long as its work took.
const PAUSE_MIN: Duration = Duration::from_mins(1);
const PAUSE_FACTOR: u32 = 20;

pub(super) struct Census {
    twins: SelectedTwins,
    listed: BTreeSet<DeviceKey>,
    /// Whether the database may lack devices or current values until this census has ended.
    pub(super) is_needed: bool,
    pub(super) due: Instant,
    work_time: Duration,
}

impl Census {
    /// A census that is needed now.
    pub(super) fn new(selection: &DeviceSelection, catalog: &StoredCatalog) -> Self {
        let twins = SelectedTwins::new(selection, &catalog.kinds).with_retired();
        Self { twins, listed: BTreeSet::new(), is_needed: true, due: Instant::now(), work_time: Duration::ZERO }
    }

    /// Stores further twins until `deadline`. Returns whether the census has ended. The next one is then due later.
    pub(super) async fn advance(
        &mut self,
        client: &Client,
        writer: DeviceWriter<'_>,
        deadline: Instant,
    ) -> anyhow::Result<bool> {
        let began = Instant::now();
        while let Some(page) = self.twins.next(client).await? {
            self.listed.extend(writer.store(&page, self.is_needed).await?);
            if Instant::now() >= deadline {
                self.work_time += began.elapsed();
                return Ok(false);
            }
        }
        let stored = writer.transaction.query("SELECT key FROM device WHERE leave_time IS NULL", &[]).await?;
        let unlisted = Vec::from_iter(stored.iter().map(|row| row.get("key")).filter(|key| !self.listed.contains(key)));
        // A list misses the devices that are registered or moved meanwhile.
        writer.leave(&writer.renew(client, &unlisted).await?).await?;
        let pause = PAUSE_MIN.max((self.work_time + began.elapsed()) * PAUSE_FACTOR);
        *self = Self { is_needed: false, due: Instant::now() + pause, ..Self::new(writer.selection, writer.catalog) };
        Ok(true)
    }
}
