//! Numbers with decimal points or commas, and with separators of thousands.
//!
//! Most numbers show their decimal mark: `56,15`, `1.234,5`. Only those like `1.100` do not. The other numbers of the
//! file decide for them, and where they do not, the user must.

use std::collections::{BTreeMap, BTreeSet};

use super::Sheet;

/// Separators of thousands that are never decimal marks.
const GROUP_SEPARATORS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum DecimalMark {
    /// 1,100.5
    Point,
    /// 1.100,5
    Comma,
}

impl DecimalMark {
    fn sign(self) -> char {
        if self == Self::Point { '.' } else { ',' }
    }

    fn other(self) -> Self {
        if self == Self::Point { Self::Comma } else { Self::Point }
    }
}

/// The file does not show what a number such as `1.100` means.
#[derive(Debug, thiserror::Error)]
#[error("`{text}` is {point} with --decimal point, and {comma} with --decimal comma: choose one")]
pub struct AmbiguousNumber {
    text: String,
    point: f64,
    comma: f64,
}

/// A number at the start of a cell, such as `1.100` in `1.100 l`.
pub struct Number<'c> {
    /// Without separators of thousands, and with a decimal point.
    pub digits: String,
    /// What follows, such as a unit.
    pub rest: &'c str,
}

/// The decimal marks of a sheet's columns.
#[derive(Default)]
pub struct Numbers {
    /// Those that the column's own numbers show, or that the user has given.
    marks: BTreeMap<usize, DecimalMark>,
    /// The one that all other numbers show, if it fits the file's separator.
    shared: Option<DecimalMark>,
    /// The one that goes with the file's separator.
    default_mark: Option<DecimalMark>,
}

impl Numbers {
    pub(super) fn detect(sheet: &Sheet, columns: &BTreeSet<usize>, given: Option<DecimalMark>) -> anyhow::Result<Self> {
        let converted = columns.iter().filter(|column| sheet.source.has_converted_fractions(**column));
        let mut shown: BTreeSet<_> = converted.map(|column| (*column, DecimalMark::Point)).collect();
        if let Some(given) = given {
            let mark =
                |column: usize| if shown.contains(&(column, DecimalMark::Point)) { DecimalMark::Point } else { given };
            return Ok(Self {
                marks: columns.iter().map(|column| (*column, mark(*column))).collect(),
                ..Self::default()
            });
        }
        let mut rows = sheet.rows()?;
        while !columns.is_empty()
            && let Some((_, row)) = rows.next()?
        {
            shown.extend(columns.iter().filter_map(|column| Some((*column, shown_mark(row.get(*column)?)?))));
        }
        let is_alone = |(column, mark): &(usize, DecimalMark)| !shown.contains(&(*column, mark.other()));
        let marks = shown.iter().copied().filter(is_alone).collect();
        let default_mark = sheet.source.default_mark();
        let first = shown.first().map(|(_, mark)| *mark);
        let is_unanimous = shown.iter().all(|(_, mark)| Some(*mark) == first);
        // Coordinates with decimal points are often pasted into sheets whose other numbers have commas.
        let is_trusted = first == Some(DecimalMark::Comma) || first == default_mark;
        Ok(Self { marks, shared: if is_unanimous && is_trusted { first } else { None }, default_mark })
    }

    /// Lets the mark that some columns show count for all, in a sheet whose columns have the same quantity.
    pub(crate) fn share_mark(&mut self) {
        let first = self.marks.values().next().copied();
        if self.marks.values().all(|mark| Some(*mark) == first) {
            self.shared = self.shared.or(first);
        }
    }

    /// The number with which `cell` begins; `None` if it begins with none.
    pub fn read<'c>(&self, column: usize, cell: &'c str) -> Result<Option<Number<'c>>, AmbiguousNumber> {
        if let Some(plain) = Plain::of(cell)
            && (!plain.is_ambiguous
                || self.marks.get(&column).copied().or(self.shared).or(self.default_mark) == plain.mark)
        {
            return Ok(Some(Number { digits: cell.replace(',', "."), rest: "" }));
        }
        let (text, rest) = split(cell);
        let digits = match (digits(text, DecimalMark::Point), digits(text, DecimalMark::Comma)) {
            (Some(point), Some(comma)) if point != comma => {
                let default_mark = self.default_mark.filter(|mark| text.contains(mark.sign()));
                match self.marks.get(&column).copied().or(self.shared).or(default_mark) {
                    Some(DecimalMark::Point) => point,
                    Some(DecimalMark::Comma) => comma,
                    None => {
                        let [point, comma] = [point, comma].map(|digits| digits.parse().expect("checked digits"));
                        return Err(AmbiguousNumber { text: text.to_owned(), point, comma });
                    }
                }
            }
            (Some(digits), _) | (None, Some(digits)) => digits,
            (None, None) => return Ok(None),
        };
        Ok(Some(Number { digits, rest }))
    }
}

/// A cell that has only digits and at most one mark between them. Most cells are such, and need no further parsing.
struct Plain {
    mark: Option<DecimalMark>,
    /// The mark may also separate thousands.
    is_ambiguous: bool,
}

impl Plain {
    /// Longer cells take the general path, which checks that they are finite.
    const BYTES: usize = 32;

    fn of(cell: &str) -> Option<Self> {
        let whole = cell.bytes().take_while(u8::is_ascii_digit).count();
        if whole == 0 || cell.len() > Self::BYTES {
            return None;
        }
        let (mark, fraction) = match &cell.as_bytes()[whole..] {
            [] => return Some(Self { mark: None, is_ambiguous: false }),
            [b'.', fraction @ ..] => (DecimalMark::Point, fraction),
            [b',', fraction @ ..] => (DecimalMark::Comma, fraction),
            _ => return None,
        };
        let is_ambiguous = fraction.len() == 3 && whole <= 3 && !cell.starts_with('0');
        let is_plain = !fraction.is_empty() && fraction.iter().all(u8::is_ascii_digit);
        is_plain.then_some(Self { mark: Some(mark), is_ambiguous })
    }
}

/// The mark of a cell that is a number with only one of them.
fn shown_mark(cell: &str) -> Option<DecimalMark> {
    if let Some(plain) = Plain::of(cell) {
        return if plain.is_ambiguous { None } else { plain.mark };
    }
    if !cell.contains(['.', ',']) {
        return None;
    }
    let (text, _) = split(cell);
    match (digits(text, DecimalMark::Point), digits(text, DecimalMark::Comma)) {
        (Some(_), None) => Some(DecimalMark::Point),
        (None, Some(_)) => Some(DecimalMark::Comma),
        _ => None,
    }
}

/// Splits `1.100,5 l` after its last digit.
fn split(cell: &str) -> (&str, &str) {
    let is_of_number =
        |sign: char| sign.is_ascii_digit() || "+-−.,eE".contains(sign) || GROUP_SEPARATORS.contains(&sign);
    let start = cell.split(|sign| !is_of_number(sign)).next().unwrap_or_default();
    let (text, rest) = cell.split_at(start.trim_end_matches(|sign: char| !sign.is_ascii_digit()).len());
    (text, rest.trim())
}

/// `text` in the form that Rust parses, if it is a number with this decimal mark.
fn digits(text: &str, mark: DecimalMark) -> Option<String> {
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let (sign, text) = match text.strip_prefix(['-', '−']) {
        Some(text) => ("-", text),
        None => ("", text.strip_prefix('+').unwrap_or(text)),
    };
    let (text, exponent) = text.split_at(text.find(['e', 'E']).unwrap_or(text.len()));
    let (whole, fraction) = text.split_once(mark.sign()).unwrap_or((text, ""));
    let groups: Vec<_> = whole.split(|sign| sign == mark.other().sign() || GROUP_SEPARATORS.contains(&sign)).collect();
    if let [first, _, ..] = groups[..] {
        let is_first = (1..=3).contains(&first.len()) && !first.starts_with('0');
        if !is_first || groups[1..].iter().any(|group| group.len() != 3) || !exponent.is_empty() {
            return None;
        }
    }
    let point = if fraction.is_empty() { "" } else { "." };
    let digits = format!("{sign}{}{point}{fraction}{exponent}", groups.concat());
    (is_digits(fraction) && digits.parse().is_ok_and(f64::is_finite)).then_some(digits)
}

/// Such as `1,40580E+09`. `12e34` is not, since it may be a hexadecimal id.
pub fn is_scientific(id: &str) -> bool {
    id.contains(['e', 'E']) && id.contains(['+', '.', ',']) && id.trim().replace(',', ".").parse::<f64>().is_ok()
}

/// Rounds to the 15 digits that spreadsheets keep, which removes the error of a multiplication.
pub(crate) fn rounded(number: f64) -> f64 {
    // Dividing two exact numbers gives the same result as parsing the digits, and is much quicker than printing them.
    let mut scale = 1.0;
    while number.abs() * scale < 1e14 && scale < 1e22 {
        scale *= 10.0;
    }
    let scaled = number * scale;
    let has_15_digits = (1e14..1e15).contains(&scaled.abs()) || number == 0.0;
    if has_15_digits && (scaled - scaled.round()).abs() < 0.3 {
        return scaled.round() / scale;
    }
    format!("{number:.14e}").parse().unwrap_or(number)
}
