//! Metrics of the cluster and the city. They are computed when they are scraped, so they cost nothing per reading.
//!
//! A shard's metrics are replicated, so every node with a replica reports the same values: take the maximum over nodes,
//! not the sum. The metrics in the modules `town` and `commands` are reported only by leaders. There is no label per
//! device. Calls of the API are measured in [`crate::telemetry`].

mod commands;
mod instruments;
mod leader_changes;
mod proposals;
mod scrape_cache;
mod timing;
mod town;

use std::time::Duration;

use kvarter_actors::{City, Criticality, ShardCounters};
use kvarter_cluster::{ClusterHealth, FailureDomain, NodeId, ShardHandle, ShardId};
use kvarter_conventions::time::{SECOND_US, to_seconds};
use opentelemetry::KeyValue;
use opentelemetry::metrics::Meter;
use tokio::sync::watch;

use self::instruments::{Instruments, Sample};
use self::scrape_cache::ScrapeCache;
use crate::admin::Readiness;
use crate::{backup, memory};

pub(crate) use leader_changes::{LeaderChanges, count_leader_changes};
pub(crate) use timing::with_empty_histograms;

/// Reports the metrics of `city` and its cluster, as long as the meter's provider lives.
/// `certificate_end` is in seconds since 1970, 0 while unknown.
pub(crate) fn observe(
    meter: &Meter,
    city: &City,
    readiness: watch::Receiver<Readiness>,
    certificate_end: watch::Receiver<i64>,
) {
    let show = Instruments { meter, city };
    observe_node(&show, readiness);
    observe_health(&show);
    let description = "When the node's certificate expires, as seconds since 1970";
    show.seconds("kvarter.certificate.end", description, move |_| one(*certificate_end.borrow() as f64));
    observe_backups(&show);
    observe_clock(&show);
    commands::observe(&show);
    town::observe(&show);
    proposals::observe(&show);
    observe_requests(&show);
    observe_devices(&show);
    observe_shards(&show);
    observe_contents(&show);
}

fn observe_backups(show: &Instruments<'_>) {
    let description = "When the latest backup began, as seconds since 1970; 0 if none is recorded";
    show.seconds("kvarter.backup.latest", description, |city| {
        one(backup::latest::latest_us(&city.cluster().meta()).map_or(0.0, |latest_us| (latest_us / SECOND_US) as f64))
    });
    show.gauge("kvarter.backup.failed", "1 if the last attempt at a backup has failed", |city| {
        one(u64::from(backup::latest::failed_us(&city.cluster().meta()).is_some()))
    });
    show.gauge("kvarter.backup.partial", "1 if the latest backup lacks parts of the town", |city| {
        one(u64::from(!backup::latest::missing_parts(&city.cluster().meta()).is_empty()))
    });
    show.gauge("kvarter.backup.undeleted", "1 if the last attempt to delete old backups has failed", |city| {
        one(u64::from(backup::deletions::undeleted_us(&city.cluster().meta()).is_some()))
    });
}

fn observe_clock(show: &Instruments<'_>) {
    show.seconds("kvarter.clock.time", "The cluster time, as seconds since 1970", |city| {
        one(to_seconds(city.cluster().ports().clock.now().0))
    });
    show.seconds("kvarter.clock.offset", "How far this node's clock is ahead of the cluster time", |city| {
        let offset_us = city.cluster().clock_offset_us(city.cluster().node());
        offset_us.map_or_else(Vec::new, |offset_us| one(to_seconds(offset_us)))
    });
    let description = "0 while no time has a majority of the clocks, or a jump of the clocks is not confirmed";
    show.gauge("kvarter.clock.trusted", description, |city| {
        let calendar = city.cluster().calendar();
        one(u64::from(!calendar.is_split() && calendar.jump().is_none()))
    });
}

fn observe_node(show: &Instruments<'_>, readiness: watch::Receiver<Readiness>) {
    show.gauge("kvarter.node.ready", "1 while the node serves clients", move |_| {
        one(u64::from(*readiness.borrow() == Readiness::Ready))
    });
    show.bytes("process.memory.usage", "Physical memory of the process", |_| {
        memory::resident_bytes().map_or_else(Vec::new, one)
    });
    let description = "Memory limit of the process";
    show.bytes("process.memory.limit", description, |_| memory::limit_bytes().map_or_else(Vec::new, one));
    show.bytes("kvarter.disk.free", "Disk space that is available to the node", |city| {
        one(city.cluster().disk().borrow().free_bytes)
    });
    let description = "1 while less of the disk is free than `disk.free_min_percent`: no new data is accepted";
    show.gauge("kvarter.disk.full", description, |city| one(u64::from(city.cluster().disk().borrow().is_full)));
    show.gauge("kvarter.peer.reachable", "1 while the peer answers this node", |city| {
        by_peer(city, |id| Some(u64::from(city.cluster().is_reachable(id))))
    });
    show.gauge("kvarter.peer.reverted", "1 while the peer says that its disk has gone back in time", |city| {
        by_peer(city, |id| Some(u64::from(city.cluster().is_reverted(id))))
    });
    let description = "Time between the last probe of the peer and its answer";
    show.seconds("kvarter.peer.round_trip", description, |city| {
        by_peer(city, |id| Some(city.cluster().round_trip(id)?.as_secs_f64()))
    });
}

/// Registers the metrics that are read from the health of the cluster's links and replicas.
fn observe_health(show: &Instruments<'_>) {
    let cache: ScrapeCache<ClusterHealth> = ScrapeCache::new(|city| city.cluster().health());
    let description = "1 while the peer runs, but does not answer the calls of this node";
    show.gauge(
        "kvarter.peer.link_broken",
        description,
        cache.sampler(|city, health| {
            let links = &health.broken_links;
            let here = city.cluster().node();
            by_peer(city, |id| Some(u64::from(links.iter().any(|link| link.from == here && link.to == id))))
        }),
    );
    let description = "1 while the round trip to the peer is too long for stable leaders";
    show.gauge(
        "kvarter.peer.link_slow",
        description,
        cache.sampler(|city, health| {
            let links = &health.slow_links;
            let here = city.cluster().node();
            by_peer(city, |id| Some(u64::from(links.iter().any(|link| link.from == here && link.to == id))))
        }),
    );
    let description = "1 while this node knows the shard's leader, and a quorum of its replicas answers";
    show.gauge(
        "kvarter.shard.has_leader",
        description,
        cache.sampler(|city, health| {
            by_any_shard(city, |id| {
                let replicas = health.shards.get(&id)?;
                Some(u64::from(replicas.leader.is_some() && replicas.stopped_for.is_none()))
            })
        }),
    );
    let description = "How far this node's replica is behind while it does not keep up or is missing; otherwise 0";
    show.seconds(
        "kvarter.shard.lag",
        description,
        cache.sampler(|city, health| {
            let here = city.cluster().node();
            by_any_shard(city, |id| Some(health.shards.get(&id)?.lagging.get(&here).map_or(0.0, Duration::as_secs_f64)))
        }),
    );
}

/// Registers the metrics about requests to shards: those waiting, forwarded, refused because of overload, or causing a
/// panic.
fn observe_requests(show: &Instruments<'_>) {
    let description = "Pending requests of a shard that this node leads";
    show.gauge("kvarter.shard.requests.waiting", description, |city| {
        by_shard(city, |id, _| Some(city.requests_waiting(id)? as u64))
    });
    let description = "Requests that this node forwarded to another node, usually to a shard's leader";
    show.counter("kvarter.requests.forwarded", description, |city| one(city.requests_forwarded()));
    let description = "Requests that this node refused as overloaded, by criticality";
    show.counter("kvarter.requests.refused", description, |city| {
        let of = |one: Criticality| (vec![KeyValue::new("criticality", one.name())], city.requests_refused(one));
        Criticality::ALL.map(of).to_vec()
    });
    let description = "Requests that caused a panic in a shard that this node leads; each is a defect";
    show.counter("kvarter.requests.defects", description, |city| one(city.defects()));
}

/// Registers the metrics about this node's device actors and services.
fn observe_devices(show: &Instruments<'_>) {
    let description = "Active device actors, which have pending deliveries, in shards that this node leads";
    show.gauge("kvarter.device_actors", description, |city| one(city.device_actors().active));
    let description = "Device actors that panicked or gave up";
    show.counter("kvarter.device_actors.failed", description, |city| one(city.device_actors().failed));
    let description =
        "Devices whose code keeps failing: nothing is delivered to them while this node leads their shard";
    show.gauge("kvarter.devices.quarantined", description, |city| one(city.device_actors().quarantined));
    let description = "Computing time of services on this node, by kind";
    show.total_seconds("kvarter.service.time", description, |city| {
        let times = city.service_times().into_iter();
        times.map(|(kind, time)| (vec![KeyValue::new("service", kind)], time.as_secs_f64())).collect()
    });
}

/// Registers the replication metrics of each shard. The meta group gets only those that need no access to its replica.
fn observe_shards(show: &Instruments<'_>) {
    let description = "1 while one `machine` or one `zone` holds a majority of the shard's replicas";
    show.gauge("kvarter.shard.concentrated", description, |city| {
        let meta = city.cluster().meta();
        let mut samples = Vec::new();
        for (labels, found) in by_any_shard(city, |id| Some(meta.concentration(id))) {
            let found = found.map(|domain| match domain {
                FailureDomain::Machine(_) => "machine",
                FailureDomain::Zone(_) => "zone",
            });
            for domain in ["machine", "zone"] {
                let labels = [&labels[..], &[KeyValue::new("domain", domain)]].concat();
                samples.push((labels, u64::from(found == Some(domain))));
            }
        }
        samples
    });
    let description = "1 while this node leads the shard and serves its writes";
    show.gauge("kvarter.shard.is_leader", description, |city| {
        by_shard(city, |_, replica| Some(u64::from(replica.leadership().borrow().is_ready)))
    });
    show.counter("kvarter.shard.entries.applied", "Index of the last log entry applied here", |city| {
        by_shard(city, |_, replica| Some(replica.applied().0))
    });
    let description = "First log index that the feed can be read from here";
    show.gauge("kvarter.shard.feed.first_index", description, |city| {
        by_shard(city, |_, replica| Some(replica.first_index().0))
    });
    let description = "Time since this replica last knew that it was up to date with its leader";
    show.seconds("kvarter.shard.staleness", description, |city| {
        by_shard(city, |_, replica| Some(replica.staleness()?.as_secs_f64()))
    });
}

/// Registers the metrics about each shard's devices, readings and commands, from its replicated counters.
fn observe_contents(show: &Instruments<'_>) {
    show.gauge("kvarter.shard.devices", "Registered devices", |city| {
        by_shard(city, |id, _| Some(city.counters(id)?.devices))
    });
    let description = "Readings by outcome, each counted once however often it was sent";
    show.counter("kvarter.shard.readings", description, |city| {
        by_label(city, "outcome", |counters| {
            vec![
                ("stored", counters.readings_stored),
                ("late", counters.readings_late),
                ("duplicate", counters.readings_duplicate),
                ("rejected", counters.readings_rejected),
            ]
        })
    });
    show.counter("kvarter.shard.commands", "Commands by outcome", |city| {
        by_label(city, "state", |counters| {
            vec![("issued", counters.commands_issued), ("succeeded", counters.commands_succeeded)]
        })
    });
    show.gauge("kvarter.shard.commands.open", "Commands that have not ended", |city| {
        by_shard(city, |id, _| Some(city.counters(id)?.commands_open))
    });
}

/// Returns a single sample without labels, for a metric of the whole node.
fn one<N>(value: N) -> Vec<Sample<N>> {
    vec![(Vec::new(), value)]
}

/// Returns one sample for each other node that has a value.
fn by_peer<N>(city: &City, value_of: impl Fn(NodeId) -> Option<N>) -> Vec<Sample<N>> {
    let meta = city.cluster().meta();
    let peers = meta.nodes.keys().copied().filter(|id| *id != city.cluster().node());
    peers.filter_map(|id| Some((vec![KeyValue::new("peer", id.to_string())], value_of(id)?))).collect()
}

/// Returns one sample for each shard that has a value, including the meta group and shards without a local replica.
fn by_any_shard<N>(city: &City, value_of: impl Fn(ShardId) -> Option<N>) -> Vec<Sample<N>> {
    let meta = city.cluster().meta();
    let all = std::iter::once(ShardId::META).chain(meta.shards.keys().copied());
    all.filter_map(|id| Some((vec![shard(id)], value_of(id)?))).collect()
}

/// Returns one sample for each local replica that has a value.
fn by_shard<N>(city: &City, value_of: impl Fn(ShardId, &ShardHandle) -> Option<N>) -> Vec<Sample<N>> {
    let replicas = city.cluster().shards().borrow().clone();
    replicas.iter().filter_map(|(id, replica)| Some((vec![shard(*id)], value_of(*id, replica)?))).collect()
}

/// Returns several samples for each local replica, distinguished by `label`.
fn by_label(
    city: &City,
    label: &'static str,
    values_of: impl Fn(ShardCounters) -> Vec<(&'static str, u64)>,
) -> Vec<Sample<u64>> {
    let of_shards = by_shard(city, |id, _| city.counters(id).map(&values_of));
    let samples = of_shards.into_iter().flat_map(|(shard, values)| {
        values.into_iter().map(move |(name, value)| ([&shard[..], &[KeyValue::new(label, name)]].concat(), value))
    });
    samples.collect()
}

fn shard(id: ShardId) -> KeyValue {
    KeyValue::new("shard", i64::from(id.0))
}
