//! One part on a few servers, second by second. The first server begins as its holder.

use kvarter_conventions::time::DAY;

use super::PartState::{Blocked, Crashing, Failing, Healthy, Unfit};
use super::*;

/// `servers` has the part's state on each as its holder. `Unfit` is a failure that its probe finds too.
fn events(servers: &[PartState], seconds: u64) -> Vec<String> {
    let began = Instant::now();
    let mut failovers: Vec<_> = servers.iter().map(|_| Failover::default()).collect();
    let mut courses = vec![PartCourse::Run; servers.len()];
    let mut held_by = Some(0);
    let mut events = Vec::new();
    for second in 0..seconds {
        for (server, failover) in failovers.iter_mut().enumerate() {
            let has_standby = (0..servers.len()).any(|other| other != server && courses[other] != PartCourse::Withdraw);
            let holder = match held_by {
                None => HeldBy::Nobody,
                Some(other) if other != server => HeldBy::Other,
                Some(_) if has_standby => HeldBy::ThisWithStandby,
                Some(_) => HeldBy::ThisAlone,
            };
            let state = match (servers[server], held_by == Some(server)) {
                (Unfit, true) => Failing,
                (Failing | Crashing, false) => Healthy,
                (state, _) => state,
            };
            courses[server] = failover.decide(state, holder, began + Duration::from_secs(second));
            match courses[server] {
                PartCourse::Yield => held_by = None,
                PartCourse::Run if held_by.is_none() => {
                    held_by = Some(server);
                    events.push(format!("{second} s: moves to {server}"));
                }
                PartCourse::RestartProcess => return [events, vec![format!("{second} s: {server} restarts")]].concat(),
                PartCourse::Run | PartCourse::Wait | PartCourse::Withdraw => {}
            }
        }
    }
    events
}

#[test]
fn a_part_that_fails_on_its_own_server_moves_to_one_where_it_works() {
    assert_eq!(events(&[Unfit, Unfit, Healthy], DAY.as_secs()), ["60 s: moves to 2"]);
    assert_eq!(events(&[Failing, Failing, Healthy], DAY.as_secs()), ["60 s: moves to 1", "121 s: moves to 2"]);
    assert_eq!(events(&[Crashing, Healthy], DAY.as_secs()), ["0 s: moves to 1"]);
}

#[test]
fn a_dead_broker_moves_nothing() {
    assert_eq!(events(&[Unfit; 3], DAY.as_secs()), [""; 0]);
}

#[test]
fn a_common_cause_that_no_probe_finds_is_tried_once_on_each_server() {
    for state in [Failing, Crashing] {
        assert_eq!(events(&[state; 2], 15 * 60).len(), 2);
        assert_eq!(events(&[state; 2], DAY.as_secs()).len(), 2);
    }
}

#[test]
fn a_server_yields_again_only_after_the_part_has_worked() {
    for (worked, course) in [(RECOVERY / 2, PartCourse::Run), (RECOVERY, PartCourse::Yield)] {
        let now = Instant::now();
        let mut failover = Failover::default();
        assert_eq!(failover.decide(Crashing, HeldBy::ThisWithStandby, now), PartCourse::Yield);
        failover.decide(Healthy, HeldBy::Other, now);
        failover.set_working(true, now);
        failover.set_working(true, now + worked);
        assert_eq!(failover.decide(Crashing, HeldBy::ThisWithStandby, now + MEMORY), course);
    }
}

#[test]
fn a_part_that_hangs_moves_and_its_process_restarts_only_without_a_standby() {
    assert_eq!(events(&[Blocked, Healthy], 600), ["0 s: moves to 1"]);
    assert_eq!(events(&[Blocked, Unfit], 600), ["6 s: moves to 1"]);
    assert_eq!(events(&[Blocked], 600), ["20 s: 0 restarts"]);
}

#[test]
fn a_part_that_was_only_slow_gets_more_time() {
    let now = Instant::now();
    let mut failover = Failover::default();
    failover.on_hang(now);
    assert_eq!(failover.hang_timeout(false, now), HANG_TIMEOUT.first * 2);
    assert_eq!(failover.hang_timeout(false, now + MEMORY), HANG_TIMEOUT.first);
}
