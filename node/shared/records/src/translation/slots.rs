//! Finds the places of a kind that have a text for people in several languages.

use kvarter_control::GAIN_METRICS;
use kvarter_languages::po::Entry;
use kvarter_model::{Attribute, Class, Kind, Title, fieldbus};

use super::ENGLISH;

/// The context of the attributes that every service gets, also a town's own.
const COMMON: &str = "all services";
/// The context of the attributes and alarm rules of [`fieldbus`], in any kind. Towns' translations refer to it.
const MODBUS: &str = "all Modbus devices";

pub(super) struct Slot<'a> {
    /// Its comment names the place, and is unique in the kind.
    pub(super) entry: Entry,
    /// By language. For a description or a `without`, the English is not among them.
    pub(super) texts: &'a mut Title,
}

/// The context in which the texts of an attribute of this kind are translated.
pub fn context<'a>(kind: &'a str, class: Class, attribute: &Attribute) -> &'a str {
    match class {
        Class::Service if attribute.is_common() => COMMON,
        Class::Device if fieldbus::is_attribute(&attribute.name) => MODBUS,
        _ => kind,
    }
}

pub(super) fn slots(kind: &mut Kind) -> Vec<Slot<'_>> {
    let name = kind.name.as_str();
    let mut slots = vec![
        title(name, "name of the kind".to_owned(), &mut kind.title),
        title(name, "follows \"compared with\"".to_owned(), &mut kind.baseline),
    ];
    for attribute in &mut kind.attributes {
        let context = context(name, kind.class, attribute);
        // People see the descriptions of a service's settings, indicators and gain.
        let is_shown = attribute.writable || !attribute.group.is_empty() || attribute.name == GAIN_METRICS[0];
        let is_described = is_shown && kind.class == Class::Service && context != COMMON;
        add_attribute(&mut slots, context, "attribute", attribute, is_described);
    }
    for command in &mut kind.commands {
        let place = format!("command {}", command.name);
        slots.push(title(name, place.clone(), &mut command.title));
        for argument in &mut command.arguments {
            add_attribute(&mut slots, name, &format!("{place}, argument"), argument, false);
        }
    }
    for (rule, texts) in &mut kind.alarm_titles {
        let context = if fieldbus::is_rule(rule) { MODBUS } else { name };
        slots.push(title(context, format!("alarm {rule}"), texts));
    }
    slots.extend(kind.reasons.iter_mut().map(|(code, texts)| title(name, format!("reason {code}"), texts)));
    for (code, texts) in &mut kind.texts {
        let context = if fieldbus::is_text(code) { MODBUS } else { name };
        slots.push(title(context, format!("text {code}"), texts));
    }
    for input in &mut kind.inputs {
        let place = format!("what happens without the input {}.{}", input.kind, input.attribute);
        slots.push(slot(name, place, input.without.clone(), &mut input.without_in));
    }
    slots.retain(|slot| !slot.entry.english.is_empty());
    slots
}

fn add_attribute<'a>(
    slots: &mut Vec<Slot<'a>>,
    context: &str,
    part: &str,
    attribute: &'a mut Attribute,
    is_described: bool,
) {
    let place = format!("{part} {}", attribute.name);
    slots.push(title(context, place.clone(), &mut attribute.title));
    if is_described {
        let english = attribute.description.clone();
        slots.push(slot(context, format!("{place}, description"), english, &mut attribute.description_in));
    }
    for (value, texts) in &mut attribute.value_titles {
        slots.push(title(context, format!("{place}, value {value}"), texts));
    }
    for column in &mut attribute.columns {
        add_attribute(slots, context, &format!("{place}, column"), column, false);
    }
}

fn title<'a>(context: &str, place: String, texts: &'a mut Title) -> Slot<'a> {
    let english = texts.get(ENGLISH).cloned().unwrap_or_default();
    slot(context, place, english, texts)
}

fn slot<'a>(context: &str, place: String, english: String, texts: &'a mut Title) -> Slot<'a> {
    Slot { entry: Entry { comment: place, context: context.to_owned(), english, translation: String::new() }, texts }
}
