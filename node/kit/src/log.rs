//! What a client tells its operator, on standard error.

use std::cell::RefCell;
use std::fmt::Display;
use std::io::Write as _;

thread_local! {
    static LABEL: RefCell<String> = const { RefCell::new(String::new()) };
}

pub fn log(line: impl Display) {
    let label = label();
    let separator = if label.is_empty() { "" } else { ": " };
    let line = format!("{label}{separator}{}\n", printable(&line.to_string(), usize::MAX));
    // A connector goes on if nobody reads its log.
    drop(std::io::stderr().write_all(line.as_bytes()));
}

/// Begins each further line of this thread with `label`, since many parts share one log.
pub fn label_log(label: &str) {
    LABEL.set(label.to_owned());
}

pub(crate) fn label() -> String {
    LABEL.with_borrow(String::clone)
}

/// `text` on one line and without control characters, shortened to at most `bytes_max`.
pub fn printable(text: &str, bytes_max: usize) -> String {
    const ELLIPSIS: char = '…';
    let is_cut = text.len() > bytes_max;
    let end = if is_cut { text.floor_char_boundary(bytes_max - ELLIPSIS.len_utf8()) } else { text.len() };
    let kept = text[..end].chars().map(|character| if character.is_control() { ' ' } else { character });
    kept.chain(is_cut.then_some(ELLIPSIS)).collect()
}

/// `1 trip`, `2 trips`
pub fn counted(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_cannot_control_a_terminal_or_exceed_its_limit() {
        assert_eq!(printable("a\u{1b}[2J\nb", 20), "a [2J b");
        assert_eq!(printable("ææææ", 6), "æ…");
    }
}
