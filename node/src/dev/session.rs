//! One run: start the processes, form the cluster, play the city, collect the results, stop the processes.
//!
//! Every wait happens in [`Session::drive`], so that the user sees events of the processes in every phase.
use std::future::Future;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use anyhow::Context;
use kvarter_api::v1::{KindClass, Value};
use kvarter_api::{Client, ClientConfig, Profile};
use kvarter_languages::{Languages, Source};
use kvarter_local::connected;
use kvarter_simulator::{PlayReport, PlayStatus, limits_of, wall_clock};
use tokio::process::Child;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep};

use super::console::Console;
use super::home::Home;
use super::ideas::Citizens;
use super::interrupt::Interrupts;
use super::metrics::{ClusterMetrics, Observer, POLL_INTERVAL};
use super::play::{Play, PreparedPlay};
use super::portal;
use super::status::{Rate, Status};
use super::summary::Summary;
use super::supervision::{ProcessChange, Supervision};

/// Maximum time for a cluster to form, or to replay its log after a stop.
const FORMATION_MAX: Duration = Duration::from_secs(120);

/// The link to the page waits this long to be opened.
const PAGE_VALID: Duration = Duration::from_hours(24);

/// The default mode of services, which is safe in a simulated town.
const AUTOMATIC: &str = "automatic";
const ALARMS: &str = "alarms";
/// It only advises in a town's past: the shard holds a pump for its minimum running time, which passes in real time.
const WATER_SUPPLY: &str = "water_supply";

pub(super) struct Session {
    home: Home,
    interrupts: Interrupts,
    ending: Ending,
    supervision: Supervision,
    program: PathBuf,
    portal: Option<Child>,
    console: Console,
    started: Instant,
    ticks: Interval,
    rate: Rate,
    /// Name of the played world; empty before it begins.
    scene: String,
    cluster: watch::Sender<ClusterMetrics>,
    play: watch::Sender<PlayStatus>,
    /// Tasks that observe the cluster once it has formed, and the simulated voters.
    observers: JoinSet<()>,
    /// Processes that failed, did not start, or did not stop in order.
    failures: u64,
    /// Whether the first Ctrl-C was confirmed to the user.
    is_stopping: bool,
}

/// When a run ends without being interrupted.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ending {
    /// After this much time of playing.
    pub(super) play_time: Option<Duration>,
    /// At the end of a replay.
    pub(super) with_play: bool,
}

impl Session {
    /// Starts the processes, through `launcher` if given. `program` is this program's own file.
    pub(super) fn start(
        home: Home,
        program: &Path,
        launcher: Option<&Path>,
        ending: Ending,
        interrupts: Interrupts,
    ) -> Self {
        let supervision = Supervision::start(&home, program, launcher, &interrupts.kill);
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self {
            home,
            interrupts,
            ending,
            supervision,
            program: program.to_owned(),
            portal: None,
            console: Console::new(),
            started: Instant::now(),
            ticks,
            rate: Rate::default(),
            scene: String::new(),
            cluster: watch::Sender::default(),
            play: watch::Sender::default(),
            observers: JoinSet::new(),
            failures: 0,
            is_stopping: false,
        }
    }

    /// Plays until the end, and stops the processes. Without a play, the cluster runs until it is interrupted. `None`
    /// if there was no play, or if it was interrupted early.
    pub(super) async fn run(mut self, play: Option<Play>, languages: &Source) -> anyhow::Result<Option<Summary>> {
        let outcome = Box::pin(self.play(play, languages)).await;
        self.console.keep();
        self.console.print(&"stopping the nodes")?;
        let failures = self.failures;
        if let Some(portal) = &mut self.portal {
            portal.kill().await.context("the portal cannot be stopped")?;
        }
        self.supervision.stop();
        while let Some(change) = self.supervision.next_change().await? {
            self.note(&change)?;
        }
        self.supervision.ended().await?;
        let summary = outcome?;
        let in_order = self.failures == failures || self.interrupts.kill.is_cancelled();
        anyhow::ensure!(in_order, "not all nodes stopped cleanly; their logs are in {}", self.home.dir().display());
        Ok(summary)
    }

    async fn play(&mut self, play: Option<Play>, languages: &Source) -> anyhow::Result<Option<Summary>> {
        let dir = self.home.dir().display().to_string();
        self.console.print(&format_args!("certificates, data and logs are in {dir}"))?;
        let config = Profile::load(&self.home.cluster().client_profile())?.client_config()?;
        let connected = Box::pin(self.drive_until_stop(connected(config, FORMATION_MAX))).await?;
        let Some(client) = connected else { return Ok(None) };
        let client = client.with_context(|| format!("no node answers; their logs are in {dir}"))?;
        let observer = Observer::new(&client, &self.home)?;
        let formation = observer.nodes.formed_without_removed(FORMATION_MAX);
        let Some(formed) = self.drive_until_stop(Box::pin(formation)).await? else { return Ok(None) };
        formed.with_context(|| format!("the cluster did not form; the nodes' logs are in {dir}"))?;

        let Some(play) = play else {
            self.console.print(&"the cluster has formed; it runs until Ctrl-C")?;
            self.start_portal(&client).await?;
            self.show_page(&client).await?;
            self.drive_until_stop(std::future::pending::<()>()).await?;
            return Ok(None);
        };
        let languages = languages.load();
        let (scene, devices) = (play.scene().to_owned(), play.device_count());
        self.console.print(&format_args!("the cluster has formed; registering {devices} devices"))?;
        let client = with_long_deadlines(&client).await?;
        let Some(prepared) = self.drive_until_stop(Box::pin(play.prepare(&client))).await? else { return Ok(None) };
        let mut prepared = prepared.context("the devices cannot be registered")?;
        let Some(()) = self.drive_until_stop(Box::pin(set_limits(&client))).await?.transpose()? else {
            return Ok(None);
        };
        if prepared.is_live() && Box::pin(self.catch_up(&mut prepared, &client, languages)).await?.is_none() {
            return Ok(None);
        }
        let steering = Box::pin(set_default_mode(&client, AUTOMATIC, |_| true));
        let Some(()) = self.drive_until_stop(steering).await?.transpose()? else { return Ok(None) };
        if let Some(Err(error)) =
            self.drive_until_stop(Box::pin(kvarter_cli::publish_examples(&client, languages))).await?
        {
            self.console.print(&format_args!("some open data could not be published: {error:#}"))?;
        }
        if let Some(Err(error)) = self.drive_until_stop(Box::pin(kvarter_cli::put_example_formulas(&client))).await? {
            self.console.print(&format_args!("the example formulas could not be added: {error:#}"))?;
        }
        self.rate.update(self.started.elapsed(), prepared.readings_acknowledged());
        self.start_portal(&client).await?;
        if prepared.has_past() && self.portal.is_some() {
            self.start_ideas(&client).await?;
        }
        self.show_page(&client).await?;
        self.scene = scene;
        self.observers.spawn(observer.clone().watch(self.cluster.clone()));
        let playing = perform(prepared, self.ending.play_time, self.interrupts.clone(), self.play.clone());
        let Some(played) = self.drive(playing).await? else { return Ok(None) };
        let played = played?;
        let Some(cluster) = self.drive(observer.settled()).await? else { return Ok(None) };
        let summary = Summary::new(&cluster.context("no node answers any more")?, &played, self.failures);
        let status = self.status();
        self.console.finish(&status)?;
        if !self.ending.with_play && !self.interrupts.stop.is_cancelled() {
            self.console.print(&"the replay is over; the cluster runs until Ctrl-C")?;
            self.drive(self.interrupts.stop.clone().cancelled_owned()).await?;
        }
        Ok(Some(summary))
    }

    /// Leads a live town to the present; services learn from its past, and then steer it. `None` if it was interrupted.
    async fn catch_up(
        &mut self,
        play: &mut PreparedPlay,
        client: &Client,
        languages: Languages,
    ) -> anyhow::Result<Option<()>> {
        if play.has_past() {
            self.console.print(&"simulating three weeks of past readings, from which the services learn")?;
        }
        let learning = async {
            // While the town's time jumps, the devices that have not reported yet would count as silent.
            set_default_mode(client, "off", |service| service == ALARMS).await?;
            play.play_weeks().await?;
            set_default_mode(client, AUTOMATIC, |service| service != ALARMS && service != WATER_SUPPLY).await
        };
        let Some(()) = self.drive_until_stop(Box::pin(learning)).await?.transpose()? else { return Ok(None) };
        if play.has_past() {
            self.console.print(&"simulating the time up to now, with the services in control")?;
        }
        let present = async {
            play.reach_present().await?;
            open_operations_centre(client, languages).await.context("the example playbooks cannot be applied")
        };
        self.drive_until_stop(Box::pin(present)).await?.transpose()
    }

    /// The cluster runs on without a portal that fails.
    async fn start_portal(&mut self, client: &Client) -> anyhow::Result<()> {
        match self.drive_until_stop(Box::pin(portal::start(&self.home, &self.program, client))).await? {
            Some(Ok(portal)) => {
                self.portal = Some(portal);
                self.console
                    .print(&format_args!("the portal for citizens is at http://{}", self.home.portal_address()))?;
            }
            Some(Err(error)) => self.console.print(&format_args!("the portal did not start: {error:#}"))?,
            None => {}
        }
        Ok(())
    }

    async fn start_ideas(&mut self, client: &Client) -> anyhow::Result<()> {
        let citizens = Citizens::new(&self.home, &self.program, client);
        match self.drive_until_stop(Box::pin(citizens.propose())).await? {
            Some(Ok(Some(invitation))) => {
                self.console.print(&invitation)?;
                self.observers.spawn(citizens.vote());
            }
            Some(Err(error)) => {
                self.console.print(&format_args!("the example voting round could not be set up: {error:#}"))?;
            }
            Some(Ok(None)) | None => {}
        }
        Ok(())
    }

    /// Prints a link to the city's page.
    async fn show_page(&mut self, client: &Client) -> anyhow::Result<()> {
        match self.drive_until_stop(client.open_page(true, PAGE_VALID)).await? {
            Some(Ok(link)) => self.console.print(&format_args!("see the city at {link}"))?,
            Some(Err(error)) => self.console.print(&format_args!("the city's page cannot be opened: {error}"))?,
            None => {}
        }
        Ok(())
    }

    /// Like [`Session::drive`], but the first Ctrl-C ends it too.
    async fn drive_until_stop<T>(&mut self, work: impl Future<Output = T>) -> anyhow::Result<Option<T>> {
        let stop = self.interrupts.stop.clone();
        Ok(self.drive(stop.run_until_cancelled(work)).await?.flatten())
    }

    /// Waits for `work`; meanwhile reports events of the processes and shows the status. `None` if killed.
    async fn drive<T>(&mut self, work: impl Future<Output = T>) -> anyhow::Result<Option<T>> {
        let mut work = pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return Ok(Some(done)),
                change = self.supervision.next_change() => {
                    let change = change?.context("all nodes were removed from the cluster")?;
                    self.note(&change)?;
                }
                _ = self.ticks.tick(), if !self.scene.is_empty() => self.show()?,
                () = self.interrupts.stop.cancelled(), if !self.is_stopping => {
                    self.is_stopping = true;
                    self.console.print(&"stopping once all readings are acknowledged; Ctrl-C again stops at once")?;
                }
                () = self.interrupts.kill.cancelled() => return Ok(None),
            }
        }
    }

    fn note(&mut self, change: &ProcessChange) -> anyhow::Result<()> {
        self.failures += u64::from(change.is_failure());
        Ok(self.console.print(change)?)
    }

    fn show(&mut self) -> anyhow::Result<()> {
        let status = self.status();
        if status.is_known() {
            self.console.show(&status)?;
        }
        Ok(())
    }

    fn status(&mut self) -> Status {
        let play = *self.play.borrow();
        let elapsed = self.started.elapsed();
        Status {
            elapsed,
            is_live: wall_clock().duration_since(play.simulated).as_mins() == 0,
            scene: self.scene.clone(),
            nodes: self.home.node_count(),
            running: self.supervision.running().collect(),
            cluster: self.cluster.borrow().clone(),
            readings_per_s: self.rate.update(elapsed, play.totals.acknowledged),
            play,
        }
    }
}

/// A client with long deadlines: a town's past keeps the nodes busy, and the machine may have other work.
async fn with_long_deadlines(client: &Client) -> anyhow::Result<Client> {
    let config = ClientConfig {
        deadline: Duration::from_secs(120),
        attempt_deadline: Duration::from_secs(30),
        keep_alive_deadline: Duration::from_secs(5),
        ..client.config().clone()
    };
    Client::connect(config).await.context("no node answers any more")
}

/// Sets the default mode of some kinds of services. A mode that was set for a service stays.
async fn set_default_mode(client: &Client, mode: &str, is_meant: fn(&str) -> bool) -> anyhow::Result<()> {
    let value = Value::from(mode.to_owned());
    let kinds = client.kinds().await.context("the kinds cannot be read")?;
    for mut kind in kinds.into_iter().filter(|kind| kind.class() == KindClass::Service && is_meant(&kind.name)) {
        if kind.safe_state.insert("mode".to_owned(), value.clone()).as_ref() != Some(&value) {
            client.put_kind(kind).await.with_context(|| format!("the services cannot be set to {mode}"))?;
        }
    }
    Ok(())
}

/// Makes the simulated town's safety limits the defaults of its services.
async fn set_limits(client: &Client) -> anyhow::Result<()> {
    for mut kind in client.kinds().await.context("the kinds cannot be read")? {
        let mut limits = limits_of(&kind.name);
        limits.retain(|(name, _)| !kind.safe_state.contains_key(*name));
        if !limits.is_empty() {
            kind.safe_state.extend(limits.into_iter().map(|(name, value)| (name.to_owned(), value)));
            client.put_kind(kind).await.context("the services cannot be given their limits")?;
        }
    }
    Ok(())
}

/// The warnings of a simulated town are exercises.
async fn open_operations_centre(client: &Client, languages: Languages) -> anyhow::Result<()> {
    let mut kind = client.kind("operations").await?;
    kind.safe_state
        .extend([("sender".to_owned(), "operations@town.example".into()), ("exercise".to_owned(), true.into())]);
    client.put_kind(kind).await?;
    kvarter_cli::apply_example_playbooks(client, languages).await
}

/// Plays for `play_time`, until the world ends, or until the first Ctrl-C.
async fn perform(
    play: PreparedPlay,
    play_time: Option<Duration>,
    interrupts: Interrupts,
    status: watch::Sender<PlayStatus>,
) -> anyhow::Result<PlayReport> {
    let stop = interrupts.stop.child_token();
    let mut playing = pin!(play.run(&stop, &status));
    if let Some(play_time) = play_time {
        tokio::select! {
            report = &mut playing => return report,
            () = sleep(play_time) => stop.cancel(),
        }
    }
    playing.await
}
