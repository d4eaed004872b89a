//! What the registers of one model of device mean. A mapping file says that, or the device itself by SunSpec. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use kvarter_api::v1::Value;

use super::register::{Block, Registers, Write};
use crate::observation::{Field, Refusal};

/// The desired values in force, by attribute.
pub(super) type Held = BTreeMap<String, Value>;

const MODE_MAX: f64 = 7.0;

/// From half to double. So a pump that stands is never near one that runs.
pub(super) fn is_near(shown: f64, wanted: f64) -> bool {
    (0.5..=2.0).contains(&(shown / wanted))
}

pub(super) trait Model {
    /// What each poll reads: the readings, and the registers that are written, if they can be read back.
    fn blocks(&self) -> &[Block];

    /// Whether a device that refuses this block is still sound.
    fn is_optional(&self, _block: Block) -> bool {
        false
    }

    /// With the numbers of the vendor's table.
    fn block_name(&self, block: Block) -> String {
        block.to_string()
    }

    /// An error if these registers show that the device no longer has this layout.
    fn check(&self, _registers: &Registers) -> Result<(), Refusal> {
        Ok(())
    }

    /// The registers from which writes are computed.
    fn basis(&self) -> &[Block];

    /// Those of the basis that are read just before a write, also when there is no time for a poll.
    fn volatile_blocks(&self, _known: &Registers) -> Vec<Block> {
        self.basis().to_vec()
    }

    fn can_write(&self, registers: &Registers) -> bool {
        self.basis().iter().all(|block| registers.words(*block).is_some()) && self.check(registers).is_ok()
    }

    /// The order in force in a control that others write too, as a grid operator does with an inverter's limit.
    fn shared_order(&self, _attribute: &str, _registers: &Registers) -> Option<SharedOrder> {
        None
    }

    /// The readings. A sentinel, or a register that was not read, gives no field.
    fn fields(&self, registers: &Registers) -> Vec<Field>;

    /// What the device must contain to follow this value, in the order of writing. The caller leaves out what it
    /// contains already. Further writes may follow once `registers` show these. An error says why the attribute or the
    /// value cannot be written.
    fn take(&self, attribute: &str, value: &Value, registers: &Registers) -> Result<Vec<Write>, Refusal>;

    /// Whether the last write of [`Model::take`] must follow any other one, even if the device contains it.
    fn applies_with_last_write(&self) -> bool {
        false
    }

    /// Whether the device has about this value, though not exactly: only numbers differ, and they are [`is_near`].
    /// By default, the registers are signed integers, of which the small ones are switches and modes.
    fn has_about(&self, attribute: &str, value: &Value, registers: &Registers) -> bool {
        let number = |words: &[u16]| match *words {
            [word] => f64::from(word.cast_signed()),
            [high, low] => f64::from(high.cast_signed()) * 65_536.0 + f64::from(low),
            _ => 0.0,
        };
        let has_about = |write: &Write| {
            let Some(words) = registers.words(write.block()) else { return true };
            let wanted = number(&write.words);
            words == write.words || (wanted.abs() > MODE_MAX && is_near(number(&words), wanted))
        };
        self.take(attribute, value, registers).is_ok_and(|writes| writes.iter().all(has_about))
    }

    /// What returns an attribute to local control while the values in `held` stay. Empty if only the device's timer does.
    fn release(&self, attribute: &str, held: &Held, registers: &Registers) -> Result<Vec<Write>, Refusal>;

    /// The timer with which the device ends a hold by itself.
    fn timer(&self) -> Option<Timer>;

    /// Whether that timer runs while the device has this value.
    fn is_timed(&self, _value: &Value) -> bool {
        true
    }

    /// What restarts that timer. It is written even if the device contains it. `beat` counts the calls.
    fn feed(&self, held: &Held, beat: u16, registers: &Registers) -> Vec<Write>;
}

pub(super) struct SharedOrder {
    /// The registers of its value, as the device has them.
    pub(super) value: Write,
    /// A limit of 100 % does not.
    pub(super) restricts: bool,
}

/// A watchdog or a revert time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Timer {
    /// Between two feeds.
    pub(super) interval: Duration,
    /// After the last feed, the device is under local control within this time.
    pub(super) timeout: Duration,
}
