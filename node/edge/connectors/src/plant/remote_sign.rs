//! Signs that a plant is under remote control, by which the connector notices a hold that the cluster has lost. Pure.
//!
//! After a restore from a backup, a plant may still follow a hold that began after that backup. The connector reports
//! this, and does not hand the plant back by itself. No protocol records who has written a value, so it may be that of
//! another system. The lost hold may also have stopped a pump for a repair, and a hand-back would start that pump.

use crate::observation::Refusal;

/// What a poll shows of remote control.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RemoteSign {
    /// The connector's BACnet priority slot for this attribute is filled.
    Slot(String),
    /// A switch is set to remote control. A hold on any of these attributes would explain that.
    Switch(Vec<String>),
    /// A place to which this attribute is written does not have its `release` value.
    Value(String),
}

impl RemoteSign {
    /// Returns the signs of a mapping's switches and `release` values. `switches` says for each switch that was read
    /// whether it is on. While all of them are off, the plant ignores the `unreleased` attributes.
    pub(crate) fn of_mapping(switches: &[bool], written: Vec<String>, unreleased: Vec<String>) -> Vec<Self> {
        let values = unreleased.into_iter().map(Self::Value);
        if switches.is_empty() {
            values.collect()
        } else if switches.contains(&true) {
            std::iter::once(Self::Switch(written)).chain(values).collect()
        } else {
            Vec::new()
        }
    }

    /// Returns the attributes whose holds would leave this sign.
    pub(crate) fn attributes(&self) -> &[String] {
        match self {
            Self::Slot(attribute) | Self::Value(attribute) => std::slice::from_ref(attribute),
            Self::Switch(attributes) => attributes,
        }
    }

    /// Returns whether the sign proves remote control. A value does not, because staff on site or the plant's own
    /// program may change a setpoint under local control.
    pub(crate) fn is_proof(&self) -> bool {
        !matches!(self, Self::Value(_))
    }

    /// Tells an operator that no hold explains this sign, and how to hand the plant back.
    pub(crate) fn report(&self) -> Refusal {
        let (subject, to_set) = match self.attributes() {
            [attribute] => (attribute.as_str(), "the attribute"),
            _ => ("the device", "each written attribute"),
        };
        let finding = match self {
            Self::Slot(_) => "Kvarter's priority slot is filled",
            Self::Switch(_) => "the plant is switched to remote control",
            Self::Value(_) => "the plant does not show its `release` value",
        };
        format!(
            "{subject} has no hold, but {finding}. If Kvarter has left it so, set {to_set} with `kvarter twin set`, \
             wait a few polls, and run `kvarter twin release`"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_of_several_attributes_is_not_blamed_on_the_first() {
        let report = RemoteSign::Switch(vec!["mode".to_owned(), "speed".to_owned()]).report();
        assert!(report.starts_with("the device has no hold") && report.contains("each written attribute"), "{report}");
    }
}
