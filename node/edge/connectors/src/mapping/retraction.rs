//! Describes how to hand an attribute back, in a form that the cluster can store and that outlasts the mapping.
//!
//! The mapping's `down.message` may contain a credential, so only a short digest of it is stored.

use std::hash::Hasher as _;

use jiff::Timestamp;
use kvarter_api::v1::Kind;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

use super::down::{END_NAMES, Variables, assemble, fill, names_in};
use super::{Downlink, Mapping, Timing};
use crate::observation::{Address, Refusal};

const UNTIMED: Timing = Timing { now: Timestamp::UNIX_EPOCH, deadline: None, until: None, appends: false };

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Retraction {
    /// See [`Mapping::place`].
    pub(crate) place: u32,
    /// The digest of the fixed part of `down.message`, if there is one.
    envelope: Option<u32>,
    /// The safe state or the release. `None` if the mapping has neither.
    order: Option<RetractingOrder>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RetractingOrder {
    /// The topic as the mapping has it, before the device's address is filled in.
    topic: String,
    pointer: String,
    fields: Json,
}

fn digest(text: &str) -> u32 {
    let mut hash = fnv::FnvHasher::default();
    hash.write(text.as_bytes());
    u32::try_from(hash.finish() & u64::from(u32::MAX)).expect("32 bits are left")
}

impl Mapping {
    /// Returns a number that changes when the values of `attribute` go to another topic, message or field.
    pub(crate) fn place(&self, attribute: &str) -> u32 {
        let down = &self.file.down;
        let fields = down.fields.as_ref().map(|pointer| &pointer.0);
        let parts = serde_json::json!([down.topic, fields, self.release_pointer(attribute), self.envelope_digest()]);
        digest(&parts.to_string())
    }

    fn envelope_digest(&self) -> Option<u32> {
        let template = self.file.down.message.as_ref()?;
        let is_time = |name| name == "deadline" || END_NAMES.contains(&name);
        let kept = |name| (String::from(name), if is_time(name) { Json::Null } else { Json::from(name) });
        let variables: Variables = names_in(template).into_iter().map(kept).collect();
        let fixed = fill(template, &variables).ok()??.to_string();
        (fixed != "{}").then(|| digest(&fixed))
    }

    /// Returns what gives `attribute` the safe state of its `kind`, or else releases it.
    pub(crate) fn retraction(&self, address: &Address, kind: &Kind, attribute: &str) -> Retraction {
        let order = self.retracting_order(address, kind, attribute);
        Retraction { place: self.place(attribute), envelope: self.envelope_digest(), order }
    }

    fn retracting_order(&self, address: &Address, kind: &Kind, attribute: &str) -> Option<RetractingOrder> {
        let down = &self.file.down;
        let (topic, pointer, fields) = match kind.safe_state.get(attribute) {
            Some(safe) if kind.safe_after_s > 0 => (None, None, self.desired_fields([(attribute, safe)].into_iter())),
            _ => {
                let release = self.own_release().filter(|_| self.can_release(attribute))?;
                let mut variables = self.variables(address, UNTIMED);
                let fields = self.release_fields(release, [attribute].into_iter(), |_| false, &mut variables);
                (release.topic.as_ref(), release.fields.as_ref(), fields)
            }
        };
        Some(RetractingOrder {
            topic: topic.or(down.topic.as_ref())?.clone(),
            pointer: pointer.or(down.fields.as_ref()).map(|pointer| pointer.0.clone()).unwrap_or_default(),
            fields: fields.ok()?,
        })
    }

    /// Builds the message of a `retraction` that an earlier mapping has made.
    pub(crate) fn retract(&self, address: &Address, retraction: &Retraction) -> Result<Downlink, Refusal> {
        let order = retraction.order.as_ref().ok_or("the earlier mapping had no `down.release`")?;
        let template = match retraction.envelope {
            None => None,
            same if same == self.envelope_digest() => self.file.down.message.as_ref(),
            Some(_) => return Err("`down.message` has changed, and the earlier one is not stored".to_owned()),
        };
        assemble(&order.topic, template, &order.pointer, order.fields.clone(), &self.variables(address, UNTIMED))
    }
}
