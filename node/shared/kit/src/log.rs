//! A client's log for its operator, on standard error.

use std::cell::RefCell;
use std::fmt::Display;
use std::io::Write as _;

thread_local! {
    static LABEL: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Within a trace, the line ends with the ids of the current span.
pub fn log(line: impl Display) {
    // A connector goes on if nobody reads its log.
    drop(std::io::stderr().write_all(format_line(&line.to_string()).as_bytes()));
}

fn format_line(text: &str) -> String {
    let label = label();
    let separator = if label.is_empty() { "" } else { ": " };
    let ids =
        kvarter_trace::current_context().map(|ids| format!(" trace_id={} span_id={}", ids.trace_id(), ids.span_id()));
    format!("{label}{separator}{}{}\n", printable(text, usize::MAX), ids.unwrap_or_default())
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

/// Joins the first `shown_max` of `names`, and gives the number of the others: `a, b and 7 more`.
pub fn listed(names: impl IntoIterator<Item = impl Display>, shown_max: usize) -> String {
    let mut names = names.into_iter();
    let shown: Vec<String> = names.by_ref().take(shown_max).map(|name| name.to_string()).collect();
    match names.count() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use kvarter_trace::{Span, SpanKind};

    use super::*;

    #[test]
    fn a_long_list_of_names_ends_with_the_number_of_the_others() {
        assert_eq!(listed(["a", "b"], 2), "a, b");
        assert_eq!(listed(["a", "b", "c", "d"], 2), "a, b and 2 more");
    }

    #[test]
    fn a_line_within_a_trace_has_its_ids() {
        assert_eq!(format_line("sent"), "sent\n");
        let traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        let _current = Span::entry("write", SpanKind::Client, traceparent).enter();
        assert_eq!(format_line("sent"), "sent trace_id=0af7651916cd43dd8448eb211c80319c span_id=b7ad6b7169203331\n");
    }

    #[test]
    fn foreign_text_cannot_control_a_terminal_or_exceed_its_limit() {
        assert_eq!(printable("a\u{1b}[2J\nb", 20), "a [2J b");
        assert_eq!(printable("ææææ", 6), "æ…");
    }
}
