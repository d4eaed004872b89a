//! Runs an external service (a program outside the cluster) against recorded data. The program is called once for each
//! district, and its decisions are applied to the replayed shard.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kvarter_cluster::Timestamp;
use kvarter_control::{REASON, Time, Value};
use kvarter_conventions::district_of_short;

use super::of_service;
use super::shard::Shard;
use crate::message::{self, Failure, shard_reply::Reply, shard_request::Request};
use crate::twins::external_inputs::{self, kinds_seen_by};
use crate::{Catalog, Class, DeviceNumber, FeedEntry, ShardState};

/// The external program that makes the service's decisions.
pub trait Program {
    fn step(&mut self, turn: Turn<'_>) -> Result<message::StepService, Failure>;
}

pub struct Turn<'a> {
    /// The name of the service's twin: `{district}/{service}`.
    pub name: &'a str,
    pub kind: &'a str,
    pub now: Time,
    /// The log entries since the program last ran, for all districts.
    pub entries: &'a [FeedEntry],
    pub inputs: message::TrustedInputsRead,
    pub state: &'a ShardState,
    pub catalog: &'a Catalog,
}

/// A value that the service would have set.
#[derive(Clone, Debug, PartialEq)]
pub struct Advice {
    pub time: Time,
    /// The name of the device: `{district}/{device}`.
    pub device: String,
    pub attribute: String,
    pub value: Value,
    /// The service's reason for the value, in the form in which the twin stores it. Empty if there is none.
    pub reason: String,
}

pub(super) struct ExternalService {
    kind: String,
    /// The names of the service's twins, one per district.
    names: Arc<[String]>,
    program: Box<dyn Program>,
    pub(super) unread: Vec<FeedEntry>,
    /// The value that the service advised last, by device and attribute.
    advised: BTreeMap<(String, String), Value>,
}

impl ExternalService {
    pub(super) fn new(kind: &str, program: Box<dyn Program>, shard: &Shard) -> Result<Self, Failure> {
        let seen: BTreeSet<&str> = shard.catalog.kind(kind).into_iter().flat_map(|kind| kinds_seen_by(kind)).collect();
        let devices = shard.state.devices(DeviceNumber(0)).filter(|twin| twin.twin.identity.class == Class::Device);
        let devices = devices.filter(|twin| seen.is_empty() || seen.contains(twin.kind()));
        let districts: BTreeSet<&str> = devices.map(|twin| district_of_short(twin.name())).collect();
        if districts.is_empty() {
            return Err(Failure::invalid("devices", format!("the list has no device of the inputs of `{kind}`")));
        }
        let names = districts.iter().map(|district| format!("{district}/{}", kind.replace('_', "-"))).collect();
        Ok(Self { kind: kind.to_owned(), names, program, unread: Vec::new(), advised: BTreeMap::new() })
    }

    /// Runs the external program once for each district. Fails if the program fails, or if the shard refuses some of
    /// its output because of a mistake in the program.
    pub(super) fn run(&mut self, shard: &mut Shard, advice: &mut Vec<Advice>) -> Result<(), Failure> {
        let entries = std::mem::take(&mut self.unread);
        for name in Arc::clone(&self.names).iter() {
            self.run_in(name, &entries, shard, advice).map_err(|failure| of_service(name, failure))?;
        }
        Ok(())
    }

    fn run_in(
        &mut self,
        name: &str,
        entries: &[FeedEntry],
        shard: &mut Shard,
        advice: &mut Vec<Advice>,
    ) -> Result<(), Failure> {
        let Shard { ref state, ref catalog, now, .. } = *shard;
        let read = message::ReadTrustedInputs { name: name.to_owned(), kind: self.kind.clone(), replay_us: None };
        let inputs = external_inputs::read(state, catalog, Timestamp(now.0), &read)?;
        let step = self.program.step(Turn { name, kind: &self.kind, now, entries, inputs, state, catalog })?;
        let patches = step.wishes.clone();
        let Reply::ServiceStepTaken(taken) = shard.ask(Request::StepService(Box::new(step)))? else { return Ok(()) };
        if let Some(mistake) = taken.refused.iter().find(|part| !part.transient) {
            return Err(mistake.failure.clone().unwrap_or_default());
        }
        for (place, patch) in (0..).zip(patches) {
            if taken.refused.iter().all(|part| part.place != place) {
                self.note(&patch, shard, advice);
            }
        }
        Ok(())
    }

    fn note(&mut self, patch: &message::PatchDesired, shard: &Shard, advice: &mut Vec<Advice>) {
        let reason = || {
            let twin = shard.state.device_named(&patch.name)?;
            twin.reported_attribute(shard.catalog.kind(twin.kind())?.attribute_named(REASON)?.number)?.value.text()
        };
        for named in &patch.set {
            let Some(value) = named.value.as_ref().and_then(Value::from_message) else { continue };
            let (device, attribute) = (patch.name.clone(), named.name.clone());
            if self.advised.insert((device.clone(), attribute.clone()), value.clone()).as_ref() != Some(&value) {
                let reason = reason().unwrap_or_default().to_owned();
                advice.push(Advice { time: shard.now, device, attribute, value, reason });
            }
        }
    }
}
