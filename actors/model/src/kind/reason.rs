//! The templates of a service's reasons and texts.

use std::collections::BTreeSet;

use kvarter_control::{PLAN, REASON, TEXT_BYTES_MAX};

use crate::AttributeNumber;
use crate::kind::meaning::{LANGUAGES_MAX, is_language};
use crate::kind::{Attribute, Class, Kind, Title, ValueType};

/// Reasons of one kind. Keeps its document small.
const REASONS_MAX: usize = 64;
const TEXTS_MAX: usize = 128;

/// The formats of placeholders, besides a number of decimals.
const REASON_FORMATS: &[&str] = &["time", "name"];
const TEXT_FORMATS: &[&str] =
    &["time", "name", "attribute", "value", "kind", "district", "duration", "word", "text", "detail"];

impl Attribute {
    /// Whether its values are reasons of services.
    pub fn is_reason(&self) -> bool {
        self.name == REASON && self.derived && self.value_type == ValueType::Text
    }
}

impl Kind {
    /// Whether the attribute with this number explains a service's decisions.
    pub fn is_reason_or_plan(&self, number: u32) -> bool {
        let Some(attribute) = AttributeNumber::from_message(number).and_then(|number| self.attribute(number)) else {
            return false;
        };
        let is_plan = attribute.derived && !attribute.columns.is_empty() && attribute.name.starts_with(PLAN);
        is_plan || attribute.is_reason()
    }

    pub(super) fn reasons_fault(&self) -> Option<(String, String)> {
        if self.reasons.len() > REASONS_MAX || self.class != Class::Service && !self.reasons.is_empty() {
            return Some(("reasons".to_owned(), format!("are at most {REASONS_MAX}, and only services have them")));
        }
        self.reasons.iter().find_map(|(code, templates)| {
            Some((format!("reason `{code}`"), templates_fault(code, templates, REASON_FORMATS)?.to_owned()))
        })
    }

    pub(super) fn texts_fault(&self) -> Option<(String, String)> {
        if self.texts.len() > TEXTS_MAX {
            return Some(("texts".to_owned(), format!("are at most {TEXTS_MAX}")));
        }
        self.texts.iter().find_map(|(code, templates)| {
            let fault = if templates.contains_key("en") {
                templates_fault(code, templates, TEXT_FORMATS)?
            } else {
                "needs `en`, by which a stored text is recognised"
            };
            Some((format!("text `{code}`"), fault.to_owned()))
        })
    }
}

fn templates_fault(code: &str, templates: &Title, formats: &[&str]) -> Option<&'static str> {
    let fits = |(language, text): (&String, &String)| is_language(language) && text.len() <= TEXT_BYTES_MAX;
    let variants: BTreeSet<_> = templates.values().map(|template| placeholders(template)).collect();
    if !Kind::is_name(code) {
        Some("its code must match [a-z][a-z0-9_]{0,62}")
    } else if templates.len() > LANGUAGES_MAX || !templates.iter().all(fits) {
        Some("has at most 8 languages such as da or pt-BR, each with a text of at most 256 bytes")
    } else if variants.len() != 1 {
        Some("needs a text, with the same placeholders in each language")
    } else if !variants.iter().flatten().all(|placeholder| is_placeholder(placeholder, formats)) {
        Some("a placeholder is written as {level}, {flow:1}, {full:time} or {garage:name}")
    } else {
        None
    }
}

/// The contents of a template's braces. That of an unclosed one is empty.
fn placeholders(template: &str) -> BTreeSet<&str> {
    template.split('{').skip(1).map(|rest| rest.split_once('}').map_or("", |(content, _)| content)).collect()
}

fn is_placeholder(content: &str, formats: &[&str]) -> bool {
    let (name, format) = content.split_once(':').unwrap_or((content, "0"));
    Kind::is_name(name) && (matches!(format, "0" | "1" | "2" | "3") || formats.contains(&format))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_must_agree_on_valid_placeholders() {
        for (reasons, fault) in [
            ("{Low: {en: low}}", "its code must match"),
            ("{low: {english: low}}", "languages such as da or pt-BR"),
            ("{low: {}}", "needs a text"),
            ("{low: {en: '{level} %', da: '{niveau} %'}}", "the same placeholders"),
            ("{low: {en: '{level:percent}'}}", "a placeholder is written as"),
            ("{low: {en: '{level'}}", "a placeholder is written as"),
        ] {
            let yaml =
                format!("{{name: k, class: service, description: d, source: s, attributes: [], reasons: {reasons}}}");
            let error = Kind::from_yaml(&yaml).expect_err(reasons).to_string();
            assert!(error.contains(fault), "{error}");
        }
    }

    #[test]
    fn a_text_needs_english_and_the_same_placeholders_in_each_language() {
        for (texts, fault) in
            [("{dry: {da: tom}}", "needs `en`"), ("{dry: {en: '{a:name}', da: '{a:text}'}}", "the same")]
        {
            let yaml =
                format!("{{name: k, class: service, description: d, source: s, attributes: [], texts: {texts}}}");
            let error = Kind::from_yaml(&yaml).expect_err(texts).to_string();
            assert!(error.contains(fault), "{error}");
        }
    }
}
