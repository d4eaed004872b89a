//! The fields of structs, the variants of enums, and the traits that they implement.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kvarter_api::v1::{
    CommandAcknowledgement, CommandDelivery, Criticality, DesiredState, Device, ErrorReason, Kind, KindClass, Point,
    Priority, ReadingOutcome, ReadingRejectionReason, TwinFilter, Value,
};
use kvarter_api::{
    AcknowledgedReading, AddError, AddedDevice, Admission, ApiError, BatchAcknowledgement, BatchSequence, Client,
    ClientConfig, CommittedReading, Confirmation, ConnectError, Delivery, DesiredSetting, DeviceCommand, DeviceName,
    DialError, DistrictName, FieldViolation, GatewayEvent, GatewayOptions, HandBackOptions, MalformedName, Profile,
    ProfileError, Refusal, RefusedDevice, ReportError, RowsError, SendError, StreamTotals, TlsIdentity, TwinSelection,
    Warning, WarningText,
};
use tonic::{Code, Status};

use super::{any, is};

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
    is(RefusedDevice { device: any::<String>(), reason: any::<String>() });
    is(HandBackOptions { confirmation: any::<Confirmation>(), outage_max: any::<Option<Duration>>() });
    is::<Device>(any::<AddedDevice>().device);
    is::<Arc<Kind>>(any::<AddedDevice>().kind);
    is::<String>(any::<CommittedReading>().attribute);
    is::<Option<ReadingRejectionReason>>(any::<CommittedReading>().rejection);
    is::<DeviceName>(any::<DeviceCommand>().device);
    is::<Arc<Kind>>(any::<DeviceCommand>().kind);
    is::<String>(any::<DeviceCommand>().id);
    is::<String>(any::<DeviceCommand>().action);
    is::<BTreeMap<String, Value>>(any::<DeviceCommand>().arguments);
    is::<SystemTime>(any::<DeviceCommand>().deadline);
    is::<String>(any::<DesiredSetting>().attribute);
    is::<Value>(any::<DesiredSetting>().value);
    is::<Option<SystemTime>>(any::<DesiredSetting>().until);
    is::<bool>(any::<DesiredSetting>().is_released);
    is::<Priority>(any::<DesiredSetting>().priority);
    is(Profile {
        endpoints: any::<Vec<String>>(),
        ca: any::<PathBuf>(),
        certificate: any::<Option<PathBuf>>(),
        key: any::<Option<PathBuf>>(),
        token: any::<Option<PathBuf>>(),
        server_name: any::<Option<String>>(),
    });
    is(Warning {
        name: any::<String>(),
        message_type: any::<String>(),
        references: any::<String>(),
        sender: any::<String>(),
        is_exercise: any::<bool>(),
        sent_s: any::<i64>(),
        expires_s: any::<i64>(),
        category: any::<String>(),
        urgency: any::<String>(),
        severity: any::<String>(),
        certainty: any::<String>(),
        english: any::<WarningText>(),
        danish: any::<WarningText>(),
        area: any::<String>(),
        districts: any::<Vec<String>>(),
        circle: any::<Option<(Point, f64)>>(),
    });
    is(WarningText { event: any::<String>(), headline: any::<String>(), instruction: any::<String>() });
    is::<String>(any::<DeviceCommand>().traceparent);
    is::<String>(any::<DesiredSetting>().traceparent);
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
    match any::<Confirmation>() {
        Confirmation::OnNext => {}
        Confirmation::Explicit => {}
        Confirmation::Impossible => {}
    }
    match any::<AddError>() {
        AddError::NotRegistered(inner) => is::<DeviceName>(inner),
        AddError::Refused(inner) => is::<String>(inner),
        AddError::Call(inner) => is::<ApiError>(inner),
        _ => {}
    }
    match any::<ReportError>() {
        ReportError::NotAdded(inner) => is::<DeviceName>(inner),
        ReportError::UnknownAttribute { kind, attribute, known } => {
            is::<(String, String, Vec<String>)>((kind, attribute, known))
        }
        ReportError::TooManyValues { values, values_max } => is::<(usize, usize)>((values, values_max)),
        ReportError::Ended(inner) => is::<ApiError>(inner),
        _ => {}
    }
    match any::<Delivery>() {
        Delivery::Command(inner) => is::<DeviceCommand>(inner),
        Delivery::Desired { device, kind, settings } => {
            is::<(DeviceName, Arc<Kind>, Vec<DesiredSetting>)>((device, kind, settings))
        }
        _ => {}
    }
    match any::<ProfileError>() {
        ProfileError::Missing { file } => is::<PathBuf>(file),
        ProfileError::Unreadable { file, source } => is::<(PathBuf, io::Error)>((file, source)),
        ProfileError::Malformed { file, source } => is::<(PathBuf, toml::de::Error)>((file, source)),
        ProfileError::Untrusted { endpoints, source } => is::<(String, ConnectError)>((endpoints, source)),
        ProfileError::Identity { certificate, source } => is::<(PathBuf, ConnectError)>((certificate, source)),
        ProfileError::Ambiguous => {}
        ProfileError::Token { file } => is::<PathBuf>(file),
        ProfileError::LoggedOut { file } => is::<PathBuf>(file),
        ProfileError::Unanswered { endpoints, source } => is::<(String, ConnectError)>((endpoints, source)),
        _ => {}
    }
    match any::<RowsError>() {
        RowsError::NoColumns { attribute } => is::<String>(attribute),
        RowsError::InvalidCell { row, column } => is::<(usize, String)>((row, column)),
        RowsError::UnknownColumn { row, column } => is::<(usize, String)>((row, column)),
        RowsError::NotShared { row, column } => is::<(usize, String)>((row, column)),
        _ => {}
    }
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
