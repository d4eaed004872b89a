//! Finds certificates that expire soon or have expired, both this node's own and those that clients have presented.
//! Start at [`Expiry::start`]. The node reports the results as complaints, which become alarms.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kvarter_access::{Policy, Proof};
use kvarter_actors::alarm_text as text;
use kvarter_cluster::{Cluster, TlsIdentity};
use kvarter_conventions::health::{AUTHORITY_LEFT_MIN_S, CERTIFICATE_LEFT_MIN_S, EARLIER_COPIES_KEY};
use kvarter_conventions::time::{DAY_US, HOUR_US, SECOND_US};
use parking_lot::Mutex;
use prost_types::Timestamp;
use tokio::task::JoinSet;
use x509_parser::pem::Pem;

use super::uses::Use;
use super::{Uses, read};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of clients whose expiring certificate gets its own alarm message (complaint). One further message
/// covers the rest. The number is limited because a node sends all its complaints in every report to its peers.
const NAMED_CLIENTS_MAX: usize = 10;
/// After a renewal, a client's open connections may use its earlier certificate for this long.
const CHANGEOVER_US: i64 = HOUR_US;
/// A certificate that was used beside its successor counts as replaced once it has not been used for this long.
const DISUSE_US: i64 = DAY_US;
/// Maximum length of a certificate's common name, according to RFC 5280.
const NAME_CHARS_MAX: usize = 64;
/// Prefix of the subject of a certificate authority that `kvarter certs` created.
const OWN_AUTHORITY: &str = "CN=kvarter authority ";

/// The validity dates of the certificates in use, and the latest alarm messages (complaints) about their expiry. Clones
/// share the same state.
#[derive(Clone, Default)]
pub(crate) struct Expiry(Arc<Mutex<ExpiryState>>);

#[derive(Default)]
struct ExpiryState {
    node: Vec<DatedCertificate>,
    /// Certificate chain of the web page. Empty if the page has no certificate of its own.
    page: Vec<DatedCertificate>,
    authorities: Vec<DatedCertificate>,
    earlier_copies_end_s: Option<i64>,
    complaints: Vec<String>,
}

struct DatedCertificate {
    subject: String,
    start_s: i64,
    end_s: i64,
    der: Vec<u8>,
}

/// Keeps [`Expiry::complaints`] current.
async fn watch(cluster: Arc<Cluster>, uses: Uses) {
    let mut version = None;
    let mut policy = Policy::default();
    let mut logged = None;
    loop {
        let meta = cluster.meta();
        if version != Some(meta.documents_version) {
            version = Some(meta.documents_version);
            policy = read(&meta, &[]);
        }
        let clock_us = cluster.ports().clock.now().0;
        // Use this machine's clock even while the cluster doubts a jump of it: clients validate this node's certificate
        // by their own clocks.
        let refusal = uses.expiry.0.lock().invalidity(clock_us / SECOND_US);
        if refusal != logged
            && let Some(cause) = &refusal
        {
            tracing::error!(cause, "if this machine's clock is right, clients refuse this node: see `kvarter certs`");
        }
        logged = refusal;
        // While the cluster doubts a clock jump, check expiry against the last trusted time. A false alarm could
        // otherwise prompt somebody to renew a certificate, and the new one could get wrong dates.
        let now_us = if cluster.calendar().jump().is_some() { cluster.confirmed_time().0 } else { clock_us };
        let mut complaints = uses.expiry.0.lock().check(now_us / SECOND_US);
        complaints.extend(uses.inspect(|seen| check_clients(seen, &policy, now_us)));
        uses.expiry.0.lock().complaints = complaints;
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

impl Expiry {
    /// Spawns the periodic expiry checks in `tasks`, and returns the `Expiry` that belongs to `uses`.
    pub(crate) fn start(identity: &TlsIdentity, cluster: &Arc<Cluster>, uses: &Uses, tasks: &mut JoinSet<()>) -> Self {
        uses.expiry.set_node(identity);
        tasks.spawn(uses.clone().copy_from_peers(Arc::clone(cluster)));
        tasks.spawn(watch(Arc::clone(cluster), uses.clone()));
        uses.expiry.clone()
    }

    pub(crate) fn set_node(&self, identity: &TlsIdentity) {
        let ca = String::from_utf8_lossy(&identity.ca_pem);
        let noted = ca.lines().find_map(|line| line.strip_prefix(EARLIER_COPIES_KEY)?.parse::<Timestamp>().ok());
        let mut state = self.0.lock();
        state.node = parse(&identity.certificate_pem);
        state.authorities = parse(&identity.ca_pem);
        state.earlier_copies_end_s = noted.map(|end| end.seconds);
    }

    pub(crate) fn set_page(&self, certificate_pem: &[u8]) {
        self.0.lock().page = parse(certificate_pem);
    }

    pub(crate) fn complaints(&self) -> Vec<String> {
        self.0.lock().complaints.clone()
    }

    /// Returns the newest certificate authority in DER, or an empty vector while it is unknown.
    ///
    /// If `kvarter certs` wrote the CA file, the newest authority is the first in the file. Dates cannot decide that,
    /// since older authorities may have been created with a wrong clock. In any other file, it is the authority that
    /// expires last.
    pub(crate) fn newest_authority(&self) -> Vec<u8> {
        let state = self.0.lock();
        let own = state.authorities.first().filter(|first| first.subject.starts_with(OWN_AUTHORITY));
        let candidates = state.authorities.iter().filter(|it| own.is_none_or(|own| own.subject == it.subject));
        candidates.rev().max_by_key(|it| it.end_s).map(|it| it.der.clone()).unwrap_or_default()
    }
}

impl ExpiryState {
    /// Returns why the node's certificate is not valid at `now_s`, or `None` if it is valid.
    fn invalidity(&self, now_s: i64) -> Option<String> {
        if let Some(early) = self.node.iter().find(|it| now_s < it.start_s) {
            return Some(text::certificate_early(time(early.start_s)));
        }
        self.node.iter().find(|it| it.end_s < now_s).map(|it| text::certificate_expired(time(it.end_s)))
    }

    fn check(&self, now_s: i64) -> Vec<String> {
        type Wording = fn(Timestamp) -> String;
        let check = |end_s: Option<i64>, left_min_s: i64, ends: Wording, expired: Wording| {
            let end_s = end_s.filter(|end_s| *end_s < now_s + left_min_s)?;
            Some(if end_s < now_s { expired(time(end_s)) } else { ends(time(end_s)) })
        };
        let end_of = |chain: &[DatedCertificate]| chain.iter().map(|it| it.end_s).min();
        let is_extended = |old: &DatedCertificate| {
            self.authorities.iter().any(|it| it.subject == old.subject && it.end_s > old.end_s)
        };
        let authority = self.authorities.iter().filter(|it| !is_extended(it)).map(|it| it.end_s).min();
        let earlier = self.earlier_copies_end_s;
        let all = [
            check(end_of(&self.node), CERTIFICATE_LEFT_MIN_S, text::certificate_ends, text::certificate_expired),
            check(
                end_of(&self.page),
                CERTIFICATE_LEFT_MIN_S,
                text::page_certificate_ends,
                text::page_certificate_expired,
            ),
            check(authority, AUTHORITY_LEFT_MIN_S, text::authority_ends, text::authority_expired),
            check(earlier, AUTHORITY_LEFT_MIN_S, text::earlier_authority_ends, text::earlier_authority_expired),
        ];
        all.into_iter().flatten().collect()
    }
}

/// Whether a client has given up a `certificate` for `other`: a token, or a certificate that lasts longer. If the
/// certificate is still used beside it, two machines share the client's name, and only one has the new credential.
fn is_replaced(certificate: &Use, other: &Use, now_us: i64) -> bool {
    if other.identity.proof() == Proof::Token {
        return certificate.last_us < other.last_us;
    }
    let was_used_beside = other.first_us.is_some_and(|first_us| first_us + CHANGEOVER_US < certificate.last_us);
    let is_used_beside = was_used_beside && now_us - certificate.last_us < DISUSE_US;
    certificate.until_us < other.until_us && !is_used_beside
}

/// Returns an alarm message for each client that depends on a certificate which expires soon or has expired.
fn check_clients(seen: &BTreeMap<String, Use>, policy: &Policy, now_us: i64) -> Vec<String> {
    let mut clients = BTreeMap::<&str, Vec<&Use>>::new();
    for used in seen.values().filter(|used| policy.admit(&used.identity, now_us).is_ok()) {
        clients.entry(&used.identity.subject).or_default().push(used);
    }
    let now_s = now_us / SECOND_US;
    let ends = clients.into_iter().filter_map(|(subject, uses)| {
        let certificates = uses.iter().filter(|used| used.until_us.is_some());
        let needed = certificates.filter(|used| !uses.iter().any(|other| is_replaced(used, other, now_us)));
        Some((needed.filter_map(|used| used.until_us).min()? / SECOND_US, subject))
    });
    let mut due: Vec<_> = ends.filter(|(end_s, _)| *end_s < now_s + CERTIFICATE_LEFT_MIN_S).collect();
    // Sort the latest expiry first, so that clients that are long gone do not hide one that is about to expire.
    due.sort_unstable_by(|one, other| other.cmp(one));
    let named = due.iter().take(NAMED_CLIENTS_MAX).map(|&(end_s, subject)| {
        let name = subject.trim_start_matches("client:").chars().filter(|it| !it.is_control());
        let name: String = name.take(NAME_CHARS_MAX).collect();
        if end_s < now_s {
            text::client_certificate_expired(name, time(end_s))
        } else {
            text::client_certificate_ends(name, time(end_s))
        }
    });
    named.chain((due.len() > NAMED_CLIENTS_MAX).then(|| text::MORE_CLIENT_CERTIFICATES.to_owned())).collect()
}

fn parse(pem: &[u8]) -> Vec<DatedCertificate> {
    let dated = |block: Pem| {
        let certificate = block.parse_x509().ok()?;
        Some(DatedCertificate {
            subject: certificate.subject().to_string(),
            start_s: certificate.validity().not_before.timestamp(),
            end_s: certificate.validity().not_after.timestamp(),
            der: block.contents.clone(),
        })
    };
    Pem::iter_from_buffer(pem).map_while(Result::ok).filter_map(dated).collect()
}

fn time(seconds: i64) -> Timestamp {
    Timestamp { seconds, nanos: 0 }
}

#[cfg(test)]
mod tests {
    use kvarter_access::Identity;
    use kvarter_conventions::time::DAY_S;

    use super::*;

    /// 2030-01-01 in Unix seconds.
    const END_S: i64 = 1_893_456_000;

    fn call(uses: &Uses, client: &str, end_s: i64) {
        call_at(uses, client, end_s, 0);
    }

    fn call_at(uses: &Uses, client: &str, end_s: i64, now_s: i64) {
        let identity = Identity {
            subject: format!("client:{client}"),
            proof: Proof::Certificate.into(),
            credential: format!("{client}-{end_s}"),
            ..Identity::default()
        };
        uses.note(&identity, None, Some(end_s * 1_000_000), now_s * 1_000_000);
    }

    fn of_clients(uses: &Uses, policy: &Policy, now_s: i64) -> Vec<String> {
        uses.inspect(|seen| check_clients(seen, policy, now_s * 1_000_000))
    }

    #[test]
    fn each_certificate_of_a_node_is_reported_before_and_after_its_end() {
        let mut params = rcgen::CertificateParams::default();
        params.not_after = rcgen::date_time_ymd(2030, 1, 1);
        let pem = params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem();
        let ca_pem = format!("{EARLIER_COPIES_KEY}2030-01-01T00:00:00Z\n{pem}").into_bytes();
        let expiry = Expiry::default();
        expiry.set_page(pem.as_bytes());
        expiry.set_node(&TlsIdentity { ca_pem, certificate_pem: pem.into_bytes(), key_pem: Vec::new() });
        let state = expiry.0.lock();
        let count = |days: i64, word| state.check(END_S + days * DAY_S).iter().filter(|it| it.contains(word)).count();
        assert_eq!([-90, -14, -13, 1].map(|days| count(days, "expires at 2030")), [0, 2, 4, 0]);
        assert_eq!(count(1, "expired at 2030"), 4);
        assert!(state.invalidity(0).unwrap().contains("not valid before"));
        assert_eq!(state.invalidity(END_S), None);
    }

    #[test]
    fn a_replaced_own_authority_with_a_later_expiry_is_not_the_newest() {
        for (name, newest) in [("kvarter authority", 0), ("town hall", 1)] {
            let authorities = [2037, 2047].map(|year| {
                let mut params = rcgen::CertificateParams::default();
                params.distinguished_name.push(rcgen::DnType::CommonName, format!("{name} {year}"));
                params.not_after = rcgen::date_time_ymd(year, 1, 1);
                params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem()
            });
            let expiry = Expiry::default();
            expiry.0.lock().authorities = parse(authorities.concat().as_bytes());
            assert_eq!(expiry.newest_authority(), parse(authorities[newest].as_bytes())[0].der);
        }
    }

    #[test]
    fn a_certificate_that_a_second_machine_still_uses_is_reported_although_the_first_has_a_new_one() {
        let dir = tempfile::tempdir().unwrap();
        let uses = Uses::open(dir.path().join(Uses::FILE));
        let days_left = |days: i64| END_S - days * DAY_S;
        call_at(&uses, "lamps", END_S, days_left(11));
        call_at(&uses, "lamps", END_S + 365 * DAY_S, days_left(10));
        assert_eq!(of_clients(&uses, &Policy::default(), days_left(10)), [""; 0]);
        call_at(&uses, "lamps", END_S, days_left(9));
        let complaint = text::client_certificate_ends("lamps", time(END_S));
        assert_eq!(of_clients(&uses, &Policy::default(), days_left(9)), [complaint]);
        assert_eq!(of_clients(&uses, &Policy::default(), days_left(8)), [""; 0]);
    }

    #[test]
    fn an_expiring_client_certificate_is_still_reported_after_a_restore() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(Uses::FILE);
        let uses = Uses::open(file.clone());
        call(&uses, "lamps", END_S);
        let backup = Uses::join_backups([&uses.for_backup(), &String::new()]);
        std::fs::write(&file, Uses::file_from_backups([&backup])).unwrap();
        let complaints = of_clients(&Uses::open(file), &Policy::initial(), END_S);
        assert_eq!(complaints, [text::client_certificate_ends("lamps", time(END_S))]);
    }

    #[test]
    fn an_expiring_client_certificate_is_reported_across_restarts_until_it_is_renewed_or_revoked() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("uses");
        let mut policy = Policy::initial();
        let uses = Uses::open(file.clone());
        call(&uses, "lamps", END_S);
        call(&uses, "bins", END_S);
        assert_eq!(of_clients(&uses, &policy, END_S - 14 * DAY_S), [""; 0]);
        assert_eq!(of_clients(&uses, &policy, END_S)[0], text::client_certificate_ends("lamps", time(END_S)));

        std::fs::write(&file, uses.encode()).unwrap();
        let uses = Uses::open(file);
        call(&uses, "lamps", END_S + 365 * DAY_S);
        assert_eq!(of_clients(&uses, &policy, END_S + 1), [text::client_certificate_expired("bins", time(END_S))]);
        policy.revoke_all("client:bins", None, 1, 1);
        assert_eq!(of_clients(&uses, &policy, END_S + 1), [""; 0]);

        (0..20).for_each(|number| call(&uses, &format!("pump-{number}"), END_S));
        assert_eq!(of_clients(&uses, &policy, END_S)[NAMED_CLIENTS_MAX..], [text::MORE_CLIENT_CERTIFICATES]);
    }
}
