//! Waiting that does not depend on the machine's speed. All times are tokio's, so they may be paused.

use std::fmt::Display;
use std::sync::mpsc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

/// Ends a test that would otherwise hang. Even a busy machine stays far below it.
pub const WAIT_MAX: Duration = Duration::from_secs(180);

const POLL_PAUSE_MIN: Duration = Duration::from_millis(20);
const POLL_PAUSE_MAX: Duration = Duration::from_millis(250);

/// The result of one poll: a `bool`, or an `Option` with the awaited value.
pub trait Observation {
    type Value;

    fn into_value(self) -> Option<Self::Value>;
}

impl Observation for bool {
    type Value = ();

    fn into_value(self) -> Option<()> {
        self.then_some(())
    }
}

impl<T> Observation for Option<T> {
    type Value = T;

    fn into_value(self) -> Option<T> {
        self
    }
}

/// Calls `poll` until it returns `true` or `Some`, and panics after [`WAIT_MAX`].
///
/// `what` is formatted only then, so [`std::fmt::from_fn`] can add logs to it.
#[expect(clippy::panic, reason = "a test fails by panicking")]
pub async fn eventually<O: Observation>(what: impl Display, mut poll: impl AsyncFnMut() -> O) -> O::Value {
    let began = Instant::now();
    let polling = async {
        loop {
            if let Some(value) = poll().await.into_value() {
                return value;
            }
            // A poll may start a process, so a long wait polls less often.
            sleep((began.elapsed() / 10).clamp(POLL_PAUSE_MIN, POLL_PAUSE_MAX)).await;
        }
    };
    timeout(WAIT_MAX, polling).await.unwrap_or_else(|_elapsed| panic!("not within {WAIT_MAX:?}: {what}"))
}

/// Keeps paused time from advancing by itself until it is dropped, or for [`WAIT_MAX`] of real time.
///
/// Paused time jumps to the next timer whenever all tasks wait, even for a real socket or thread. While it is frozen, no
/// timeout expires however slow these are, and only [`tokio::time::advance`] ends a sleep.
#[must_use = "time advances again when this is dropped"]
pub struct FrozenTime {
    _thaw: mpsc::Sender<()>,
}

impl FrozenTime {
    /// For tests with `start_paused = true`.
    pub fn begin() -> Self {
        let (thaw, thawed) = mpsc::channel();
        // Tokio does not advance time during a blocking task. The runtime waits for the task's end.
        drop(tokio::task::spawn_blocking(move || thawed.recv_timeout(WAIT_MAX)));
        Self { _thaw: thaw }
    }
}
