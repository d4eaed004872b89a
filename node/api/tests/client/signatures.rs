//! Uses every public item of the released Rust clients with its released types. The compiler is the test: this file no
//! longer compiles when an item is removed or changed. Nothing here runs.
//!
//! Lines are only added, for the new items of a release. `released.rs` checks the messages of `v1`.
#![expect(dead_code, reason = "it only has to compile")]
mod additions;
mod release_0_2_0;
mod release_0_3_0;

use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::str::FromStr;
use std::time::{Duration, SystemTime};

use kvarter_api::v1::{
    AttachedDevice, Attachment, Attribute, BackUpShardResponse, ClusterStatus, Command, CommandAcknowledgement,
    CommandDelivery, CommandOutcome, Criticality, DesiredState, Device, DeviceRegistration, ErrorReason, FeedMessage,
    GetTwinHistoryRequest, GetTwinResponse, IssueCommandRequest, IssueCommandsProgress, IssueCommandsRequest, Kind,
    KindClass, ListLocalReplicasResponse, ListTwinsRequest, ListTwinsResponse, MapUpdate, NodeReport,
    PatchDesiredRequest, PatchDesiredResponse, Position, Reading, ReadingOutcome, ReadingRejectionReason,
    RetireDeviceResponse, Service, ServiceMode, SubscribeRequest, Twin, TwinFilter, TwinHistory,
};
use kvarter_api::{
    ANSWER_BYTES_MAX, AcknowledgedReading, Admission, ApiError, BatchAcknowledgement, BatchSequence, Client,
    ClientConfig, CommandLedger, CommandName, CommandWatch, CommandWaves, ConnectError, DRAINING_KEY, DeviceName,
    DialError, DistrictName, ERROR_DOMAIN, FILE_DESCRIPTOR_SET, FieldViolation, GatewayEvent, GatewayEvents,
    GatewayOptions, GatewayStream, LEADER_KEY, MalformedName, REQUEST_BYTES_MAX, Refusal, SendError, ServiceName,
    StreamTotals, Subscription, TlsIdentity, TwinPages, TwinSelection, headline,
};
use prost_types::Timestamp;
use tonic::{Code, Status, Streaming};

fn any<T>() -> T {
    unreachable!("nothing here runs")
}

fn is<T>(_: T) {}

async fn functions() {
    is::<Result<ClusterStatus, ApiError>>(Client::cluster_status(any::<&Client>()).await);
    is::<Result<(), ApiError>>(Client::remove_node(any::<&Client>(), any::<u64>()).await);
    is::<Result<(), ApiError>>(Client::declare_node_lost(any::<&Client>(), any::<u64>()).await);
    is::<Result<(), ApiError>>(Client::drain_node(any::<&Client>(), any::<u64>(), any::<bool>()).await);
    is::<Result<Streaming<BackUpShardResponse>, ApiError>>(
        Client::back_up_shard(any::<&Client>(), any::<u32>(), any::<Option<u64>>()).await,
    );
    is::<Result<(), ApiError>>(Client::note_backup(any::<&Client>(), any::<Timestamp>()).await);
    is::<Result<String, ApiError>>(Client::open_page(any::<&Client>(), any::<bool>(), any::<Duration>()).await);
    is::<Result<Streaming<MapUpdate>, ApiError>>(Client::watch_map(any::<&Client>()).await);
    is::<Result<NodeReport, ApiError>>(Client::node_report(any::<&Client>()).await);
    is::<Result<ListLocalReplicasResponse, ApiError>>(Client::local_replicas(any::<&Client>(), any::<bool>()).await);
    is::<Result<Command, ApiError>>(Client::issue_command(any::<&Client>(), any::<IssueCommandRequest>()).await);
    is::<CommandWaves>(Client::issue_commands(any::<&Client>(), any::<IssueCommandsRequest>()));
    is::<Result<Command, ApiError>>(Client::command(any::<&Client>(), any::<&CommandName>()).await);
    is::<Result<Command, ApiError>>(Client::cancel_command(any::<&Client>(), any::<&CommandName>()).await);
    is::<CommandWatch>(Client::watch_command(any::<&Client>(), any::<&CommandName>()));
    is::<Result<Kind, ApiError>>(Client::kind(any::<&Client>(), any::<&str>()).await);
    is::<Result<Vec<Kind>, ApiError>>(Client::kinds(any::<&Client>()).await);
    is::<Result<Kind, ApiError>>(Client::put_kind(any::<&Client>(), any::<Kind>()).await);
    is::<Result<(), ApiError>>(Client::delete_kind(any::<&Client>(), any::<&str>()).await);
    is::<Result<Vec<Twin>, ApiError>>(
        Client::services(any::<&Client>(), any::<Option<&DistrictName>>(), any::<Duration>()).await,
    );
    is::<Result<Service, ApiError>>(
        Client::set_service_mode(any::<&Client>(), any::<&ServiceName>(), any::<ServiceMode>()).await,
    );
    is::<Result<Subscription, ApiError>>(Client::subscribe(any::<&Client>(), any::<SubscribeRequest>()).await);
    is::<Result<Vec<DeviceRegistration>, ApiError>>(Client::register(any::<&Client>(), any::<Vec<Device>>()).await);
    is::<Result<GetTwinResponse, ApiError>>(
        Client::twin(any::<&Client>(), any::<&DeviceName>(), any::<Duration>()).await,
    );
    is::<Result<Vec<Twin>, ApiError>>(
        Client::twins_named(any::<&Client>(), any::<&[DeviceName]>(), any::<Duration>()).await,
    );
    is::<TwinPages>(Client::twins(any::<&Client>(), any::<TwinSelection>()));
    is::<Result<ListTwinsResponse, ApiError>>(Client::twin_page(any::<&Client>(), any::<ListTwinsRequest>()).await);
    is::<Result<TwinHistory, ApiError>>(Client::twin_history(any::<&Client>(), any::<GetTwinHistoryRequest>()).await);
    is::<Result<PatchDesiredResponse, ApiError>>(
        Client::patch_desired(any::<&Client>(), any::<PatchDesiredRequest>()).await,
    );
    is::<Result<RetireDeviceResponse, ApiError>>(Client::retire(any::<&Client>(), any::<&DeviceName>()).await);
    is::<Result<Client, ConnectError>>(Client::connect(any::<ClientConfig>()).await);
    is::<Result<Client, ConnectError>>(Client::only(any::<&Client>(), any::<&str>()));
    is::<Result<(), ConnectError>>(Client::renew(any::<&Client>(), any::<TlsIdentity>()));
    is::<&ClientConfig>(Client::config(any::<&Client>()));

    is::<Result<FeedMessage, ApiError>>(Subscription::next(any::<&mut Subscription>()).await);
    is::<Vec<Position>>(Subscription::cursors(any::<&Subscription>()));

    is::<Result<Option<Vec<Twin>>, ApiError>>(TwinPages::next(any::<&mut TwinPages>()).await);
    is::<Result<Vec<Twin>, ApiError>>(TwinPages::collect(any::<TwinPages>()).await);

    is::<Result<Option<Command>, ApiError>>(CommandWatch::next(any::<&mut CommandWatch>()).await);

    is::<&str>(CommandWaves::request_id(any::<&CommandWaves>()));
    is::<Result<Option<IssueCommandsProgress>, ApiError>>(CommandWaves::next(any::<&mut CommandWaves>()).await);

    is::<CommandLedger>(CommandLedger::new(any::<Duration>()));
    is::<Admission>(CommandLedger::admit(
        any::<&mut CommandLedger>(),
        any::<&DeviceName>(),
        any::<&CommandDelivery>(),
        any::<SystemTime>(),
    ));
    is::<CommandAcknowledgement>(CommandLedger::complete(
        any::<&mut CommandLedger>(),
        any::<&DeviceName>(),
        any::<u32>(),
        any::<String>(),
        any::<CommandOutcome>(),
        any::<String>(),
    ));
    is::<Result<(), Refusal>>(CommandLedger::fence(any::<&mut CommandLedger>(), any::<u32>(), any::<u64>()));

    is::<ClientConfig>(ClientConfig::new(any::<Vec<String>>(), any::<TlsIdentity>()));

    is::<&str>(TlsIdentity::name_at(any::<&TlsIdentity>(), any::<&str>()));

    is::<Option<ErrorReason>>(ApiError::reason(any::<&ApiError>()));
    is::<bool>(ApiError::is_not_found(any::<&ApiError>()));

    is::<Option<GatewayEvent>>(GatewayEvents::next(any::<&mut GatewayEvents>()).await);
    is::<Option<GatewayEvent>>(GatewayEvents::next_now(any::<&mut GatewayEvents>()));

    is::<Result<(GatewayStream, GatewayEvents), ApiError>>(
        GatewayStream::open(any::<&Client>(), any::<GatewayOptions>()).await,
    );
    is::<u32>(GatewayStream::batch_readings_max(any::<&GatewayStream>()));
    is::<Result<Vec<AttachedDevice>, SendError>>(
        GatewayStream::attach(any::<&GatewayStream>(), any::<Vec<Attachment>>()).await,
    );
    is::<Result<BatchSequence, SendError>>(GatewayStream::send(any::<&GatewayStream>(), any::<Vec<Reading>>()).await);
    is::<Result<(), SendError>>(
        GatewayStream::acknowledge(any::<&GatewayStream>(), any::<CommandAcknowledgement>()).await,
    );
    is::<StreamTotals>(GatewayStream::totals(any::<&GatewayStream>()));
    is::<Result<StreamTotals, SendError>>(GatewayStream::drained(any::<&GatewayStream>()).await);
    is::<StreamTotals>(GatewayStream::close(any::<GatewayStream>(), any::<Duration>()).await);

    is::<Option<&Attribute>>(headline(any::<&Kind>()));
    is::<[usize; 2]>([REQUEST_BYTES_MAX, ANSWER_BYTES_MAX]);
    is::<[&str; 3]>([LEADER_KEY, DRAINING_KEY, ERROR_DOMAIN]);
    is::<&[u8]>(FILE_DESCRIPTOR_SET);
}

/// A literal fails when a field is added, too.
fn structs() {
    is(TwinSelection {
        district: any::<Option<DistrictName>>(),
        kind: any::<Option<String>>(),
        class: any::<KindClass>(),
        filter: any::<TwinFilter>(),
        staleness_max: any::<Duration>(),
    });
    is(ClientConfig {
        endpoints: any::<Vec<String>>(),
        tls: any::<TlsIdentity>(),
        deadline: any::<Duration>(),
        attempt_deadline: any::<Duration>(),
        attempts_max: any::<u32>(),
        connect_deadline: any::<Duration>(),
        resume_deadline: any::<Duration>(),
        silence_max: any::<Duration>(),
        keep_alive_interval: any::<Duration>(),
        keep_alive_deadline: any::<Duration>(),
        seed: any::<Option<u64>>(),
        routes_to_leaders: any::<bool>(),
        criticality: any::<Criticality>(),
    });
    is(TlsIdentity {
        ca_pem: any::<Vec<u8>>(),
        certificate_pem: any::<Vec<u8>>(),
        key_pem: any::<Vec<u8>>(),
        domain: any::<String>(),
    });
    is(FieldViolation { field: any::<String>(), description: any::<String>() });
    is(BatchAcknowledgement {
        sequence: any::<BatchSequence>(),
        shard: any::<Option<u32>>(),
        readings: any::<Vec<AcknowledgedReading>>(),
        is_complete: any::<bool>(),
        elapsed: any::<Duration>(),
    });
    is(AcknowledgedReading {
        index: any::<u32>(),
        outcome: any::<ReadingOutcome>(),
        rejection: any::<ReadingRejectionReason>(),
    });
    is(StreamTotals {
        sent: any::<u64>(),
        acknowledged: any::<u64>(),
        stored: any::<u64>(),
        late: any::<u64>(),
        duplicate: any::<u64>(),
        rejected: any::<u64>(),
    });
    is(GatewayOptions { events_max: any::<usize>() });
    is(BatchSequence(any::<u64>()));
}

/// A match fails when a variant or a field is added, too.
fn enums() {
    match any::<Admission>() {
        Admission::Execute => {}
        Admission::Answer(inner) => is::<CommandAcknowledgement>(inner),
        Admission::Executing => {}
        Admission::Refuse(inner) => is::<Refusal>(inner),
    }
    match any::<Refusal>() {
        Refusal::StaleEpoch { epoch, highest } => is::<(u64, u64)>((epoch, highest)),
        Refusal::PastDeadline => {}
        Refusal::NoDeadline => {}
    }
    match any::<ConnectError>() {
        ConnectError::NoEndpoints => {}
        ConnectError::InvalidEndpoint { endpoint, source } => {
            is::<(String, tonic::transport::Error)>((endpoint, source))
        }
        ConnectError::InvalidTls { source } => is::<tonic::transport::Error>(source),
        ConnectError::Unreachable { endpoint, source } => is::<(String, DialError)>((endpoint, source)),
    }
    match any::<DialError>() {
        DialError::Failed(inner) => is::<tonic::transport::Error>(inner),
        DialError::Silent { waited } => is::<Duration>(waited),
    }
    match any::<ApiError>() {
        ApiError::NotApplied { reason, message, retry_after } => {
            is::<(Option<ErrorReason>, String, Option<Duration>)>((reason, message, retry_after))
        }
        ApiError::Unknown { reason, message } => is::<(Option<ErrorReason>, String)>((reason, message)),
        ApiError::Rejected { code, reason, message, violations } => {
            is::<(Code, Option<ErrorReason>, String, Vec<FieldViolation>)>((code, reason, message, violations))
        }
    }
    match any::<GatewayEvent>() {
        GatewayEvent::Acknowledged(inner) => is::<BatchAcknowledgement>(inner),
        GatewayEvent::Command(inner) => is::<CommandDelivery>(inner),
        GatewayEvent::Desired(inner) => is::<DesiredState>(inner),
        GatewayEvent::Moving => {}
        GatewayEvent::Disconnected(inner) => is::<ApiError>(inner),
        GatewayEvent::Resumed { endpoint } => is::<String>(endpoint),
        GatewayEvent::Detached { alias, error } => is::<(u32, String)>((alias, error)),
        GatewayEvent::Failed(inner) => is::<ApiError>(inner),
    }
    match any::<SendError>() {
        SendError::NoReadings => {}
        SendError::TooManyReadings { readings, readings_max } => is::<(usize, u32)>((readings, readings_max)),
        SendError::AliasTooLarge { alias, alias_max } => is::<(u32, u32)>((alias, alias_max)),
        SendError::AliasInUse { alias } => is::<u32>(alias),
        SendError::UnknownAlias { alias } => is::<u32>(alias),
        SendError::Ended => {}
    }
    match any::<MalformedName>() {
        MalformedName::WrongForm { name, form } => is::<(String, &str)>((name, form)),
        MalformedName::WrongPart { name, part } => is::<(String, String)>((name, part)),
    }
}

fn names() {
    macro_rules! each {
        ($($name:ty),+) => {$(
            is::<Result<$name, MalformedName>>(<$name>::from_short(any::<&str>()));
            is::<Result<$name, MalformedName>>(<$name>::from_typed(any::<&str>()));
            is::<Result<$name, MalformedName>>(<$name>::from_str(any::<&str>()));
            is::<String>(<$name>::in_full(any::<&str>()));
            is::<String>(<$name>::short(any::<&$name>()));
            is::<&str>(<$name>::as_str(any::<&$name>()));
            is::<&str>(<$name>::district(any::<&$name>()));
            is_name::<$name>();
        )+};
    }
    fn is_name<T: Clone + Debug + Display + Hash + Ord + Into<String>>() {}

    each!(DistrictName, DeviceName, CommandName, ServiceName);
    is::<Result<DistrictName, MalformedName>>(DistrictName::new(any::<&str>()));
    is::<Result<DeviceName, MalformedName>>(DeviceName::new(any::<&str>(), any::<&str>()));
    is::<Result<ServiceName, MalformedName>>(ServiceName::new(any::<&str>(), any::<&str>()));
    is::<DeviceName>(CommandName::parts(any::<&CommandName>()).0);
}

fn traits() {
    fn is_shared<T: Clone + Debug + Send + Sync>() {}
    fn is_error<T: std::error::Error + Send + Sync>() {}

    is_shared::<(Client, ClientConfig, TlsIdentity, TwinSelection, GatewayOptions, GatewayEvent, ApiError, SendError)>(
    );
    is_error::<ApiError>();
    is_error::<ConnectError>();
    is_error::<DialError>();
    is_error::<MalformedName>();
    is_error::<Refusal>();
    is_error::<SendError>();
    is::<(TwinSelection, GatewayOptions, StreamTotals)>(Default::default());
    is::<StreamTotals>(any::<Vec<StreamTotals>>().into_iter().sum());
    is::<ApiError>(any::<Status>().into());
}
