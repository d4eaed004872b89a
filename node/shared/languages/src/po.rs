//! The file format of gettext, without plurals. It has the translations of kinds, whose templates are not Fluent's.

use std::collections::BTreeSet;

use serde_json::json;

use crate::{Fault, File};

const HEADER: &str = "msgid \"\"\nmsgstr \"Content-Type: text/plain; charset=UTF-8\\n\"\n";
const SYNTAX_FAULT: &str =
    "it needs the lines msgctxt, msgid and msgstr, each with a text in double quotes, and then an empty line";

#[derive(Clone, Debug, Default)]
pub struct Entry {
    /// For the translator: where the text is used.
    pub comment: String,
    /// The name of a kind.
    pub context: String,
    pub english: String,
    pub translation: String,
}

impl Entry {
    /// What identifies it.
    pub fn key(&self) -> (&str, &str) {
        (&self.context, &self.english)
    }

    /// Its lines, after an empty one.
    pub fn lines(&self) -> String {
        let comment = if self.comment.is_empty() { String::new() } else { format!("#. {}\n", self.comment) };
        let [context, english, translation] = [&self.context, &self.english, &self.translation].map(|text| json!(text));
        format!("\n{comment}msgctxt {context}\nmsgid {english}\nmsgstr {translation}\n")
    }
}

/// `kinds.po` of the language with this tag.
pub fn file(tag: &str, entries: impl IntoIterator<Item = Entry>) -> File {
    let lines: String = entries.into_iter().map(|entry| entry.lines()).collect();
    File { path: format!("{tag}/kinds.po"), content: format!("{HEADER}{lines}") }
}

/// The entries that are translated and have no fault.
pub(crate) fn parse(file: &File, faults: &mut Vec<Fault>) -> Vec<Entry> {
    let lines: Vec<&str> = file.content.lines().map(str::trim).collect();
    let mut entries = Vec::new();
    let mut number = 1;
    for block in lines.split(|line| line.is_empty()) {
        match entry(block) {
            Ok(entry) => entries.extend(entry),
            Err(cause) => {
                let place = format!("{}, line {number}", file.path);
                faults.push(Fault { place, cause: format!("this text is ignored: {cause}") });
            }
        }
        number += block.len() + 1;
    }
    entries
}

/// `None` for comments, the header, and a translation that is empty or that its tool has marked as a guess.
fn entry(lines: &[&str]) -> Result<Option<Entry>, String> {
    let is_guess = lines.iter().any(|line| line.starts_with("#,") && line.contains("fuzzy"));
    match &mut fields(lines).ok_or(SYNTAX_FAULT)?[..] {
        [] => Ok(None),
        [("msgid", english), ("msgstr", _)] if english.is_empty() => Ok(None),
        [("msgctxt", _), ("msgid", _), ("msgstr", translation)] if translation.is_empty() || is_guess => Ok(None),
        [("msgctxt", context), ("msgid", english), ("msgstr", translation)] => {
            if placeholders(english) != placeholders(translation) {
                return Err(format!("it needs the same placeholders as {english:?}"));
            }
            let [context, english, translation] = [context, english, translation].map(std::mem::take);
            Ok(Some(Entry { comment: String::new(), context, english, translation }))
        }
        _ => Err(SYNTAX_FAULT.to_owned()),
    }
}

/// Keywords with their texts. A line without a keyword continues the text.
fn fields<'a>(lines: &[&'a str]) -> Option<Vec<(&'a str, String)>> {
    let mut fields: Vec<(&str, String)> = Vec::new();
    for line in lines.iter().filter(|line| !line.starts_with('#')) {
        let (keyword, quoted) = line.split_at(line.find('"')?);
        // Quotes, backslashes and line breaks are escaped as in JSON.
        let text: String = serde_json::from_str(quoted).ok()?;
        match keyword.trim_end() {
            "" => fields.last_mut()?.1.push_str(&text),
            keyword => fields.push((keyword, text)),
        }
    }
    Some(fields)
}

/// The contents of a template's braces. That of an unclosed one is empty.
fn placeholders(template: &str) -> BTreeSet<&str> {
    template.split('{').skip(1).map(|rest| rest.split_once('}').map_or("", |(content, _)| content)).collect()
}
