//! The constants, the functions, and the methods of other types than `Client`.

use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::path::Path;
use std::str::FromStr as _;
use std::time::{Duration, SystemTime};

use kvarter_api::v1::{
    AttachedDevice, Attachment, Attribute, ClusterStatus, Command, CommandAcknowledgement, CommandDelivery,
    CommandOutcome, Effect, ErrorCause, ErrorReason, FeedMessage, HandBack, IssueCommandsProgress, Kind, NodeStatus,
    Order, Point, Position, ReadHistoryResponse, Reading, ReadingRejectionReason, ReleaseConfirmation, Restore, Twin,
    TwinHistory, Value,
};
use kvarter_api::{
    ANSWER_BYTES_MAX, AddError, AddedDevice, Admission, ApiError, BatchSequence, CLUSTER_KEY, Client, ClientConfig,
    ClusterClock, CommandLedger, CommandName, CommandWatch, CommandWaves, Commit, CommittedReading, ConnectError,
    DRAINING_KEY, Deliveries, Delivery, DesiredSetting, DeviceCommand, DeviceName, DistrictName, ERROR_DOMAIN,
    FILE_DESCRIPTOR_SET, FieldViolation, Gateway, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream,
    HandBackOptions, HistoryStream, LEADER_KEY, MalformedName, PUBLISHED_POINTS_MAX, Profile, ProfileError,
    REQUEST_BYTES_MAX, Refusal, ReportError, Row, RowsError, SERVICES_MAX, SendError, Span, StreamTotals, Subscription,
    TIME_KEY, TOWN_KEY, TlsIdentity, TwinPages, Warning, code_name, headline, headline_text, shown_decimals,
    without_drills,
};
use tonic::Code;

use super::{any, is};

async fn functions() {
    is::<Result<Client, ConnectError>>(Client::connect(any::<ClientConfig>()).await);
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
    is::<Client>(Client::within(any::<tonic::service::Routes>()));
    is::<&str>(ClusterStatus::town_id(any::<&ClusterStatus>()));
    is::<Option<&Restore>>(ClusterStatus::unconfirmed_restore(any::<&ClusterStatus>()));
    is::<bool>(ClusterStatus::is_holding_back_orders(any::<&ClusterStatus>()));
    is::<bool>(Order::has_ended(any::<&Order>()));
    is::<TlsIdentity>(TlsIdentity::with_token(any::<Vec<u8>>(), any::<&str>()));
    is::<Result<(Gateway, Deliveries), ApiError>>(Gateway::open(any::<&Client>()).await);
    is::<Result<(Gateway, Deliveries), ApiError>>(Gateway::open_with(any::<&Client>(), any::<HandBackOptions>()).await);
    is::<Result<Vec<Result<AddedDevice, AddError>>, ApiError>>(
        Gateway::add(any::<&Gateway>(), any::<&[DeviceName]>()).await,
    );
    is::<Result<AddedDevice, AddError>>(Gateway::add_one(any::<&Gateway>(), any::<&DeviceName>()).await);
    is::<Result<Vec<Result<AddedDevice, AddError>>, ApiError>>(
        Gateway::reclaim(any::<&Gateway>(), any::<&[DeviceName]>()).await,
    );
    is::<Result<Commit, ReportError>>(
        Gateway::report(any::<&Gateway>(), any::<&DeviceName>(), any::<SystemTime>(), any::<Vec<(String, Value)>>())
            .await,
    );
    is::<Result<Commit, ReportError>>(
        Gateway::report_uncertain(
            any::<&Gateway>(),
            any::<&DeviceName>(),
            any::<SystemTime>(),
            any::<Vec<(String, Value)>>(),
        )
        .await,
    );
    is::<Result<(), ApiError>>(
        Gateway::complete(any::<&Gateway>(), any::<&DeviceCommand>(), any::<Result<(), String>>()).await,
    );
    Gateway::confirm_release(any::<&Gateway>(), any::<&DesiredSetting>());
    is::<StreamTotals>(Gateway::close(any::<Gateway>(), any::<Duration>()).await);
    is::<Result<Delivery, ApiError>>(Deliveries::next(any::<&mut Deliveries>()).await);
    is::<bool>(ApiError::is_unknown_call(any::<&ApiError>()));
    is::<Result<(GatewayStream, GatewayEvents), ApiError>>(
        GatewayStream::open_with(any::<&Client>(), any::<GatewayOptions>(), any::<HandBack>()).await,
    );
    is::<Result<(), SendError>>(
        GatewayStream::confirm_releases(any::<&GatewayStream>(), any::<&[ReleaseConfirmation]>()).await,
    );
    is::<Result<Profile, ProfileError>>(Profile::load(any::<&Path>()));
    is::<Profile>(Profile::at(any::<Profile>(), any::<&[String]>()));
    is::<Result<ClientConfig, ProfileError>>(Profile::client_config(any::<&Profile>()));
    is::<Result<Client, ProfileError>>(Profile::connect(any::<&Profile>()).await);
    is::<Option<&Value>>(Twin::value(any::<&Twin>(), any::<&str>()));
    is::<Option<f64>>(Value::number(any::<&Value>()));
    is::<Option<&str>>(Value::text(any::<&Value>()));
    is::<Option<SystemTime>>(Value::time(any::<&Value>()));
    is::<String>(ReadingRejectionReason::explain(any::<ReadingRejectionReason>(), any::<&Attribute>()));
    is::<Option<Vec<Row>>>(Attribute::rows(any::<&Attribute>(), any::<&Value>()));
    is::<Result<Value, RowsError>>(Attribute::list(any::<&Attribute>(), any::<&[Row]>()));
    is::<Option<Warning>>(Warning::of(any::<&Twin>()));
    is::<Vec<&Warning>>(Warning::in_force(any::<&[Warning]>(), any::<i64>()));
    is::<bool>(Warning::is_cancellation(any::<&Warning>()));
    is::<bool>(Warning::covers(any::<&Warning>(), any::<&str>(), any::<Option<Point>>()));
    is::<String>(Warning::identifier(any::<&Warning>()));
    is::<String>(Warning::reference(any::<&Warning>()));
    is::<String>(Warning::to_cap(any::<&Warning>()));
    is::<String>(Warning::to_cap_in(any::<&Warning>(), any::<&str>()));
    is::<String>(headline_text(any::<&Kind>(), any::<f64>()));
    is::<usize>(shown_decimals(any::<f64>(), any::<&str>()));
    is::<usize>(SERVICES_MAX);
    is::<[&str; 4]>([TOWN_KEY, CLUSTER_KEY, Profile::DEFAULT_FILE, Profile::SESSION_EXTENSION]);
    is::<Result<Vec<CommittedReading>, ApiError>>(any::<Commit>().await);
    is::<SystemTime>(ClusterClock::now(any::<&ClusterClock>()));
    ClusterClock::keep_machine_time(any::<&ClusterClock>());
    is::<ClusterClock>(ClusterClock::clone(&ClusterClock::default()));
    is::<Result<Option<ReadHistoryResponse>, ApiError>>(HistoryStream::next(any::<&mut HistoryStream>()).await);
    TwinHistory::add_remarks(any::<&mut TwinHistory>(), any::<TwinHistory>());
    is::<Option<DeviceName>>(Twin::names(any::<&Twin>()).next());
    is::<bool>(Twin::is_in_drill_district(any::<&Twin>()));
    is::<Option<DeviceName>>(ApiError::moved_to(any::<&ApiError>()));
    is::<Option<ErrorCause>>(ApiError::error_cause(any::<&ApiError>()));
    is::<Option<DeviceName>>(FieldViolation::moved_to(any::<&FieldViolation>()));
    is::<Option<ErrorCause>>(FieldViolation::error_cause(any::<&FieldViolation>()));
    is::<bool>(ProfileError::is_about_dates(any::<&ProfileError>()));
    is::<Span>(Deliveries::take_span(any::<&mut Deliveries>()));
    is(Span::remote(any::<&str>()).around(async {}));
    is::<&'static str>(code_name(any::<Code>()));
    is::<usize>(PUBLISHED_POINTS_MAX);
    is::<&str>(TIME_KEY);
    is::<Result<(Gateway, Deliveries), ApiError>>(
        Gateway::open_for_connector(any::<&Client>(), any::<HandBackOptions>(), any::<&DeviceName>()).await,
    );
    is::<Client>(Client::within_with_seed(any::<tonic::service::Routes>(), any::<Option<u64>>()));
    is::<bool>(NodeStatus::is_known_to_run(any::<&NodeStatus>()));
    is::<bool>(Twin::is_connected(any::<&Twin>()));
    is::<Vec<Twin>>(without_drills(any::<Vec<Twin>>()).collect());
    is::<ApiError>(ApiError::perhaps_applied(any::<ApiError>()));
    is::<ApiError>(ApiError::for_read(any::<ApiError>()));
    is::<[&str; 2]>([Effect::BOUND, Effect::OWN_TWIN]);
    Gateway::remove(any::<&Gateway>(), any::<&DeviceName>());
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

    each!(DistrictName, DeviceName, CommandName);
    is::<Result<DistrictName, MalformedName>>(DistrictName::new(any::<&str>()));
    is::<Result<DeviceName, MalformedName>>(DeviceName::new(any::<&str>(), any::<&str>()));
    is::<DeviceName>(CommandName::parts(any::<&CommandName>()).0);
}
