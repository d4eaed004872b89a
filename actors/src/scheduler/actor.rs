//! The ractor actor around a shard's [`Planner`]. It supplies the planner with the shard's state, the time and the
//! answers of other shards, and commits the planner's steps. Steps go only to the shard actor of the same leadership,
//! so a deposed leader commits none.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use kvarter_control::Time;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::PlanContext;
use super::calls::ask;
use super::planner::{Answers, Counting, Planner};
use super::records::has_schedules;
use crate::message::{self, shard_reply::Reply, shard_request::Request};
use crate::runtime::blocking::blocking;
use crate::runtime::shard::{Answer, Inbox, Refusal, ShardContext, ShardMessage};
use crate::{CITY, ShardState};

/// Time between two planning turns. A shard without schedules only checks for new ones, every `IDLE_TURN`.
const TURN: Duration = Duration::from_millis(500);
const IDLE_TURN: Duration = Duration::from_secs(1);

/// How often other shards are asked to count the devices of city-wide schedules. New schedules are counted sooner,
/// after `NEW_COUNT_INTERVAL`.
const COUNT_INTERVAL: Duration = Duration::from_mins(1);
const NEW_COUNT_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) struct SchedulerActor;

/// The message that the actor sends to itself to start the next turn.
pub(crate) struct Plan;

pub(crate) struct Scheduling {
    ctx: Arc<ShardContext>,
    inbox: Inbox,
    planner: Planner,
    /// When the current planner was started. For a while after that, it tolerates outdated sensor readings, since
    /// gateways may still be reconnecting.
    started: Time,
    now: Time,
    /// The running calls to other shards. They may last several turns, and planning does not wait for them to finish.
    asking: Option<BoxFuture<'static, Answers>>,
    counted_all: Instant,
    counted_new: Instant,
}

impl Actor for SchedulerActor {
    type Msg = Plan;
    type State = Scheduling;
    /// The shard's context, and its actor, which is the supervisor.
    type Arguments = (Arc<ShardContext>, ActorRef<ShardMessage>);

    async fn pre_start(
        &self,
        myself: ActorRef<Plan>,
        (ctx, shard): Self::Arguments,
    ) -> Result<Scheduling, ActorProcessingErr> {
        myself.send_message(Plan)?;
        let now = Time(ctx.now().0);
        Ok(Scheduling {
            inbox: ctx.inbox(shard),
            ctx,
            planner: Planner::default(),
            started: now,
            now,
            asking: None,
            counted_all: Instant::now(),
            counted_new: Instant::now(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Plan>,
        _: Plan,
        scheduling: &mut Scheduling,
    ) -> Result<(), ActorProcessingErr> {
        scheduling.turn().await?;
        Ok(myself.send_message(Plan)?)
    }
}

impl Scheduling {
    /// Plans and commits at most one batch of scheduled changes, and then waits until the next planning round is due.
    /// Returns the shard's error message if the shard refused the batch.
    async fn turn(&mut self) -> Result<(), String> {
        let began = Instant::now();
        self.poll_other_shards().await;
        if self.with_planner(|planner, ctx| planner.is_idle(ctx)) {
            sleep_until(began + IDLE_TURN).await;
            return Ok(());
        }
        let planning = Instant::now();
        let step = blocking(|| self.with_planner(Planner::plan)).await;
        self.ctx.city.counters.add_service_time("scheduler", planning.elapsed());
        if let Some(step) = step {
            self.commit(step).await?;
        }
        if !self.planner.is_behind() {
            sleep_until(began + TURN).await;
        }
        Ok(())
    }

    /// Requests the schedules, sensors and device counts that the planner needs from other shards, and passes on the
    /// answers. Waits for at most one planning interval, and not at all while devices are still waiting for their
    /// scheduled values.
    async fn poll_other_shards(&mut self) {
        if !has_schedules(&self.ctx.city.catalog.borrow()) {
            return;
        }
        if self.asking.is_none() {
            let counting = self.counting();
            let questions = self.planner.questions(counting, self.now);
            self.asking = Some(Box::pin(ask(Arc::clone(&self.ctx), questions)));
        }
        let deadline = if self.planner.is_behind() { Instant::now() } else { Instant::now() + TURN };
        let Some(asking) = &mut self.asking else { return };
        let Ok(answers) = timeout_at(deadline, asking).await else { return };
        self.asking = None;
        self.with_planner(|planner, ctx| planner.take(answers, ctx));
    }

    fn counting(&mut self) -> Counting {
        if self.counted_all.elapsed() >= COUNT_INTERVAL {
            self.counted_all = Instant::now();
            Counting::All
        } else if self.counted_new.elapsed() >= NEW_COUNT_INTERVAL {
            self.counted_new = Instant::now();
            Counting::OfNewSchedules
        } else {
            Counting::Nothing
        }
    }

    fn with_planner<T>(&mut self, work: impl FnOnce(&mut Planner, &PlanContext<'_>) -> T) -> T {
        let city = &self.ctx.city;
        let view = self.ctx.handle.view::<ShardState>();
        let catalog = city.catalog.borrow().clone();
        // Never plan with a time that is behind the shard's clock. The planner could otherwise set a desired value that
        // the shard considers expired already.
        self.now = self.now.max(Time(self.ctx.now().max(view.state.time()).0));
        let ctx = PlanContext {
            state: &view.state,
            applied: view.applied,
            catalog: &catalog,
            time_zone: &city.config.time_zone,
            has_city: city.cluster.meta().districts.get(CITY) == Some(&self.ctx.handle.id()),
            started: self.started,
            now: self.now,
        };
        work(&mut self.planner, &ctx)
    }

    async fn commit(&mut self, step: message::StepSchedules) -> Result<(), String> {
        let request = message::ShardRequest::new(self.ctx.handle.id(), Request::StepSchedules(step));
        let answer = loop {
            let submitted = self.inbox.submit(Box::new(request.clone()));
            match submitted {
                Ok(answer) => break answer.await.ok(),
                Err(Refusal::Overloaded(_)) => sleep(TURN).await,
                Err(Refusal::NotLed(_)) => break None,
            }
        };
        match answer {
            Some(Answer::Reply(Reply::Failure(failure))) => return Err(failure.message),
            Some(Answer::Reply(_)) => {}
            // The planned changes may not have been committed, so start over. If this node is still the leader, the new
            // planner finds what is missing.
            Some(Answer::NotLed(_) | Answer::Unknown | Answer::Noted) | None => {
                self.planner = Planner::default();
                self.asking = None;
                self.started = self.now;
            }
        }
        Ok(())
    }
}
