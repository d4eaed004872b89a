//! Tests of what the devices of one station share: the line and the watchdogs.

use std::time::Duration;

use super::*;
use crate::modbus::protocol::Modbus;
use crate::modbus::test_harness::{Bench, CONTROL, WATCHDOG};

fn station() -> Station<Modbus> {
    Station::new(Rhythm { start: Instant::now(), offset: Duration::ZERO })
}

#[tokio::test(start_paused = true)]
async fn a_watchdog_that_another_twin_feeds_does_not_count_as_expired() {
    let station = station();
    for down in [WATCHDOG, WATCHDOG, "watchdog: {holding: 3, timeout_s: 30}"] {
        let device = Bench::new(down).device;
        station.add(device.assignment, device.steering.budget);
    }
    let later = Instant::now() + Duration::from_secs(60);
    station.with_served(1, |served| served.steering().touched_at = later);
    share_state(&mut station.units.borrow_mut());
    let has_lapsed = |index| station.with_served(index, |served| served.steering().has_lapsed(later));
    assert_eq!([0, 1, 2].map(has_lapsed), [false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn twins_with_the_same_watchdog_know_that_it_is_fed_and_continue_its_heartbeats() {
    let station = station();
    for down in [WATCHDOG, WATCHDOG, "watchdog: {holding: 3, timeout_s: 30}"] {
        let device = Bench::new(down).device;
        station.add(device.assignment, device.steering.budget);
    }
    let fed_timers = || {
        share_state(&mut station.units.borrow_mut());
        [0, 1, 2].map(|index| station.with_served(index, |served| served.device.is_timer_fed))
    };
    assert_eq!(fed_timers(), [false; 3]);
    let mut held = Bench::new(WATCHDOG);
    held.hold(80);
    held.run(10);
    station.with_served(1, |served| served.device = held.device);
    assert_eq!(fed_timers(), [true, true, false]);
    let [idle, feeding, other] = [0, 1, 2].map(|index| station.with_served(index, |served| served.steering().beat));
    assert!(feeding > 0);
    assert_eq!([idle, other], [feeding, 0]);
}

#[tokio::test(start_paused = true)]
async fn a_release_interrupts_a_read_that_gets_no_answer() {
    let device = Bench::new(CONTROL).device;
    let station = station();
    let index = station.add(device.assignment, device.steering.budget);
    let released_at = Instant::now() + Duration::from_secs(20);
    let read = async {
        sleep_until(released_at).await;
        station.with_served(index, |served| served.steering().release("speed", &0.0.into(), released_at));
        station.wake();
        sleep_until(released_at + Duration::from_secs(40)).await;
        Ok(())
    };
    assert_eq!(station.unless_interrupted(read, |_| true).await, Err(RequestError::interrupted()));
    assert_eq!(released_at.elapsed().as_secs(), 7);
}
