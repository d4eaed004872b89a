//! The commands and desired values of a gateway's devices, by name, after the checks that the API asks of devices.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};
use std::time::SystemTime;

use futures::FutureExt as _;
use kvarter_trace::Span;

use super::holds::time_of;
use super::trace::{self, SKIPPED};
use super::{Confirmation, Shared, State};
use crate::v1::{CommandDelivery, DesiredAttribute, Kind, Priority, ReleaseConfirmation, Value};
use crate::{Admission, ApiError, DeviceName, SendError};

/// Commands that wait to be read. Further ones are left out; the cluster sends them again.
const COMMANDS_MAX: usize = 16_384;

/// What the cluster wants of a device.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Delivery {
    /// Execute it, and call [`Gateway::complete`](super::Gateway::complete). A gateway gets each command once.
    Command(DeviceCommand),
    /// Values and releases for the device; its other attributes stay as they are. A value that the device does not
    /// report is delivered again with backoff, but one that it reports may be delivered only once.
    Desired { device: DeviceName, kind: Arc<Kind>, settings: Vec<DesiredSetting> },
}

#[derive(Clone, Debug)]
pub struct DeviceCommand {
    pub device: DeviceName,
    pub kind: Arc<Kind>,
    /// Unique for the device.
    pub id: String,
    /// Name of the command in the kind.
    pub action: String,
    pub arguments: BTreeMap<String, Value>,
    /// Never execute the command after this.
    pub deadline: SystemTime,
    /// W3C trace context of the span `execute command`, which lasts until the command is completed or its deadline
    /// passes. May be empty. See [`Span::remote`].
    pub traceparent: String,
    /// Whether it has the priority `emergency`.
    pub is_emergency: bool,
    pub(super) alias: u32,
}

#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct DesiredSetting {
    pub attribute: String,
    pub value: Value,
    /// When the value ends; `None`: never. The program needs no timer for that: another value or a release is delivered
    /// then, also while the cluster is out of reach.
    pub until: Option<SystemTime>,
    /// The value has ended: return the device to its local control, and do not apply `value`, which is the last one.
    pub is_released: bool,
    /// The priority of the value's holder; unspecified for a release.
    pub priority: Priority,
    /// W3C trace context of the span `apply desired values`; empty unless it is sampled. See [`Deliveries::take_span`].
    pub traceparent: String,
    /// For a release.
    pub(super) confirmation: Option<ReleaseConfirmation>,
}

/// What waits for the program, in the order of its arrival.
#[derive(Debug, Default)]
pub(super) struct Inbox {
    waiting: VecDeque<Waiting>,
    /// The aliases of the `Waiting::Desired`. Their values are in the holds, so none is lost and none is outdated.
    devices: BTreeMap<u32, Span>,
}

#[derive(Debug)]
enum Waiting {
    Command(CommandDelivery, Span),
    Desired { alias: u32 },
}

impl Inbox {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn push_command(&mut self, command: CommandDelivery, span: Span) {
        if self.waiting.len() - self.devices.len() < COMMANDS_MAX {
            self.waiting.push_back(Waiting::Command(command, span));
        } else {
            span.fail("overloaded");
        }
    }

    pub(super) fn push_desired(&mut self, alias: u32, span: Span) {
        let latest = self.devices.entry(alias).or_insert_with(|| {
            self.waiting.push_back(Waiting::Desired { alias });
            Span::default()
        });
        if span.is_sampled() {
            latest.set(SKIPPED, "superseded");
            *latest = span;
        }
    }
}

/// The deliveries of a gateway, in order.
#[derive(Debug)]
pub struct Deliveries {
    state: Arc<State>,
    /// Weak, so that the stream ends with the gateway.
    shared: Weak<Shared>,
    confirmation: Confirmation,
    /// The releases of the last delivery, which the next call confirms.
    taken: Vec<ReleaseConfirmation>,
    /// That of the last delivery, if it had desired values.
    span: Span,
}

impl Deliveries {
    pub(super) fn new(shared: &Arc<Shared>, confirmation: Confirmation) -> Self {
        Self {
            state: Arc::clone(&shared.state),
            shared: Arc::downgrade(shared),
            confirmation,
            taken: Vec::new(),
            span: Span::default(),
        }
    }

    /// The next delivery, or why the gateway has ended. Leaves out commands that are repeated or past their deadline,
    /// and everything from a deposed leader. Cancel safe.
    pub async fn next(&mut self) -> Result<Delivery, ApiError> {
        self.span = Span::default();
        self.taken.drain(..).for_each(|release| self.state.confirm(release));
        loop {
            let has_ended = *self.state.has_ended.borrow();
            let waiting = self.state.lock().inbox.waiting.pop_front();
            let delivery = match waiting {
                Some(Waiting::Command(command, span)) => self.admit(command, span),
                Some(Waiting::Desired { alias }) => self.desired(alias),
                None if has_ended => return Err(self.state.ended(&SendError::Ended)),
                None => {
                    self.state.has_deliveries.notified().await;
                    None
                }
            };
            if let Some(delivery) = delivery {
                return Ok(delivery);
            }
        }
    }

    /// The span of the desired values that were just delivered, which then lasts until it is dropped. Otherwise it ends
    /// with the next call of [`Deliveries::next`].
    pub fn take_span(&mut self) -> Span {
        std::mem::take(&mut self.span)
    }

    fn desired(&mut self, alias: u32) -> Option<Delivery> {
        let mut parts = self.state.lock();
        let span = parts.inbox.devices.remove(&alias)?;
        let values = parts.holds.take(alias);
        let member = parts.roster.member(alias)?;
        let setting = |desired: DesiredAttribute| {
            let DesiredAttribute { attribute, until_time, released, .. } = desired;
            Some(DesiredSetting {
                attribute: member.kind.attributes.iter().find(|it| it.number == attribute)?.name.clone(),
                priority: desired.priority(),
                value: desired.value?,
                until: time_of(until_time),
                is_released: released,
                traceparent: span.traceparent(),
                confirmation: released.then_some(ReleaseConfirmation { alias, attribute, until_time }),
            })
        };
        let settings: Vec<_> = values.into_iter().filter_map(setting).collect();
        if self.confirmation == Confirmation::OnNext {
            self.taken.extend(settings.iter().filter_map(|setting| setting.confirmation));
        }
        let (device, kind) = (member.name.clone(), Arc::clone(&member.kind));
        if settings.is_empty() {
            return None;
        }
        self.span = span;
        Some(Delivery::Desired { device, kind, settings })
    }

    fn admit(&self, delivery: CommandDelivery, span: Span) -> Option<Delivery> {
        let now = self.state.clock.now();
        let mut parts = self.state.lock();
        let member = parts.roster.member(delivery.alias)?;
        let device = member.name.clone();
        let kind = Arc::clone(&member.kind);
        let admission = parts.ledger.admit(&device, &delivery, now);
        drop(parts);
        match admission {
            Admission::Execute => {
                let CommandDelivery { alias, is_emergency, id, action, arguments, deadline, mut traceparent, .. } =
                    delivery;
                span.pass_on(&mut traceparent);
                let deadline = SystemTime::try_from(deadline?).ok()?;
                let arguments = arguments.into_iter().filter_map(|it| Some((it.name, it.value?))).collect();
                let command =
                    DeviceCommand { device, kind, is_emergency, id, action, arguments, deadline, traceparent, alias };
                self.state.lock().command_spans.insert(&command, span);
                Some(Delivery::Command(command))
            }
            Admission::Answer(answer) => {
                span.set(SKIPPED, "repeated");
                // If the stream cannot take it now, the command is delivered and answered again.
                self.shared.upgrade()?.stream.acknowledge(answer).now_or_never();
                None
            }
            Admission::Executing => {
                span.set(SKIPPED, "repeated");
                None
            }
            Admission::Refuse(refusal) => {
                span.fail(trace::error_type(refusal));
                None
            }
        }
    }
}
