//! `kvarter connect gtfs-realtime`: polls an operator's vehicle positions, and reports them as buses.
//!
//! This file calls the operator's server and the cluster. `fleet` decides which positions in a response are new and
//! which twin each belongs to. `matching` finds the stop and the delay for a position on one of the `trips`. `lines`
//! finds the cancellations. `recording` converts recorded positions for a replay.
//! The protobuf messages are defined in `node/shared/kit`.

mod fleet;
mod lines;
mod matching;
mod recording;
mod source;
#[cfg(test)]
mod tests;
mod trips;

use std::time::Duration;

use anyhow::Context as _;
use futures::future::{join, try_join_all};
use jiff::Timestamp;
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::Backoff;
use kvarter_conventions::time::HOUR;
use kvarter_kit::gtfs_realtime::FeedMessage;
use kvarter_kit::part::Grant;
use kvarter_kit::{random, through_outages};
use tokio::time::{Instant, sleep};

use self::fleet::Fleet;
use self::lines::Lines;
pub use self::recording::{BusReadings, RecordedBuses};
use self::source::{Content, Feeds, SourceArguments, decode};
use self::trips::Trips;
use crate::arguments::grant;
use crate::connector::{Connector, Description, Kinds, Kit, kind_named};
use crate::key_error::suspect;
use crate::naming::Naming;
use crate::observation::Message;
use crate::provider::fetch::Failure;

const KIND: &str = "bus";
const LINE_KIND: &str = "bus_line";

/// How often the timetable is read again, in order to notice a new import.
const TIMETABLE_REFRESH: Duration = Duration::from_secs(60);
/// After repeated failures, the pause between polls grows to at most this multiple of the configured pause.
const BACKOFF_FACTOR: u32 = 3;
/// Upper limit for the pause that a server can request with `Retry-After`.
const RETRY_AFTER_MAX: Duration = HOUR;

const EXAMPLES: &str = "\
Examples:
  kvarter import gtfs gtfs.zip --district transit
  kvarter connect gtfs-realtime --url https://buses.example/positions.pb --district transit
  kvarter connect gtfs-realtime --url https://buses.example/positions.pb --header-file key.txt --district transit
  kvarter connect gtfs-realtime --url https://buses.example/positions.pb --trip-updates-url https://buses.example/updates.pb --district transit
  kvarter connect gtfs-realtime --try positions.pb --district transit

--district is that of the imported timetable. A position needs only a trip_id and a place: the connector finds its \
stop and its delay. Each vehicle becomes a twin of the kind `bus`, and the portal's /stops shows live departures. \
With trip updates, it also shows which are cancelled.";

/// Read the positions of buses from an operator's GTFS-Realtime feed
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct GtfsRealtimeArguments {
    #[command(flatten)]
    source: SourceArguments,
    /// Pause between two calls
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=120))]
    poll_every: u64,
    /// Do not count trips that are not in the timetable as refused; for a feed of which you have imported a part
    #[arg(long)]
    ignore_unknown_trips: bool,
}

pub(crate) struct GtfsRealtime {
    /// The feeds to poll. `None` only in a dry run (`--try`).
    feeds: Option<Feeds>,
    pause: Duration,
    fleet: Fleet,
    lines: Lines,
    /// Only a connector that is given trip updates reads cancellations, and needs a role for the twins of lines.
    has_trip_updates: bool,
    /// `None` until [`Connector::load`] has read the timetable.
    timetable: Option<Timetable>,
}

/// The response of the separate feed of trip updates, if there is one.
type Updates = Result<Option<FeedMessage>, Failure>;

/// The connector's cached copy of a district's timetable.
struct Timetable {
    client: Client,
    district: DistrictName,
    trips: Trips,
    read_at: Instant,
}

impl GtfsRealtimeArguments {
    pub(crate) fn connector(self, is_dry_run: bool) -> anyhow::Result<GtfsRealtime> {
        Ok(GtfsRealtime {
            feeds: if is_dry_run { None } else { Some(self.source.feeds()?) },
            pause: Duration::from_secs(self.poll_every),
            fleet: Fleet::new(self.ignore_unknown_trips),
            lines: Lines::new(self.ignore_unknown_trips),
            has_trip_updates: self.source.has_trip_updates(),
            timetable: None,
        })
    }
}

impl Timetable {
    async fn read(client: Client, district: DistrictName) -> anyhow::Result<Self> {
        let trips = through_outages(|| Trips::read(&client, &district)).await;
        let trips = trips.with_context(|| format!("the timetable cannot be read: {}", role_advice(&district)))?;
        Ok(Self { client, district, trips, read_at: Instant::now() })
    }

    async fn refreshed(self) -> anyhow::Result<Self> {
        let is_due = self.trips.is_empty() || self.read_at.elapsed() > TIMETABLE_REFRESH;
        if is_due { Self::read(self.client, self.district).await } else { Ok(self) }
    }

    fn trips(&self) -> Result<&Trips, String> {
        if self.trips.is_empty() {
            let name = self.district.district();
            let advice = role_advice(&self.district);
            return Err(format!(
                "no timetable with stops is found in `{name}`: run `kvarter import gtfs FILE --district {name}`, or {advice}"
            ));
        }
        Ok(&self.trips)
    }
}

fn role_advice(district: &DistrictName) -> String {
    let name = district.district();
    format!("grant the connector the role `reader` with --district {name} --kind timetable --kind bus_stop")
}

impl Connector for GtfsRealtime {
    fn describe(&self) -> Description {
        let origin = self.feeds.as_ref().map_or_else(|| "a file".to_owned(), |feeds| feeds.positions.origin());
        let source = format!("GTFS-Realtime vehicle positions from {origin}");
        let kind = Some(KIND.to_owned());
        Description {
            name: "gtfs-realtime".to_owned(),
            source,
            kind,
            has_fixed_kind: true,
            further_kind: self.has_trip_updates.then_some(LINE_KIND),
            ..Description::default()
        }
    }

    fn grants(&self, district: &str) -> Vec<Grant> {
        vec![grant("reader", &[district.to_owned()], &["bus_stop".to_owned(), "timetable".to_owned()])]
    }

    async fn probe(&self) -> anyhow::Result<()> {
        let feeds = self.feeds.as_ref().expect("it is no dry run");
        feeds.positions.call().await.map_err(|failure| suspect(failure.suspected_keys, failure.reason))?;
        if let Some(server) = &feeds.trip_updates {
            let keys = &["trip_updates_url", "trip_updates_url_file"];
            server.call().await.map_err(|failure| suspect(keys, updates_problem(&failure)))?;
        }
        Ok(())
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        kind_named(kinds, KIND).map(drop).map_err(anyhow::Error::msg)
    }

    async fn load(&mut self, client: &Client, naming: &Naming) -> anyhow::Result<()> {
        let district = naming.only_district().context("say where the timetable is: --district NAME")?;
        self.timetable = Some(Timetable::read(client.clone(), DistrictName::new(district)?).await?);
        self.fleet.is_by_name = naming.is_by_name();
        // A dry run does not load the buses' last positions from their twins, so that it shows the whole recording even
        // if the buses have reported newer positions.
        if self.feeds.is_none() {
            return Ok(());
        }
        let mut names = Vec::from_iter(naming.own_devices(client, false).await?.into_keys());
        names.extend(naming.bindings.names().cloned());
        for (name, twin) in through_outages(|| client.twins_following(&names)).await? {
            if let Some(device) = &twin.device {
                let bound_id = naming.bindings.sender_id(&name).map(str::to_owned);
                let id = bound_id
                    .unwrap_or_else(|| naming.stored_address(&name, device, naming.exchanged_id(&twin).as_deref()).id);
                self.lines.resume(&id, &twin);
                self.fleet.resume(id, &twin);
            }
        }
        Ok(())
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let trips = self.timetable.as_ref().expect("it is loaded").trips().map_err(anyhow::Error::msg)?;
        let feed = decode(recording, Content::Both).map_err(anyhow::Error::msg)?;
        let recorded_s = fleet::feed_time_s(&feed).unwrap_or_else(|| Timestamp::now().as_second());
        let mut messages = self.fleet.clone().read(&feed, trips, recorded_s).messages;
        messages.extend(self.lines.clone().read(&[&feed], trips, recorded_s));
        Ok(messages)
    }

    async fn run(mut self, mut kit: Kit<'_>) -> anyhow::Result<()> {
        kit.orders.close();
        let feeds = self.feeds.take().expect("it is no dry run");
        let mut timetable = self.timetable.take().expect("it is loaded");
        let backoff = Backoff { first: self.pause, max: BACKOFF_FACTOR * self.pause };
        let mut failures = 0;
        while let Some((answer, updates)) = kit.stop.run_until_cancelled(call(&feeds)).await {
            let mut pause = self.pause;
            if let Err(failure) = &updates {
                pause = pause.max(failure.asked_pause().min(RETRY_AFTER_MAX));
            }
            match answer {
                Ok(feed) => {
                    failures = 0;
                    timetable = timetable.refreshed().await?;
                    match timetable.trips() {
                        Ok(trips) => self.report(&feed, &updates, trips, &kit).await?,
                        Err(problem) => kit.health.fail_at_source(problem),
                    }
                }
                Err(failure) => {
                    failures += 1;
                    pause =
                        pause.max(backoff.delay(failures, random())).max(failure.asked_pause().min(RETRY_AFTER_MAX));
                    kit.health.fail(failure.reason);
                }
            }
            kit.stop.run_until_cancelled(sleep(pause)).await;
        }
        Ok(())
    }
}

impl GtfsRealtime {
    /// Submits the new positions in `feed`, and the changed cancellations. Waits until they are committed, so that
    /// responses do not pile up while the cluster is unavailable.
    async fn report(
        &mut self,
        feed: &FeedMessage,
        updates: &Updates,
        trips: &Trips,
        kit: &Kit<'_>,
    ) -> anyhow::Result<()> {
        let now_s = kit.intake.now().as_second();
        let mut changes = self.fleet.read(feed, trips, now_s);
        match updates {
            Ok(Some(updates)) => changes.messages.extend(self.lines.read(&[feed, updates], trips, now_s)),
            Ok(None) if self.has_trip_updates => changes.messages.extend(self.lines.read(&[feed], trips, now_s)),
            // This only withdraws what an earlier run with trip updates has reported.
            Ok(None) => changes.messages.extend(self.lines.read(&[], trips, now_s)),
            // A failed call withdraws no cancellation.
            Err(failure) => changes.problem = changes.problem.or_else(|| Some(updates_problem(failure))),
        }
        match changes.problem {
            Some(problem) => kit.health.fail_at_source(problem),
            None => kit.health.succeed(),
        }
        let mut receipts = Vec::new();
        for message in changes.messages {
            receipts.push(kit.intake.submit(message).await);
        }
        try_join_all(receipts).await.map(drop).context("the connector has ended")
    }
}

/// Calls both feeds at once.
async fn call(feeds: &Feeds) -> (Result<FeedMessage, Failure>, Updates) {
    let updates = async {
        match &feeds.trip_updates {
            Some(server) => server.call().await.map(Some),
            None => Ok(None),
        }
    };
    Box::pin(join(feeds.positions.call(), updates)).await
}

fn updates_problem(failure: &Failure) -> String {
    format!("the trip updates cannot be read, so boards learn of no cancellation: {}", failure.reason)
}
