//! All that is known about one incident, as tables in words. The terminal and the report show the same ones.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use kvarter_api::v1::Kind;
use kvarter_api::{Client, DeviceName, Warning};
use kvarter_control::playbook::{Setting, Step, Words};
use kvarter_kit::time;

use super::record::Record;
use crate::language::{Language, say};

pub(super) struct Dossier {
    pub(super) language: Language,
    pub(super) incident: Record,
    pub(super) steps: Vec<(Record, Step)>,
    pub(super) warnings: Vec<Record>,
    pub(super) log: Vec<Record>,
    work_orders: Vec<Record>,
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
    pub(super) async fn read(client: &Client, incident: Record, language: Language) -> anyhow::Result<Self> {
        let log = Record::list(client, "incident_entry", Some(&incident)).await?;
        let warnings = Record::list(client, "warning", Some(&incident)).await?;
        let subjects: Vec<_> = log.iter().map(|entry| entry.text("subject").to_owned()).collect();
        let mut steps = Vec::new();
        let mut work_orders = Vec::new();
        for record in Record::list(client, "incident_step", Some(&incident)).await? {
            let step = record.step()?;
            if step.work.is_some() {
                work_orders.extend(Record::read(client, "work_order", &format!("{}-work", record.name())).await?);
            }
            steps.push((record, step));
        }
        Ok(Self {
            titles: Titles::read(client, &incident.cells("districts"), subjects).await?,
            people: People::read(client, log.iter().chain(&warnings).chain([&incident]).collect()).await?,
            warnings,
            kinds: client.kinds().await?,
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
        self.incident.text(self.pick("cause", "causeDa"))
    }

    /// Labels with their values. Those without a value are left out.
    pub(super) fn facts(&self) -> Vec<(&'static str, String)> {
        let incident = &self.incident;
        let count = |attribute| incident.number(attribute).map(|count| count.to_string()).unwrap_or_default();
        let opened_s = incident.registered_s();
        let after = |at_s: Option<i64>| {
            let Some(at_s) = at_s else { return String::new() };
            let time = self.time(at_s);
            let minutes = ((at_s - opened_s).max(0) + 30) / 60;
            say!(self, "{time}, after {minutes} min", "{time}, efter {minutes} min.")
        };
        let first = |event| self.log.iter().find(|entry| entry.text("event") == event).map(Record::registered_s);
        let districts: Vec<String> = incident.cells("districts");
        let doubted: Vec<String> = incident.cells("doubted");
        let mut facts = vec![
            ("Status", self.value_title(incident, "status")),
            (self.pick("Stage", "Trin"), count("stage")),
            (
                self.pick("Districts", "Kvarterer"),
                Vec::from_iter(districts.iter().map(|it| self.titles.of_district(it))).join(", "),
            ),
            (
                self.pick("Opened", "Oprettet"),
                format!("{} ({})", self.time(opened_s), self.zone.iana_name().unwrap_or("UTC")),
            ),
            (self.pick("Lead", "Leder"), self.people.name(incident.holder("takenAt")).to_owned()),
            (self.pick("Lead taken", "Ledelsen overtaget"), after(first("taken"))),
            (self.pick("Public warned", "Borgerne varslet"), after(self.warnings.first().map(Record::registered_s))),
            (self.pick("Closed", "Afsluttet"), after(incident.number("closedAt"))),
            (self.pick("Alarms", "Alarmer"), count("alarms")),
            (self.pick("Citizens' reports", "Henvendelser"), count("reports")),
            (self.pick("Escalations", "Eskaleringer"), count("escalations")),
            (
                self.pick("Sensors in doubt", "Usikre målere"),
                Vec::from_iter(doubted.iter().map(|it| self.titles.of_twin(it))).join("; "),
            ),
        ];
        facts.retain(|(_, value)| !value.is_empty());
        facts
    }

    pub(super) fn sections(&self) -> Vec<Section> {
        let warnings: Vec<_> = self.warnings.iter().filter_map(|record| Warning::of(&record.0)).collect();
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

    fn step_row(&self, record: &Record, step: &Step) -> Vec<String> {
        let mut what = vec![self.words(&step.title).to_owned()];
        if record.text("status") == "planned" {
            what.push(format!("{} {}", self.pick("from stage", "fra trin"), step.stage));
        }
        what.extend(step.set.as_ref().map(|setting| self.setting(setting)));
        what.extend(record.number("devices").map(|count| say!(self, "devices: {count}", "enheder: {count}")));
        what.extend(step.notify.as_ref().map(|notification| notification.text.clone()));
        what.extend(step.warn.as_ref().map(|draft| self.words(&draft.headline).to_owned()));
        let order = self.work_orders.iter().find(|order| order.name().strip_suffix("-work") == Some(record.name()));
        what.extend(order.map(|order| {
            format!("{}: {}", self.pick("work order", "arbejdsordre"), self.value_title(order, "status"))
        }));
        let number = record.name().rsplit('-').next().unwrap_or_default();
        vec![number.to_owned(), self.value_title(record, "status"), what.join(" · ")]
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

    fn warning_row(&self, record: &Record, in_force: &[&Warning]) -> Vec<String> {
        let until =
            in_force.iter().find(|warning| warning.name == record.name()).map(|warning| self.time(warning.expires_s));
        let [headline, instruction] =
            self.pick(["headline", "instruction"], ["headlineDa", "instructionDa"]).map(|it| record.text(it));
        let exercise =
            if record.0.value("exercise") == Some(&true.into()) { self.pick(" (exercise)", " (øvelse)") } else { "" };
        let what = format!("{}{exercise}: {headline} · {instruction}", self.value_title(record, "messageType"));
        vec![
            self.time(record.registered_s()),
            what,
            until.unwrap_or_default(),
            self.people.name(record.holder("messageType")).to_owned(),
        ]
    }

    fn log_row(&self, entry: &Record) -> Vec<String> {
        let subject = entry.text("subject");
        let detail = entry.text("detail");
        let code = self.language.code();
        let about = match entry.text("event") {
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
                .find(|(record, _)| record.short_name() == subject)
                .map_or(detail, |(_, step)| self.words(&step.title))
                .to_owned(),
        };
        let event = self.value_title(entry, "event");
        let by = if entry.text("event") == "note" { entry.holder("detail") } else { entry.text("person") };
        vec![
            self.time(entry.registered_s()),
            if about.is_empty() { event } else { format!("{event}: {about}") },
            self.people.name(by).to_owned(),
        ]
    }

    fn kind(&self, name: &str) -> Option<&Kind> {
        self.kinds.iter().find(|kind| kind.name == name)
    }

    fn value_title(&self, record: &Record, attribute: &str) -> String {
        let value = record.text(attribute);
        let kind = record.0.device.as_ref().and_then(|device| self.kind(&device.kind));
        let titles =
            kind.and_then(|kind| kind.attributes.iter().find(|it| it.name == attribute)?.value_titles.get(value));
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
    /// Those who have written into `records`, or whom these name.
    pub(super) async fn read(client: &Client, records: Vec<&Record>) -> anyhow::Result<Self> {
        let holders = records.iter().flat_map(|record| &record.0.desired).map(|desired| desired.holder.as_str());
        let all = holders.chain(records.iter().map(|record| record.text("person")));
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
