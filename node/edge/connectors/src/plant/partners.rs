//! What a twin must know about its *partners*: the other twins on the same unit that write to one of its registers.
//! Pure.
//!
//! Two pumps on one controller often share a watchdog, a remote-control switch or a command word. The protocol
//! defines what they may share, and only Modbus has partners.

use std::sync::Arc;

use super::device::PolledDevice;
use super::image::{Image, Memory as _};
use super::model::Held;
use super::protocol::Protocol;

pub(crate) struct Partners<P: Protocol> {
    /// Whether a partner is polling or writing. This twin then waits, because a write now would make the partner's
    /// polled contents stale before it writes them back.
    pub(crate) is_busy: bool,
    /// Whether a partner is in the middle of its writes. This twin then waits, even during its own poll.
    pub(crate) is_writing: bool,
    /// Whether a partner has written, and no poll has shown the result yet. This twin then delays even its urgent
    /// writes.
    pub(crate) is_settling: bool,
    /// The partners that need remote control to stay on: their mappings, and the values that they have written.
    pub(crate) held: Vec<(Arc<P::Mapping>, Held)>,
    /// The partners that have or may have a hold, even if they have not written it yet. Their values are left out.
    pub(crate) ordered: Vec<(Arc<P::Mapping>, Held)>,
    pub(crate) memory: <P::Image as Image>::Memory,
}

impl<P: Protocol> Partners<P> {
    pub(crate) fn of<'a>(others: impl IntoIterator<Item = &'a PolledDevice<P>>) -> Self {
        let mut partners = Self {
            is_busy: false,
            is_writing: false,
            is_settling: false,
            held: Vec::new(),
            ordered: Vec::new(),
            memory: Default::default(),
        };
        for other in others {
            partners.is_busy |= other.is_busy();
            partners.is_writing |= other.is_writing();
            partners.is_settling |= other.is_settling();
            partners.memory.merge(&other.memory);
            if other.may_have_orders() {
                partners.ordered.push((Arc::clone(&other.assignment.mapping), Held::new()));
            }
            if other.steering.needs_control() {
                partners.held.push((Arc::clone(&other.assignment.mapping), other.steering.held_values()));
            }
        }
        partners
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::modbus::protocol::Modbus;
    use crate::modbus::test_harness::{Bench, Habit, REMOTE, WATCHDOG};

    /// Sets up two running pumps that each own one byte of the setpoint register. The second pump is the one on the
    /// bench.
    fn station() -> (Bench, PolledDevice<Modbus>) {
        let [mut bench, second] = ["0..7", "8..15"].map(|bits| {
            let speed = format!("speed: {{input: 0, down: {{holding: 1, bits: {bits}, release: 0}}}}");
            Bench::of(&format!("kind: pump\naddress_base: 0\nattributes:\n  {speed}\ndown: {{{WATCHDOG}}}\n"))
        });
        let mut other = second.device;
        bench.hold(0x11);
        bench.run(1);
        switch(&mut bench, &mut other);
        bench.hold(0x22);
        bench.run(1);
        assert_eq!(bench.obeyed(), Some(0x2211));
        (bench, other)
    }

    fn switch(bench: &mut Bench, other: &mut PolledDevice<Modbus>) {
        std::mem::swap(&mut bench.device, other);
        let partners = Partners::of([&*other]);
        bench.device.heed(partners);
    }

    #[test]
    fn each_pump_changes_only_its_bits_and_the_last_releases_the_control() {
        let (mut bench, mut other) = station();
        bench.device.steering.leave(bench.now);
        bench.run(1);
        assert_eq!(bench.obeyed(), Some(0x0011));
        switch(&mut bench, &mut other);
        bench.device.steering.leave(bench.now);
        bench.run(1);
        assert_eq!((bench.holding[..2].to_vec(), bench.writes_to(REMOTE)), (vec![0, 0], 2));
    }

    #[test]
    fn a_release_without_a_valid_poll_keeps_the_partners_bits_and_control() {
        for habit in [Habit::Blank, Habit::IgnoresReads] {
            let (mut bench, mut other) = station();
            switch(&mut bench, &mut other);
            bench.habit = habit;
            bench.device.steering.leave(bench.now);
            bench.run(8);
            assert_eq!(bench.obeyed(), Some(0x2200), "{habit:?}");
        }
    }

    #[test]
    fn a_pump_waits_while_its_partners_write_has_not_shown() {
        let (mut bench, mut other) = station();
        bench.habit = Habit::IgnoresSetpoint;
        bench.hold(0x33);
        bench.run(1);
        switch(&mut bench, &mut other);
        assert_eq!(bench.device.need(), None);
    }
}
