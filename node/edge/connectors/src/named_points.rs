//! Plants whose values have names and types, as in OPC UA and BACnet. Start at [`PointProtocol`].
//!
//! Both protocols have the same mapping files. `file.rs` defines their keys, `mapping.rs` and `points.rs` check them,
//! and `codec.rs` converts values. `image.rs` and `model.rs` present a device to the steering of `crate::plant`, and
//! `protocol.rs` finds it through its binding. `fitness.rs` checks a mapping against the plant, and
//! `survey.rs` reads a device once, to try out a mapping.

mod codec;
mod file;
mod fitness;
mod image;
mod mapping;
mod model;
mod points;
mod protocol;
pub(crate) mod survey;
#[cfg(test)]
pub(crate) mod test_harness;
#[cfg(test)]
mod tests;
mod undo;

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use kvarter_conventions::TAG_LABEL;
use serde_json::Value as Json;

pub(crate) use self::mapping::PointMapping;
pub(crate) use self::protocol::NamedPoints;
use crate::arguments::CommonArguments;
use crate::key_error::require;
use crate::observation::Refusal;
pub(crate) use crate::plant::equipment::Equipment;
use crate::plant::line::RequestError;
use crate::plant::protocol::Terms;
use crate::plant::steering::Evidence;

/// What a protocol's mapping files and messages need to know of it, also while no client exists.
#[derive(Clone, Copy)]
pub(crate) struct Dialect {
    pub(crate) terms: Terms,
    /// Whether desired values go to a priority slot, which is released with NULL and never expires by itself.
    pub(crate) has_slots: bool,
    /// Checks the spelling of a point, such as a node id.
    pub(crate) check_point: fn(&str) -> Result<(), Refusal>,
}

/// A client that reads and writes single points. All calls must be cancel safe, and must end without an answer.
pub(crate) trait PointProtocol: 'static {
    const DIALECT: Dialect;
    /// Whether a server gets one request at a time. Otherwise its devices call at once, and the client combines their
    /// reads.
    const TAKES_TURNS: bool;
    /// See [`crate::plant::protocol::Protocol::RESTART_EVIDENCE`].
    const RESTART_EVIDENCE: Evidence = Evidence::Certain;

    /// Equal points must be displayed alike.
    type Point: Display + PartialEq;
    /// Selects one of the client's servers.
    type Server: PartialEq;

    fn parse_point(text: &str) -> Result<Self::Point, Refusal>;

    /// Interprets the address in a device's binding, which may be empty.
    fn site(&self, address: &str) -> Result<Site<Self::Server>, Refusal>;

    /// Returns a sample for each of the `points`, in their order.
    async fn read(
        &self,
        server: &Self::Server,
        points: &[(&Self::Point, Part)],
        timeout: Duration,
    ) -> Result<Vec<Sample>, RequestError>;

    /// Writes `value` in the point's own type. A fraction is rounded to the nearest integer if the point has an integer
    /// type, booleans and 0 or 1 stand for each other, and a value that does not fit is refused. Only a slot gets null.
    async fn write(
        &self,
        server: &Self::Server,
        point: (&Self::Point, Part),
        value: &Json,
        timeout: Duration,
    ) -> Result<(), RequestError>;

    /// Returns what equipment has answered the last `read` of `server`. It is called after every read, so the client may
    /// answer from what it has learnt recently, unless a request has gone unanswered since.
    async fn equipment(&self, _server: &Self::Server, _timeout: Duration) -> Result<Equipment, RequestError> {
        Ok(Equipment::default())
    }

    /// Returns what the plant states about each of the `points`, in their order. A point that the plant lacks, or about
    /// which it says nothing, gets the default.
    async fn describe(
        &self,
        _server: &Self::Server,
        points: &[&Self::Point],
        _timeout: Duration,
    ) -> Result<Vec<PointFacts>, RequestError> {
        Ok(vec![PointFacts::default(); points.len()])
    }

    /// Returns the priority of the connector's slot, if the protocol has slots.
    fn priority(&self) -> Option<u8> {
        None
    }

    /// Ends the client's session, if it has one.
    async fn close(&self) {}
}

/// Where the address in a binding leads.
#[derive(PartialEq)]
pub(crate) struct Site<S> {
    pub(crate) server: S,
    /// The server in a form that all connectors spell alike; see [`crate::points::host`].
    pub(crate) url: String,
    /// What replaces `{tag}` in the mapping's points. It may be empty.
    pub(crate) tag: String,
}

/// Which part of a point is read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) enum Part {
    Value,
    /// The value of a watchdog, or of a switch to remote control. Such a point exists only for the connector, so its last
    /// value may stay in a priority slot.
    Signal,
    /// The connector's slot in the point's priority array.
    Slot,
    /// The slot with this priority, which the connector used before its priority was changed. It is only ever emptied.
    FormerSlot(u8),
}

/// What a plant states about one point, apart from its value.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PointFacts {
    /// The point's unit, as a symbol that [`kvarter_kit::unit`] knows.
    pub(crate) unit: Option<String>,
    /// Whether the question for the unit has got no answer, so that values cannot be converted yet.
    pub(crate) is_unit_unanswered: bool,
    /// The numbers that the point can hold. A boolean holds 0 to 1.
    pub(crate) range: Option<RangeInclusive<f64>>,
    /// The numbers of normal operation. A release or a heartbeat may lie outside them.
    pub(crate) usual_range: Option<RangeInclusive<f64>>,
    /// Whether the point holds texts instead of numbers.
    pub(crate) is_text: bool,
    /// Why the point cannot be written, if that is known without a write.
    pub(crate) unwritable: Option<Refusal>,
}

/// What a plant says of one point. Values of integer types are JSON integers, and all other numbers are floats.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Sample {
    Good(Json),
    Uncertain {
        value: Json,
        cause: String,
    },
    /// The point exists but has no usable value, for example because its sensor has failed.
    Bad(String),
    /// The plant does not have the point, or does not let the connector read it. A controller that is still starting may
    /// say this of a point that it brings back later.
    Missing(String),
    /// The plant has the point, but the point has no priority array.
    NoSlot(String),
    Slot {
        /// The value in the connector's slot, or null.
        own: Json,
        /// Describes the value that outranks the slot, if there is one, as in `priority 8 holds 23`.
        higher: Option<String>,
    },
}

/// Reads the mappings of a connector, and refuses the options that do not apply to named points.
pub(crate) fn mappings(
    dialect: Dialect,
    files: &[PathBuf],
    common: &CommonArguments,
) -> anyhow::Result<Vec<PointMapping>> {
    require(!files.is_empty(), "mapping", "say what the points mean: --mapping FILE")?;
    let by_binding = "a device is found by the address in its binding: remove --id-label";
    require(common.id_label.is_none(), "id_label", by_binding)?;
    files.iter().map(|file| PointMapping::read(file, dialect)).collect()
}
