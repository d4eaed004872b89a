//! What one poll has read from a device's points. Pure.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::Value as Json;

use super::codec::has_received;
use super::{Equipment, PointFacts, Sample};
use crate::plant::image::Image;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Samples {
    /// By the index of the point in the device's mapping.
    pub(super) values: BTreeMap<usize, Sample>,
    /// What the plant states about all points of the mapping, in their order.
    pub(super) facts: Arc<[PointFacts]>,
    pub(super) equipment: Equipment,
}

/// The only block of a device. The client splits it into as many requests as the server needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AllPoints;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct PointWrite {
    /// The index of the point in the device's mapping.
    pub(super) point: usize,
    pub(super) value: Json,
}

impl Sample {
    /// Returns the value that the plant shows, if it shows one.
    pub(super) fn value(&self) -> Option<&Json> {
        match self {
            Self::Good(value) | Self::Uncertain { value, .. } | Self::Slot { own: value, .. } => Some(value),
            Self::Bad(_) | Self::Missing(_) | Self::NoSlot(_) => None,
        }
    }
}

impl Samples {
    pub(super) fn facts(&self, point: usize) -> Option<&PointFacts> {
        self.facts.get(point)
    }
}

impl Image for Samples {
    type Block = AllPoints;
    type Reply = Self;
    type Write = PointWrite;
    type Memory = ();

    fn add_reply(&mut self, _: AllPoints, reply: Self) {
        *self = reply;
    }

    fn has_read(&self, _: AllPoints) -> bool {
        !self.values.is_empty()
    }

    fn shown(&self, write: &PointWrite) -> Option<PointWrite> {
        let shown = self.values.get(&write.point)?.value()?;
        let value = if has_received(shown, &write.value) { &write.value } else { shown };
        Some(PointWrite { point: write.point, value: value.clone() })
    }

    fn apply(&mut self, write: &PointWrite) {
        if let Some(Sample::Good(value) | Sample::Uncertain { value, .. } | Sample::Slot { own: value, .. }) =
            self.values.get_mut(&write.point)
        {
            value.clone_from(&write.value);
        }
    }

    fn is_blank(&self, _: AllPoints) -> bool {
        false
    }

    fn block_of(_: &PointWrite) -> AllPoints {
        AllPoints
    }

    fn is_same_place(one: &PointWrite, other: &PointWrite) -> bool {
        one.point == other.point
    }

    fn contents_text(write: &PointWrite) -> String {
        write.value.to_string()
    }
}

impl fmt::Display for AllPoints {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("its poll")
    }
}
