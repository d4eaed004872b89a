//! The rules for an attribute's `plausible`, which says when a reading has the quality *uncertain*.

use kvarter_control::Plausibility;

use crate::kind::{Attribute, Class, Kind, ValueType};

/// Values in one list of a rule. Each reading is compared with all of them.
const VALUES_MAX: usize = 16;

impl Attribute {
    /// `None`: every reading within the range is good.
    pub fn plausibility(&self) -> Option<&Plausibility> {
        (self.plausible != Plausibility::default()).then_some(&self.plausible)
    }
}

impl Kind {
    pub(super) fn plausibility_fault(&self) -> Option<(String, String)> {
        let fault = |attribute: &Attribute, may_have_rule: bool| {
            let rule = attribute.plausibility()?;
            let reason =
                if may_have_rule { rule_fault(rule)? } else { "belongs to a number or integer that devices measure" };
            Some((format!("attribute `{}`", attribute.name), format!("`plausible` {reason}")))
        };
        let is_measured_number = |attribute: &Attribute| {
            let is_measured = self.class == Class::Device && !attribute.derived && !attribute.property;
            is_measured && matches!(attribute.value_type, ValueType::Number | ValueType::Integer)
        };
        let columns = self.attributes.iter().flat_map(|attribute| &attribute.columns);
        let arguments = self.commands.iter().flat_map(|command| &command.arguments);
        let of_attributes = self.attributes.iter().find_map(|one| fault(one, is_measured_number(one)));
        of_attributes.or_else(|| columns.chain(arguments).find_map(|part| fault(part, false)))
    }
}

fn rule_fault(rule: &Plausibility) -> Option<&'static str> {
    if !(0.0..f64::MAX).contains(&rule.change_max) {
        Some("needs a change_max that is finite and at least 0")
    } else if !(0.0..f64::MAX).contains(&rule.step_to_zero_max) {
        Some("needs a step_to_zero_max that is finite and at least 0")
    } else if rule.may_rest_at.len() > VALUES_MAX || rule.never.len() > VALUES_MAX {
        Some("has at most 16 values in may_rest_at, and 16 in never")
    } else if !rule.may_rest_at.iter().chain(&rule.never).all(|value| value.is_finite()) {
        Some("has only finite values")
    } else if !rule.may_rest_at.is_empty() && rule.unchanged_max_s == 0 {
        Some("has may_rest_at only together with unchanged_max_s")
    } else if rule.slow_unchanged_max_s > 0 && !(1..rule.slow_unchanged_max_s).contains(&rule.unchanged_max_s) {
        Some("has slow_unchanged_max_s only together with a shorter unchanged_max_s")
    } else if ![rule.coarse_step, rule.detection_limit].iter().all(|value| (0.0..f64::MAX).contains(value)) {
        Some("needs a coarse_step and a detection_limit that are finite and at least 0")
    } else if rule.slow_unchanged_max_s == 0 && (rule.coarse_step > 0.0 || rule.detection_limit > 0.0) {
        Some("has coarse_step and detection_limit only together with slow_unchanged_max_s")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_rule_of_plausibility_explains_what_is_wrong() {
        for (fields, fault) in [
            ("type: text, plausible: {never: [0]}", "belongs to a number or integer"),
            ("type: number, derived: true, plausible: {never: [0]}", "that devices measure"),
            ("type: number, property: true, plausible: {never: [0]}", "that devices measure"),
            ("type: list, columns: [{name: b, type: number, plausible: {never: [0]}}]", "that devices measure"),
            ("type: number, plausible: {change_max: -1}", "finite and at least 0"),
            ("type: number, plausible: {step_to_zero_max: -1}", "finite and at least 0"),
            ("type: number, plausible: {may_rest_at: [0]}", "only together with unchanged_max_s"),
            ("type: number, plausible: {slow_unchanged_max_s: 9}", "a shorter unchanged_max_s"),
            ("type: number, plausible: {unchanged_max_s: 9, slow_unchanged_max_s: 9}", "a shorter unchanged_max_s"),
            ("type: number, plausible: {coarse_step: -1}", "finite and at least 0"),
            ("type: number, plausible: {detection_limit: 1}", "only together with slow_unchanged_max_s"),
        ] {
            let yaml =
                format!("{{name: k, description: d, source: s, attributes: [{{number: 1, name: a, {fields}}}]}}");
            let error = Kind::from_yaml(&yaml).expect_err(fields).to_string();
            assert!(error.contains(fault), "{error}");
        }
        let endless = Plausibility { never: vec![f64::INFINITY], ..Plausibility::default() };
        assert_eq!(rule_fault(&endless), Some("has only finite values"));
    }
}
