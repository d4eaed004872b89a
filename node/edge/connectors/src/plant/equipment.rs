//! Which equipment answers at a device's address, so that the connector never steers another one by mistake. Pure.

use kvarter_kit::printable;

use crate::observation::Refusal;

/// Maximum length of an identity in the device's record.
const IDENTITY_BYTES: usize = 200;

/// What a plant says about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Equipment {
    /// Tells the equipment from all others, as in `device 1001`. `None` if the plant does not say.
    pub(crate) identity: Option<String>,
    /// A text that changes whenever the equipment restarts. `None` if the plant does not say.
    pub(crate) started: Option<String>,
}

/// What the connector knows of the equipment at one address. Identities are empty while there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KnownEquipment {
    /// The identity from the first contact, or the one that an operator has accepted since.
    pub(crate) identity: String,
    /// The identity that answers now, if it is another one.
    pub(crate) other_identity: String,
    pub(crate) started: Option<String>,
}

impl KnownEquipment {
    /// Notes the equipment that has answered a poll, and returns whether it has restarted since the last one.
    pub(crate) fn observe(&mut self, Equipment { identity, started }: Equipment) -> bool {
        if let Some(identity) = identity.map(|identity| printable(&identity, IDENTITY_BYTES)) {
            if self.identity.is_empty() {
                self.identity.clone_from(&identity);
            }
            self.other_identity = if identity == self.identity { String::new() } else { identity };
        }
        let Some(started) = started.filter(|_| self.other_identity.is_empty()) else { return false };
        self.started.replace(started.clone()).is_some_and(|earlier| earlier != started)
    }

    pub(crate) fn accept(&mut self, identity: &str) {
        identity.clone_into(&mut self.identity);
        if self.other_identity == identity {
            self.other_identity.clear();
        }
    }

    /// Returns why the equipment is neither read nor written, if it is another one.
    pub(crate) fn mismatch(&self) -> Option<Refusal> {
        let Self { identity, other_identity, .. } = self;
        (!other_identity.is_empty()).then(|| {
            format!(
                "{other_identity} answers instead of {identity}: correct the address, or run `kvarter twin confirm \
                 --new-equipment`"
            )
        })
    }
}
