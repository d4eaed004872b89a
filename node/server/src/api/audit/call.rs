//! Turns calls into entries of the audit log: every denial, a few sensitive reads, and every call of a method that its
//! proto does not mark with `NO_SIDE_EFFECTS`. So a new method is audited without any change here.

use std::collections::{BTreeMap, HashMap};
use std::error::Error as _;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use http::HeaderValue;
use http::header::AUTHORIZATION;
use http_body_util::BodyExt as _;
use kvarter_access::{Identity, Policy};
use kvarter_actors::Catalog;
use kvarter_api::REQUEST_BYTES_MAX;
use parking_lot::Mutex;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use prost_types::method_options::IdempotencyLevel;
use ring::digest::{SHA256, digest};
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use super::summary::{Summary, decode_for_summary};
use crate::access::Access;
use crate::api::authentication::address;
use crate::api::status::Denial;
use crate::audit::{Audit, Entry, LOG_IN, Outcome};

/// Methods that external services call all the time. Only their denials are recorded.
const ROUTINE: [&str; 1] = ["StepService"];
/// Methods that are recorded although they only read, since they hand out a whole shard or a node's settings and log.
const SENSITIVE_READS: [&str; 2] = ["BackUpShard", "GetNodeReport"];
/// Methods whose handlers record an outcome for each twin with [`AuditedCall::items`].
const ITEMISED: [&str; 2] = ["BatchRegisterDevices", "IssueCommands"];
/// The method name recorded for health checks, reflection, and paths that do not exist.
const UNKNOWN_METHOD: &str = "other";
/// Method names that occur in audit entries but are not methods of the API.
const OTHER_METHODS: [&str; 2] = [LOG_IN, UNKNOWN_METHOD];

/// When the API's access check refuses a call, the request is still read for the audit entry, but only up to this size
/// and for this long.
const REFUSED_BYTES: usize = 64 << 10;
const REFUSED_WAIT: Duration = Duration::from_secs(1);
/// Length of the prefix of a gRPC message: a compression flag and the message's length.
const PREFIX_BYTES: usize = 5;

/// The descriptors of all API methods, by HTTP path.
static METHODS: LazyLock<HashMap<String, MethodDescriptor>> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(kvarter_api::FILE_DESCRIPTOR_SET).expect("the API's own descriptors decode");
    let methods = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    methods.map(|method| (format!("/{}/{}", method.parent_service().full_name(), method.name()), method)).collect()
});

pub(super) fn is_method(name: &str) -> bool {
    METHODS.values().map(MethodDescriptor::name).chain(OTHER_METHODS).any(|known| known.eq_ignore_ascii_case(name))
}

/// The state that all audited calls of a node share.
pub(crate) struct Auditor {
    pub(crate) audit: Audit,
    pub(crate) access: Access,
    pub(crate) catalog: watch::Receiver<Arc<Catalog>>,
}

/// The audit state of one call, from its arrival at the API to the end of its response stream.
pub(crate) struct AuditedCall {
    auditor: Arc<Auditor>,
    method: Option<&'static MethodDescriptor>,
    address: Option<IpAddr>,
    authorization: Option<HeaderValue>,
    /// The caller's subject and credential id, set once the caller is authenticated.
    caller: OnceLock<(String, String)>,
    /// The bytes of the request that have arrived so far. Stays empty for client-streaming methods.
    request: Mutex<Vec<u8>>,
    is_routine: AtomicBool,
    /// Whether a handler has received the request. If not, the call has changed nothing, whatever its status says.
    is_handled: AtomicBool,
}

/// Guard that records a call when it is dropped. If that happens before the call ends, for example because the caller
/// disconnects, the outcome is `unknown`.
struct Running<'a> {
    call: &'a AuditedCall,
    /// The access policy from before the call. The audit entry needs it to find the pseudonym of a person whom the call
    /// itself erases.
    policy: Arc<Policy>,
    ending: Ending,
}

/// The outcome of a call, and the machine-readable reason from its error status, if any.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Ending(Outcome, String);

/// Collects a call's outcome for each twin. When dropped, it records one audit entry for each distinct outcome.
pub(crate) struct Items {
    call: Arc<AuditedCall>,
    outcomes: Mutex<BTreeMap<String, Outcome>>,
}

impl AuditedCall {
    pub(crate) fn begin(auditor: &Arc<Auditor>, request: &Request) -> Arc<Self> {
        let method = METHODS.get(request.uri().path());
        Arc::new(Self {
            auditor: Arc::clone(auditor),
            method,
            address: address(request),
            authorization: request.headers().get(AUTHORIZATION).cloned(),
            caller: OnceLock::new(),
            request: Mutex::default(),
            is_handled: AtomicBool::new(false),
            is_routine: AtomicBool::new(method.is_some_and(|method| ROUTINE.contains(&method.name()))),
        })
    }

    /// Recreates the audit state of an earlier call to the method at `path`, whose work continues in the background.
    /// The call is not recorded again; only the per-twin outcomes from [`Self::items`] are.
    pub(crate) fn resume(auditor: &Arc<Auditor>, path: &str, message: &[u8]) -> Arc<Self> {
        let length = u32::try_from(message.len()).expect("a request is short").to_be_bytes();
        Arc::new(Self {
            auditor: Arc::clone(auditor),
            method: METHODS.get(path),
            address: None,
            authorization: None,
            caller: OnceLock::new(),
            request: Mutex::new([&[0][..], &length[..], message].concat()),
            is_handled: AtomicBool::new(true),
            is_routine: AtomicBool::new(false),
        })
    }

    /// Notes who the caller is once it is authenticated, even if the policy then refuses it.
    pub(crate) fn identify(&self, identity: &Identity) {
        self.caller.get_or_init(|| (identity.subject.clone(), identity.credential.clone()));
    }

    /// Passes the call to its handler, and records how it ends.
    pub(crate) async fn run(self: Arc<Self>, mut request: Request, next: Next) -> Response {
        if self.has_one_request() {
            let call = Arc::clone(&self);
            let keep = move |frame: hyper::body::Frame<bytes::Bytes>| {
                let mut kept = call.request.lock();
                if let Some(bytes) = frame.data_ref().filter(|_| kept.len() < PREFIX_BYTES + REQUEST_BYTES_MAX) {
                    kept.extend_from_slice(bytes);
                }
                frame
            };
            request = request.map(|body| Body::new(body.map_frame(keep)));
        }
        let ending = Ending(Outcome::Unknown, String::new());
        let mut running = Running { call: &self, policy: self.auditor.access.policy(), ending };
        let response = next.run(request).await;
        running.ending = response.extensions().get().map_or(Ending(Outcome::Done, String::new()), Ending::of);
        response
    }

    /// Writes the audit entry for a call that the API's access check refuses with `status`, and returns the response.
    pub(crate) async fn refuse(&self, body: Body, status: Status) -> Response {
        let ending = Ending::of(&status);
        // Do not spend work on reading the requests of unauthenticated or rate-limited callers.
        let is_worth_reading = ending.0 == Outcome::Denied && self.caller.get().is_some() && self.has_one_request();
        // The guard records the refusal even if the caller disconnects while its request is being read.
        let _running = Running { call: self, policy: self.auditor.access.policy(), ending };
        if is_worth_reading && let Ok(Ok(bytes)) = timeout(REFUSED_WAIT, to_bytes(body, REFUSED_BYTES)).await {
            *self.request.lock() = bytes.into();
        }
        status.into_http()
    }

    /// Records the `status` that ends the call's stream, if it is a denial.
    pub(crate) fn end_stream(&self, status: &Status) {
        if let ending @ Ending(Outcome::Denied, _) = Ending::of(status) {
            self.auditor.audit.record(self.entry(&self.auditor.access.policy(), ending, None));
        }
    }

    /// Whether the method's proto declares that it changes nothing.
    pub(crate) fn is_read(&self) -> bool {
        self.method.is_some_and(has_no_side_effects)
    }

    pub(crate) fn mark_as_handled(&self) {
        self.is_handled.store(true, Ordering::Relaxed);
    }

    /// Marks the call as routine, so that it gets an audit entry only if it is denied.
    pub(crate) fn mark_as_routine(&self) {
        self.is_routine.store(true, Ordering::Relaxed);
    }

    pub(crate) fn items(self: &Arc<Self>) -> Items {
        Items { call: Arc::clone(self), outcomes: Mutex::default() }
    }

    fn has_one_request(&self) -> bool {
        self.method.is_some_and(|method| !method.is_client_streaming())
    }

    /// `twins` are the entry's objects, if it is not about all that the request names.
    fn entry(&self, policy: &Policy, Ending(outcome, reason): Ending, twins: Option<Vec<String>>) -> Entry {
        let (subject, credential) = self.caller.get().cloned().unwrap_or_default();
        let address = self.address.map(|address| address.to_string()).unwrap_or_default();
        let method = self.method.map_or(UNKNOWN_METHOD, MethodDescriptor::name).to_owned();
        let unknown_token = self.unknown_token();
        let entry = Entry { subject, credential, address, method, outcome, reason, unknown_token, ..Entry::default() };
        let Some(request) = self.message() else { return Entry { objects: twins.unwrap_or_default(), ..entry } };
        let catalog = Arc::clone(&self.auditor.catalog.borrow());
        let present_policy = self.auditor.access.policy();
        let (named, summary) = Summary::of(&request, &catalog, [policy, &present_policy]);
        let objects = twins.unwrap_or(named);
        let mut texts = Summary::by_twin(&request, &catalog, [policy, &present_policy]);
        let mut changes = Vec::new();
        if !texts.is_empty() {
            changes.extend(objects.iter().map(|object| texts.remove(object).unwrap_or_default()));
        }
        Entry { objects, summary, changes, ..entry }
    }

    /// Returns a digest of the call's token if that token did not authenticate anybody.
    fn unknown_token(&self) -> Option<u64> {
        if self.caller.get().is_some() {
            return None;
        }
        let hashed = digest(&SHA256, self.authorization.as_ref()?.as_bytes());
        hashed.as_ref().first_chunk().copied().map(u64::from_be_bytes)
    }

    /// Decodes the first message of the request body, which is the one that the handler receives.
    fn message(&self) -> Option<DynamicMessage> {
        let request = self.request.lock();
        let ([_flag, length @ ..], rest) = request.split_first_chunk::<PREFIX_BYTES>()?;
        decode_for_summary(self.method?.input(), rest.get(..u32::from_be_bytes(*length) as usize)?)
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        if self.ending.0 == Outcome::Unknown && !self.call.is_handled.load(Ordering::Relaxed) {
            self.ending.0 = Outcome::Refused;
        }
        let is_routine = self.call.is_routine.load(Ordering::Relaxed);
        let is_change = self.call.method.is_some_and(|method| is_recorded(method, self.ending.0));
        if self.ending.0 == Outcome::Denied || is_change && !is_routine {
            self.call.auditor.audit.record(self.call.entry(&self.policy, self.ending.clone(), None));
        }
    }
}

fn has_no_side_effects(method: &MethodDescriptor) -> bool {
    let options = method.method_descriptor_proto().options.as_ref();
    options.is_some_and(|options| options.idempotency_level() == IdempotencyLevel::NoSideEffects)
}

fn is_recorded(method: &MethodDescriptor, outcome: Outcome) -> bool {
    if has_no_side_effects(method) {
        return SENSITIVE_READS.contains(&method.name());
    }
    outcome != Outcome::Done || !ITEMISED.contains(&method.name())
}

impl Ending {
    /// Keeps the outcome and the error reason of `status`. Its message is dropped, since it may quote the request.
    fn of(status: &Status) -> Self {
        let reason = status.get_details_error_info().map(|info| info.reason).unwrap_or_default();
        Self(Outcome::of(status), reason)
    }
}

impl Outcome {
    pub(crate) fn of(status: &Status) -> Self {
        match status.code() {
            _ if status.source().is_some_and(|source| source.is::<Denial>()) => Self::Denied,
            Code::PermissionDenied | Code::Unauthenticated => Self::Denied,
            Code::DeadlineExceeded | Code::Cancelled | Code::Unknown | Code::Internal => Self::Unknown,
            _ => Self::Refused,
        }
    }
}

impl Items {
    /// Sets the outcome for `twin`, which is a full name. Replaces an earlier outcome for the same twin.
    pub(crate) fn note(&self, twin: impl Into<String>, outcome: Outcome) {
        self.outcomes.lock().insert(twin.into(), outcome);
    }
}

impl Drop for Items {
    fn drop(&mut self) {
        let mut groups = BTreeMap::<Outcome, Vec<String>>::new();
        for (twin, outcome) in std::mem::take(self.outcomes.get_mut()) {
            groups.entry(outcome).or_default().push(twin);
        }
        let Auditor { audit, access, .. } = &*self.call.auditor;
        for (outcome, objects) in groups {
            audit.record(self.call.entry(&access.policy(), Ending(outcome, String::new()), Some(objects)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::status;

    #[test]
    fn a_hidden_twin_is_audited_as_denied_and_a_missing_one_as_refused() {
        let missing = || status::not_found("no such device");
        assert_eq!(Ending::of(&missing()), Ending(Outcome::Refused, "NOT_FOUND".to_owned()));
        assert_eq!(Ending::of(&status::as_denial(missing())), Ending(Outcome::Denied, "NOT_FOUND".to_owned()));
        assert_eq!(Outcome::of(&status::unauthenticated("no token")), Outcome::Denied);
        assert_eq!(Outcome::of(&status::unknown("timed out")), Outcome::Unknown);
    }

    #[test]
    fn changes_and_sensitive_reads_are_recorded() {
        let is_done_recorded = |path: &str| is_recorded(&METHODS[&format!("/kvarter.v1.{path}")], Outcome::Done);
        let changes = ["TwinService/PatchDesired", "ClusterAdmin/BackUpShard", "DeviceGateway/Connect"];
        assert_eq!(changes.map(is_done_recorded), [true; 3]);
        assert_eq!(["TwinService/GetTwin", "FeedService/Subscribe"].map(is_done_recorded), [false; 2]);
        assert!(ROUTINE.into_iter().chain(ITEMISED).chain(SENSITIVE_READS).all(is_method));
    }

    #[test]
    fn each_method_that_is_named_as_a_read_is_declared_as_one() {
        let verbs = ["Get", "BatchGet", "List", "Find", "Read", "Watch", "Preview"];
        for method in METHODS.values().filter(|method| verbs.iter().any(|verb| method.name().starts_with(verb))) {
            assert!(has_no_side_effects(method), "{} lacks NO_SIDE_EFFECTS", method.name());
        }
    }
}
