//! A kind as YAML for `kvarter kind put`: a line for each attribute, with values as JSON, which is valid YAML.

use kvarter_api::v1::{Attribute, CommandKind, Kind};
use kvarter_model::same_fields;

use crate::json;

/// The names of an attribute's fields in the order that is easiest to read; for [`same_fields`].
macro_rules! names {
    (name, $($field:ident),+) => { ["number", "name", "type", $(stringify!($field)),+, "plausible", "value_titles", "columns"] };
}

/// Without a final line break.
pub(crate) fn text(kind: &Kind) -> String {
    let json = json::kind(kind);
    let fields = |names: &[&str]| names.iter().map(|name| format!("{name}: {}\n", json[name])).collect::<String>();
    let system = if kind.system.is_empty() { String::new() } else { fields(&["system"]) };
    format!(
        "{}{system}class: {}\nattributes:{}\ncommands:{}\ninputs:{}\n{}",
        fields(&["name", "title", "description", "source"]),
        json["class"].to_string().to_lowercase(),
        list(kind.attributes.iter().map(attribute)),
        list(kind.commands.iter().map(command)),
        list(kind.inputs.iter().map(|input| json::input(input).to_string())),
        fields(&[
            "about",
            "counted",
            "headline",
            "reasons",
            "texts",
            "baseline",
            "rough",
            "alarms",
            "alarm_titles",
            "interlocks",
            "safe_state",
            "safe_after_s",
            "closed",
            "kept_days"
        ])
        .trim_end(),
    )
}

fn list(items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("\n  - {item}")).collect();
    if items.is_empty() { " []".to_owned() } else { items }
}

fn command(command: &CommandKind) -> String {
    let json = json::command_kind(command);
    let arguments: Vec<_> = command.arguments.iter().map(attribute).collect();
    format!(
        "name: {}\n    title: {}\n    description: {}\n    arguments: [{}]\n    sets: {}\n    hold_s: {}",
        json["name"],
        json["title"],
        json["description"],
        arguments.join(", "),
        json["sets"],
        json["hold_s"]
    )
}

/// With those fields that differ from their defaults.
fn attribute(attribute: &Attribute) -> String {
    let (json, silent) = (json::attribute(attribute), json::attribute(&Attribute::default()));
    let entries = same_fields!(Attribute: names!()).into_iter().filter(|field| json[field] != silent[field]);
    let entries = entries.map(|field| match (field, json[field].to_string()) {
        ("type", name) => format!("type: {}", name.to_lowercase()),
        ("columns", _) => {
            format!("columns: [{}]", attribute.columns.iter().map(self::attribute).collect::<Vec<_>>().join(", "))
        }
        (_, value) => format!("{field}: {}", value.strip_suffix(".0").unwrap_or(&value)),
    });
    format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use kvarter_model::Catalog;

    use super::*;
    use kvarter_records::conversion::kind_to_public as to_public;

    #[test]
    fn every_built_in_kind_reads_back_as_it_was() {
        let mut kinds: Vec<_> = Catalog::built_in().kinds().map(|kind| kvarter_model::Kind::clone(kind)).collect();
        // Texts that YAML could misinterpret.
        kinds[0].description = "a: \"b\"\n # c\\ ü".to_owned();
        kinds[0].attributes[0].name = "null".to_owned();
        for kind in kinds {
            let text = text(&to_public(&kind));
            assert_eq!(kvarter_model::Kind::from_yaml(&text).expect(&text), kind, "{text}");
        }
    }
}
