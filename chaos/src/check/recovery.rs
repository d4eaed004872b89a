//! Promise 15: a restored town shows every part as it did when it was backed up.
use std::collections::BTreeMap;

use super::Violations;

/// Each has to have items, or the comparison fails.
const PARTS: [&str; 7] = ["twins", "history", "audit log", "photos", "results", "ballots", "roles"];
/// The one part to which a restored town adds nothing by running.
const CLOSED_PART: &str = "roles";

/// What a town shows its users, as lines of text by part.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    /// How often each item was shown.
    items: BTreeMap<(&'static str, String), u64>,
}

impl Inventory {
    pub(crate) fn add(&mut self, part: &'static str, item: String) {
        *self.items.entry((part, item)).or_default() += 1;
    }

    /// Keeps what `later` has too. A backup that was taken between the two has all of that, also under load.
    pub(crate) fn unchanged_in(mut self, later: &Self) -> Self {
        self.items.retain(|item, count| later.items.get(item) == Some(count));
        self
    }

    /// The number of items in each part.
    pub(crate) fn counts(&self) -> BTreeMap<&'static str, u64> {
        let mut counts = BTreeMap::from(PARTS.map(|part| (part, 0)));
        for ((part, _), count) in &self.items {
            *counts.entry(*part).or_default() += count;
        }
        counts
    }
}

pub(crate) fn check_recovery(saved: &Inventory, restored: &Inventory) -> Violations {
    let mut violations = Violations::default();
    for (part, count) in saved.counts() {
        violations.require(part, "items", count, 1);
    }
    for (key @ (part, item), count) in &saved.items {
        match restored.items.get(key) {
            None => violations.broken(format!("{part}: lost or changed: {item}")),
            Some(found) if found != count => violations.broken(format!("{part}: {found} times, not {count}: {item}")),
            Some(_as_often) => {}
        }
    }
    for key @ (part, item) in restored.items.keys() {
        if *part == CLOSED_PART && !saved.items.contains_key(key) {
            violations.broken(format!("{part}: from another time: {item}"));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One item in each part, and these.
    fn inventory(more: &[(&'static str, &str)]) -> Inventory {
        let mut inventory = Inventory::default();
        for (part, item) in PARTS.map(|part| (part, "a")).iter().chain(more) {
            inventory.add(part, (*item).to_owned());
        }
        inventory
    }

    fn check(saved: &Inventory, restored: &Inventory) -> Vec<String> {
        check_recovery(saved, restored).first.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn lost_and_repeated_items_and_later_roles_are_found() {
        let saved = inventory(&[("photos", "b")]);
        let restored = inventory(&[("history", "a"), ("audit log", "b"), ("roles", "b")]);
        let found = ["history: 2 times, not 1: a", "photos: lost or changed: b", "roles: from another time: b"];
        assert_eq!(check(&saved, &restored), found);
        assert_eq!(check(&saved, &saved), [""; 0]);
    }

    #[test]
    fn items_that_change_during_a_backup_are_not_compared() {
        let saved = inventory(&[("twins", "before")]).unchanged_in(&inventory(&[("twins", "after")]));
        assert_eq!(saved, inventory(&[]));
    }

    #[test]
    fn an_inventory_section_without_items_fails() {
        let found = check(&Inventory::default(), &inventory(&[]));
        assert!(found.contains(&"ballots saw 0 items, expected at least 1".to_owned()), "{found:?}");
        assert_eq!(check_recovery(&Inventory::default(), &Inventory::default()).count, 7);
    }
}
