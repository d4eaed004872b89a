//! A simulated process: a runtime of its own, whose time passes only when the simulation runs it. Dropping it is a kill.

use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;
use tokio::time::{advance, sleep};

pub(super) struct Process {
    runtime: Runtime,
    main: LocalSet,
    /// As after SIGSTOP: no task runs and no timer fires, but the monotonic clock continues.
    pub(super) is_paused: bool,
    /// Time that has passed since it last ran.
    missed: Duration,
}

impl Process {
    /// `seed` determines the choices of `select!`.
    #[cfg_attr(not(tokio_unstable), expect(unused, reason = "such a build refuses to simulate"))]
    pub(super) fn start(seed: u64, software: impl Future<Output = ()> + 'static) -> Self {
        let mut builder = Builder::new_current_thread();
        let mut main = LocalSet::new();
        #[cfg(tokio_unstable)]
        {
            use tokio::runtime::{RngSeed, UnhandledPanic};
            builder.rng_seed(RngSeed::from_bytes(&seed.to_le_bytes()));
            builder.unhandled_panic(UnhandledPanic::ShutdownRuntime);
            main.unhandled_panic(UnhandledPanic::ShutdownRuntime);
        }
        let runtime = builder.enable_time().start_paused(true).build().expect("this runtime needs nothing");
        // Timers have whole milliseconds. This aligns the clock with them.
        runtime.block_on(async { sleep(Duration::from_millis(1)).await });
        main.spawn_local(software);
        Self { runtime, main, is_paused: false, missed: Duration::ZERO }
    }

    /// Panics if one of its tasks does.
    pub(super) fn run_for(&mut self, time: Duration) {
        if self.is_paused {
            self.missed += time;
            return;
        }
        let missed = std::mem::take(&mut self.missed);
        self.main.block_on(&self.runtime, async {
            if !missed.is_zero() {
                advance(missed).await;
            }
            sleep(time).await;
        });
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use tokio::time::Instant;

    use super::*;

    #[test]
    fn a_paused_process_runs_no_timer_and_then_finds_that_time_has_passed() {
        let woken_ms = Rc::new(RefCell::new(Vec::new()));
        let noted_ms = Rc::clone(&woken_ms);
        let mut process = Process::start(1, async move {
            let began = Instant::now();
            loop {
                sleep(Duration::from_millis(40)).await;
                noted_ms.borrow_mut().push(began.elapsed().as_millis());
            }
        });
        for is_paused in [false, true, false] {
            process.is_paused = is_paused;
            process.run_for(Duration::from_millis(100));
        }
        assert_eq!(*woken_ms.borrow(), [40, 80, 200, 240, 280]);
    }
}
