//! Reads the twins and the retired devices that a formula needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use kvarter_actors::formula::{Formula, InputSource};
use kvarter_actors::message::{self, DeviceLife, RetiredLives};
use kvarter_actors::{Catalog, NamedDevice};
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceId, NOT_PERSONAL_LABEL};
use kvarter_formulas::Directory;
use tonic::Status;

use super::FormulaSource;
use crate::api::call_context::own_context;
use crate::api::twins::batch::NAMES_MAX;
use crate::api::{ask, route, status};

/// The devices whose results are wanted.
pub(crate) enum Subjects {
    All,
    WithIds(BTreeSet<u64>),
}

impl FormulaSource {
    pub(crate) async fn load(
        &self,
        formula: Arc<Formula>,
        catalog: Arc<Catalog>,
        subjects: Subjects,
    ) -> Result<Directory, Status> {
        let document = formula.document.clone();
        let has_sources = formula.program.has(|term| term.input().is_some_and(|it| it.source != InputSource::Own));
        let mut directory = Directory::new(formula, catalog);
        let mut source_kinds = directory.source_kinds();
        let mut kinds = source_kinds.clone();
        let mut ids = directory.named_ids().clone();
        match subjects {
            // A device that an edit has deselected still has its last result.
            Subjects::All => kinds.extend([document.kind.clone()]),
            Subjects::WithIds(wanted) => ids.extend(wanted),
        }
        for shard in route::shards(&self.city) {
            for kind in &kinds {
                self.list(shard, kind, |twin| _ = directory.add_twin(shard.0, twin)).await?;
            }
        }
        ids.retain(|id| directory.with_id(*id).is_none());
        let ids = ids.into_iter().filter_map(DeviceId::from_message).collect();
        let lives = self.city.lives(ids, None, own_context()).await.map_err(|failure| status::of_failure(&failure))?;
        let mut lives: Vec<DeviceLife> = lives.into_values().collect();
        let registered = lives.iter().filter(|life| !life.is_retired).map(|life| life.last_name().to_owned());
        for (shard, names) in self.city.names_by_shard(registered.collect::<BTreeSet<_>>()) {
            self.read(shard, &names).await?.into_iter().for_each(|twin| _ = directory.add_twin(shard.0, twin));
        }
        if has_sources || !source_kinds.is_empty() {
            // A retired device keeps its members if another one gets its name, and its past follows their changes.
            source_kinds.insert(document.kind);
            lives.extend(self.retired(&source_kinds).await?);
        }
        for mut life in lives {
            self.history.complete_life(&self.city, &mut life).await?;
            directory.add_life(life);
        }
        Ok(directory)
    }

    /// Passes each twin of `kind` to `take`, without having all in memory.
    pub(super) async fn list(
        &self,
        shard: ShardId,
        kind: &str,
        mut take: impl FnMut(message::Twin),
    ) -> Result<(), Status> {
        let mut next = Some(0);
        while let Some(from_device) = next {
            let page = message::ListTwins {
                kind: kind.to_owned(),
                from_device,
                limit: u32::MAX,
                with_past: true,
                ..Default::default()
            };
            let listed = ask::ask(&self.city, shard, page, own_context()).await?;
            listed.twins.into_iter().for_each(&mut take);
            next = listed.next_device;
        }
        Ok(())
    }

    pub(crate) async fn read(&self, shard: ShardId, names: &[String]) -> Result<Vec<message::Twin>, Status> {
        let mut twins = Vec::new();
        for names in names.chunks(NAMES_MAX) {
            let read = message::ReadTwins { names: names.to_vec(), consistency: None, with_past: true };
            twins.extend(ask::ask(&self.city, shard, read, own_context()).await?.twins);
        }
        Ok(twins)
    }

    pub(super) async fn retired(&self, kinds: &BTreeSet<String>) -> Result<Vec<DeviceLife>, Status> {
        let mut retired = Vec::new();
        for shard in route::shards(&self.city) {
            let mut next = Some(RetiredLives { since_us: i64::MIN, after_id: 0 });
            while let Some(page) = next {
                let found = self.city.retired_lives(shard, page, None, own_context()).await;
                let (lives, following) = found.map_err(|failure| status::of_failure(&failure))?;
                retired.extend(lives.into_iter().filter(|life| kinds.contains(&life.kind)));
                next = following;
            }
        }
        Ok(retired)
    }
}

/// The device as the document of a formula names it.
pub(crate) fn named_device(life: &DeviceLife) -> NamedDevice {
    let declaration = life.labels.get(NOT_PERSONAL_LABEL).cloned().unwrap_or_default();
    NamedDevice { id: life.id, name: life.last_name().to_owned(), kind: life.kind.clone(), declaration }
}
