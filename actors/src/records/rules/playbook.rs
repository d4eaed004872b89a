//! Validates a playbook, the document that defines the triggers of an incident and the steps to take, against the
//! catalog of device kinds, and checks that its author may do what its steps do.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use kvarter_access::{Permission, Rights};
use kvarter_control::kinds::{self, SOURCES, incident, incident_step, warning};
use kvarter_control::playbook::{ANY_ALARM, DraftWarning, Playbook, Setting, Sign, Step, Words};
use kvarter_control::{AttributeKey, Class, Kind as _, Value, ValueRef};
use kvarter_model::parse_playbook;

use super::{RecordContext, RecordWrite, require};
use crate::{Attribute, Catalog, Kind, Priority};

const STEPS_MAX: usize = 30;
const MESSAGE_BYTES_MAX: usize = 800;

/// The built-in kinds that a playbook may control without a person's approval. The other kinds affect people directly.
const UNATTENDED: [&str; 3] = [kinds::Basin::NAME, kinds::Battery::NAME, kinds::Pump::NAME];

pub(super) const DOCUMENT: AttributeKey = kinds::playbook::DOCUMENT.key;

pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    // Allow a playbook's document at only one priority. Otherwise a second document could wait at a lower priority,
    // escape the permission check, and come into force later.
    if write.patch.is_some_and(|patch| patch.priority != Priority::Operator.to_message()) {
        return Err("a playbook is written with the priority `operator`".to_owned());
    }
    if write.value(DOCUMENT.name).is_some() {
        let record = Playbook::record(&read_playbook(write.text(DOCUMENT.name), ctx.catalog)?.name);
        if record != write.name {
            return Err(format!("this document belongs in the record `{record}`"));
        }
    }
    Ok(())
}

pub(super) fn check_rights(write: &RecordWrite<'_>, rights: &Rights) -> Result<(), String> {
    // The steps of a playbook do not keep to the limits of the role `vendor`.
    let rights = rights.without_vendor();
    if !rights.allows_everywhere(Permission::EditRecords) {
        return Err("to change playbooks, you need the permission `edit-records` for the whole city".to_owned());
    }
    // Check the playbook's stored document as well as the new one, because a write that only changes the status can
    // activate the stored one.
    let stored = write.stored(DOCUMENT.name).and_then(Value::text);
    let documents = stored.into_iter().chain([write.text(DOCUMENT.name)]);
    let steps = documents.filter_map(|document| parse_playbook(document).ok()).flat_map(|playbook| playbook.steps);
    match steps.filter_map(|step| step.set).find(|set| !rights.allows_for_kind(Permission::Steer, &set.kind)) {
        Some(set) => Err(format!(
            "this playbook sets values of the kind `{}`: you need the permission `steer` for all such devices, as an operator or admin",
            set.kind
        )),
        None => Ok(()),
    }
}

/// Parses and checks an incident playbook. The error names the line, or the number of the faulty trigger (sign) or
/// step.
pub(crate) fn read_playbook(document: &str, catalog: &Catalog) -> Result<Playbook, String> {
    let playbook =
        parse_playbook(document)?.with_texts(document, &|kind, attribute| catalog.takes_text(kind, attribute));
    check_words("title", &playbook.title, attribute(catalog, incident::CAUSE.key)?)?;
    check_range("stage", playbook.stage, 2..=5)?;
    check_range("within_m", playbook.within_m, 10..=100_000)?;
    check_range("within_minutes", playbook.within_minutes, 1..=1_440)?;
    check_range("calm_minutes", playbook.calm_minutes, 1..=1_440)?;
    for (sign, number) in playbook.signs.iter().zip(1..) {
        check_sign(sign, catalog).map_err(|fault| format!("sign {number}: {fault}"))?;
    }
    if !playbook.signs.is_empty() && playbook.signs.iter().all(|sign| sign.needed.is_none()) {
        return Err("no sign has `needed`, so none would ever open an incident".to_owned());
    }
    if playbook.steps.len() > STEPS_MAX {
        return Err(format!("a playbook has at most {STEPS_MAX} steps"));
    }
    for (step, number) in playbook.steps.iter().zip(1..) {
        check_step(step, catalog).map_err(|fault| format!("step {number}: {fault}"))?;
    }
    Ok(playbook)
}

fn check_sign(sign: &Sign, catalog: &Catalog) -> Result<(), String> {
    check_range("needed", sign.needed.unwrap_or(1), 1..=1_000)?;
    match (&sign.alarm, &sign.report, sign.rain_mm) {
        (Some(rule), None, None) => {
            let only = sign.kind.as_deref().map(|name| kind(catalog, name)).transpose()?;
            let kinds = catalog.kinds().filter(|kind| only.is_none_or(|only| only.name == kind.name));
            let own = kinds.flat_map(|kind| &kind.alarms).filter_map(|rule| rule.split_whitespace().next());
            let common = kind(catalog, kinds::Alarm::NAME)?.alarm_titles.keys().map(String::as_str);
            check_choice("alarm", rule, own.chain(common).chain([ANY_ALARM]))
        }
        (None, ..) if sign.kind.is_some() || sign.devices > 0 => Err("`kind` and `devices` need `alarm`".to_owned()),
        // Only the length of a report's category is checked. Whether the category exists is unknown here, since
        // categories are records and not part of the catalog.
        (None, Some(category), None) => check_text("report", category, kvarter_control::TEXT_BYTES_MAX),
        (None, None, Some(mm)) if mm > 0.0 => Ok(()),
        (None, None, Some(_)) => Err("`rain_mm` must be above 0".to_owned()),
        _ => Err("write exactly one of `alarm`, `report` and `rain_mm`".to_owned()),
    }
}

fn check_step(step: &Step, catalog: &Catalog) -> Result<(), String> {
    check_words("title", &step.title, attribute(catalog, incident::CAUSE.key)?)?;
    check_range("stage", step.stage, 2..=5)?;
    match (&step.set, &step.work, &step.notify, &step.warn) {
        (Some(setting), None, None, None) => check_setting(setting, step.waits(), catalog)?,
        (None, Some(work), None, None) => {
            [&work.en, &work.da].into_iter().try_for_each(|text| check_text("work", text, MESSAGE_BYTES_MAX))?
        }
        (None, None, Some(notification), None) => check_text("text", &notification.text, MESSAGE_BYTES_MAX)?,
        (None, None, None, _) if !step.waits() => {
            return Err("a warning or a task always waits for a person: remove `wait`".to_owned());
        }
        (None, None, None, Some(draft)) => check_draft(draft, catalog)?,
        (None, None, None, None) => {}
        _ => return Err("write at most one of `set`, `work`, `notify` and `warn`".to_owned()),
    }
    let action = ValueRef::Text(&step.encode()).to_message();
    attribute(catalog, incident_step::ACTION.key)?.accept(Some(&action)).map(drop)
}

fn check_setting(setting: &Setting, waits: bool, catalog: &Catalog) -> Result<(), String> {
    let kind = kind(catalog, &setting.kind)?;
    let writable = || kind.attributes.iter().filter(|attribute| attribute.writable);
    if kind.class != Class::Device || writable().next().is_none() {
        return Err(format!("a {} is no device with values that can be set", kind.name));
    }
    let is_built_in = SOURCES.iter().any(|(name, ..)| *name == kind.name);
    if !waits && is_built_in && !UNATTENDED.contains(&kind.name.as_str()) {
        return Err(format!("a {} affects people, so this step must wait for a person: remove `wait`", kind.name));
    }
    if setting.values.is_empty() {
        return Err("`values` is empty".to_owned());
    }
    for (name, value) in setting.scalars() {
        check_choice("values", name, writable().map(|attribute| attribute.name.as_str()))?;
        let value = value.ok_or_else(|| format!("`{name}`: expected a number, a text, true or false"))?;
        let attribute = kind.attribute_named(name).expect("it is one of the choices");
        if catalog.takes_text(&kind.name, name) && value.text().is_none() {
            return Err(format!("`{name}` takes a text: put its value in quotes"));
        }
        attribute.accept(Some(&value.to_message()))?;
    }
    crate::check_labels(&setting.labels)
}

fn check_draft(draft: &DraftWarning, catalog: &Catalog) -> Result<(), String> {
    check_code(catalog, warning::CATEGORY.key, &draft.category)?;
    check_code(catalog, warning::URGENCY.key, &draft.urgency)?;
    check_code(catalog, warning::SEVERITY.key, &draft.severity)?;
    check_code(catalog, warning::CERTAINTY.key, &draft.certainty)?;
    check_words("headline", &draft.headline, attribute(catalog, warning::HEADLINE.key)?)?;
    check_words("instruction", &draft.instruction, attribute(catalog, warning::INSTRUCTION.key)?)?;
    check_range("hours", draft.hours, 1..=720)
}

fn kind<'a>(catalog: &'a Catalog, name: &str) -> Result<&'a Kind, String> {
    Ok(catalog.current(name).ok_or_else(|| format!("there is no kind `{name}`: see `kvarter kind list`"))?)
}

fn attribute(catalog: &Catalog, key: AttributeKey) -> Result<&Attribute, String> {
    let found = kind(catalog, key.kind)?.attribute_named(key.name);
    found.ok_or_else(|| format!("this cluster's kind `{}` is not the built-in one: it lacks `{}`", key.kind, key.name))
}

fn check_code(catalog: &Catalog, key: AttributeKey, code: &str) -> Result<(), String> {
    check_choice(key.name, code, attribute(catalog, key)?.values.iter().map(String::as_str))
}

fn check_choice<'a>(field: &str, chosen: &str, known: impl Iterator<Item = &'a str>) -> Result<(), String> {
    let known: BTreeSet<&str> = known.collect();
    if known.contains(chosen) {
        return Ok(());
    }
    Err(format!("`{field}`: `{chosen}` is not one of {}", Vec::from_iter(known).join(", ")))
}

fn check_range(field: &str, value: u32, range: RangeInclusive<u32>) -> Result<(), String> {
    require(range.contains(&value), &format!("`{field}` must be from {} to {}", range.start(), range.end()))
}

fn check_words(field: &str, words: &Words, stored_in: &Attribute) -> Result<(), String> {
    [&words.en, &words.da].into_iter().try_for_each(|text| check_text(field, text, stored_in.text_bytes_max()))
}

fn check_text(field: &str, text: &str, bytes_max: usize) -> Result<(), String> {
    require(!text.trim().is_empty() && text.len() <= bytes_max, &format!("`{field}` must have 1 to {bytes_max} bytes"))
}
