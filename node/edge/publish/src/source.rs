//! Turns the feed and the twins into the steps that `delivery.rs` sends and notes.
//!
//! Current values go out in rounds. A round reads some twins, and then passes on the feed up to its ends at that time.
//! A value for which the feed had a new reading is dropped, since that reading is at least as new. The others are still
//! current, and are sent. So no older value follows a newer one, and readings keep flowing during the start.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use kvarter_api::v1::{Fact, Position, Twin, TwinFilter, fact};
use kvarter_api::{ApiError, Client, DeviceName, TwinPages, TwinSelection};
use kvarter_kit::{log, or_empty, through_outages};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use crate::bookmark::check_cluster;
use crate::delivery::DeliveryStep;
use crate::feed::{OrderedFeed, ends};
use crate::latest_kinds::LatestKinds;
use crate::reading::{Novelty, OutgoingReading};
use crate::selection::{DeviceSelection, PublishedKinds};

/// The current values of one round. Each round waits up to two seconds for the feed, and each value takes about 500 bytes.
const ROUND_VALUES: usize = 50_000;
/// A round also ends after this time, since the feed waits while twins are read.
const ROUND_TIME: Duration = Duration::from_secs(5);
const PAGE_RETRY_PAUSE: Duration = Duration::from_secs(1);

pub(crate) struct ReadingSource<'a> {
    client: &'a Client,
    selection: &'a DeviceSelection,
    cluster: String,
    feed: OrderedFeed<'a>,
    steps: mpsc::Sender<DeliveryStep>,
    kinds: &'a LatestKinds<'a>,
    /// The unpublished attributes that the feed has had, by kind. A new one may be newer than `kinds`.
    seen: BTreeMap<String, BTreeSet<String>>,
    /// The current values of this round, by the device's id and the attribute.
    waiting: BTreeMap<(String, String), OutgoingReading>,
    /// The new names of devices that have moved during this round. A list may miss them.
    moved: BTreeSet<DeviceName>,
    needs_current_values: bool,
    /// Whether a gap has been noted since the current values were last read. Gaps in several shards count as one.
    has_noted_gap: bool,
}

/// The pages of all selected twins.
pub(crate) struct SelectedTwins(VecDeque<TwinPages>);

impl SelectedTwins {
    pub(crate) fn new(client: &Client, selection: &DeviceSelection, kinds: &PublishedKinds) -> Self {
        let mut districts: Vec<_> = selection.districts().map(Some).collect();
        if districts.is_empty() {
            districts.push(None);
        }
        let mut lists = VecDeque::new();
        for kind in kinds.keys() {
            for district in districts.iter().cloned() {
                let filter = TwinFilter { labels: selection.filter.labels.clone(), ..TwinFilter::default() };
                let kind = Some(kind.clone());
                lists.push_back(client.twins(TwinSelection { district, kind, filter, ..TwinSelection::default() }));
            }
        }
        Self(lists)
    }

    /// Returns the next page, or `None` after the last one. Waits for a cluster that is unavailable.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<Twin>>, ApiError> {
        while let Some(pages) = self.0.front_mut() {
            let page = or_empty(Box::pin(pages.next()).await);
            match page {
                Ok(Some(twins)) => return Ok(Some(twins)),
                Ok(None) => drop(self.0.pop_front()),
                Err(error @ ApiError::Rejected { .. }) => return Err(error),
                Err(_unavailable) => sleep(PAGE_RETRY_PAUSE).await,
            }
        }
        Ok(None)
    }
}

/// The values of `twins` that are published.
pub(crate) fn current_values(
    twins: &[Twin],
    selection: &DeviceSelection,
    kinds: &PublishedKinds,
) -> Vec<OutgoingReading> {
    let selected = twins.iter().filter(|twin| twin.device.as_ref().is_some_and(|device| selection.covers(device)));
    selected.flat_map(|twin| OutgoingReading::of_twin(twin, kinds)).collect()
}

impl<'a> ReadingSource<'a> {
    /// Continues after `cursors`, and fails before it passes on anything from another cluster than `cluster`.
    pub(crate) fn new(
        client: &'a Client,
        cluster: String,
        selection: &'a DeviceSelection,
        kinds: &'a LatestKinds<'a>,
        cursors: &[Position],
        steps: mpsc::Sender<DeliveryStep>,
    ) -> Self {
        Self {
            client,
            selection,
            cluster,
            feed: OrderedFeed::new(client, &selection.filter, cursors),
            steps,
            kinds,
            seen: BTreeMap::new(),
            waiting: BTreeMap::new(),
            moved: BTreeSet::new(),
            needs_current_values: false,
            has_noted_gap: false,
        }
    }

    pub(crate) async fn run(mut self, needs_current_values: bool) -> anyhow::Result<!> {
        self.needs_current_values = needs_current_values;
        loop {
            if self.needs_current_values {
                Box::pin(self.send_current_values()).await?;
            } else {
                Box::pin(self.pass_message()).await?;
                self.moved.clear();
            }
        }
    }

    /// Returns early if there is a gap meanwhile, after which the values are needed again.
    async fn send_current_values(&mut self) -> anyhow::Result<()> {
        // A backlog goes first, so that all of its gaps are followed by one set of values.
        self.catch_up().await?;
        self.moved.clear();
        self.needs_current_values = false;
        self.has_noted_gap = false;
        let kinds = self.kinds.current().await;
        let mut twins = SelectedTwins::new(self.client, self.selection, &kinds);
        loop {
            let is_last = Box::pin(self.read_round(&mut twins)).await?;
            self.catch_up().await?;
            let waiting = std::mem::take(&mut self.waiting);
            if self.needs_current_values {
                return Ok(());
            }
            for value in waiting.into_values() {
                self.steps.send(DeliveryStep::Send(Box::new(value))).await?;
            }
            if is_last && self.moved.is_empty() {
                return Ok(self.steps.send(DeliveryStep::NoteCurrentValues).await?);
            }
        }
    }

    /// Fills `waiting`. Returns whether `twins` has ended.
    async fn read_round(&mut self, twins: &mut SelectedTwins) -> anyhow::Result<bool> {
        let names = Vec::from_iter(std::mem::take(&mut self.moved));
        let moved = through_outages(|| self.client.twins_following_all(&names)).await?;
        self.add_waiting(&Vec::from_iter(moved.into_values())).await;
        let began = Instant::now();
        while self.waiting.len() < ROUND_VALUES && began.elapsed() < ROUND_TIME {
            let Some(page) = twins.next().await? else { return Ok(true) };
            self.add_waiting(&page).await;
        }
        Ok(false)
    }

    async fn add_waiting(&mut self, twins: &[Twin]) {
        let kinds = self.kinds.current().await;
        let values = current_values(twins, self.selection, &kinds);
        self.waiting.extend(values.into_iter().map(|value| (key_of(&value), value)));
    }

    /// Passes on all that was committed before the call.
    async fn catch_up(&mut self) -> anyhow::Result<()> {
        let ends = Box::pin(ends(self.client, &self.selection.filter)).await?;
        while !self.feed.has_reached(&ends) {
            Box::pin(self.pass_message()).await?;
        }
        check_cluster(self.client, &self.cluster)
    }

    async fn pass_message(&mut self) -> anyhow::Result<()> {
        let message = Box::pin(self.feed.next()).await?;
        check_cluster(self.client, &self.cluster)?;
        let mut kinds = self.kinds.current().await;
        if self.note_attributes(&message.facts, &kinds) {
            self.kinds.refresh().await?;
            kinds = self.kinds.current().await;
        }
        if message.gap.is_some() {
            let shard = message.shard;
            log(format_args!("warning: shard {shard} no longer has some unsent readings; current values follow"));
            self.needs_current_values = true;
            if !self.has_noted_gap {
                self.has_noted_gap = true;
                self.steps.send(DeliveryStep::NoteGap).await?;
            }
        }
        for fact in message.facts {
            self.moved.extend(fact.moved_to.parse::<DeviceName>().ok());
            let Some(reading) = OutgoingReading::of_fact(fact, &kinds, &self.cluster) else { continue };
            if self.selection.is_foreign_drill(&reading.device) {
                continue;
            }
            if reading.novelty == Novelty::New && !self.waiting.is_empty() {
                self.waiting.remove(&key_of(&reading));
            }
            self.steps.send(DeliveryStep::Send(Box::new(reading))).await?;
        }
        if let Some(next) = message.next {
            self.steps.send(DeliveryStep::NotePosition(next)).await?;
        }
        Ok(())
    }

    /// Returns whether `facts` have an attribute for the first time that is not among the published ones.
    fn note_attributes(&mut self, facts: &[Fact], kinds: &PublishedKinds) -> bool {
        let mut has_new = false;
        for fact in facts {
            let Some(fact::Fact::AttributeReported(reported)) = &fact.fact else { continue };
            if !kinds.get(&fact.kind).is_some_and(|kind| kind.units.contains_key(&reported.attribute)) {
                has_new |= self.seen.entry(fact.kind.clone()).or_default().insert(reported.attribute.clone());
            }
        }
        has_new
    }
}

fn key_of(reading: &OutgoingReading) -> (String, String) {
    (reading.device_id.clone(), reading.attribute.clone())
}
