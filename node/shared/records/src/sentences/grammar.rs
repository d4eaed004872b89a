//! Finds the templates and the arguments of a text that the cluster stores in English. Pure.
//!
//! This is the only recogniser: the page asks a node for its results. Start at [`Grammar::recognise`].

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Kind, TextArgument, TextPart};
use kvarter_control::template::{Slot, split};

use super::argument;
use crate::catalog::Kinds;
use crate::translation::stored_english;

/// Begins the code of the `without` of an input. The input's index follows.
pub(super) const WITHOUT: &str = "without.";
/// Sentences within sentences, and templates such as `{list:text} and {count} more` after one sentence. With both, a
/// result stays below the 100 levels that decoders of protobuf allow.
const DEPTH_MAX: usize = 5;
const CONTINUATIONS_MAX: usize = 4;
/// Bound the work for a text. A step is a template that is tried, or a byte that is read for a placeholder.
const STEPS_OF_TEXT: usize = 50_000;
const STEPS_PER_BYTE: usize = 1_000;
const SEPARATORS: [&str; 2] = [", ", "; "];

/// The templates of all kinds. Those with more fixed words come first.
pub struct Grammar<'k> {
    beginnings: Vec<Template<'k>>,
    /// Those that begin with another sentence.
    continuations: Vec<Template<'k>>,
    kinds: &'k Kinds,
    attributes: BTreeSet<&'k str>,
}

struct Template<'k> {
    kind: &'k str,
    code: String,
    before: &'k str,
    slots: Vec<Slot<'k>>,
}

impl<'k> Template<'k> {
    fn all_of(kind: &'k Kind) -> impl Iterator<Item = Self> {
        let own = kind.texts.iter().filter_map(|(code, text)| {
            let (before, slots) = split(stored_english(&text.title)?);
            Some(Self { kind: &kind.name, code: code.clone(), before, slots })
        });
        // A service's problem quotes the `without` of an input, but not its full stop.
        let quoted = kind.inputs.iter().enumerate().map(|(index, input)| Self {
            kind: &kind.name,
            code: format!("{WITHOUT}{index}"),
            before: input.without.trim_end_matches('.'),
            slots: Vec::new(),
        });
        own.chain(quoted)
    }

    fn fixed_bytes(&self) -> usize {
        self.before.len() + self.slots.iter().map(|slot| slot.after.len()).sum::<usize>()
    }
}

impl<'k> Grammar<'k> {
    pub fn new(kinds: &'k Kinds) -> Self {
        let mut templates: Vec<_> = kinds.iter().flat_map(Template::all_of).filter(|it| it.fixed_bytes() > 0).collect();
        templates.sort_by_key(|template| Reverse(template.fixed_bytes()));
        let (continuations, beginnings) = templates
            .into_iter()
            .partition(|template| template.before.is_empty() && template.slots[0].format == "text");
        let attributes = kinds.iter().flat_map(|kind| &kind.attributes).map(|it| it.name.as_str()).collect();
        Self { beginnings, continuations, kinds, attributes }
    }

    /// The sentences of `text`, which commas or semicolons separate. Separators, and words that fit no template or
    /// follow too much work, are parts without a code.
    pub fn recognise(&self, text: &str) -> Vec<TextPart> {
        let steps_left = STEPS_OF_TEXT + STEPS_PER_BYTE * text.len();
        let mut search = Search { grammar: self, outer: Vec::new(), steps_left };
        let mut parts = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let part = match SEPARATORS.into_iter().find(|separator| rest.starts_with(separator)) {
                Some(separator) => words(separator),
                None => {
                    search.whole(rest).unwrap_or_else(|| words(&rest[..separators(rest).next().unwrap_or(rest.len())]))
                }
            };
            rest = &rest[part.text.len()..];
            parts.push(part);
        }
        parts
    }

    fn knows(&self, format: &str, argument: &TextArgument) -> bool {
        match format {
            "attribute" => self.attributes.contains(argument.value.as_str()),
            "kind" => argument.names.iter().all(|name| self.kinds.named(name).is_some()),
            _ => true,
        }
    }
}

fn words(text: &str) -> TextPart {
    TextPart { text: text.to_owned(), ..TextPart::default() }
}

/// Where the separators of `text` begin.
fn separators(text: &str) -> impl DoubleEndedIterator<Item = usize> {
    text.match_indices([',', ';']).map(|(index, _)| index).filter(|index| text[index + 1..].starts_with(' '))
}

/// Each method reads the beginning of its text.
struct Search<'g, 'k> {
    grammar: &'g Grammar<'k>,
    /// The templates that the current sentence is nested in.
    outer: Vec<&'g Template<'k>>,
    steps_left: usize,
}

impl<'g, 'k> Search<'g, 'k> {
    /// A sentence that ends with the text, or at a separator.
    fn whole(&mut self, text: &str) -> Option<TextPart> {
        let mut candidate = text;
        loop {
            let sentence = self.sentence(candidate)?;
            let rest = &text[sentence.text.len()..];
            if rest.is_empty() || SEPARATORS.iter().any(|separator| rest.starts_with(separator)) {
                return Some(sentence);
            }
            // A list of names may have taken the first word of the next sentence.
            candidate = &text[..separators(&sentence.text).next_back()?];
        }
    }

    fn sentence(&mut self, text: &str) -> Option<TextPart> {
        if self.outer.len() >= DEPTH_MAX {
            return None;
        }
        let grammar = self.grammar;
        let mut sentence = self.longest(&grammar.beginnings, text, None)?;
        for _ in 0..CONTINUATIONS_MAX {
            let Some(longer) = self.longest(&grammar.continuations, text, Some(&sentence)) else { break };
            sentence = longer;
        }
        Some(sentence)
    }

    /// Of equally long sentences, that with the most fixed words counts. `first` fills the first placeholder.
    fn longest(&mut self, templates: &'g [Template<'k>], text: &str, first: Option<&TextPart>) -> Option<TextPart> {
        self.spend(templates.len())?;
        let fitting = templates.iter().filter_map(|template| self.fit(template, text, first));
        fitting.min_by_key(|sentence| Reverse(sentence.text.len()))
    }

    fn fit(&mut self, template: &'g Template<'k>, text: &str, first: Option<&TextPart>) -> Option<TextPart> {
        let mut rest = text.strip_prefix(template.before)?;
        if self.outer.iter().any(|outer| std::ptr::eq(*outer, template)) {
            return None;
        }
        let mut arguments = BTreeMap::new();
        for (index, slot) in template.slots.iter().enumerate() {
            let argument = match first {
                Some(first) if index == 0 => {
                    rest[first.text.len()..].starts_with(slot.after).then(|| nested(vec![first.clone()]))
                }
                _ if slot.format == "text" => {
                    self.outer.push(template);
                    let list = self.list(rest, slot.after);
                    self.outer.pop();
                    list
                }
                _ => self.value(rest, slot),
            }?;
            rest = &rest[argument.value.len() + slot.after.len()..];
            arguments.insert(slot.name.to_owned(), argument);
        }
        let text = text[..text.len() - rest.len()].to_owned();
        Some(TextPart { text, kind: template.kind.to_owned(), code: template.code.clone(), arguments })
    }

    /// Sentences with commas between them, up to the words `after`.
    fn list(&mut self, text: &str, after: &str) -> Option<TextArgument> {
        let mut parts = Vec::new();
        let mut rest = text;
        loop {
            let sentence = self.sentence(rest)?;
            rest = &rest[sentence.text.len()..];
            parts.push(sentence);
            if rest.starts_with(after) {
                return Some(nested(parts));
            }
            rest = rest.strip_prefix(", ")?;
            parts.push(words(", "));
        }
    }

    /// A value that the words of `slot` follow.
    fn value(&mut self, text: &str, slot: &Slot<'_>) -> Option<TextArgument> {
        self.spend(1)?;
        let (value, rest) = text.split_at(argument::length(text, slot));
        self.spend(value.len())?;
        if value.is_empty() || !rest.starts_with(slot.after) {
            return None;
        }
        argument::read(value, slot.format).filter(|argument| self.grammar.knows(slot.format, argument))
    }

    fn spend(&mut self, steps: usize) -> Option<()> {
        self.steps_left = self.steps_left.saturating_sub(steps);
        (self.steps_left > 0).then_some(())
    }
}

fn nested(parts: Vec<TextPart>) -> TextArgument {
    let value = parts.iter().map(|part| part.text.as_str()).collect();
    TextArgument { value, parts, ..TextArgument::default() }
}
