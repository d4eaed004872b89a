//! Who may read the results of formulas, and who may change their members.
//!
//! A result tells of its inputs, so its reader must be able to read all devices that it can depend on, whichever they are
//! at the moment. If a schedule, a service or a playbook acts on a result, other members would change what it does. So they
//! need the rights to change it. Whoever chooses the members of a released total can isolate one of them, so that needs the
//! right to read them all.

use std::collections::BTreeMap;

use kvarter_access::{Permission, Rights, Scope};
use kvarter_control::resolve;
use kvarter_conventions::{DeviceId, district_of_short};

use super::{Authorization, forbidden, target_of};
use crate::formula::{DeviceDescription, DeviceSelection, Formula};
use crate::message::{self, Failure};
use crate::{Attribute, Catalog, Class, FormulaUser, Kind, NeededPermission, TwinRef, ValueRef};

/// The scope of a role that covers exactly `selection`.
pub fn scope_of(selection: &DeviceSelection) -> Scope {
    let DeviceSelection { kind, district, labels } = selection.clone();
    Scope { districts: Vec::from_iter((!district.is_empty()).then_some(district)), kinds: vec![kind], labels }
}

/// Checks the right to read the other devices from which `formula` computes for a device in `district`. An empty
/// `district` stands for any. The error has the scope that `rights` lack.
pub fn may_read_inputs(rights: &Rights, formula: &Formula, district: &str) -> Result<(), Scope> {
    let scopes = formula.sources.iter().map(|source| {
        let mut scope = scope_of(&source.selection);
        scope.districts.extend((source.is_local && !district.is_empty()).then(|| district.to_owned()));
        scope
    });
    scopes.into_iter().find(|scope| !rights.allows_throughout(Permission::Read, scope)).map_or(Ok(()), Err)
}

/// Whether a caller who may read the twin `name` may also read its `attribute`.
pub fn may_read_result(rights: &Rights, catalog: &Catalog, attribute: &Attribute, name: &str) -> bool {
    if rights.is_unrestricted || !attribute.is_computed() {
        return true;
    }
    catalog.formulas().named(&attribute.formula).is_some_and(|formula| {
        formula.document.is_released || may_read_inputs(rights, formula, district_of_short(name)).is_ok()
    })
}

/// Checks the rights to change `user`. The error completes a sentence about what acts on a result.
pub fn check_may_change_user(rights: &Rights, user: &FormulaUser) -> Result<(), String> {
    // Neither schedules nor playbooks keep to the limits of the role `vendor`.
    let rights = rights.without_vendor();
    for NeededPermission { name, district, kind, labels } in &user.permissions {
        let some = |text: &String| Vec::from_iter((!text.is_empty()).then(|| text.clone()));
        let scope = Scope { districts: some(district), kinds: some(kind), labels: labels.clone() };
        let is_allowed = |permission| {
            rights.allows_throughout(permission, &scope)
                || scope.is_whole_city() && rights.allows_everywhere(permission)
        };
        if !Permission::named(name).is_some_and(is_allowed) {
            let place = if scope.is_whole_city() { "the whole city".to_owned() } else { format!("`{scope}`") };
            return Err(format!("changing that needs the permission `{name}` for {place}: ask an admin"));
        }
    }
    Ok(())
}

/// A device before or after a request.
#[derive(Clone, Copy)]
struct Member<'a> {
    kind: &'a Kind,
    name: &'a str,
    labels: &'a BTreeMap<String, String>,
    /// The twin that has the properties which the request does not write.
    twin: Option<TwinRef<'a>>,
    /// The properties that the request writes. `None` removes one.
    written: &'a [(&'a str, Option<&'a message::Value>)],
}

impl<'a> Member<'a> {
    fn of(twin: TwinRef<'a>, kind: &'a Kind) -> Self {
        Self { kind, name: twin.name(), labels: twin.labels(), twin: Some(twin), written: &[] }
    }
}

impl Authorization<'_> {
    /// A connector may still register what it finds, since its readings would otherwise be lost.
    pub(super) fn check_registered_member(
        self,
        kind: &Kind,
        device: &message::DeviceRegistration,
    ) -> Result<(), Failure> {
        let twin = self.state.device_named(&device.name);
        if !self.has_guarded_formulas()
            || twin.is_none() && !self.rights.allows(Permission::Configure, target_of(device))
        {
            return Ok(());
        }
        let written: Vec<_> = device.properties.iter().map(|(name, value)| (name.as_str(), Some(value))).collect();
        let after = Member { kind, name: &device.name, labels: &device.labels, twin, written: &written };
        self.check_members(twin.map(|twin| Member::of(twin, kind)), Some(after))
    }

    pub(super) fn check_patched_member(
        self,
        twin: TwinRef<'_>,
        kind: &Kind,
        patch: &message::PatchDesired,
    ) -> Result<(), Failure> {
        if !self.has_guarded_formulas() {
            return Ok(());
        }
        let set = patch.set.iter().map(|named| (named.name.as_str(), named.value.as_ref()));
        let written: Vec<_> = patch.clear.iter().map(|name| (name.as_str(), None)).chain(set).collect();
        let before = Member::of(twin, kind);
        // Another past changes the results of windows.
        let after = (!patch.corrects_past).then_some(Member { written: &written, ..before });
        self.check_members(Some(before), after)
    }

    /// Without a new name `to`, the device is retired.
    pub(crate) fn check_moved_member(self, twin: TwinRef<'_>, to: Option<&str>) -> Result<(), Failure> {
        let Some(kind) = self.catalog.kind(twin.kind()) else { return Ok(()) };
        let before = Member::of(twin, kind);
        self.check_members(Some(before), to.map(|name| Member { name, ..before }))
    }

    /// Checks that an external service may read the results among its inputs.
    pub(super) fn check_results_of_service(self, name: &str, kind: &str) -> Result<(), Failure> {
        let inputs = self.catalog.kind(kind).into_iter().flat_map(|kind| &kind.inputs);
        let mut attributes = inputs.filter_map(|it| self.catalog.kind(&it.kind)?.attribute_named(&it.attribute));
        match attributes.find(|attribute| !may_read_result(self.rights, self.catalog, attribute, name)) {
            Some(Attribute { formula, .. }) => Err(forbidden(format!(
                "`{name}` reads the formula `{formula}`, and its role must cover all inputs of that"
            ))),
            None => Ok(()),
        }
    }

    fn has_guarded_formulas(self) -> bool {
        self.catalog
            .formulas()
            .valid()
            .any(|formula| formula.document.is_released || !formula.document.users.is_empty())
    }

    /// `None` stands for a device that does not exist.
    fn check_members(self, before: Option<Member<'_>>, after: Option<Member<'_>>) -> Result<(), Failure> {
        let Some(device) = before.or(after).filter(|it| it.kind.class == Class::Device) else { return Ok(()) };
        self.check_released_members(device.name, [before, after])?;
        for formula in self.catalog.formulas().valid().filter(|formula| !formula.document.users.is_empty()) {
            for user in &formula.document.users {
                // A schedule follows its sensor to a new name.
                let new_name =
                    after.filter(|_| user.sensors.iter().any(|it| it == device.name)).map(|it| it.name.to_owned());
                let sensors: Vec<_> = user.sensors.iter().cloned().chain(new_name).collect();
                let subjects = user.has_only_sensors.then_some(&sensors[..]);
                let [was, is] =
                    [before, after].map(|it| it.map(|it| self.membership(formula, subjects, it)).unwrap_or_default());
                if was == is {
                    continue;
                }
                check_may_change_user(self.rights, user).map_err(|problem| {
                    forbidden(format!(
                        "`{}` would change the members of the formula `{}`, on which {} acts, and {problem}",
                        device.name,
                        formula.name(),
                        user.description
                    ))
                })?;
            }
        }
        Ok(())
    }

    fn check_released_members(self, name: &str, states: [Option<Member<'_>>; 2]) -> Result<(), Failure> {
        let formulas = self.catalog.formulas();
        for released in formulas.valid().filter(|formula| formula.document.is_released) {
            let mut districts = states.iter().flatten().map(|member| district_of_short(member.name));
            let Err(scope) = districts.try_for_each(|district| may_read_inputs(self.rights, released, district)) else {
                continue;
            };
            let is_changed = |formula: &Formula| {
                let [was, is] = states.map(|it| it.map(|it| self.membership(formula, None, it)).unwrap_or_default());
                was != is
            };
            if formulas.valid().any(|formula| released.depends_on(formula.name()) && is_changed(formula)) {
                return Err(forbidden(format!(
                    "`{name}` would change the members of the released total `{}`, and that needs the right to read \
                     `{scope}`, including devices about people: ask an admin",
                    released.name()
                )));
            }
        }
        Ok(())
    }

    fn membership(
        self,
        formula: &Formula,
        subjects: Option<&[String]>,
        Member { kind, name, labels, twin, written }: Member<'_>,
    ) -> Vec<String> {
        let target = |reference: &str| {
            let stated = match written.iter().rfind(|(name, _)| *name == reference) {
                Some((_, value)) => match value.and_then(ValueRef::from_message) {
                    Some(ValueRef::Text(text)) => Some(text),
                    _ => None,
                },
                None => kind.attribute_named(reference).and_then(|attribute| twin?.value(attribute)?.text()),
            };
            let target = stated.or(labels.get(reference).map(String::as_str)).filter(|it| !it.is_empty())?;
            Some(self.state.present_name(resolve(target, name)))
        };
        let id = DeviceId::to_message(twin.and_then(TwinRef::id));
        formula.membership(
            DeviceDescription { id, kind: &kind.name, name, labels, target: &target },
            subjects,
            self.catalog,
        )
    }
}
