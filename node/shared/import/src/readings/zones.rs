//! Finds the time zone that a heading, a title row or a cell states. Pure.

use jiff::SignedDuration;
use jiff::tz::{Offset, TimeZone};
use kvarter_conventions::time::as_f64::HOUR_S;
use kvarter_kit::time;

use crate::devices::{Heading, plain};

/// That of Kiritimati.
const OFFSET_HOURS_MAX: f64 = 14.0;
/// Abbreviations that mean one offset from UTC, in hours.
const FIXED: [(&str, i8); 6] = [("CEST", 2), ("MESZ", 2), ("EEST", 3), ("BST", 1), ("EDT", -4), ("PDT", -7)];
/// Those that people also write for a zone with its summer time.
const SEASONAL: [(&str, &str); 3] = [("CET", "Europe/Berlin"), ("MEZ", "Europe/Berlin"), ("EET", "Europe/Helsinki")];
/// Those that mean different offsets in different places or seasons.
const UNCLEAR: [&str; 14] =
    ["EST", "CST", "CDT", "MST", "MDT", "PST", "AST", "IST", "JST", "MSK", "AEST", "AEDT", "NZST", "NZDT"];
/// As [`plain`] gives them.
const LABELS: [&str; 3] = ["timezone", "tidszone", "zeitzone"];
const LOCAL: [&str; 2] = ["local", "lokal"];
const DANISH: [&str; 5] = ["dansktid", "danishtime", "hourdk", "copenhagen", "koebenhavn"];
const WITHOUT_SUMMER_TIME: [&str; 6] =
    ["normaltid", "vintertid", "standardtime", "wintertime", "udensommertid", "nodst"];
/// Words that `utc` may be joined to.
const NEIGHBOURS: [&str; 7] = ["time", "hour", "date", "dato", "tid", "stamp", "offset"];

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Stated {
    Zone(TimeZone),
    /// The city's zone.
    Local,
    /// The city's offset in winter, all year.
    StandardTime,
    /// The text is about a zone, but does not say which one the times have.
    Unclear,
}

/// What the heading of a column of times says, such as `HourUTC`, `Date Time GMT+01:00` or `Time (Europe/London)`.
pub(super) fn of_heading(text: &str) -> Option<Stated> {
    let bracketed = Heading::new(text).unit.filter(|_| text.ends_with([')', ']']));
    let exact = bracketed.and_then(|inside| signed_offset(&inside).or_else(|| TimeZone::get(&inside).ok()));
    let has_z = text.rsplit([' ', '_', '(', '[']).next().is_some_and(|last| last.trim_end_matches([')', ']']) == "Z");
    exact.or(has_z.then_some(TimeZone::UTC)).map(Stated::Zone).or_else(|| mentioned(text))
}

/// What a row above the header says, such as `Time zone: UTC+1`.
pub(super) fn of_title(text: &str) -> Option<Stated> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_clock = |word: &str| word.contains(':') && word.starts_with(|first: char| first.is_ascii_digit());
    // `Exported 2026-12-01 10:00 UTC` may or may not hold for the rows.
    if words.windows(2).any(|pair| is_clock(pair[0]) && mentioned(pair[1]).is_some()) {
        return Some(Stated::Unclear);
    }
    let plain_text = plain(text);
    let has_label = LABELS.iter().any(|label| plain_text.contains(label));
    if !has_label {
        // A town's name in a title is no statement about times.
        let names_town = ["copenhagen", "koebenhavn"].iter().any(|town| plain_text.contains(town));
        return if names_town {
            named(text).or_else(|| by_utc(text).map(|_| Stated::Unclear))
        } else {
            mentioned(text)
        };
    }
    let offset = words.last().and_then(|last| signed_offset(last)).map(Stated::Zone);
    mentioned(text).or(offset).or(Some(Stated::Unclear))
}

/// A cell that is a zone and nothing else: `UTC+1`, `+01:00`, `CEST`, `Europe/Copenhagen`.
pub(super) fn of_cell(text: &str) -> Option<TimeZone> {
    if text == "Z" {
        return Some(TimeZone::UTC);
    }
    if text.starts_with(['+', '-']) {
        return signed_offset(text);
    }
    let is_one_word = !text.contains(' ') || text.starts_with("UTC") || text.starts_with("GMT");
    match named(text).or_else(|| by_utc(text)).or_else(|| abbreviated(text)) {
        Some(Stated::Zone(zone)) if is_one_word => Some(zone),
        _ => None,
    }
}

/// Whether the text names a zone's standard time, although people also write it in summer.
pub(super) fn is_seasonal(text: &str) -> bool {
    SEASONAL.iter().any(|(name, _)| *name == text)
}

/// `2`, `5,5`, `+1:00` or `+0200`.
pub(super) fn read_offset(text: &str) -> Option<TimeZone> {
    let (sign, digits) = match text.strip_prefix(['-', '−']) {
        Some(digits) => (-1.0, digits),
        None => (1.0, text.strip_prefix('+').unwrap_or(text)),
    };
    let is_compact = digits.len() == 4 && digits.bytes().all(|byte| byte.is_ascii_digit());
    let (hours, minutes) =
        if is_compact { digits.split_at(2) } else { digits.split_once(':').unwrap_or((digits, "0")) };
    let hours = hours.trim().replace(',', ".").parse::<f64>().ok()? + minutes.parse::<f64>().ok()? / 60.0;
    if hours > OFFSET_HOURS_MAX {
        return None;
    }
    let offset = SignedDuration::try_from_secs_f64(sign * hours * HOUR_S).ok()?;
    Some(Offset::try_from(offset).ok()?.to_time_zone())
}

fn signed_offset(text: &str) -> Option<TimeZone> {
    if text.starts_with(['+', '-', '−']) { read_offset(text) } else { None }
}

fn mentioned(text: &str) -> Option<Stated> {
    let plain_text = plain(text);
    let has = |words: &[&str]| words.iter().any(|word| plain_text.contains(word));
    if let Some(stated) = named(text) {
        return Some(stated);
    }
    if is_name_in_windows(text) && !has(&DANISH) {
        return Some(Stated::Unclear);
    }
    if has(&WITHOUT_SUMMER_TIME) {
        return by_utc(text).or(Some(Stated::StandardTime));
    }
    // Windows calls a zone with summer time `(UTC+01:00) Brussels, Copenhagen, Madrid, Paris`.
    if has(&DANISH) {
        return time::parse_zone("Europe/Copenhagen").ok().map(Stated::Zone);
    }
    let is_local = has(&LOCAL) && has(&["tid", "time"]);
    by_utc(text).or_else(|| abbreviated(text)).or(is_local.then_some(Stated::Local))
}

/// `Eastern Standard Time` or `(UTC+01:00) Amsterdam, Berlin`. Both may have summer time.
fn is_name_in_windows(text: &str) -> bool {
    let before = text.split_once(" Standard Time").and_then(|(before, _)| before.rsplit([' ', '(', '[']).next());
    let is_region = |word: &str| {
        word.starts_with(char::is_uppercase) && !word.ends_with(':') && !["Local", "Danish"].contains(&word)
    };
    let towns =
        text.split_once("(UTC").or_else(|| text.split_once("(GMT")).and_then(|(_, rest)| rest.split_once("0) "));
    before.is_some_and(is_region) || towns.is_some_and(|(_, towns)| towns.starts_with(char::is_uppercase))
}

/// By its name in the IANA database.
fn named(text: &str) -> Option<Stated> {
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && !"/_+-".contains(sign));
    let mut names =
        words.filter(|word| word.contains('/') && word.starts_with(|first: char| first.is_ascii_alphabetic()));
    names.find_map(|name| TimeZone::get(name).ok()).map(Stated::Zone)
}

/// `UTC` or `GMT`, perhaps with an offset, and also as a part of a name such as `HourUTC`.
fn by_utc(text: &str) -> Option<Stated> {
    let lower = text.to_ascii_lowercase();
    let is_word = |start: &usize| {
        let (before, after) = (&lower[..*start], &lower[start + 3..]);
        let is_hump = text[..*start].ends_with(char::is_lowercase) && text[*start..].starts_with(char::is_uppercase);
        let begins =
            is_hump || !before.ends_with(char::is_alphabetic) || NEIGHBOURS.iter().any(|it| before.ends_with(it));
        begins && (!after.starts_with(char::is_alphabetic) || NEIGHBOURS.iter().any(|it| after.starts_with(it)))
    };
    let start = lower.match_indices("utc").chain(lower.match_indices("gmt")).map(|(start, _)| start).find(is_word)?;
    let rest = lower[start + 3..].trim_start_matches([' ', '_']);
    let labelled =
        rest.trim_start_matches('-').strip_prefix("offset").map(|rest| rest.trim_start_matches([' ', ':', '=']));
    let offset = labelled.unwrap_or(rest).replace('–', "-").replace("+ ", "+").replace("- ", "-");
    let number =
        offset.split(|sign: char| !sign.is_ascii_digit() && !"+-−:.,".contains(sign)).next().unwrap_or_default();
    let number = number.trim_end_matches(|sign: char| !sign.is_ascii_digit());
    if labelled.is_none() && !number.starts_with(['+', '-', '−']) {
        return Some(Stated::Zone(TimeZone::UTC));
    }
    Some(read_offset(number).map_or(Stated::Unclear, Stated::Zone))
}

fn abbreviated(text: &str) -> Option<Stated> {
    let words: Vec<&str> = text.split(|sign: char| !sign.is_ascii_alphabetic()).collect();
    // As in `time_cet` and `HourCET`.
    let has = |name: &str| {
        let is_hump = |word: &str| word.strip_suffix(name).is_some_and(|rest| rest.ends_with(char::is_lowercase));
        words.iter().any(|word| *word == name || is_hump(word)) || text.ends_with(&format!("_{}", name.to_lowercase()))
    };
    if let Some((_, name)) = SEASONAL.iter().find(|(name, _)| has(name)) {
        return time::parse_zone(name).ok().map(Stated::Zone);
    }
    let fixed = FIXED.iter().find(|(name, _)| has(name));
    let fixed = fixed.map(|(_, hours)| Stated::Zone(Offset::constant(*hours).to_time_zone()));
    fixed.or_else(|| UNCLEAR.iter().any(|name| has(name)).then_some(Stated::Unclear))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_may_have_summer_time_is_no_fixed_offset() {
        for name in ["Eastern Standard Time", "Romance Standard Time", "(UTC+01:00) Amsterdam, Berlin, Bern"] {
            assert_eq!(of_title(&format!("Time zone: {name}")), Some(Stated::Unclear), "{name}");
        }
        assert_eq!(of_title("Time zone: Local Standard Time"), Some(Stated::StandardTime));
        assert_eq!(of_heading("Time UTC–5"), read_offset("-5").map(Stated::Zone));
    }
}
