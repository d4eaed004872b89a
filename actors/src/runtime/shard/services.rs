//! Supervises the actors that a shard runs besides its device actors: the scheduler, the reader for district services,
//! the city-wide services placed on this shard, and their reader.

use std::sync::Arc;

use kvarter_cluster::{MetaView, ShardId};
use kvarter_control::{Definition, Reach};
use ractor::{ActorCell, ActorId, ActorRef, SpawnErr};
use tokio::sync::{oneshot, watch};

use crate::CITY;
use crate::ShardState;
use crate::runtime::shard::{ShardContext, ShardMessage};
use crate::runtime::supervision::{ActorStatus, Restarts, spawn_supervised};
use crate::scheduler::SchedulerActor;
use crate::service::program_statuses;
use crate::service::{CityActor, CityReader, FIRST_SHARD, ReaderActor, ReaderMessage, SendBatch, shard_of_service};

/// Gives the city-wide services the address of the actor that reads the log for them.
type ReaderAddress = watch::Sender<Option<ActorRef<SendBatch>>>;

enum Job {
    CityReader,
    CityService(Box<Definition>),
    Scheduler,
    DistrictReader,
}

struct Slot {
    job: Job,
    /// The running actor, or `None` if it has not been started or has failed.
    actor: Option<ActorCell>,
    restarts: Restarts,
}

pub(crate) struct Services {
    ctx: Arc<ShardContext>,
    shard: ActorRef<ShardMessage>,
    city_reader: ReaderAddress,
    /// One entry for each actor that a shard can run. This includes actors that run on other shards, since a new
    /// cluster version may move them here. The actor that reads the log for district services comes last.
    slots: Vec<Slot>,
}

impl Services {
    pub(crate) fn new(ctx: Arc<ShardContext>, shard: ActorRef<ShardMessage>) -> Self {
        let of_city = ctx.city.config.services.iter().filter(|service| service.reach == Reach::City);
        let mut jobs: Vec<Job> = of_city.cloned().map(Box::new).map(Job::CityService).collect();
        jobs.extend([Job::CityReader, Job::Scheduler, Job::DistrictReader]);
        let slots = jobs.into_iter().map(|job| Slot { job, actor: None, restarts: Restarts::default() }).collect();
        Self { ctx, shard, city_reader: watch::Sender::new(None), slots }
    }

    /// Starts the actors that should be running here, and kills the actors of services that have moved to another
    /// shard.
    pub(crate) fn tick(&mut self) {
        let meta = self.ctx.city.cluster.meta();
        let now = self.ctx.now();
        let shard = self.ctx.handle.id();
        let elsewhere = self.slots.iter_mut().filter(|slot| !slot.runs_on(shard, &meta));
        elsewhere.filter_map(|slot| slot.actor.take()).for_each(|actor| actor.kill());
        let here = self.slots.iter_mut().filter(|slot| slot.runs_on(shard, &meta));
        for slot in here.filter(|slot| slot.actor.is_none() && slot.restarts.is_due(now)) {
            slot.restarts.on_start(now);
            match slot.spawn(Arc::clone(&self.ctx), &self.shard, &self.city_reader) {
                Ok(actor) => slot.actor = Some(actor),
                Err(error) => slot.restarts.on_failure(&error.to_string(), now, self.ctx.random()),
            }
        }
        let scheduler = self.slots.iter().find(|slot| matches!(slot.job, Job::Scheduler));
        self.note_scheduler(scheduler.and_then(|slot| slot.restarts.lasting_failure(now)));
    }

    /// Publishes the scheduler's lasting failure, from which an alarm is raised. The scheduler has no twin through
    /// which it could report the failure.
    fn note_scheduler(&self, failure: Option<&str>) {
        let shard = self.ctx.handle.id();
        self.ctx.city.counters.failing_schedulers.send_modify(|failing| {
            failing.remove(&shard);
            failing.extend(failure.map(|failure| (shard, failure.to_owned())));
        });
    }

    pub(crate) fn ended(&mut self, actor: ActorId, reason: &str) {
        let is_it = |slot: &&mut Slot| slot.actor.as_ref().is_some_and(|known| known.get_id() == actor);
        let Some(slot) = self.slots.iter_mut().find(is_it) else { return };
        slot.actor = None;
        slot.restarts.on_failure(reason, self.ctx.now(), self.ctx.random());
        tracing::warn!(shard = %self.ctx.handle.id(), service = slot.name(), reason, "a service's actor ended");
    }

    /// Kills all actors. The next leader's actors repeat work that was not stored.
    pub(crate) fn kill(&mut self) {
        self.slots.iter_mut().filter_map(|slot| slot.actor.take()).for_each(|actor| actor.kill());
        self.note_scheduler(None);
    }

    /// Adds the statuses of the services, the scheduler and the log readers to the shard's `status`, and sends the
    /// result to `reply`.
    pub(crate) fn inspect(&self, mut status: ActorStatus, reply: oneshot::Sender<ActorStatus>) {
        let meta = self.ctx.city.cluster.meta();
        let here = self.slots.iter().filter(|slot| slot.runs_on(self.ctx.handle.id(), &meta));
        let catalog = self.ctx.city.catalog.borrow().clone();
        status.children.extend(program_statuses(&self.ctx.handle.view::<ShardState>().state, &catalog, self.ctx.now()));
        // The last entry must be the actor that reads the log for district services, since that actor appends its
        // children's statuses to the last entry.
        status.children.extend(here.map(|slot| slot.restarts.status(slot.name(), slot.actor.is_some())));
        // Send errors are ignored. Without an answer, the caller reports that the shard's actors do not answer.
        match self.slots.last().and_then(|slot| slot.actor.as_ref()) {
            Some(reader) => drop(reader.send_message(ReaderMessage::Inspect(status, reply))),
            None => drop(reply.send(status)),
        }
    }
}

impl Slot {
    fn runs_on(&self, shard: ShardId, meta: &MetaView) -> bool {
        match &self.job {
            Job::CityReader => shard == FIRST_SHARD,
            Job::CityService(service) => shard == shard_of_service(service.kind, meta.shards.keys().copied()),
            Job::Scheduler | Job::DistrictReader => true,
        }
    }

    fn name(&self) -> String {
        match &self.job {
            Job::CityReader => "city-reader".to_owned(),
            Job::CityService(service) => service.twin_name(CITY),
            Job::Scheduler => "scheduler".to_owned(),
            Job::DistrictReader => "reader".to_owned(),
        }
    }

    /// Starts the job's actor. The shard's actor is notified when it ends.
    fn spawn(
        &self,
        ctx: Arc<ShardContext>,
        shard: &ActorRef<ShardMessage>,
        city_reader: &ReaderAddress,
    ) -> Result<ActorCell, SpawnErr> {
        let supervisor = shard.get_cell();
        Ok(match &self.job {
            Job::CityReader => {
                let reader = spawn_supervised(CityReader, ctx, supervisor)?;
                city_reader.send_replace(Some(reader.clone()));
                reader.get_cell()
            }
            Job::CityService(service) => {
                let arguments =
                    (ctx, Definition::clone(service), city_reader.subscribe(), self.restarts.is_quarantined());
                spawn_supervised(CityActor, arguments, supervisor)?.get_cell()
            }
            Job::Scheduler => spawn_supervised(SchedulerActor, (ctx, shard.clone()), supervisor)?.get_cell(),
            Job::DistrictReader => spawn_supervised(ReaderActor, (ctx, shard.clone()), supervisor)?.get_cell(),
        })
    }
}
