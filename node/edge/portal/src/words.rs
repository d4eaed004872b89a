//! Texts that are not simply a message of a catalogue: titles of records, and messages with links in them.

use maud::{Html, html};

use crate::Language;

/// A noncharacter, on both sides of the name of a variable that stands for markup.
const MARK: char = '\u{fdd2}';

/// Like `text!`, with markup such as links as its variables. The message itself stays text.
macro_rules! rich_text {
    ($visit:expr, $id:literal, $($name:ident = $markup:expr),+ $(,)?) => {
        $crate::words::with_markup($visit.language, $id, &[$((stringify!($name), $markup)),+])
    };
}
pub(crate) use rich_text;

pub(crate) fn with_markup(language: Language, id: &str, parts: &[(&str, Html)]) -> Html {
    let marks: Vec<_> = parts.iter().map(|(name, _)| (*name, format!("{MARK}{name}{MARK}").into())).collect();
    let text = language.format(id, &marks);
    html! {
        @for piece in text.split(MARK) {
            @if let Some((_, markup)) = parts.iter().find(|(name, _)| *name == piece) { (markup) } @else { (piece) }
        }
    }
}

/// Records have what staff enter in two attributes, such as `headline` and `headlineDa`. The second is for readers of the local language.
pub(crate) fn entered<T>(language: Language, english: T, local: T) -> T {
    if language.is_local() { local } else { english }
}

/// The parts that are not empty, with dots between them.
pub(crate) fn dotted(parts: &[&str]) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · ")
}
