//! Tests of the audit log of one or a few nodes, on real files and with a clock that the test sets.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use kvarter_cluster::{Clock, Ports, Timestamp};
use kvarter_conventions::time::DAY_S;
use tempfile::TempDir;

use super::attempts::{ALARM_DENIALS_MIN, CALLER_ATTEMPTS_MAX, PERIOD};
use super::drills::LISTED_MAX;
use super::files::{FileIndex, Files};
use super::{AuditFilter, AuditLog, AuditPage, Entry, Outcome, copies, search};
use crate::config;

const CONFIG: config::Audit = config::Audit { days: 400, bytes: 1 << 30 };

struct SetClock(AtomicI64);

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::Relaxed))
    }
}

struct Harness {
    directory: TempDir,
    clock: Arc<SetClock>,
}

impl Harness {
    /// Creates a harness whose clock starts at 2027-01-15 08:00 UTC.
    fn new() -> Self {
        Self { directory: TempDir::new().unwrap(), clock: Arc::new(SetClock(1_800_000_000_000_000.into())) }
    }

    fn open(&self, node: &str, config: config::Audit) -> Arc<AuditLog> {
        let ports = Ports { clock: self.clock.clone(), ..Ports::system() };
        Arc::new(AuditLog::open(self.directory.path().join(node), config, ports).unwrap())
    }

    fn pass(&self, seconds: i64) {
        self.clock.0.fetch_add(seconds * 1_000_000, Ordering::Relaxed);
    }
}

fn change(summary: &str) -> Entry {
    Entry { summary: summary.to_owned(), outcome: Outcome::Done, ..Entry::default() }
}

fn denial(subject: &str, summary: &str) -> Entry {
    Entry { subject: subject.to_owned(), outcome: Outcome::Denied, ..change(summary) }
}

fn all(log: &AuditLog) -> AuditPage {
    log.write_with_counts().unwrap();
    search::page(log.files(), &AuditFilter::default(), None, usize::MAX).unwrap()
}

fn summaries(page: &AuditPage) -> Vec<&str> {
    page.entries.iter().map(|entry| &*entry.summary).collect()
}

async fn copy(from: &Arc<AuditLog>, to: &Arc<AuditLog>) {
    copies::fetch_by(to, true, |request| async { Some(from.answer_peer(request).await) }).await.unwrap();
}

#[test]
fn files_of_the_first_format_are_read() {
    let files = Files::open(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/audit/fixture")).unwrap();
    let page = search::page(&files, &AuditFilter::default(), None, 10).unwrap();
    let outcomes: Vec<_> = page.entries.iter().map(|entry| (entry.outcome, entry.count)).collect();
    let expected =
        [(Outcome::Done, None), (Outcome::Denied, Some(40)), (Outcome::Unknown, None), (Outcome::Refused, None)];
    assert_eq!(outcomes, expected);
    assert_eq!(page.warnings, ["node 1 could not write 12 entries before 2027-01-15T08:00:03Z"]);
    let lines = include_str!("fixture/2027-01-15.changes.00000000000000a1.jsonl");
    assert_eq!(Some(&*serde_json::to_string(&page.entries[0]).unwrap()), lines.lines().next());
}

#[tokio::test]
async fn a_new_node_gets_the_entries_of_a_lost_one_and_pages_continue_on_any_node() {
    let harness = Harness::new();
    let [lost, other, new] = ["lost", "other", "new"].map(|node| harness.open(node, CONFIG));
    let expected: Vec<_> = (0..20).map(|number| number.to_string()).collect();
    for (number, summary) in expected.iter().enumerate() {
        if number % 3 == 0 { &other } else { &lost }.record(change(summary));
        copy(&lost, &other).await;
        harness.pass(DAY_S / 7);
    }
    copy(&other, &new).await;
    let mut seen = Vec::new();
    let mut cursor = None;
    for log in [&new, &other].into_iter().cycle().take(7) {
        let page = search::page(log.files(), &AuditFilter::default(), cursor, 3).unwrap();
        seen.extend(page.entries.into_iter().map(|entry| entry.summary));
        cursor = page.next;
    }
    assert_eq!(seen, expected);
    assert!(cursor.is_none());
}

#[test]
fn a_search_for_a_twin_shows_only_its_own_change_of_a_list() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let objects = ["a", "b", "c"].map(|name| format!("districts/quay/devices/{name}")).to_vec();
    let method = "BatchRegisterDevices".to_owned();
    let released = Entry { objects: objects.clone(), method, ..change("level=1 level=2 level=3") };
    log.record(Entry { changes: ["level=1", "level=2", "level=3"].map(str::to_owned).to_vec(), ..released.clone() });
    log.record(released);
    assert_eq!(summaries(&all(&log)), ["level=1 level=2 level=3"; 2]);
    for (twins, expected) in [(&objects[1..2], "level=2"), (&objects[1..], "quay/b: level=2; quay/c: level=3")] {
        let filter = AuditFilter { twins: twins.iter().cloned().collect(), ..AuditFilter::default() };
        let page = search::page(log.files(), &filter, None, 10).unwrap();
        assert_eq!(summaries(&page), [expected, "(values of 3 devices together) level=1 level=2 level=3"]);
    }
}

#[test]
fn a_filter_keeps_only_the_wanted_entries_and_objects() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let objects = ["districts/a/devices/lamp", "districts/ab/devices/lamp"].map(str::to_owned);
    log.record(Entry { objects: objects.to_vec(), method: "IssueCommands".to_owned(), ..change("dim") });
    harness.pass(1);
    log.record(denial("client:x", "read"));
    let second_us = all(&log).entries[1].time_us;
    let found = |filter| search::page(log.files(), &filter, None, 10).unwrap();
    let any = AuditFilter::default;
    assert_eq!(found(AuditFilter { district: Some("a".to_owned()), ..any() }).entries[0].objects, objects[..1]);
    let cases = [
        (AuditFilter { twins: [objects[1].clone()].into(), ..any() }, "dim"),
        (AuditFilter { method: "issuecommands".to_owned(), ..any() }, "dim"),
        (AuditFilter { end_us: Some(second_us), ..any() }, "dim"),
        (AuditFilter { begin_us: Some(second_us), ..any() }, "read"),
        (AuditFilter { subject: Some("client:x".to_owned()), ..any() }, "read"),
        (AuditFilter { outcome: Some(Outcome::Denied), ..any() }, "read"),
    ];
    for (filter, expected) in cases {
        assert_eq!(summaries(&found(filter)), [expected]);
    }
}

#[test]
fn a_flood_of_denials_is_counted_in_few_entries_and_hides_no_other_caller() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    (0..10_000).for_each(|number| log.record(denial("client:flood", &(number % 1_000).to_string())));
    log.record(denial("client:other", "once"));
    let page = all(&log);
    assert_eq!(page.entries.len(), 2 * CALLER_ATTEMPTS_MAX + 2);
    assert_eq!(page.entries.iter().map(|entry| entry.count.unwrap_or(1)).sum::<u64>(), 10_001);
    assert!(summaries(&page).contains(&"once"));

    (0..10_000).for_each(|number| log.record(Entry { address: number.to_string(), ..denial("", "") }));
    let entries = all(&log).entries;
    assert!(entries.len() < 500, "{}", entries.len());
    assert_eq!(entries.iter().map(|entry| entry.count.unwrap_or(1)).sum::<u64>(), 20_001);
}

#[test]
fn a_count_that_is_written_later_includes_the_time_of_its_last_call() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    log.record(denial("client:agency", "read"));
    harness.pass(1);
    log.record(denial("client:agency", "read"));
    harness.pass(180);
    assert_eq!(summaries(&all(&log)), ["read", "read (repeated, last at 2027-01-15T08:00:01Z)"]);
}

#[test]
fn repeats_of_an_unknown_token_are_recorded_but_only_many_different_ones_are_a_complaint() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let deny = |token: u64| log.record(Entry { unknown_token: Some(token), ..denial("", "") });
    (0..100).for_each(|_| deny(0));
    assert_eq!(log.complaints(), [""; 0]);
    assert_eq!(all(&log).entries.iter().map(|entry| entry.count.unwrap_or(1)).sum::<u64>(), 100);
    (1..ALARM_DENIALS_MIN).for_each(deny);
    assert_eq!(log.complaints().len(), 1);
}

#[test]
fn many_denials_are_a_complaint_that_ends_by_itself() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    (0..100).for_each(|_| log.record(Entry { outcome: Outcome::Refused, ..denial("client:clumsy", "") }));
    (1..ALARM_DENIALS_MIN).for_each(|_| log.record(denial("client:x", "")));
    assert_eq!(log.complaints(), [""; 0]);
    log.record(denial("client:x", ""));
    for _ in 0..2 {
        assert_eq!(log.complaints(), ["it denies many calls, of client:x: see `kvarter audit --denied`"]);
        harness.pass(PERIOD.as_secs().cast_signed());
        log.write().unwrap();
    }
    assert_eq!(log.complaints(), [""; 0]);
}

#[tokio::test]
async fn expired_days_are_deleted_and_not_copied_again() {
    let harness = Harness::new();
    let [log, other] = ["node", "other"].map(|node| harness.open(node, config::Audit { days: 2, ..CONFIG }));
    for summary in ["expired", "kept", "new"] {
        log.record(change(summary));
        copy(&log, &other).await;
        harness.pass(DAY_S);
    }
    log.prune().unwrap();
    copy(&other, &log).await;
    assert_eq!(summaries(&all(&harness.open("node", CONFIG))), ["kept", "new"]);
}

#[tokio::test]
async fn a_full_log_deletes_attempts_instead_of_changes_and_warns_about_it() {
    let harness = Harness::new();
    let large = harness.open("large", CONFIG);
    for entry in [change("old"), denial("client:x", "newer"), change("today")] {
        harness.pass(DAY_S);
        large.record(entry);
    }
    large.write().unwrap();
    let config = config::Audit { bytes: large.files().index(FileIndex::bytes) - 1, ..CONFIG };
    let full = harness.open("full", config);
    copy(&large, &full).await;
    assert!(full.complaints()[0].contains("nearly full"));
    full.prune().unwrap();

    let restarted = harness.open("full", config);
    copy(&large, &restarted).await;
    let page = all(&restarted);
    assert_eq!(summaries(&page), ["old", "today"]);
    assert_eq!(page.warnings, ["entries up to 2027-01-17 were deleted for lack of room: see `audit.bytes`"]);
}

#[test]
fn entries_wait_while_the_disk_fails() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let obstacle = harness.directory.path().join("node");
    fs::write(&obstacle, "").unwrap();
    log.record(change("first"));
    log.write().unwrap_err();
    assert!(log.complaints()[0].contains("cannot write"));
    fs::remove_file(obstacle).unwrap();
    log.record(change("second"));
    assert_eq!(summaries(&all(&log)), ["first", "second"]);
    assert_eq!(log.complaints(), [""; 0]);
}

#[test]
fn a_damaged_line_is_reported_and_an_unfinished_one_is_not() {
    let harness = Harness::new();
    let line = serde_json::to_string(&change("sound")).unwrap();
    let name = "2027-01-15.changes.01.jsonl";
    let read = |content: String| {
        fs::write(harness.directory.path().join(name), content).unwrap();
        all(&harness.open("", CONFIG))
    };
    let torn = read(format!("{line}\n{}", &line[..20]));
    assert_eq!((summaries(&torn), torn.warnings.len()), (vec!["sound"], 0));
    let damaged = read(format!("\0\0\n{line}\n"));
    assert_eq!(summaries(&damaged), ["sound"]);
    assert_eq!(damaged.warnings, [format!("the file audit/{name} has damaged lines")]);
}

#[test]
fn ten_years_leave_as_many_files_and_bytes_as_two() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let size_after = |years: u32| {
        for _quarter in 0..4 * years {
            harness.pass(91 * DAY_S);
            log.record(change("set"));
            log.record(denial("client:x", "set"));
            log.write().unwrap();
            log.prune().unwrap();
        }
        let files = fs::read_dir(harness.directory.path().join("node")).unwrap().count();
        log.files().index(|index| (files, index.lengths.len(), index.bytes()))
    };
    let after_two = size_after(2);
    assert_eq!(size_after(8), after_two);
}

#[test]
fn only_the_routine_calls_of_a_drill_are_counted() {
    let harness = Harness::new();
    let log = harness.open("node", CONFIG);
    let call = |method: &str, district: &str| {
        let objects = vec![format!("districts/{district}/devices/lamp")];
        Entry { method: method.to_owned(), objects, ..change("dim") }
    };
    let calls = LISTED_MAX + 5;
    for _ in 0..calls {
        log.record(call("PatchDesired", "drill-0"));
        log.record(call("PatchDesired", "quay"));
        log.record(call("BatchRegisterDevices", "drill-0"));
    }
    log.record(Entry { subject: "client:other".to_owned(), ..call("PatchDesired", "drill-0") });
    log.record(Entry { outcome: Outcome::Denied, ..call("PatchDesired", "drill-0") });
    harness.pass(60);
    log.record(call("PatchDesired", "drill-0"));
    let (counts, listed): (Vec<_>, Vec<_>) = all(&log).entries.into_iter().partition(|entry| entry.count.is_some());
    assert_eq!(listed.len(), LISTED_MAX + 2 * calls + 3);
    assert_eq!((counts.len(), counts[0].count), (1, Some(5)));
    assert_eq!(counts[0].objects, ["districts/drill-0"]);
}

#[test]
fn entries_that_a_restart_finds_unwritten_leave_one_warning_and_those_written_late_leave_none() {
    let harness = Harness::new();
    let warnings_after_a_restart = || {
        let log = harness.open("one", CONFIG);
        log.report_gap(1);
        log.write().unwrap();
        search::page(log.files(), &AuditFilter::default(), None, 10).unwrap().warnings
    };
    for (is_written_late, expected) in [(true, 0), (false, 1)] {
        let log = harness.open("one", CONFIG);
        let known = log.files().index(|index| index.lengths.clone());
        log.record(change("first"));
        log.write().unwrap();
        let own = log.files().index(|index| index.lengths.keys().find(|name| !known.contains_key(*name)).cloned());
        let (file, aside) =
            (harness.directory.path().join("one").join(own.unwrap()), harness.directory.path().join("aside"));
        fs::rename(&file, &aside).unwrap();
        fs::create_dir(&file).unwrap();
        log.record(change("second"));
        log.write().unwrap_err();
        fs::remove_dir(&file).unwrap();
        fs::rename(&aside, &file).unwrap();
        if is_written_late {
            log.write().unwrap();
        }
        assert_eq!(warnings_after_a_restart().len(), expected);
    }
    let warnings = warnings_after_a_restart();
    assert!(warnings.len() == 1 && warnings[0].starts_with("node 1 has lost entries"), "{warnings:?}");
}
