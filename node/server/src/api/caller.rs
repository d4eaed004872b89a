//! A caller's view of the city, restricted to its rights. This is the only access to the city that handlers have.
//!
//! Requests to shards carry the caller's rights, and the answering node checks them. `caller/paths.rs` has the other
//! paths by which data leaves a node.

mod paths;

use std::sync::Arc;
use std::time::Duration;

use kvarter_access::{Binding, Identity, Permission, Rights, Role, Scope};
use kvarter_actors::message::{self, Failure};
use kvarter_actors::town::TownChange;
use kvarter_actors::{CITY, CallContext, Catalog, City, Criticality, Kind, TimeZone, Writes, check_may_register};
use kvarter_api::v1::NotePortalStoreRequest;
use kvarter_cluster::{Opaque, Ports, ShardId};
use kvarter_conventions::DeviceName;
use kvarter_conventions::time::SECOND_US;
use kvarter_languages::Languages;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::{Request, Status};

use super::allowance::Share;
use super::ask::{self, Question};
use super::audit::AuditedCall;
use super::authentication::refused;
use super::response_stream::ResponseStream;
use super::{Lifetime, Parts, route, status};
use crate::access::Access;
use crate::backup::deletions;
use crate::history::History;
use crate::map::Maps;
use crate::migration;
use crate::wording::Wording;

/// Kinds whose definitions only an admin may change. Shards enforce special rules on the records of these kinds, and
/// changing a default, a lifetime or a command in the definition would bypass those rules.
const KINDS_WITH_RULES: [&str; 3] = ["ballot_box", "idea_round", "link"];

/// The components of the node that have unrestricted access to the whole city.
pub(super) struct Node {
    city: City,
    history: History,
    maps: Maps,
    access: Access,
    audit_days: u64,
    languages: Languages,
    lifetime: Lifetime,
}

impl Node {
    pub(super) fn new(parts: &Parts, lifetime: Lifetime) -> Self {
        let (city, history, access) = (parts.city.clone(), parts.history.clone(), parts.access.clone());
        let maps = Maps::new(city.clone(), lifetime.clone());
        Self { city, history, maps, access, audit_days: parts.audit.days(), languages: parts.languages, lifetime }
    }
}

#[derive(Clone)]
pub(crate) struct Caller {
    node: Opaque<Node>,
    identity: Arc<Identity>,
    /// This call's handle to the caller's rate limits. `None` if the caller is not limited.
    share: Option<Arc<Share>>,
    /// The context for requests to shards, with the caller's subject and its rights when the call began.
    context: CallContext,
    call: Arc<AuditedCall>,
}

impl Caller {
    pub(super) fn new(
        node: Opaque<Node>,
        identity: Identity,
        rights: &Rights,
        share: Option<Share>,
        context: CallContext,
        call: Arc<AuditedCall>,
    ) -> Self {
        let context = CallContext { caller: identity.subject.clone(), rights: rights.if_restricted(), ..context };
        Self { node, identity: Arc::new(identity), share: share.map(Arc::new), context, call }
    }

    /// Splits `request` into its caller and its message, and marks the call as handled for the audit log.
    pub(crate) fn of<T>(mut request: Request<T>) -> Result<(Self, T), Status> {
        let caller = request.extensions_mut().remove();
        let caller: Self = caller.ok_or_else(|| status::broken_contract("a call has not passed the boundary"))?;
        caller.call.mark_as_handled();
        Ok((caller, request.into_inner()))
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.identity
    }

    pub(crate) fn rights(&self) -> &Rights {
        Rights::or_unrestricted(self.context.rights.as_ref())
    }

    /// Returns the access policy (credentials and roles). Its own methods check what this caller may see and change.
    pub(crate) fn access(&self) -> &Access {
        &self.node.access
    }

    /// Returns the call's audit state, so that a handler can record what the authenticating middleware cannot see: the
    /// outcomes for single twins, and the end of a stream.
    pub(crate) fn audit(&self) -> &Arc<AuditedCall> {
        &self.call
    }

    /// The call's writes so far. Those to shards with the caller's rights, and changes of kinds, are counted
    /// automatically. A handler must add any other write that a further step follows.
    pub(crate) fn writes(&self) -> &Writes {
        &self.context.writes
    }

    pub(crate) fn ports(&self) -> &Ports {
        self.node.city.cluster().ports()
    }

    /// How long erased data can remain in this node's files after it was removed from the replicated state.
    pub(crate) fn scrubbed_within(&self) -> Duration {
        self.node.city.cluster().scrubbed_within()
    }

    /// How many days of history this node keeps. With 0, it keeps none.
    pub(crate) fn history_days(&self) -> u64 {
        self.node.history.days()
    }

    /// How many days of the audit log this node keeps.
    pub(crate) fn audit_days(&self) -> u64 {
        self.node.audit_days
    }

    /// How long each request to a shard may take.
    pub(crate) fn deadline(&self) -> Duration {
        self.context.deadline
    }

    pub(crate) fn with_deadline(&self, deadline: Duration) -> Self {
        let mut caller = self.clone();
        caller.context.deadline = deadline;
        caller
    }

    pub(crate) fn with_criticality_max(&self, max: Criticality) -> Self {
        let mut caller = self.clone();
        caller.context.criticality = Some(self.context.criticality.map_or(max, |asked| asked.min(max)));
        caller
    }

    /// Returns this caller with its rights replaced by the right to read `scope`. That can be more than the caller's
    /// roles allow, so a handler that uses this must filter its response itself.
    pub(super) fn as_reader_of(&self, scope: Scope) -> Self {
        let binding = Binding { role: "reader".to_owned(), scope: Some(scope), ..Binding::default() };
        let mut caller = self.clone();
        caller.context.rights = Some(Rights::of([&binding]));
        caller
    }

    /// Returns the whole catalog. Kinds contain no data of twins, so every caller with a role may see all of them.
    pub(crate) fn catalog(&self) -> Arc<Catalog> {
        self.node.city.catalog().borrow().clone()
    }

    pub(crate) fn languages(&self) -> Languages {
        self.node.languages
    }

    pub(crate) fn now_s(&self) -> i64 {
        self.ports().clock.now().0 / SECOND_US
    }

    pub(crate) fn wording(&self) -> Wording {
        Wording { explainer: self.node.city.explainer(), languages: self.node.languages }
    }

    pub(crate) fn time_zone(&self) -> &TimeZone {
        self.node.city.time_zone()
    }

    pub(crate) async fn put_kind(&self, kind: Kind) -> Result<Kind, Status> {
        self.check_may_edit(&kind.name)?;
        if !self.rights().allows_everywhere(Permission::Erase)
            && let Some(was) = self.catalog().stored_kind(&kind.name).and_then(|old| kind.less_protected(old))
        {
            return Err(status::forbidden(format!(
                "`{}` of `{}` is personal data: keep `personal_days: {}`, or ask an admin to change it",
                was.name, kind.name, was.personal_days
            )));
        }
        if !self.rights().allows_everywhere(Permission::Erase)
            && self.catalog().stored_kind(&kind.name).is_some_and(|old| kind.opens(old))
        {
            return Err(status::forbidden(format!(
                "only an admin may change `about` or `about_people` of the kind `{}`",
                kind.name
            )));
        }
        if !self.rights().is_unrestricted
            && KINDS_WITH_RULES.contains(&&*kind.name)
            && self.catalog().stored_kind(&kind.name).is_some_and(|old| **old != kind)
        {
            return Err(status::forbidden(format!("only an admin may change the kind `{}`", kind.name)));
        }
        self.node.city.check_kind_change(&kind, self.rights()).await.map_err(|failure| status::of_failure(&failure))?;
        self.node.city.put_kind(kind, self.writes().clone()).await.map_err(|failure| status::of_failure(&failure))
    }

    pub(crate) async fn delete_kind(&self, name: &str) -> Result<(), Status> {
        self.check_may_edit(name)?;
        self.node.city.delete_kind(name, self.context.clone()).await.map_err(|failure| status::of_failure(&failure))
    }

    /// Changes the town's settings or its calendar. This checks no rights, so the handler must do that first.
    pub(super) async fn change_town(&self, change: &TownChange) -> Result<(), Status> {
        self.node.city.change_town(change, self.writes()).await.map_err(|failure| status::of_failure(&failure))
    }

    /// Records whether deletions fail in the store that has the photos of reports.
    pub(crate) async fn note_portal_store(&self, report: &NotePortalStoreRequest) -> Result<(), Status> {
        if !self.rights().allows_for_kind(Permission::EditRecords, "report") {
            return Err(status::forbidden("reporting on a portal's store needs the role portal for the whole city"));
        }
        let noted = deletions::note_portal_store(self.node.city.cluster(), report).await;
        noted.map_err(|error| status::of_meta_error(&error))
    }

    fn check_may_edit(&self, kind: &str) -> Result<(), Status> {
        if self.rights().allows_for_kind(Permission::EditKinds, kind) {
            return Ok(());
        }
        let roles = Role::names_with(Permission::EditKinds);
        Err(status::forbidden(format!("changing the kind `{kind}` needs the role {roles} for all twins of that kind")))
    }

    /// Returns the shard of `district`. Fails if the district does not exist, or the caller may read nothing in it.
    pub(crate) async fn shard_of(&self, district: &str) -> Result<ShardId, Status> {
        // Every caller may address the district `city`: it holds the records of all alarms, and exists in every
        // cluster.
        if district != CITY && !self.rights().allows_in(Permission::Read, district) {
            return Err(status::as_denial(status::no_district(district)));
        }
        self.shard_of_any(district).await
    }

    /// Like [`Self::shard_of`], but a gateway also gets the districts outside of its role, where devices may be bound to
    /// it. Use it only if the answer does not reveal whether the district exists.
    pub(crate) async fn shard_of_devices_in(&self, district: &str) -> Result<ShardId, Status> {
        if self.rights().may_have_bound_devices() {
            return self.shard_of_any(district).await;
        }
        self.shard_of(district).await
    }

    /// Like [`Self::shard_of`], but checks no rights. Its error reveals whether the district exists, so use it only
    /// after such a check, or for a district that the caller has not named.
    pub(crate) async fn shard_of_any(&self, district: &str) -> Result<ShardId, Status> {
        route::shard_of(&self.node.city, district).await
    }

    /// All shards with twins, by id.
    pub(crate) fn shards(&self) -> Vec<ShardId> {
        route::shards(&self.node.city)
    }

    /// Checks whether the caller may register `device`, as far as that is possible without asking its shard.
    pub(crate) fn check_may_register(&self, device: &message::DeviceRegistration) -> Result<(), Failure> {
        match self.catalog().kind(&device.kind) {
            _ if self.rights().is_unrestricted => Ok(()),
            Some(kind) => check_may_register(self.rights(), kind, device),
            None => Err(Failure::invalid("kind", format!("kind `{}` is not in the catalog", device.kind))),
        }
    }

    /// Returns the shard that can check registrations in `district`, without creating the district. A new district has
    /// no twins on any shard, so the first shard answers for it. This checks no rights.
    pub(crate) fn shard_for_check(&self, district: &str) -> Result<ShardId, Status> {
        let shard = self.node.city.shard_of(district).or_else(|| self.shards().first().copied());
        shard.ok_or_else(|| status::not_leader("the cluster has no shards yet"))
    }

    /// Returns the shard of `district`, creating the district if it is new. This checks no rights, so call
    /// [`Self::check_may_register`] first.
    pub(crate) async fn assign_district(&self, district: &str) -> Result<ShardId, Failure> {
        self.node.city.assign_district(district).await
    }

    /// Moves devices, and returns the outcomes in the order of `moves`. The shards of both the old and the new name
    /// check the caller's rights.
    pub(crate) async fn move_devices(
        &self,
        moves: Vec<message::DeviceMove>,
        is_dry_run: bool,
    ) -> Result<Vec<message::MoveOutcome>, Status> {
        let outcomes = self.node.city.move_devices(moves, is_dry_run, self.context.clone()).await;
        outcomes.map_err(|failure| status::of_failure(&failure))
    }

    pub(crate) async fn free_name(&self, name: &DeviceName) -> Result<(), Status> {
        // Fail first if the caller may not see the district, with the same error as for a district that does not exist.
        self.shard_of(name.district()).await?;
        let freed = self.node.city.free_name(name.short(), self.context.clone()).await;
        freed.map_err(|failure| status::of_failure(&failure))
    }

    /// Waits until the summary policy lists its devices by id, so that it follows them to new names.
    pub(crate) async fn await_summary_policy(&self) -> Result<(), Status> {
        let converted = Box::pin(migration::summary_policy::convert(self.node.city.clone()));
        let converted = tokio::time::timeout(self.deadline() / 2, converted).await;
        converted.map_err(|_elapsed| status::not_leader("the summary policy is still being upgraded: try again"))
    }

    /// Sends `question` to the leader of `shard`, which is this node or another one, with the caller's rights.
    pub(crate) async fn ask<Q: Question>(&self, shard: ShardId, question: Q) -> Result<Q::Answer, Status> {
        ask::ask(&self.node.city, shard, question, self.context.clone()).await
    }

    /// Restores twins after an undo that the caller was allowed to make, even if they have left its scope since.
    pub(crate) async fn restore_values(&self, shard: ShardId, restore: message::RestoreValues) -> Result<(), Status> {
        ask::ask(&self.node.city, shard, restore, super::call_context::own_context()).await.map(drop)
    }

    pub(crate) async fn all_twins(
        &self,
        shard: ShardId,
        list: message::ListTwins,
    ) -> Result<Vec<message::Twin>, Status> {
        ask::all_twins_as(&self.node.city, shard, list, &self.context).await
    }

    /// Like [`Self::ask`], but returns the shard's `Failure`, for handlers that treat its reasons differently.
    pub(crate) async fn try_ask<Q: Question>(&self, shard: ShardId, question: Q) -> Result<Q::Answer, Failure> {
        ask::try_ask(&self.node.city, shard, question, self.context.clone()).await
    }

    /// Counts readings against the caller's rate limit. If the limit is exceeded, returns when the caller may send
    /// more.
    pub(crate) fn spend_readings(&self, count: usize) -> Option<Instant> {
        self.share.as_ref()?.spend_readings(count)
    }

    /// Refuses new streams while the node drains.
    pub(crate) fn admit_stream(&self) -> Result<(), Status> {
        if self.node.lifetime.drain.is_cancelled() { Err(status::draining()) } else { Ok(()) }
    }

    /// Returns a response stream of the messages that `serve` sends, with a buffer of `messages_max`. The stream ends
    /// with the status that `serve` returns, or early if the node drains or the caller's rights end or change.
    pub(crate) fn stream<T, S>(
        &self,
        messages_max: usize,
        serve: impl FnOnce(mpsc::Sender<T>) -> S,
    ) -> ResponseStream<T>
    where
        T: Send + 'static,
        S: Future<Output = Option<Status>> + Send + 'static,
    {
        let caller = self.clone();
        self.node.lifetime.response_stream(messages_max, |messages| {
            let serving = serve(messages);
            async move {
                tokio::select! {
                    biased;
                    status = caller.rights_ended() => Some(status),
                    () = caller.node.lifetime.drain.cancelled() => Some(status::draining()),
                    status = serving => status.inspect(|status| caller.call.end_stream(status)),
                }
            }
        })
    }

    /// Waits until the caller's credential is no longer accepted, or its rights differ from those at the start of the
    /// call. The returned status ends the stream. When the client reopens it, all checks run again.
    pub(crate) async fn rights_ended(&self) -> Status {
        let check = |policy: &kvarter_access::Policy, now_us| match policy.admit(&self.identity, now_us) {
            Err(refusal) => Some(refused(&self.identity, refusal)),
            Ok(()) => (policy.rights(&self.identity, now_us) != *self.rights()).then(status::rights_changed),
        };
        self.node.access.watch(&self.identity, check).await
    }
}
