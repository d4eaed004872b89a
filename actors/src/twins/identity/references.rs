//! Lets references, schedules and the stored state of services mean the same device after a rename.
//!
//! All of this relies on one rule: no other device can get a name that a registered device has had.

use crate::message::FormerName;
use crate::{ShardState, TwinRef};

/// The name under which a device got its id, if it has left that name since.
///
/// Built-in services use this name for the device in their stored state. The id would not do, since their states and
/// records from before release 0.3.0 have the name that the device had then.
pub fn stable_name(former_names: &[FormerName]) -> Option<&str> {
    former_names.iter().find(|former| former.had_id).map(|former| former.name.as_str())
}

impl<'a> TwinRef<'a> {
    /// See [`stable_name`].
    pub(crate) fn stable_name(self) -> &'a str {
        stable_name(self.former_names()).unwrap_or(self.name())
    }

    /// The names for which [`ShardState::device_meant_by`] returns this device, apart from its present one.
    pub(crate) fn names_before_renames(self) -> impl Iterator<Item = &'a FormerName> {
        let leads_here = move |name: &str| self.state.renamed_from(name).is_some_and(|it| it.number() == self.number());
        self.former_names().iter().filter(move |former| leads_here(&former.name))
    }
}

impl ShardState {
    /// The registered twin that has `name`, or had it before it was renamed within its district.
    pub(crate) fn device_meant_by(&self, name: &str) -> Option<TwinRef<'_>> {
        self.device_named(name).or_else(|| self.renamed_from(name))
    }

    /// Returns `name`, or the present name of the device that had it before a rename.
    pub(crate) fn present_name(&self, name: String) -> String {
        self.renamed_from(&name).map_or(name, |twin| twin.name().to_owned())
    }
}
