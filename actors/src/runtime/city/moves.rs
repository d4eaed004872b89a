//! Moves devices to other names, also between shards. Start at [`City::move_devices`].
//!
//! A move consists of several steps. This file sends the requests for them, and `decide/departures.rs` and
//! `decide/arrivals.rs` decide them. Any node may repeat a step at any time. [`follow_up`] finishes moves whose caller
//! has failed.

pub(super) mod follow_up;

use std::collections::{BTreeMap, BTreeSet};

use futures::future::BoxFuture;
use kvarter_cluster::ShardId;
use kvarter_conventions::{DeviceName, district_of_short};
use prost::Message as _;

use super::{CallContext, City};
use crate::message::{self, Arrival, Departure, DeviceMove, Failure, FailureReason, MoveOutcome};
use crate::message::{shard_reply::Reply, shard_request::Request};

/// Maximum number of devices in one step of a move, and the approximate maximum size of their twin copies. Steps are
/// kept small because the shard's other requests wait while one is decided.
const STEP_DEVICES_MAX: usize = 250;
const STEP_BYTES_MAX: usize = 512 * 1024;

/// A batch of moves from one source shard to one destination district.
struct MoveBatch {
    source: ShardId,
    district: String,
    /// Indexes of these moves in the caller's list.
    indexes: Vec<usize>,
}

/// The state of one call of [`City::move_devices`].
struct Relocation<'a> {
    city: &'a City,
    context: CallContext,
    moves: Vec<DeviceMove>,
    outcomes: Vec<MoveOutcome>,
    /// Number of devices that the moves checked so far will add to each district. See [`message::CheckArrivals`].
    expected: BTreeMap<String, u32>,
}

impl City {
    /// Checks all moves, and then carries out those that passed. The outcomes are in the order of `moves`. The deadline
    /// of `context` applies to each step.
    ///
    /// After an error other than `INVALID`, some devices may have moved, and repeating the call moves the rest. A move
    /// that has begun is completed even if the future is dropped.
    pub fn move_devices(
        &self,
        moves: Vec<DeviceMove>,
        is_dry_run: bool,
        context: CallContext,
    ) -> BoxFuture<'_, Result<Vec<MoveOutcome>, Failure>> {
        Box::pin(async move {
            check_names(&moves)?;
            let batches = self.move_batches(&moves);
            let outcomes = moves.iter().map(|it| MoveOutcome::failed(Failure::device_not_found(&it.from))).collect();
            let mut relocation = Relocation { city: self, context, moves, outcomes, expected: BTreeMap::new() };
            for batch in &batches {
                relocation.check(batch).await?;
            }
            if !is_dry_run {
                for batch in batches {
                    relocation.run(batch).await?;
                }
            }
            Ok(relocation.outcomes)
        })
    }

    /// Frees a device's former name, so that another device can take it. If the device had even older names, which
    /// redirect to this one, those are freed first.
    ///
    /// Fails with `INVALID` if the device that had the name is not retired, since its gateway may still use the name
    /// and would get the other device's commands and desired values.
    pub fn free_name(&self, name: String, context: CallContext) -> BoxFuture<'_, Result<(), Failure>> {
        Box::pin(async move {
            let shard = self.shard_of(district_of_short(&name)).ok_or_else(|| Failure::device_not_found(&name))?;
            let (last_name, successor) = self.follow_name(&name, context.clone()).await?;
            if successor.is_some_and(|twin| twin.name != name && twin.former_names.iter().any(|it| it.name == name)) {
                let text = format!(
                    "the gateway of the device that was `{name}` may still use that name: retire the device first"
                );
                return Err(Failure::invalid("name", text));
            }
            self.free_older_names(&name, &last_name, &context).await?;
            self.send_step(shard, Request::FreeName(message::FreeName { name }), &context).await.map(drop)
        })
    }

    /// Makes the names that a device had before `name` available to other devices. `last_name` is the device's most
    /// recent name. Does nothing unless the device has been retired.
    async fn free_older_names(&self, name: &str, last_name: &str, context: &CallContext) -> Result<(), Failure> {
        let unrestricted = CallContext { rights: None, ..context.clone() };
        let mut older = self.read_name(last_name, &unrestricted).await?.former_names;
        if name != last_name {
            let count = older.iter().rposition(|former| former.name == name).unwrap_or(0);
            older.truncate(count);
        }
        // Look for the twin without the caller's restrictions, since a twin that is hidden from the caller may still be
        // in use.
        if older.is_empty() || self.follow_name(last_name, unrestricted.clone()).await?.1.is_some() {
            return Ok(());
        }
        for former in older {
            let departure = self.read_name(&former.name, &unrestricted).await?.departure;
            if departure.is_none_or(|departure| departure.device != former.device) {
                continue;
            }
            let shard = self.assign_district(district_of_short(&former.name)).await?;
            let free = Request::FreeName(message::FreeName { name: former.name });
            if let Err(failure) = self.send_step(shard, free, context).await {
                let message = format!("an older name leads to `{name}`, and could not be freed: free that one first");
                return Err(Failure { message, missing: String::new(), moved: None, ..failure });
            }
        }
        Ok(())
    }

    /// Reads the shard's record about `name`. The record is empty if the name was never involved in a move.
    async fn read_name(&self, name: &str, context: &CallContext) -> Result<message::NameRecord, Failure> {
        let shard = self.assign_district(district_of_short(name)).await?;
        let read = Request::ReadNames(message::ReadNames { names: vec![name.to_owned()], ..Default::default() });
        match self.send_step(shard, read, context).await? {
            Reply::NamesRead(mut read) => Ok(read.records.pop().unwrap_or_default()),
            _ => Err(unexpected_reply()),
        }
    }

    /// Follows a device from `name` through all its moves, and returns its last name with its twin, if there is one.
    /// The caller's rights are checked only for the first name.
    async fn follow_name(
        &self,
        name: &str,
        mut context: CallContext,
    ) -> Result<(String, Option<message::Twin>), Failure> {
        let mut name = name.to_owned();
        let mut seen = BTreeSet::new();
        while seen.insert(name.clone()) {
            let shard = self.assign_district(district_of_short(&name)).await?;
            let read = Request::ReadTwin(message::ReadTwin { name: name.clone(), consistency: None });
            let absence = match self.send_step(shard, read, &context).await {
                Ok(Reply::TwinRead(read)) => return Ok((name, read.twin)),
                Ok(_) => return Err(unexpected_reply()),
                Err(failure) if failure.reason() == FailureReason::NotFound => failure,
                Err(failure) => return Err(failure),
            };
            let Some(moved) = absence.moved else { return Ok((name, None)) };
            name = moved.to;
            context.rights = None;
        }
        Err(Failure::new(FailureReason::Conflict, format!("`{name}` was moved meanwhile: try again")))
    }

    /// Groups the moves into batches by source shard and destination district. Moves from districts that do not exist
    /// are left out.
    fn move_batches(&self, moves: &[DeviceMove]) -> Vec<MoveBatch> {
        let mut groups = BTreeMap::<(ShardId, &str), Vec<usize>>::new();
        for (index, asked) in moves.iter().enumerate() {
            if let Some(source) = self.shard_of(district_of_short(&asked.from)) {
                groups.entry((source, district_of_short(&asked.to))).or_default().push(index);
            }
        }
        let mut batches = Vec::new();
        for ((source, district), indexes) in groups {
            for indexes in indexes.chunks(STEP_DEVICES_MAX) {
                batches.push(MoveBatch { source, district: district.to_owned(), indexes: indexes.to_vec() });
            }
        }
        batches
    }

    /// Completes device moves that have begun: asks the shard of `district` to accept the departed devices, and then
    /// reports its decisions to the `source` shard. Returns those decisions.
    async fn complete_moves(
        &self,
        source: ShardId,
        district: &str,
        departures: Vec<Departure>,
        context: &CallContext,
    ) -> Result<Vec<Arrival>, Failure> {
        let destination = self.assign_district(district).await?;
        let mut decided = Vec::new();
        for departures in in_steps(departures) {
            let arrive = Request::ArriveDevices(message::ArriveDevices { departures });
            let Reply::ArrivalsDecided(reply) = self.send_step(destination, arrive, context).await? else {
                return Err(unexpected_reply());
            };
            let settle = Request::SettleMoves(message::SettleMoves { arrivals: reply.arrivals.clone() });
            self.send_step(source, settle, context).await?;
            decided.extend(reply.arrivals);
        }
        Ok(decided)
    }

    fn send_step(&self, shard: ShardId, step: Request, context: &CallContext) -> BoxFuture<'_, Result<Reply, Failure>> {
        let mut request = message::ShardRequest::new(shard, step);
        request.caller.clone_from(&context.caller);
        request.rights.clone_from(&context.rights);
        self.call(request, context.clone())
    }
}

impl Relocation<'_> {
    async fn check(&mut self, batch: &MoveBatch) -> Result<(), Failure> {
        self.depart(batch, true).await?;
        let (indexes, departures): (Vec<usize>, Vec<Departure>) = batch
            .indexes
            .iter()
            .filter_map(|index| Some((*index, self.outcomes[*index].new_departure()?.clone())))
            .unzip();
        if departures.is_empty() {
            return Ok(());
        }
        // If the destination district does not exist yet, any shard can check the arrivals, since the district is empty
        // everywhere.
        let shard = self.city.shard_of(&batch.district).unwrap_or(batch.source);
        let request = Request::CheckArrivals(message::CheckArrivals { departures, expected: self.expected.clone() });
        let checked = self.ask(shard, request).await?;
        for (index, checked) in indexes.into_iter().zip(checked) {
            let outcome = &mut self.outcomes[index];
            outcome.failure = checked.failure;
            if let Some(district) = outcome.new_departure().and_then(Departure::new_district) {
                *self.expected.entry(district.to_owned()).or_default() += 1;
            }
        }
        Ok(())
    }

    async fn run(&mut self, mut batch: MoveBatch) -> Result<(), Failure> {
        batch.indexes.retain(|index| self.outcomes[*index].failure.is_none());
        if batch.indexes.is_empty() {
            return Ok(());
        }
        // Create the destination district first, so that no device departs for a district that cannot be created.
        self.city.assign_district(&batch.district).await?;
        self.depart(&batch, false).await?;
        batch.indexes.retain(|index| self.outcomes[*index].failure.is_none());
        let arrived = self.complete(&batch).await?;
        for index in batch.indexes {
            let DeviceMove { from, to, .. } = &self.moves[index];
            if !arrived.contains(from) {
                let text = format!("`{from}` keeps its name: `{to}` or the room in its district was taken meanwhile");
                self.outcomes[index].failure = Some(Failure::new(FailureReason::Conflict, text));
            }
        }
        Ok(())
    }

    async fn depart(&mut self, batch: &MoveBatch, dry_run: bool) -> Result<(), Failure> {
        let moves = batch.indexes.iter().map(|index| self.moves[*index].clone()).collect();
        let outcomes =
            self.ask(batch.source, Request::DepartDevices(message::DepartDevices { moves, dry_run })).await?;
        for (index, outcome) in batch.indexes.iter().zip(outcomes) {
            self.outcomes[*index] = outcome;
        }
        Ok(())
    }

    /// Completes the pending moves of `batch`, and returns the old names of the devices that have arrived. The source
    /// shard's leader may have completed some moves already.
    async fn complete(&self, batch: &MoveBatch) -> Result<BTreeSet<String>, Failure> {
        let context = CallContext { rights: None, criticality: None, ..self.context.clone() };
        let new_names: BTreeMap<&String, &String> =
            batch.indexes.iter().map(|index| (&self.moves[*index].from, &self.moves[*index].to)).collect();
        let read = Request::ReadNames(message::ReadNames {
            names: new_names.keys().copied().cloned().collect(),
            ..Default::default()
        });
        let Reply::NamesRead(read) = self.city.send_step(batch.source, read, &context).await? else {
            return Err(unexpected_reply());
        };
        let mut departures: Vec<Departure> = read.records.into_iter().filter_map(|record| record.departure).collect();
        departures.retain(|departure| new_names.get(&departure.from).is_some_and(|to| **to == departure.to));
        let mut arrived: BTreeSet<String> = departures.iter().map(|departure| departure.from.clone()).collect();
        departures.retain(Departure::is_pending);
        for arrival in self.city.complete_moves(batch.source, &batch.district, departures, &context).await? {
            if arrival.is_refused() {
                arrived.remove(&arrival.from);
            }
        }
        Ok(arrived)
    }

    async fn ask(&self, shard: ShardId, request: Request) -> Result<Vec<MoveOutcome>, Failure> {
        match self.city.send_step(shard, request, &self.context).await? {
            Reply::MoveOutcomes(reply) => Ok(reply.outcomes),
            _ => Err(unexpected_reply()),
        }
    }
}

/// Checks that all old and new names are valid and distinct. If a name occurred twice, the result would depend on the
/// order of the steps, and a retry would move a device again.
fn check_names(moves: &[DeviceMove]) -> Result<(), Failure> {
    let mut seen = BTreeSet::new();
    for name in moves.iter().flat_map(|asked| [&asked.from, &asked.to]) {
        DeviceName::from_short(name).map_err(|error| Failure::invalid("moves", error.to_string()))?;
        if !seen.insert(name) {
            return Err(Failure::invalid("moves", format!("`{name}` occurs twice among the old and the new names")));
        }
    }
    Ok(())
}

fn in_steps(departures: Vec<Departure>) -> Vec<Vec<Departure>> {
    let mut steps: Vec<Vec<Departure>> = Vec::new();
    let mut step_bytes = 0;
    for departure in departures {
        let bytes = departure.encoded_len();
        step_bytes += bytes;
        match steps.last_mut() {
            Some(step) if step.len() < STEP_DEVICES_MAX && step_bytes <= STEP_BYTES_MAX => step.push(departure),
            _ => {
                steps.push(vec![departure]);
                step_bytes = bytes;
            }
        }
    }
    steps
}

fn unexpected_reply() -> Failure {
    Failure::new(FailureReason::Unknown, "a step of a move got the answer to another request")
}
