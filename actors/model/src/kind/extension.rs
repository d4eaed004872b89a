//! Merges the additions of a newer built-in kind into a stored kind, which operators may have changed.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::Input;

use crate::kind::{Attribute, CommandKind, Kind, KindError};
use crate::same_fields;

/// Merges fields of a struct one by one; for [`same_fields`].
macro_rules! merge_fields {
    ($base:ident, $stored:ident, $newer:ident => $Type:ident { $($rest:tt)* } $($field:ident),+) => {
        $Type { $($field: merge(&$base.$field, &$stored.$field, &$newer.$field),)+ $($rest)* }
    };
}

impl Kind {
    /// This stored kind with the additions of `newer` relative to `base`, the built-in kind from which it was created.
    /// Changes by operators stay.
    ///
    /// Each attribute, with its safe state, each command and each alarm rule is checked separately. Items that break a
    /// rule for kinds stay as they were, and the errors have the reasons.
    pub(crate) fn extended(&self, base: &Self, newer: &Self) -> (Self, Vec<KindError>) {
        let (mut extended, mut refused) = (self.clone(), Vec::new());
        let mut attempt = |change: &dyn Fn(&mut Kind)| {
            let mut changed = extended.clone();
            change(&mut changed);
            match changed.check().and_then(|changed| changed.check_extension(self).map(|()| changed)) {
                Ok(changed) => extended = changed,
                Err(error) => refused.push(error),
            }
        };
        for attribute in &newer.attributes {
            let is_same = |other: &Attribute| other.number == attribute.number && other.name == attribute.name;
            attempt(&|kind| {
                bring_in(attribute, &mut kind.attributes, &base.attributes, is_same, Attribute::merged);
                // Operators who have set their own `safe_after_s` rely on the safe state.
                let is_relied_on =
                    |name: &str| self.safe_after_s > base.safe_after_s && !newer.safe_state.contains_key(name);
                let is_its = |name: &str| name == attribute.name && !is_relied_on(name);
                kind.safe_state = merge_maps(&base.safe_state, &kind.safe_state, &newer.safe_state, is_its);
            });
        }
        for command in &newer.commands {
            let is_same = |other: &CommandKind| other.name == command.name;
            attempt(&|kind| bring_in(command, &mut kind.commands, &base.commands, is_same, CommandKind::merged));
        }
        let has_name_of =
            |rule: &String, rules: &[String]| rules.iter().any(|other| rule_name(other) == rule_name(rule));
        attempt(&|kind| {
            kind.alarms.retain(|rule| !base.alarms.contains(rule) || has_name_of(rule, &newer.alarms));
        });
        for rule in &newer.alarms {
            let is_same = |other: &String| rule_name(other) == rule_name(rule);
            attempt(&|kind| bring_in(rule, &mut kind.alarms, &base.alarms, is_same, merge));
        }
        attempt(&|kind| {
            let merged = same_fields!(Kind: merge_fields!(base, kind, newer => Kind { ..kind.clone() }));
            let alarm_titles = merge_maps(&base.alarm_titles, &kind.alarm_titles, &newer.alarm_titles, |_| true);
            let reasons = merge_maps(&base.reasons, &kind.reasons, &newer.reasons, |_| true);
            let texts = merge_maps(&base.texts, &kind.texts, &newer.texts, |_| true);
            *kind = Kind { alarms: kind.alarms.clone(), alarm_titles, reasons, texts, ..merged };
        });
        attempt(&|kind| kind.inputs = merge_inputs(&base.inputs, &kind.inputs, &newer.inputs));
        (extended, refused)
    }
}

/// The inputs of `newer`, with those that operators have changed, added or removed.
fn merge_inputs(base: &[Input], stored: &[Input], newer: &[Input]) -> Vec<Input> {
    fn find<'a>(inputs: &'a [Input], input: &Input) -> Option<&'a Input> {
        inputs.iter().find(|other| other.kind == input.kind && other.attribute == input.attribute)
    }
    let only_stored = stored.iter().filter(|input| find(newer, input).is_none());
    let merged = |input| merge(&find(base, input), &find(stored, input), &find(newer, input));
    newer.iter().chain(only_stored).filter_map(merged).cloned().collect()
}

/// Adds `newer` to the stored items, or merges its changes into the corresponding one.
fn bring_in<T: PartialEq + Clone>(
    newer: &T,
    stored: &mut Vec<T>,
    base: &[T],
    is_same: impl Fn(&T) -> bool,
    merged: impl Fn(&T, &T, &T) -> T,
) {
    let place = stored.iter().position(&is_same);
    match (base.iter().find(|item| is_same(item)), place) {
        (Some(base), Some(place)) => stored[place] = merged(base, &stored[place], newer),
        // It was refused before, or operators removed it.
        (Some(_), None) => {}
        (None, Some(place)) if stored[place] == *newer => {}
        // If operators have added one with its name or number, the rules refuse it.
        (None, _) => stored.push(newer.clone()),
    }
}

/// The first word of an alarm rule.
fn rule_name(rule: &str) -> Option<&str> {
    rule.split_whitespace().next()
}

impl Attribute {
    fn merged(base: &Self, stored: &Self, newer: &Self) -> Self {
        let mut merged = same_fields!(Attribute: merge_fields!(base, stored, newer => Attribute { ..stored.clone() }));
        let added = newer.values.iter().filter(|value| !base.values.contains(value) && !merged.values.contains(value));
        let added: Vec<_> = added.cloned().collect();
        merged.values.extend(added);
        merged.value_titles = merge_maps(&base.value_titles, &stored.value_titles, &newer.value_titles, |_| true);
        merged.plausible = merge(&base.plausible, &stored.plausible, &newer.plausible);
        merged.columns = merge(&base.columns, &stored.columns, &newer.columns);
        merged
    }
}

impl CommandKind {
    fn merged(base: &Self, stored: &Self, newer: &Self) -> Self {
        let argument = |stored: &Attribute| {
            let [base, newer] = [base, newer].map(|kind| kind.arguments.iter().find(|known| known.name == stored.name));
            base.zip(newer).map_or_else(|| stored.clone(), |(base, newer)| Attribute::merged(base, stored, newer))
        };
        let mut merged =
            same_fields!(CommandKind: merge_fields!(base, stored, newer => CommandKind { ..stored.clone() }));
        merged.arguments = stored.arguments.iter().map(argument).collect();
        merged.sets = merge_maps(&base.sets, &stored.sets, &newer.sets, |_| true);
        merged
    }
}

/// Merges the entries selected by `is_meant` one by one.
fn merge_maps<V: PartialEq + Clone>(
    base: &BTreeMap<String, V>,
    stored: &BTreeMap<String, V>,
    newer: &BTreeMap<String, V>,
    is_meant: impl Fn(&str) -> bool,
) -> BTreeMap<String, V> {
    let names: BTreeSet<_> = stored.keys().chain(newer.keys()).collect();
    let merged = names.into_iter().filter_map(|name| {
        let value = stored.get(name);
        let value = if is_meant(name) { merge(&base.get(name), &value, &newer.get(name)) } else { value };
        Some((name.clone(), value?.clone()))
    });
    merged.collect()
}

/// Returns `newer`, unless the value was changed since `base`.
fn merge<T: PartialEq + Clone>(base: &T, stored: &T, newer: &T) -> T {
    if stored == base { newer.clone() } else { stored.clone() }
}

#[cfg(test)]
mod tests;
