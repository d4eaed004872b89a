//! Reads all rows of a file into series of readings, and checks them. It calls no cluster.
//!
//! Each value is held in memory, since services need them in the order of time and the file may have any order.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{anyhow, bail, ensure};
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;
use kvarter_conventions::short;
use kvarter_kit::counted;
use kvarter_kit::progress::Progress;

use super::collection::{Collection, EXAMPLES_MAX};
use super::devices::Devices;
use super::intervals::{self, Course, Omissions, Summation};
use super::quality::QualityWords;
use super::reader::Reader;
use super::series::Series;
use super::statements::Statements;
use super::values::{Statistics, Values};
use super::{Pairs, ReadingsOptions, exchanges, headings, sections, survey};
use crate::sheet::Sheet;

/// With `--skip-invalid`, one counter in so many may keep falling. If more do, the file probably has the use in intervals.
const COUNTERS_PER_FAULT: usize = 10;

pub(super) struct Table {
    /// None is empty.
    pub(super) series: Vec<Series>,
    pub(super) values: Vec<Values>,
    /// Of times without an offset.
    pub(super) zone: TimeZone,
    /// Values whose local time occurs twice.
    pub(super) in_repeated_hour: usize,
    /// Cells with a word such as `unavailable`.
    pub(super) missing: usize,
    /// Whether rows were left out because the caller sees no such device.
    pub(super) has_unknown_devices: bool,
    /// Sentences for people, like those below.
    pub(super) left_out: Vec<String>,
    /// How the file is understood.
    pub(super) notes: Vec<String>,
    /// One for each counter that is summed from use.
    pub(super) counters: Vec<String>,
    pub(super) warnings: Vec<String>,
}

impl Table {
    /// `now` is in the city's time zone.
    pub(super) fn read(
        sheet: &Sheet,
        options: &ReadingsOptions,
        devices: &Devices,
        now: &ZonedDateTime,
    ) -> anyhow::Result<Self> {
        check_attributes(options, devices)?;
        let division = sections::divide(sheet, options)?;
        if !devices.has_answers() {
            division.parts.iter().try_for_each(|part| survey::note_devices(part, options, devices))?;
            ensure!(!devices.has_missed(), "{sheet}: its devices have not been looked up");
        }
        let mut words = QualityWords::new(&Pairs::joined(&options.qualities))?;
        let mut collection = Collection::default();
        let mut progress = Progress::new();
        let mut parts: Vec<(Vec<Values>, Statements)> = Vec::new();
        for part in &division.parts {
            let mut reader = Reader::new(part, options, devices, now, &mut collection, &mut words)?;
            if let Some((_, earlier)) = parts.last() {
                reader.statements.follow(earlier);
            }
            parts.push(reader.read(&mut progress)?);
        }
        if collection.invalid_rows > 0 && !options.skip_invalid {
            bail!(
                "{sheet}: nothing is imported, since rows cannot be read ({} in all). Correct them, or leave them out with --skip-invalid.\n  {}",
                collection.invalid_rows,
                collection.invalid_examples.join("\n  ")
            );
        }
        let mut table = Self {
            series: collection.take_series(),
            values: Vec::new(),
            zone: parts[0].1.zone.clone(),
            in_repeated_hour: 0,
            missing: collection.missing,
            has_unknown_devices: collection.unknown_rows > 0,
            left_out: sheet.sheets_left_out().into_iter().map(String::from).collect(),
            notes: division.notes,
            counters: Vec::new(),
            warnings: Vec::from_iter(words.warning()),
        };
        table.left_out.extend(collection.left_out(options.district.as_ref()));
        let has_periods = parts.iter().all(|(_, statements)| statements.has_periods);
        table.add_parts(parts, options).map_err(|problem| anyhow!("{sheet}: {problem}"))?;
        table.note_qualities();
        table.note_former_names(&collection.former_names);
        // A delivery leaves retired devices out.
        if !options.is_delivery {
            table.note_retired(&collection.retired);
        }
        table.sort(options.skip_invalid).map_err(|error| anyhow!("{sheet}: {error}; nothing was changed"))?;
        let reasons: String = table.left_out.iter().map(|reason| format!("\n  left out: {reason}")).collect();
        let warnings: String = table.warnings.iter().map(|warning| format!("\n  {warning}")).collect();
        ensure!(!table.series.is_empty(), "{sheet} has no readings to import{reasons}{warnings}");
        table.check_counters(devices, options.skip_invalid).map_err(|error| anyhow!("{sheet}: {error}"))?;
        if options.per_interval {
            let summation = Summation {
                now: &now.with_time_zone(table.zone.clone()),
                has_end_of_day: collection.has_end_of_day,
                given_length_us: options.interval_length_us(),
                common_length_us: table.common_length_us(),
                may_correct: options.is_delivery,
                omissions: Omissions::default(),
            };
            if !has_periods {
                table.note_times(&summation);
            }
            table.sum_use(summation, options.skip_invalid).map_err(|error| anyhow!("{sheet}: {error}"))?;
        }
        Ok(table)
    }

    /// Joins what the parts of the file have under the same heading, and checks the units.
    fn add_parts(&mut self, parts: Vec<(Vec<Values>, Statements)>, options: &ReadingsOptions) -> Result<(), String> {
        // Attributes, each with the part that has assumed its unit, or that has converted it by a title.
        let mut assumed = BTreeMap::new();
        let mut converted = BTreeMap::new();
        let mut indexes = BTreeMap::new();
        let mut sentences = BTreeSet::new();
        for (part, (all, statements)) in parts.into_iter().enumerate() {
            statements.check_all_are_used(&all)?;
            self.notes.extend(statements.notes.into_iter().filter(|note| sentences.insert(note.clone())));
            self.warnings.extend(statements.warnings.into_iter().filter(|warning| sentences.insert(warning.clone())));
            for values in all.into_iter().filter(|values| values.statistics.count > 0) {
                if values.statistics.is_unit_assumed {
                    assumed.insert(values.attribute.name.clone(), part);
                } else if values.is_converted_by_title() {
                    converted.insert(values.attribute.name.clone(), part);
                }
                let key = (values.kind.clone(), values.attribute.number, values.heading.clone());
                let index = *indexes.entry(key).or_insert(self.values.len());
                match self.values.get_mut(index) {
                    Some(known) => known.statistics.add(values.statistics),
                    None => self.values.push(values),
                }
            }
        }
        if let Some((name, _)) = assumed.iter().find(|(name, part)| converted.get(*name).is_some_and(|it| it != *part))
        {
            return Err(format!(
                "the unit of {name} is stated at one header and not at another: if it holds for all, set --unit \
                 {name}=UNIT; otherwise state it at each header"
            ));
        }
        self.warnings.extend(self.values.iter().filter_map(Values::override_warning));
        self.values.iter().try_for_each(|values| values.check_unit(options.skip_invalid))
    }

    fn sort(&mut self, skips_invalid: bool) -> anyhow::Result<()> {
        self.in_repeated_hour = self.series.iter().map(|series| series.repeated.len()).sum();
        let duplicates: usize = self.series.iter_mut().map(Series::sort).sum();
        if duplicates > 0 {
            self.left_out.push(format!("{}: repeated in the file", counted(duplicates, "value")));
        }
        for series in &mut self.series {
            let count = series.remove_rivals();
            if count > 0 {
                self.left_out.push(format!(
                    "{} of {}: two meters have them for the same time, so date their exchanges with `kvarter twin \
                     exchange --correct --at`",
                    counted(count, "value"),
                    series.device.short()
                ));
            }
        }
        self.series.retain(|series| !series.readings.is_empty());
        self.retain_valid(skips_invalid, |series| series.check_times())
    }

    /// Leaves out the series for which `step` fails, if the options allow that and at least half of all remain.
    fn retain_valid(
        &mut self,
        skips_invalid: bool,
        mut step: impl FnMut(&mut Series) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let mut problems = Vec::new();
        self.series.retain_mut(|series| step(series).map_err(|problem| problems.push(problem)).is_ok());
        let Some(first) = problems.first() else { return Ok(()) };
        ensure!(problems.len() <= self.series.len(), "{first}");
        ensure!(skips_invalid, "{first}; to import the other series, set --skip-invalid");
        self.left_out.extend(problems.iter().map(|problem| format!("a whole series: {problem}")));
        Ok(())
    }

    fn check_counters(&mut self, devices: &Devices, skips_invalid: bool) -> anyhow::Result<()> {
        for values in self.values.iter().filter(|values| values.is_counter) {
            let is_own = |series: &Series| series.is_counter && series.attribute == values.attribute.name;
            let counted_series = |series| (series, exchanges::count(devices, series));
            let own = || self.series.iter().filter(|series| is_own(series));
            let problem = match Course::of(own().map(counted_series)).check(&values.heading, values.is_use) {
                Ok(warning) => {
                    self.warnings.extend(warning);
                    continue;
                }
                Err(problem) => problem,
            };
            let falls = |series: &Series| {
                is_own(series) && Course::of([(series, exchanges::count(devices, series))].into_iter()).has_fallen()
            };
            let fallen: Vec<String> =
                own().filter(|series| falls(series)).map(|series| series.device.short()).collect();
            if fallen.len() * COUNTERS_PER_FAULT > own().count() {
                return Err(problem);
            }
            ensure!(
                skips_invalid,
                "{problem}; to leave out the few that fall, such as {}, set --skip-invalid",
                fallen[0]
            );
            let name = &values.attribute.name;
            self.left_out.extend(fallen.iter().map(|device| format!("a whole series: `{name}` of {device} falls")));
            self.series.retain(|series| !falls(series));
        }
        Ok(())
    }

    fn note_qualities(&mut self) {
        let uncertain: usize = self.values.iter().map(|values| values.statistics.uncertain).sum();
        if uncertain > 0 {
            let values = counted(uncertain, "value");
            self.notes.push(format!("the file marks {values} as uncertain: no service or summary uses such a value"));
        }
        let estimated: usize = self.values.iter().map(|values| values.statistics.estimated).sum();
        if estimated > 0 {
            let values = counted(estimated, "value");
            self.notes.push(format!("the file marks {values} as estimated: such use counts, and history marks it"));
        }
    }

    fn note_former_names(&mut self, names: &BTreeSet<(&str, &str)>) {
        let examples =
            names.iter().take(EXAMPLES_MAX).map(|(old, new)| format!("{} is now {}", short(old), short(new)));
        let examples = Vec::from_iter(examples).join(", ");
        if !names.is_empty() {
            self.notes.push(format!("the file uses {}: {examples}", counted(names.len(), "former name")));
        }
    }

    fn note_retired(&mut self, devices: &BTreeSet<(&str, &str)>) {
        let examples = devices.iter().take(EXAMPLES_MAX).map(|(name, id)| format!("{id} ({})", short(name)));
        let examples = Vec::from_iter(examples).join(", ");
        if !devices.is_empty() {
            self.notes.push(format!(
                "the file has readings of {}: {examples}; a row without an id belongs to the device that had its name then",
                counted(devices.len(), "retired device")
            ));
        }
    }

    /// The length of the intervals of all summed series that show one, if they agree.
    fn common_length_us(&self) -> Option<i64> {
        let summed = self.series.iter().filter(|series| series.is_summed);
        // Only a series with a single value needs it.
        summed.clone().find(|series| series.readings.len() == 1)?;
        let mut lengths_us = summed.filter_map(|series| intervals::typical_length_us(&series.readings));
        let first_us = lengths_us.next()?;
        lengths_us.all(|length_us| length_us == first_us).then_some(first_us)
    }

    fn note_times(&mut self, summation: &Summation<'_>) {
        let summed = || self.series.iter().filter(|series| series.is_summed);
        let note = match summed().filter(|series| summation.are_ends(series)).count() {
            0 => "each time is the start of its interval; otherwise set --times-are-ends",
            ends if ends == summed().count() => "each time is the end of its interval",
            _ => "each time is the start or the end of its interval, as its header says",
        };
        self.notes.push(note.to_owned());
    }

    /// Turns the use in each interval into counters that begin at 0.
    fn sum_use(&mut self, mut summation: Summation<'_>, skips_invalid: bool) -> anyhow::Result<()> {
        ensure!(
            self.series.iter().any(|series| series.is_summed),
            "none of its attributes is a counter, so nothing can be summed: leave out --per-interval"
        );
        let mut amounts: BTreeMap<String, Statistics> = BTreeMap::new();
        self.retain_valid(skips_invalid, |series| {
            if series.is_summed {
                summation.sum(series, amounts.entry(series.attribute.clone()).or_default())
            } else {
                Ok(())
            }
        })?;
        self.series.retain(|series| !series.readings.is_empty());
        ensure!(!self.series.is_empty(), "none of its intervals has ended");
        for values in self.values.iter_mut().filter(|values| values.statistics.has_rates) {
            values.statistics.range = amounts.get(&values.attribute.name).and_then(|amounts| amounts.range);
            self.notes.push(format!(
                "each value of `{}` is a mean, and is multiplied by its interval's length",
                values.heading
            ));
        }
        let omissions = summation.omissions;
        if let Some((_, longest)) = omissions.longest_gap {
            let gaps = counted(omissions.gaps, "gap");
            self.warnings.push(format!(
                "the file has {gaps} between intervals; the longest is in {longest}. \
                 Where history has no use for them, it marks them as `missing` until you import their rows"
            ));
        }
        if omissions.unfinished > 0 {
            self.left_out.push(format!("{}: the interval has not ended", counted(omissions.unfinished, "value")));
        }
        Ok(())
    }
}

/// Fails if an option names an attribute that no kind has.
fn check_attributes(options: &ReadingsOptions, devices: &Devices) -> anyhow::Result<()> {
    let mapped = options.mappings().into_iter().filter(|(name, _)| !headings::is_field(name));
    for name in mapped.chain(options.given_units()).map(|(name, _)| name).chain(options.attribute.clone()) {
        let mut attributes = devices.kinds.iter().flat_map(|kind| &kind.attributes);
        let is_known = attributes.any(|attribute| attribute.name.eq_ignore_ascii_case(&name));
        ensure!(is_known, "no kind has an attribute `{name}`: see `kvarter kind get KIND`");
    }
    Ok(())
}
