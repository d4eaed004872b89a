//! The longest hold of the role `vendor`, in bindings and in rights.
//!
//! Deliberately not here: what else a vendor may not do, which shards decide from the values that a device has.

use std::time::Duration;

use kvarter_conventions::duration_text;

use crate::{Binding, ChangeError, Grant, Permission, Rights, Role, Target};

/// The longest hold of a binding that names none. It covers a night.
pub const VENDOR_HOLD_DEFAULT: Duration = Duration::from_hours(24);
/// The longest hold that a binding can allow.
pub const VENDOR_HOLD_MAX: Duration = Duration::from_hours(366 * 24);

impl Binding {
    /// `None` for other roles than `vendor`.
    pub fn hold_max(&self) -> Option<Duration> {
        let named = Duration::from_secs(self.hold_max_s.into());
        (self.role == Role::VENDOR).then_some(if named.is_zero() { VENDOR_HOLD_DEFAULT } else { named })
    }

    /// Fails for other roles than `vendor`: they would seem limited, and not be.
    pub fn with_hold_max(self, hold_max: Duration) -> Result<Self, ChangeError> {
        let invalid = |problem| Err(ChangeError::Invalid { field: "hold_max", problem });
        if !self.role.eq_ignore_ascii_case(Role::VENDOR) {
            return invalid(format!("only the role `vendor` has a longest hold: grant it instead of `{}`", self.role));
        }
        if hold_max.is_zero() || hold_max.subsec_nanos() > 0 || hold_max > VENDOR_HOLD_MAX {
            return invalid(format!(
                "the longest hold is whole seconds, from 1s to {}",
                duration_text(VENDOR_HOLD_MAX)
            ));
        }
        Ok(Self { hold_max_s: whole_seconds(hold_max), ..self })
    }

    /// 0 for other roles than `vendor`.
    pub(crate) fn hold_max_or_default_s(&self) -> u32 {
        self.hold_max().map_or(0, whole_seconds)
    }
}

impl Rights {
    /// The longest hold, if the caller may steer `target` only as a vendor. `None`: it may without limits, or not at all.
    pub fn hold_max(&self, target: Target<'_>) -> Option<Duration> {
        let containing = || self.grants.iter().filter(|grant| grant.covers(target));
        if containing().any(|grant| grant.permissions & Permission::Steer.bit() != 0) {
            return None;
        }
        let longest_s = containing().map(|grant| grant.hold_max_s).max()?;
        (longest_s > 0).then(|| Duration::from_secs(longest_s.into()))
    }

    /// Whether the caller may decide how `target` is steered from now on. The role `vendor` is not enough for that.
    pub fn may_control(&self, target: Target<'_>) -> bool {
        self.allows(Permission::Steer, target) && self.hold_max(target).is_none()
    }

    /// Whether the caller has the role `vendor` in any scope.
    pub fn is_vendor(&self) -> bool {
        self.grants.iter().any(|grant| grant.hold_max_s > 0)
    }

    /// These rights without a vendor's permission to steer.
    pub fn without_vendor(&self) -> Self {
        let grants = self.grants.iter().map(|grant| Grant { hold_max_s: 0, ..grant.clone() });
        Self { grants: grants.collect(), ..self.clone() }
    }

    /// Whether a change of a twin's labels lets the caller hold its values for longer than before.
    pub(crate) fn loosens_hold(&self, before: Target<'_>, after: Target<'_>) -> bool {
        let Some(limit) = self.hold_max(before) else { return false };
        self.allows(Permission::Steer, after) && self.hold_max(after).is_none_or(|later| later > limit)
    }
}

fn whole_seconds(time: Duration) -> u32 {
    u32::try_from(time.as_secs()).expect("a hold is at most a year, or was read from 32 bits")
}

#[cfg(test)]
mod tests {
    use kvarter_conventions::time::HOUR;

    use super::*;
    use crate::Policy;
    use crate::Scope;
    use crate::tests::root;

    fn binding(role: &str, district: &str) -> Binding {
        let scope = Scope { districts: vec![district.to_owned()], ..Scope::default() };
        Binding { subject: "client:lumen".to_owned(), role: role.to_owned(), scope: Some(scope), ..Binding::default() }
    }

    fn lamp(name: &str) -> Target<'_> {
        Target::without_labels(name, "luminaire")
    }

    #[test]
    fn the_most_generous_binding_for_a_twin_counts() {
        let short = binding("vendor", "quay").with_hold_max(HOUR).unwrap();
        let rights = Rights::of(&[short.clone(), binding("vendor", "park"), binding("operator", "school")]);
        assert_eq!(rights.hold_max(lamp("quay/1")), Some(HOUR));
        assert_eq!(rights.hold_max(lamp("park/1")), Some(VENDOR_HOLD_DEFAULT));
        assert_eq!(rights.hold_max(lamp("school/1")), None);
        assert!(rights.allows(Permission::Steer, lamp("quay/1")) && !rights.allows(Permission::Steer, lamp("mill/1")));
        assert_eq!(Rights::of(&[short, binding("operator", "quay")]).hold_max(lamp("quay/1")), None);
        assert_eq!(rights.gained(lamp("quay/1"), lamp("park/1")), Some(Permission::Steer));
        assert!(rights.loosens_hold(lamp("park/1"), lamp("school/1")));
        assert_eq!(rights.gained(lamp("park/1"), lamp("quay/1")), None);
    }

    #[test]
    fn without_support_for_hold_limits_a_vendor_has_only_the_rights_of_a_reader() {
        let rights = Rights::of(&[binding("vendor", "quay")]);
        assert_eq!(rights.without_vendor(), Rights::of(&[binding("reader", "quay")]));
        assert_eq!(rights.only_reading(), rights.without_vendor());
    }

    #[test]
    fn granting_again_changes_the_longest_hold() {
        let mut policy = Policy::initial();
        let short = binding("Vendor", "quay").with_hold_max(HOUR).unwrap();
        assert_eq!(policy.grant(&root(), binding("vendor", "quay"), 0), Ok(true));
        assert_eq!(policy.grant(&root(), short.clone(), 0), Ok(true));
        assert_eq!(policy.grant(&root(), short, 0), Ok(false));
        assert_eq!(policy.bindings_for("client:lumen").map(Binding::hold_max).collect::<Vec<_>>(), [Some(HOUR)]);
    }

    #[test]
    fn a_longest_hold_that_would_not_apply_is_refused() {
        assert!(binding("operator", "quay").with_hold_max(HOUR).unwrap_err().to_string().contains("`vendor`"));
        for time in [Duration::ZERO, Duration::from_millis(1_500), VENDOR_HOLD_MAX + HOUR] {
            assert!(binding("vendor", "quay").with_hold_max(time).is_err(), "{time:?}");
        }
    }
}
