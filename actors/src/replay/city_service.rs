//! Runs a city-wide service in a replay, where all twins are in one shard. Pure.

use std::sync::Arc;
use std::time::Duration;

use kvarter_cluster::{LogIndex, Timestamp};
use kvarter_control::{Context, Definition, Time, UNOBSERVED_MAX};

use super::of_service;
use super::shard::Shard;
use crate::alarms::Alarms;
use crate::alarms::conditions::survey_alone;
use crate::message::{self, Failure, LogPosition, shard_request::Request};
use crate::service::city_memory::CityMemory;
use crate::service::city_router::{CityRouter, Sources};
use crate::service::listed_twins::ListedTwin;
use crate::service::{FIRST_SHARD, ListedTwins, ServiceContext};
use crate::twins::setting;
use crate::{CITY, DeviceNumber};

pub(super) struct CityService {
    definition: Definition,
    memory: CityMemory,
    /// The twins whose readings the service processes. This list stays empty, since a replay's log has the registration
    /// of every twin, so none needs to be listed in advance.
    sources: Arc<Sources>,
    read: LogIndex,
    decided: Time,
}

impl CityService {
    /// Creates the service and registers it with `router`, which must not have read anything yet.
    pub(super) fn new(definition: Definition, router: &mut CityRouter, begin: Time) -> Self {
        let sources = Arc::default();
        let read = router.take(&definition, &sources, LogIndex(0)).position;
        let memory = CityMemory::restore(&definition, &[], Timestamp(begin.0));
        Self { definition, memory, sources, read, decided: Time::default() }
    }

    /// Returns the desired values for devices. They are not stored, since recorded devices cannot follow them.
    pub(super) fn run(
        &mut self,
        shard: &mut Shard,
        router: &mut CityRouter,
    ) -> Result<Vec<message::PatchDesired>, Failure> {
        let batch = router.take(&self.definition, &self.sources, self.read);
        self.read = batch.position;
        self.memory.process(FIRST_SHARD, &batch, shard.catalog.calendar());

        let name = self.definition.twin_name(CITY);
        let (step, elsewhere) = self.decide(&name, shard.context(), shard.now);
        let expected = shard.state.service(&name).map(|record| record.cursor);
        let cursor = Some(LogPosition { index: shard.applied.0, ordinal: 0 });
        let step = message::StepService { expected, cursor, derived: elsewhere.derived, ..step };
        shard.ask(Request::StepService(Box::new(step))).map_err(|failure| of_service(&name, failure))?;
        while self.memory.controller.compute() {}
        Ok(elsewhere.wishes)
    }

    fn decide(
        &mut self,
        name: &str,
        ctx: ServiceContext<'_>,
        now: Time,
    ) -> (message::StepService, message::StepService) {
        let ServiceContext { state, catalog, time_zone, forecast, confirmed } = ctx;
        let of_kind = |kind: &str| state.of_kind(kind, DeviceNumber(0)).map(ListedTwin::InPlace);
        let seen = self.definition.seen_by(&*self.memory.controller);
        let seen = seen.iter().flat_map(|kind| of_kind(kind)).filter(|twin| !twin.is_closed(catalog));
        let own = self.definition.keeps.iter().chain([&self.definition.kind]).flat_map(|kind| of_kind(kind));
        let twins = ListedTwins::of(seen.chain(own), catalog, name);
        if let Some(alarms) = self.memory.controller.service().downcast_mut::<Alarms>() {
            alarms.findings.0 = survey_alone(state, catalog, Timestamp(now.0), &twins);
        }

        let elapsed = now.since(self.decided);
        self.decided = now;
        let context = Context {
            service: name,
            twins: &twins,
            now,
            elapsed: if elapsed > UNOBSERVED_MAX { Duration::ZERO } else { elapsed },
            clock: now,
            confirmed,
            time_zone,
            calendar: catalog.calendar(),
            forecast,
            runs_baseline: false,
        };
        let kind = catalog.kind(self.definition.kind).expect("a replay has the built-in kinds");
        self.memory.decide(&kind.name, &context, setting::mode(kind, state.device_named(name)), catalog, None)
    }
}
