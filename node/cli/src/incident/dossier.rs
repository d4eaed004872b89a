//! All that is known about one incident, as tables in words. The terminal and the report show the same ones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::{Kind, Twin};
use kvarter_api::{Client, DeviceName, Warning};
use kvarter_control::playbook::{Setting, Step, Words};
use kvarter_control::{Attribute, Type};
use kvarter_kit::time;
use kvarter_records::kinds::{self, Incident, IncidentEntry, IncidentStep};
use kvarter_records::kinds::{incident, incident_entry, incident_step, warning, work_order};
use kvarter_records::rows::incident::Doubted;

use super::record::{self, Record};
use crate::language::{Language, say};

pub(super) struct Dossier {
    pub(super) language: Language,
    pub(super) incident: Record<Incident>,
    pub(super) steps: Vec<(Record<IncidentStep>, Step)>,
    pub(super) warnings: Vec<Record<kinds::Warning>>,
    pub(super) log: Vec<Record<IncidentEntry>>,
    work_orders: Vec<Record<kinds::WorkOrder>>,
    titles: Titles,
    people: People,
    kinds: Vec<Kind>,
    zone: TimeZone,
}

pub(super) struct Section {
    pub(super) title: &'static str,
    pub(super) heading: Vec<&'static str>,
    pub(super) rows: Vec<Vec<String>>,
}

/// By `{district}/{device}`.
pub(super) struct Titles(BTreeMap<String, String>);

impl Titles {
    pub(super) async fn read(
        client: &Client,
        districts: &[String],
        twins: impl IntoIterator<Item = String>,
    ) -> anyhow::Result<Self> {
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

    pub(super) fn of_district<'a>(&'a self, district: &'a str) -> &'a str {
        self.0.get(&format!("{district}/district")).map_or(district, String::as_str)
    }
}

impl Dossier {
    pub(super) async fn read(client: &Client, incident: Record<Incident>, language: Language) -> anyhow::Result<Self> {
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

    pub(super) fn pick<T>(&self, english: T, danish: T) -> T {
        self.language.pick(english, danish)
    }

    pub(super) fn cause(&self) -> &str {
        self.incident.text(self.pick(incident::CAUSE, incident::CAUSE_DA))
    }

    /// Labels with their values. Those without a value are left out.
    pub(super) fn facts(&self) -> Vec<(&'static str, String)> {
        let incident = &self.incident;
        let count = |attribute| incident.whole::<i64>(attribute).map(|count| count.to_string()).unwrap_or_default();
        let opened_s = incident.registered_s();
        let after = |at_s: Option<i64>| {
            let Some(at_s) = at_s else { return String::new() };
            let time = self.time(at_s);
            let minutes = ((at_s - opened_s).max(0) + 30) / 60;
            say!(self, "{time}, after {minutes} min", "{time}, efter {minutes} min.")
        };
        let first = |event| {
            self.log.iter().find(|entry| entry.variant(incident_entry::EVENT) == event).map(Record::registered_s)
        };
        let districts = incident.districts(&self.kinds);
        let doubted = incident.rows::<Doubted>(&self.kinds);
        let mut facts = vec![
            ("Status", self.value_title(incident, incident::STATUS)),
            (self.pick("Stage", "Trin"), count(incident::STAGE)),
            (
                self.pick("Districts", "Kvarterer"),
                Vec::from_iter(districts.iter().map(|it| self.titles.of_district(it))).join(", "),
            ),
            (
                self.pick("Opened", "Oprettet"),
                format!("{} ({})", self.time(opened_s), self.zone.iana_name().unwrap_or("UTC")),
            ),
            (self.pick("Lead", "Leder"), self.people.name(incident.holder(incident::TAKEN_AT)).to_owned()),
            (self.pick("Lead taken", "Ledelsen overtaget"), after(first("taken"))),
            (self.pick("Public warned", "Borgerne varslet"), after(self.warnings.first().map(Record::registered_s))),
            (self.pick("Closed", "Afsluttet"), after(incident.whole(incident::CLOSED_AT))),
            (self.pick("Alarms", "Alarmer"), count(incident::ALARMS)),
            (self.pick("Citizens' reports", "Henvendelser"), count(incident::REPORTS)),
            (self.pick("Escalations", "Eskaleringer"), count(incident::ESCALATIONS)),
            (
                self.pick("Sensors in doubt", "Usikre målere"),
                Vec::from_iter(doubted.iter().map(|it| self.titles.of_twin(&it.sensor))).join("; "),
            ),
        ];
        facts.retain(|(_, value)| !value.is_empty());
        facts
    }

    pub(super) fn sections(&self) -> Vec<Section> {
        let warnings: Vec<_> = self.warnings.iter().filter_map(|record| Warning::of(record)).collect();
        let in_force = Warning::in_force(&warnings, time::now().as_second());
        let mut sections = vec![
            Section {
                title: self.pick("Steps", "Tiltag"),
                heading: self.pick(vec!["Step", "Status", "What"], vec!["Nr.", "Status", "Hvad"]),
                rows: self.steps.iter().map(|(record, step)| self.step_row(record, step)).collect(),
            },
            Section {
                title: self.pick("Warnings to the public", "Varsler til borgerne"),
                heading: self.pick(
                    vec!["Sent", "Warning", "In force until", "By"],
                    vec!["Udsendt", "Varsel", "Gælder til", "Af"],
                ),
                rows: self.warnings.iter().map(|record| self.warning_row(record, &in_force)).collect(),
            },
            Section {
                title: "Log",
                heading: self.pick(vec!["Time", "Event", "By"], vec!["Tid", "Begivenhed", "Af"]),
                rows: self.log.iter().map(|entry| self.log_row(entry)).collect(),
            },
        ];
        sections.retain(|section| !section.rows.is_empty());
        sections
    }

    fn step_row(&self, record: &Record<IncidentStep>, step: &Step) -> Vec<String> {
        let mut what = vec![self.words(&step.title).to_owned()];
        if record.is(incident_step::STATUS, incident_step::Status::Planned) {
            what.push(format!("{} {}", self.pick("from stage", "fra trin"), step.stage));
        }
        what.extend(step.set.as_ref().map(|setting| self.setting(setting)));
        what.extend(
            record.whole(incident_step::DEVICES).map(|count| say!(self, "devices: {count}", "enheder: {count}")),
        );
        what.extend(step.notify.as_ref().map(|notification| notification.text.clone()));
        what.extend(step.warn.as_ref().map(|draft| self.words(&draft.headline).to_owned()));
        let order =
            self.work_orders.iter().find(|order| order.local_name().strip_suffix("-work") == Some(record.local_name()));
        what.extend(order.map(|order| {
            format!("{}: {}", self.pick("work order", "arbejdsordre"), self.value_title(order, work_order::STATUS))
        }));
        let number = record.local_name().rsplit('-').next().unwrap_or_default();
        vec![number.to_owned(), self.value_title(record, incident_step::STATUS), what.join(" · ")]
    }

    fn setting(&self, setting: &Setting) -> String {
        let kind = self.kind(&setting.kind);
        let code = self.language.code();
        let values = setting.values.iter().map(|(name, value)| {
            let title = kind.and_then(|kind| kind.attributes.iter().find(|it| it.name == *name)?.title.get(code));
            format!("{} {value}", title.unwrap_or(name))
        });
        format!(
            "{}: {}",
            kind.and_then(|kind| kind.title.get(code)).unwrap_or(&setting.kind),
            Vec::from_iter(values).join(", ")
        )
    }

    fn warning_row(&self, record: &Record<kinds::Warning>, in_force: &[&Warning]) -> Vec<String> {
        let until = in_force
            .iter()
            .find(|warning| warning.name == record.local_name())
            .map(|warning| self.time(warning.expires_s));
        let headline = record.text(self.pick(warning::HEADLINE, warning::HEADLINE_DA));
        let instruction = record.text(self.pick(warning::INSTRUCTION, warning::INSTRUCTION_DA));
        let exercise = if record.is(warning::EXERCISE, true) { self.pick(" (exercise)", " (øvelse)") } else { "" };
        let what = format!("{}{exercise}: {headline} · {instruction}", self.value_title(record, warning::MESSAGE_TYPE));
        vec![
            self.time(record.registered_s()),
            what,
            until.unwrap_or_default(),
            self.people.name(record.holder(warning::MESSAGE_TYPE)).to_owned(),
        ]
    }

    fn log_row(&self, entry: &Record<IncidentEntry>) -> Vec<String> {
        let subject = entry.text(incident_entry::SUBJECT);
        let detail = entry.text(incident_entry::DETAIL);
        let code = self.language.code();
        let about = match entry.variant(incident_entry::EVENT) {
            "alarm" => {
                let rule = self.kinds.iter().find_map(|kind| kind.alarm_titles.get(detail)?.title.get(code));
                format!("{} · {}", rule.map_or(detail, String::as_str), self.titles.of_twin(subject))
            }
            "report" => self
                .kind("report_category")
                .and_then(|kind| kind.texts.get(detail)?.title.get(code))
                .map_or(detail, String::as_str)
                .to_owned(),
            "rain" => format!("{} mm · {}", detail.replace('.', self.pick(".", ",")), self.titles.of_twin(subject)),
            "district" => self.titles.of_district(detail).to_owned(),
            "doubted" => self.titles.of_twin(subject).to_owned(),
            _ => self
                .steps
                .iter()
                .find(|(record, _)| record::short_name(record) == subject)
                .map_or(detail, |(_, step)| self.words(&step.title))
                .to_owned(),
        };
        let event = self.value_title(entry, incident_entry::EVENT);
        let is_note = entry.is(incident_entry::EVENT, incident_entry::Event::Note);
        let by = if is_note { entry.holder(incident_entry::DETAIL) } else { entry.text(incident_entry::PERSON) };
        vec![
            self.time(entry.registered_s()),
            if about.is_empty() { event } else { format!("{event}: {about}") },
            self.people.name(by).to_owned(),
        ]
    }

    fn kind(&self, name: &str) -> Option<&Kind> {
        self.kinds.iter().find(|kind| kind.name == name)
    }

    fn value_title<K: kvarter_control::Kind, T: Type>(&self, record: &Record<K>, attribute: Attribute<K, T>) -> String {
        let value = record.variant(attribute);
        let kind = self.kind(K::NAME);
        let titles = kind
            .and_then(|kind| kind.attributes.iter().find(|it| it.name == attribute.key.name)?.value_titles.get(value));
        titles.and_then(|it| it.title.get(self.language.code())).map_or(value, String::as_str).to_owned()
    }

    fn words<'a>(&self, words: &'a Words) -> &'a str {
        self.pick(&words.en, &words.da)
    }

    fn time(&self, seconds: i64) -> String {
        self.zone.to_datetime(Timestamp::from_second(seconds).unwrap_or_default()).strftime("%F %T").to_string()
    }
}

/// The names of people by their pseudonyms, as far as the caller may see them.
pub(super) struct People(BTreeMap<String, String>);

impl People {
    /// Those who have written into `records`, or whom the `log` names.
    pub(super) async fn read(
        client: &Client,
        records: Vec<&Twin>,
        log: &[Record<IncidentEntry>],
    ) -> anyhow::Result<Self> {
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

    pub(super) fn name<'a>(&'a self, subject: &'a str) -> &'a str {
        self.0
            .get(subject)
            .filter(|name| !name.is_empty())
            .map_or(subject.trim_start_matches("client:"), String::as_str)
    }
}
