//! Sends batches until the target acknowledges them, and only then moves the bookmark.
//!
//! A batch is what has gathered while the previous one was on its way, so a slow target gets larger ones.

use std::cell::RefCell;
use std::time::Duration;

use kvarter_api::v1::Position;
use kvarter_conventions::Backoff;
use kvarter_edge::notify::Refused;
use kvarter_kit::part::WorkStatus;
use kvarter_kit::{log, random};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout_at};

use crate::bookmark::Bookmark;
use crate::destination::PublishTarget;
use crate::reading::OutgoingReading;

/// The size of a batch, and of the queue in which the next one gathers.
pub(crate) const BATCH_STEPS_MAX: usize = 4_000;
/// An idle connection is checked this often, well within MQTT's keep-alive time.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
const BACKOFF: Backoff = Backoff { first: Duration::from_millis(250), max: Duration::from_secs(15) };
/// The longest wait that a target can request with `Retry-After`.
const RETRY_AFTER_MAX: Duration = Duration::from_mins(5);

pub(crate) enum DeliveryStep {
    Send(Box<OutgoingReading>),
    /// All readings up to this position were in earlier steps.
    NotePosition(Position),
    NoteGap,
    /// All current values were in earlier steps.
    NoteCurrentValues,
}

pub(crate) struct Courier<'a> {
    pub(crate) target: PublishTarget,
    /// The digest of the selection and the target.
    pub(crate) digest: &'a str,
    pub(crate) bookmark: &'a RefCell<Bookmark>,
    pub(crate) work: &'a WorkStatus,
}

impl Courier<'_> {
    /// Ends when `steps` is closed and empty. `now_s` is the cluster's time.
    pub(crate) async fn run(mut self, mut steps: mpsc::Receiver<DeliveryStep>, now_s: impl Fn() -> i64) {
        let mut check_at = Instant::now();
        loop {
            let mut batch = Vec::new();
            if timeout_at(check_at, steps.recv_many(&mut batch, BATCH_STEPS_MAX)).await == Ok(0) {
                return;
            }
            let readings: Vec<&OutgoingReading> = batch.iter().filter_map(DeliveryStep::reading).collect();
            if !readings.is_empty() || Instant::now() >= check_at {
                self.send(&readings).await;
                check_at = Instant::now() + IDLE_INTERVAL;
            }
            self.note(&batch, now_s());
        }
    }

    /// Repeats `readings` until the target has acknowledged them. The supervisor turns a lasting failure into an alarm.
    async fn send(&mut self, readings: &[&OutgoingReading]) {
        let mut failures = 0;
        while let Err(error) = Box::pin(self.target.send(readings)).await {
            let cause = format!("{error:#}");
            if self.work.failure().as_ref() != Some(&cause) {
                log(format_args!("{cause}; trying again"));
            }
            self.work.fail(cause);
            failures += 1;
            let asked = error.downcast_ref().and_then(|refused: &Refused| refused.retry_after);
            let asked = asked.unwrap_or(Duration::ZERO).min(RETRY_AFTER_MAX);
            sleep(BACKOFF.delay(failures, random()).max(asked)).await;
        }
        if failures > 0 {
            log(format_args!("{} works again", self.target));
            self.work.succeed();
        }
    }

    fn note(&self, batch: &[DeliveryStep], now_s: i64) {
        let mut bookmark = self.bookmark.borrow_mut();
        for step in batch {
            match step {
                DeliveryStep::Send(_) => {
                    bookmark.readings += 1;
                    bookmark.published_s = now_s;
                }
                DeliveryStep::NotePosition(position) => {
                    bookmark.positions.insert(position.shard, *position);
                }
                DeliveryStep::NoteGap => {
                    bookmark.current_values_digest.clear();
                    bookmark.gaps += 1;
                    bookmark.gap_s = now_s;
                }
                DeliveryStep::NoteCurrentValues => {
                    self.digest.clone_into(&mut bookmark.current_values_digest);
                    log("has sent the current values");
                }
            }
        }
    }
}

impl DeliveryStep {
    fn reading(&self) -> Option<&OutgoingReading> {
        match self {
            Self::Send(reading) => Some(reading.as_ref()),
            _ => None,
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
        let (steps, steps_rx) = mpsc::channel(3);
        steps.send(DeliveryStep::Send(Box::new(level("bin-1", 7)))).await.unwrap();
        steps.send(DeliveryStep::NoteGap).await.unwrap();
        steps.send(DeliveryStep::NotePosition(POSITION)).await.unwrap();
        drop(steps);
        let courier = Courier { target: target("webhook", url), digest: "d", bookmark, work };
        Box::pin(courier.run(steps_rx, || 99)).await;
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
