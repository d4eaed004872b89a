//! A row of history, and the series to which it belongs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use kvarter_conventions::stated_use::IntervalUse;
use kvarter_conventions::time::{DAY_US, EARLIEST_US};
use kvarter_conventions::{DeviceId, ErasedSpans, district_of_short};

/// The value of the column `who` that marks a reading of uncertain quality. A separate column would change the format
/// of the files, which nodes of different versions exchange.
pub(crate) const UNCERTAIN: &str = "uncertain";

/// The prefix that marks an imported reading in the column `who`. The import's id follows it.
pub(crate) const IMPORT_PREFIX: &str = "import:";

/// Marks, in the column `who`, a counter reading that follows a gap: its value does not include what was consumed since
/// the previous reading.
pub(crate) const AFTER_GAP: &str = "after_gap";

/// Marks, in the column `who`, a counter reading up to which the supplier has estimated the consumption.
pub(crate) const ESTIMATED: &str = "estimated";

/// Marks, in the column `who`, a reading that replaces the readings which were stored for its time before it.
pub(crate) const CORRECTION: &str = "correction";

/// Marks, in the column `who`, an imported count that was summed from the use which a file states for an interval.
pub(crate) const SUMMED: &str = "summed";

/// Marks, in the column `who`, an estimate that [is confirmed](IntervalUse::is_confirmed). No file has this marker: a
/// search gives it to rows that it has resolved.
const CONFIRMED: &str = "confirmed";

/// The markers in the column `who` for rows that summarise several readings.
const LAST_PREFIX: &str = "last:";
const MEAN_PREFIX: &str = "mean:";
const MINIMUM: &str = "minimum";
const MAXIMUM: &str = "maximum";
/// The marker in the column `who` for the first row of a summary. The microseconds until its last reading follow.
const SPAN_PREFIX: &str = "span:";
/// The marker in the column `who` for a mean whose readings were stale for a part of its span. The share of the span in
/// which they held follows.
const HELD_PREFIX: &str = "held:";
/// A share from here on would be written as 1, and needs no marker.
const WHOLE_SHARE_MIN: f64 = 1.0 - 1e-9;

/// The range of placeholder timestamps: 1 January 2000 in UTC. A service does not know the time until it gets its first
/// reading, so the history rows that it writes before then are dated to the start of that day.
const UNDATED_US: Range<i64> = EARLIEST_US..EARLIEST_US + DAY_US;

/// Whether a history row's time is a real timestamp, and not the placeholder of a service that did not know the time
/// yet. Searches find rows with a placeholder like any others, but those do not count as the beginning of history.
pub fn is_dated(time_us: i64) -> bool {
    !UNDATED_US.contains(&time_us)
}

/// Returns the import id in a reading's `who` column, if there is one.
pub(crate) fn import_of(who: &str) -> Option<&str> {
    let last_word = who.rsplit_once(' ').map_or(who, |(_, last)| last);
    last_word.strip_prefix(IMPORT_PREFIX)
}

/// Whether a reading's `who` column has `marker` anywhere.
pub(crate) fn has_marker(who: &str, marker: &str) -> bool {
    // Fast path for live and plainly imported readings.
    !who.is_empty() && !who.starts_with(IMPORT_PREFIX) && who.split(' ').any(|word| word == marker)
}

/// What has happened to an attribute or its device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Event {
    /// The device has reported the value.
    Reported,
    /// A person or a service has set this desired value.
    Desired,
    /// A person or a service has withdrawn its desired value.
    Released,
    /// A command was issued. The attribute column has its name, and the value has its arguments.
    Command,
    /// The device was retired. The attribute is empty, and the value is the name of the device's kind.
    Retired,
    /// The device was renamed or moved, and its later rows have another name. The attribute and the value are as for
    /// `Retired`. Searches skip this row, since the device's values continue.
    Moved,
    /// Stated use that does not count now. No file has this event: a search gives it to rows that it has resolved.
    Replaced,
}

impl Event {
    pub const ALL: [Self; 7] =
        [Self::Reported, Self::Desired, Self::Released, Self::Command, Self::Retired, Self::Moved, Self::Replaced];

    /// Whether an attribute's previous value stops being valid at this event. That is so for a new reading, and when
    /// the device is retired (removed from the city).
    pub(crate) fn ends_a_value(self) -> bool {
        matches!(self, Self::Reported | Self::Retired)
    }

    /// Whether the device stops having its name at this event.
    pub(crate) fn ends_a_name(self) -> bool {
        matches!(self, Self::Retired | Self::Moved)
    }

    /// Returns the name under which the event is stored in the files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Reported => "reported",
            Self::Desired => "desired",
            Self::Released => "released",
            Self::Command => "command",
            Self::Retired => "retired",
            Self::Moved => "moved",
            Self::Replaced => "replaced",
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Value<Text = Arc<str>> {
    Number(f64),
    Text(Text),
    None,
}

impl Value {
    pub(crate) fn number(&self) -> Option<f64> {
        if let Self::Number(number) = self { Some(*number) } else { None }
    }

    pub fn text(&self) -> Option<&Arc<str>> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn text_bytes(&self) -> usize {
        self.text().map_or(0, |text| text.len())
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Microseconds since 1970, like all times here.
    pub time_us: i64,
    pub event: Event,
    pub value: Value,
    /// The author of the event. Readings have none, and use this column for markers instead: first `uncertain`,
    /// `estimated`, `after_gap` or a summary marker such as `mean:4`, then `correction`, `summed`, a summary's `held:` and
    /// `span:`, and last `import:{id}`.
    pub who: Arc<str>,
    /// The device to which the row belongs. Rows of services and records have none, and neither have rows that were
    /// stored before devices had ids.
    pub device_id: Option<DeviceId>,
    /// For a counter: the use in the interval that ends with this reading.
    pub stated: Option<Stated>,
}

/// The use that a supplier has stated for an interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stated {
    pub start_us: i64,
    pub amount: f64,
    /// All rows of an import have the same revision. Use with a higher one takes effect later.
    pub revision: i64,
}

impl Stated {
    pub(crate) fn touches(self, end_us: i64, span: &Range<i64>) -> bool {
        span.start <= end_us && self.start_us < span.end
    }
}

impl Row {
    pub(crate) fn is_uncertain(&self) -> bool {
        self.event == Event::Reported && self.who.starts_with(UNCERTAIN)
    }

    /// The id of the import to which a reading belongs.
    pub(crate) fn import(&self) -> Option<&str> {
        if matches!(self.event, Event::Reported | Event::Replaced) { import_of(&self.who) } else { None }
    }

    /// Whether the row would exist if the imports with these `ids` had been the only source of readings.
    pub fn is_kept_by_imports(&self, ids: &BTreeSet<String>) -> bool {
        self.event != Event::Reported || self.import().is_some_and(|id| ids.contains(id))
    }

    /// Whether the row can belong to the device `id`, which is so unless both have ids and these differ.
    pub(crate) fn may_be_of(&self, id: Option<DeviceId>) -> bool {
        self.device_id.zip(id).is_none_or(|(own, id)| own == id)
    }

    pub(crate) fn is_after_gap(&self) -> bool {
        self.event == Event::Reported && self.who.starts_with(AFTER_GAP)
    }

    pub(crate) fn is_estimated(&self) -> bool {
        self.event == Event::Reported && self.who.starts_with(ESTIMATED)
    }

    /// The interval that ends with this row, if it states use.
    pub(crate) fn interval(&self) -> Option<IntervalUse> {
        let Stated { start_us, amount, .. } = self.stated?;
        let is_estimated = self.who.starts_with(ESTIMATED);
        let is_confirmed = is_estimated && has_marker(&self.who, CONFIRMED);
        Some(IntervalUse { start_us, end_us: self.time_us, amount, is_estimated, is_confirmed })
    }

    pub(crate) fn confirm_estimate(&mut self) {
        *self = self.with_marker(CONFIRMED, Some(String::new()));
    }

    /// Whether the row states use for an interval that ends in `span` or includes a time of it.
    pub fn states_use_in(&self, span: &Range<i64>) -> bool {
        self.stated.is_some_and(|stated| stated.touches(self.time_us, span))
    }

    pub(crate) fn is_correction(&self) -> bool {
        self.has_marker(CORRECTION)
    }

    pub(crate) fn is_summed(&self) -> bool {
        self.has_marker(SUMMED)
    }

    /// Whether a reading has `marker` anywhere in its `who`.
    fn has_marker(&self, marker: &str) -> bool {
        self.event == Event::Reported && has_marker(&self.who, marker)
    }

    /// Whether this reading takes the place of an `earlier` one with the same time. A correction does. So does a count
    /// with which one import ends an interval, if another import has only begun with that count after a gap.
    pub(crate) fn replaces(&self, earlier: &Self) -> bool {
        let closes_gap = || {
            let is_start = earlier.is_after_gap() && earlier.import().is_some() && !earlier.is_correction();
            let is_end = self.import().is_some() && !self.is_after_gap() && !self.is_uncertain();
            is_start && is_end && self.value == earlier.value
        };
        earlier.event == Event::Reported && earlier.may_be_of(self.device_id) && (self.is_correction() || closes_gap())
    }

    /// Adds `difference` to a counter's total that a gateway has reported within `wrong_us`. The first right total, at the
    /// end of that time, then no longer follows a gap. Imported readings stay as they are.
    pub fn correct_total(&mut self, wrong_us: &Range<i64>, difference: f64) {
        if self.event != Event::Reported || self.import().is_some() {
            return;
        }
        if let Value::Number(total) = &mut self.value
            && wrong_us.contains(&self.time_us)
        {
            *total += difference;
        }
        if self.time_us == wrong_us.end
            && let Some(rest) = self.who.strip_prefix(AFTER_GAP)
        {
            self.who = rest.trim_start().into();
        }
    }

    pub(crate) fn role(&self) -> Role {
        // Fast path: all summary markers begin with one of two letters, so most rows need no parsing.
        if self.event != Event::Reported || !self.who.starts_with(['l', 'm']) {
            return Role::Reading;
        }
        let word = self.who.split(' ').next().unwrap_or_default();
        let count = |prefix: &str| word.strip_prefix(prefix)?.parse().ok();
        match word {
            MINIMUM => Role::Minimum,
            MAXIMUM => Role::Maximum,
            _ => count(LAST_PREFIX).map(Role::Last).or(count(MEAN_PREFIX).map(Role::Mean)).unwrap_or(Role::Reading),
        }
    }

    /// Returns a copy of this row that is marked as a plain reading or as part of a summary, depending on `role`. The
    /// marker, such as `mean:4`, is stored in the `who` column.
    pub(crate) fn with_role(&self, role: Role) -> Self {
        let role = match role {
            Role::Reading | Role::Last(1) => None,
            Role::Last(readings) => Some(format!("{LAST_PREFIX}{readings}")),
            Role::Mean(readings) => Some(format!("{MEAN_PREFIX}{readings}")),
            Role::Minimum => Some(MINIMUM.to_owned()),
            Role::Maximum => Some(MAXIMUM.to_owned()),
        };
        let words: Vec<String> =
            role.into_iter().chain(self.import().map(|id| format!("{IMPORT_PREFIX}{id}"))).collect();
        Self { who: words.join(" ").into(), ..self.clone() }
    }

    /// If a summary begins with this row, returns the time of the summary's last reading.
    pub(crate) fn covers_until_us(&self) -> Option<i64> {
        // Fast path for plain and imported readings.
        if self.event != Event::Reported || !self.who.starts_with(['a', 'l', 'm', 's']) {
            return None;
        }
        let span_us = self.who.split(' ').find_map(|word| word.strip_prefix(SPAN_PREFIX))?.parse().ok()?;
        self.time_us.checked_add(span_us).filter(|until_us| *until_us > self.time_us)
    }

    /// Returns a copy of this row that states the length of the summary that begins with it, or states none.
    pub(crate) fn with_span(&self, span_us: Option<i64>) -> Self {
        self.with_marker(SPAN_PREFIX, span_us.map(|span_us| span_us.to_string()))
    }

    /// For a stored mean, returns the share of its span in which its readings were not stale. It is 1 for other rows.
    pub(crate) fn held_share(&self) -> f64 {
        if !self.who.starts_with(MEAN_PREFIX) {
            return 1.0;
        }
        let share = self.who.split(' ').find_map(|word| word.strip_prefix(HELD_PREFIX));
        share.and_then(|share| share.parse().ok()).unwrap_or(1.0)
    }

    /// Returns a copy of this mean that states its [`Self::held_share`].
    pub(crate) fn with_held_share(&self, share: f64) -> Self {
        self.with_marker(HELD_PREFIX, (share < WHOLE_SHARE_MIN).then(|| format!("{share:.9}")))
    }

    /// Returns a copy of this row in which the marker with this `prefix` has `value`, or is absent.
    fn with_marker(&self, prefix: &str, value: Option<String>) -> Self {
        let marker = value.map(|value| format!("{prefix}{value}"));
        let mut words: Vec<&str> = self.who.split_whitespace().filter(|word| !word.starts_with(prefix)).collect();
        if let Some(marker) = &marker {
            words.insert(words.len() - usize::from(self.import().is_some()), marker);
        }
        Self { who: words.join(" ").into(), ..self.clone() }
    }

    /// Makes this row equal to `other`. That is much cheaper than a clone if both share their `who`, as neighbouring rows
    /// mostly do.
    pub(crate) fn assign(&mut self, other: &Self) {
        let Self { time_us, event, value, who, device_id, stated } = other;
        self.stated = *stated;
        self.time_us = *time_us;
        self.event = *event;
        self.value = value.clone();
        self.device_id = *device_id;
        if !Arc::ptr_eq(&self.who, who) {
            self.who = Arc::clone(who);
        }
    }

    /// Returns an upper bound of the memory that this row uses.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.value.text_bytes() + self.who.len()
    }
}

/// Whether a `reported` row is an actual reading, or part of a summary of several readings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Role {
    Reading,
    /// A counter reading that stands for this many readings, of which it is the last. The others were dropped, since
    /// they showed only ordinary consumption.
    Last(u64),
    /// The mean of this many readings. It applies until the summary's last reading.
    Mean(u64),
    /// The minimum and maximum of several readings. The `Mean` row of the same readings follows, with the same
    /// timestamp.
    Minimum,
    Maximum,
}

impl Role {
    pub(crate) fn readings(self) -> u64 {
        match self {
            Self::Reading => 1,
            Self::Last(readings) | Self::Mean(readings) => readings,
            Self::Minimum | Self::Maximum => 0,
        }
    }

    /// Whether the device really reported this value at this time, as opposed to a computed value.
    pub(crate) fn is_observed(self) -> bool {
        matches!(self, Self::Reading | Self::Last(_))
    }
}

/// A time series: the rows of one attribute of one device, together with the rows that concern the whole device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Series<'a> {
    /// The device's name, as `{district}/{device}`.
    pub device: &'a str,
    pub attribute: &'a str,
}

impl Series<'_> {
    /// Returns the indexes of those time series in `sorted` to which a row with this device and attribute belongs. A
    /// row without an attribute, which records that the device was retired, belongs to all series of its device.
    pub(crate) fn among(sorted: &[Self], (device, attribute): (&[u8], &[u8])) -> Range<usize> {
        let first = sorted.partition_point(|series| series.names() < (device, attribute));
        first..first + Self::leading(&sorted[first..], (device, attribute))
    }

    /// Counts how many time series at the start of `sorted` match this device and attribute. An empty attribute matches
    /// all series of the device.
    pub(crate) fn leading(sorted: &[Self], (device, attribute): (&[u8], &[u8])) -> usize {
        let has = |series: &&Self| {
            series.names() == (device, attribute) || attribute.is_empty() && series.names().0 == device
        };
        sorted.iter().take_while(has).count()
    }

    pub(crate) fn names(&self) -> (&[u8], &[u8]) {
        (self.device.as_bytes(), self.attribute.as_bytes())
    }

    /// Whether a row of the device belongs to the series.
    pub(crate) fn includes(&self, event: Event, attribute: &[u8]) -> bool {
        matches!(event, Event::Command | Event::Retired) || attribute == self.attribute.as_bytes()
    }
}

/// The readings that no longer count: those of undone imports, and erased ones.
#[derive(Clone, Debug, Default)]
pub struct WithdrawnReadings {
    /// The ids of the undone imports, by district.
    pub ids: BTreeMap<String, BTreeSet<String>>,
    pub erased: Option<Arc<ErasedSpans>>,
}

impl WithdrawnReadings {
    pub(crate) const NONE: &Self = &Self { ids: BTreeMap::new(), erased: None };

    /// Returns a test for whether a row of `device` belongs to an undone import, or is erased.
    pub(crate) fn of(&self, device: &str) -> impl Fn(&Row) -> bool {
        let ids = self.ids.get(district_of_short(device));
        let erased = self.erased();
        move |row| {
            ids.is_some_and(|ids| row.import().is_some_and(|id| ids.contains(id))) || row.is_erased(device, erased)
        }
    }

    pub(crate) fn erased(&self) -> &ErasedSpans {
        self.erased.as_deref().unwrap_or(ErasedSpans::NONE)
    }
}
