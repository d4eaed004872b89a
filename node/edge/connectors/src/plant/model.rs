//! What the contents of one model of device mean. The meaning comes from a mapping file, or from the device itself
//! through SunSpec. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::Value;

use super::equipment::Equipment;
use super::image::Image;
use super::remote_sign::RemoteSign;
use crate::observation::{Field, Refusal};

/// The desired values in force, by attribute.
pub(crate) type Held = BTreeMap<String, Value>;

/// Returns whether `shown` is between half and double of `wanted`. A stopped pump is therefore never near a running
/// one.
pub(crate) fn is_near(shown: f64, wanted: f64) -> bool {
    (0.5..=2.0).contains(&(shown / wanted))
}

/// Returns whether `shown` may be `wanted` in the steps of a controller, such as 21 for 20.8. Steps are 1, 2, 2.5 or 5
/// times a power of ten, and at most 1 or a tenth of the value. Any difference of up to 1 % counts too.
pub(crate) fn is_rounded(shown: f64, wanted: f64) -> bool {
    let step_max = (wanted.abs() / 10.0).max(1.0);
    let difference = (shown - wanted).abs();
    let is_multiple = |number: f64, step: f64| (number / step - (number / step).round()).abs() < 1e-3;
    let mut steps = (-2..=6).flat_map(|power| [1.0, 2.0, 2.5, 5.0].map(|factor| factor * 10_f64.powi(power)));
    let has_step = steps.any(|step| step <= step_max && difference < step && is_multiple(shown, step));
    is_near(shown, wanted) && (has_step || difference <= wanted.abs() / 100.0)
}

/// Compares the number that a plant shows with the one that was written: [`is_near`] or [`is_rounded`].
pub(crate) type Closeness = fn(f64, f64) -> bool;

pub(crate) trait Model<I: Image> {
    /// Returns the blocks that each poll reads: those with readings, and the writable ones that can be read back.
    fn blocks(&self) -> &[I::Block];

    /// Returns whether a device that refuses this block still counts as healthy.
    fn is_optional(&self, _block: I::Block) -> bool {
        false
    }

    /// Formats a block in the terms that the vendor's documentation uses.
    fn block_name(&self, block: I::Block) -> String {
        block.to_string()
    }

    /// Formats the place of a write for a message.
    fn place_name(&self, write: &I::Write) -> String {
        self.block_name(I::block_of(write))
    }

    /// Returns what is wrong with a poll whose requests were all answered, such as a point that the device lacks.
    fn flaw(&self, _image: &I) -> Option<Refusal> {
        None
    }

    /// Returns why the mapping cannot steer this plant, such as a point that cannot hold what is written to it.
    fn unfitness(&self, _image: &I) -> Option<Refusal> {
        None
    }

    /// Returns why the poll has no usable value although it was answered, as when a server has lost its controller.
    fn outage(&self, _image: &I) -> Option<Refusal> {
        None
    }

    fn equipment(&self, _image: &I) -> Equipment {
        Equipment::default()
    }

    /// Returns whether the mapping names a point by which the plant offers remote control.
    fn has_offer(&self) -> bool {
        false
    }

    /// Returns whether the plant offers remote control, if it has a point for that and the poll has read it.
    fn is_offered(&self, _image: &I) -> Option<bool> {
        None
    }

    /// Returns the attributes that can be written, if the plant has a point by which it offers remote control.
    fn written_attributes(&self) -> Vec<String> {
        Vec::new()
    }

    /// Fails if the image shows that the device's layout has changed since this model was built.
    fn check(&self, _image: &I) -> Result<(), Refusal> {
        Ok(())
    }

    /// Returns the blocks whose contents must be known to compute a write.
    fn basis(&self) -> &[I::Block];

    /// Returns the blocks that must be read again just before a write, even when there is no time for a full poll.
    /// They are a subset of the blocks from which writes are computed (`basis`).
    fn volatile_blocks(&self, _known: &I) -> Vec<I::Block> {
        self.basis().to_vec()
    }

    fn can_write(&self, image: &I) -> bool {
        self.basis().iter().all(|block| image.has_read(*block)) && self.check(image).is_ok()
    }

    /// Returns the value in force for an attribute that other controllers also write, such as an inverter's power limit
    /// that a grid operator sets.
    fn shared_order(&self, _attribute: &str, _image: &I) -> Option<SharedOrder<I>> {
        None
    }

    /// Converts an image to readings. A value that was not read, or is marked as missing, yields no field.
    fn readings(&self, image: &I) -> Readings;

    /// Returns what somebody on site has overridden, so that the device does not follow what the connector writes.
    fn override_on_site(&self, _image: &I) -> Option<OverrideOnSite> {
        None
    }

    /// Returns the signs that the device is under remote control, with those that prove it first.
    fn remote_signs(&self, _image: &I) -> Vec<RemoteSign> {
        Vec::new()
    }

    /// Returns the writes that make the device follow `value`, in order. The caller skips those whose contents the
    /// device already has. The list may grow once the image shows that the first writes were applied. Fails if the
    /// attribute or the value cannot be written.
    fn take(&self, attribute: &str, value: &Value, image: &I) -> Result<Vec<I::Write>, Refusal>;

    /// Like [`Model::take`], but leaves the switches to remote control as they are.
    fn take_without_switches(&self, attribute: &str, value: &Value, image: &I) -> Result<Vec<I::Write>, Refusal> {
        self.take(attribute, value, image)
    }

    /// Returns whether the device applies a new value only on the last of the writes from [`Model::take`]. That write
    /// must then be repeated after the others, even if its place already has the right content.
    fn applies_with_last_write(&self) -> bool {
        false
    }

    /// Returns whether the image approximately matches what writing `value` would put there. Numbers are compared with
    /// `is_close`; everything else must match exactly.
    fn has_about(&self, attribute: &str, value: &Value, image: &I, is_close: Closeness) -> bool;

    /// Returns the writes that return `attribute` to local control while the values in `held` stay in force. The result
    /// is empty if only the device's timer can do that.
    fn release(&self, attribute: &str, held: &Held, image: &I) -> Result<Vec<I::Write>, Refusal>;

    /// Returns whether the device has answered the poll, but without a value for the place of `write`. A gateway does
    /// that while it cannot reach the plant, and it may acknowledge writes all the same.
    fn is_hidden(&self, _write: &I::Write, _image: &I) -> bool {
        false
    }

    /// Returns whether the device says that it does not have the place of `write`. That proves no release, because a
    /// device that is still starting may bring the place back with its old contents.
    fn is_missing(&self, _write: &I::Write, _image: &I) -> bool {
        false
    }

    /// Returns whether `write` releases a place that the device has, but that the connector never takes, such as a BACnet
    /// object without priorities.
    fn releases_nothing(&self, _write: &I::Write, _image: &I) -> bool {
        false
    }

    /// Returns the timer with which the device falls back to local control by itself, if it has one.
    fn timer(&self) -> Option<Timer>;

    /// Returns whether the timer that returns the device to local control runs while the device follows this value.
    fn is_timed(&self, _value: &Value) -> bool {
        true
    }

    /// Returns the writes that restart the device's watchdog or revert timer. They are sent even if the device
    /// already has those contents. `beat` counts the restarts.
    fn feed(&self, held: &Held, beat: u16, image: &I) -> Vec<I::Write>;
}

/// The result of one poll.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Readings {
    pub(crate) fields: Vec<Field>,
    /// The values that the device itself marks as uncertain.
    pub(crate) uncertain: Vec<Field>,
    /// The attributes whose values the device marks as bad. Their last values must no longer be trusted.
    pub(crate) bad: Vec<String>,
    /// Why some values of an otherwise healthy device are missing or uncertain.
    pub(crate) remarks: Vec<Refusal>,
}

pub(crate) struct OverrideOnSite {
    pub(crate) attributes: Vec<String>,
    /// Tells an operator what the connector has seen, such as which priorities hold which values.
    pub(crate) cause: String,
}

pub(crate) struct SharedOrder<I: Image> {
    /// The place of the setpoint or limit in force, with its current contents.
    pub(crate) value: I::Write,
    /// Whether the value in force restricts the device. A limit of 100 %, for example, does not.
    pub(crate) restricts: bool,
}

/// A watchdog or revert timer, which returns the device to local control unless it is fed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timer {
    /// Time between two writes that restart the device's watchdog or revert timer.
    pub(crate) interval: Duration,
    /// After the last feed, the device is under local control within this time.
    pub(crate) timeout: Duration,
}
