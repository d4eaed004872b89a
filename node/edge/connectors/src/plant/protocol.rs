//! What a protocol contributes to a connector of plants: where a device is, and a line that reads and writes there.

use std::sync::Arc;

use kvarter_api::DeviceName;
use kvarter_api::v1::{Twin, TwinFilter};
use kvarter_records::fieldbus::Attributes;

use super::image::Image;
use super::line::Line;
use super::mapping::PlantMapping;
use super::model::{Held, Model};
use super::record::Undo;
use super::roster::{Assignment, ListedTwin};
use super::search::Search;
use super::steering::Evidence;
use crate::observation::Refusal;

pub(crate) trait Protocol: Sized + 'static {
    const TERMS: Terms;
    /// See [`crate::connector::Description::address_label`].
    const ADDRESS_LABEL: Option<&'static str>;
    /// The attribute that the kind of each mapping must have, also if it is only read.
    const NEEDED_ATTRIBUTE: &'static str;
    /// What a kind that lacks the protocol's attributes must copy from `pump`, for the error message.
    const TO_COPY: &'static str;
    /// Whether plants state the types, ranges and units of their points, which [`Protocol::refusals`] then checks.
    const DESCRIBES_POINTS: bool = false;
    /// What it proves about a plant when the equipment at its address reports a restart.
    const RESTART_EVIDENCE: Evidence = Evidence::Certain;

    type Image: Image;
    type Mapping: PlantMapping;
    /// What a line needs to reach one device.
    type Address: PartialEq;
    type Line: Line<Self> + 'static;

    /// Returns the filter that lists the twins which `connector` may have to serve.
    fn filter(connector: &DeviceName) -> TwinFilter;

    /// Returns the address that a person has given the twin, or `None` if the twin is not meant for this protocol.
    fn typed_address(twin: &Twin) -> Option<String>;

    /// Finds a twin's plant, or says what is wrong with the twin's address.
    fn locate(&self, twin: &ListedTwin, mapping: &Self::Mapping) -> Result<Location<Self::Address>, Refusal>;

    /// Returns the line for the devices that have the `line` of this location. It connects when it is first used.
    fn line(&self, location: &Location<Self::Address>) -> Self::Line;

    /// Returns the maximum number of lines.
    fn lines_max(&self) -> u64 {
        u64::MAX
    }

    fn layout(device: &Assignment<Self>) -> Layout<Self::Image>;

    /// Names the server or the unit that has the device's places, in a form that all connectors spell alike.
    fn equipment_name(device: &Assignment<Self>) -> String;

    /// Returns the writes that release the device's switches, and those attributes for which `is_owed` holds, in order.
    fn undo(device: &Assignment<Self>, is_owed: impl Fn(&str) -> bool) -> Vec<Undo>;

    /// Returns whether `undo` only empties a priority slot of the connector, and so cannot overwrite a person's value.
    fn empties_own_slot(_undo: &Undo) -> bool {
        false
    }

    /// Returns whether two partners have a switch to remote control in common.
    fn share_switch(_one: &Assignment<Self>, _other: &Assignment<Self>) -> bool {
        false
    }

    /// Returns why `device` cannot be steered beside an `earlier` one with which it has a claim in common.
    fn collision(device: &Assignment<Self>, earlier: &Assignment<Self>) -> Option<Refusal>;

    /// Returns whether two devices on one line write parts of the same place, and must therefore wait for each other.
    fn are_partners(_one: &Assignment<Self>, _other: &Assignment<Self>) -> bool {
        false
    }

    /// Returns a model for `device` that leaves alone what its `partners` have written and still need.
    fn beside(
        _device: &Assignment<Self>,
        _partners: &[(Arc<Self::Mapping>, Held)],
    ) -> Option<Arc<dyn Model<Self::Image>>> {
        None
    }

    /// Reads the device once, and returns each way in which its mapping does not fit. Fails if the plant cannot be read.
    async fn refusals(&self, _device: &Assignment<Self>) -> Result<Vec<Refusal>, Refusal> {
        Ok(Vec::new())
    }

    /// Ends the session that the lines have shared, if there is one.
    async fn close(&self) {}
}

/// The names under which people and programs meet a protocol.
#[derive(Clone, Copy)]
pub(crate) struct Terms {
    /// The protocol's name in sentences, such as `OPC UA`.
    pub(crate) title: &'static str,
    /// The name of the command, of the source in `edge.toml`, and of the protocol in bindings.
    pub(crate) name: &'static str,
    pub(crate) read_span: &'static str,
    pub(crate) write_span: &'static str,
    /// Where a twin has its address, for messages.
    pub(crate) address: &'static str,
    pub(crate) attributes: Attributes,
}

/// Where a device is. Two locations refer to the same thing wherever their texts are equal.
#[derive(Debug, PartialEq)]
pub(crate) struct Location<A> {
    pub(crate) address: A,
    /// The devices of one server are polled at the same instants.
    pub(crate) server: String,
    /// The devices of one line take turns.
    pub(crate) line: String,
    /// The device's watchdog, if it has one. Devices that share it must have the same line.
    pub(crate) timer: Option<String>,
    /// The places to which the device's orders are written, in a form that all connectors spell alike.
    pub(crate) written: Vec<String>,
    /// Devices that have one of these in common are checked by [`Protocol::collision`].
    pub(crate) claims: Vec<String>,
}

/// How the connector learns what a device's contents mean.
pub(crate) enum Layout<I: Image> {
    Known(Arc<dyn Model<I>>),
    /// The device describes itself.
    Searched(Box<dyn Search<I>>),
}
