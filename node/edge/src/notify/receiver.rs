//! One destination of notices: a webhook, or a single mail address of a configured receiver.

use std::fmt;
use std::sync::Arc;

use kvarter_kit::mail::{Mail, MailServer};
use kvarter_kit::time::now;
use kvarter_languages::Language;
use kvarter_model::CITY;
use kvarter_records::routing::{Selection, Wants, crew_digest};
use lettre::message::Mailbox;
use serde_json::{Value, json};
use tokio::sync::watch;
use xxhash_rust::xxh3::xxh3_64;

use super::format::{Format, Present};
use super::glossary::Glossary;
use super::ledger::Ledger;
use super::notice::{Change, Event, Notice};
use super::webhook::Webhook;
use super::wording::Wording;
use crate::record::{Alarm, Severity, word};

/// Characters of the receiver's name within the name of its record.
const READABLE_CHARS_MAX: usize = 24;

pub(super) struct Receiver {
    pub(super) name: String,
    /// The lowest severity that it wants.
    pub(super) severity: Severity,
    pub(super) topic: Topic,
    pub(super) selection: Selection,
    language: Language,
    pub(super) destination: Destination,
    /// Last part of the name of its record in the cluster. Notifiers have the same only if they would send the same changes.
    pub(super) record: String,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Topic {
    Alarms,
    /// Without a crew, all.
    WorkOrders {
        crew: Option<String>,
    },
}

pub(super) enum Destination {
    Webhook { webhook: Webhook, format: Format },
    Mail { server: Arc<MailServer>, to: Mailbox },
}

impl Receiver {
    pub(super) fn new(
        name: String,
        severity: Severity,
        topic: Topic,
        selection: Selection,
        language: Language,
        destination: Destination,
    ) -> Self {
        let mut target = match &destination {
            Destination::Webhook { webhook, format } => format!("{} {}", webhook.identity(), json!(format)),
            Destination::Mail { to, .. } => to.email.to_string(),
        };
        if let Topic::WorkOrders { crew } = &topic {
            target += &format!(" work orders {}", json!(crew));
        }
        if !selection.is_empty() {
            target += &selection.encode();
        }
        // Half of the hash tells receivers apart, and is too short to reveal a secret address.
        let hash = xxh3_64(format!("{name} {} {target}", json!(severity)).as_bytes()) >> 32;
        let readable = |sign: char| if sign.is_ascii_alphanumeric() { sign.to_ascii_lowercase() } else { '-' };
        let readable: String = name.chars().map(readable).take(READABLE_CHARS_MAX).collect();
        let record = format!("receiver-{readable}-{hash:08x}");
        Self { record, name, severity, topic, selection, language, destination }
    }

    /// What routing needs to know of it. It has no address, so the cluster may store it for all readers.
    pub(super) fn wants(&self) -> Wants {
        let crew = match &self.topic {
            Topic::Alarms => None,
            Topic::WorkOrders { crew } => crew.as_deref(),
        };
        Wants {
            severity: word(&self.severity),
            work_orders: self.topic != Topic::Alarms,
            crew_digest: crew.map(crew_digest).unwrap_or_default(),
            selection: self.selection.clone(),
        }
    }

    /// Whether the alarm reports a problem of this receiver.
    pub(super) fn is_source_of(&self, alarm: &Alarm) -> bool {
        alarm.source.split_once('/') == Some((CITY, &*self.record))
    }

    pub(super) fn mail_address(&self) -> Option<&str> {
        match &self.destination {
            Destination::Webhook { .. } => None,
            Destination::Mail { to, .. } => Some(to.email.as_ref()),
        }
    }

    /// `None` for mail.
    pub(super) fn format(&self) -> Option<&Format> {
        match &self.destination {
            Destination::Webhook { format, .. } => Some(format),
            Destination::Mail { .. } => None,
        }
    }

    pub(super) fn wording<'a>(&self, glossary: &'a Glossary) -> Wording<'a> {
        Wording { language: self.language, glossary }
    }

    /// Returns when the destination has accepted the notice. `ledger` has what was delivered before it.
    pub(super) async fn send(
        &self,
        notice: &Notice,
        ledger: &Ledger,
        glossary: &watch::Sender<Glossary>,
        cluster_s: i64,
    ) -> anyhow::Result<()> {
        match &self.destination {
            Destination::Webhook { webhook, format } => {
                let own_s = now().as_second();
                let present = Present { earliest_s: own_s.min(cluster_s), latest_s: own_s.max(cluster_s) };
                let bodies = format.bodies(notice, ledger, self.wording(&glossary.borrow()), present);
                for body in bodies {
                    webhook.post(&body, &notice.id).await?;
                }
                Ok(())
            }
            Destination::Mail { server, to } => {
                let mail = Mail {
                    id: notice.id.clone(),
                    subject: notice.subject.clone(),
                    text: notice.text.clone(),
                    unsubscribe_url: None,
                };
                server.send(to, mail).await
            }
        }
    }

    /// Sends a sample alarm. It does not stay open in systems that track alarms.
    pub(super) async fn send_sample(&self, glossary: &watch::Sender<Glossary>) -> anyhow::Result<()> {
        let description = format!("this is a test from {}; nothing is wrong", glossary.borrow().host);
        let alarm = Alarm::local(Alarm::SAMPLE, self.severity, "kvarter alarm notify --test", description);
        let mut changes = vec![Change { event: Event::Raised, alarm: alarm.clone() }];
        if matches!(self.format(), Some(Format::PagerDuty { .. })) {
            changes.push(Change::ended(&alarm, now().as_second()));
        }
        let notice = self.wording(&glossary.borrow()).complete(Notice::new(changes));
        self.send(&notice, &Ledger::default(), glossary, now().as_second()).await
    }

    /// A line of `--json` output about this receiver.
    pub(super) fn log_entry(&self, key: &str, value: impl Into<Value>) -> Value {
        let mut entry = json!({ "receiver": self.name, key: value.into() });
        if let Some(address) = self.mail_address() {
            entry["address"] = address.into();
        }
        entry
    }
}

impl fmt::Display for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.mail_address() {
            Some(address) => write!(f, "{} ({address})", self.name),
            None => f.write_str(&self.name),
        }
    }
}
