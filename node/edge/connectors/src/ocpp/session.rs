//! The record of a charging session, and how the messages of its transaction change it. Pure.
//!
//! The record's name is derived from the station's own messages, and each value is written only once. So a repeated
//! message finds the same record and changes nothing, even if the connector or a node crashed in between.

use std::collections::BTreeMap;

use jiff::Timestamp;
use kvarter_api::v1::{Twin, Value};
use kvarter_records::kinds::charging_session::{
    AUTHORIZED, ENDED_AT, ENERGY, METER_START, METER_STOP, OUTLET, STARTED_AT, STATION, STATUS, STOP_REASON, Status,
    TIME_ESTIMATED, TOKEN, TRANSACTION_ID,
};
use kvarter_records::{Attribute, Change, Type, kinds, named_values, set};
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
    /// The transaction's id. In OCPP 1.6, it is `None` until the central system has assigned one.
    pub(super) id: Option<String>,
    /// A text that identifies this message, and is the same if the station repeats it.
    pub(super) fingerprint: String,
    pub(super) outlet: Option<u32>,
    /// The message's timestamp, or `None` if the station's clock is wrong.
    pub(super) time: Option<Timestamp>,
    pub(super) token: Option<String>,
    /// The meter reading at the start of the transaction, and (below) at the time of this message.
    pub(super) start_wh: Option<f64>,
    pub(super) register_wh: Option<f64>,
    pub(super) reason: Option<String>,
}

type SessionAttribute<T> = Attribute<kinds::ChargingSession, T>;

/// The values of a charging session, by the attribute names of the kind `charging_session`.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ChargingSession(pub(super) BTreeMap<String, Value>);

impl Transaction {
    /// Derives an OCPP 1.6 transaction id, a positive 32-bit integer, from this message. If another session of the
    /// station has that id, call again with the next `attempt`.
    pub(super) fn derive_id(&self, station: &str, attempt: u32) -> String {
        let hash = hash(station, &format!("{} {attempt}", self.fingerprint));
        (hash % u64::from(i32::MAX.unsigned_abs()) + 1).to_string()
    }
}

/// Returns the name of a session's record within its district.
pub(super) fn record_name(station: &str, id: &str) -> String {
    format!("session-{:016x}", hash(station, id))
}

/// Hashes a station's id with a text. The names of stored records depend on this function, so it must never change.
fn hash(station: &str, text: &str) -> u64 {
    let digest = digest(&SHA256, format!("{}\n{text}", station.to_ascii_lowercase()).as_bytes());
    u64::from_be_bytes(*digest.as_ref().first_chunk().expect("a digest has 32 bytes"))
}

/// Converts to kWh, rounded to milliwatt hours to remove floating-point noise.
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
        Self(named_values([set(STATION, station), set(TRANSACTION_ID, id)]))
    }

    fn value<T: Type>(&self, attribute: SessionAttribute<T>) -> Option<&Value> {
        self.0.get(attribute.key.name)
    }

    fn text<T: Type>(&self, attribute: SessionAttribute<T>) -> &str {
        self.value(attribute).and_then(Value::text).unwrap_or_default()
    }

    fn number<T: Type>(&self, attribute: SessionAttribute<T>) -> Option<f64> {
        self.value(attribute)?.number()
    }

    pub(super) fn id(&self) -> &str {
        self.text(TRANSACTION_ID)
    }

    pub(super) fn outlet(&self) -> Option<u32> {
        self.number(OUTLET)?.to_string().parse().ok()
    }

    /// Returns a title such as `CP7-1, 2026-03-01 12:00 UTC`, which needs no translation.
    pub(super) fn title(&self) -> String {
        let outlet = self.outlet().map(|number| format!("-{number}")).unwrap_or_default();
        let time = self.value(STARTED_AT).or(self.value(ENDED_AT)).and_then(Value::time);
        let time = time.and_then(|time| Timestamp::try_from(time).ok());
        let time = time.map(|time| time.strftime(", %F %R UTC").to_string()).unwrap_or_default();
        format!("{}{outlet}{time}", self.text(STATION))
    }

    pub(super) fn is_stored(&self) -> bool {
        self.value(STATUS).is_some()
    }

    pub(super) fn is_active(&self) -> bool {
        self.text(STATUS) == Status::Active.name()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.value(ENDED_AT).is_some()
    }

    pub(super) fn has_accepted(&self, token: &str) -> bool {
        self.text(TOKEN).eq_ignore_ascii_case(token) && self.value(AUTHORIZED) == Some(&true.into())
    }

    /// Returns whether the session already includes this start or end message.
    pub(super) fn contains(&self, message: &Transaction) -> bool {
        let is_at = |attribute| message.time.is_none_or(|time| self.value(attribute) == Some(&time.as_second().into()));
        let has_time = |attribute| self.value(TIME_ESTIMATED).is_some() || is_at(attribute);
        if message.stage == Stage::Ended {
            return self.has_ended() && has_time(ENDED_AT) && self.number(METER_STOP) == message.register_wh.map(kwh);
        }
        self.outlet() == message.outlet && has_time(STARTED_AT) && self.number(METER_START) == message.start_wh.map(kwh)
    }

    /// Returns whether the session has already been ended by a different message. That happens if a station makes up a
    /// transaction id and uses it for several transactions. An end message that differs only in its time is a repeat,
    /// not a different one.
    pub(super) fn has_other_end(&self, message: &Transaction) -> bool {
        let has_meter = message.register_wh.is_some_and(|wh| self.number(METER_STOP) == Some(kwh(wh)));
        message.stage == Stage::Ended && self.has_ended() && !has_meter && !self.contains(message)
    }

    /// Returns whether an end message without a known transaction id could belong to this session.
    pub(super) fn can_end_with(&self, end: &Transaction) -> bool {
        let is_later = end.time.is_none_or(|time| self.number(STARTED_AT) <= Some(time.as_second() as f64));
        let has_token = end.token.as_ref().is_none_or(|token| token.eq_ignore_ascii_case(self.text(TOKEN)));
        self.is_active() && is_later && has_token && self.number(METER_START) <= end.register_wh.map(kwh)
    }

    /// Sets an attribute unless it has a value.
    pub(super) fn fill<T: Type>(&mut self, attribute: SessionAttribute<T>, value: Option<T::Value<'_>>) {
        if let (None, Some(value)) = (self.value(attribute), value) {
            self.replace(set(attribute, value));
        }
    }

    fn replace(&mut self, (attribute, value): Change) {
        self.0.insert(attribute.to_owned(), value);
    }

    /// Applies a message to the session. `is_accepted` says whether the message's token was accepted.
    pub(super) fn apply(&mut self, message: &Transaction, is_accepted: Option<bool>, now: Timestamp) {
        // A transaction that starts at authorisation has no outlet, and so no meter reading, yet. The first reading
        // after it gets an outlet counts as its start reading.
        let gets_outlet = self.is_active() && self.outlet().is_none() && message.stage == Stage::Updated;
        self.fill(METER_START, message.start_wh.map(kwh));
        if message.stage == Stage::Started || gets_outlet {
            self.fill(METER_START, message.register_wh.map(kwh));
        }
        self.fill(STATUS, Some(Status::Active));
        self.fill(OUTLET, message.outlet.map(i64::from));
        self.note_token(message, is_accepted);
        match message.stage {
            Stage::Started => self.fill_time(STARTED_AT, message, now),
            Stage::Updated => {}
            Stage::Ended => {
                self.fill_time(ENDED_AT, message, now);
                self.fill(METER_STOP, message.register_wh.map(kwh));
                self.fill(STOP_REASON, Some(message.reason.as_deref().unwrap_or("Local")));
            }
        }
        if self.has_ended() {
            self.close();
        }
    }

    /// Records the session's token. A driver may try a second card after the first was refused. A token that was erased
    /// from the record is not stored again.
    fn note_token(&mut self, message: &Transaction, is_accepted: Option<bool>) {
        let (Some(token), Some(is_accepted)) = (&message.token, is_accepted) else { return };
        let is_second_try = is_accepted && message.stage == Stage::Updated;
        if self.value(AUTHORIZED).is_none_or(|before| is_second_try && *before == false.into()) {
            self.replace(set(TOKEN, token.as_str()));
            self.replace(set(AUTHORIZED, is_accepted));
        }
    }

    fn fill_time(&mut self, attribute: SessionAttribute<i64>, message: &Transaction, now: Timestamp) {
        self.fill(attribute, Some(message.time.unwrap_or(now).as_second()));
        self.fill(TIME_ESTIMATED, message.time.is_none().then_some(true));
    }

    /// Marks the session as ended, or as incomplete if its energy is unknown. An end message that arrives later can
    /// still complete it.
    pub(super) fn close(&mut self) {
        let meters = self.number(METER_START).zip(self.number(METER_STOP));
        let energy = meters.filter(|(start, stop)| start <= stop).map(|(start, stop)| kwh((stop - start) * 1e3));
        self.fill(ENERGY, energy);
        self.replace(set(STATUS, if energy.is_some() { Status::Ended } else { Status::Incomplete }));
    }
}
