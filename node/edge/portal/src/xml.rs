//! Writes text from outside into XML.

/// Escapes `text` for an element or an attribute, and drops the characters that XML 1.0 cannot have.
pub(crate) fn xml_text(text: &str) -> String {
    let is_allowed = |character: &char| matches!(character, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
    quick_xml::escape::escape(text.chars().filter(is_allowed).collect::<String>()).into_owned()
}
