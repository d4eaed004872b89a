//! Who a client is, and how much one client and all together may ask. No I/O but the log.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use http::HeaderMap;
use ipnet::IpNet;
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_kit::guard::RateLimit;
use kvarter_kit::log;
use parking_lot::Mutex;
use prometheus::IntCounter;
use tokio::time::Instant;

use crate::Problem;
use crate::arguments::PortalOptions;
use crate::monitoring::Metrics;

const CLIENT_CONNECTIONS_MAX: usize = 64;
/// Uploads in memory; and as much again for large responses that clients have not taken yet.
const BUFFERED_BYTES_MAX: usize = 48 << 20;
pub(crate) const CLIENT_BUFFERED_BYTES_MAX: usize = 16 << 20;
/// Requests in a second that are costly: lists of Open311, photos, and reads of single reports.
const SEARCHES_MAX: u32 = 40;
const CLIENT_SEARCHES_MAX: u32 = 10;
/// Reports, comments and subscriptions in a second, also with a key. This leaves calls to the cluster for drivers.
const POSTS_MAX: u32 = 20;
/// Codes, logins and ballots in a second. Each takes two reads from the cluster.
const BALLOTS_MAX: u32 = 30;
const CLIENT_BALLOTS_MAX: u32 = 20;
/// A client may save up the requests of this many seconds.
const BURST_S: f64 = 10.0;
/// Clients that a rate remembers.
const CLIENTS_KEPT: usize = 50_000;
const LOG_PAUSE_S: f64 = 60.0;

/// An IPv4 address, or an IPv6 network of 56 bits, which a household commonly has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClientAddress(IpAddr);

impl ClientAddress {
    pub(crate) fn new(address: IpAddr) -> Self {
        match address.to_canonical() {
            // A translator in front of an IPv6-only portal puts all visitors from IPv4 into this one network (RFC 6052).
            IpAddr::V6(address) if address.segments().starts_with(&[0x64, 0xff9b, 0, 0, 0, 0]) => {
                let [.., a, b, c, d] = address.octets();
                Self(Ipv4Addr::new(a, b, c, d).into())
            }
            IpAddr::V6(address) => Self(Ipv6Addr::from_bits(address.to_bits() & !(u128::MAX >> 56)).into()),
            address => Self(address),
        }
    }

    /// Reads `X-Forwarded-For` from its end, as far as trusted proxies have written it.
    pub(crate) fn behind(proxies: &[IpNet], peer: IpAddr, headers: &HeaderMap) -> Self {
        let lines = headers.get_all("x-forwarded-for").iter().rev();
        let hops = lines.flat_map(|line| line.as_bytes().rsplit(|byte| *byte == b','));
        let mut hops = hops.map_while(|hop| {
            let hop = str::from_utf8(hop).ok()?.trim();
            hop.parse().or_else(|_| hop.parse().map(|with_port: SocketAddr| with_port.ip())).ok()
        });
        let mut client = peer;
        while is_proxy(proxies, client)
            && let Some(hop) = hops.next()
        {
            client = hop;
        }
        Self::new(client)
    }
}

pub(crate) fn is_proxy(proxies: &[IpNet], address: IpAddr) -> bool {
    proxies.iter().any(|network| network.contains(&address.to_canonical()))
}

pub(crate) struct Limits {
    pub(crate) requests: Rate,
    pub(crate) ballots: Rate,
    pub(crate) searches: Rate,
    pub(crate) reports: Rate,
    /// Proposals and support, apart from reports so that a campaign does not keep those out.
    pub(crate) ideas: Rate,
    /// Supporters take turns, since their conditional writes would conflict.
    pub(crate) supporting: tokio::sync::Mutex<()>,
    /// Queries of entities take turns, since each keeps a thread busy with all twins of its types.
    pub(crate) querying: tokio::sync::Mutex<()>,
    /// Photos take turns at the decoder.
    pub(crate) decoding: Arc<tokio::sync::Mutex<()>>,
    pub(crate) posts: Rate,
    pub(crate) connections: Arc<Quota>,
    pub(crate) uploads: Arc<Quota>,
    pub(crate) downloads: Arc<Quota>,
    pub(crate) records: Refusals,
    pub(crate) decoder: Refusals,
}

impl Limits {
    pub(crate) fn new(settings: &PortalOptions, metrics: &Metrics) -> Self {
        let named = |limit| Refusals::new(limit, metrics);
        let bursting = |per_second: u32| RateLimit::with_burst(per_second.into(), f64::from(per_second) * BURST_S);
        let hourly = |count: u32| RateLimit::with_burst(f64::from(count) / HOUR_S, count.into());
        Self {
            requests: Rate::new(
                named("requests"),
                RateLimit::new(settings.rate_max),
                bursting(settings.client_rate_max),
            ),
            ballots: Rate::new(named("ballots"), RateLimit::new(BALLOTS_MAX), bursting(CLIENT_BALLOTS_MAX)),
            searches: Rate::new(named("searches"), RateLimit::new(SEARCHES_MAX), bursting(CLIENT_SEARCHES_MAX)),
            posts: Rate::new(named("posts"), RateLimit::new(POSTS_MAX), RateLimit::new(POSTS_MAX)),
            reports: Rate::new(named("reports"), hourly(settings.reports_max), hourly(settings.client_reports_max)),
            ideas: Rate::new(named("ideas"), hourly(settings.reports_max), hourly(settings.client_reports_max)),
            supporting: tokio::sync::Mutex::default(),
            querying: tokio::sync::Mutex::default(),
            decoding: Arc::default(),
            // The server limits the total, by closing the oldest.
            connections: Quota::new(named("connections"), usize::MAX, CLIENT_CONNECTIONS_MAX),
            records: named("records"),
            decoder: named("photos"),
            uploads: Quota::new(named("uploads"), BUFFERED_BYTES_MAX, CLIENT_BUFFERED_BYTES_MAX),
            downloads: Quota::new(named("downloads"), BUFFERED_BYTES_MAX, CLIENT_BUFFERED_BYTES_MAX),
        }
    }
}

/// Logs at most one line a minute, so that a flood does not fill the disk.
pub(crate) struct SparseLog(Mutex<RateLimit>);

impl SparseLog {
    pub(crate) fn new() -> Self {
        Self(RateLimit::with_burst(1.0 / LOG_PAUSE_S, 1.0).into())
    }

    pub(crate) fn warn(&self, line: impl std::fmt::Display) {
        if self.0.lock().admit(Instant::now()) {
            log(format_args!("warning: {line}"));
        }
    }
}

/// Counts and logs what one limit refuses.
pub(crate) struct Refusals {
    limit: &'static str,
    counter: IntCounter,
    log: SparseLog,
}

impl Refusals {
    pub(crate) fn new(limit: &'static str, metrics: &Metrics) -> Self {
        Self { limit, counter: metrics.refusals.with_label_values(&[limit]), log: SparseLog::new() }
    }

    pub(crate) fn count(&self) {
        self.counter.inc();
        self.log.warn(format_args!("the limit on {} is reached; {} refused so far", self.limit, self.counter.get()));
    }

    pub(crate) fn unless(&self, is_admitted: bool) -> Result<(), Problem> {
        if is_admitted {
            return Ok(());
        }
        self.count();
        Err(Problem::Busy)
    }
}

/// Limits how often something happens.
pub(crate) struct Rate {
    refusals: Refusals,
    of_new_client: RateLimit,
    total: Mutex<RateLimit>,
    clients: Mutex<BTreeMap<ClientAddress, RateLimit>>,
}

impl Rate {
    fn new(refusals: Refusals, total: RateLimit, of_new_client: RateLimit) -> Self {
        Self { refusals, of_new_client, total: total.into(), clients: Mutex::default() }
    }

    /// A client beyond its own limit takes nothing from the others.
    pub(crate) fn admit(&self, client: ClientAddress) -> Result<(), Problem> {
        let mut clients = self.clients.lock();
        let now = Instant::now();
        let mut own = clients.get(&client).unwrap_or(&self.of_new_client).clone();
        self.refusals.unless(own.admit(now) && self.total.lock().admit(now))?;
        if clients.len() >= CLIENTS_KEPT {
            clients.retain(|_, limit| !limit.is_full(now));
            if clients.len() > CLIENTS_KEPT / 2 {
                clients.clear();
            }
        }
        clients.insert(client, own);
        Ok(())
    }
}

/// Limits how much of something is in use at a time.
pub(crate) struct Quota {
    pub(crate) refusals: Refusals,
    total_max: usize,
    client_max: usize,
    usage: Mutex<Usage>,
}

#[derive(Default)]
struct Usage {
    total: usize,
    clients: BTreeMap<ClientAddress, usize>,
}

/// A part of a quota, until it is dropped.
pub(crate) struct Share {
    quota: Arc<Quota>,
    client: ClientAddress,
    amount: usize,
}

impl Quota {
    fn new(refusals: Refusals, total_max: usize, client_max: usize) -> Arc<Self> {
        Arc::new(Self { refusals, total_max, client_max, usage: Mutex::default() })
    }

    pub(crate) fn take(self: &Arc<Self>, client: ClientAddress, amount: usize) -> Result<Share, Problem> {
        let mut share = Share { quota: Arc::clone(self), client, amount: 0 };
        share.grow(amount)?;
        Ok(share)
    }
}

impl Share {
    pub(crate) fn grow(&mut self, amount: usize) -> Result<(), Problem> {
        let quota = &self.quota;
        let Usage { total, clients } = &mut *quota.usage.lock();
        let own = clients.entry(self.client).or_default();
        quota.refusals.unless(*own + amount <= quota.client_max && *total + amount <= quota.total_max)?;
        *own += amount;
        *total += amount;
        self.amount += amount;
        Ok(())
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut usage = self.quota.usage.lock();
        usage.total -= self.amount;
        let left = usage.clients.remove(&self.client).unwrap_or(0) - self.amount;
        if left > 0 {
            usage.clients.insert(self.client, left);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(address: &str) -> ClientAddress {
        ClientAddress::new(address.parse().unwrap())
    }

    #[test]
    fn an_ipv4_visitor_is_one_client_also_in_the_forms_of_ipv6() {
        for prefix in ["::ffff:", "64:ff9b::"] {
            assert_eq!(client(&format!("{prefix}192.0.2.1")), client("192.0.2.1"));
        }
    }

    #[test]
    fn only_trusted_proxies_can_name_the_client() {
        let seen = |peer: &str, forwarded: &str| {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", forwarded.as_bytes().try_into().unwrap());
            ClientAddress::behind(&["10.0.0.0/8".parse().unwrap()], peer.parse().unwrap(), &headers)
        };
        assert_eq!(seen("192.0.2.1", "192.0.2.9"), client("192.0.2.1"));
        assert_eq!(seen("::ffff:10.0.0.1", "192.0.2.9, 192.0.2.2:4711, 10.0.0.2"), client("192.0.2.2"));
        assert_eq!(seen("10.0.0.1", "192.0.2.9, unknown"), client("10.0.0.1"));
        assert_eq!(seen("10.0.0.1", "æ, 2001:db8:0:1::7"), client("2001:db8:0:2::8"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_flooding_client_leaves_the_rest_to_others() {
        let rate = Rate::new(Refusals::new("tests", &Metrics::new()), RateLimit::new(15), RateLimit::new(10));
        let admitted = |address| (0..100).filter(|_| rate.admit(client(address)).is_ok()).count();
        assert_eq!(["192.0.2.1", "192.0.2.2", "192.0.2.3"].map(admitted), [10, 5, 0]);
        assert_eq!(rate.refusals.counter.get(), 285);
        assert_eq!(rate.clients.lock().len(), 2);
    }

    #[test]
    fn a_dropped_share_is_returned_to_its_quota() {
        let quota = Quota::new(Refusals::new("tests", &Metrics::new()), 15, 10);
        let mut share = quota.take(client("192.0.2.1"), 10).unwrap();
        assert_eq!(share.grow(1), Err(Problem::Busy));
        assert!(quota.take(client("192.0.2.2"), 6).is_err());
        drop(share);
        assert_eq!(quota.take(client("192.0.2.2"), 10).unwrap().amount, 10);
        assert!(quota.usage.lock().clients.is_empty());
    }
}
