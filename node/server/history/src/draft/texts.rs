//! Stores the strings of a draft (the history rows not yet written to a file) in one buffer, so that a row needs no
//! allocation of its own.

use std::collections::HashMap;
use std::ops::Index;

/// Identifies a string in the buffer that unwritten history rows share. Equal strings may have different ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TextId(u32);

impl TextId {
    pub(crate) const EMPTY: Self = Self(0);
}

#[derive(Clone, Debug)]
pub(crate) struct Texts {
    buffer: String,
    /// Where each text begins in the buffer, and where the last one ends.
    borders: Vec<usize>,
    interned: HashMap<Box<str>, TextId>,
}

impl Default for Texts {
    fn default() -> Self {
        Self { buffer: String::new(), borders: vec![0, 0], interned: HashMap::new() }
    }
}

impl Texts {
    pub(crate) fn bytes(&self) -> usize {
        self.buffer.len()
    }

    pub(super) fn push(&mut self, text: &str) -> TextId {
        let id = u32::try_from(self.borders.len() - 1).expect("a draft has fewer than 2^32 texts");
        self.buffer.push_str(text);
        self.borders.push(self.buffer.len());
        TextId(id)
    }

    /// Stores `text` only once, and returns its id. Use this for texts that recur, such as the names of attributes and
    /// callers.
    pub(super) fn intern(&mut self, text: &str) -> TextId {
        if text.is_empty() {
            return TextId::EMPTY;
        }
        if let Some(id) = self.interned.get(text) {
            return *id;
        }
        let id = self.push(text);
        self.interned.insert(text.into(), id);
        id
    }
}

impl Index<TextId> for Texts {
    type Output = str;

    fn index(&self, TextId(id): TextId) -> &str {
        &self.buffer[self.borders[id as usize]..self.borders[id as usize + 1]]
    }
}
