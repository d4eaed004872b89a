//! The repository's catalogues for tests. They are read when a test runs, so that a changed text compiles nothing.

use std::path::Path;
use std::sync::LazyLock;

use crate::source::{languages_of, read_below};
use crate::{Language, Languages, pseudo};

/// The built-in languages, and the pseudo-language.
pub fn languages() -> Languages {
    static LANGUAGES: LazyLock<Languages> = LazyLock::new(|| {
        let mut files = Vec::new();
        let mut faults = Vec::new();
        read_below(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../locales"), "", &mut files, &mut faults);
        let built_in = languages_of(files.clone(), &mut Vec::new());
        files.extend(pseudo::files(built_in.english()));
        files.push(pseudo::kinds_file(built_in.iter().flat_map(Language::kind_keys)));
        let languages = languages_of(files, &mut faults);
        assert!(faults.is_empty(), "{faults:#?}");
        languages
    });
    *LANGUAGES
}

pub fn language(tag: &str) -> Language {
    languages().find(tag).expect("a language of the repository")
}

/// The words of a text in the pseudo-language that are not from a catalogue: those with two ASCII letters in a row.
pub fn untranslated(text: &str) -> Vec<&str> {
    text.split(|sign: char| !sign.is_ascii_alphabetic()).filter(|word| word.len() > 1).collect()
}
