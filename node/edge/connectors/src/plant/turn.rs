//! Decides which of the devices that share a line may use it next, and when they are polled. Pure.

use std::time::Duration;

use tokio::time::Instant;

/// When and how urgently a device needs the line that it shares with other devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Need {
    pub(crate) at: Instant,
    /// Of the devices that are ready, the one with the earliest deadline goes first.
    pub(crate) deadline: Instant,
    /// Set if the request probes an unresponsive unit: how long the request may block the line.
    pub(crate) probe: Option<Duration>,
    pub(crate) urgency: Option<Urgency>,
}

/// Marks a request that goes before all others on the line from the time `at` on. Such a request returns a
/// device to local control, or feeds the device's watchdog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Urgency {
    /// Number of unanswered requests. Among urgent units, the one with the fewest goes first.
    pub(crate) silences: u32,
    pub(crate) at: Instant,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// The device with this index may use the line next.
    Device(usize),
    Wait(Option<Instant>),
}

/// The poll schedule of the devices of one server. They are polled together, which leaves a gap in which to retry
/// unresponsive units. Each server has a different offset.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rhythm {
    pub(crate) start: Instant,
    pub(crate) offset: Duration,
}

/// Chooses the device that may use the line next. An unresponsive device is retried when its
/// timeout would delay no healthy device. If there is no such gap, it is retried anyway from `probe_at` on.
pub(crate) fn next_turn(needs: &[Option<Need>], probe_at: Instant, now: Instant) -> Turn {
    let urgent = needs.iter().enumerate().filter_map(|(index, need)| Some((need.as_ref()?.urgency?, index)));
    if let Some((_, index)) = urgent.clone().filter(|(urgency, _)| urgency.at <= now).min() {
        return Turn::Device(index);
    }
    let healthy_at = needs.iter().flatten().filter(|need| need.probe.is_none()).map(|need| need.at).min();
    let start = |need: &Need| match need.probe.zip(healthy_at) {
        Some((timeout, healthy_at)) if need.at.max(now) + timeout > healthy_at => need.at.max(probe_at),
        _ => need.at,
    };
    let ready = needs.iter().enumerate().filter_map(|(index, need)| {
        let need = need.filter(|need| start(need) <= now)?;
        Some((need.deadline, index))
    });
    match ready.min() {
        Some((_, index)) => Turn::Device(index),
        None => Turn::Wait(needs.iter().flatten().map(start).chain(urgent.map(|(urgency, _)| urgency.at)).min()),
    }
}

impl Rhythm {
    /// Returns the first scheduled poll time after `now`.
    pub(crate) fn next(self, interval: Duration, now: Instant) -> Instant {
        let beats = (now - self.start + self.offset).div_duration_f64(interval);
        now + interval.mul_f64(1.0 - beats.fract())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_unit_is_probed_in_a_gap_and_on_a_busy_line_only_now_and_then() {
        let start = Instant::now();
        let at = |seconds: u64| start + Duration::from_secs(seconds);
        let dead = Some(Need { at: at(0), deadline: at(10), probe: Some(Duration::from_secs(3)), urgency: None });
        let healthy =
            |seconds: u64| Some(Need { at: at(seconds), deadline: at(seconds + 10), probe: None, urgency: None });
        assert_eq!(next_turn(&[healthy(5), dead], at(30), at(2)), Turn::Device(1));
        assert_eq!(next_turn(&[healthy(5), dead], at(30), at(3)), Turn::Wait(Some(at(5))));
        assert_eq!(next_turn(&[dead, healthy(5)], at(30), at(5)), Turn::Device(1));
        assert_eq!(next_turn(&[healthy(31), dead], at(30), at(30)), Turn::Device(1));
        assert_eq!(next_turn(&[None, dead], at(30), at(3)), Turn::Device(1));
    }

    #[test]
    fn an_overdue_write_goes_before_older_polls_and_before_those_of_silent_units() {
        let start = Instant::now();
        let at = |seconds: u64| start + Duration::from_secs(seconds);
        let poll = Need { at: at(0), deadline: at(0), probe: None, urgency: None };
        let write = |silences, seconds| {
            Some(Need { at: at(9), deadline: at(9), probe: None, urgency: Some(Urgency { silences, at: at(seconds) }) })
        };
        assert_eq!(next_turn(&[write(0, 5)], at(30), at(1)), Turn::Wait(Some(at(5))));
        assert_eq!(next_turn(&[Some(poll), write(1, 2), write(0, 5)], at(30), at(5)), Turn::Device(2));
    }

    #[test]
    fn a_poll_that_overruns_keeps_the_rhythm_of_its_station() {
        let start = Instant::now();
        let rhythm = Rhythm { start, offset: Duration::from_secs(2) };
        let next = |seconds: u64| rhythm.next(Duration::from_secs(8), start + Duration::from_secs(seconds)) - start;
        assert_eq!([0, 6, 7, 15].map(next), [6, 14, 14, 22].map(Duration::from_secs));
    }
}
