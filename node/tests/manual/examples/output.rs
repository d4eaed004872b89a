//! Compares what a command printed with what a page shows.

/// Stands for any text within a line. Alone in a line, it stands for any number of lines.
const ELLIPSIS: &str = "…";

/// A command may fail only if the page shows its error. Without any output shown, it must only succeed.
pub(super) fn is_as_shown(shown: &[String], printed: &str, is_success: bool) -> bool {
    let shown = normalise(shown.iter().map(String::as_str));
    if shown.iter().all(|line| line == ELLIPSIS) {
        return is_success;
    }
    (is_success || shown.iter().any(|line| line.to_lowercase().starts_with("error:")))
        && lines_match(&shown, &normalise(printed.lines()))
}

/// The widths of columns depend on their values, so spaces and empty lines do not count.
fn normalise<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<String> {
    let lines = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.filter(|line| !line.is_empty()).collect()
}

fn lines_match(shown: &[String], printed: &[String]) -> bool {
    match shown {
        [] => printed.is_empty(),
        [first, rest @ ..] if first == ELLIPSIS => (0..=printed.len()).any(|skip| lines_match(rest, &printed[skip..])),
        [first, rest @ ..] => {
            printed.first().is_some_and(|line| line_matches(first, line)) && lines_match(rest, &printed[1..])
        }
    }
}

fn line_matches(shown: &str, printed: &str) -> bool {
    let Some((before, after)) = shown.split_once(ELLIPSIS) else { return shown == printed };
    let Some(rest) = printed.strip_prefix(before.trim_end()) else { return false };
    let mut starts = rest.char_indices().map(|(index, _)| index).chain([rest.len()]);
    starts.any(|start| line_matches(after.trim_start(), &rest[start..]))
}

#[test]
fn an_ellipsis_stands_for_text_or_for_lines() {
    let matches = |shown: &str, printed| {
        let shown: Vec<_> = shown.lines().map(str::to_owned).collect();
        is_as_shown(&shown, printed, true)
    };
    assert!(matches("lamp-1  … %  on", "lamp-1 40 % on\n"));
    assert!(matches("a\n…\nd…", "a\nb\nc\nd"));
    assert!(matches("", "anything"));
    assert!(!matches("lamp-1 … % on", "lamp-1 40 % off"));
    assert!(!matches("a…", "a\nb"));
    assert!(!matches("a\n…\nd", "a\nd\ne"));
}

#[test]
fn a_command_may_fail_only_if_the_page_shows_how() {
    assert!(is_as_shown(&["error: …".to_owned()], "error: no such twin", false));
    assert!(!is_as_shown(&[ELLIPSIS.to_owned()], "error: no such twin", false));
    assert!(!is_as_shown(&[], "", false));
}
