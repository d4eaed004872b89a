//! The mark of personal data on attributes. `decide/personal.rs` ends their values.
//!
//! Only plain texts of records can have it. Their values are all desired values, so no reading, command, alarm or safe
//! state has a copy.

use kvarter_conventions::citizens::FORM_GROUP;
use kvarter_conventions::time::DAY_US;

use crate::kind::{Attribute, Class, Kind, ValueType};
use crate::{AttributeNumber, Catalog};

impl Attribute {
    pub fn is_personal(&self) -> bool {
        self.personal_days > 0
    }
}

impl Kind {
    pub fn has_personal(&self) -> bool {
        self.attributes.iter().any(Attribute::is_personal)
    }

    /// Whether the attribute with this number, as messages have it, is personal.
    pub fn is_personal(&self, attribute: u32) -> bool {
        AttributeNumber::from_message(attribute).and_then(|it| self.attribute(it)).is_some_and(Attribute::is_personal)
    }

    /// The latest end of a value that is set at `now_us`. `None`: the attribute is not personal.
    pub fn personal_until_us(&self, attribute: AttributeNumber, now_us: i64) -> Option<i64> {
        let attribute = self.attribute(attribute).filter(|attribute| attribute.is_personal())?;
        Some(now_us.saturating_add(i64::from(attribute.personal_days).saturating_mul(DAY_US)))
    }

    /// An attribute that is personal in `old`, and that this form of the kind keeps for longer or does not mark once it
    /// is stored. A built-in kind inherits the mark if its file is from before there were any.
    pub fn less_protected<'old>(&self, old: &'old Self) -> Option<&'old Attribute> {
        let is_built_in = Catalog::built_in().kind(&self.name).is_some();
        let stored = if is_built_in { &self.inheriting(old) } else { self };
        let days = |was: &Attribute| stored.attribute_named(&was.name).map_or(0, |is| is.personal_days);
        old.attributes.iter().find(|was| was.is_personal() && !(1..=was.personal_days).contains(&days(was)))
    }

    pub(super) fn personal_fault(&self) -> Option<(String, String)> {
        if let Some(field) = self.attributes.iter().find(|it| it.group == FORM_GROUP && !it.is_personal()) {
            let reason = "the group `form` is for what citizens write, so it needs personal_days";
            return Some((format!("attribute `{}`", field.name), reason.to_owned()));
        }
        let arguments = self.commands.iter().flat_map(|command| &command.arguments);
        let columns = self.attributes.iter().chain(arguments.clone()).flat_map(|attribute| &attribute.columns);
        let misplaced = arguments.chain(columns).find(|part| part.is_personal());
        let unfit = || self.attributes.iter().find(|it| it.is_personal() && !self.may_be_personal(it));
        let reason = "personal_days belongs to a text of a record that is not derived, a property, a reference, limited in \
                      its changes, in the safe state or set by a command";
        Some((format!("attribute `{}`", misplaced.or_else(unfit)?.name), reason.to_owned()))
    }

    fn may_be_personal(&self, attribute: &Attribute) -> bool {
        let mut set_by_commands = self.commands.iter().flat_map(|command| command.sets.values());
        self.class == Class::Record
            && attribute.value_type == ValueType::Text
            && !(attribute.derived || attribute.property || attribute.is_reference() || attribute.is_limited())
            && !self.safe_state.contains_key(&attribute.name)
            && !set_by_commands.any(|name| *name == attribute.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(class: &str, fields: &str) -> Result<Kind, String> {
        let status = "{number: 1, name: status, type: enum, values: [done]}";
        let attributes = format!("[{status}, {{number: 2, name: who, {fields}}}]");
        let yaml = format!("{{name: k, {class} description: d, source: s, attributes: {attributes}}}");
        Kind::from_yaml(&yaml).map_err(|error| error.to_string())
    }

    const RECORD: &str = "class: record, closed: [done],";

    #[test]
    fn only_a_plain_text_of_a_record_can_be_personal() {
        assert!(kind(RECORD, "type: text, personal_days: 7").unwrap().is_personal(2));
        assert!(kind(RECORD, "type: text, group: form").unwrap_err().contains("needs personal_days"));
        for (class, fields) in [
            ("", "type: text, personal_days: 7"),
            (RECORD, "type: number, personal_days: 7"),
            (RECORD, "type: text, personal_days: 7, property: true"),
            (RECORD, "type: list, columns: [{name: cell, type: text, personal_days: 7}]"),
        ] {
            assert!(kind(class, fields).expect_err(fields).contains("personal_days belongs to a text of a record"));
        }
    }

    #[test]
    fn removing_or_raising_personal_days_counts_as_less_protection() {
        let with_days = |days: u32| kind(RECORD, &format!("type: text, personal_days: {days}")).unwrap();
        let protects_less = |days| with_days(days).less_protected(&with_days(7)).is_some();
        assert_eq!([0, 6, 7, 8].map(protects_less), [true, false, false, true]);
    }

    #[test]
    fn a_released_file_of_a_built_in_kind_keeps_its_attributes_personal() {
        let catalog = Catalog::built_in();
        let order = catalog.kind("work_order").unwrap();
        let mut file = Kind::clone(order);
        file.attributes.iter_mut().for_each(|attribute| attribute.personal_days = 0);
        assert!(file.less_protected(order).is_some(), "a file of today leaves it out on purpose");
        file.attributes.iter_mut().for_each(|attribute| attribute.title.clear());
        assert!(file.less_protected(order).is_none());
    }
}
