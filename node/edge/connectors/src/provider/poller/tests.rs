//! Tests of hours and days of polling, with paused time.

use std::cell::RefCell;
use std::path::Path;

use kvarter_conventions::time::HOUR_S;
use tokio::time::Instant;

use super::*;
use crate::provider::prices::tests::{at, co2, day_ahead, energinet};
use crate::provider::weather::Institute;
use crate::provider::weather::tests::{met_answer, weather};

/// A fake provider. It computes its response from the request's path, the time, and `If-Modified-Since`.
type Server = fn(&str, i64, Option<&str>) -> Result<Answer, Failure>;

struct TestHarness {
    start_s: i64,
    started: Instant,
    server: Server,
    calls: RefCell<Vec<(String, i64)>>,
    readings: RefCell<Vec<Field>>,
    lines: RefCell<Vec<String>>,
    /// The time of each health check, and the problems that the poller reported then.
    checks: RefCell<Vec<(i64, String)>>,
}

impl TestHarness {
    fn new(start: &str, server: Server) -> Self {
        Self {
            start_s: at(start),
            started: Instant::now(),
            server,
            calls: RefCell::default(),
            readings: RefCell::default(),
            lines: RefCell::default(),
            checks: RefCell::default(),
        }
    }

    /// Starts a poller, and kills it after `seconds`.
    async fn run(&self, provider: &impl Provider, cache: &Path, seconds: i64) {
        let poller = Poller::new(provider, self, Cache::new(cache, "a/b", provider.source()), None);
        let time = Duration::from_secs(seconds.cast_unsigned());
        tokio::time::timeout(time, poller.run(&CancellationToken::new())).await.unwrap_err();
    }

    fn calls_to(&self, path: &str) -> Vec<i64> {
        self.calls.borrow().iter().filter(|(called, _)| called.ends_with(path)).map(|(_, time_s)| *time_s).collect()
    }

    fn times_of(&self, attribute: &str) -> Vec<i64> {
        let readings = self.readings.borrow();
        readings.iter().filter(|field| field.name == attribute).map(|field| field.time.unwrap().as_second()).collect()
    }

    fn problems_at(&self, time: &str) -> String {
        self.checks.borrow().iter().rfind(|(time_s, _)| *time_s <= at(time)).unwrap().1.clone()
    }
}

impl Outside for TestHarness {
    fn now_s(&self) -> i64 {
        self.start_s + self.started.elapsed().as_secs().cast_signed()
    }

    fn random(&self) -> u64 {
        7
    }

    async fn call(&self, request: &Request, last_modified: Option<&str>) -> Result<Answer, Failure> {
        self.calls.borrow_mut().push((request.url.path().to_owned(), self.now_s()));
        sleep(Duration::from_secs(2)).await;
        (self.server)(request.url.path(), self.now_s(), last_modified)
    }

    async fn report(&self, fields: Vec<Field>) -> anyhow::Result<Vec<Refusal>> {
        self.readings.borrow_mut().extend(fields);
        Ok(Vec::new())
    }

    fn set_problems(&self, problems: &[String]) {
        self.checks.borrow_mut().push((self.now_s(), problems.join("; ")));
    }

    fn log(&self, line: &str) {
        self.lines.borrow_mut().push(line.to_owned());
    }

    fn warn_once(&self, _subject: &str, _warning: &str) {}
}

/// Simulates the market, which publishes the prices for 2 June (a day in summer time) at the time `published`.
fn market(path: &str, now_s: i64, published: &str) -> Answer {
    let end = if now_s < at(published) { "2026-06-01T22:00" } else { "2026-06-02T22:00" };
    let is_co2 = path.ends_with("CO2EmisProg");
    let body = if is_co2 { co2("2026-06-01T08:00", end) } else { day_ahead("2026-06-01T08:00", end, |_| Some(50.0)) };
    Answer { body: Some(body), ..Answer::default() }
}

fn pauses(times_s: &[i64]) -> Vec<i64> {
    times_s.windows(2).map(|pair| pair[1] - pair[0]).collect()
}

#[tokio::test(start_paused = true)]
async fn one_call_a_day_gives_a_price_each_quarter_hour() {
    let harness = TestHarness::new("2026-06-01T08:07", |path, now_s, _| Ok(market(path, now_s, "2026-06-01T10:50")));
    harness.run(&energinet(&[]), tempfile::tempdir().unwrap().path(), 24 * HOUR_S).await;
    let calls = harness.calls_to("DayAheadPrices");
    assert_eq!(calls.len(), 2);
    assert!((at("2026-06-01T11:01")..at("2026-06-01T11:04")).contains(&calls[1]));
    assert_eq!(harness.times_of("price")[0], at("2026-06-01T08:00"));
    assert_eq!(pauses(&harness.times_of("price")), [900; 96]);
    assert_eq!(harness.times_of("comingPrices").len(), 25 + 1, "each hour, and when tomorrow's arrive");
    assert!(harness.checks.borrow().iter().all(|(_, problems)| problems.is_empty()));
}

#[tokio::test(start_paused = true)]
async fn late_prices_are_asked_for_again_and_are_a_failure_from_four_o_clock() {
    let harness = TestHarness::new("2026-06-01T11:30", |path, now_s, _| Ok(market(path, now_s, "2026-06-01T15:00")));
    harness.run(&energinet(&[]), tempfile::tempdir().unwrap().path(), 5 * HOUR_S).await;
    assert!(pauses(&harness.calls_to("DayAheadPrices")).iter().all(|pause_s| (600..910).contains(pause_s)));
    assert_eq!(harness.problems_at("2026-06-01T13:59"), "");
    assert_eq!(harness.problems_at("2026-06-01T14:01"), "the prices from 2026-06-01T22:00:00Z on are overdue");
    assert_eq!(harness.problems_at("2026-06-01T15:16"), "");
}

#[tokio::test(start_paused = true)]
async fn during_an_outage_known_prices_are_reported_until_they_end_and_calls_become_rare() {
    let harness = TestHarness::new("2026-06-01T10:30", |path, now_s, _| {
        let down = Failure::from("down".to_owned());
        if now_s < at("2026-06-01T10:40") { Ok(market(path, now_s, "2026-06-01T11:00")) } else { Err(down) }
    });
    harness.run(&energinet(&[]), tempfile::tempdir().unwrap().path(), 14 * HOUR_S).await;
    assert_eq!(harness.times_of("price").last(), Some(&at("2026-06-01T21:45")));
    assert_eq!(harness.problems_at("2026-06-01T11:30"), "");
    assert!(harness.problems_at("2026-06-01T11:35").starts_with("DayAheadPrices: down; next call at "));
    assert!(harness.problems_at("2026-06-01T22:01").starts_with("there is no price for this quarter hour"));
    assert!(pauses(&harness.calls_to("DayAheadPrices"))[5..].iter().all(|pause_s| (900..1_210).contains(pause_s)));
}

#[tokio::test(start_paused = true)]
async fn restarts_repeat_the_same_readings_and_keep_to_expires_and_last_modified() {
    let harness = TestHarness::new("2026-06-01T10:01", |_, now_s, last_modified| {
        let body = last_modified.is_none().then(|| met_answer("2026-06-01T10:00", 24));
        assert_eq!(body.is_some(), now_s < at("2026-06-01T10:02"));
        Ok(Answer { body, expires_s: Some(now_s + 2_700), last_modified: Some("then".to_owned()), ..Answer::default() })
    });
    let cache = tempfile::tempdir().unwrap();
    for _ in 0..120 {
        harness.run(&weather(Institute::Met), cache.path(), 30).await;
    }
    assert_eq!(pauses(&harness.calls_to("complete")), [2 + 2_700 + 7], "the call, Expires, and jitter");
    let mut temperatures = harness.readings.borrow().clone();
    temperatures.retain(|field| field.name == "temperature");
    temperatures.dedup();
    assert_eq!(temperatures.len(), 7, "one for each ten minutes");
}

#[tokio::test(start_paused = true)]
async fn retry_after_holds_over_restarts() {
    let harness = TestHarness::new("2026-06-01T10:01", |_, now_s, _| {
        Err(Failure { retry_at_s: Some(now_s + 1_000), is_answered: true, .."429".to_owned().into() })
    });
    let cache = tempfile::tempdir().unwrap();
    for _ in 0..11 {
        harness.run(&weather(Institute::Dmi), cache.path(), 100).await;
    }
    assert_eq!(pauses(&harness.calls_to("position")), [1_002]);
}

#[tokio::test(start_paused = true)]
async fn a_process_that_is_killed_in_each_call_or_has_no_cache_calls_at_most_once_a_minute() {
    let harness = TestHarness::new("2026-06-01T10:01", |_, _, _| Ok(Answer::default()));
    let cache = tempfile::tempdir().unwrap();
    for _ in 0..100 {
        harness.run(&weather(Institute::Dmi), cache.path(), 1).await;
    }
    assert_eq!(pauses(&harness.calls_to("position")), [60]);
    let no_directory = tempfile::NamedTempFile::new().unwrap();
    harness.run(&weather(Institute::Dmi), no_directory.path(), 59).await;
    assert_eq!(harness.calls_to("position").len(), 2);
    harness.run(&weather(Institute::Dmi), no_directory.path(), 61).await;
    assert_eq!(harness.calls_to("position").len(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_short_outage_is_logged_once_and_is_no_failure_while_data_remains() {
    let harness = TestHarness::new("2026-06-01T10:01", |_, now_s, _| {
        if (at("2026-06-01T10:30")..at("2026-06-01T10:40")).contains(&now_s) {
            return Err(Failure::from("429".to_owned()));
        }
        Ok(Answer { body: Some(met_answer("2026-06-01T10:00", 24)), ..Answer::default() })
    });
    harness.run(&weather(Institute::Met), tempfile::tempdir().unwrap().path(), 3 * HOUR_S).await;
    assert!(harness.checks.borrow().iter().all(|(_, problems)| problems.is_empty()));
    let expected = [
        "the forecast begins at 2026-06-01T10:00:00Z",
        "Locationforecast: 429; the known data is used until a call succeeds",
    ];
    assert_eq!(*harness.lines.borrow(), expected);
}

#[tokio::test(start_paused = true)]
async fn a_failed_call_is_a_failure_at_once_if_data_is_lacking() {
    let harness = TestHarness::new("2026-06-01T10:01", |_, _, _| Err(Failure::from("429".to_owned())));
    harness.run(&weather(Institute::Met), tempfile::tempdir().unwrap().path(), 30).await;
    assert!(harness.problems_at("2026-06-01T10:02").starts_with("there is no forecast yet; Locationforecast: 429"));
}
