//! Keeps references between twins pointing at the same devices when either end moves. This module does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::Permission;
use kvarter_actors::metering::UPSTREAM;
use kvarter_actors::{Attribute, Class, DesiredValue, Kind, Priority, REFERENCE_LABELS, ValueRef, message};
use kvarter_api::v1::EffectType;
use kvarter_control::{Kind as _, kinds, resolve};
use kvarter_conventions::{DeviceName, district_of_short};
use serde_json::Value as Json;

use super::plan::{Label, Plan, Situation, access_target, relative};
use super::survey::{Survey, text};
use crate::api::schedules::record::ScheduleRecord;

/// Kinds whose references are not rewritten, because they record what happened under the old name.
const CHRONICLES: [&str; 3] = [kinds::Alarm::NAME, kinds::IncidentEntry::NAME, kinds::Logbook::NAME];

/// An attribute value or a label that names one twin, or a list that names several.
struct Reference<'a> {
    twin: &'a message::Twin,
    kind: &'a Kind,
    /// The name of the attribute or label.
    key: &'a str,
    /// `None` for a label for which the kind has no attribute. Other labels are overridden by setting the attribute.
    attribute: Option<&'a Attribute>,
    text: &'a str,
}

/// What a move means for one reference.
struct Change {
    /// The new text, or `None` if no name in it can be replaced.
    text: Option<String>,
    /// The old names of the moving or retired twins because of which the old text becomes wrong.
    causes: Vec<String>,
    /// Whether the two ends are in one district only before the move.
    is_split: bool,
}

/// The labels by which schedules, playbooks and roles select devices, each as kind, key and value. An empty kind stands
/// for all kinds.
#[derive(Default)]
struct Selectors(BTreeSet<[String; 3]>);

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
    let selectors = Selectors::of(situation.survey);
    for twin in situation.survey.twins.values() {
        let Some(owner) = situation.name_after(&twin.name) else { continue };
        for reference in Reference::all_of(twin, situation.survey) {
            if !reference.is_free_text(owner, situation) {
                reference.follow(owner, situation, &selectors, plan);
            }
        }
    }
}

impl Selectors {
    fn of(survey: &Survey) -> Self {
        let mut selectors = Self::default();
        for record in survey.of_kind(kinds::Schedule::NAME).filter_map(ScheduleRecord::of) {
            selectors.add(&record.document.kind, &record.document.labels);
        }
        for playbook in survey.playbooks() {
            playbook
                .steps
                .iter()
                .filter_map(|step| step.set.as_ref())
                .for_each(|set| selectors.add(&set.kind, &set.labels));
        }
        for scope in survey.bindings.iter().filter_map(|binding| binding.scope.as_ref()) {
            selectors.add("", &scope.labels);
        }
        selectors
    }

    fn add(&mut self, kind: &str, labels: &BTreeMap<String, String>) {
        self.0.extend(labels.iter().map(|(key, value)| [kind, key, value].map(str::to_owned)));
    }

    fn contains(&self, kind: &str, key: &str, value: &str) -> bool {
        [kind, ""].into_iter().any(|kind| self.0.contains(&[kind, key, value].map(str::to_owned)))
    }
}

impl<'a> Reference<'a> {
    fn all_of(twin: &'a message::Twin, survey: &'a Survey) -> Vec<Self> {
        let Some(kind) = survey.kind_of(twin) else { return Vec::new() };
        let label = |key: &str| twin.labels.get(key).map(String::as_str);
        let declared = attributes(kind).filter_map(|attribute| {
            let text = text(twin, attribute.number.to_message()).or(label(&attribute.name))?;
            Some(Self { twin, kind, key: &attribute.name, attribute: Some(attribute), text })
        });
        let is_undeclared =
            |key: &&str| kind.class == Class::Device && !kind.attribute_named(key).is_some_and(Attribute::is_reference);
        let labels = REFERENCE_LABELS.into_iter().filter(is_undeclared);
        let labels = labels.filter_map(|key| Some(Self { twin, kind, key, attribute: None, text: label(key)? }));
        declared.chain(labels).filter(|reference| !reference.text.is_empty()).collect()
    }

    /// Whether this is a label that names no twin, neither now nor after the move. Towns also use the label `station`
    /// for other things, whereas `upstream` may name a twin that the caller cannot see.
    fn is_free_text(&self, owner: &str, situation: &Situation<'_>) -> bool {
        let names_twin = |owner: &str| {
            let target = resolve(self.text, owner);
            situation.is_taken(&target) || self.key == UPSTREAM && DeviceName::from_short(&target).is_ok()
        };
        self.attribute.is_none() && !names_twin(&self.twin.name) && !names_twin(owner)
    }

    /// Adds to `plan` the writes that keep this reference pointing at the same twins after a move, and the effects to
    /// report to the user. `owner` is the name that the referring twin has after the move.
    fn follow(&self, owner: &str, situation: &Situation<'_>, selectors: &Selectors, plan: &mut Plan) {
        let name = self.twin.name.as_str();
        let is_crossing = !is_beside(name, owner);
        let Change { text, causes, is_split } = self.change(owner, situation, plan);
        if causes.is_empty() {
            return;
        }
        let shown_causes = if is_crossing { vec![name.to_owned()] } else { causes.clone() };
        let mut note = |of_type, detail: &str| {
            for cause in &shown_causes {
                plan.effects.add(of_type, name, detail, cause).kind.clone_from(&self.kind.name);
            }
        };
        let (Some(text), Some(priority)) = (text, self.priority(selectors)) else {
            let meets_namesake = is_crossing && situation.is_taken(&resolve(self.text, owner));
            return note(
                if meets_namesake { EffectType::ReferenceBreaks } else { EffectType::ReferenceLeft },
                self.key,
            );
        };
        let value = ValueRef::Text(&text).to_message();
        let fits = self.attribute.is_none_or(|attribute| attribute.accept_for(Some(&value), owner).is_ok());
        let is_record = self.kind.class == Class::Record;
        let permission = if is_record { Permission::EditRecords } else { Permission::Configure };
        let is_allowed = situation.rights.allows(permission, access_target(self.twin, name));
        // After a rename, the old name still leads to the device, so a reference that cannot be rewritten may keep it.
        if plan.is_in_place && !(fits && is_allowed) {
            return note(EffectType::ReferenceLeft, self.key);
        }
        // A district's record cannot move, so its choice of a price must not hold the price back. The choice ends with
        // the district's last price. If other prices stay, it is kept, so that an alarm asks for a new one.
        if !fits && self.kind.name == kinds::District::NAME {
            if !is_allowed || !situation.prices_after(district_of_short(name)).is_empty() {
                return note(EffectType::ReferenceLeft, self.key);
            }
            let restore = self.patch(self.text, priority);
            plan.patches.push(message::PatchDesired {
                set: Vec::new(),
                clear: vec![self.key.to_owned()],
                ..restore.clone()
            });
            plan.patches_undone.push((causes, restore));
            return;
        }
        if !fits {
            return note(EffectType::ReferenceBreaks, self.key);
        }
        if !is_allowed {
            return note(EffectType::Forbidden, permission.name());
        }
        note(if is_split && !is_record { EffectType::ReferenceSplit } else { EffectType::ReferenceFollows }, self.key);
        if self.attribute.is_none() {
            let label = |text: &str| Label { twin: name.to_owned(), key: self.key.to_owned(), text: text.to_owned() };
            plan.labels.push(label(&text));
            plan.labels_undone.push((causes, label(self.text)));
        } else if owner != name {
            plan.properties.entry(name.to_owned()).or_default().insert(self.key.to_owned(), value);
        } else {
            // Make only the first patch to a record conditional on its version, because that patch itself raises the
            // version. Patches to devices are never conditional, since a device's version rises with each reading.
            let is_guarded = is_record && plan.patches.last().is_none_or(|last| last.name != name);
            let if_version = if is_guarded { self.twin.version } else { 0 };
            plan.patches.push(message::PatchDesired { if_version, ..self.patch(&text, priority) });
            plan.patches_undone.push((causes, self.patch(self.text, priority)));
        }
    }

    /// Works out the text that this reference needs after the move. Also reports a name that belongs to no twin now,
    /// and that a moving twin takes.
    fn change(&self, owner: &str, situation: &Situation<'_>, plan: &mut Plan) -> Change {
        let name = self.twin.name.as_str();
        let is_crossing = !is_beside(name, owner);
        // A label is written before its twin moves, so it can omit the district only if that stays the same.
        let may_be_relative = self.kind.class == Class::Device && (self.attribute.is_some() || !is_crossing);
        let mut causes = Vec::new();
        let mut is_split = false;
        let text = self.rewritten(&mut |written| {
            let target = resolve(written, name);
            let mover = situation.mover_called(&target);
            if let (None, Some(from)) = (mover, situation.arriving.get(target.as_str())) {
                plan.effects.add(EffectType::ReferenceGains, name, self.key, from).kind.clone_from(&self.kind.name);
            }
            let after = situation.name_after(&target);
            if mover.is_none() && !is_crossing || after == Some(resolve(written, owner).as_str()) {
                return None;
            }
            causes.extend(mover.map(|mover| mover.from.to_owned()));
            causes.extend(is_crossing.then(|| name.to_owned()));
            let after = after?;
            plan.awaited.extend(mover.filter(|mover| !mover.has_moved()).map(|mover| mover.from.to_owned()));
            is_split |= is_beside(&target, name) && !is_beside(after, owner);
            Some(if may_be_relative { relative(after, district_of_short(owner)) } else { after }.to_owned())
        });
        Change { text, causes, is_split }
    }

    fn patch(&self, text: &str, priority: Priority) -> message::PatchDesired {
        let value = Some(ValueRef::Text(text).to_message());
        let set = vec![message::NamedValue { name: self.key.to_owned(), value, ..Default::default() }];
        message::PatchDesired {
            name: self.twin.name.clone(),
            set,
            priority: priority.to_message(),
            ..Default::default()
        }
    }

    /// Returns the priority with which people write this reference, or `None` if it must stay as it is. That is the
    /// case if a service or a gateway maintains it, or if it is a label by which its twin is selected.
    fn priority(&self, selectors: &Selectors) -> Option<Priority> {
        let Some(attribute) = self.attribute else {
            return (!selectors.contains(&self.kind.name, self.key, self.text)).then_some(Priority::Default);
        };
        if self.kind.class == Class::Device {
            return attribute.property.then_some(Priority::Default);
        }
        let in_force = self.twin.desired.iter().find(|desired| desired.attribute == attribute.number.to_message())?;
        DesiredValue::from_message(in_force).filter(DesiredValue::is_stated).map(|desired| desired.priority)
    }

    /// Returns the reference's text with each name replaced by the result of `rename`, or `None` if no name was
    /// replaced.
    fn rewritten(&self, rename: &mut dyn FnMut(&str) -> Option<String>) -> Option<String> {
        let Some(list) = self.attribute.filter(|attribute| !attribute.is_reference()) else { return rename(self.text) };
        let mut cells: Vec<Json> = serde_json::from_str(self.text).ok()?;
        let (shared, own) = list.columns.split_at(list.shared_columns as usize);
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
