//! The deterministic simulation of a whole cluster: its nodes with their disks, network and clocks in one thread,
//! from one seed.
//!
//! Start at [`simulate`]. The nodes run `cluster`, `actors`, and the server's gateway sessions and history as in
//! production, each as a `process` on one of the `hosts`. Only the interfaces to the outside differ: `ports`,
//! `network`, and the cluster's own disk in memory. Gateways with lamps (`gateway`) and people (`desk`) use the city
//! while `nemesis` causes faults. Then all faults are undone, and every shard must serve at every node. `verification`
//! compares the clients' records (`history`) with the feeds, and with each node's files of history (`history_files`).
//!
//! In high seeds, the faults are `lasting` instead, and clients must be served during them.
//!
//! The same seed produces the same trace. Some clusters first live through a `past`. Checkpoints are written and logs
//! are truncated during the faults, so that replicas install snapshots and copy history. Deliberately not here: the rest
//! of the public API, and the clients' HTTP/2 and TLS.

mod call;
mod context;
mod desk;
mod gateway;
mod history;
mod history_files;
mod hosts;
mod lasting;
mod movers;
mod nemesis;
mod network;
mod node;
mod past;
mod pattern;
mod ports;
mod process;
mod tls;
mod verification;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use kvarter_actors::ShardState;
use kvarter_cluster::ShardId;
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_128;

use crate::check::{ReplicaHash, Violation, Violations};
use context::{Context, Disk, Phase, SHARDS, StoreCounts};
use hosts::Hosts;
use nemesis::Nemesis;
use verification::{Evidence, Replicas, check_clocks, is_time_right, pages, verify};

const FORMING_MAX: Duration = Duration::from_secs(60);
/// Duration of the phase with faults.
const LOAD_TIME: Duration = Duration::from_secs(10);
/// After the last fault, every shard must serve at every node within this time.
const SERVING_MAX: Duration = Duration::from_secs(20);
/// After that, no effect of a wrong clock may last longer than this.
const CORRECTION_MAX: Duration = Duration::from_secs(20);
/// By then clients must have finished, commands ended, and replicas converged.
const QUIET_MAX: Duration = Duration::from_secs(30);
const READING_MAX: Duration = Duration::from_secs(10);
/// For writing the last files of history, and filling gaps.
const RECORDING_MAX: Duration = Duration::from_secs(10);
/// Moves of lamps after the faults have begun, if the cluster version allows any.
const MOVES_MIN: usize = 3;
/// A multiple of the number of lists in which tokio keeps tasks.
const TASK_IDS: u64 = 64;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct SimulationOutcome {
    pub(crate) seed: u64,
    pub(crate) simulated_s: f64,
    /// The cluster was restored and had a node replaced before its faults.
    pub(crate) is_aged: bool,
    /// Number of answered calls.
    pub(crate) operations: u64,
    /// Number of moves of lamps to other districts.
    pub(crate) moves: usize,
    pub(crate) faults: BTreeMap<&'static str, u64>,
    /// Number of snapshots that replicas installed because the log that they needed was truncated.
    pub(crate) snapshots: u64,
    #[serde(flatten)]
    pub(crate) stores: StoreCounts,
    pub(crate) violations: Violations,
    /// Hash of the trace, hex. Two runs of one seed by the same program have the same hash.
    pub(crate) trace_hash: String,
    /// The events, line by line.
    #[serde(skip)]
    pub(crate) trace: Vec<String>,
}

impl SimulationOutcome {
    pub(crate) fn is_passed(&self) -> bool {
        self.violations.count == 0
    }
}

impl fmt::Display for SimulationOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = if self.is_passed() { "holds" } else { "BROKEN" };
        let age = if self.is_aged { "aged" } else { "new" };
        let faults: u64 = self.faults.values().sum();
        let StoreCounts { checkpoints, restarts } = self.stores;
        write!(
            f,
            "seed {:>6}  {age:<4}  {:>6.1} s  {:>5} operations  {faults:>2} faults  {checkpoints:>3} checkpoints  \
             {restarts:>2} restarts  {:>2} snapshots  {:>2} moves  {verdict}  {}",
            self.seed, self.simulated_s, self.operations, self.snapshots, self.moves, self.trace_hash
        )?;
        for violation in &self.violations.first {
            write!(f, "\n    {violation}")?;
        }
        Ok(())
    }
}

/// Simulates the cluster for `seed`, and checks it. Call it outside any async runtime. To reproduce a result, nothing
/// else in the process may spawn tasks meanwhile.
pub(crate) fn simulate(seed: u64) -> SimulationOutcome {
    simulate_on(seed, |disk| Arc::new(disk))
}

/// Like [`simulate`], with nodes that access their disks through `disk`.
fn simulate_on(seed: u64, disk: Disk) -> SimulationOutcome {
    align_task_ids();
    let ctx = Context::new(seed, disk);
    let mut nemesis = Nemesis::new(ctx.random(1));
    let mut hosts = Hosts::start_all(&ctx, ctx.random(2));
    let played = play(&mut hosts, &mut nemesis);
    let simulated_s = hosts.elapsed.as_secs_f64();
    drop(hosts);
    let mut violations = match &played {
        Ok(replicas) => verify(&ctx.history.lock(), replicas),
        Err(reason) => broken_off(&ctx, reason),
    };
    violations.require("nemesis", "faults", nemesis.made().values().sum(), 1);
    let stores = *ctx.stores.lock();
    violations.require("nemesis", "checkpoints", stores.checkpoints, 1);
    let history = ctx.history.lock();
    history.feeds.iter().for_each(|((node, shard), feed)| ctx.note(&format!("node-{node}, shard-{shard}: {feed:?}")));
    let trace = ctx.trace.lock().clone();
    SimulationOutcome {
        seed,
        simulated_s,
        is_aged: ctx.is_aged(),
        operations: history.answered(),
        moves: history.moves.count(),
        faults: nemesis.made().clone(),
        snapshots: ctx.snapshots_installed(),
        stores,
        violations,
        trace_hash: format!("{:032x}", xxh3_128(trace.join("\n").as_bytes())),
        trace,
    }
}

/// Advances tokio's task ids, which are counted for the whole process, to a value that is equivalent for every
/// simulation. When a runtime ends, it drops its tasks, and with them their connections, in an order that depends on
/// the ids.
fn align_task_ids() {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("this runtime needs nothing");
    runtime.block_on(async {
        let mut tasks = tokio::task::JoinSet::new();
        while tasks.spawn(async {}).id().to_string().parse().is_ok_and(|id: u64| !id.is_multiple_of(TASK_IDS)) {}
        while tasks.join_next().await.is_some() {}
    });
}

/// The violations of a simulation that did not reach its end.
fn broken_off(ctx: &Context, reason: &str) -> Violations {
    let mut violations = Violations::default();
    let history = ctx.history.lock();
    violations.append(check_clocks(&history));
    history.broken.iter().for_each(|what| violations.broken(what.clone()));
    violations.add(Violation::DrillAborted { reason: reason.to_owned() });
    violations
}

/// Runs all phases.
fn play(hosts: &mut Hosts<'_>, nemesis: &mut Nemesis) -> Result<Replicas, String> {
    let ctx = hosts.ctx;
    connect_gateways(hosts)?;
    if ctx.is_aged() {
        past::live_through(hosts, ctx.random(3))?;
    }
    let before = Evidence::of(&ctx.history.lock());
    let moves_before = ctx.history.lock().moves.count();
    match ctx.lasting {
        Some(seed) => lasting::live_through(hosts, nemesis, seed)?,
        None => cause_transient_faults(hosts, nemesis)?,
    }
    if check_clocks(&ctx.history.lock()).count > 0 {
        return Err("a wrong clock was believed".to_owned());
    }
    nemesis.heal(hosts);
    ctx.enter(Phase::Healed);
    let served_everywhere = ctx.all_nodes().count() * ctx.placement.lock().len();
    hosts.until(SERVING_MAX, "a shard does not serve at a node", |ctx| ctx.served.lock().len() == served_everywhere)?;
    hosts.until(CORRECTION_MAX, "a node or a shard has a wrong time", |ctx| is_time_right(&ctx.history.lock()))?;
    // Faults may have kept the cluster down for most of the load, which therefore continues.
    hosts.until(LOAD_TIME, "clients have had too few answers", |ctx| {
        Evidence::of(&ctx.history.lock()).is_enough_since(&before)
    })?;
    hosts.until(LOAD_TIME, "too few lamps were moved", |ctx| {
        ctx.history.lock().moves.count() >= moves_before + MOVES_MIN
    })?;
    ctx.enter(Phase::Quiet);
    hosts.until(QUIET_MAX, "the city is not quiet, or its replicas differ", is_quiet)?;
    let replicas = replicas(ctx);
    let replica_count = replicas.placement.values().map(BTreeSet::len).sum::<usize>();
    ctx.enter(Phase::Reading);
    hosts.until(READING_MAX, "the feeds are not read", |ctx| {
        let history = ctx.history.lock();
        let is_current = |(shard, applied): (&u32, &u64)| {
            let subscribed = history.subscribed.get(shard).and_then(|feed| feed.last());
            let feed = history.feeds.get(&(replicas.first_node(*shard), *shard));
            let feed = feed.and_then(|feed| feed.iter().rfind(|one| one.0 <= *applied));
            subscribed.map(|last| last.0) >= feed.map(|last| last.0)
        };
        history.feeds.len() == replica_count && replicas.applied.iter().all(is_current)
    })?;
    ctx.enter(Phase::Recording);
    hosts.until(RECORDING_MAX, "a node's files of history have a gap", |ctx| {
        ctx.history.lock().recorded.len() == replica_count
    })?;
    // Services still write occasionally. Entries after the comparison of the replicas are left out.
    let mut history = ctx.history.lock();
    for (shard, applied) in &replicas.applied {
        let of_nodes = history.feeds.iter_mut().filter(|((_, of), _)| of == shard).map(|(_, feed)| feed);
        of_nodes.for_each(|feed| feed.retain(|(index, _)| index <= applied));
        if let Some(feed) = history.subscribed.get_mut(shard) {
            feed.retain(|(index, _)| index <= applied);
        }
    }
    drop(history);
    Ok(replicas)
}

fn cause_transient_faults(hosts: &mut Hosts<'_>, nemesis: &mut Nemesis) -> Result<(), String> {
    hosts.ctx.enter(Phase::Load);
    let end = hosts.elapsed + LOAD_TIME;
    while hosts.elapsed < end || nemesis.is_clock_far_off() {
        nemesis.step(hosts);
        hosts.tick()?;
    }
    Ok(())
}

/// Runs until all gateways have connected to a cluster that has just started.
fn connect_gateways(hosts: &mut Hosts<'_>) -> Result<(), String> {
    hosts.ctx.gateways.lock().iter_mut().for_each(|gateway| gateway.is_connected = false);
    let are_connected = |ctx: &Context| ctx.gateways.lock().iter().all(|gateway| gateway.is_connected);
    hosts.until(FORMING_MAX, "the cluster is not formed", are_connected)
}

/// Whether clients have finished, commands and moves have ended, and all replicas of each shard are at the same index.
fn is_quiet(ctx: &Context) -> bool {
    if ctx.history.lock().moves.has_pending() {
        return false;
    }
    let placement = ctx.placement.lock();
    let nodes = ctx.nodes.lock();
    let is_alike = |shard: u32| {
        let mut applied =
            placement[&shard].iter().map(|node| Some(nodes[node].city.as_ref()?.view(ShardId(shard))?.applied));
        let first = applied.next().flatten();
        first.is_some() && applied.all(|other| other == first)
    };
    let has_open = |shard: u32| {
        let mut cities = placement[&shard].iter().filter_map(|node| nodes[node].city.as_ref());
        cities.any(|city| city.counters(ShardId(shard)).is_none_or(|counters| counters.commands_open > 0))
    };
    nodes.values().all(|node| node.calls == 0)
        && ctx.gateways.lock().iter().all(|gateway| gateway.is_done(ctx))
        && (1..=SHARDS).all(|shard| is_alike(shard) && !has_open(shard))
}

fn replicas(ctx: &Context) -> Replicas {
    let nodes = ctx.nodes.lock();
    let cities = || nodes.iter().filter_map(|(id, node)| Some((*id, node.city.as_ref()?)));
    let (mut hashes, mut states, mut at) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for shard in 1..=SHARDS {
        for (node, city) in cities() {
            let Some(handle) = city.cluster().shard(ShardId(shard)) else { continue };
            let (applied, hash) = handle.state_hash();
            hashes.push(ReplicaHash { shard, node, applied_index: applied.0, hash: format!("{hash:032x}") });
            states.entry(shard).or_insert_with(|| pages(&handle.view::<ShardState>().state));
            at.insert(shard, applied.0);
        }
    }
    Replicas { hashes, pages: states, applied: at, placement: ctx.placement.lock().clone() }
}

#[cfg(test)]
mod tests;
