//! CommandService: issues, cancels and watches commands.

mod bulk;
mod watch;
pub(crate) mod wave;

use kvarter_actors::message;
use kvarter_api::v1::command_service_server::CommandService;
use kvarter_api::v1::{
    CancelCommandRequest, Command, GetCommandRequest, IssueCommandRequest, IssueCommandsProgress, IssueCommandsRequest,
    WatchCommandRequest,
};
use kvarter_cluster::ShardId;
use kvarter_conventions::{CommandId, DeviceName};
use tonic::{Request, Response, Status};

use self::bulk::Bulk;
pub(crate) use self::watch::Watch;
use crate::api::caller::Caller;
use crate::api::conversion::command;
use crate::api::response_stream::ResponseStream;
use crate::api::{ask, name, status};

/// Capacity of the response buffer of `WatchCommand`. It is small because a command changes only a few times.
const WATCH_MESSAGES_MAX: usize = 8;

/// Maximum number of progress reports of `IssueCommands` that are buffered for a slow caller.
const PROGRESS_MESSAGES_MAX: usize = 2;

pub(crate) struct Commands;

#[tonic::async_trait]
impl CommandService for Commands {
    type IssueCommandsStream = ResponseStream<IssueCommandsProgress>;
    type WatchCommandStream = ResponseStream<Command>;

    async fn issue_command(&self, request: Request<IssueCommandRequest>) -> Result<Response<Command>, Status> {
        let (caller, asked) = Caller::of(request)?;
        let device = name::parse_device(&asked.device, "device")?;
        let issue = message::IssueCommand {
            name: device.short(),
            id: command_id(&caller, &asked.request_id)?.as_str().to_owned(),
            action: asked.action,
            arguments: command::arguments_from_public(asked.arguments, "arguments")?,
            timeout_ms: command::timeout_from_public(asked.timeout, "timeout")?,
            priority: command::priority_from_public(asked.priority, "priority")?,
            hold_ms: command::hold_time_from_public(asked.hold_time, "hold_time")?,
            is_undoable: false,
        };
        let shard = caller.shard_of(device.district()).await?;
        let issued = command_in(caller.ask(shard, issue).await?, shard)?;
        Ok(Response::new(command::to_public(issued, &device.short(), shard)))
    }

    async fn issue_commands(
        &self,
        request: Request<IssueCommandsRequest>,
    ) -> Result<Response<Self::IssueCommandsStream>, Status> {
        let (caller, request) = Caller::of(request)?;
        caller.admit_stream()?;
        let bulk = Bulk::from_public(caller.clone(), request)?;
        Ok(Response::new(caller.stream(PROGRESS_MESSAGES_MAX, |progress| bulk.run(progress))))
    }

    async fn get_command(&self, request: Request<GetCommandRequest>) -> Result<Response<Command>, Status> {
        let (caller, request) = Caller::of(request)?;
        Ok(Response::new(read(&caller, &request.name).await?.to_public()))
    }

    async fn cancel_command(&self, request: Request<CancelCommandRequest>) -> Result<Response<Command>, Status> {
        let (caller, request) = Caller::of(request)?;
        let (device, id, shard) = find(&caller, &request.name).await?;
        let cancel = message::CancelCommand { name: device.short(), id: id.as_str().to_owned() };
        let cancelled = command_in(caller.ask(shard, cancel).await?, shard)?;
        Ok(Response::new(command::to_public(cancelled, &device.short(), shard)))
    }

    async fn watch_command(
        &self,
        request: Request<WatchCommandRequest>,
    ) -> Result<Response<Self::WatchCommandStream>, Status> {
        let (caller, request) = Caller::of(request)?;
        caller.admit_stream()?;
        let watch = read(&caller, &request.name).await?;
        Ok(Response::new(caller.stream(WATCH_MESSAGES_MAX, |commands| watch.run(commands))))
    }
}

/// Parses the command name `name`, and returns its device, its id and the device's shard.
async fn find(caller: &Caller, name: &str) -> Result<(DeviceName, CommandId, ShardId), Status> {
    let (device, id) = name::parse_command(name, "name")?;
    let shard = caller.shard_of(device.district()).await?;
    Ok((device, id, shard))
}

/// Reads the current state of the command called `name` from its shard.
async fn read(caller: &Caller, name: &str) -> Result<Watch, Status> {
    let (device, id, shard) = find(caller, name).await?;
    let read = message::ReadCommand { name: device.short(), id: id.as_str().to_owned() };
    let current = command_in(caller.ask(shard, read).await?, shard)?;
    Ok(caller.follow(shard, device, id, current))
}

fn command_in(read: message::CommandRead, shard: ShardId) -> Result<message::Command, Status> {
    read.command.ok_or_else(|| ask::unexpected(shard))
}

/// Returns the command id that the caller chose, or a random one if `asked` is empty.
fn command_id(caller: &Caller, asked: &str) -> Result<CommandId, Status> {
    let id = if asked.is_empty() { format!("{:032x}", caller.ports().random.next_u128()) } else { asked.to_owned() };
    CommandId::parse(&id).ok_or_else(|| status::invalid("request_id", format!("`{id}` is not `[A-Za-z0-9-]{{1,64}}`")))
}
