//! Reads the values under one heading for the devices of one kind: finds their attribute, and converts their unit. Pure.

use std::cell::RefCell;
use std::collections::BTreeSet;

use jiff::tz::TimeZone;
use kvarter_api::v1::{Attribute, Kind, Value, ValueType};
use kvarter_conventions::unit_symbol;
use kvarter_kit::unit;
use kvarter_model::Summary;

use super::ReadingsOptions;
use super::units::{self, TitleUnit};
use super::vocabulary::{self, BusRecord};
use crate::devices::Heading;
use crate::remark::Remark;
use crate::sheet::{Numbers, rounded};
use crate::value;

/// What programs write where they have no value, in lower case, between bars.
const MISSING: &str = "-|--|---|–|—|?|.|*|\\n|na|n/a|n.a.|#n/a|#i/t|nan|null|(null)|none|nil|unavailable|not available|unknown|\
    undefined|missing|no data|nodata|no value|invalid|bad|error|err|offline|#value!|#div/0!|#værdi!|#division/0!|ukendt|\
    mangler|manglende|ingen data|utilgængelig|ikke tilgængelig|ugyldig|fejl";
/// Units that say that a share is no percentage.
const FRACTION: [&str; 4] = ["1", "0-1", "fraction", "andel"];
/// With so many percentages, and none above 1, they are probably fractions.
const PERCENTAGES_MIN: usize = 10;
/// With `--skip-invalid`, one value in so many may be out of range without saying anything about the unit.
const VALUES_PER_OUTLIER: usize = 100;
/// Units of a mean rate, each with the unit of what it amounts to in an hour.
const RATES: [(&str, &str); 2] = [("kW", "kWh"), ("m3/h", "m3")];
/// A column has few units, and looking one up takes longer than reading a number.
const REMEMBERED_UNITS: usize = 32;

/// How numbers in some unit become those of an attribute.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Conversion {
    factor: f64,
    /// They are mean rates, so the factor gives the use in an hour.
    is_rate: bool,
}

/// A cell's value in the unit of its attribute.
pub(super) struct Converted {
    pub(super) value: Value,
    /// It is the use per hour during an interval.
    pub(super) is_rate: bool,
}

#[derive(Default)]
pub(super) struct Values {
    /// Of the column, or the name in the rows.
    pub(super) heading: String,
    pub(super) kind: String,
    pub(super) attribute: Attribute,
    /// The same, but values out of range are read too, as from a gateway.
    unbounded: Attribute,
    /// From `--unit`.
    given_unit: Option<String>,
    heading_unit: Option<String>,
    /// Those of the title rows that may be meant for these values, each with another factor.
    title_units: Vec<String>,
    /// What the file states for the first value, if `--unit` says something else.
    overridden_unit: Option<String>,
    pub(super) is_counter: bool,
    /// Each value is the use in an interval.
    pub(super) is_use: bool,
    pub(super) statistics: Statistics,
    conversions: RefCell<Vec<(String, Option<Conversion>)>>,
}

#[derive(Default)]
pub(super) struct Statistics {
    pub(super) count: usize,
    /// The lowest and the highest number, in the attribute's unit.
    pub(super) range: Option<(f64, f64)>,
    pub(super) out_of_range: usize,
    /// Those out of range that the file itself marks. They say nothing about the unit.
    marked_out_of_range: usize,
    pub(super) uncertain: usize,
    pub(super) estimated: usize,
    /// Some numbers were mean rates.
    pub(super) has_rates: bool,
    /// Line and number.
    first_out_of_range: Option<(u64, f64)>,
    /// Those in range. They fit any unit, so they say nothing about it.
    zeros: usize,
    /// The units of the file that differ from the attribute's.
    pub(super) converted_from: BTreeSet<String>,
    /// Neither the file nor `--unit` gave the unit of some number.
    pub(super) is_unit_assumed: bool,
}

impl Values {
    /// The error says why these values are left out. `titles` are the units that title rows state for the whole file.
    pub(super) fn new(
        text: &str,
        kind: &Kind,
        options: &ReadingsOptions,
        titles: &[TitleUnit],
    ) -> Result<Self, String> {
        let heading = Heading::new(text);
        let map = options.mappings();
        let attribute = find_attribute(&heading, kind, &map).ok_or_else(|| explain_unknown(&heading, kind, options))?;
        Self::of(attribute, text, kind, options, titles)
    }

    /// Like [`Values::new`], for a description such as `Active Import Interval (kW)`. The attribute that the options have
    /// `given` the values counts, unless the description says that they flow in the other direction.
    pub(super) fn described(
        text: &str,
        given: Option<&str>,
        kind: &Kind,
        options: &ReadingsOptions,
        titles: &[TitleUnit],
    ) -> Result<Self, String> {
        let heading = Heading::new(text);
        let is_mapped = options.mappings().iter().any(|(_, name)| heading.is_named(name));
        let name = match (vocabulary::direction(text), given) {
            _ if is_mapped => None,
            (Some(vocabulary::IMPORT), Some(given)) if !given.eq_ignore_ascii_case(vocabulary::EXPORT) => Some(given),
            (direction, given) => direction.or(given),
        };
        match kind.attributes.iter().find(|known| name.is_some_and(|name| known.name.eq_ignore_ascii_case(name))) {
            Some(attribute) => Self::of(attribute, text, kind, options, titles),
            None => Self::new(text, kind, options, titles),
        }
    }

    fn of(
        attribute: &Attribute,
        text: &str,
        kind: &Kind,
        options: &ReadingsOptions,
        titles: &[TitleUnit],
    ) -> Result<Self, String> {
        if attribute.derived {
            return Err(format!(
                "`{text}` is computed by a {}",
                if attribute.formula.is_empty() { "service" } else { "formula" }
            ));
        }
        if attribute.property {
            return Err(format!("`{text}` is a property: set it with `kvarter twin import`"));
        }
        let given = options.given_units().into_iter().find(|(name, _)| name.eq_ignore_ascii_case(&attribute.name));
        let compiled = kvarter_records::conversion::kind_from_public(kind).map_err(|invalid| invalid.to_string())?;
        let is_counter = compiled.attribute_named(&attribute.name).is_some_and(|it| it.summary() == Summary::Counter);
        let mut values = Self {
            heading: text.to_owned(),
            kind: kind.name.clone(),
            attribute: attribute.clone(),
            unbounded: Attribute { minimum: None, maximum: None, ..attribute.clone() },
            given_unit: given.map(|(_, unit)| unit),
            is_counter,
            is_use: is_counter && options.per_interval,
            ..Self::default()
        };
        for TitleUnit { unit, is_labelled, .. } in titles {
            let conversion = values.conversion(unit);
            // A title that mentions a power beside an energy is about something else, such as the size of the connection.
            let is_aside = !is_labelled
                && conversion.is_some_and(|it| it.is_rate)
                && titles.iter().any(|other| values.factor(&other.unit).is_some());
            if conversion.is_some()
                && !is_aside
                && values.title_units.iter().all(|it| values.conversion(it) != conversion)
            {
                values.title_units.push(unit.clone());
            }
        }
        if !text.eq_ignore_ascii_case(&attribute.name) {
            values.heading_unit = values.best_of(&units::of_heading(text)).map(str::to_owned);
        }
        Ok(values)
    }

    /// The first unit that can be converted, or else the first. A title's unit counts before a letter that cannot.
    fn best_of<'u>(&self, units: &'u [String]) -> Option<&'u str> {
        let convertible = units.iter().find(|unit| self.conversion(unit).is_some());
        let other = || units.iter().find(|unit| self.title_units.is_empty() || !units::is_initial(unit));
        convertible.or_else(other).map(String::as_str)
    }

    /// Whether its numbers are converted from a unit that a title or a row gives, and not its heading.
    pub(super) fn is_converted_by_title(&self) -> bool {
        self.heading_unit.is_none() && !self.statistics.converted_from.is_empty()
    }

    /// Whether `--unit` sets the unit, whatever the file says.
    pub(super) fn has_given_unit(&self) -> bool {
        self.given_unit.is_some()
    }

    pub(super) fn override_warning(&self) -> Option<String> {
        let (given, stated) = self.given_unit.as_ref().zip(self.overridden_unit.as_ref())?;
        Some(format!("--unit reads `{}` as {given}, but the file states {stated}", self.heading))
    }

    /// Whether a unit from a column beside several columns of numbers is meant for these.
    pub(super) fn takes(&self, unit: &str) -> bool {
        let own = self.heading_unit.as_ref().and_then(|own| self.conversion(own));
        self.conversion(unit).is_some_and(|conversion| own.is_none_or(|own| own == conversion))
    }

    /// `None`: the cell says that there is not a value.
    pub(super) fn read(&mut self, cell: Cell<'_>, zone: &TimeZone) -> Result<Option<Converted>, String> {
        let is_number = value::is_quantity(&self.attribute);
        let read = if is_number {
            self.read_number(cell, zone)
        } else {
            value::read(&self.unbounded, cell.text, zone).map(|value| Converted { value, is_rate: false })
        };
        match read {
            Ok(read) if self.is_use && read.value.number().is_some_and(|used| used < 0.0) => {
                Err(format!("`{}`: `{}` is below 0, and a counter cannot fall", self.heading, cell.text))
            }
            Ok(read) => Ok(Some(read)),
            Err(_) if is_missing(cell.text) => Ok(None),
            Err(error) => Err(format!("`{}`: {error}", self.heading)),
        }
    }

    /// The unit that the file gives to a number without one in its cell. Fails if the file contradicts itself.
    fn stated_unit<'u>(&'u self, cell: Cell<'u>) -> Result<Option<&'u str>, String> {
        let row_unit = Some(cell.row_unit).filter(|unit| !unit.is_empty());
        let stated = [row_unit, self.best_of(cell.column_units), self.heading_unit.as_deref()];
        let mut stated = stated.into_iter().flatten();
        let (unit, other) = match stated.next() {
            Some(unit) => {
                let differs = |other: &&str| {
                    self.conversion(unit).zip(self.conversion(other)).is_some_and(|(one, two)| one != two)
                };
                (Some(unit), stated.find(differs))
            }
            None => (self.title_units.first().map(String::as_str), self.title_units.get(1).map(String::as_str)),
        };
        match unit.zip(other) {
            Some((unit, other)) => Err(format!(
                "the file has both `{unit}` and `{other}`: choose with --unit {}=UNIT",
                self.attribute.name
            )),
            None => Ok(unit),
        }
    }

    fn read_number(&mut self, cell: Cell<'_>, zone: &TimeZone) -> Result<Converted, Remark> {
        let number = cell.numbers.read(cell.column, cell.text).map_err(|ambiguous| ambiguous.to_string())?;
        let number = number.ok_or_else(|| format!("`{}` is not a number", cell.text))?;
        if let Some(given) = self.given_unit.as_ref().filter(|_| self.statistics.count == 0) {
            let stated = self.stated_unit(cell).ok().flatten();
            let differs = |stated: &&str| self.conversion(stated).is_some_and(|it| Some(it) != self.conversion(given));
            self.overridden_unit = stated.filter(differs).map(str::to_owned);
        }
        let from = match (number.rest, &self.given_unit) {
            ("", Some(given)) => Some(given.as_str()),
            ("", None) => self.stated_unit(cell)?,
            (own, _) => Some(own),
        };
        let Some(from) = from else {
            self.statistics.is_unit_assumed = true;
            return Ok(Converted { value: self.scaled(&number.digits, 1.0, zone)?, is_rate: false });
        };
        let Conversion { factor, is_rate } = self.conversion(from).ok_or_else(|| {
            let name = &self.attribute.name;
            match unit_symbol(&self.attribute.unit) {
                _ if !number.rest.is_empty() => format!("`{}` is not a number in a unit of {name}", cell.text),
                _ if self.is_counter && self.hourly_factor(from).is_some() => {
                    format!("`{from}` is a rate: if each value is the mean of an interval, sum them with --per-interval")
                }
                "" => format!(
                    "{name} has no unit that can be converted, and the file has `{from}`. Its kind says: {} Convert the \
                     numbers to that; if they need no conversion, set --unit {name}=1", self.attribute.description
                ),
                to => format!("`{from}` cannot be converted to {to}: if it is {to}, set --unit '{name}={to}'"),
            }
        })?;
        if (factor != 1.0 || is_rate) && !self.statistics.converted_from.contains(from) {
            let from = from.to_owned();
            self.statistics.converted_from.insert(from);
        }
        self.statistics.has_rates |= is_rate;
        Ok(Converted { value: self.scaled(&number.digits, factor, zone)?, is_rate })
    }

    fn scaled(&self, digits: &str, factor: f64, zone: &TimeZone) -> Result<Value, Remark> {
        let number = digits.parse::<f64>().map_err(|error| error.to_string())?;
        let converted = if factor == 1.0 { number } else { rounded(number * factor) };
        if self.attribute.r#type() == ValueType::Number && converted.is_finite() {
            return Ok(converted.into());
        }
        let text = if factor == 1.0 { digits } else { &converted.to_string() };
        value::read(&self.unbounded, text, zone)
    }

    /// How numbers in the unit `from` become those of the attribute. The use in an interval may be given as a mean rate.
    pub(super) fn conversion(&self, from: &str) -> Option<Conversion> {
        let mut conversions = self.conversions.borrow_mut();
        if let Some((_, conversion)) = conversions.iter().find(|(unit, _)| unit == from) {
            return *conversion;
        }
        let direct = self.factor(from).map(|factor| Conversion { factor, is_rate: false });
        let hourly = if self.is_use { self.hourly_factor(from) } else { None };
        let conversion = direct.or(hourly.map(|factor| Conversion { factor, is_rate: true }));
        if conversions.len() < REMEMBERED_UNITS {
            conversions.push((from.to_owned(), conversion));
        }
        conversion
    }

    /// Converts a rate in the unit `from` to what it amounts to in an hour.
    fn hourly_factor(&self, from: &str) -> Option<f64> {
        RATES.iter().find_map(|(rate, amount)| Some(unit::factor(from, rate)? * self.factor(amount)?))
    }

    /// Converts numbers in the unit `from` to that of the attribute.
    fn factor(&self, from: &str) -> Option<f64> {
        match unit_symbol(&self.attribute.unit) {
            "" if FRACTION.contains(&from) => Some(1.0),
            "%" if FRACTION.contains(&from) => Some(100.0),
            "" if self.is_fraction() => Some(unit::factor(from, "%")? / 100.0),
            "" if self.is_described_unit(from) => Some(1.0),
            _ if from == self.attribute.unit => Some(1.0),
            to => units::factor(from, to),
        }
    }

    /// A unit without a code begins the attribute's description, as `EUR/MWh` does that of a price. Files also write `EUR`.
    fn is_described_unit(&self, unit: &str) -> bool {
        let described = self.attribute.description.split([';', ' ']).next().unwrap_or_default().trim_end_matches('.');
        let unit = unit.replace('€', "EUR");
        described
            .split_once('/')
            .is_some_and(|(above, _)| [described, above].iter().any(|it| it.eq_ignore_ascii_case(&unit)))
    }

    fn is_fraction(&self) -> bool {
        self.attribute.unit.is_empty() && (self.attribute.minimum, self.attribute.maximum) == (Some(0.0), Some(1.0))
    }

    pub(super) fn is_out_of_range(&self, value: &Value) -> bool {
        let Some(number) = value.number() else { return false };
        let Attribute { minimum, maximum, .. } = self.attribute;
        minimum.is_some_and(|minimum| number < minimum) || maximum.is_some_and(|maximum| number > maximum)
    }

    /// Counts a value that is imported. `is_marked` says whether the file calls it uncertain or out of range.
    pub(super) fn count(&mut self, value: &Value, line: u64, is_marked: bool) {
        let is_out_of_range = self.is_out_of_range(value);
        let statistics = &mut self.statistics;
        statistics.count += 1;
        statistics.uncertain += usize::from(is_marked && !is_out_of_range);
        let Some(number) = value.number() else { return };
        statistics.widen((number, number));
        if is_out_of_range {
            statistics.out_of_range += 1;
            statistics.marked_out_of_range += usize::from(is_marked);
            statistics.first_out_of_range.get_or_insert((line, number));
        } else if number == 0.0 {
            statistics.zeros += 1;
        }
    }

    /// Fails if the numbers seem to have another unit than the one in which they were read.
    pub(super) fn check_unit(&self, skips_invalid: bool) -> Result<(), String> {
        let Statistics { count, range, out_of_range, marked_out_of_range, first_out_of_range, zeros, .. } =
            self.statistics;
        let (heading, name) = (&self.heading, &self.attribute.name);
        if let Some((line, number)) = first_out_of_range
            && 2 * (out_of_range - marked_out_of_range) > count - zeros - marked_out_of_range
            && !(skips_invalid && out_of_range * VALUES_PER_OUTLIER <= count)
        {
            let advice = if self.is_fraction() {
                format!("it is a fraction from 0 to 1; if the file has percent, set --unit {name}=%")
            } else {
                format!("see `kvarter kind get {}`; if the file has another unit, set --unit {name}=UNIT", self.kind)
            };
            return Err(format!(
                "{out_of_range} of {count} values of `{heading}` are outside the range of {name}, such as {number} in \
                 line {line}: {advice}"
            ));
        }
        let is_tiny = range.is_some_and(|(_, high)| high <= 0.01) && count - zeros >= PERCENTAGES_MIN;
        if is_tiny
            && self.is_fraction()
            && self.given_unit.is_none()
            && self.heading_unit.as_ref().and_then(|unit| self.factor(unit)) == Some(0.01)
        {
            return Err(format!(
                "no value of `{heading}` is above 1 %: set --unit {name}=1 if they are fractions, or else --unit {name}=%"
            ));
        }
        Ok(())
    }
}

impl Statistics {
    /// Adds those of the same heading in another part of the file.
    pub(super) fn add(&mut self, other: Self) {
        self.count += other.count;
        other.range.into_iter().for_each(|range| self.widen(range));
        self.out_of_range += other.out_of_range;
        self.marked_out_of_range += other.marked_out_of_range;
        self.uncertain += other.uncertain;
        self.estimated += other.estimated;
        self.has_rates |= other.has_rates;
        self.first_out_of_range = self.first_out_of_range.or(other.first_out_of_range);
        self.zeros += other.zeros;
        self.converted_from.extend(other.converted_from);
        self.is_unit_assumed |= other.is_unit_assumed;
    }

    pub(super) fn widen(&mut self, (low, high): (f64, f64)) {
        let (lowest, highest) = self.range.unwrap_or((low, high));
        self.range = Some((lowest.min(low), highest.max(high)));
    }
}

pub(super) fn is_missing(cell: &str) -> bool {
    let cell = cell.to_lowercase();
    MISSING.split('|').any(|word| word == cell)
}

pub(super) fn begins_with_number(cell: &str) -> bool {
    cell.trim_start_matches(['+', '-', '−', '.', ',']).starts_with(|first: char| first.is_ascii_digit())
}

/// A cell, and what the file shows about the decimal mark and the unit of its column.
#[derive(Clone, Copy)]
pub(super) struct Cell<'a> {
    pub(super) text: &'a str,
    pub(super) column: usize,
    pub(super) numbers: &'a Numbers,
    /// From a column of units, or empty.
    pub(super) row_unit: &'a str,
    /// From a row of units, or from a heading that does not name the attribute. The likeliest is first.
    pub(super) column_units: &'a [String],
}

/// By `--map`, else by its name, else by one of its titles. An M-Bus record has names of its own.
pub(super) fn find_attribute<'k>(heading: &Heading, kind: &'k Kind, map: &[(String, String)]) -> Option<&'k Attribute> {
    let attributes = || kind.attributes.iter();
    let mut mapped = map.iter().filter(|(_, column)| heading.is_named(column));
    if let Some(found) = mapped.find_map(|(name, _)| attributes().find(|known| known.name.eq_ignore_ascii_case(name))) {
        return Some(found);
    }
    let unmapped = || attributes().filter(|known| !map.iter().any(|(name, _)| known.name.eq_ignore_ascii_case(name)));
    if let Some(record) = BusRecord::of(&heading.text) {
        return unmapped().find(|known| record.attributes.contains(&known.name.as_str()));
    }
    let exact = unmapped().find(|known| known.name == heading.text);
    let named = exact.or_else(|| unmapped().find(|known| heading.is_named(&known.name)));
    let titled = named.or_else(|| unmapped().find(|known| known.title.values().any(|title| heading.is_named(title))));
    titled.or_else(|| unmapped().find(|known| vocabulary::is_synonym(heading, &known.name)))
}

/// Says why `heading` is no attribute of `kind`, and what to write instead.
fn explain_unknown(heading: &Heading, kind: &Kind, options: &ReadingsOptions) -> String {
    let text = &heading.text;
    let mapped = options.mappings().into_iter().find(|(_, column)| heading.is_named(column));
    let Some((name, column)) = mapped else {
        return format!("`{text}` is not an attribute of a {}: name one with --map ATTRIBUTE=COLUMN", kind.name);
    };
    let counterparts = vocabulary::counterparts(&name);
    let advice = match kind.attributes.iter().find(|known| counterparts.contains(&known.name.as_str())) {
        Some(known) => format!("set --map '{}={column}'", known.name),
        None => format!("see `kvarter kind get {}`", kind.name),
    };
    format!("--map reads `{text}` as `{name}`, but a {} has no such attribute: {advice}", kind.name)
}
