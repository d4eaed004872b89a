//! Stores the hourly summaries of a released total in history.

use std::collections::BTreeMap;

use kvarter_actors::{ValueRef, message};
use kvarter_conventions::district_of_short;
use kvarter_conventions::time::DAY_US;
use kvarter_formulas::{DeviceIndex, Job, KeptHours};
use tonic::Status;

use super::{BATCH_JOBS, Runner};
use crate::api::call_context::own_context;
use crate::api::{ask, route};

/// A row of summaries has up to 4 kB.
const ROWS_PER_REQUEST: usize = 200;

impl Runner<'_> {
    /// Stores the summaries of a released total that `jobs` have changed. They must be in history before the change is announced.
    pub(super) async fn keep_summaries(&self, jobs: &[Job], now_us: i64) -> Result<(), Status> {
        let evaluation = self.follower.evaluation();
        let mut starts: Vec<_> = jobs.iter().filter_map(|job| Some((job.keeps_from_us?, job))).collect();
        starts.sort_unstable_by_key(|(from_us, job)| (*from_us, job.subject));
        for batch in starts.chunk_by(|one, next| one.0 / DAY_US == next.0 / DAY_US).flat_map(|it| it.chunks(BATCH_JOBS))
        {
            let subjects: Vec<_> = batch.iter().map(|(_, job)| job.subject).collect();
            let corrected: Vec<_> = batch.iter().map(|(_, job)| (job.subject, job.corrected())).collect();
            let mut slices =
                self.source.slices(evaluation, &subjects, self.source.hour_begin_us(batch[0].0)..now_us + 1, true);
            while let Some((_, inputs)) = slices.next_inputs().await? {
                self.store_rows(evaluation.rows_to_keep(&corrected, inputs)).await?;
            }
        }
        Ok(())
    }

    async fn store_rows(&self, rows: Vec<(DeviceIndex, i64, String)>) -> Result<(), Status> {
        let directory = self.follower.evaluation().directory();
        let mut by_shard = BTreeMap::<_, Vec<_>>::new();
        for (subject, observed_us, text) in rows {
            let device = directory.device(subject);
            let shard = route::shard_of(&self.source.city, district_of_short(device.name())).await?;
            by_shard.entry(shard).or_default().push(message::EarlierReading {
                name: device.name().to_owned(),
                id: KeptHours::row_id(device.life.id),
                attribute: directory.formula().document.kept_series(),
                observed_us,
                value: Some(ValueRef::Text(&text).to_message()),
                ..Default::default()
            });
        }
        for (shard, rows) in by_shard {
            for kept in rows.chunks(ROWS_PER_REQUEST).map(<[_]>::to_vec) {
                let request =
                    message::StoreResults { kept, documents_version: self.documents_version, ..Default::default() };
                ask::ask(&self.source.city, shard, request, own_context()).await?;
            }
        }
        Ok(())
    }
}
