//! The rules for the inputs of a service's kind: their form, and that the catalog has what they name.

use std::collections::BTreeSet;

use kvarter_control::Input;

use crate::Catalog;
use crate::kind::check::is_item_name;
use crate::kind::meaning::is_translated;
use crate::kind::{Class, Kind, KindError};

/// Each input is inspected on each of its twins in every step.
const INPUTS_MAX: usize = 64;
const RELEASES_MAX: usize = 16;

/// Half of a service's `problem`, which quotes it.
const WITHOUT_BYTES_MAX: usize = 512;

impl Kind {
    pub(super) fn inputs_fault(&self) -> Option<(String, String)> {
        if !self.inputs.is_empty() && self.class != Class::Service {
            return Some(("inputs".to_owned(), "belong to a service: add `class: service`".to_owned()));
        }
        if self.inputs.len() > INPUTS_MAX {
            return Some(("inputs".to_owned(), format!("are at most {INPUTS_MAX}")));
        }
        let mut declared = BTreeSet::new();
        self.inputs.iter().find_map(|input| {
            let is_first = declared.insert((&input.kind, &input.attribute));
            let reason = if is_first { form_fault(input)? } else { "is declared twice" };
            Some((item(input), reason.to_owned()))
        })
    }

    /// Checks that the kinds and attributes that the inputs name exist, in `catalog` or in this kind.
    pub fn check_inputs(&self, catalog: &Catalog) -> Result<(), KindError> {
        self.inputs.iter().try_for_each(|input| {
            let invalid = |reason| KindError::Invalid { kind: self.name.clone(), item: item(input), reason };
            self.check_names(input, catalog).map_err(invalid)
        })
    }

    fn check_names(&self, input: &Input, catalog: &Catalog) -> Result<(), String> {
        let find_kind = |name: &str| {
            let kind = if name == self.name { Some(self) } else { catalog.kind(name).map(AsRef::as_ref) };
            kind.ok_or_else(|| format!("there is no kind `{name}`; put that kind first"))
        };
        let find_attribute = |kind: &str, name: &str| {
            let attribute = find_kind(kind)?.attribute_named(name);
            attribute.ok_or_else(|| format!("`{kind}` has no attribute `{name}`; see `kvarter kind get {kind}`"))
        };
        let attribute = find_attribute(&input.kind, &input.attribute)?;
        if attribute.is_personal() {
            return Err("is personal data, which services do not get".to_owned());
        }
        if input.follows_within_s > 0 && !attribute.writable {
            return Err("only a writable attribute has follows_within_s".to_owned());
        }
        if input.setting && (input.kind != self.name || !attribute.writable) {
            return Err(format!("a setting is a writable attribute of `{}` itself", self.name));
        }
        // The alternatives of a setting are attributes of the twins that depend on it.
        let kind = input.releases.first().filter(|_| input.setting).unwrap_or(&input.kind);
        for name in input.alternative.iter().chain(&input.only_with) {
            let is_declared = self.inputs.iter().any(|other| other.kind == *kind && other.attribute == *name);
            if !is_declared || (*kind == input.kind && *name == input.attribute) {
                return Err(format!("`{name}` must be another input of the kind `{kind}`"));
            }
        }
        for released in &input.releases {
            let Some((of_kind, reference)) = released.split_once('.') else {
                find_kind(released)?;
                continue;
            };
            if !find_attribute(of_kind, reference)?.may_refer_to(kind) {
                return Err(format!("releases `{released}`, which does not refer to a `{kind}`"));
            }
        }
        Ok(())
    }
}

fn item(input: &Input) -> String {
    format!("input `{}.{}`", input.kind, input.attribute)
}

fn form_fault(input: &Input) -> Option<&'static str> {
    let is_well_formed = |released: &String| match released.split_once('.') {
        Some((kind, reference)) => Kind::is_name(kind) && is_item_name(reference),
        None => Kind::is_name(released),
    };
    if !Kind::is_name(&input.kind) || !is_item_name(&input.attribute) {
        Some("needs the name of a kind, and of one of its attributes")
    } else if input.without.trim().is_empty() || input.without.len() > WITHOUT_BYTES_MAX {
        Some("`without` must say what happens without it, in at most 512 bytes")
    } else if !is_translated(&input.without_in, WITHOUT_BYTES_MAX) {
        Some("`without_in` has at most 8 languages such as da, each with a text of at most 512 bytes")
    } else if input.releases.len() > RELEASES_MAX || !input.releases.iter().all(is_well_formed) {
        Some("`releases` has at most 16 entries, each `KIND` or `KIND.REFERENCE`")
    } else if input.alternative.len().max(input.only_with.len()) > INPUTS_MAX {
        Some("`alternative` and `only_with` have at most 64 entries")
    } else if input.setting && input.releases.first().is_none_or(|first| first.contains('.')) {
        Some("the `releases` of a setting begin with the kind that depends on it")
    } else if !input.setting && !input.only_with.is_empty() {
        Some("only a setting has `only_with`")
    } else if !input.releases.is_empty() && !input.required {
        Some("only a required input releases devices")
    } else if !(0.0..f64::INFINITY).contains(&input.rounds_down_by) {
        Some("`rounds_down_by` must be a number of at least 0")
    } else if input.rounds_down_by > 0.0 && input.follows_within_s == 0 {
        Some("`rounds_down_by` needs `follows_within_s`")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILLING: &str = "
name: filling
class: service
description: d
source: s
attributes: []
inputs:
  - {kind: water_tank, attribute: level, required: true, releases: [water_pump.tank], without: Pumps run alone.}
";

    fn put(text: &str) -> Result<(), String> {
        let kind = Kind::from_yaml(text).map_err(|error| error.to_string())?;
        kind.check_inputs(&Catalog::built_in()).map_err(|error| error.to_string())
    }

    #[test]
    fn a_wrong_input_explains_what_is_wrong() {
        assert_eq!(put(FILLING), Ok(()));
        for (from, to, expected) in [
            ("class: service", "class: device", "inputs: belong to a service"),
            ("inputs:", "inputs:\n  - {kind: water_tank, attribute: level, without: x}", "is declared twice"),
            ("Pumps run alone.", "' '", "`without` must say"),
            ("Pumps run alone.", "x, without_in: {danish: y}", "languages such as da"),
            ("required: true", "required: false", "only a required input releases"),
            ("water_pump.tank", "water_pump.tank.level", "each `KIND` or `KIND.REFERENCE`"),
            ("kind: water_tank", "kind: cistern", "input `cistern.level`: there is no kind `cistern`"),
            ("attribute: level", "attribute: depth", "`water_tank` has no attribute `depth`"),
            ("water_pump.tank", "water_pump.basin", "`water_pump` has no attribute `basin`"),
            ("water_pump.tank", "water_tank.level", "does not refer to a `water_tank`"),
            ("required: true", "required: true, follows_within_s: 60", "only a writable attribute"),
            ("required: true", "required: true, alternative: [capacity]", "must be another input"),
            ("required: true", "required: true, only_with: [capacity]", "only a setting has"),
            ("required: true", "required: true, setting: true", "begin with the kind that depends on it"),
            ("[water_pump.tank]", "[water_pump], setting: true", "a writable attribute of `filling` itself"),
            ("required: true", "required: true, rounds_down_by: -1", "a number of at least 0"),
            ("required: true", "required: true, rounds_down_by: 5", "needs `follows_within_s`"),
        ] {
            let error = put(&FILLING.replace(from, to)).expect_err(to);
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn the_inputs_of_built_in_services_exist() {
        let catalog = Catalog::built_in();
        for kind in catalog.kinds() {
            assert_eq!(kind.check_inputs(&catalog), Ok(()));
        }
    }

    #[test]
    fn a_kind_may_lose_its_inputs() {
        let old = Kind::from_yaml(FILLING).unwrap();
        let (without_inputs, _) = FILLING.split_once("inputs:").unwrap();
        let mut new = Kind::from_yaml(without_inputs).unwrap();
        new.keep_input_texts(&old);
        assert_eq!(new.check().unwrap().check_extension(&old), Ok(()));
    }
}
