//! Properties of each request to a shard: how it is answered, its criticality, the cluster version that it needs, how
//! old its answer may be. Pure.
//!
//! A new request is one line in [`Request::properties`], and its handler in [`crate::Decider`] or [`crate::Reader`].

mod reserve;

use std::time::Duration;

use kvarter_access::Rights;
use kvarter_cluster::ShardId;
use kvarter_model::{DeviceSettings, part};

use crate::message::{self, Consistency, shard_request::Request};
use crate::version::SAFE_DEFAULTS_VERSION;
use crate::{Criticality, DeviceNumber, Priority, StreamId};

/// How a request is answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    /// Answered from the log of any replica.
    Feed,
    /// A read, answered from a snapshot of the shard's state.
    Read,
    /// A count or a dry run. The leader evaluates it in a batch together with writes, so it sees the earlier requests
    /// of that batch, but it adds nothing to the log.
    Count,
    /// A write that ends or changes something that exists. It needs little space, so it is accepted even when the disk
    /// is full.
    Change,
    /// A write that may add something new. A full disk refuses it, unless it [may use the reserve](Request::may_use_reserve).
    Intake,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Properties {
    pub(crate) kind: RequestKind,
    /// The criticality of this type of request. Callers may set a lower one.
    pub(crate) criticality: Criticality,
    /// The first cluster version in which every member supports the request, or 0 if all do.
    pub(crate) version: u32,
    /// How stale the answer may be. `None` requires a linearizable answer.
    pub(crate) staleness_max: Option<Duration>,
}

impl RequestKind {
    /// Whether the request is safe to retry even if the first attempt may have been answered.
    pub(crate) fn is_harmless(self) -> bool {
        matches!(self, Self::Feed | Self::Read | Self::Count)
    }

    fn of(self, criticality: Criticality) -> Properties {
        Properties { kind: self, criticality, version: 0, staleness_max: None }
    }
}

impl Properties {
    fn since(self, version: u32) -> Self {
        Self { version, ..self }
    }

    fn stale(self, consistency: Option<Consistency>) -> Self {
        let bound_ms = consistency.map(|consistency| consistency.staleness_max_ms).filter(|bound_ms| *bound_ms > 0);
        Self { staleness_max: bound_ms.map(|bound_ms| Duration::from_millis(bound_ms.into())), ..self }
    }
}

impl Request {
    pub(crate) fn properties(&self) -> Properties {
        use Criticality::{High, Low, Normal, Vital};
        match self {
            Self::RegisterDevices(register) => {
                let keys = register.devices.iter().flat_map(|device| device.settings.keys());
                let version = keys.filter_map(|key| DeviceSettings::version_of_key(key)).max();
                RequestKind::Intake.of(Low).since(version.unwrap_or(0))
            }
            Self::CheckRegistrations(_) => RequestKind::Count.of(Low),
            Self::DepartDevices(depart) if depart.dry_run => RequestKind::Count.of(Low),
            Self::CheckArrivals(_) => RequestKind::Count.of(Low),
            Self::DepartDevices(_) => RequestKind::Intake.of(Low),
            // The last steps of moving devices to a new name have high criticality (they are refused late under
            // overload), because nobody can control the devices until these steps are done.
            Self::ArriveDevices(_) | Self::SettleMoves(_) => RequestKind::Change.of(High),
            Self::ReadNames(_) => RequestKind::Read.of(High),
            Self::ReadLives(read) => RequestKind::Read.of(Normal).stale(read.consistency),
            Self::ChangeBindings(change) if change.dry_run => RequestKind::Count.of(Low),
            Self::ChangeBindings(change) if change.is_about_plants() => {
                RequestKind::Change.of(High).since(SAFE_DEFAULTS_VERSION)
            }
            Self::ChangeBindings(_) => RequestKind::Change.of(Normal),
            Self::ReadBindingRevision(_) => RequestKind::Read.of(Low),
            Self::FreeName(_) => RequestKind::Change.of(Normal),
            Self::RetireDevice(_) => RequestKind::Change.of(Normal),
            Self::TakeOutOfService(_) | Self::RepeatRepair(_) | Self::PutBackInService(_) | Self::SetExemption(_) => {
                RequestKind::Change.of(High)
            }
            Self::EraseValues(erase) if erase.dry_run => RequestKind::Count.of(Normal),
            Self::EraseValues(_) | Self::EraseReadings(_) => RequestKind::Change.of(Normal),
            Self::ExchangeSensor(_) => RequestKind::Change.of(Normal),
            Self::CountDevices(_) => RequestKind::Count.of(Normal),
            Self::PatchDesired(patch) => {
                // Lease renewals are vital: a part of `kvarter edge`, such as a connector, stops if it cannot renew its
                // lease. Its devices then get no more commands.
                let is_renewal = patch.if_version != 0 && patch.name.starts_with(part::RECORD_PREFIX);
                let criticality = if is_urgent(patch.priority) || is_renewal { Vital } else { High };
                RequestKind::Intake.of(criticality)
            }
            Self::OpenStream(_) | Self::AttachDevices(_) => RequestKind::Intake.of(High),
            Self::CloseStream(_) => RequestKind::Change.of(High),
            Self::SubmitReadings(_) => RequestKind::Intake.of(Normal),
            Self::ImportReadings(_) => RequestKind::Intake.of(Low),
            Self::RestoreValues(_) => RequestKind::Change.of(Normal),
            Self::ExtendImport(_) => RequestKind::Intake.of(Low),
            Self::UndoImport(_) => RequestKind::Change.of(Normal),
            Self::ListImports(_) => RequestKind::Read.of(Low),
            Self::IssueCommand(issue) => RequestKind::Intake.of(if is_urgent(issue.priority) { Vital } else { High }),
            Self::CancelCommand(_) => RequestKind::Change.of(Vital),
            Self::UndoCommand(_) => RequestKind::Change.of(Vital),
            Self::AcknowledgeCommands(_) => RequestKind::Change.of(Vital),
            Self::StepService(_) => RequestKind::Intake.of(High),
            Self::StepSchedules(_) => RequestKind::Change.of(High),
            Self::StoreResults(_) => RequestKind::Intake.of(Normal),
            Self::ReadSchedules(read) => RequestKind::Read.of(High).stale(read.consistency),
            Self::CountScheduled(count) => RequestKind::Read.of(Low).stale(count.consistency),
            Self::ReadTwin(read) if read.name.starts_with(part::RECORD_PREFIX) => {
                RequestKind::Read.of(Vital).stale(read.consistency)
            }
            Self::ReadTwin(read) => RequestKind::Read.of(Normal).stale(read.consistency),
            Self::ReadTwins(read) => RequestKind::Read.of(Low).stale(read.consistency),
            Self::ListTwins(list) => RequestKind::Read.of(Low).stale(list.consistency),
            Self::ReadCommand(_) | Self::ReadStream(_) => RequestKind::Read.of(High),
            Self::ReadService(_) => RequestKind::Read.of(High),
            Self::ReadTrustedInputs(_) => RequestKind::Read.of(Normal),
            Self::ReadConditions(_) => RequestKind::Read.of(Low),
            Self::ReadMap(read) => RequestKind::Read.of(Low).stale(read.consistency),
            Self::ReadFeed(_) => RequestKind::Feed.of(Low),
        }
    }

    /// A description of the request for operators.
    pub(crate) fn words(&self) -> String {
        let of_device = |what: &str, name: &str| format!("{what} device `{name}`");
        let of_stream = |what: &str, stream: &[u8]| match StreamId::from_message(stream) {
            Some(stream) => format!("{what} stream {stream}"),
            None => format!("{what} a stream without an id"),
        };
        let first = |name: Option<&String>| name.map_or_else(String::new, |name| format!(", first `{name}`"));
        match self {
            Self::RegisterDevices(message::RegisterDevices { devices, .. }) => {
                let first = first(devices.first().map(|device| &device.name));
                format!("the registration of {} devices{first}", devices.len())
            }
            Self::RetireDevice(request) => of_device("the retirement of", &request.name),
            Self::CountDevices(request) => format!("the count of devices of kind `{}`", request.kind),
            Self::EraseValues(_) | Self::EraseReadings(_) => "an erasure of personal data".to_owned(),
            Self::PatchDesired(request) => of_device("a desired change of", &request.name),
            Self::OpenStream(request) => of_stream("the opening of", &request.stream),
            Self::AttachDevices(message::AttachDevices { stream, names }) => {
                of_stream(&format!("the attachment of {} devices{}, to", names.len(), first(names.first())), stream)
            }
            Self::CloseStream(request) => of_stream("the end of", &request.stream),
            Self::SubmitReadings(request) => {
                let readings = request.readings.as_ref().map_or(0, message::Readings::len);
                of_stream(&format!("{readings} readings up to batch {} of", request.sequence), &request.stream)
            }
            Self::ImportReadings(request) => format!("the import of {} readings", request.readings.len()),
            Self::ExtendImport(request) => format!("readings of the import `{}`", request.id),
            Self::UndoImport(request) => format!("the undo of the import `{}`", request.id),
            Self::IssueCommand(request) => of_device(&format!("command `{}` to", request.id), &request.name),
            Self::UndoCommand(request) => of_device(&format!("the undo of command `{}` to", request.id), &request.name),
            Self::CancelCommand(request) => {
                of_device(&format!("the cancelling of command `{}` to", request.id), &request.name)
            }
            Self::AcknowledgeCommands(message::AcknowledgeCommands { acknowledgements }) => {
                let device = acknowledgements.first().map(|first| format!(" of {}", DeviceNumber(first.device)));
                let first = first(acknowledgements.first().map(|first| &first.id));
                let count = acknowledgements.len();
                format!("{count} acknowledgements of commands{first}{}", device.unwrap_or_default())
            }
            Self::StepService(request) => format!("a step of service `{}`", request.name),
            Self::StepSchedules(_) => "a step of the scheduler".to_owned(),
            _ => "a request".to_owned(),
        }
    }
}

/// Whether `priority` is that of an operator or an emergency.
fn is_urgent(priority: u32) -> bool {
    Priority::from_message(priority).is_some_and(|priority| priority <= Priority::Operator)
}

impl message::ShardRequest {
    /// Creates a request to `shard`, with defaults for all other fields.
    pub fn new(shard: ShardId, request: Request) -> Self {
        Self { shard: shard.0, request: Some(request), ..Self::default() }
    }

    pub(crate) fn rights(&self) -> &Rights {
        Rights::or_unrestricted(self.rights.as_ref())
    }

    /// The first cluster version in which every node supports this request.
    pub(crate) fn version(&self) -> u32 {
        self.request.as_ref().map_or(0, |request| request.properties().version)
    }
}

#[cfg(test)]
pub(crate) mod samples;

#[cfg(test)]
mod tests {
    use kvarter_cluster::{LogIndex, Timestamp};
    use prost::Message;

    use super::*;
    use crate::{Catalog, Decider, Limits, Reader, ShardState};

    /// One request of every type, with default values. Each is made by decoding an empty protobuf field with the type's
    /// field number.
    fn all() -> impl Iterator<Item = message::ShardRequest> {
        let empty_field = |number: usize| {
            let mut bytes = Vec::new();
            prost::encode_length_delimiter(number << 3 | 2, &mut bytes).unwrap();
            bytes.push(0);
            message::ShardRequest::decode(&bytes[..]).ok()
        };
        (1..1_000).filter_map(empty_field).filter(|decoded| decoded.request.is_some())
    }

    #[test]
    fn each_request_has_the_handler_that_its_properties_name() {
        let (state, catalog, limits) = (ShardState::default(), Catalog::built_in(), Limits::default());
        let (now, rights) = (Timestamp(0), kvarter_access::Rights::unrestricted());
        let reader =
            Reader { rights, state: &state, catalog: &catalog, applied: LogIndex(0), now, age: Duration::ZERO };
        for request in all() {
            let decided = Decider::new(&state, &catalog, &limits, now).decide(&request);
            let asked = request.request.unwrap();
            let read = reader.read(&asked);
            let expected = match asked.properties().kind {
                RequestKind::Feed => (false, false),
                RequestKind::Read => (false, true),
                RequestKind::Count | RequestKind::Change | RequestKind::Intake => (true, false),
            };
            assert_eq!((decided.is_some(), read.is_some()), expected, "{asked:?}");
        }
        assert!(all().count() >= 18);
    }
}
