//! `kvarter connect poll`: fetches JSON from a web API at an interval, and reads it with a mapping.
//!
//! Start at [`Poll::run`]. [`progress`] chooses a [`window`] of time, [`api`] fetches all its pages, and [`page`] reads
//! each. [`rows`] adds each device's details, puts the rows in order, and leaves out those that the last answer had. The
//! position in the connector's twin advances only when all earlier rows are committed, so any server can continue from
//! there.

mod api;
mod page;
mod progress;
mod restore;
mod rows;
#[cfg(test)]
mod tests;
mod window;

use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::{SignedDuration, Timestamp};
use kvarter_api::{Client, ClusterClock};
use kvarter_conventions::time::{DAY, HOUR};
use kvarter_kit::{log, parse_duration, random, through_outages};
use kvarter_records::kinds::connector::POLLED_UNTIL;
use tokio::time::{Instant, sleep};

use self::api::{Api, ApiArguments, Pages, PagingDoubt, Walk};
use self::page::{Page, Reader};
use self::progress::{Limits, Outcome, Progress};
pub(crate) use self::restore::restored_position;
use self::rows::{Details, Row, Seen, fingerprint, in_order, message};
use self::window::{Window, WindowArguments, Windows};
use crate::arguments::positive_duration;
use crate::connector::{Connector, Description, Kinds, Kit};
use crate::health::{self, Health};
use crate::key_error::{require, suspect};
use crate::mapping::{Mapping, MappingArguments, Transport, Untimed};
use crate::naming::Naming;
use crate::observation::{Message, shortened};
use crate::provider::fetch::{Failure, FailureKind};

/// Upper limit for the pause that a server can request with `Retry-After`. Quotas often count by the day.
const RETRY_AFTER_MAX: Duration = DAY;
/// By default, an API counts as stale after this many polls without a newer value, but not within an hour.
const STALE_POLLS: u32 = 3;
/// A longer pause between polls becomes part of the devices' expected delay, so that they do not count as silent. An
/// answer's `ttl` extends the pause to at most this, which is also the age that GBFS allows for a station's status.
const PROMPT_PAUSE: Duration = Duration::from_mins(5);
/// The check for a page 0 costs up to two calls. It is repeated, since a passing failure of the API hides that page.
const PAGE_CHECK_PAUSE: Duration = HOUR;
/// A mapping reads a local time that occurs twice as the one nearer to a reference. With the reference this far before
/// the end of the window, it chooses the later one only if that is at most five minutes after the end.
const REFERENCE_AGE: SignedDuration = SignedDuration::from_mins(25);

const EXAMPLES: &str = "\
Examples:
  kvarter connect poll --try answer.json --mapping garages.yaml --district centre
  kvarter connect poll --try-live --url https://parking.example/garages --mapping garages.yaml --district centre
  kvarter connect poll --url 'https://parking.example/counts?from={since}&to={until}' --next-page /next \\
    --header-file key.txt --mapping garages.yaml --district centre
  kvarter connect poll --format gbfs --url https://bikes.example/station_status.json \\
    --details-url https://bikes.example/station_information.json --district centre

With {since} in the address, each call asks for the time since the last success, so an outage is caught up. Values that \
come again are stored once, and a changed value replaces the one of its time. Pages and redirects are followed only within the same server.";

/// Fetch JSON from a web API at an interval, such as a vendor's cloud or a GBFS feed
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PollCommand {
    /// Call the API once, show what its answer would become, and change nothing
    #[arg(long)]
    pub(crate) try_live: bool,
    #[command(flatten)]
    pub(crate) arguments: PollArguments,
}

#[derive(Debug, clap::Args)]
pub(crate) struct PollArguments {
    #[command(flatten)]
    api: ApiArguments,
    #[command(flatten)]
    mapping: MappingArguments,
    /// Pause between two polls
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = positive_duration)]
    every: Duration,
    /// How old a value may be when the API first has it. Each window reaches back that much further
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    delay: Duration,
    /// The source counts as failing if its newest value is older than this, beyond --delay [default: 1h, or three polls]
    #[arg(long, value_name = "TIME", value_parser = positive_duration)]
    stale_after: Option<Duration>,
    #[command(flatten)]
    window: WindowArguments,
}

pub(crate) struct Poll {
    /// `None` only in a dry run with a file (`--try`).
    api: Option<Api>,
    mapping: Mapping,
    windows: Windows,
    limits: Limits,
    delay: Duration,
    /// The age of the newest value from which the API counts as stale.
    stale_age: Duration,
    /// Gives the ends of all windows. It is the machine's clock until `load` has reached the cluster.
    clock: ClusterClock,
}

/// What a running poll remembers of its earlier answers.
#[derive(Default)]
struct Memory {
    details: Details,
    seen: Seen,
    /// When a poll with rows last passed the check for a page 0.
    checked_at: Option<Instant>,
    /// The API has served all pages before this index, so its limit on pages is not among them.
    depth_max: usize,
}

impl PollArguments {
    pub(crate) fn connector(self, has_recording: bool) -> anyhow::Result<Poll> {
        let api = if has_recording { None } else { Some(self.api.api()?) };
        let is_idle = self.window.has_format() && api.as_ref().is_some_and(|api| !api.has_window());
        require(!is_idle, "window_format", "--window-format needs {since} in the address")?;
        let stale_after = self.stale_after.unwrap_or(self.every.saturating_mul(STALE_POLLS).max(HOUR));
        Ok(Poll {
            limits: self.window.limits(api.as_ref().map_or("", Api::address), self.every, self.delay),
            api,
            mapping: self.mapping.load(None)?,
            windows: self.window.windows()?,
            delay: self.delay,
            stale_age: stale_after.saturating_add(self.delay),
            clock: ClusterClock::default(),
        })
    }
}

impl Connector for Poll {
    fn describe(&self) -> Description {
        let origin = self.api.as_ref().map_or_else(|| "a file".to_owned(), Api::origin);
        let is_late = !self.delay.is_zero() || self.limits.every > PROMPT_PAUSE;
        Description {
            source: format!("JSON from {origin}"),
            has_availability: false,
            expected_delay: is_late.then(|| self.delay.saturating_add(self.limits.every)),
            ..self.mapping.describe("poll")
        }
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        self.mapping.check(kinds)?;
        self.mapping.idle_keys(kinds, Transport::Poll).iter().for_each(|idle| log(format_args!("warning: {idle}")));
        Ok(())
    }

    async fn probe(&self) -> anyhow::Result<()> {
        let now = self.now();
        let window = Progress::new(self.limits, Some(now), now).next(now);
        let address = self.windows.fill(self.api().address(), window);
        let probed = Box::pin(self.api().probe(&address, self.reader(now))).await;
        Ok(probed.map_err(|failure| suspect(failure.suspected_keys, failure.reason))?)
    }

    async fn load(&mut self, client: &Client, _naming: &Naming) -> anyhow::Result<()> {
        self.clock = client.clock().clone();
        // The attribute is all that a window needs. A cluster has it even while its upgrade is held.
        if self.api.as_ref().is_some_and(Api::has_window) {
            let kind = through_outages(|| client.kind(health::KIND)).await?;
            let keeps_position = kind.attributes.iter().any(|attribute| attribute.name == POLLED_UNTIL.key.name);
            ensure!(keeps_position, "the cluster cannot store the end of a window yet: finish its upgrade");
        }
        Ok(())
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let page = Page::read(recording, self.reader(self.now()), shortened);
        let page = page.map_err(|failure| anyhow::Error::msg(failure.reason))?;
        Ok(in_order(page.rows, &self.mapping).into_iter().map(message).collect())
    }

    async fn run(self, mut kit: Kit<'_>) -> anyhow::Result<()> {
        kit.orders.close();
        let started = self.now();
        let mut memory = Memory::default();
        let (position, mut restores) = kit.health.polled_until();
        let mut progress = Progress::new(self.limits, position, started);
        loop {
            let (position, restores_now) = kit.health.polled_until();
            if restores_now != restores {
                restores = restores_now;
                progress = Progress::new(self.limits, position, self.now());
                memory.seen = Seen::default();
            }
            let window = progress.next(self.now());
            // The first position is stored too, so that an outage before the first success is caught up.
            self.report_position(&mut progress, restores, &kit.health);
            let Some(fetched) = Box::pin(self.fetch_and_store(window, &mut memory, &kit)).await? else { return Ok(()) };
            let skipped = progress.skipped;
            let now = self.now();
            let pause = progress.record(window, self.outcome(&fetched), now, random());
            if let Some(Window { since, until }) = progress.skipped.filter(|last| Some(*last) != skipped) {
                let reason = format!("skipped up to {until:.0}, since the API finds no rows for it");
                kit.health.keep_refusal(&format!("the period from {since:.0}"), &reason);
            }
            self.report_position(&mut progress, restores, &kit.health);
            let staleness = self.staleness(memory.seen.newest().unwrap_or(started), now);
            let is_quiet = kit.stop.run_until_cancelled(Box::pin(self.is_quiet(window, &fetched, &progress))).await;
            match (is_quiet, staleness) {
                (None, _) => return Ok(()),
                (Some(true), None) => kit.health.succeed(),
                (Some(true), Some(problem)) => kit.health.fail_at_source(problem),
                (Some(false), staleness) => report_status(&fetched, &progress, staleness, &kit.health),
            }
            if kit.stop.run_until_cancelled(sleep(self.adjusted_pause(pause, &fetched))).await.is_none() {
                return Ok(());
            }
        }
    }
}

/// What remains of a window's pages once their rows are stored.
struct Stored {
    has_rows: bool,
    doubt: Option<PagingDoubt>,
    ttl: Option<Duration>,
}

impl Poll {
    /// Runs the call of `--try-live`: returns the messages of the poll that a new connector would make first,
    /// and a summary of its pages.
    pub(crate) async fn live_messages(&self) -> anyhow::Result<(Vec<Message>, String)> {
        let now = self.now();
        let window = Progress::new(self.limits, None, now).next(now);
        let pages = Box::pin(self.fetch(window, None, &mut Memory::default())).await;
        let pages = pages.map_err(|failure| anyhow::Error::msg(failure.reason))?;
        ensure!(!pages.rows.is_empty(), "the answer has no rows{}", pages.remark());
        let summary = pages.summary();
        Ok((pages.rows.into_iter().map(message).collect(), summary))
    }

    fn now(&self) -> Timestamp {
        kvarter_kit::time::of(&self.clock)
    }

    fn api(&self) -> &Api {
        self.api.as_ref().expect("it is no dry run with a file")
    }

    /// Returns the reader for the answers for a window that ends at `until`.
    fn reader(&self, until: Timestamp) -> Reader<'_> {
        let has_window = self.api.as_ref().is_some_and(Api::has_window);
        let untimed = if has_window { Untimed::Refused } else { Untimed::RefusedIfNull };
        Reader { mapping: &self.mapping, untimed, reference: until - REFERENCE_AGE }
    }

    /// Fetches and stores each portion of the pages of `window`. Returns `None` if the connector is stopped.
    async fn fetch_and_store(
        &self,
        window: Window,
        memory: &mut Memory,
        kit: &Kit<'_>,
    ) -> anyhow::Result<Option<Result<Stored, Failure>>> {
        let mut stored = Stored { has_rows: false, doubt: None, ttl: None };
        let mut rest = None;
        loop {
            let pages = match kit.stop.run_until_cancelled(Box::pin(self.fetch(window, rest, memory))).await {
                Some(Ok(pages)) => pages,
                Some(Err(failure)) => return Ok(Some(Err(failure))),
                None => return Ok(None),
            };
            stored.has_rows |= !pages.rows.is_empty();
            stored.doubt = pages.doubt;
            stored.ttl = pages.ttl;
            store(memory.seen.new_rows(pages.rows, self.now()), &mut memory.seen, kit).await?;
            rest = pages.rest;
            if rest.is_none() || matches!(stored.doubt, Some(PagingDoubt::Loss(_))) {
                return Ok(Some(Ok(stored)));
            }
        }
    }

    /// Returns the rows of `window`, each device's in the order of their times. Also checks at times that the API has no
    /// page 0 with further rows.
    async fn fetch(&self, window: Window, rest: Option<Box<Walk>>, memory: &mut Memory) -> Result<Pages, Failure> {
        let address = self.windows.fill(self.api().address(), window);
        let reader = self.reader(window.until);
        let mut pages = Box::pin(self.api().pages(&address, reader, rest)).await?;
        pages.rows = in_order(pages.rows, &self.mapping);
        pages.doubt.take_if(|doubt| matches!(doubt, PagingDoubt::Cut(_)) && pages.depth < memory.depth_max);
        memory.depth_max = memory.depth_max.max(pages.depth);
        if memory.checked_at.is_none_or(|at| at.elapsed() >= PAGE_CHECK_PAUSE) {
            match Box::pin(self.api().check_page_zero(&address, reader)).await {
                Some(doubt) => pages.doubt = Some(doubt),
                None if pages.rows.is_empty() => {}
                None => memory.checked_at = Some(Instant::now()),
            }
        }
        Box::pin(self.add_details(&mut pages, &mut memory.details)).await;
        Ok(pages)
    }

    /// If the details cannot be fetched, the earlier ones are used, and only the rows of new devices are left out.
    async fn add_details(&self, pages: &mut Pages, details: &mut Details) {
        let Some(address) = self.api().details_address() else { return };
        let now = self.now();
        if details.are_due(&pages.rows, now) && details.failure.as_ref().is_none_or(|(_, retry_at)| now >= *retry_at) {
            let reader = Reader { untimed: Untimed::Accepted, ..self.reader(now) };
            match Box::pin(self.api().pages(address, reader, None)).await.map_err(api::of_details) {
                Ok(fetched) => details.replace(fetched.rows, &pages.rows, fetched.ttl, now),
                Err(failure) => {
                    let retry_at = self.now() + failure.asked_pause().min(RETRY_AFTER_MAX);
                    details.failure = Some((failure.reason, retry_at));
                }
            }
        }
        if let Some((reason, _)) = details.failure.as_ref().filter(|_| details.are_due(&pages.rows, now)) {
            if pages.rows.iter().all(|row| details.covers(row)) {
                pages.doubt.get_or_insert_with(|| PagingDoubt::Possible(reason.clone()));
            } else {
                pages.rows.retain(|row| details.covers(row));
                pages.doubt = Some(PagingDoubt::Loss(reason.clone()));
            }
        }
        details.add_to(&mut pages.rows);
    }

    /// Whether the API finds no rows for `window`, but still answers for the last window that had some. It then works,
    /// although `window` stays missing until later rows confirm that it is empty.
    async fn is_quiet(&self, window: Window, fetched: &Result<Stored, Failure>, progress: &Progress) -> bool {
        let is_not_found = self.api().has_window() && self.outcome(fetched) == Outcome::NotFound;
        let (true, Some(witness)) = (is_not_found, progress.witness_before(window)) else { return false };
        let address = self.windows.fill(self.api().address(), witness);
        Box::pin(self.api().read_first_page(&address, self.reader(witness.until))).await.unwrap_or(false)
    }

    fn outcome(&self, fetched: &Result<Stored, Failure>) -> Outcome {
        match fetched {
            // The window stays missing, so that the missed rows are fetched once the cause is corrected.
            Ok(Stored { doubt: Some(PagingDoubt::Loss(_)), .. }) => Outcome::Failed,
            Ok(Stored { doubt: Some(PagingDoubt::Cut(_)), .. }) if self.api().has_window() => Outcome::TooLarge,
            Ok(Stored { has_rows: true, .. }) => Outcome::Rows,
            Ok(_) => Outcome::Empty,
            Err(failure) => match failure.kind {
                FailureKind::TooLarge => Outcome::TooLarge,
                FailureKind::RateLimited => Outcome::RateLimited,
                FailureKind::NotFound => Outcome::NotFound,
                FailureKind::Other => Outcome::Failed,
            },
        }
    }

    /// Applies what the server has asked for to the `planned` pause. An API that answers needs no backoff.
    fn adjusted_pause(&self, planned: Duration, fetched: &Result<Stored, Failure>) -> Duration {
        match fetched {
            Ok(stored) => planned.min(self.limits.every).max(stored.ttl.unwrap_or_default().min(PROMPT_PAUSE)),
            Err(failure) => planned.max(failure.asked_pause().min(RETRY_AFTER_MAX)),
        }
    }

    /// Stores the position, unless the cluster has had more than these `restores`. Reports a gap that is not caught up.
    fn report_position(&self, progress: &mut Progress, restores: u32, health: &Health) {
        if !self.api().has_window() {
            return;
        }
        if let Some(time) = progress.expired_until.take() {
            let notice = format!("values from before {time:.0} are not fetched, since --catch-up has run out");
            health.keep_notice("a gap", &notice);
        }
        health.set_polled_until(progress.position(), restores);
    }

    /// Describes the problem if the API's `newest` value is too old.
    fn staleness(&self, newest: Timestamp, now: Timestamp) -> Option<String> {
        let is_stale = Duration::try_from(now.duration_since(newest)).is_ok_and(|age| age > self.stale_age);
        is_stale.then(|| {
            format!("the API has no values after {newest:.0}; if that is normal, set --delay or --stale-after")
        })
    }
}

/// The last error stays while the backlog fails, even if the present readings arrive.
fn report_status(fetched: &Result<Stored, Failure>, progress: &Progress, staleness: Option<String>, health: &Health) {
    match fetched {
        Err(failure) if !progress.is_failing() && failure.retry_at_s.is_none() => {}
        // Another server would get the same answer, and would not know of a `Retry-After`.
        Err(failure) if failure.is_answered => health.fail_at_source(&failure.reason),
        Err(failure) => health.fail(&failure.reason),
        Ok(Stored { doubt: Some(PagingDoubt::Loss(problem)), .. }) => health.fail_at_source(problem),
        Ok(Stored { doubt: Some(PagingDoubt::Cut(problem)), .. }) if progress.is_failing() => {
            health.fail_at_source(problem)
        }
        Ok(Stored { doubt, .. }) => {
            if let Some(doubt) = doubt {
                health.keep_notice("the pages", &doubt.to_string());
            }
            match staleness {
                _ if progress.is_failing() => health.reach_source(),
                Some(problem) if progress.is_caught_up() => health.fail_at_source(problem),
                _ => health.succeed(),
            }
        }
    }
}

/// Submits each row as a message, and waits until all are committed or refused.
async fn store(rows: Vec<Row>, seen: &mut Seen, kit: &Kit<'_>) -> anyhow::Result<()> {
    let mut receipts = Vec::new();
    for row in rows {
        let fingerprint = row.as_ref().ok().map(fingerprint);
        receipts.push((fingerprint, kit.intake.submit(message(row)).await));
    }
    for (fingerprint, receipt) in receipts {
        let outcome = receipt.await.context("the connector has ended")?;
        if let (Some(fingerprint), None) = (fingerprint, outcome.device) {
            seen.offer_again(fingerprint);
        }
    }
    Ok(())
}
