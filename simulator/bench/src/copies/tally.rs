//! A summary of one device's readings, of constant size, to compare what was acknowledged with the feed.
use std::sync::Arc;

use kvarter_simulator::mixed;

use kvarter_conventions::is_in_drill_district;

use super::behaviour::Behaviour;
use super::number_of;

/// The attributes that copies report themselves. The feed also has the values that services derive for them.
#[derive(Clone, Debug, Default)]
pub struct TalliedAttributes(pub(super) Arc<[Arc<Behaviour>]>);

impl TalliedAttributes {
    /// False for a device that is no copy.
    pub fn contains(&self, full_name: &str, attribute: &str) -> bool {
        let Some(behaviour) = number_of(full_name).and_then(|number| self.0.get(number as usize)) else { return false };
        is_in_drill_district(full_name) && behaviour.sources.iter().any(|source| source.attribute.name == attribute)
    }
}

/// Equal for the same readings in any order. A lost reading changes it, even if another one is repeated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub count: u64,
    digest: u64,
}

impl Tally {
    pub fn add(&mut self, attribute: &str, observed_us: i64) {
        let of_time = mixed(observed_us.cast_unsigned());
        let hash = attribute.bytes().fold(of_time, |hash, byte| mixed(hash ^ u64::from(byte)));
        self.count += 1;
        self.digest = self.digest.wrapping_add(hash);
    }
}
