//! All that is known about one incident, as tables in words. The terminal and the report show the same ones.

mod page;
pub mod record;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Kind, Twin};
use kvarter_api::{Client, DeviceName, Warning};
use kvarter_control::playbook::{Setting, Step, Words};
use kvarter_control::{Attribute, Type};
use kvarter_kit::time;
use kvarter_languages::{Language, text};
use kvarter_records::kinds::{self, Incident, IncidentEntry, IncidentStep};
use kvarter_records::kinds::{incident, incident_entry, incident_step, warning, work_order};
use kvarter_records::rows::incident::Doubted;
use kvarter_records::translation;

pub use self::page::html;
use self::record::Record;

pub struct IncidentReport {
    language: Language,
    pub incident: Record<Incident>,
    pub steps: Vec<(Record<IncidentStep>, Step)>,
    pub warnings: Vec<Record<kinds::Warning>>,
    pub log: Vec<Record<IncidentEntry>>,
    work_orders: Vec<Record<kinds::WorkOrder>>,
    titles: Titles,
    people: People,
    kinds: Vec<Kind>,
    zone: TimeZone,
}

pub struct Section {
    pub title: String,
    pub heading: Vec<String>,
    pub rows: Vec<Vec<String>>,
}

/// By `{district}/{device}`.
struct Titles(BTreeMap<String, String>);

impl Titles {
    async fn read(client: &Client, districts: &[String], twins: Vec<String>) -> anyhow::Result<Self> {
        let names = districts.iter().map(|district| format!("{district}/district")).chain(twins);
        let mut names: Vec<_> = names.filter_map(|name| DeviceName::from_short(&name).ok()).collect();
        names.sort();
        names.dedup();
        let devices = client.twins_named(&names, Duration::ZERO).await?.into_iter().filter_map(|twin| twin.device);
        Ok(Self(devices.filter_map(|it| Some((DeviceName::from_typed(&it.name).ok()?.short(), it.title?))).collect()))
    }

    fn of_twin<'a>(&'a self, name: &'a str) -> &'a str {
        self.0.get(name).map_or(name, String::as_str)
    }

    fn of_district<'a>(&'a self, district: &'a str) -> &'a str {
        self.0.get(&format!("{district}/district")).map_or(district, String::as_str)
    }
}

impl IncidentReport {
    pub async fn read(client: &Client, incident: Record<Incident>, language: Language) -> anyhow::Result<Self> {
        let log = record::list::<IncidentEntry>(client, Some(&incident)).await?;
        let warnings = record::list::<kinds::Warning>(client, Some(&incident)).await?;
        let subjects: Vec<_> = log.iter().map(|entry| entry.text(incident_entry::SUBJECT).to_owned()).collect();
        let mut steps = Vec::new();
        let mut work_orders = Vec::new();
        for record in record::list::<IncidentStep>(client, Some(&incident)).await? {
            let step = record::action(&record)?;
            if step.work.is_some() {
                work_orders
                    .extend(record::read::<kinds::WorkOrder>(client, &format!("{}-work", record.local_name())).await?);
            }
            steps.push((record, step));
        }
        let kinds = client.kinds().await?;
        let mut written = vec![&*incident];
        written.extend(log.iter().map(|entry| &**entry).chain(warnings.iter().map(|warning| &**warning)));
        Ok(Self {
            titles: Titles::read(client, &incident.districts(&kinds), subjects).await?,
            people: People::read(client, written, &log).await?,
            warnings,
            kinds,
            zone: time::city_zone(client).await?,
            language,
            incident,
            steps,
            log,
            work_orders,
        })
    }

    /// Incidents, warnings and steps store the texts of their playbook in two languages.
    fn of_pair<'a>(&self, english: &'a str, danish: &'a str) -> &'a str {
        translation::of_pair::<kinds::Playbook>(self.language, english, danish)
    }

    pub fn cause(&self) -> &str {
        self.of_pair(self.incident.text(incident::CAUSE), self.incident.text(incident::CAUSE_DA))
    }

    /// Labels with their values. Those without a value are left out.
    pub fn facts(&self) -> Vec<(String, String)> {
        let incident = &self.incident;
        let count = |attribute| incident.whole::<i64>(attribute).map(|count| count.to_string()).unwrap_or_default();
        let opened_s = incident.registered_s();
        let after = |at_s: Option<i64>| {
            let Some(at_s) = at_s else { return String::new() };
            let time = self.time(at_s);
            let minutes = ((at_s - opened_s).max(0) + 30) / 60;
            text!(self.language, "incident-after", time = time, minutes = minutes)
        };
        let first = |event| {
            self.log.iter().find(|entry| entry.variant(incident_entry::EVENT) == event).map(Record::registered_s)
        };
        let districts = incident.districts(&self.kinds);
        let doubted = incident.rows::<Doubted>(&self.kinds);
        let facts = [
            ("incident-status", self.value_title(incident, incident::STATUS)),
            ("incident-stage", count(incident::STAGE)),
            ("incident-districts", Vec::from_iter(districts.iter().map(|it| self.titles.of_district(it))).join(", ")),
            ("incident-opened", format!("{} ({})", self.time(opened_s), self.zone.iana_name().unwrap_or("UTC"))),
            ("incident-lead", self.people.name(incident.holder(incident::TAKEN_AT)).to_owned()),
            ("incident-lead-taken", after(first("taken"))),
            ("incident-public-warned", after(self.warnings.first().map(Record::registered_s))),
            ("incident-closed", after(incident.whole(incident::CLOSED_AT))),
            ("incident-alarms", count(incident::ALARMS)),
            ("incident-reports", count(incident::REPORTS)),
            ("incident-escalations", count(incident::ESCALATIONS)),
            ("incident-doubted", Vec::from_iter(doubted.iter().map(|it| self.titles.of_twin(&it.sensor))).join("; ")),
        ];
        let known = facts.into_iter().filter(|(_, value)| !value.is_empty());
        known.map(|(id, value)| (text!(self.language, id), value)).collect()
    }

    pub fn sections(&self) -> Vec<Section> {
        let warnings: Vec<_> = self.warnings.iter().filter_map(|record| Warning::of(record)).collect();
        let in_force = Warning::in_force(&warnings, time::now().as_second());
        let section = |title: &str, heading: &[&str], rows: Vec<Vec<String>>| Section {
            title: text!(self.language, title),
            heading: heading.iter().map(|id| text!(self.language, id)).collect(),
            rows,
        };
        let steps = self.steps.iter().map(|(record, step)| self.step_row(record, step)).collect();
        let sent = self.warnings.iter().map(|record| self.warning_row(record, &in_force)).collect();
        let log = self.log.iter().map(|entry| self.log_row(entry)).collect();
        let warning_heading = ["incident-sent", "incident-warning", "incident-in-force-until", "incident-by"];
        let mut sections = vec![
            section("incident-steps", &["incident-step", "incident-status", "incident-what"], steps),
            section("incident-warnings", &warning_heading, sent),
            section("incident-log", &["incident-time", "incident-event", "incident-by"], log),
        ];
        sections.retain(|section| !section.rows.is_empty());
        sections
    }

    fn step_row(&self, record: &Record<IncidentStep>, step: &Step) -> Vec<String> {
        let mut what = vec![self.words(&step.title).to_owned()];
        if record.is(incident_step::STATUS, incident_step::Status::Planned) {
            what.push(text!(self.language, "incident-from-stage", stage = step.stage));
        }
        what.extend(step.set.as_ref().map(|setting| self.setting(setting)));
        what.extend(
            record.whole(incident_step::DEVICES).map(|count| text!(self.language, "incident-devices", count = count)),
        );
        what.extend(step.notify.as_ref().map(|notification| self.of_pair(&notification.text, "").to_owned()));
        what.extend(step.warn.as_ref().map(|draft| self.words(&draft.headline).to_owned()));
        let order =
            self.work_orders.iter().find(|order| order.local_name().strip_suffix("-work") == Some(record.local_name()));
        what.extend(order.map(|order| {
            text!(self.language, "incident-work-order", status = self.value_title(order, work_order::STATUS))
        }));
        let number = record.local_name().rsplit('-').next().unwrap_or_default();
        vec![number.to_owned(), self.value_title(record, incident_step::STATUS), what.join(" · ")]
    }

    fn setting(&self, setting: &Setting) -> String {
        let kind = self.kind(&setting.kind);
        let values = setting.values.iter().map(|(name, value)| {
            let attribute = kind.and_then(|kind| kind.attributes.iter().find(|it| it.name == *name));
            let title = attribute.and_then(|attribute| self.language.translated(&attribute.title)).unwrap_or(name);
            format!("{title} {value}")
        });
        let title = kind.and_then(|kind| self.language.translated(&kind.title)).unwrap_or(&setting.kind);
        format!("{title}: {}", Vec::from_iter(values).join(", "))
    }

    fn warning_row(&self, record: &Record<kinds::Warning>, in_force: &[&Warning]) -> Vec<String> {
        let standing = in_force.iter().find(|warning| warning.name == record.local_name());
        let until = standing.map(|warning| self.time(warning.expires_s)).unwrap_or_default();
        let headline = self.of_pair(record.text(warning::HEADLINE), record.text(warning::HEADLINE_DA));
        let instruction = self.of_pair(record.text(warning::INSTRUCTION), record.text(warning::INSTRUCTION_DA));
        let mut message = self.value_title(record, warning::MESSAGE_TYPE);
        if record.is(warning::EXERCISE, true) {
            message = text!(self.language, "incident-exercise", message = message);
        }
        let what = format!("{message}: {headline} · {instruction}");
        let sender = self.people.name(record.holder(warning::MESSAGE_TYPE));
        vec![self.time(record.registered_s()), what, until, sender.to_owned()]
    }

    fn log_row(&self, entry: &Record<IncidentEntry>) -> Vec<String> {
        let subject = entry.text(incident_entry::SUBJECT);
        let detail = entry.text(incident_entry::DETAIL);
        let language = self.language;
        let about = match entry.variant(incident_entry::EVENT) {
            "alarm" => {
                let rule =
                    self.kinds.iter().find_map(|kind| language.translated(&kind.alarm_titles.get(detail)?.title));
                format!("{} · {}", rule.unwrap_or(detail), self.titles.of_twin(subject))
            }
            "report" => self
                .kind("report_category")
                .and_then(|kind| language.translated(&kind.texts.get(detail)?.title))
                .unwrap_or(detail)
                .to_owned(),
            "rain" => {
                let amount = detail.replace('.', &language.decimal_separator());
                format!("{} · {}", text!(language, "incident-rain", amount = amount), self.titles.of_twin(subject))
            }
            "district" => self.titles.of_district(detail).to_owned(),
            "doubted" => self.titles.of_twin(subject).to_owned(),
            _ => {
                let step = self.steps.iter().find(|(record, _)| record::short_name(record) == subject);
                step.map_or(detail, |(_, step)| self.words(&step.title)).to_owned()
            }
        };
        let event = self.value_title(entry, incident_entry::EVENT);
        let is_note = entry.is(incident_entry::EVENT, incident_entry::Event::Note);
        let by = if is_note { entry.holder(incident_entry::DETAIL) } else { entry.text(incident_entry::PERSON) };
        let what = if about.is_empty() { event } else { format!("{event}: {about}") };
        vec![self.time(entry.registered_s()), what, self.people.name(by).to_owned()]
    }

    fn kind(&self, name: &str) -> Option<&Kind> {
        self.kinds.iter().find(|kind| kind.name == name)
    }

    fn value_title<K: kvarter_control::Kind, T: Type>(&self, record: &Record<K>, attribute: Attribute<K, T>) -> String {
        let value = record.variant(attribute);
        let kind = self.kind(K::NAME);
        let titles = kind
            .and_then(|kind| kind.attributes.iter().find(|it| it.name == attribute.key.name)?.value_titles.get(value));
        titles.and_then(|it| self.language.translated(&it.title)).unwrap_or(value).to_owned()
    }

    fn words<'a>(&self, words: &'a Words) -> &'a str {
        self.of_pair(&words.en, &words.da)
    }

    fn time(&self, seconds: i64) -> String {
        let time = self.zone.to_datetime(Timestamp::from_second(seconds).unwrap_or_default());
        let part = |format| time.strftime(format).to_string();
        text!(
            self.language,
            "incident-date-and-time",
            year = part("%Y"),
            month = part("%m"),
            day = part("%d"),
            hour = part("%H"),
            minute = part("%M"),
            second = part("%S")
        )
    }
}

/// The names of people by their pseudonyms, as far as the caller may see them.
pub struct People(BTreeMap<String, String>);

impl People {
    /// Those who have written into `records`, or whom the `log` names.
    pub async fn read(client: &Client, records: Vec<&Twin>, log: &[Record<IncidentEntry>]) -> anyhow::Result<Self> {
        let holders = records.iter().flat_map(|record| &record.desired).map(|desired| desired.holder.as_str());
        let all = holders.chain(log.iter().map(|entry| entry.text(incident_entry::PERSON)));
        let pseudonyms: BTreeSet<&str> = all.filter(|subject| subject.starts_with("person:")).collect();
        let mut names = BTreeMap::new();
        if !pseudonyms.is_empty()
            && client.caller().await?.permissions.iter().any(|held| held.permission == "read-personal")
        {
            for pseudonym in pseudonyms {
                // An erased person keeps the pseudonym.
                let name = client.person(pseudonym).await.map(|person| person.name).unwrap_or_default();
                names.insert(pseudonym.to_owned(), name);
            }
        }
        Ok(Self(names))
    }

    pub fn name<'a>(&'a self, subject: &'a str) -> &'a str {
        let name = self.0.get(subject).filter(|name| !name.is_empty());
        name.map_or(subject.trim_start_matches("client:"), String::as_str)
    }
}
