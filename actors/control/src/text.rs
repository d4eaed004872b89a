//! Names and lists that fit into the texts of twins.

use std::borrow::Borrow;
use std::fmt::Write as _;

use xxhash_rust::xxh3::xxh3_64;

use crate::TEXT_BYTES_MAX;
use crate::kinds::alarm::text;

/// Names are at most this long; the end of a longer one is replaced by a hash.
const NAME_BYTES_MAX: usize = 63;

/// The longest beginning of `text` that has at most so many bytes.
pub fn truncate(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// The first `count` of `names`, and the number of the others: `a, b and 7 more`.
pub fn first_of(names: &[impl Borrow<str>], count: usize) -> String {
    match names.split_at_checked(count) {
        Some((first, others)) if !others.is_empty() => text::and_more(first.join(", "), others.len()),
        _ => names.join(", "),
    }
}

/// A valid name for a record, always the same for the same words.
pub fn record_name(words: &str) -> String {
    let letters = words.chars().map(|sign| if sign.is_ascii_alphanumeric() { sign.to_ascii_lowercase() } else { '-' });
    let name: String = letters.collect();
    let name = name.trim_matches('-');
    if name.len() <= NAME_BYTES_MAX && words.is_ascii() {
        return name.to_owned();
    }
    format!("{:.1$}-{2:016x}", name, NAME_BYTES_MAX - 17, xxh3_64(words.as_bytes()))
}

/// The first few of `count` parts, as far as they fit into a twin's text.
pub fn listed(parts: impl Iterator<Item = String>, count: usize) -> String {
    const LIST_BYTES: usize = TEXT_BYTES_MAX - 32;
    let (mut text, mut left) = (String::new(), count);
    for part in parts {
        let part = truncate(&part, LIST_BYTES);
        if text.len() + part.len() > LIST_BYTES {
            break;
        }
        write!(text, "{}{part}", if text.is_empty() { "" } else { ", " }).expect("a string grows");
        left = left.saturating_sub(1);
    }
    if left > 0 { text::and_more(text, left) } else { text }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_shortened_list_counts_what_it_leaves_out() {
        let lists = [2, 3, 4].map(|count| super::first_of(&["a", "b", "c"], count));
        assert_eq!(lists, ["a, b and 1 more", "a, b, c", "a, b, c"]);
    }
}
