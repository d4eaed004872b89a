//! The ractor actor around [`Driver`]: reads the feed and commits due steps.
//!
//! Its only message is `GoOn`, which it sends to itself: each turn reads until no more entries arrive, and waits for
//! its steps. A step that is not committed ends the actor; its shard starts another one from the stored state. It is
//! stopped by killing it, which is safe, since it only has copies of stored data.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kvarter_cluster::{FeedEntry, FeedError, FeedReader, LogIndex};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::time::{Instant, sleep, timeout};

use crate::ShardState;
use crate::message::{Failure, FailureReason, ShardRequest, shard_reply::Reply, shard_request::Request};
use crate::service::driver::Driver;
use crate::service::{RefusalLog, Service, ServiceContext, service_name};
use crate::shard::{Answer, Inbox, Refusal, ShardContext, ShardMessage};

/// Entries in one read.
const ENTRIES_MAX: usize = 64;

/// A turn ends after this time, so that due steps are stored.
const TURN_MAX: Duration = Duration::from_secs(1);

/// Pause between two reads of the feed: 100 ms for a service that decides once a minute or less often. Waking one for
/// each entry would cost more than reading it. In a simulation, periods pass quickly, and it waits for each decision.
fn look_pause<S: Service>(since_new_period: Duration) -> Duration {
    (S::PERIOD / 600).clamp(Duration::from_millis(10), Duration::from_millis(100)).min(since_new_period / 8)
}

/// Existing entries are read within this time; if there are none, a burst has ended.
const LOOK_MAX: Duration = Duration::from_millis(10);

/// Pause before a step is submitted again to an overloaded shard.
const CROWDED_PAUSE: Duration = Duration::from_millis(500);

pub(crate) enum ServiceMessage {
    GoOn,
}

pub(crate) struct ServiceActor<S> {
    service: std::marker::PhantomData<fn() -> S>,
}

impl<S> Default for ServiceActor<S> {
    fn default() -> Self {
        Self { service: std::marker::PhantomData }
    }
}

pub(crate) struct Running<S: Service> {
    ctx: Arc<ShardContext>,
    inbox: Inbox,
    driver: Driver<S>,
    reader: FeedReader<ShardState>,
    /// The distinct periods that districts are in, and when one was last added.
    periods: BTreeSet<i64>,
    new_period: Instant,
    /// By district.
    refusals: BTreeMap<Arc<str>, RefusalLog>,
}

impl<S: Service> Actor for ServiceActor<S> {
    type Msg = ServiceMessage;
    type State = Running<S>;
    /// The shard's context, and its actor, which is the supervisor.
    type Arguments = (Arc<ShardContext>, ActorRef<ShardMessage>);

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        (ctx, shard): Self::Arguments,
    ) -> Result<Running<S>, ActorProcessingErr> {
        let (view, catalog) = (ctx.handle.view::<ShardState>(), ctx.catalog.borrow().clone());
        let known = ServiceContext::new(&view.state, &catalog, &ctx.time_zone);
        let driver = Driver::new(view.applied, known, ctx.ports.clock.now());
        let (reader, inbox) = (ctx.handle.feed(driver.position()), ctx.inbox(shard));
        myself.send_message(ServiceMessage::GoOn)?;
        Ok(Running {
            ctx,
            inbox,
            driver,
            reader,
            periods: BTreeSet::new(),
            new_period: Instant::now(),
            refusals: BTreeMap::new(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        ServiceMessage::GoOn: ServiceMessage,
        running: &mut Running<S>,
    ) -> Result<(), ActorProcessingErr> {
        let (began, mut wait) = (Instant::now(), TURN_MAX);
        loop {
            match timeout(wait, running.reader.next(ENTRIES_MAX)).await {
                Err(_nothing_came) => break,
                Ok(Ok(entries)) => {
                    entries.iter().for_each(|entry| running.take(entry));
                    if entries.len() < ENTRIES_MAX {
                        sleep(look_pause::<S>(running.new_period.elapsed())).await;
                    }
                }
                // Entries that cannot be read now cannot be read after a restart either.
                Ok(Err(error @ (FeedError::Gone { .. } | FeedError::Storage { .. }))) => {
                    tracing::warn!(service = S::KIND, shard = %running.ctx.handle.id(), %error, "skipping unreadable entries");
                    running.driver.skip_to(match error {
                        FeedError::Gone { first, .. } => LogIndex(first.0 - 1),
                        _ => running.ctx.handle.applied(),
                    });
                    running.reader = running.ctx.handle.feed(running.driver.position());
                }
                Ok(Err(FeedError::Stopped { .. })) => {
                    myself.stop(None);
                    return Ok(());
                }
            }
            if began.elapsed() >= TURN_MAX {
                break;
            }
            wait = LOOK_MAX;
        }
        running.settle();
        running.store().await?;
        Ok(myself.send_message(ServiceMessage::GoOn)?)
    }
}

impl<S: Service> Running<S> {
    fn take(&mut self, entry: &FeedEntry<ShardState>) {
        let began = Instant::now();
        let (view, catalog) = (self.ctx.handle.view::<ShardState>(), self.ctx.catalog.borrow().clone());
        let ctx = ServiceContext::new(&view.state, &catalog, &self.ctx.time_zone);
        self.driver.take(entry.index, &entry.entry, ctx, self.ctx.ports.clock.now());
        self.ctx.counters.add_service_time(S::KIND, began.elapsed());
    }

    fn settle(&mut self) {
        let began = Instant::now();
        let (view, catalog) = (self.ctx.handle.view::<ShardState>(), self.ctx.catalog.borrow().clone());
        self.driver.settle(ServiceContext::new(&view.state, &catalog, &self.ctx.time_zone));
        let before = std::mem::replace(&mut self.periods, self.driver.periods().collect());
        if !self.periods.is_subset(&before) {
            self.new_period = began;
        }
        self.ctx.counters.add_service_time(S::KIND, began.elapsed());
    }

    /// Commits the due steps of all districts.
    async fn store(&mut self) -> Result<(), ActorProcessingErr> {
        let due = self.driver.due(self.ctx.ports.clock.now());
        let inbox = &self.inbox;
        let committed = due.into_iter().map(async |(district, request)| {
            let is_asked = matches!(&request, Request::StepService(step) if !step.only_stores);
            let request = ShardRequest::new(self.ctx.handle.id(), request);
            commit(inbox, &request).await.map(|refused| (district, is_asked.then_some(refused)))
        });
        for outcome in join_all(committed).await {
            let (district, refused) = outcome?;
            self.driver.done(&district, self.ctx.ports.clock.now());
            if let Some(refused) = refused {
                self.refusals.entry(Arc::clone(&district)).or_default().note(&service_name::<S>(&district), refused);
            }
        }
        Ok(())
    }
}

/// Commits `request`, as soon as the shard has room for it. Returns the refused requests of the service, as text.
async fn commit(inbox: &Inbox, request: &ShardRequest) -> Result<Vec<String>, String> {
    let answer = loop {
        match inbox.submit(Box::new(request.clone())) {
            Ok(answer) => break answer.await,
            Err(Refusal::Overloaded(_)) => sleep(CROWDED_PAUSE).await,
            Err(Refusal::NotLed(_)) => return Err("the shard's actor is gone".to_owned()),
        }
    };
    match answer {
        Ok(Answer::Reply(Reply::ServiceStepTaken(taken))) => {
            let mistakes = taken.refused.into_iter().filter(|refused| !refused.transient);
            Ok(mistakes.map(|refused| refused.failure.unwrap_or_default().message).collect())
        }
        Ok(Answer::Reply(Reply::Failure(Failure { reason, .. }))) if reason == i32::from(FailureReason::NotFound) => {
            Ok(Vec::new())
        }
        Ok(Answer::Reply(Reply::Failure(failure))) => Err(failure.message),
        Ok(Answer::Reply(_)) => Ok(Vec::new()),
        Ok(Answer::NotLed(_)) => Err("the step was not taken: this node does not lead the shard".to_owned()),
        Ok(Answer::Unknown | Answer::Noted) | Err(_) => Err("whether the step was taken is unknown".to_owned()),
    }
}
