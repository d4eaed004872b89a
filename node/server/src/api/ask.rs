//! Typed requests from the API's handlers to the leader of a shard.

use kvarter_actors::message::{self, Failure, FailureReason, ShardRequest, shard_reply::Reply, shard_request::Request};
use kvarter_actors::{CallContext, City, Criticality};
use kvarter_cluster::ShardId;
use tonic::Status;

use crate::api::call_context::own_context;
use crate::api::status;

const PAGE_SIZE: u32 = 1_000;

/// A request to a shard, with the type of its answer.
pub(crate) trait Question {
    type Answer;

    fn request(self) -> Request;

    /// Extracts the answer from `reply`. Returns `None` if `reply` belongs to another type of request.
    fn answer(reply: Reply) -> Option<Self::Answer>;
}

macro_rules! questions {
    ($($question:ident => $answer:ident,)*) => {$(
        impl Question for message::$question {
            type Answer = message::$answer;

            fn request(self) -> Request {
                Request::$question(self.into())
            }

            fn answer(reply: Reply) -> Option<Self::Answer> {
                if let Reply::$answer(answer) = reply { Some(answer) } else { None }
            }
        }
    )*};
}

questions! {
    RegisterDevices => DevicesRegistered,
    CheckRegistrations => RegistrationsChecked,
    RetireDevice => Done,
    TakeOutOfService => AvailabilityChanged,
    RepeatRepair => Done,
    PutBackInService => AvailabilityChanged,
    SetExemption => Done,
    EraseValues => ValuesErased,
    EraseReadings => Done,
    ExchangeSensor => Done,
    ChangeBindings => BindingsChanged,
    ReadBindingRevision => BindingRevisionRead,
    ReadTwin => TwinRead,
    ReadTwins => TwinsRead,
    ReadNames => NamesRead,
    ListTwins => TwinsListed,
    PatchDesired => DesiredPatched,
    ImportReadings => Done,
    ExtendImport => Done,
    RestoreValues => Done,
    StoreResults => Done,
    ListImports => ImportsListed,
    UndoImport => ImportsListed,
    IssueCommand => CommandRead,
    ReadCommand => CommandRead,
    CancelCommand => CommandRead,
    UndoCommand => Done,
    ReadStream => StreamRead,
    ReadService => ServiceRead,
    ReadTrustedInputs => TrustedInputsRead,
    StepService => ServiceStepTaken,
}

/// Sends `question` to the leader of `shard`, which is this node or another one. A failure becomes a status for the
/// API's caller.
pub(crate) async fn ask<Q: Question>(
    city: &City,
    shard: ShardId,
    question: Q,
    context: CallContext,
) -> Result<Q::Answer, Status> {
    let reply = put(city, shard, question.request(), context).await.map_err(|failure| status::of_failure(&failure))?;
    Q::answer(reply).ok_or_else(|| unexpected(shard))
}

/// Like [`ask`], but returns the shard's `Failure`, for callers that handle its reasons differently.
pub(crate) async fn try_ask<Q: Question>(
    city: &City,
    shard: ShardId,
    question: Q,
    context: CallContext,
) -> Result<Q::Answer, Failure> {
    let reply = put(city, shard, question.request(), context).await?;
    let unexpected = || Failure::new(FailureReason::Unknown, format!("{shard} sent the answer to a different request"));
    Q::answer(reply).ok_or_else(unexpected)
}

/// Reads all pages of the twins that `list` selects, with the node's own unrestricted rights.
pub(crate) async fn all_twins(
    city: &City,
    shard: ShardId,
    list: message::ListTwins,
) -> Result<Vec<message::Twin>, Status> {
    all_twins_as(city, shard, list, &own_context()).await
}

/// Reads all pages of the twins that `list` selects, with the rights and the deadline of `context`.
pub(crate) async fn all_twins_as(
    city: &City,
    shard: ShardId,
    list: message::ListTwins,
    context: &CallContext,
) -> Result<Vec<message::Twin>, Status> {
    let (mut twins, mut next) = (Vec::new(), Some(0));
    while let Some(from_device) = next {
        let page = message::ListTwins { from_device, limit: PAGE_SIZE, ..list.clone() };
        let listed = ask(city, shard, page, context.clone()).await?;
        twins.extend(listed.twins);
        next = listed.next_device;
    }
    Ok(twins)
}

/// Sends a request to the leader of `shard` unchanged.
pub(crate) async fn put(
    city: &City,
    shard: ShardId,
    request: Request,
    mut context: CallContext,
) -> Result<Reply, Failure> {
    let request = ShardRequest {
        shard: shard.0,
        caller: std::mem::take(&mut context.caller),
        rights: context.rights.take(),
        traceparent: std::mem::take(&mut context.traceparent),
        remaining_ms: u32::try_from(context.deadline.as_millis()).unwrap_or(u32::MAX),
        criticality: context.criticality.map_or(0, Criticality::to_message),
        request: Some(request),
        ..ShardRequest::default()
    };
    city.call(request, context).await
}

/// The status for a reply that belongs to another request.
pub(crate) fn unexpected(shard: ShardId) -> Status {
    status::broken_contract(format!("{shard} sent the answer to a different request"))
}
