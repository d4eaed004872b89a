//! The connectors that poll a data provider: `prices.rs` and `weather.rs`. Start at the trait [`Provider`].
//!
//! Calls to the provider and readings for the twin are independent. `poller.rs` calls when `schedule.rs` allows it,
//! stores the data with `cache.rs`, and reports from the stored data as time advances. Each provider's converter is a
//! pure file of its own. Times are seconds since 1970.

mod cache;
mod dmi;
mod energinet;
mod entsoe;
pub(crate) mod fetch;
mod met;
mod poller;
mod prices;
mod schedule;
mod series;
mod tariff;
mod weather;

use std::cell::Cell;
use std::fmt::Display;
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use kvarter_conventions::text::decode_file;
use kvarter_kit::{log, random};
use kvarter_outbound::is_loopback;
use serde::Serialize;
use serde::de::DeserializeOwned;
use url::Url;

use self::cache::Cache;
use self::fetch::{Answer, Failure, Fetcher, Request};
use self::poller::{Outside, Poller};
pub(crate) use self::prices::PricesArguments;
use self::series::timestamp;
pub(crate) use self::weather::WeatherArguments;
use crate::connector::{Connector, Description, Kinds, Kit, kind_named};
use crate::key_error::suspect;
use crate::observation::{Address, Field, Message, Observation, Refusal};

/// What to ask a provider, and what its answers mean. Pure.
pub(crate) trait Provider {
    /// One of the provider's endpoints. Each has its own schedule of calls.
    type Dataset: Copy + Display;
    /// The data that has been collected from the responses so far.
    type Known: Default + Serialize + DeserializeOwned;

    const KIND: &'static str;
    /// The default name of the twin that gets the values. `--device` overrides it.
    const DEVICE: &'static str;

    /// Returns a human-readable description of the source, with the attribution that the provider requires. It must not
    /// contain secrets.
    fn source(&self) -> String;

    fn datasets(&self) -> Vec<Self::Dataset>;

    fn request(&self, dataset: Self::Dataset, now_s: i64) -> Request;

    /// Adds an answer to `known`, which stays as it is if the answer cannot be used.
    fn read(&self, dataset: Self::Dataset, body: &str, known: &mut Self::Known) -> Result<(), Refusal>;

    /// Returns the earliest time at which another call is useful, after a response has been read.
    fn next_call_s(&self, dataset: Self::Dataset, known: &Self::Known, now_s: i64) -> i64;

    /// Returns the values that apply at `now_s`. Each is dated at the start of its interval.
    fn fields(&self, known: &Self::Known, now_s: i64) -> Vec<Field>;

    /// Describes the data that services need at `now_s` but that is missing.
    fn lacks(&self, known: &Self::Known, now_s: i64) -> Vec<String>;

    /// Returns a log line that says which period `known` covers.
    fn summary(&self, known: &Self::Known, now_s: i64) -> Option<String>;

    /// Parses the saved responses in `recording`. Returns their data and the first time that they cover.
    fn recorded(&self, recording: &str) -> Result<(Self::Known, i64), Refusal>;
}

#[derive(Debug, clap::Args)]
struct PollingArguments {
    /// Name of the twin that gets the values. Default: `prices` or `weather-forecast`
    #[arg(long, value_name = "NAME")]
    device: Option<String>,
    /// Further districts that get a twin with the same values, without further calls
    #[arg(long, value_name = "DISTRICT", value_delimiter = ',')]
    also_in: Vec<String>,
    /// Mail or web address at which the provider can reach you; it is sent in User-Agent. MET Norway requires it
    #[arg(long, value_name = "ADDRESS")]
    contact: Option<String>,
    /// Directory that keeps the provider's data and the time of the next call over a restart
    #[arg(long, value_name = "DIR", env = "CACHE_DIRECTORY", default_value = ".kvarter/cache")]
    cache: PathBuf,
    /// Base address of a mirror or a test server. Default: the provider's
    #[arg(long, value_name = "URL")]
    url: Option<Url>,
    /// PEM file with a further authority to trust, or with the server's own self-signed certificate
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// For tests: the pause between calls, unless the server asks for a longer one. Needs a --url on this machine
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u16).range(1..))]
    poll_every: Option<u16>,
}

/// A connector that polls a provider.
pub(crate) struct Polling<P> {
    provider: P,
    arguments: PollingArguments,
    fetcher: Fetcher,
}

/// Connects the poller to the real clock, provider and cluster.
struct Running<'a, P> {
    polling: &'a Polling<P>,
    kit: Kit<'a>,
    /// Whether the last call to the provider got no response. Only then may a failover to a connector on another
    /// machine help, since any other problem would occur there too.
    is_unreachable: Cell<bool>,
}

impl PollingArguments {
    /// Returns the validated base address: `--url`, or else `default`.
    fn base(&self, default: &str) -> anyhow::Result<Url> {
        let base = self.url.clone().unwrap_or_else(|| default.parse().expect("a provider's address is valid"));
        ensure!(
            matches!(base.scheme(), "http" | "https"),
            suspect(&["url"], "--url must begin with https:// or http://")
        );
        let is_plain = base.username().is_empty() && base.password().is_none() && base.query().is_none();
        let advice = format!("--url is a base address such as {default}, without a user, a password or a query");
        ensure!(is_plain, suspect(&["url"], advice));
        ensure!(
            self.poll_every.is_none() || is_loopback(&base),
            suspect(
                &["poll_every"],
                "--poll-every would break the provider's limits: it needs a --url on this machine"
            )
        );
        Ok(base)
    }

    fn connector<P>(self, provider: P, base: &Url) -> anyhow::Result<Polling<P>> {
        let fetcher = Fetcher::new(base, self.contact.as_deref(), self.ca.as_deref())?;
        Ok(Polling { provider, arguments: self, fetcher })
    }
}

impl<P: Provider> Polling<P> {
    fn device_name(&self) -> &str {
        self.arguments.device.as_deref().unwrap_or(P::DEVICE)
    }

    fn message(&self, fields: Vec<Field>) -> Message {
        let observation = Observation {
            address: Address { id: self.device_name().to_owned(), parts: Vec::new() },
            kind: Some(P::KIND.to_owned()),
            time: fields.iter().filter_map(|field| field.time).max(),
            fields,
            ..Observation::default()
        };
        let districts = std::iter::once(None).chain(self.arguments.also_in.iter().cloned().map(Some));
        let observations = districts.map(|district| Ok(Observation { district, ..observation.clone() })).collect();
        Message { origin: self.device_name().to_owned(), bytes: 0, observations }
    }
}

impl<P: Provider> Connector for Polling<P> {
    fn describe(&self) -> Description {
        Description {
            name: format!("{}-connector", self.device_name()),
            source: self.provider.source(),
            also_in: self.arguments.also_in.clone(),
            device: Some(self.device_name().to_owned()),
            kind: Some(P::KIND.to_owned()),
            has_fixed_kind: true,
            ..Description::default()
        }
    }

    async fn probe(&self) -> anyhow::Result<()> {
        let Some(dataset) = self.provider.datasets().first().copied() else { return Ok(()) };
        let now_s = Timestamp::now().as_second();
        let request = self.provider.request(dataset, now_s);
        let answer = self.fetcher.fetch(&request, None, now_s).await;
        let answer =
            answer.map_err(|failure| suspect(failure.suspected_keys, format!("{dataset}: {}", failure.reason)))?;
        let read = self.provider.read(dataset, &answer.body.unwrap_or_default(), &mut P::Known::default());
        // Without `--url`, the likely cause is that the provider has no data for the location.
        read.map_err(|refusal| suspect(&["url", "at"], format!("{dataset}: {refusal}")).into())
    }

    fn check(&mut self, kinds: &Kinds) -> anyhow::Result<()> {
        kind_named(kinds, P::KIND).map(drop).map_err(anyhow::Error::msg)
    }

    fn recorded(&self, recording: &[u8]) -> anyhow::Result<Vec<Message>> {
        let recording = &decode_file(recording.to_vec())?;
        let (known, first_s) = self.provider.recorded(recording).map_err(anyhow::Error::msg)?;
        let origin = format!("the answer as of its first time, {}", timestamp(first_s));
        let fields = self.provider.fields(&known, first_s);
        if fields.is_empty() {
            return Ok(vec![Message::refused(&origin, self.provider.lacks(&known, first_s).join("; "))]);
        }
        Ok(vec![Message { origin, ..self.message(fields) }])
    }

    async fn run(self, mut kit: Kit<'_>) -> anyhow::Result<()> {
        kit.orders.close();
        let cache = Cache::new(&self.arguments.cache, &kit.twin.short().to_string(), self.provider.source());
        let stop = kit.stop.clone();
        let running = Running { polling: &self, kit, is_unreachable: Cell::new(false) };
        let test_pause_s = self.arguments.poll_every.map(i64::from);
        Poller::new(&self.provider, &running, cache, test_pause_s).run(&stop).await.context("the connector has ended")
    }
}

impl<P: Provider> Outside for Running<'_, P> {
    fn now_s(&self) -> i64 {
        self.kit.intake.now().as_second()
    }

    fn random(&self) -> u64 {
        random()
    }

    async fn call(&self, request: &Request, last_modified: Option<&str>) -> Result<Answer, Failure> {
        let answer = self.polling.fetcher.fetch(request, last_modified, self.now_s()).await;
        self.is_unreachable.set(answer.as_ref().is_err_and(|failure| !failure.is_answered));
        answer
    }

    async fn report(&self, fields: Vec<Field>) -> anyhow::Result<Vec<Refusal>> {
        let receipt = self.kit.intake.submit(self.polling.message(fields)).await;
        Ok(receipt.await?.refusals)
    }

    fn set_problems(&self, problems: &[String]) {
        if problems.is_empty() {
            self.kit.health.succeed();
        } else if self.is_unreachable.get() {
            self.kit.health.fail(problems.join("; "));
        } else {
            self.kit.health.fail_at_source(problems.join("; "));
        }
    }

    fn log(&self, line: &str) {
        log(line);
    }

    fn warn_once(&self, subject: &str, warning: &str) {
        self.kit.health.warn_once(subject, warning);
    }
}
