//! Keeps devices about people out of the roles whose grants do not include them.

use kvarter_conventions::is_about_people;

use crate::scope::follows_devices;
use crate::{Binding, Grant, Permission, Policy, Rights, Role, Scope, Target};

/// The roles that cover devices about people only if their grant says so. The others exist to handle personal data or
/// to reach every device in an emergency, or cover no devices.
const OPTIONAL_FOR: [&str; 6] = ["reader", "gateway", "crew", "engineer", "service", Role::VENDOR];

impl Role {
    /// Whether a grant of the role `name` decides if it covers devices about people.
    pub fn can_omit_people(name: &str) -> bool {
        OPTIONAL_FOR.iter().any(|role| role.eq_ignore_ascii_case(name))
    }
}

impl Binding {
    /// Sets whether the binding covers devices about people, if its role has that choice.
    pub fn about_people(self, is_covered: bool) -> Self {
        Self { omits_people: !is_covered && Role::can_omit_people(&self.role), ..self }
    }
}

impl Policy {
    /// Tells the bindings which `kinds` of devices are about people. They omit no device until then.
    pub fn with_personal_kinds(mut self, kinds: &[String]) -> Self {
        for binding in self.bindings.iter_mut().filter(|binding| binding.omits_people) {
            binding.personal_kinds = kinds.to_vec();
        }
        self
    }
}

impl Grant {
    pub(crate) fn covers(&self, target: Target<'_>) -> bool {
        Scope::or_whole_city(self.scope.as_ref()).contains(target) && !target.is_about_people(&self.personal_kinds)
    }

    /// Whether it omits a device that `scope` can contain.
    pub(crate) fn omits_part_of(&self, scope: &Scope) -> bool {
        let has_any_kind = scope.kinds.is_empty() || scope.kinds.iter().any(|kind| follows_devices(kind));
        let is_within = |kind: &String| has_any_kind || scope.kinds.contains(kind);
        is_about_people(self.personal_kinds.iter().any(is_within), &scope.labels)
    }
}

impl Rights {
    /// Whether the permission holds for the whole city, including its devices about people. Only then may a caller get
    /// twins without a check of each.
    pub fn allows_for_all_twins(&self, permission: Permission) -> bool {
        self.allows_throughout(permission, &Scope::default())
    }

    /// Whether the permission would hold for `target` if it were not about people.
    pub fn lacks_only_people(&self, permission: Permission, target: Target<'_>) -> bool {
        !self.allows(permission, target) && self.scopes(permission).any(|scope| scope.contains(target))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kvarter_conventions::NOT_PERSONAL_LABEL;

    use super::*;
    use crate::Permission::{Read, Steer};

    const METER: &str = "heat_meter";

    fn rights(role: &str, is_covered: bool) -> Rights {
        let binding = Binding { role: role.to_owned(), ..Binding::default() }.about_people(is_covered);
        let policy = Policy { bindings: vec![binding], ..Policy::default() };
        Rights::of(&policy.with_personal_kinds(&[METER.to_owned()]).bindings)
    }

    #[test]
    fn a_role_covers_a_personal_device_and_its_alarms_only_if_its_grant_says_so() {
        let declared = BTreeMap::from([(NOT_PERSONAL_LABEL.to_owned(), "schools".to_owned())]);
        let house = Target::without_labels("quay/meter", METER);
        let school = Target { labels: &declared, ..house };
        let lamp = Target::without_labels("quay/lamp", "luminaire");
        for role in OPTIONAL_FOR {
            for (device, is_seen) in [(house, false), (school, true), (lamp, true)] {
                let alarm = Target { name: "city/leak", kind: "alarm", labels: &device.alarm_labels() };
                let plain = rights(role, false);
                for rights in [plain.only(Read), plain.only_reading(), plain] {
                    assert_eq!([device, alarm].map(|it| rights.allows(Read, it)), [is_seen; 2], "{role} {device:?}");
                    assert!(!rights.allows_for_all_twins(Read));
                }
                assert!(rights(role, true).allows(Read, device));
            }
        }
        assert_eq!(rights(Role::VENDOR, false).hold_max(house), None);
    }

    #[test]
    fn a_work_order_about_a_personal_device_is_seen_by_a_crew_but_not_by_a_plain_reader() {
        let of_house = BTreeMap::from([("about_kind".to_owned(), METER.to_owned())]);
        let mut of_school = of_house.clone();
        of_school.insert("of_not_personal".to_owned(), "schools".to_owned());
        let sees = |role, is_covered| {
            let order = |labels| Target { name: "quay/cooling", kind: "work_order", labels };
            [&of_house, &of_school].map(|labels| rights(role, is_covered).only(Read).allows(Read, order(labels)))
        };
        assert_eq!(sees("reader", false), [false, true]);
        assert_eq!(sees("reader", true), [true, true]);
        assert_eq!(sees("crew", false), [true, true]);
    }

    #[test]
    fn the_control_room_and_the_notifier_reach_every_device() {
        assert!(rights("operator", false).allows_for_all_twins(Steer));
        assert!(rights("notifier", false).allows_for_all_twins(Read));
    }
}
