//! Tells whether a change of a device alters which devices a formula takes its inputs from.

use std::collections::BTreeMap;

use kvarter_conventions::district_of_short;

use super::{Formula, InputSource, Program, Term, TotalFunction};
use crate::Catalog;
use crate::metering::UPSTREAM;

/// What selections and references see of a device.
#[derive(Clone, Copy)]
pub struct DeviceDescription<'a> {
    /// 0 for a device that is being registered.
    pub id: u64,
    pub kind: &'a str,
    /// `{district}/{device}`
    pub name: &'a str,
    pub labels: &'a BTreeMap<String, String>,
    /// Returns the full name that the property or label with this name refers to.
    pub target: &'a dyn Fn(&str) -> Option<String>,
}

/// Collects the ways in which one device takes part in a formula.
struct Parts<'a> {
    device: DeviceDescription<'a>,
    catalog: &'a Catalog,
    found: Vec<String>,
}

impl Formula {
    /// Lists how `device` takes part in the results of the devices with the names `subjects`, or without those in any result.
    /// The formulas that this one uses are left aside. The members stay the same while the list does.
    pub fn membership(
        &self,
        device: DeviceDescription<'_>,
        subjects: Option<&[String]>,
        catalog: &Catalog,
    ) -> Vec<String> {
        let DeviceDescription { id, kind, name, labels, .. } = device;
        let document = &self.document;
        let is_subject = document.selects(id, kind, name, labels) && is_among(subjects, name);
        // The devices of a whole kind come and go without changing each other's results.
        let is_chosen = subjects.is_some() || document.device.is_some() || !document.labels.is_empty();
        let mut parts = Parts { device, catalog, found: Vec::new() };
        parts.found.extend((is_subject && is_chosen).then(|| "has results".to_owned()));
        parts.add(&self.program, is_subject, subjects);
        parts.found
    }
}

impl Parts<'_> {
    /// `is_own` says whether `program` is evaluated for the device.
    fn add(&mut self, program: &Program, is_own: bool, subjects: Option<&[String]>) {
        let DeviceDescription { id, kind, name, labels, target } = self.device;
        let is_near = subjects.is_none_or(|all| all.iter().any(|it| district_of_short(it) == district_of_short(name)));
        for (index, term) in program.terms.iter().enumerate() {
            match term {
                Term::Value(input) | Term::Use(input) => match &input.source {
                    InputSource::Own => {}
                    InputSource::Named(named) => self.found.extend((*named == id).then(|| "is named".to_owned())),
                    InputSource::Reference(reference) => {
                        self.found.extend(target(reference).filter(|_| is_own).map(|it| format!("{reference} = {it}")));
                        // Another device could take the name that a reference has.
                        let may_be_target = id != 0 && kind == input.kind && is_near;
                        self.found.extend(may_be_target.then(|| format!("is called {name}")));
                    }
                },
                Term::Window(.., inner) => self.add(inner, is_own, subjects),
                Term::Total(total) => {
                    let owner = match &total.reference {
                        _ if !total.members.contains(kind, name, labels) => None,
                        Some(reference) => target(reference).filter(|owner| is_among(subjects, owner)),
                        None => Some(String::new()),
                    };
                    let district = if total.is_local { district_of_short(name) } else { "" };
                    self.found.extend(owner.iter().map(|owner| format!("member of {index} in {district} for {owner}")));
                    let supply = self.catalog.kind(&total.members.kind).and_then(|it| it.attribute_named(UPSTREAM));
                    let may_supply = kind == total.members.kind || supply.is_some_and(|it| it.may_refer_to(kind));
                    if total.function == TotalFunction::Sum && may_supply && (is_near || !total.is_local) {
                        self.found.extend(target(UPSTREAM).map(|it| format!("{UPSTREAM} = {it}")));
                    }
                    self.add(&total.program, owner.is_some(), None);
                }
            }
        }
    }
}

fn is_among(subjects: Option<&[String]>, name: &str) -> bool {
    subjects.is_none_or(|subjects| subjects.iter().any(|subject| subject == name))
}
