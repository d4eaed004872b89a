//! Keeps references between twins pointing at the same devices when either end moves. This module does no I/O.

use kvarter_access::Permission;
use kvarter_actors::{Attribute, Class, DesiredValue, Kind, Priority, ValueRef, message};
use kvarter_api::v1::EffectType;
use kvarter_control::{Kind as _, kinds, resolve};
use kvarter_conventions::district_of_short;
use serde_json::Value as Json;

use super::plan::{Plan, Situation, access_target, relative};
use super::survey::{Survey, text};

/// Kinds whose references are not rewritten, because they record what happened under the old name.
const CHRONICLES: [&str; 3] = [kinds::Alarm::NAME, kinds::IncidentEntry::NAME, kinds::Logbook::NAME];

/// An attribute value that names one twin, or a list that names several.
struct Reference<'a> {
    twin: &'a message::Twin,
    kind: &'a Kind,
    attribute: &'a Attribute,
    text: &'a str,
}

/// Returns the attributes of `kind` that can refer to twins. Derived attributes are skipped, since services recompute
/// them.
pub(super) fn attributes(kind: &Kind) -> impl Iterator<Item = &Attribute> {
    let is_current = !CHRONICLES.contains(&kind.name.as_str());
    let names_twins = |it: &Attribute| it.is_reference() || it.columns.iter().any(Attribute::is_reference);
    kind.attributes.iter().filter(move |attribute| is_current && !attribute.derived && names_twins(attribute))
}

/// Returns the names of all twins that the twins called `names` refer to.
pub(super) fn targets(survey: &Survey, names: &[String]) -> Vec<String> {
    let mut targets = Vec::new();
    for twin in names.iter().filter_map(|name| survey.twins.get(name)) {
        for reference in Reference::all_of(twin, survey) {
            reference.rewritten(&mut |name| {
                targets.push(resolve(name, &twin.name));
                None
            });
        }
    }
    targets
}

pub(super) fn plan(situation: &Situation<'_>, plan: &mut Plan) {
    for twin in situation.survey.twins.values() {
        let Some(owner) = situation.name_after(&twin.name) else { continue };
        for reference in Reference::all_of(twin, situation.survey) {
            reference.follow(owner, situation, plan);
        }
    }
}

impl<'a> Reference<'a> {
    fn all_of(twin: &'a message::Twin, survey: &'a Survey) -> Vec<Self> {
        let Some(kind) = survey.kind_of(twin) else { return Vec::new() };
        let of = |attribute: &'a Attribute| {
            let label = twin.labels.get(&attribute.name).map(String::as_str);
            let text = text(twin, attribute.number.to_message()).or(label)?;
            Some(Self { twin, kind, attribute, text })
        };
        attributes(kind).filter_map(of).filter(|reference| !reference.text.is_empty()).collect()
    }

    /// Adds to `plan` the writes that keep this reference pointing at the same twins after a move, and the effects to
    /// report to the user. `owner` is the name that the referring twin has after the move.
    fn follow(&self, owner: &str, situation: &Situation<'_>, plan: &mut Plan) {
        let name = self.twin.name.as_str();
        let is_moving = owner != name;
        let mut causes = Vec::new();
        let mut is_split = false;
        let rewritten = self.rewritten(&mut |written| {
            let target = resolve(written, name);
            if !is_moving && !situation.movers.contains_key(target.as_str()) {
                return None;
            }
            let present = situation.survey.links.get(&target).unwrap_or(&target);
            let after = situation.name_after(present);
            if after == Some(resolve(written, owner).as_str()) {
                return None;
            }
            causes.push(if is_moving { name.to_owned() } else { target.clone() });
            let after = after?;
            if after != present {
                plan.awaited.insert(present.clone());
            }
            is_split |= is_beside(&target, name) && !is_beside(after, owner);
            let is_device = self.kind.class == Class::Device;
            Some(if is_device { relative(after, district_of_short(owner)) } else { after }.to_owned())
        });

        let mut note = |of_type, detail: &str| {
            for cause in &causes {
                plan.effects.add(of_type, name, detail, cause).kind.clone_from(&self.kind.name);
            }
        };
        let attribute = &self.attribute.name;
        let (Some(text), Some(priority)) = (rewritten, self.priority()) else {
            let meets_namesake = is_moving && situation.survey.twins.contains_key(&resolve(self.text, owner));
            return note(
                if meets_namesake { EffectType::ReferenceBreaks } else { EffectType::ReferenceLeft },
                attribute,
            );
        };
        let value = ValueRef::Text(&text).to_message();
        if self.attribute.accept_for(Some(&value), owner).is_err() {
            return note(EffectType::ReferenceBreaks, attribute);
        }
        let is_record = self.kind.class == Class::Record;
        let permission = if is_record { Permission::EditRecords } else { Permission::Configure };
        if !situation.rights.allows(permission, access_target(self.twin, name)) {
            return note(EffectType::Forbidden, permission.name());
        }
        note(if is_split && !is_record { EffectType::ReferenceSplit } else { EffectType::ReferenceFollows }, attribute);
        if is_moving {
            plan.properties.entry(name.to_owned()).or_default().insert(attribute.clone(), value);
        } else {
            // Make only the first patch to a record conditional on its version, because that patch itself raises the
            // version. Patches to devices are never conditional, since a device's version rises with each reading.
            let is_guarded = is_record && plan.patches.last().is_none_or(|last| last.name != name);
            let if_version = if is_guarded { self.twin.version } else { 0 };
            plan.patches.push(message::PatchDesired { if_version, ..self.patch(&text, priority) });
            plan.patches_undone.push((causes, self.patch(self.text, priority)));
        }
    }

    fn patch(&self, text: &str, priority: Priority) -> message::PatchDesired {
        let value = Some(ValueRef::Text(text).to_message());
        let set = vec![message::NamedValue { name: self.attribute.name.clone(), value, ..Default::default() }];
        message::PatchDesired {
            name: self.twin.name.clone(),
            set,
            priority: priority.to_message(),
            ..Default::default()
        }
    }

    /// Returns the priority with which people write this reference, or `None` if a service or a gateway maintains it.
    fn priority(&self) -> Option<Priority> {
        if self.kind.class == Class::Device {
            return self.attribute.property.then_some(Priority::Default);
        }
        let in_force =
            self.twin.desired.iter().find(|desired| desired.attribute == self.attribute.number.to_message())?;
        DesiredValue::from_message(in_force).filter(DesiredValue::is_stated).map(|desired| desired.priority)
    }

    /// Returns the reference's text with each name replaced by the result of `rename`, or `None` if no name was
    /// replaced.
    fn rewritten(&self, rename: &mut dyn FnMut(&str) -> Option<String>) -> Option<String> {
        if self.attribute.is_reference() {
            return rename(self.text);
        }
        let mut cells: Vec<Json> = serde_json::from_str(self.text).ok()?;
        let (shared, own) = self.attribute.columns.split_at(self.attribute.shared_columns as usize);
        let mut is_changed = false;
        for (cell, column) in cells.iter_mut().zip(shared.iter().chain(own.iter().cycle())) {
            if column.is_reference()
                && let Some(name) = cell.as_str().filter(|name| !name.is_empty()).and_then(&mut *rename)
            {
                *cell = name.into();
                is_changed = true;
            }
        }
        is_changed.then(|| Json::Array(cells).to_string())
    }
}

fn is_beside(one: &str, other: &str) -> bool {
    district_of_short(one) == district_of_short(other)
}
