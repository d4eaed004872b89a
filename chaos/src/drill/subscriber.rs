//! The drill's own subscriber: it reads the feed from before the first fault to the end, and checks it meanwhile.
//!
//! It is an ordinary client that reconnects on its own. It records one bit for each reading, so it can follow any load
//! for any time. At the end, a second subscriber reads again from the same start, and must find everything that the
//! first one did.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::v1::{Fact, FeedMessage, Position, SubscribeRequest, fact, value};
use kvarter_api::{ApiError, Client, Subscription};
use kvarter_bench::{LoadPlan, TalliedAttributes, Tally, Turns};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::micros;
use super::probe::EndMark;
use super::steering::Run;
use crate::check::{CommandAudit, FeedAudit, FeedPosition, Violation, Violations};

/// If the feed has no reading of the drill's devices for this long, it does not reach its end, whatever else the city
/// writes.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// An open subscription that is being read.
pub(super) struct Subscriber {
    pub(super) begin: Vec<Position>,
    /// The capacity is one request; the caller waits for its answer.
    orders: mpsc::Sender<Order>,
    reading: JoinSet<Read>,
}

enum Order {
    Follow(Vec<Arc<Turns>>, oneshot::Sender<()>),
    /// Read until each shard has reached its mark.
    End(BTreeMap<u32, EndMark>),
}

#[derive(Default)]
pub(super) struct Read {
    pub(super) feed: FeedAudit,
    pub(super) commands: CommandAudit,
    /// By device.
    pub(super) copies: BTreeMap<String, Tally>,
    tallied: TalliedAttributes,
    followed: Vec<Arc<Turns>>,
    run: Run,
    /// How many more readings may occur a second time, if they are then marked as late.
    late_repeats_left: u32,
    /// Why it ended early.
    failure: Option<String>,
}

impl Subscriber {
    /// Reads everything committed from now on; for commands, only those of `run`.
    pub(super) async fn open(client: &Client, run: Run, tallied: TalliedAttributes) -> anyhow::Result<Self> {
        Self::begin(client, Read { tallied, ..Read::new(run) }, SubscribeRequest::default()).await
    }

    /// The same for readings from a broker, of which `late_repeats_max` may occur a second time, marked as late.
    pub(super) async fn open_for_broker(client: &Client, run: Run, late_repeats_max: u32) -> anyhow::Result<Self> {
        let read = Read { late_repeats_left: late_repeats_max, ..Read::new(run) };
        Self::begin(client, read, SubscribeRequest::default()).await
    }

    /// Reads again what `read` has read, from `begin` on.
    pub(super) async fn open_again(client: &Client, read: &Read, begin: Vec<Position>) -> anyhow::Result<Self> {
        let mut again = Read { tallied: read.tallied.clone(), ..Read::new(read.run.clone()) };
        again.follow(read.followed.clone());
        Self::begin(client, again, SubscribeRequest { cursors: begin, ..SubscribeRequest::default() }).await
    }

    async fn begin(client: &Client, read: Read, request: SubscribeRequest) -> anyhow::Result<Self> {
        let subscription = client.separate().subscribe(request).await?;
        let begin = subscription.cursors();
        let (orders, orders_rx) = mpsc::channel(1);
        let mut reading = JoinSet::new();
        reading.spawn(read.on(subscription, orders_rx));
        Ok(Self { begin, orders, reading })
    }

    /// Returns once the subscriber follows these devices, which must not have reported anything before.
    pub(super) async fn follow(&self, turns: Vec<Arc<Turns>>) {
        let (follows, has_followed) = oneshot::channel();
        // If the reader has ended, `finish` reports it.
        if self.orders.send(Order::Follow(turns, follows)).await.is_ok() {
            drop(has_followed.await);
        }
    }

    /// Reads until each shard has reached its mark in `ends`. If the feed ends early, readings and commands are missing
    /// too.
    pub(super) async fn finish(mut self, ends: BTreeMap<u32, EndMark>) -> Read {
        drop(self.orders.send(Order::End(ends)).await);
        let read = self.reading.join_next().await.expect("it was started when this was made");
        read.expect("a subscriber does not panic and is not aborted")
    }
}

impl Read {
    fn new(run: Run) -> Self {
        Self { run, ..Self::default() }
    }

    /// A violation if the subscription failed.
    pub(super) fn failure(&self) -> Violations {
        let mut violations = Violations::default();
        if let Some(reason) = self.failure.clone() {
            violations.add(Violation::SubscriptionEnded { reason });
        }
        violations
    }

    async fn on(mut self, mut subscription: Subscription, mut orders: mpsc::Receiver<Order>) -> Self {
        let mut open: Option<BTreeMap<u32, EndMark>> = None;
        let mut give_up = Instant::now();
        loop {
            tokio::select! {
                order = orders.recv(), if open.is_none() => match order {
                    Some(Order::Follow(turns, follows)) => {
                        self.follow(turns);
                        // The caller may have stopped waiting.
                        let (Ok(()) | Err(())) = follows.send(());
                    }
                    Some(Order::End(ends)) => {
                        open = Some(ends);
                        give_up = Instant::now() + SILENCE_MAX;
                    }
                    None => return self,
                },
                message = subscription.next() => match message {
                    Ok(message) => if self.take(&message) {
                        give_up = Instant::now() + SILENCE_MAX;
                    },
                    Err(error) => return self.failed(error),
                },
                () = sleep_until(give_up), if open.is_some() => {
                    let shards: Vec<u32> = open.into_iter().flatten().map(|(shard, _)| shard).collect();
                    self.failure = Some(format!("nothing for {SILENCE_MAX:?} before the end of shards {shards:?}"));
                    return self;
                }
            }
            if let Some(open) = &mut open {
                open.retain(|_, end| !self.feed.has_shown(&end.device, end.observed_us));
                if open.is_empty() {
                    return self;
                }
            }
        }
    }

    fn failed(mut self, error: ApiError) -> Self {
        let reason = format!("{:#}", anyhow::Error::from(error));
        tracing::warn!(reason, "the drill's subscription ended");
        self.failure = Some(reason);
        self
    }

    fn follow(&mut self, turns: Vec<Arc<Turns>>) {
        turns.iter().for_each(|turns| self.feed.follow(turns));
        self.followed.extend(turns);
    }

    /// Checks a message. Returns whether it had a reading of a followed device.
    fn take(&mut self, message: &FeedMessage) -> bool {
        if let Some(gap) = &message.gap {
            self.feed.gap(message.shard, position(gap.from), position(gap.to));
        }
        let mut is_of_drill = false;
        for fact in &message.facts {
            is_of_drill |= self.take_fact(message.shard, fact);
        }
        is_of_drill
    }

    fn take_fact(&mut self, shard: u32, fact: &Fact) -> bool {
        let at = position(fact.position);
        if let Some(fact::Fact::ConnectivityChanged(_)) = &fact.fact {
            self.feed.shared_fact(shard, at, &fact.device);
            return false;
        }
        self.feed.fact(shard, at);
        match &fact.fact {
            Some(fact::Fact::AttributeReported(reported))
                if self.tallied.contains(&fact.device, &reported.attribute) =>
            {
                let observed_us = reported.observe_time.as_ref().map_or(0, micros);
                self.copies.entry(fact.device.clone()).or_default().add(&reported.attribute, observed_us);
                true
            }
            Some(fact::Fact::AttributeReported(reported)) if reported.attribute == LoadPlan::ATTRIBUTE => {
                let Some(observed) = reported.observe_time else { return false };
                if reported.late && self.late_repeats_left > 0 && self.feed.has_shown(&fact.device, micros(&observed)) {
                    self.late_repeats_left -= 1;
                    return true;
                }
                let value = reported.value.as_ref().and_then(number);
                self.feed.reading(&fact.device, micros(&observed), value)
            }
            Some(fact::Fact::CommandChanged(changed)) if self.run.has_issued(&changed.command) => {
                self.commands.change(&changed.command, changed.state());
                false
            }
            _ => false,
        }
    }
}

/// `value`, if it is a number.
pub(super) fn number(value: &kvarter_api::v1::Value) -> Option<f64> {
    match value.kind {
        Some(value::Kind::Number(number)) => Some(number),
        _ => None,
    }
}

fn position(position: Option<Position>) -> FeedPosition {
    position.map(FeedPosition::from).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{AttributeReported, CommandChanged, CommandState, ConnectivityChanged, Gap, Value};
    use kvarter_bench::{Ledger, Serial};

    use super::*;

    const DEVICE: &str = "districts/d/devices/0";

    fn fact(index: u64, fact: fact::Fact) -> Fact {
        let position = Some(Position { shard: 1, index, ordinal: 0 });
        Fact { position, time: None, device: DEVICE.to_owned(), fact: Some(fact), ..Fact::default() }
    }

    fn reported(index: u64, observed_us: i64, number: f64) -> Fact {
        let observe_time = Some(prost_types::Timestamp {
            seconds: observed_us / 1_000_000,
            nanos: i32::try_from(observed_us % 1_000_000).unwrap() * 1_000,
        });
        let value = Some(Value::from(number));
        let attribute = LoadPlan::ATTRIBUTE.to_owned();
        fact(
            index,
            fact::Fact::AttributeReported(AttributeReported { attribute, value, observe_time, ..Default::default() }),
        )
    }

    fn changed(index: u64, id: &str, state: CommandState) -> Fact {
        let command = format!("{DEVICE}/commands/{id}");
        let state = state.into();
        fact(index, fact::Fact::CommandChanged(CommandChanged { command, state, ..Default::default() }))
    }

    fn message(facts: Vec<Fact>) -> FeedMessage {
        FeedMessage { shard: 1, facts, ..FeedMessage::default() }
    }

    #[test]
    fn readings_are_found_in_messages_as_devices_sent_them() {
        let mut ledger = Ledger::new(vec![DEVICE.to_owned()], 1_700_000_000_123_456);
        let (first, second) = (ledger.send(), ledger.send());
        ledger.accept(first);
        ledger.accept(second);
        let mut read = Read::new(Run::new(7));
        read.follow(vec![Arc::clone(ledger.turns())]);
        let reading_fact = |index, serial: Serial| reported(index, ledger.observed_us(serial), Turns::value(serial));
        let connected = |index| fact(index, fact::Fact::ConnectivityChanged(ConnectivityChanged { connected: true }));
        assert!(read.take(&message(vec![connected(4), reading_fact(5, first)])));
        assert!(!read.take(&message(vec![connected(6)])), "nothing that was said");
        assert!(read.take(&message(vec![reading_fact(7, second)])));
        assert_eq!((read.feed.facts(), read.failure()), (4, Violations::default()));
        assert_eq!(read.feed.conclude(&[ledger], 2, 1), Violations::default());
    }

    #[test]
    fn a_gap_that_a_message_reports_is_a_violation() {
        let mut read = Read::new(Run::new(7));
        let at = |index| Some(Position { shard: 1, index, ordinal: 0 });
        let gap = Some(Gap { from: at(5), to: at(9) });
        assert!(!read.take(&FeedMessage { shard: 1, gap, ..FeedMessage::default() }));
        assert!(matches!(read.feed.conclude(&[], 0, 0).first[..], [Violation::FeedGap { shard: 1, .. }]));
    }

    #[test]
    fn commands_of_the_drill_that_are_gone_when_the_feed_is_read_again_are_named() {
        let run = Run::new(7);
        let id = format!("{}0-0", run.prefix());
        let (mut read, mut again) = (Read::new(run.clone()), Read::new(run));
        let facts = vec![changed(3, &id, CommandState::Accepted), changed(4, "others", CommandState::Accepted)];
        read.take(&message(facts.clone()));
        again.take(&message(facts));
        assert_eq!(read.commands.compare(&again.commands), Violations::default());
        read.take(&message(vec![changed(5, &id, CommandState::Failed)]));
        let (command, shown) = (format!("{DEVICE}/commands/{id}"), CommandState::Failed);
        let again_shown = Some(CommandState::Accepted);
        assert_eq!(
            read.commands.compare(&again.commands).first,
            [Violation::CommandShownOtherwise { command, shown, again: again_shown }]
        );
    }
}
