//! The record of a charging session, and how the messages of its transaction change it. Pure.
//!
//! Its name follows from the station's own messages, and each of its values is written once. So a repeated message finds
//! the same record and changes nothing, whatever has crashed in between.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_api::v1::{Twin, Value};
use ring::digest::{SHA256, digest};

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Stage {
    Started,
    #[default]
    Updated,
    Ended,
}

/// One message about a transaction.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    pub(super) stage: Stage,
    /// `None` in OCPP 1.6 before the central system has given it one.
    pub(super) id: Option<String>,
    /// The same for a repeat of this message.
    pub(super) fingerprint: String,
    pub(super) outlet: Option<u32>,
    /// `None`: the station's clock is wrong.
    pub(super) time: Option<Timestamp>,
    pub(super) token: Option<String>,
    /// The meter at the start of the transaction, and at the time of this message.
    pub(super) start_wh: Option<f64>,
    pub(super) register_wh: Option<f64>,
    pub(super) reason: Option<String>,
}

/// By the names of the attributes of `charging_session`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ChargingSession(pub(super) BTreeMap<String, Value>);

impl Transaction {
    /// An id for OCPP 1.6: a positive 32-bit integer. If another session of the station has it, take the next `attempt`.
    pub(super) fn derive_id(&self, station: &str, attempt: u32) -> String {
        let hash = hash(station, &format!("{} {attempt}", self.fingerprint));
        (hash % u64::from(i32::MAX.unsigned_abs()) + 1).to_string()
    }
}

/// Within its district.
pub(super) fn record_name(station: &str, id: &str) -> String {
    format!("session-{:016x}", hash(station, id))
}

/// Stored names depend on it, so it must never change.
fn hash(station: &str, text: &str) -> u64 {
    let digest = digest(&SHA256, format!("{}\n{text}", station.to_ascii_lowercase()).as_bytes());
    u64::from_be_bytes(*digest.as_ref().first_chunk().expect("a digest has 32 bytes"))
}

/// Rounded to milliwatt hours, which removes the noise of binary fractions.
fn kwh(wh: f64) -> f64 {
    (wh * 1e3).round() / 1e6
}

impl From<Twin> for ChargingSession {
    fn from(twin: Twin) -> Self {
        Self(twin.desired.into_iter().filter_map(|desired| Some((desired.attribute, desired.value?))).collect())
    }
}

impl ChargingSession {
    pub(super) fn new(station: &str, id: &str) -> Self {
        Self([("station".to_owned(), station.into()), ("transactionId".to_owned(), id.into())].into())
    }

    pub(super) fn text(&self, attribute: &str) -> &str {
        self.0.get(attribute).and_then(Value::text).unwrap_or_default()
    }

    fn number(&self, attribute: &str) -> Option<f64> {
        self.0.get(attribute)?.number()
    }

    pub(super) fn id(&self) -> &str {
        self.text("transactionId")
    }

    pub(super) fn outlet(&self) -> Option<u32> {
        self.number("outlet")?.to_string().parse().ok()
    }

    /// Such as `CP7-1, 2026-03-01 12:00 UTC`, which suits every language.
    pub(super) fn title(&self) -> String {
        let outlet = self.outlet().map(|number| format!("-{number}")).unwrap_or_default();
        let time = self.0.get("startedAt").or(self.0.get("endedAt")).and_then(Value::time);
        let time = time.and_then(|time| Timestamp::try_from(time).ok());
        let time = time.map(|time| time.strftime(", %F %R UTC").to_string()).unwrap_or_default();
        format!("{}{outlet}{time}", self.text("station"))
    }

    pub(super) fn is_stored(&self) -> bool {
        self.0.contains_key("status")
    }

    pub(super) fn is_active(&self) -> bool {
        self.text("status") == "active"
    }

    pub(super) fn has_ended(&self) -> bool {
        self.0.contains_key("endedAt")
    }

    pub(super) fn has_accepted(&self, token: &str) -> bool {
        self.text("token").eq_ignore_ascii_case(token) && self.0.get("authorized") == Some(&true.into())
    }

    /// Whether it already has this start or end.
    pub(super) fn contains(&self, message: &Transaction) -> bool {
        let is_at = |name| message.time.is_none_or(|time| self.0.get(name) == Some(&time.as_second().into()));
        let has_time = |name| self.0.contains_key("timeEstimated") || is_at(name);
        if message.stage == Stage::Ended {
            return self.has_ended() && has_time("endedAt") && self.number("meterStop") == message.register_wh.map(kwh);
        }
        self.outlet() == message.outlet
            && has_time("startedAt")
            && self.number("meterStart") == message.start_wh.map(kwh)
    }

    /// A station may end several transactions with one id of its own. An end that differs only in its time is a repeat.
    pub(super) fn has_other_end(&self, message: &Transaction) -> bool {
        let has_meter = message.register_wh.is_some_and(|wh| self.number("meterStop") == Some(kwh(wh)));
        message.stage == Stage::Ended && self.has_ended() && !has_meter && !self.contains(message)
    }

    /// Whether an end that names no transaction can be its end.
    pub(super) fn can_end_with(&self, end: &Transaction) -> bool {
        let is_later = end.time.is_none_or(|time| self.number("startedAt") <= Some(time.as_second() as f64));
        let has_token = end.token.as_ref().is_none_or(|token| token.eq_ignore_ascii_case(self.text("token")));
        self.is_active() && is_later && has_token && self.number("meterStart") <= end.register_wh.map(kwh)
    }

    /// Sets an attribute unless it has a value.
    pub(super) fn fill(&mut self, attribute: &str, value: Option<impl Into<Value>>) {
        if let Some(value) = value {
            self.0.entry(attribute.to_owned()).or_insert_with(|| value.into());
        }
    }

    /// `is_accepted` is about the message's token.
    pub(super) fn apply(&mut self, message: &Transaction, is_accepted: Option<bool>, now: Timestamp) {
        // A transaction that begins with its authorisation has no meter until it has an outlet.
        let gets_outlet = self.is_active() && self.outlet().is_none() && message.stage == Stage::Updated;
        self.fill("meterStart", message.start_wh.map(kwh));
        if message.stage == Stage::Started || gets_outlet {
            self.fill("meterStart", message.register_wh.map(kwh));
        }
        self.fill("status", Some("active"));
        self.fill("outlet", message.outlet.map(i64::from));
        self.note_token(message, is_accepted);
        match message.stage {
            Stage::Started => self.fill_time("startedAt", message, now),
            Stage::Updated => {}
            Stage::Ended => {
                self.fill_time("endedAt", message, now);
                self.fill("meterStop", message.register_wh.map(kwh));
                self.fill("stopReason", Some(message.reason.as_deref().unwrap_or("Local")));
            }
        }
        if self.has_ended() {
            self.close();
        }
    }

    /// A driver may try a second card after one was refused. A token that was erased does not return.
    fn note_token(&mut self, message: &Transaction, is_accepted: Option<bool>) {
        let (Some(token), Some(is_accepted)) = (&message.token, is_accepted) else { return };
        let is_second_try = is_accepted && message.stage == Stage::Updated;
        if self.0.get("authorized").is_none_or(|before| is_second_try && *before == false.into()) {
            self.0.insert("token".to_owned(), token.as_str().into());
            self.0.insert("authorized".to_owned(), is_accepted.into());
        }
    }

    fn fill_time(&mut self, attribute: &str, message: &Transaction, now: Timestamp) {
        self.fill(attribute, Some(message.time.unwrap_or(now).as_second()));
        self.fill("timeEstimated", message.time.is_none().then_some(true));
    }

    /// An end that arrives later can still complete it.
    pub(super) fn close(&mut self) {
        let meters = self.number("meterStart").zip(self.number("meterStop"));
        let energy = meters.filter(|(start, stop)| start <= stop).map(|(start, stop)| kwh((stop - start) * 1e3));
        self.fill("energy", energy);
        self.0.insert("status".to_owned(), if energy.is_some() { "ended" } else { "incomplete" }.into());
    }
}
