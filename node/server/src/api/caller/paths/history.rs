//! Finds the devices whose history a caller may read, and reads it. The right to read a device, by its last name, kind
//! and labels, covers its history under all its names.

use std::collections::{BTreeMap, BTreeSet};

use futures::StreamExt as _;
use futures::stream::BoxStream;
use kvarter_access::Permission;
use kvarter_actors::erasures::NamePeriod;
use kvarter_actors::message::{self, DeviceLife};
use kvarter_actors::{Bearers, City, may_read_result};
use kvarter_api::v1::TwinHistory;
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceId, DeviceName, district_of_short};
use tonic::{Code, Status};

use crate::api::call_context::own_context;
use crate::api::caller::Caller;
use crate::api::status;
use crate::history::{HistoryQuery, Past};
use crate::migration::history_rows;

const ANY_AGE: message::Consistency = message::Consistency { staleness_max_ms: u32::MAX };

impl Caller {
    /// Returns the life of the device `id`. A device that the caller may not read is not found.
    pub(crate) async fn life_of(&self, id: DeviceId) -> Result<DeviceLife, Status> {
        let found = self.node.city.lives([id].into(), self.history_consistency(), own_context()).await;
        let lives = found.map_err(|failure| status::of_failure(&failure))?.into_values().collect();
        self.readable(lives).await?.pop().ok_or_else(|| status::not_found(format!("no device has the id `{id}`")))
    }

    /// Returns the devices that have or had the name `device` and that the caller may read, the earliest first. There
    /// are none if the name belongs to a twin without an id.
    pub(crate) async fn readable_bearers(&self, device: &DeviceName) -> Result<Vec<DeviceLife>, Status> {
        let shard = self.shard_of(device.district()).await?;
        let name = device.short();
        let found = self.node.city.bearers([name.clone()].into(), self.history_consistency(), own_context()).await;
        let lives = found.map_err(|failure| status::of_failure(&failure))?[&name].lives().to_vec();
        let have_all_left = lives.last().is_some_and(|last| last.left_name_us(&name).is_some());
        if have_all_left && self.stale_twin(shard, name).await.is_ok_and(|twin| twin.is_some_and(|twin| twin.id == 0)) {
            return Ok(Vec::new());
        }
        self.readable(lives).await
    }

    /// Returns those devices on a `page` of the retired devices of `shard` that the caller may read, and the request for
    /// the next page if there may be one.
    pub(crate) async fn retired_devices(
        &self,
        shard: ShardId,
        page: message::RetiredLives,
    ) -> Result<(Vec<DeviceLife>, Option<message::RetiredLives>), Status> {
        let found = self.node.city.retired_lives(shard, page, self.history_consistency(), own_context()).await;
        let (lives, next) = found.map_err(|failure| status::of_failure(&failure))?;
        let mut lives = self.readable(lives).await?;
        lives.retain(|life| life.retired_us() >= Some(page.since_us));
        Ok((lives, next))
    }

    /// Returns the retired and the moving devices of `shard` that pass `filter`. This checks no rights.
    pub(crate) async fn absent_lives(
        &self,
        shard: ShardId,
        filter: message::AddressFilter,
    ) -> Result<Vec<DeviceLife>, Status> {
        let found = self.node.city.absent_lives(shard, filter, &own_context()).await;
        self.completed(found.map_err(|failure| status::of_failure(&failure))?).await
    }

    /// Returns the bearers of those `names` that a device has left or moved to, for a request that changes history. This
    /// checks no rights.
    pub(crate) async fn bearers_of_changed_names(
        &self,
        names: BTreeSet<String>,
    ) -> Result<BTreeMap<String, Bearers>, Status> {
        let found = self.node.city.bearers_of_changed_names(names, None, own_context()).await;
        let mut all = found.map_err(|failure| status::of_failure(&failure))?;
        for (name, bearers) in &mut all {
            *bearers = Bearers::new(name, &self.completed(bearers.lives().to_vec()).await?);
        }
        Ok(all)
    }

    /// Returns the kinds of the twins without an id that were retired under `name` since `since_us`. Their labels are
    /// unknown, so only a caller that may read the whole city gets any.
    pub(crate) async fn retired_kinds(&self, name: &str, since_us: i64) -> Result<Vec<String>, Status> {
        if !self.reads_whole_city() {
            return Ok(Vec::new());
        }
        let retirements = self.node.history.retirements(&self.node.city, name, since_us).await?;
        Ok(retirements.into_iter().map(|(_, kind)| kind).collect())
    }

    /// Returns where the history of each of `lives` is stored, and nothing of other twins. This checks no rights.
    pub(crate) async fn own_pasts(&self, lives: &[DeviceLife]) -> Result<Vec<Past>, Status> {
        let names = lives.iter().filter(|life| life.id != 0).flat_map(|life| &life.names);
        let names = names.map(|period| period.name.clone()).collect();
        let bearers = self.node.city.bearers_of_changed_names(names, self.history_consistency(), own_context()).await;
        let bearers = bearers.map_err(|failure| status::of_failure(&failure))?;
        Ok(lives.iter().map(|life| Past::of(life, &bearers)).collect())
    }

    /// Like [`Self::own_pasts`], for twins that were found by the name `asked`, or else by their last names. A caller
    /// that may read the whole city also gets the retired twins without an id that had this name or the first one.
    pub(crate) async fn pasts(&self, lives: &[DeviceLife], asked: Option<&str>) -> Result<Vec<Past>, Status> {
        let mut pasts = self.own_pasts(lives).await?;
        if self.reads_whole_city() {
            for (past, life) in pasts.iter_mut().zip(lives) {
                past.add_predecessors(life.names.first().map_or("", |first| &first.name));
                if life.id != 0 {
                    past.add_predecessors(asked.unwrap_or(life.last_name()));
                }
            }
        }
        Ok(pasts)
    }

    /// Reads the history of the devices that have or had the name `device`, as far as the caller may read them. With an
    /// `id`, it reads only that one of them.
    pub(crate) async fn history(
        &self,
        device: &DeviceName,
        id: Option<DeviceId>,
        query: HistoryQuery,
    ) -> Result<TwinHistory, Status> {
        let mut lives = self.readable_bearers(device).await?;
        if let Some(id) = id {
            lives.retain(|life| life.device_id() == Some(id));
            if lives.is_empty() {
                return Err(status::not_found(format!("no device called `{}` has the id `{id}`", device.short())));
            }
        }
        match self.pasts(&lives, Some(&device.short())).await?.into_iter().reduce(Past::followed_by) {
            Some(past) => self.history_of(&past, query).await,
            None => self.twin_history(device, query).await,
        }
    }

    /// Reads the history of the twin that has the name `device` now. A caller with a limited scope must be able to read
    /// that twin. Other callers get whatever is stored under the name if it has no twin.
    pub(crate) async fn twin_history(&self, device: &DeviceName, query: HistoryQuery) -> Result<TwinHistory, Status> {
        let shard = self.shard_of(device.district()).await?;
        let name = device.short();
        // The right to read this district is not enough, because an alarm stored here may be about a device in another
        // district.
        let twin = if self.reads_whole_city() {
            self.twin_if_moved(shard, name.clone()).await?
        } else {
            self.ask(shard, message::ReadTwin { name: name.clone(), consistency: None }).await?.twin
        };
        if let Some(twin) = twin {
            let pasts = self.pasts(&[DeviceLife::of_twin(&twin)], None).await?;
            return self.history_of(&pasts[0], query).await;
        }
        let query = HistoryQuery { device: name, is_only_for_current: !self.reads_whole_city(), ..query };
        let mut history = self.node.history.read_one(&self.node.city, shard, &query).await?;
        history.warnings.extend(other_names_warning(&self.node.city, &query.device));
        Ok(history)
    }

    /// Reads the attribute of `query` from `past`, with events. This checks no rights.
    pub(crate) async fn history_of(&self, past: &Past, query: HistoryQuery) -> Result<TwinHistory, Status> {
        let past = past.of_attribute(&query.attribute);
        let device = past.last().device.clone();
        let shard = self.shard_of(district_of_short(&device)).await?;
        let query = HistoryQuery { device, is_only_for_current: !self.reads_whole_city(), ..query };
        // A twin without an id, such as a service, is read by its name alone.
        if past.last().owner.is_none() && !past.needs_join(&query, &self.catalog()) {
            return self.node.history.read_one(&self.node.city, shard, &query).await;
        }
        self.histories(shard, query, vec![past]).next().await.ok_or_else(|| status::no_replica(shard))?
    }

    /// Reads several `series` of one shard, which are sorted by their last names and attributes. This does not check
    /// rights: they must belong to twins that the caller was just found to be allowed to read.
    pub(crate) fn histories(
        &self,
        shard: ShardId,
        query: HistoryQuery,
        series: Vec<Past>,
    ) -> BoxStream<'static, Result<TwinHistory, Status>> {
        let query = HistoryQuery { is_only_for_current: !self.reads_whole_city(), ..query };
        let may_read = |catalog: &_, attribute: &_, name: &_| may_read_result(self.rights(), catalog, attribute, name);
        self.formula_source().read_many(shard, query, series, may_read)
    }

    /// Returns each name of a device, with the times at which rows without an id belong to it. This checks no rights.
    pub(crate) async fn name_periods(&self, life: &mut DeviceLife) -> Result<Vec<NamePeriod>, Status> {
        let history = &self.node.history;
        history.complete_life(&self.node.city, life).await?;
        let bearers = self.bearers(life.names.iter().map(|period| period.name.clone()).collect()).await?;
        let mut periods = Vec::new();
        for wanted in Past::of(life, &bearers).names {
            periods.push(history.name_period(&self.node.city, wanted).await?);
        }
        Ok(periods)
    }

    /// Returns lives for the devices without an id that were retired under `name`. This checks no rights.
    pub(crate) async fn stand_ins(&self, name: &str, bearers: &Bearers) -> Result<Vec<DeviceLife>, Status> {
        if self.history_days() == 0 || self.node.city.shard_of(district_of_short(name)).is_none() {
            return Ok(Vec::new());
        }
        let retirements = self.node.history.retirements(&self.node.city, name, 0).await?;
        Ok(history_rows::stand_ins(name, retirements, bearers, &self.catalog()))
    }

    async fn readable(&self, lives: Vec<DeviceLife>) -> Result<Vec<DeviceLife>, Status> {
        let mut lives = self.completed(lives).await?;
        lives.retain(|life| life.is_readable_with(self.rights()));
        Ok(lives)
    }

    async fn completed(&self, mut lives: Vec<DeviceLife>) -> Result<Vec<DeviceLife>, Status> {
        for life in &mut lives {
            self.node.history.complete_life(&self.node.city, life).await?;
        }
        Ok(lives)
    }

    fn reads_whole_city(&self) -> bool {
        self.rights().allows_for_all_twins(Permission::Read)
    }

    /// History is readable without a leader, unless the caller's role has a scope.
    fn history_consistency(&self) -> Option<message::Consistency> {
        self.rights().allows_everywhere(Permission::Read).then_some(ANY_AGE)
    }

    /// Reads the twin called `name`, or returns `None` if no twin has moved to this name.
    async fn twin_if_moved(&self, shard: ShardId, name: String) -> Result<Option<message::Twin>, Status> {
        let is_left_behind = self.node.city.cluster().is_left_behind(shard);
        let is_unmoved =
            !is_left_behind && self.node.city.view(shard).is_some_and(|view| view.state.name_record(&name).is_none());
        if is_unmoved {
            return Ok(None);
        }
        self.stale_twin(shard, name).await
    }

    async fn stale_twin(&self, shard: ShardId, name: String) -> Result<Option<message::Twin>, Status> {
        match self.ask(shard, message::ReadTwin { name, consistency: Some(ANY_AGE) }).await {
            Err(status) if status.code() == Code::NotFound => Ok(None),
            read => Ok(read?.twin),
        }
    }
}

/// For a name without a twin, returns a warning that gives the device's other names, as far as this node knows them.
fn other_names_warning(city: &City, name: &str) -> Option<String> {
    let view = city.view(city.shard_of(district_of_short(name))?)?;
    let record = view.state.name_record(name)?;
    if let Some(departure) = &record.departure {
        return Some(format!("values may be missing: {name} has moved to {}", departure.to));
    }
    let names: Vec<_> = record.former_names.iter().map(|former| former.name.as_str()).collect();
    (!names.is_empty())
        .then(|| format!("values may be missing: {name} is retired, and has earlier ones under {}", names.join(", ")))
}
