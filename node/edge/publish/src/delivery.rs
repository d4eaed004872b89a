//! Sends batches until the target acknowledges them, and only then moves the bookmark.
//!
//! A batch is what has gathered while the previous one was on its way, so a slow target gets larger ones.

use std::cell::RefCell;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::Position;
use kvarter_conventions::Backoff;
use kvarter_edge::notify::Refused;
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{log, random};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{Instant, sleep, timeout_at};

use crate::bookmark::Bookmark;
use crate::destination::PublishTarget;
use crate::message::OutgoingMessage;
use crate::reading::OutgoingReading;
use crate::revision::Revision;

/// The size of a batch, and of the queue in which the next one gathers.
const BATCH_STEPS_MAX: usize = 4_000;
/// The revisions in the batch and the queue together. Each has up to about 20 kB.
const REVISIONS_MAX: usize = 1_000;
/// An idle connection is checked this often, well within MQTT's keep-alive time.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(15) };
/// The longest wait that a target can request with `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_mins(5);
/// A batch is repeated for this long. Then it is read from the cluster again, which leaves out what has been erased or
/// may no longer be read.
const BATCH_AGE_MAX: Duration = Duration::from_secs(30);

pub(crate) enum DeliveryStep {
    /// A revision has a permit, which ends with its batch.
    Send {
        message: Box<OutgoingMessage>,
        _permit: Option<OwnedSemaphorePermit>,
    },
    Note(Progress),
}

/// What is true once the earlier steps are acknowledged.
pub(crate) enum Progress {
    Position(Position),
    /// All that was stored before `time_s` has been sent, after the town's `restores`.
    Complete {
        time_s: i64,
        restores: i64,
    },
    Gap,
    CurrentValuesNeeded,
    CurrentValuesSent,
}

/// The source's end of the queue. Its methods wait for room.
pub(crate) struct DeliveryQueue {
    steps: mpsc::Sender<DeliveryStep>,
    revisions: Arc<Semaphore>,
}

pub(crate) struct Courier<'a> {
    pub(crate) target: PublishTarget,
    /// The digest of the selection and the target.
    pub(crate) digest: &'a str,
    pub(crate) bookmark: &'a RefCell<Bookmark>,
    pub(crate) work: &'a WorkStatus,
    /// The failures since the last success.
    pub(crate) failures: u32,
}

impl DeliveryQueue {
    pub(crate) fn new() -> (Self, mpsc::Receiver<DeliveryStep>) {
        let (steps, steps_rx) = mpsc::channel(BATCH_STEPS_MAX);
        (Self { steps, revisions: Arc::new(Semaphore::new(REVISIONS_MAX)) }, steps_rx)
    }

    pub(crate) async fn send_reading(&self, reading: OutgoingReading) -> anyhow::Result<()> {
        let message = Box::new(OutgoingMessage::Reading(reading));
        Ok(self.steps.send(DeliveryStep::Send { message, _permit: None }).await?)
    }

    pub(crate) async fn send_revisions(&self, revisions: Vec<Revision>) -> anyhow::Result<()> {
        for revision in revisions {
            let permit = Arc::clone(&self.revisions).acquire_owned().await?;
            let message = Box::new(OutgoingMessage::Revision(revision));
            self.steps.send(DeliveryStep::Send { message, _permit: Some(permit) }).await?;
        }
        Ok(())
    }

    pub(crate) async fn note(&self, progress: Progress) -> anyhow::Result<()> {
        Ok(self.steps.send(DeliveryStep::Note(progress)).await?)
    }
}

impl Courier<'_> {
    /// Ends when `steps` is closed and empty, or a batch has become too old. The caller then continues at the bookmark.
    pub(crate) async fn run(&mut self, mut steps: mpsc::Receiver<DeliveryStep>, now: &dyn Fn() -> Timestamp) {
        // An idle check must not pass for a recovery before the refused batch has been read again.
        let mut check_at = Instant::now() + if self.failures > 0 { BATCH_AGE_MAX } else { Duration::ZERO };
        loop {
            let mut batch = Vec::new();
            if timeout_at(check_at, steps.recv_many(&mut batch, BATCH_STEPS_MAX)).await == Ok(0) {
                return;
            }
            let messages: Vec<&OutgoingMessage> = batch.iter().filter_map(DeliveryStep::message).collect();
            if !messages.is_empty() || Instant::now() >= check_at {
                if !self.send(&messages).await {
                    return;
                }
                check_at = Instant::now() + IDLE_INTERVAL;
            }
            self.note(&batch, now().as_second());
        }
    }

    /// Repeats `messages`, and returns whether the target has acknowledged them in time. The supervisor turns a lasting
    /// failure into an alarm.
    async fn send(&mut self, messages: &[&OutgoingMessage]) -> bool {
        let began = Instant::now();
        let mut has_paused = false;
        while let Err(error) = Box::pin(self.target.send(messages)).await {
            let cause = format!("{error:#}");
            if self.work.failure().as_ref() != Some(&cause) {
                log(format_args!("{cause}; trying again"));
            }
            self.work.fail(cause);
            self.failures = self.failures.saturating_add(1);
            let asked = error.downcast_ref().and_then(|refused: &Refused| refused.retry_after);
            let asked = asked.unwrap_or(Duration::ZERO).min(RETRY_AFTER_MAX);
            // One pause that the target asks for must not end the batch. The current values would begin again, and meet
            // the same limit.
            let is_first_pause = !has_paused && !asked.is_zero();
            has_paused |= is_first_pause;
            sleep(BACKOFF.delay(self.failures, random()).max(asked)).await;
            if !is_first_pause && began.elapsed() > BATCH_AGE_MAX {
                return false;
            }
        }
        if self.failures > 0 {
            log(format_args!("{} works again", self.target));
            self.work.succeed();
            self.failures = 0;
        }
        true
    }

    fn note(&self, batch: &[DeliveryStep], now_s: i64) {
        let mut bookmark = self.bookmark.borrow_mut();
        for step in batch {
            match step {
                DeliveryStep::Send { message, .. } => {
                    bookmark.readings += i64::from(message.reading().is_some());
                    bookmark.published_s = now_s;
                }
                DeliveryStep::Note(Progress::Position(position)) => {
                    bookmark.positions.insert(position.shard, *position);
                }
                DeliveryStep::Note(Progress::Complete { time_s, restores }) => {
                    bookmark.complete_s = *time_s;
                    bookmark.restores = Some(*restores);
                }
                DeliveryStep::Note(Progress::Gap) => bookmark.open_gap(now_s),
                DeliveryStep::Note(Progress::CurrentValuesNeeded) => bookmark.current_values_digest.clear(),
                DeliveryStep::Note(Progress::CurrentValuesSent) => {
                    self.digest.clone_into(&mut bookmark.current_values_digest);
                    log("has sent the current values");
                }
            }
        }
    }
}

impl DeliveryStep {
    fn message(&self) -> Option<&OutgoingMessage> {
        match self {
            Self::Send { message, .. } => Some(message.as_ref()),
            Self::Note(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;
    use crate::test_harness::{MockTarget, level, target};

    const POSITION: Position = Position { shard: 1, index: 7, ordinal: 0 };

    /// Delivers a reading, a gap and a position to the webhook at `url`.
    async fn deliver(url: &str, bookmark: &RefCell<Bookmark>, work: &WorkStatus) {
        deliver_to(target("webhook", url), bookmark, work).await;
    }

    async fn deliver_to(target: PublishTarget, bookmark: &RefCell<Bookmark>, work: &WorkStatus) {
        let (queue, steps) = DeliveryQueue::new();
        queue.send_reading(level("bin-1", 7)).await.unwrap();
        queue.note(Progress::Gap).await.unwrap();
        queue.note(Progress::Position(POSITION)).await.unwrap();
        drop(queue);
        let mut courier = Courier { target, digest: "d", bookmark, work, failures: 0 };
        Box::pin(courier.run(steps, &|| Timestamp::from_second(99).unwrap())).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_that_is_refused_for_long_is_given_up_without_moving_the_bookmark() {
        let bookmark = RefCell::default();
        let work = WorkStatus::default();
        deliver_to(PublishTarget::Function(Box::new(|_| anyhow::bail!("down"))), &bookmark, &work).await;
        assert_eq!(bookmark.into_inner(), Bookmark::default());
        assert_eq!(work.failure().as_deref(), Some("down"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_is_repeated_after_the_long_pause_that_a_target_asks_for() {
        let bookmark = RefCell::<Bookmark>::default();
        let began = Instant::now();
        let limited = move |_: &str| {
            let mut refused = Refused::default();
            // The first failure asks for no pause.
            refused.retry_after = (!began.elapsed().is_zero()).then_some(Duration::from_mins(1));
            if began.elapsed() < Duration::from_mins(1) { Err(refused.into()) } else { Ok(()) }
        };
        deliver_to(PublishTarget::Function(Box::new(limited)), &bookmark, &WorkStatus::default()).await;
        assert_eq!(bookmark.borrow().readings, 1);
    }

    #[tokio::test]
    async fn a_refused_batch_is_repeated_with_its_ids_and_a_gap_asks_for_current_values() {
        let mock = MockTarget::start(&[("503 Busy", "")]).await;
        let bookmark = RefCell::new(Bookmark { current_values_digest: "d".to_owned(), ..Bookmark::default() });
        let work = WorkStatus::default();
        deliver(&mock.url, &bookmark, &work).await;
        let bodies = mock.bodies();
        assert_eq!(bodies, [bodies[0].clone(), bodies[0].clone()]);
        assert_eq!(work.failure(), None);
        let positions = [(1, POSITION)].into();
        let expected = Bookmark { positions, readings: 1, published_s: 99, gaps: 1, gap_s: 99, ..Bookmark::default() };
        assert_eq!(bookmark.into_inner(), expected);
    }

    #[tokio::test]
    async fn a_dead_target_keeps_its_position_and_does_not_delay_another_one() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let silent_url = format!("http://{}", silent.local_addr().unwrap());
        let mock = MockTarget::start(&[]).await;
        let dead = RefCell::default();
        let alive = RefCell::default();
        let work = WorkStatus::default();
        let after_the_dead_one = async {
            let _unanswered = silent.accept().await.unwrap();
            deliver(&mock.url, &alive, &WorkStatus::default()).await;
        };
        tokio::select! {
            () = deliver(&silent_url, &dead, &work) => panic!("nothing has acknowledged its batch"),
            () = after_the_dead_one => {}
        }
        assert_eq!(alive.borrow().positions[&1], POSITION);
        assert_eq!(*dead.borrow(), Bookmark::default());
        assert_eq!(work.failure(), None, "its request is still waiting");
    }
}
