//! What a replay has found, with the numbers and words that its page, its CSV and its summary share. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use kvarter_actors::replay::{Episode, Journal};
use kvarter_actors::{AttributeNumber, ShardState, TwinRef, ValueRef};
use kvarter_api::DeviceName;
use kvarter_api::v1::{Kind, Twin};
use kvarter_control::kinds::Alarms;
use kvarter_control::{Kind as _, POSSIBLE_GAIN_METRICS, StoredReason, Time};
use kvarter_conventions::last_part;
use kvarter_conventions::time::as_f64::DAY_S;
use kvarter_documents::report::{Currency, quantity};
use kvarter_import::readings::Recording;
use kvarter_kit::counted;
use kvarter_languages::{Language, text};
use kvarter_records::catalog::Kinds;
use kvarter_records::sentences::Sentences;
use kvarter_records::titles::Titles;
use serde_json::json;

use super::orders::{self, Stake};
use super::{forecasts, page, summary};

/// Services learn weekly profiles, and what a tank or a battery holds at the end is not valued.
const GAIN_DAYS_MIN: f64 = 28.0;

/// The rule of the alarm for one sensor that reports nothing.
pub(super) const SILENT_RULE: &str = "silent";
/// The rule of the alarm for a gateway that sends nothing. In a replay, the files take the gateway's place.
pub(super) const GAP_RULE: &str = "gateway_silent";

pub(super) struct Outcome {
    pub(super) recording: Recording,
    pub(super) journal: Journal,
    /// At the end.
    pub(super) twins: ShardState,
    pub(super) listed: BTreeMap<DeviceName, Option<Twin>>,
    pub(super) kinds: Kinds,
    pub(super) zone: TimeZone,
    pub(super) step: Duration,
    pub(super) language: Language,
}

impl Outcome {
    /// If all devices are in one district, sentences say "Solar plant INV02" instead of "Solar plant INV02, Town".
    pub(super) fn without_lone_district(mut self) -> Self {
        let district_count = self.listed.keys().map(DeviceName::district).collect::<BTreeSet<_>>().len();
        if district_count > 1 {
            return self;
        }
        let short_title = |name: &DeviceName| {
            let place = self.titles().district(name.district());
            let ending = text!(self.language, "title-twin", title = "", place = place);
            self.titles().twin(&name.short())?.strip_suffix(ending.as_str()).map(str::to_owned)
        };
        let short_titles: Vec<Option<String>> = self.listed.keys().map(short_title).collect();
        for (twin, title) in self.listed.values_mut().zip(short_titles) {
            if let Some(device) = twin.as_mut().and_then(|twin| twin.device.as_mut())
                && device.title.as_ref().is_none_or(String::is_empty)
            {
                device.title = title;
            }
        }
        self
    }

    pub(super) fn lists(&self) -> [&[Episode]; 3] {
        [&self.journal.orders, &self.journal.alarms, &self.journal.doubts]
    }

    pub(super) fn begin(&self) -> Time {
        Time(self.recording.series.iter().map(|series| series.readings[0].time_us).min().unwrap_or_default())
    }

    pub(super) fn end(&self) -> Time {
        let last = self.recording.series.iter().filter_map(|series| series.readings.last());
        Time(last.map(|reading| reading.time_us).max().unwrap_or_default())
    }

    pub(super) fn days(&self) -> f64 {
        self.length().as_secs_f64() / DAY_S
    }

    /// Whether a gain over its days says little about a year.
    pub(super) fn is_short(&self) -> bool {
        self.days() < GAIN_DAYS_MIN
    }

    /// The time from the beginning of the recording to its end.
    pub(super) fn length(&self) -> Duration {
        self.end().since(self.begin())
    }

    /// A recording of less than a day is shown with clock times, and without rates per day.
    pub(super) fn is_under_a_day(&self) -> bool {
        self.days() < 1.0
    }

    /// Devices with readings.
    pub(super) fn sensor_count(&self) -> usize {
        self.recording.series.chunk_by(|one, other| one.device == other.device).count()
    }

    /// Per 100 sensors and day. Listed ones without readings count, since they raise alarms. A shorter recording counts as
    /// a day.
    pub(super) fn rate(&self, count: usize) -> f64 {
        100.0 * count as f64 / self.listed.len() as f64 / self.days().max(1.0)
    }

    pub(super) fn doubted_count(&self) -> usize {
        self.journal.doubts.iter().map(|doubt| doubt.readings).sum()
    }

    pub(super) fn doubted_percent(&self) -> f64 {
        100.0 * self.doubted_count() as f64 / self.recording.reading_count() as f64
    }

    /// Until the end of the recording, if it outlasted that.
    pub(super) fn lasted(&self, episode: &Episode) -> Duration {
        episode.end.unwrap_or_else(|| self.end()).since(episode.begin)
    }

    pub(super) fn local(&self, time: Time) -> ZonedDateTime {
        Timestamp::from_microsecond(time.0).unwrap_or_default().to_zoned_datetime(self.zone.clone())
    }

    /// The twins of the services that have run, except that of alarms.
    pub(super) fn services(&self) -> impl Iterator<Item = TwinRef<'_>> {
        let twins = self.twins.services().filter_map(|record| self.twins.device_named(&record.name));
        twins.filter(|twin| twin.kind() != Alarms::NAME)
    }

    pub(super) fn reported<'a>(&self, twin: TwinRef<'a>, attribute: &str) -> Option<ValueRef<'a>> {
        let number = AttributeNumber::from_message(self.kinds.attribute(twin.kind(), attribute)?.number)?;
        Some(twin.reported_attribute(number)?.value.as_ref())
    }

    /// A text of a service at the end of the recording, such as its `fallback`. `None` if it is empty.
    pub(super) fn remark(&self, service: TwinRef<'_>, attribute: &str, language: Language) -> Option<String> {
        let ValueRef::Text(stored) = self.reported(service, attribute)? else { return None };
        let mut sentences = self.sentences(service.name());
        sentences.titles.language = language;
        (!stored.is_empty()).then(|| sentences.translate(stored))
    }

    /// A sentence for each service that had a problem at the end of the recording, and for each that was still learning.
    pub(super) fn problems(&self, language: Language) -> Vec<String> {
        let mut problems = Vec::new();
        for service in self.services() {
            for (attribute, id) in [("fallback", "replay-problem"), ("learning", "replay-learning")] {
                if let Some(remark) = self.remark(service, attribute, language) {
                    problems.push(text!(language, id, service = service.name(), remark = remark));
                }
            }
        }
        problems
    }

    /// One of the [`POSSIBLE_GAIN_METRICS`] with its unit. `None`: the service has counted nothing.
    pub(super) fn possible(&self, service: TwinRef<'_>, metric: &str) -> Option<String> {
        let amount = self.reported(service, metric)?.number().filter(|amount| *amount != 0.0)?;
        let currency = Currency::new("EUR", None).expect("euros need no rate");
        Some(quantity(amount, &self.kinds.attribute(service.kind(), metric)?.unit, self.language, &currency))
    }

    pub(super) fn kind_of(&self, twin: &str) -> Option<&Kind> {
        self.kinds.named(self.twins.device_named(twin)?.kind())
    }

    /// A twin's name, with its title if it has one. Other sources of alarms are the gateway and groups of devices.
    pub(super) fn title(&self, name: &str) -> String {
        let Some(twin) = self.twins.device_named(name) else { return text!(self.language, "replay-several") };
        let districts = self.twins.districts().filter(|(district, _)| *district != kvarter_actors::CITY);
        let name = if districts.count() > 1 { name } else { last_part(name) };
        let title = twin.title().filter(|title| *title != name);
        title.map_or_else(|| name.to_owned(), |title| format!("{title} ({name})"))
    }

    pub(super) fn rule_title(&self, alarm: &Episode) -> String {
        if alarm.cause == GAP_RULE {
            return text!(self.language, "replay-gap");
        }
        self.titles().alarm_rule(self.kind_of(&alarm.device), &alarm.cause)
    }

    /// The first description of an alarm or a work order.
    pub(super) fn description(&self, episode: &Episode) -> String {
        if episode.cause == GAP_RULE {
            return text!(self.language, "replay-gap-text");
        }
        self.sentences(&episode.device).translate(&episode.text)
    }

    pub(super) fn attribute_title<'a>(&'a self, twin: &str, name: &'a str) -> &'a str {
        let attribute = self.kind_of(twin).and_then(|kind| self.kinds.attribute(&kind.name, name));
        attribute.and_then(|attribute| self.language.translated(&attribute.title)).unwrap_or(name)
    }

    /// Translates stored texts about the twin `source`.
    pub(super) fn sentences<'a>(&'a self, source: &'a str) -> Sentences<'a> {
        Sentences { titles: self.titles(), kind: self.kind_of(source), source }
    }

    /// `None`: the text is no reason of a known service.
    pub(super) fn reason_sentence(&self, stored: &str) -> Option<String> {
        let Self { language, zone, .. } = self;
        let reason = StoredReason::parse(stored)?;
        let template = language.translated(&self.kinds.named(reason.service)?.reasons.get(reason.code)?.title)?;
        let time = |time| language.time(zone.to_datetime(time).time());
        Some(reason.fill(template, &language.decimal_separator(), &kvarter_control::Currency::default(), &time))
    }

    fn titles(&self) -> Titles<'_> {
        Titles { language: self.language, kinds: &self.kinds, zone: Some(&self.zone), twins: Some(&self.listed) }
    }

    pub(super) fn to_json(&self) -> serde_json::Value {
        let mut by_rule: BTreeMap<&str, usize> = BTreeMap::new();
        self.journal.alarms.iter().for_each(|alarm| *by_rule.entry(&alarm.cause).or_default() += 1);
        let service = |twin: TwinRef<'_>| {
            let [gain, eur, co2_kg] = POSSIBLE_GAIN_METRICS.map(|name| self.reported(twin, name)?.number());
            json!({
                "name": twin.name(),
                "possible_gain": gain,
                "possible_eur": eur,
                "possible_co2_kg": co2_kg,
                "problem": self.remark(twin, "fallback", self.language.all().english()),
            })
        };
        let lost = Stake::of(&self.journal.orders);
        json!({
            "first_time": self.local(self.begin()).timestamp().to_string(),
            "last_time": self.local(self.end()).timestamp().to_string(),
            "sensors": self.sensor_count(),
            "readings": self.recording.reading_count(),
            "doubted_readings": self.doubted_count(),
            "rejected_readings": self.journal.rejected,
            "work_orders": self.journal.orders.len(),
            "water_lost_m3": lost.water_m3,
            "energy_lost_kwh": lost.energy_kwh,
            "forecasts": forecasts::to_json(self),
            "alarms": self.journal.alarms.len(),
            "alarms_by_rule": by_rule,
            "alarms_per_100_sensors_and_day": self.rate(self.journal.alarms.len()),
            "services": self.services().map(service).collect::<Vec<_>>(),
            "files": self.recording.reports,
        })
    }
}

/// The summary for the terminal.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Journal { alarms, orders, rejected, .. } = &self.journal;
        let readings = counted(self.recording.reading_count(), "reading");
        let english = self.language.all().english();
        let length = if self.is_under_a_day() {
            page::duration(self.length(), english).replace('\u{a0}', " ")
        } else {
            counted(self.days().ceil(), "day")
        };
        writeln!(f, "played {readings} of {} over {length}", counted(self.sensor_count(), "sensor"))?;
        if self.listed.len() > self.sensor_count() {
            writeln!(f, "  {} without readings", counted(self.listed.len() - self.sensor_count(), "listed device"))?;
        }
        if *rejected > 0 {
            writeln!(f, "  {}", counted(rejected, "rejected reading"))?;
        }
        for service in self.services() {
            let [gain, ..] = POSSIBLE_GAIN_METRICS;
            if let Some(amount) = self.possible(service, gain) {
                let caution = if self.is_short() { " (under four weeks: do not scale it to a year)" } else { "" };
                writeln!(f, "  possible gain of {}, estimated: {amount}{caution}", service.name())?;
            }
        }
        if !self.journal.advice.is_empty() {
            writeln!(f, "  {} that your service would have made", counted(self.journal.advice.len(), "change"))?;
        }
        forecasts::describe(self, f)?;
        writeln!(f, "  {}", counted(orders.len(), "work order"))?;
        orders::describe(self, f)?;
        write!(f, "  {}", counted(alarms.len(), "alarm"))?;
        if !self.is_under_a_day() {
            write!(f, ": {:.2} per 100 sensors and day", self.rate(alarms.len()))?;
        }
        write!(f, "\n  {}: {:.2} %", counted(self.doubted_count(), "uncertain reading"), self.doubted_percent())?;
        for sentence in self.problems(english).into_iter().chain(summary::silence_hint(self, english)) {
            write!(f, "\n{sentence}")?;
        }
        Ok(())
    }
}
