//! The handles that are passed around: all languages of a process, and one of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fluent_bundle::{FluentArgs, FluentValue};

use crate::File;
use crate::catalogue::Catalogue;

/// Fluent's rules of plurals panic on what does not fit into 64 bits.
const NUMBER_MAX: f64 = 1e18;

/// The local language of a town that has chosen none.
pub const DANISH: &str = "da";

/// English is first.
#[derive(Clone, Copy)]
pub struct Languages(pub(crate) &'static [Catalogue]);

/// For a text that it lacks, it follows its [`Language::chain`].
#[derive(Clone, Copy)]
pub struct Language {
    pub(crate) own: &'static Catalogue,
    all: Languages,
}

#[derive(Debug, thiserror::Error)]
#[error("there is no language {tag:?}; there are {known}, and `kvarter languages --help` says how to add one")]
pub struct UnknownLanguage {
    tag: String,
    known: String,
}

/// The value of a variable in a message.
#[derive(Clone, Debug)]
pub enum Argument {
    Text(String),
    Number(f64),
}

impl Languages {
    pub fn english(self) -> Language {
        Language { own: &self.0[0], all: self }
    }

    pub fn iter(self) -> impl Iterator<Item = Language> {
        self.0.iter().map(move |own| Language { own, all: self })
    }

    /// The tag of the language that staff write beside English, in the attributes that end in `Da`.
    pub fn local_tag(self) -> &'static str {
        let is_chosen = |language: &Language| language.own_message("language-is-local").as_deref() == Some("true");
        self.iter().skip(1).find(is_chosen).map_or(DANISH, Language::code)
    }

    /// The language of [`Self::local_tag`].
    pub fn local(self) -> Language {
        self.find(self.local_tag()).unwrap_or(self.english())
    }

    /// The language with this tag, or else one with the same first part: `da-DK` finds `da`, and `pt` finds `pt-BR`.
    pub fn find(self, tag: &str) -> Result<Language, UnknownLanguage> {
        let wanted = tag.trim().replace('_', "-");
        let first_part = |tag: &str| tag.split('-').next().map(str::to_ascii_lowercase);
        let exact = self.iter().find(|language| language.code().eq_ignore_ascii_case(&wanted));
        let found = exact.or_else(|| self.iter().find(|language| first_part(language.code()) == first_part(&wanted)));
        found.ok_or_else(|| UnknownLanguage { tag: tag.to_owned(), known: format!("{self:?}") })
    }

    /// The best one for the header `Accept-Language`.
    pub fn preferred(self, accept_language: &str) -> Option<Language> {
        // Of equal weights, `max_by` takes the last.
        let weighted = accept_language.rsplit(',').filter_map(|item| {
            let (tag, weight) = item.split_once(';').unwrap_or((item, "q=1"));
            let weight: f32 = weight.trim().strip_prefix("q=")?.parse().ok()?;
            (weight > 0.0).then_some((self.find(tag).ok()?, weight))
        });
        weighted.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(language, _)| language)
    }
}

impl Language {
    /// As in BCP 47.
    pub fn code(self) -> &'static str {
        &self.own.tag
    }

    /// What it calls itself, or else its code. A parent's name would be in a menu twice.
    pub fn name(self) -> String {
        self.own_message("language-name").unwrap_or_else(|| self.code().to_owned())
    }

    fn own_message(self, id: &str) -> Option<String> {
        self.own.messages.format(self.ids().get(id)?, None)
    }

    /// All languages of the process.
    pub fn all(self) -> Languages {
        self.all
    }

    /// Whether its readers get the local texts of staff. The region does not count.
    pub fn is_local(self) -> bool {
        self.code().split('-').next() == self.all.local_tag().split('-').next()
    }

    /// Its own: the built-in ones, and then the town's.
    pub fn files(self) -> &'static [File] {
        &self.own.files
    }

    /// Of the messages that it has itself.
    pub fn ids(self) -> &'static BTreeSet<String> {
        &self.own.ids
    }

    /// Its own translation of a text of kinds. That of English is a town's rewording.
    pub fn kind_text(self, context: &str, english: &str) -> Option<&'static str> {
        self.own.of_kinds.get(context)?.get(english).map(String::as_str)
    }

    /// The context and the English of each text of kinds that it translates.
    pub fn kind_keys(self) -> BTreeSet<(&'static str, &'static str)> {
        let contexts = self.own.of_kinds.iter();
        contexts.flat_map(|(context, texts)| texts.keys().map(move |english| (&**context, &**english))).collect()
    }

    /// Where a text is looked for, in this order: `pt-BR`, `pt`, and English.
    fn tags(self) -> [&'static str; 3] {
        [self.code(), self.code().split('-').next().unwrap_or_default(), self.all.english().code()]
    }

    /// Itself, the parent of a regional language, and English; each once, if it exists.
    pub fn chain(self) -> impl DoubleEndedIterator<Item = Self> {
        let mut tags = self.tags().to_vec();
        tags.dedup();
        tags.into_iter().filter_map(move |tag| self.all.iter().find(|language| language.code() == tag))
    }

    /// The parent of a regional language, and then itself: the order in which texts override each other.
    pub fn layers(self) -> impl Iterator<Item = Self> {
        let [own, parent, _english] = self.tags();
        self.chain().rev().filter(move |language| [own, parent].contains(&language.code()))
    }

    /// Of a kind's text by language: its own, or else its parent's.
    pub fn own_text(self, texts: &BTreeMap<String, String>) -> Option<&str> {
        let [own, parent, _english] = self.tags();
        texts.get(own).or(texts.get(parent)).map(String::as_str)
    }

    /// Of a kind's text by language: the first along its chain, or else any.
    pub fn translated(self, texts: &BTreeMap<String, String>) -> Option<&str> {
        self.tags().into_iter().find_map(|tag| texts.get(tag)).or(texts.values().next()).map(String::as_str)
    }

    /// Call it through [`text!`](crate::text). Returns the id if English cannot format the message either.
    pub fn format(self, id: &str, arguments: &[(&str, Argument)]) -> String {
        let arguments: FluentArgs = arguments.iter().map(|(name, argument)| (*name, argument.value())).collect();
        let text = self.lookup(id, Some(&arguments));
        text.map_or_else(|| id.to_owned(), |text| self.with_separators(&text))
    }

    pub(crate) fn lookup(self, id: &str, arguments: Option<&FluentArgs>) -> Option<String> {
        let candidates = self.chain().map(|language| &language.own.messages);
        candidates.chain([&self.all.english().own.originals]).find_map(|messages| messages.format(id, arguments))
    }
}

impl Argument {
    fn value(&self) -> FluentValue<'_> {
        match *self {
            Self::Text(ref text) => text.into(),
            Self::Number(number) if number.abs() < NUMBER_MAX => number.into(),
            Self::Number(number) => number.to_string().into(),
        }
    }
}

macro_rules! arguments {
    ($Variant:ident: $($Type:ty),* => |$value:ident| $converted:expr) => {
        $(impl From<$Type> for Argument {
            fn from($value: $Type) -> Self {
                Self::$Variant($converted)
            }
        })*
    };
}
arguments!(Text: &str, &String => |text| text.into());
arguments!(Text: String => |text| text);
arguments!(Number: f64 => |number| number);
arguments!(Number: i8, i32, u32 => |number| number.into());
arguments!(Number: i64, u64, usize => |number| number as f64);

impl PartialEq for Language {
    fn eq(&self, other: &Self) -> bool {
        self.code() == other.code()
    }
}

impl Eq for Language {}

impl fmt::Debug for Language {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.code())
    }
}

impl fmt::Debug for Languages {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.iter().map(Language::code).collect::<Vec<_>>().join(", "))
    }
}
