//! Reads the value of a placeholder by its format, such as `name` or `duration`. Pure.

use jiff::Timestamp;
use kvarter_api::v1::TextArgument;
use kvarter_control::template::Slot;

const UNITS: [(&str, u32); 3] = [(" s", 1), (" min", 60), (" h", 3_600)];

/// Bytes of the value with which `text` begins; 0 if there is none.
pub(super) fn length(text: &str, slot: &Slot<'_>) -> usize {
    let rest = match slot.format {
        "word" | "detail" if slot.after.is_empty() => Some(""),
        "word" | "detail" => Some(&text[text.find(slot.after).unwrap_or(text.len())..]),
        "name" | "district" => after_names(text, slot.after),
        "attribute" => skip(text, is_in_word),
        "kind" => after_kinds(text),
        "value" => skip(text, |sign| is_in_word(sign) || sign == '-').map(after_decimals),
        "duration" => after_digits(text).and_then(|rest| UNITS.iter().find_map(|(unit, _)| rest.strip_prefix(unit))),
        "time" => skip(text, |sign| sign.is_ascii_digit() || "-T:.".contains(sign)).and_then(|it| it.strip_prefix('Z')),
        _ => after_digits(text.strip_prefix('-').unwrap_or(text)).map(after_decimals),
    };
    rest.map_or(0, |rest| text.len() - rest.len())
}

/// Takes a `value` of the [`length`] that its format allows. `None`: it is not valid.
pub(super) fn read(value: &str, format: &str) -> Option<TextArgument> {
    let mut argument = TextArgument { value: value.to_owned(), ..TextArgument::default() };
    match format {
        "name" | "district" => {
            let (names, count) =
                value.strip_suffix(" more").and_then(|it| it.rsplit_once(" and ")).unwrap_or((value, "0"));
            argument.names = names.split(", ").map(str::to_owned).collect();
            argument.omitted_count = count.parse().ok()?;
        }
        "kind" => argument.names = value.split(" or ").map(str::to_owned).collect(),
        "duration" => {
            let (count, unit_s) = UNITS.iter().find_map(|(unit, unit_s)| Some((value.strip_suffix(unit)?, unit_s)))?;
            argument.seconds = count.parse::<u32>().ok()?.checked_mul(*unit_s)?;
        }
        "time" if value.parse::<Timestamp>().is_err() => return None,
        _ => {}
    }
    Some(argument)
}

/// What follows one or more such signs.
fn skip(text: &str, is_wanted: impl Fn(char) -> bool) -> Option<&str> {
    let rest = text.trim_start_matches(is_wanted);
    (rest.len() < text.len()).then_some(rest)
}

fn is_in_word(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || sign == '_'
}

fn after_digits(text: &str) -> Option<&str> {
    skip(text, |sign| sign.is_ascii_digit())
}

fn after_decimals(text: &str) -> &str {
    text.strip_prefix('.').and_then(after_digits).unwrap_or(text)
}

/// Such as `pump or valve`.
fn after_kinds(text: &str) -> Option<&str> {
    let mut rest = skip(text, is_in_word)?;
    while let Some(further) = rest.strip_prefix(" or ").and_then(|next| skip(next, is_in_word)) {
        rest = further;
    }
    Some(rest)
}

/// Such as `a, quay/b and 7 more`. `words` follow them in the template, and may look like a further name.
fn after_names<'t>(text: &'t str, words: &str) -> Option<&'t str> {
    let has_ended = |rest: &str| words.len() > ", ".len() && rest.starts_with(words);
    let mut rest = after_name(text)?;
    while !has_ended(rest)
        && let Some(further) = rest.strip_prefix(", ").and_then(after_name)
    {
        rest = further;
    }
    let after_count = rest.strip_prefix(" and ").and_then(after_digits).and_then(|it| it.strip_prefix(" more"));
    Some(after_count.unwrap_or(rest))
}

fn after_name(text: &str) -> Option<&str> {
    let is_in_name = |sign: char| sign.is_ascii_lowercase() || sign.is_ascii_digit() || sign == '-';
    let rest = skip(text, is_in_name)?;
    Some(rest.strip_prefix('/').and_then(|device| skip(device, is_in_name)).unwrap_or(rest))
}
