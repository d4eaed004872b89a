//! A model of how Prometheus Alertmanager groups alerts: the timers of its dispatcher, and its rule for repeats.
//!
//! It has one route with `send_resolved`, and no inhibition. No evening lasts until `repeat_interval`.

use std::collections::{BTreeMap, BTreeSet};

use super::planted::{END_S, PlantedAlarm};

#[derive(Clone, Copy, Debug)]
pub(super) struct Route {
    by_kind: bool,
    by_district: bool,
    wait_s: i64,
    interval_s: i64,
}

pub(super) struct Message {
    pub(super) at_s: i64,
    /// Indexes of alarms.
    pub(super) alerts: Vec<usize>,
    /// Those that are new or resolved.
    pub(super) changed: Vec<usize>,
}

impl Route {
    /// Grouped by rule and kind, with the default times.
    pub(super) const DEFAULT: Self = Self { by_kind: true, by_district: false, wait_s: 30, interval_s: 300 };

    pub(super) fn grid() -> Vec<Self> {
        let mut routes = Vec::new();
        for (by_kind, by_district) in [(true, false), (true, true), (false, true), (false, false)] {
            for wait_s in [0, 10, 30, 120, 300, 600] {
                routes.extend([10, 60, 300, 600, 900, 1_800, 3_600].map(|interval_s| Self {
                    by_kind,
                    by_district,
                    wait_s,
                    interval_s,
                }));
            }
        }
        routes
    }

    /// `alarms` are in the order in which they are raised.
    pub(super) fn messages(self, alarms: &[PlantedAlarm]) -> Vec<Message> {
        let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (index, alarm) in alarms.iter().enumerate().filter(|(_, alarm)| alarm.is_sent()) {
            let key = (
                self.by_kind.then_some((alarm.rule.0, alarm.rule.1)),
                self.by_district.then(|| alarm.place.district()),
            );
            groups.entry(key).or_default().push(index);
        }
        groups.into_values().flat_map(|group| self.flushes(alarms, group)).collect()
    }

    fn flushes(self, alarms: &[PlantedAlarm], group: Vec<usize>) -> Vec<Message> {
        let mut messages = Vec::new();
        let mut arrivals = group.into_iter().peekable();
        let mut notified = BTreeSet::new();
        let mut now_s = 0;
        loop {
            // An empty group is deleted, so its next alert waits for `group_wait` again.
            now_s = match arrivals.peek() {
                _ if !notified.is_empty() => now_s + self.interval_s,
                Some(next) => alarms[*next].raised_s + self.wait_s,
                None => return messages,
            };
            if now_s > END_S {
                return messages;
            }
            let mut alerts: Vec<usize> = notified.iter().copied().collect();
            alerts.extend(std::iter::from_fn(|| arrivals.next_if(|index| alarms[*index].raised_s <= now_s)));
            let firing: BTreeSet<usize> =
                alerts.iter().copied().filter(|index| alarms[*index].cleared_s > now_s).collect();
            let has_resolved = firing.len() < alerts.len() && !notified.is_empty();
            if has_resolved || !firing.is_subset(&notified) {
                let changed =
                    alerts.iter().copied().filter(|it| !notified.contains(it) || !firing.contains(it)).collect();
                messages.push(Message { at_s: now_s, alerts, changed });
            }
            // Flushes send nothing until the next alert is raised or cleared, so skip them.
            let raised_s = arrivals.peek().map_or(END_S, |next| alarms[*next].raised_s);
            let change_s = firing.iter().map(|index| alarms[*index].cleared_s).fold(raised_s, i64::min);
            now_s += (change_s - now_s - 1).max(0) / self.interval_s * self.interval_s;
            notified = firing;
        }
    }
}
