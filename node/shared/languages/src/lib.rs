//! Texts for people, in Fluent catalogues: one directory for each language. Those of kinds are in [`po`] files there.
//!
//! Start at [`Source::load`] and [`text!`]. The built-in catalogues are in `node/locales`. Only the program includes them, and
//! passes them down as a [`Source`], so a changed translation compiles nothing else.

mod catalogue;
pub mod check;
mod formats;
mod language;
pub mod po;
pub mod pseudo;
mod source;
pub mod test_harness;

pub use language::{Argument, DANISH, Language, Languages, UnknownLanguage};
pub use source::{Fault, File, Source};

/// Formats a message: `text!(language, "report-days", count = 3, month = &month)`.
///
/// A number selects the plural and gets the language's separators, so pass years and ids as text. The result is plain text.
#[macro_export]
macro_rules! text {
    ($language:expr, $id:expr $(, $name:ident = $value:expr)* $(,)?) => {
        $language.format($id, &[$((stringify!($name), $crate::Argument::from($value))),*])
    };
}
