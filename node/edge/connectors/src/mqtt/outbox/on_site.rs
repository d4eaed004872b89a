//! Holds back the values for a device that is overridden on site, except an emergency stop, and notes what the other
//! devices are sent.

use kvarter_api::v1::Value;
use kvarter_api::{DeviceCommand, DeviceName};

use super::{Lane, Outbox, Stage};
use crate::directory::Directory;
use crate::mqtt::holds::{Draft, Hold, Subject};
use crate::observation::Refusal;
use crate::plant::steering::nature::is_stop;

pub(super) const OVERRIDDEN: &str = "it is overridden on site";

/// Returns the attributes that `command` sets, each with its argument.
pub(super) fn set_by(command: &DeviceCommand) -> impl Iterator<Item = (&String, Option<&Value>)> {
    let described = command.kind.commands.iter().filter(|described| described.name == command.action);
    described.flat_map(|it| &it.sets).map(|(argument, attribute)| (attribute, command.arguments.get(argument)))
}

/// Whether `hold` may be sent now, although a person may be at the device.
pub(super) fn may_send(directory: &Directory<'_>, device: &DeviceName, hold: &Hold) -> bool {
    let must_wait = directory.with_readings(device, |last| {
        last.overrides.is_overridden() || last.overrides.withholds(&hold.attribute, &hold.value)
    });
    hold.is_released || hold.is_emergency_stop || must_wait != Some(true)
}

/// Whether a person on site has changed `attribute`. A release must not write over that.
pub(super) fn is_changed(directory: &Directory<'_>, device: &DeviceName, attribute: &str) -> bool {
    directory.with_readings(device, |last| last.overrides.contains(attribute)) == Some(true)
}

impl Outbox<'_> {
    /// Sends a device its values again, for example after an operator has ended its override.
    pub(in crate::mqtt) fn resume(&mut self, device: &DeviceName) {
        let Some(recipient) = self.devices.get_mut(device) else { return };
        recipient.holds.renew_values();
        for lane in recipient.lanes.iter_mut().filter(|lane| matches!(lane.stage, Stage::Paused(_))) {
            *lane = Lane::default();
        }
        self.advance(device);
    }

    /// Refuses a command that would change an overridden device.
    pub(super) fn check_override(&self, command: &DeviceCommand) -> Result<(), Refusal> {
        let is_emergency_stop = |value: Option<&Value>| command.is_emergency && value.is_some_and(is_stop);
        if self.directory.is_overridden(&command.device) && !set_by(command).all(|(_, value)| is_emergency_stop(value))
        {
            return Err(format!("{OVERRIDDEN}: when the site agrees, run `kvarter twin confirm`"));
        }
        Ok(())
    }

    pub(super) fn note_command(&self, command: &DeviceCommand) {
        self.note_other_changes(&command.device, set_by(command).map(|(attribute, _)| attribute.as_str()));
    }

    pub(super) fn note_draft(&self, device: &DeviceName, subject: Subject, draft: &Draft) {
        if subject == Subject::Release {
            // A release may return the whole device to local control.
            return self.note_other_changes(device, self.devices[device].holds.unreleased());
        }
        let Some(kind) = self.directory.kind_of(device) else { return };
        let until = if self.mapping.down_rules().states_end { draft.until } else { None };
        self.directory.with_readings(device, |last| {
            for hold in &draft.holds {
                let is_reported = last.has(&hold.attribute, &hold.value);
                last.overrides.note_value(&kind, &hold.attribute, &hold.value, until, is_reported);
            }
        });
    }

    pub(super) fn note_other_changes<'n>(&self, device: &DeviceName, attributes: impl Iterator<Item = &'n str>) {
        self.directory.with_readings(device, |last| attributes.for_each(|it| last.overrides.note_other_change(it)));
    }
}
