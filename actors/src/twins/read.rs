//! Answers read requests from an immutable view of a shard's state. This module does no I/O.

mod addresses;
mod filter;
mod map;
mod search;

use std::collections::BTreeSet;
use std::time::Duration;

use kvarter_access::{Permission, Rights};
use kvarter_cluster::{LogIndex, Timestamp};
use kvarter_conventions::time::SECOND_US;
use kvarter_conventions::{DeviceId, district_of_short};
use kvarter_model::interval::Expectation;
use prost::Message as _;

use self::filter::Filter;
use crate::alarms::conditions::Scan;
use crate::message::{self, Failure, shard_reply::Reply, shard_request::Request};
use crate::twins::authorization::Authorization;
use crate::twins::decide::SERVICE_GONE_US;
use crate::twins::doubts::Doubts;
use crate::twins::external_inputs;
use crate::twins::state::{DesiredValue, ShardState, TwinRef};
use crate::{AttributeNumber, Catalog, Class, DeviceNumber, StreamId, may_read_result, scheduler};

/// Maximum number of twins on one page of a list.
pub(crate) const LIST_MAX: usize = 1_000;

const LIST_DEFAULT: usize = 100;

/// A page of a list ends when its twins reach this size, bytes.
const LIST_BYTES_MAX: usize = 512 * 1024;

/// Maximum total size of the twins in one read by name. A longer response could not be sent between nodes.
const TWINS_BYTES_MAX: usize = 15 << 20;

/// Maximum number of twins that one request examines. This limits it to a few milliseconds, even if few twins match.
const SCANNED_MAX: usize = 10_000;

/// Quality of a value that is older than its expected interval allows.
const STALE: u32 = 4;

/// Answers reads from one view of a shard.
pub struct Reader<'a> {
    pub state: &'a ShardState,
    pub catalog: &'a Catalog,
    /// The caller's permissions. Twins that the caller may not read are treated as absent.
    pub rights: &'a Rights,
    /// The last log index that `state` has applied.
    pub applied: LogIndex,
    /// Wall clock, to find stale values.
    pub now: Timestamp,
    /// Upper bound of the view's age; zero when it was confirmed by ReadIndex.
    pub age: Duration,
}

impl Reader<'_> {
    /// Answers a read of the state. Returns `None` if the request is not a read.
    pub fn read(&self, request: &Request) -> Option<Reply> {
        let authorization =
            Authorization { state: self.state, catalog: self.catalog, rights: self.rights, city_schedules: &[] };
        let request = &*authorization.follow_command(request);
        if let Err(failure) = authorization.check(request) {
            return Some(Reply::Failure(failure));
        }
        let reply = match request {
            Request::ReadTwin(request) => self.twin(request),
            Request::ReadTwins(request) => self.twins(request, authorization),
            Request::ReadNames(request) => self.names(request),
            Request::ReadLives(request) => self.state.read_lives(request).map(Reply::LivesRead),
            Request::ReadBindingRevision(_) => {
                let revision = self.state.header().map_or(0, |header| header.binding_revision);
                Ok(Reply::BindingRevisionRead(message::BindingRevisionRead { revision }))
            }
            Request::ListTwins(request) if !request.devices.is_empty() => Ok(self.identities(request)),
            Request::ListTwins(request) => Ok(self.list(request)),
            Request::ReadCommand(request) => self.command(request),
            Request::ReadStream(request) => Ok(self.stream(request)),
            Request::ReadService(request) => Ok(self.service(request)),
            Request::ReadTrustedInputs(request) => {
                external_inputs::read(self.state, self.catalog, self.now, request).map(Reply::TrustedInputsRead)
            }
            Request::ListImports(request) => {
                let visible = authorization.visible_imports(&request.district, &request.id);
                let imports = visible.into_iter().map(|(_, page)| page.import.clone()).collect();
                Ok(Reply::ImportsListed(message::ImportsListed { imports, ..Default::default() }))
            }
            Request::ReadSchedules(request) => Ok(Reply::SchedulesRead(scheduler::read(self, request))),
            Request::CountScheduled(request) => Ok(Reply::ScheduledCounted(scheduler::count(self.state, request))),
            Request::ReadMap(request) => Ok(Reply::MapRead(map::read(self, request))),
            Request::ReadConditions(request) => {
                let scan = Scan::new(self.state, self.catalog, self.now);
                Ok(Reply::ConditionsRead(scan.finish(&request.active)))
            }
            _ => return None,
        };
        Some(reply.unwrap_or_else(Reply::Failure))
    }

    fn may_read(&self, twin: TwinRef<'_>) -> bool {
        self.rights.is_unrestricted || twin.allows(self.rights, Permission::Read)
    }

    /// Whether the caller may see an attribute of a twin that it may read. A personal value is hidden as soon as it
    /// expires, even if it has not been deleted yet.
    fn may_see(&self, twin: TwinRef<'_>, attribute: AttributeNumber) -> bool {
        if twin.twin.identity.class != Class::Record {
            if self.rights.is_unrestricted || self.catalog.formulas().is_empty() {
                return true;
            }
            // A removed formula has no attribute any more, but its results may remain for a moment.
            let attribute = self.catalog.kind(twin.kind()).and_then(|kind| kind.attribute(attribute));
            return attribute.is_some_and(|it| may_read_result(self.rights, self.catalog, it, twin.name()));
        }
        let is_over = twin.twin.desired_values.of(attribute).iter().any(|desired| desired.is_over(self.now.0));
        self.rights.is_unrestricted && !is_over
            || self.catalog.kind(twin.kind()).is_some_and(|kind| !kind.is_personal(attribute.to_message()))
            || self.rights.allows(Permission::ReadPersonal, twin.access_target()) && !is_over
    }

    /// Converts a twin to the message that callers get, without the attributes that this caller may not see.
    pub fn twin_message(&self, twin: TwinRef<'_>) -> message::Twin {
        let (connected, connectivity_us) = twin.connectivity();
        let service = (twin.twin.identity.class == Class::Service).then(|| twin.name());
        // `stepped_us` is when the service last committed decisions. Earlier releases stored only `steered_us`, the
        // last such time in automatic mode, so use the later of the two.
        let stepped_us = service.and_then(|name| self.state.service(name)).map(|it| it.stepped_us.max(it.steered_us));
        let stepped_us = stepped_us.unwrap_or_default();
        let desired = twin.desired_values().iter().filter(|value| self.may_see(twin, value.attribute));
        let expectation = self.expectation(twin);
        let mut description = twin.description();
        if let Some(out) = description.availability.as_mut().and_then(|known| known.out_of_service.as_mut()) {
            out.station = twin.station_under_repair().unwrap_or_default();
        }
        message::Twin {
            device: twin.number().0,
            name: twin.name().to_owned(),
            kind: twin.kind().to_owned(),
            reported: self.reported(twin, expectation),
            reporting: expectation.map(|expectation| self.reporting(twin, expectation)),
            desired: desired.map(DesiredValue::to_message).collect(),
            releases: twin.releases().to_vec(),
            hand_back: twin.hand_back().into(),
            connected,
            connectivity_us,
            version: twin.version(),
            open_commands: twin.open_commands().map(|command| command.to_command(twin.number())).collect(),
            id: DeviceId::to_message(twin.id()),
            registered_us: twin.named_us(),
            former_names: twin.former_names().to_vec(),
            label_history: twin
                .twin
                .identity
                .earlier_labels()
                .iter()
                .filter_map(message::EarlierLabels::only_references)
                .collect(),
            stepped_us,
            running: stepped_us > self.now.0.saturating_sub(SERVICE_GONE_US).max(0),
            has_failed: service.is_some() && self.has_failed(twin),
            lacks_service: crate::twins::explainer::lacks_service(twin, self.state, self.catalog, self.now.0),
            has_new_settings: service.is_some() && crate::service::has_new_settings(twin, self.state, self.catalog),
            ..description.into()
        }
    }

    /// Like [`Self::twin_message`]. `with_past` adds what only the node itself may know.
    fn listed_twin(&self, twin: TwinRef<'_>, with_past: bool) -> message::Twin {
        let mut message = self.twin_message(twin);
        if with_past && self.rights.is_unrestricted {
            message.label_history = twin.twin.identity.earlier_labels().to_vec();
            message.stale_after_s = twin.own_stale_after_s(self.catalog);
        }
        message
    }

    fn has_failed(&self, service: TwinRef<'_>) -> bool {
        self.catalog.kind(service.kind()).is_some_and(|kind| crate::service::failure(kind, service, self.now).is_some())
    }

    fn expectation(&self, twin: TwinRef<'_>) -> Option<Expectation<'_>> {
        if twin.twin.identity.class != Class::Device {
            return None;
        }
        twin.expectation(self.catalog.kind(twin.kind())?, self.catalog.silence_rules(twin.kind())?)
    }

    fn reporting(&self, twin: TwinRef<'_>, expectation: Expectation<'_>) -> message::Reporting {
        let moment_us = self.now.0..self.now.0.saturating_add(1);
        message::Reporting {
            interval_s: expectation.interval_s,
            source: expectation.source as u32,
            silent_after_s: u32::try_from(expectation.silent_after_us() / SECOND_US).unwrap_or(u32::MAX),
            delay_s: expectation.delay_s,
            delay_allowance_s: expectation.delay_allowance_s(),
            sleeps_at_night: twin.sleeps_at_night(),
            is_in_silent_hours: twin.silent_times(self.catalog).is_some_and(|times| times.overlaps(moment_us)),
        }
    }

    fn reported(&self, twin: TwinRef<'_>, expectation: Option<Expectation<'_>>) -> Vec<message::ReportedAttribute> {
        let kind = self.catalog.kind(twin.kind());
        let stale_after_us = |number: AttributeNumber| {
            let attribute = kind?.attribute(number)?;
            let own_us = expectation.map_or(attribute.stale_after_us(), |it| it.stale_after_us(attribute))?;
            let formula = attribute.is_computed().then(|| self.catalog.formulas().named(&attribute.formula)).flatten();
            Some(own_us + formula.map_or(0, |formula| i64::from(formula.document.delay_s) * SECOND_US))
        };
        let is_stale = |number, observed_us: i64| {
            stale_after_us(number).is_some_and(|age_us| self.now.0.saturating_sub(observed_us) > age_us)
        };
        let doubts = Doubts { state: self.state, catalog: self.catalog, now: kvarter_control::Time(self.now.0) };
        twin.reported()
            .filter(|reported| self.may_see(twin, reported.attribute))
            .map(|reported| (reported, kind.and_then(|kind| doubts.about(twin, kind, reported)).unwrap_or_default()))
            .map(|(reported, (doubt, input))| message::ReportedAttribute {
                doubt: doubt.into(),
                doubted_input: input.to_owned(),
                attribute: reported.attribute.to_message(),
                value: Some(reported.value.to_message()),
                observed_us: reported.observed_us,
                // "Uncertain" takes precedence over "stale": a reader can work out a value's age and range itself, but
                // not that it is uncertain.
                quality: if is_stale(reported.attribute, reported.observed_us) && !reported.is_uncertain() {
                    STALE
                } else {
                    u32::from(reported.quality)
                },
            })
            .collect()
    }

    fn twin(&self, request: &message::ReadTwin) -> Result<Reply, Failure> {
        let twin = self.state.required(&request.name)?;
        let twin = Some(self.twin_message(twin));
        Ok(Reply::TwinRead(message::TwinRead { twin, index: self.applied.0, age_ms: self.age_ms() }))
    }

    fn twins(&self, request: &message::ReadTwins, authorization: Authorization<'_>) -> Result<Reply, Failure> {
        let (mut twins, mut bytes) = (Vec::new(), 0);
        let named = request.names.iter().take(LIST_MAX).filter_map(|name| self.state.device_named(name));
        for twin in named.filter(|twin| self.may_read(*twin)) {
            let twin = self.listed_twin(twin, request.with_past);
            bytes += twin.encoded_len();
            if bytes > TWINS_BYTES_MAX {
                let text =
                    format!("{} twins take more than {TWINS_BYTES_MAX} bytes: ask for fewer", request.names.len());
                return Err(Failure::invalid("names", text));
            }
            twins.push(twin);
        }
        let departures = request.names.iter().take(LIST_MAX).filter_map(|name| authorization.visible_departure(name));
        let moved = departures.map(|departure| (departure.from.clone(), departure.moved())).collect();
        Ok(Reply::TwinsRead(message::TwinsRead { twins, age_ms: self.age_ms(), moved }))
    }

    fn names(&self, request: &message::ReadNames) -> Result<Reply, Failure> {
        if request.names.len() > LIST_MAX {
            return Err(Failure::invalid("names", format!("at most {LIST_MAX} names can be read at once")));
        }
        let records = request.names.iter().filter_map(|name| self.state.name_record(name));
        let records = records.map(|record| message::NameRecord { settled_copy: None, ..record.clone() }).collect();
        Ok(Reply::NamesRead(message::NamesRead { records, destinations: self.destinations(&request.departed_from) }))
    }

    fn destinations(&self, district: &str) -> Vec<String> {
        if district.is_empty() {
            return Vec::new();
        }
        let departures = self.state.name_records(None).filter_map(|record| record.departure.as_ref());
        let from_district = departures.filter(|departure| district_of_short(&departure.from) == district);
        let distinct: BTreeSet<_> = from_district.filter_map(message::Departure::new_district).collect();
        distinct.into_iter().map(str::to_owned).collect()
    }

    fn service(&self, request: &message::ReadService) -> Reply {
        let is_visible = self.state.device_named(&request.name).is_some_and(|twin| self.may_read(twin));
        let service = self.state.service(&request.name).filter(|_| is_visible || self.rights.is_unrestricted);
        let read = service.map(|service| message::ServiceRead {
            cursor: Some(service.cursor),
            state: service.state.clone(),
            step: service.program.step,
            holder: service.holder(self.now.0).unwrap_or_default().to_owned(),
        });
        Reply::ServiceRead(read.unwrap_or_default())
    }

    fn stream(&self, request: &message::ReadStream) -> Reply {
        let id = StreamId::from_message(&request.stream);
        let attached = id.and_then(|id| self.state.stream(id)).into_iter().flat_map(|stream| stream.devices.iter());
        let is_reached = |device: &&DeviceNumber| self.state.device(**device).is_some_and(|twin| twin.session() == id);
        let devices = attached.filter(is_reached).map(|device| device.0).collect();
        Reply::StreamRead(message::StreamRead { devices })
    }

    /// Lists the id, name, kind and labels of `request.devices`, retired or not. Unknown numbers are skipped.
    fn identities(&self, request: &message::ListTwins) -> Reply {
        let index = if request.names_at_index == 0 { u64::MAX } else { request.names_at_index };
        let devices = request.devices.iter().take(LIST_MAX);
        let identities =
            devices.filter_map(|device| self.state.identity_before(DeviceNumber(*device), LogIndex(index)));
        self.listed(identities.collect(), None)
    }

    fn list(&self, request: &message::ListTwins) -> Reply {
        let limit = match request.limit as usize {
            0 => LIST_DEFAULT,
            limit => limit.min(LIST_MAX),
        };
        let filter = request.filter.as_ref().map(|filter| Filter::new(filter, self.catalog));
        let class_of = |kind: &str| self.catalog.kind(kind).map(|kind| kind.class as i32 + 1);
        let matches = |twin: TwinRef<'_>| {
            is_in_district(twin.name(), &request.district)
                && (request.class == 0 || class_of(twin.kind()) == Some(request.class))
                && !is_skipped(twin, request.skips_closed)
                && self.may_read(twin)
                && filter.as_ref().is_none_or(|filter| filter.matches(twin, |attribute| self.may_see(twin, attribute)))
        };
        let (mut twins, mut bytes, mut next_device) = (Vec::new(), 0, None);
        for (scanned, twin) in self.candidates(request).enumerate() {
            let is_match = matches(twin);
            let is_full = twins.len() == limit || bytes > LIST_BYTES_MAX;
            if scanned == SCANNED_MAX || is_match && is_full {
                next_device = Some(twin.number().0);
                break;
            }
            if is_match {
                let twin = self.listed_twin(twin, request.with_past);
                bytes += twin.encoded_len();
                twins.push(twin);
            }
        }
        self.listed(twins, next_device)
    }

    /// The twins that a list request examines, in order of their numbers. If the request names a kind, only twins of
    /// that kind are examined. Lists by kind and lists of services skip a service that has no stored `ServiceRecord`.
    fn candidates<'a>(&'a self, request: &'a message::ListTwins) -> Box<dyn Iterator<Item = TwinRef<'a>> + 'a> {
        let from = DeviceNumber(request.from_device);
        if !request.kind.is_empty() {
            let is_listed = |twin: &TwinRef<'_>| !lacks_record(*twin);
            return match request.district.as_str() {
                "" => Box::new(self.state.of_kind(&request.kind, from).filter(is_listed)),
                district => Box::new(self.state.of_kind_in(&request.kind, district, from).filter(is_listed)),
            };
        }
        if request.class != Class::Service as i32 + 1 {
            return Box::new(self.state.devices(from));
        }
        // Services are few compared with devices, and are listed often.
        let services = self.state.services().filter_map(|service| self.state.device_named(&service.name));
        let mut services: Vec<_> = services.filter(|twin| twin.number() >= from).collect();
        services.sort_by_key(|twin| twin.number());
        Box::new(services.into_iter())
    }

    fn listed(&self, twins: Vec<message::Twin>, next_device: Option<u32>) -> Reply {
        Reply::TwinsListed(message::TwinsListed { twins, next_device, age_ms: self.age_ms(), applied: self.applied.0 })
    }

    fn command(&self, request: &message::ReadCommand) -> Result<Reply, Failure> {
        let twin = self.state.required(&request.name)?;
        let command =
            twin.command(&request.id).ok_or_else(|| Failure::command_not_found(&request.name, &request.id))?;
        Ok(Reply::CommandRead(message::CommandRead { command: Some(command.to_command(twin.number())) }))
    }

    fn age_ms(&self) -> u32 {
        u32::try_from(self.age.as_millis()).unwrap_or(u32::MAX)
    }
}

/// Whether a request to list the twins of a kind returns this twin, for a caller who may read everything.
/// `skips_closed` leaves out the twins that are only kept until their retention ends.
pub(crate) fn is_listed_by_kind(twin: TwinRef<'_>, skips_closed: bool) -> bool {
    !lacks_record(twin) && !is_skipped(twin, skips_closed)
}

fn lacks_record(twin: TwinRef<'_>) -> bool {
    twin.twin.identity.class == Class::Service && twin.state.service(twin.name()).is_none()
}

fn is_skipped(twin: TwinRef<'_>, skips_closed: bool) -> bool {
    skips_closed && twin.twin.until_us.is_some()
}

/// Whether the twin `name` is in `district`. An empty `district` matches every twin.
fn is_in_district(name: &str, district: &str) -> bool {
    district.is_empty() || district_of_short(name) == district
}
