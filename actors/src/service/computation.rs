//! Runs the long computations of services on a thread of low priority, away from the threads that answer calls.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};

use kvarter_control::Controller;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::oneshot;

/// Lets the service compute until it has finished or `time_max` has passed. Returns the service and the time taken. A
/// panic in the service is resumed in the caller. Dropping the future ends the thread within a few milliseconds.
pub(super) async fn compute(
    mut controller: Box<dyn Controller>,
    time_max: Duration,
) -> std::io::Result<(Box<dyn Controller>, Duration)> {
    let began = Instant::now();
    // Most services have nothing to compute, and need no thread.
    if !controller.compute() {
        return Ok((controller, began.elapsed()));
    }
    // A simulation runs on one thread, so compute in place. Its simulated clock would race ahead while it waited for
    // another thread.
    if Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread {
        while controller.compute() {}
        return Ok((controller, began.elapsed()));
    }
    let (tx, rx) = oneshot::channel();
    std::thread::Builder::new().name("compute".to_owned()).spawn(move || {
        lower_priority();
        let outcome = catch_unwind(AssertUnwindSafe(|| {
            while !tx.is_closed() && began.elapsed() < time_max && controller.compute() {}
            controller
        }));
        drop(tx.send(outcome));
    })?;
    match rx.await.map_err(std::io::Error::other)? {
        Ok(controller) => Ok((controller, began.elapsed())),
        Err(panic) => resume_unwind(panic),
    }
}

/// Lowers the priority of the calling thread, since niceness is per thread on Linux. At niceness 10, the thread gets
/// about a tenth of a contended CPU.
#[cfg(target_os = "linux")]
fn lower_priority() {
    if let Err(error) = rustix::process::nice(10) {
        tracing::warn!(%error, "a computation runs at the normal priority");
    }
}

/// Does nothing, since on other systems the niceness applies to the whole process.
#[cfg(not(target_os = "linux"))]
fn lower_priority() {}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use kvarter_control::{Definition, Scope, Service, kinds};

    use super::*;

    /// A test service that computes in three parts, and records its thread's niceness in each.
    #[derive(prost::Message)]
    struct Search {
        #[prost(int32, repeated, tag = "1")]
        niceness: Vec<i32>,
    }

    impl Service for Search {
        type Kind = kinds::Waste;
        type Item = ();
        const RUNS_WITH: &[&str] = &[];

        fn decide(&mut self, _scope: &mut Scope<'_, Self>) {}

        fn compute(&mut self) -> bool {
            self.niceness.push(rustix::process::nice(0).unwrap());
            self.niceness.len() < 3
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_long_computation_lowers_the_priority_of_its_own_thread_alone() {
        let normal = rustix::process::nice(0).unwrap();
        let (mut controller, _) = compute(Definition::of::<Search>().create(), Duration::MAX).await.unwrap();
        let low = (normal + 10).min(19);
        assert_eq!(controller.service().downcast_ref::<Search>().unwrap().niceness, [normal, low, low]);
        assert_eq!(rustix::process::nice(0).unwrap(), normal);
    }
}
