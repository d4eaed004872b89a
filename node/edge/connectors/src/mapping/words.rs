//! Restores words such as `OFF` in the messages to devices, which YAML reads as booleans unless they have quotes.
//!
//! A word is restored only if a `values` table shows that the field accepts it. In other fields, a device may expect
//! the boolean.

use serde_json::Value as Json;

use super::file::File;

/// Restores words such as `OFF`, which YAML has parsed as booleans, in the messages to devices (the `down` section of
/// `file`). `text` is the source of the user's mapping file.
pub(super) fn restore(file: &mut File, text: &str) {
    let options = serde_saphyr::options! { strict_booleans: true };
    let written: Json = serde_saphyr::from_str_with_options(text, options).unwrap_or_default();
    let written = &written["down"];
    let mut words = Vec::new();
    for (attribute, rules) in &file.attributes {
        for rule in &rules.0 {
            let field = rule.down_pointer().rsplit('/').next().unwrap_or_default();
            for word in rule.values.keys() {
                words.extend([(field, word.as_str()), (attribute.as_str(), word.as_str())]);
            }
        }
    }
    if let Some(message) = &mut file.down.message {
        restore_field("", message, &written["message"], &words);
    }
    for (name, message) in &mut file.down.commands {
        restore_field("", message, &written["commands"][name], &words);
    }
    let Some(Some(release)) = &mut file.down.release else { return };
    if let Some(message) = &mut release.message {
        restore_field("", message, &written["release"]["message"], &words);
    }
    for (attribute, value) in &mut release.values {
        restore_field(attribute, value, &written["release"]["values"][attribute], &words);
    }
}

/// Replaces booleans in `value` with the words that were `written` in the file. `words` has pairs of a field name and a
/// word that the field accepts.
fn restore_field(field: &str, value: &mut Json, written: &Json, words: &[(&str, &str)]) {
    match value {
        Json::Bool(_) if written.as_str().is_some_and(|word| words.contains(&(field, word))) => {
            value.clone_from(written);
        }
        Json::Object(members) => {
            for (name, member) in members {
                restore_field(name, member, &written[name], words);
            }
        }
        Json::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                restore_field(field, item, &written[index], words);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_word_from_a_values_table_needs_no_quotes_in_a_message_template() {
        let text = "attributes: {powerState: {pointer: /state, values: {ON: on, OFF: off}}}\n\
            down: {commands: {stop: {state: OFF, confirmed: OFF}}, release: {values: {powerState: ON}}}";
        let mut file = File::parse(text).unwrap();
        restore(&mut file, text);
        assert_eq!(file.down.commands["stop"], json!({ "state": "OFF", "confirmed": false }));
        assert_eq!(file.down.release.flatten().unwrap().values["powerState"], "ON");
    }
}
