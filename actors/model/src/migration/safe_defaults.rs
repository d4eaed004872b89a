//! The safety limits that services assumed before cluster version 13, and that are settings without a default now.
//!
//! Until that version, the stored kinds keep them as defaults, since older programs read them there. Deliberately not
//! here: how a shard then stores them for the services that steer.

use std::sync::LazyLock;

use kvarter_control::Value;

use crate::kind::Kind;

type Defaults = Vec<(&'static str, Value)>;

static FORMER_DEFAULTS: LazyLock<[(&str, Defaults); 7]> = LazyLock::new(|| {
    let number = |name, value| (name, Value::Number(value));
    [
        ("charging", vec![number("connectionLimit", 100.0)]),
        ("district_heating", vec![number("customerTemperature", 60.0), number("supplyTemperatureMax", 95.0)]),
        ("flood", vec![("whenFull", "release".into()), ("unlimitedOutflow", Value::Boolean(true))]),
        ("grid", vec![("unlimitedLoad", Value::Boolean(true))]),
        ("lighting", vec![number("otherLampsMinimum", 30.0)]),
        ("water_supply", vec![number("levelMin", 50.0), number("pressureMin", 2.0), ("pumpsMax", Value::Integer(100))]),
        ("water_tank", vec![number("levelMin", 50.0)]),
    ]
});

/// The attributes of a kind that had a default, or a constant in their place, with those values.
pub fn former_defaults(kind: &str) -> &'static [(&'static str, Value)] {
    FORMER_DEFAULTS.iter().find(|(name, _)| *name == kind).map_or(&[], |(_, defaults)| defaults)
}

impl Kind {
    /// Makes a built-in kind fit for programs that know no required settings.
    pub(crate) fn restore_former_defaults(&mut self) {
        self.inputs.retain(|input| !input.setting);
        self.safe_state
            .extend(former_defaults(&self.name).iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::Catalog;
    use crate::version::SAFE_DEFAULTS_VERSION;

    #[test]
    fn stored_kinds_keep_the_former_defaults_until_no_older_program_runs() {
        let mut documents = BTreeMap::new();
        for (version, has_defaults) in [(SAFE_DEFAULTS_VERSION - 1, true), (SAFE_DEFAULTS_VERSION, false)] {
            let renewal = Catalog::built_in().renewal(&documents, version);
            assert!(renewal.refused.is_empty(), "{:?}", renewal.refused);
            documents.extend(renewal.documents.into_iter().map(|(key, document)| (key, document.unwrap())));
            for built_in in Catalog::built_in().kinds().filter(|kind| !former_defaults(&kind.name).is_empty()) {
                let key = built_in.document_key();
                let stored = Kind::from_document(&key, &documents[&key]).unwrap();
                for (name, value) in former_defaults(&stored.name) {
                    assert_eq!(stored.safe_state.get(*name), has_defaults.then_some(value), "{key}: {name}");
                }
                assert_eq!(
                    stored.inputs == built_in.inputs,
                    !has_defaults || built_in.inputs.iter().all(|it| !it.setting)
                );
            }
        }
    }

    #[test]
    fn each_required_setting_has_a_former_default_and_no_present_one() {
        for kind in Catalog::built_in().kinds() {
            for input in kind.inputs.iter().filter(|input| input.setting) {
                assert!(former_defaults(&kind.name).iter().any(|(name, _)| *name == input.attribute), "{input:?}");
                assert!(!kind.safe_state.contains_key(&input.attribute), "{input:?}");
            }
        }
    }
}
