//! Leases of a few processes on one twin, second by second.

use super::*;
use crate::twin::INSTANCES_MAX;

/// A twin as a shard keeps it.
pub(super) fn answer(twin: &mut Content, call: Call) -> Answer {
    match call {
        Call::Read => Answer::Read(twin.clone()),
        Call::Write(content) if content.version != twin.version => Answer::Conflict,
        Call::Write(content) => {
            *twin = Content { version: content.version + 1, ..content };
            Answer::Written { version: twin.version }
        }
    }
}

pub(super) fn enrolled() -> Content {
    Content { version: 1, status: Some(Status::Waiting), ..Content::default() }
}

struct Town {
    twin: Content,
    now: Instant,
    wall_s: i64,
    log: Vec<String>,
}

impl Town {
    fn new() -> Self {
        Self { twin: enrolled(), now: Instant::now(), wall_s: 1_000, log: Vec::new() }
    }

    /// A process that has made its first calls.
    fn start(&mut self, id: &str, server: &str, is_everywhere: bool) -> Lease {
        let mut lease = Lease::new(id.to_owned(), server, is_everywhere, self.now);
        self.settle(&mut lease, Intent::Acquire, false);
        lease
    }

    /// A holder on `kv1`, and a standby on `kv2`.
    fn with_pair() -> (Self, Lease, Lease) {
        let mut town = Self::new();
        let holder = town.start("a", "kv1", false);
        let standby = town.start("b", "kv2", false);
        (town, holder, standby)
    }

    fn settle(&mut self, lease: &mut Lease, intent: Intent, is_failing: bool) {
        while let Some(call) = lease.next_call(intent, is_failing, self.now, self.wall_s) {
            self.log.extend(lease.on_answer(answer(&mut self.twin, call), self.now));
        }
    }

    /// Only the processes in `leases` reach the cluster.
    fn pass(&mut self, seconds: u32, leases: &mut [&mut Lease]) {
        for _ in 0..seconds {
            self.now += Duration::from_secs(1);
            self.wall_s += 1;
            for lease in &mut *leases {
                self.settle(lease, Intent::Acquire, false);
            }
        }
    }

    fn rows(&self) -> Vec<String> {
        self.twin.instances.iter().map(|row| format!("{} {}", row.server, row.status)).collect()
    }
}

#[test]
fn a_standby_takes_over_after_the_term_of_a_silent_holder() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    assert_eq!(town.rows(), ["kv1 running", "kv2 standby"]);
    town.pass(11, &mut [&mut standby]);
    assert!(holder.may_write(town.now));
    town.pass(1, &mut [&mut standby]);
    assert!(!holder.may_write(town.now) && holder.is_holder());
    town.pass(3, &mut [&mut standby]);
    assert!(!standby.may_write(town.now));
    town.pass(1, &mut [&mut standby, &mut holder]);
    assert!(standby.may_write(town.now) && !holder.is_holder());
    assert_eq!(town.rows(), ["kv2 running", "kv1 standby"]);
    let moved = ["runs here now; kv1 has not renewed its lease for 16 s", "stops here; kv2 has taken its lease"];
    assert_eq!(town.log[2..], moved);
}

#[test]
fn a_term_counts_from_the_sending_of_its_renewal() {
    let mut town = Town::new();
    let mut lease = Lease::new("a".to_owned(), "kv1", false, town.now);
    for delay in [Duration::ZERO, TERM] {
        let call = lease.next_call(Intent::Acquire, false, town.now, 0).unwrap();
        lease.on_answer(answer(&mut town.twin, call), town.now + delay);
    }
    assert!(lease.is_holder() && !lease.may_write(town.now + TERM));
}

#[test]
fn a_holder_renews_at_once_after_a_conflict_and_an_idle_town_writes_little() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    town.pass(3, &mut [&mut holder]);
    town.twin.version += 1;
    holder.read_at += READ_INTERVAL;
    town.pass(1, &mut [&mut holder]);
    assert_eq!(holder.term_end(), Some(town.now + TERM));
    let version = town.twin.version;
    town.pass(60, &mut [&mut holder, &mut standby]);
    assert_eq!(town.twin.version - version, 15 + 3);
}

#[test]
fn a_holder_keeps_its_lease_through_an_outage_of_the_cluster() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    town.pass(60, &mut []);
    town.pass(5, &mut [&mut standby]);
    town.pass(30, &mut [&mut standby, &mut holder]);
    assert!(holder.may_write(town.now));
    assert_eq!(town.log.len(), 2, "{:?}", town.log);
}

#[test]
fn a_freed_lease_is_taken_at_the_next_read() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    town.settle(&mut holder, Intent::Leave, false);
    assert!(holder.has_left() && !holder.may_write(town.now));
    assert_eq!(town.twin.status, Some(Status::Waiting));
    town.pass(2, &mut [&mut standby]);
    assert_eq!(town.rows(), ["kv2 running"]);
}

#[test]
fn a_holder_that_yields_leaves_the_part_failing_and_counts_each_failure_once() {
    let (mut town, mut holder, _standby) = Town::with_pair();
    town.pass(2, &mut [&mut holder]);
    assert!(holder.has_standby(town.now));
    holder.on_failure("no route", 5);
    holder.on_failure("no\nbroker", 7);
    town.settle(&mut holder, Intent::Yield, true);
    assert_eq!(town.twin.status, Some(Status::Failing));
    assert_eq!(town.rows(), ["kv1 standby", "kv2 standby"]);
    town.pass(40, &mut [&mut holder]);
    assert_eq!((town.twin.restarts, town.twin.last_failure.as_str(), town.twin.failed_s), (2, "no broker", 7));
    assert!(!holder.has_standby(town.now), "it has not refreshed its row");
}

#[test]
fn a_second_process_on_a_server_is_a_standby_like_any_other() {
    let mut town = Town::new();
    let mut first = town.start("a", "kv1", false);
    let mut second = town.start("b", "kv1", false);
    town.pass(60, &mut [&mut first, &mut second]);
    assert_eq!(town.rows(), ["kv1 running", "kv1 standby"]);
    assert!(!second.may_write(town.now));
    town.pass(16, &mut [&mut second]);
    assert_eq!(town.rows(), ["kv1 running"]);
    assert!(second.may_write(town.now));
}

#[test]
fn a_lease_twin_that_was_rolled_back_is_not_taken_before_a_full_term_has_passed() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    town.pass(4, &mut [&mut holder, &mut standby]);
    town.twin = enrolled();
    town.pass(17, &mut [&mut standby]);
    assert!(!standby.may_write(town.now));
    town.pass(1, &mut [&mut standby]);
    assert!(standby.may_write(town.now));
}

#[test]
fn a_part_that_runs_everywhere_has_a_row_for_each_server_that_is_seen() {
    let mut town = Town::new();
    let mut lost = town.start("a", "kv1", true);
    let mut other = town.start("b", "kv2", true);
    town.settle(&mut lost, Intent::Keep, true);
    assert_eq!(town.rows(), ["kv1 failing", "kv2 running"]);
    assert_eq!((town.twin.status, town.twin.holder.as_str()), (Some(Status::Failing), ""));
    town.pass(34, &mut [&mut other]);
    assert_eq!(town.rows(), ["kv2 running"]);
    assert_eq!(town.twin.status, Some(Status::Running));
    assert!(town.wall_s - town.twin.renewed_s <= 4);
    assert!(lost.may_write(town.now));
    town.settle(&mut other, Intent::Leave, false);
    assert_eq!((town.twin.status, town.twin.instances.len()), (Some(Status::Waiting), 0));
}

#[test]
fn standbys_beyond_the_limit_are_not_listed_and_never_displace_the_holder() {
    let mut town = Town::new();
    for number in (10..30).rev() {
        town.start(&number.to_string(), &format!("kv{number}"), false);
    }
    assert_eq!(town.rows().len(), INSTANCES_MAX);
    assert_eq!(town.twin.servers(), "kv29");
}

#[test]
fn the_twin_has_the_settings_of_the_holder_and_not_those_of_a_standby() {
    let (mut town, mut holder, mut standby) = Town::with_pair();
    holder.on_settings("new");
    town.settle(&mut holder, Intent::Acquire, false);
    standby.on_settings("old");
    town.settle(&mut standby, Intent::Acquire, false);
    assert_eq!(town.twin.settings_digest, "new");
}

#[test]
fn the_earliest_certificate_of_the_live_processes_counts() {
    let mut town = Town::new();
    let mut first = town.start("a", "kv1", true);
    let mut second = town.start("b", "kv2", true);
    second.on_certificate(Some(200));
    for (own_s, earliest_s) in [(Some(100), 100), (Some(300), 200), (None, 200), (Some(50), 50)] {
        first.on_certificate(own_s);
        town.pass(25, &mut [&mut first, &mut second]);
        for _ in 0..45 {
            town.pass(1, &mut [&mut first, &mut second]);
            assert_eq!(town.twin.certificate_end_s, Some(earliest_s));
        }
    }
    town.pass(60, &mut [&mut second]);
    assert_eq!(town.twin.certificate_end_s, Some(200));
}
