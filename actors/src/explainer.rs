//! The reasons of twins as people get them: sentences that explain the values in force, in the town's time and currency.
//!
//! A stored reason explains what its service last decided. The service does not see in time that another value has
//! replaced its own, and it may be off or gone. So that is checked here, whenever a twin is read.

mod holding;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use kvarter_control::{Currency, REASON, StoredReason, Time};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_model::{INACTIVE, REPLACED};

use self::holding::{Holding, Source};
use crate::decide::SERVICE_GONE_US;
use crate::kind::{Class, Kind, Mode, Title};
use crate::state::wishes::{Bound, Wish};
use crate::{Catalog, Priority, ShardState, TwinRef, message, setting};

/// What a node knows about the town, some seconds old.
#[derive(Clone, Debug)]
pub struct Explainer {
    pub(crate) time_zone: TimeZone,
    pub(crate) currency: Currency,
    /// By the kind of each service of the city: whether it is off or has stopped.
    pub(crate) is_inactive: BTreeMap<&'static str, bool>,
}

/// A reason, and its sentences by language.
#[derive(Debug, Default)]
pub struct Explained {
    pub reason: String,
    pub sentences: Title,
    /// Those of the service's own decision, while another value is in force.
    pub replaced_sentences: Title,
}

impl Explainer {
    /// For a town that counts in euros.
    pub fn new(time_zone: TimeZone) -> Self {
        Self { time_zone, currency: Currency::default(), is_inactive: BTreeMap::new() }
    }

    /// The sentences for a stored reason, by language; none if no kind has a template for it.
    pub fn sentences(&self, reason: &str, observed_us: i64, catalog: &Catalog) -> Title {
        let Some(reason) = StoredReason::parse(reason) else { return Title::new() };
        let Some(service) = catalog.kind(reason.service) else { return Title::new() };
        reason.sentences(service.reasons.get(reason.code), Time(observed_us), &self.time_zone, &self.currency)
    }

    /// Why a twin has the values that are in force now. `None`: it has no reason.
    pub fn explain(&self, twin: &message::Twin, catalog: &Catalog) -> Option<Explained> {
        let kind = catalog.kind(&twin.kind)?;
        let number = kind.attribute_named(REASON).filter(|attribute| attribute.is_reason())?.number.to_message();
        let reported = twin.reported.iter().find(|reported| reported.attribute == number)?;
        let value = crate::Value::from_message(reported.value.as_ref()?)?;
        let stored = value.text()?;
        let decided = self.sentences(stored, reported.observed_us, catalog);
        let mut explained = Explained { reason: stored.to_owned(), ..Explained::default() };
        let Some(reason) = StoredReason::parse(stored) else { return Some(explained) };

        let is_inactive = self.is_inactive.get(reason.service).copied().unwrap_or(twin.lacks_service);
        let mut holdings = holdings(twin, kind, reason.service, catalog);
        let is_steering = !is_inactive && !reason.is_advice;
        // A reason is about the first value of its service. Without one, it says why the service has set none.
        let is_replaced = match holdings.iter().find(|holding| holding.is_wanted) {
            Some(first) => first.source != Source::Own,
            None => holdings.iter().any(|holding| holding.source != Source::SafeState),
        };
        if is_steering && holdings.iter().any(|holding| holding.is_wanted) {
            holdings.retain(|holding| holding.is_wanted && holding.source != Source::Own);
        }
        let mut parts: Vec<Title> = holdings.iter().map(|holding| holding.sentences(catalog)).collect();
        if !twin.releases.is_empty() && twin.hand_back() == message::HandBack::Impossible {
            explained.reason = format!("{}.{REPLACED}", reason.service);
            parts.push(holding::not_handed_back());
        } else if is_inactive {
            explained.reason = format!("{}.{INACTIVE}", reason.service);
            parts.push(holding::inactive(reason.service, catalog));
        } else if is_steering && is_replaced && !reason.is_release() {
            explained.reason = format!("{}.{REPLACED}", reason.service);
            explained.replaced_sentences = decided;
        } else {
            parts.push(decided);
        }
        Some(Explained { sentences: joined(parts), ..explained })
    }
}

/// The desired values in force that steer a twin, in the order of their attributes.
fn holdings<'a>(twin: &message::Twin, kind: &'a Kind, service: &str, catalog: &Catalog) -> Vec<Holding<'a>> {
    let is_own = |wish: &Wish| {
        let holder = last_part(&wish.holder).replace('-', "_");
        // The twin of a town's own service may have any name.
        let may_be_renamed = !catalog.runs_inside(service) && !catalog.runs_inside(&holder);
        wish.priority == Priority::Service && (holder == service || may_be_renamed)
    };
    let wishes = twin.desired.iter().filter_map(Wish::from_message).filter(|wish| wish.bound == Bound::Exact);
    let wishes: Vec<Wish> = wishes.collect();
    let mut holdings = Vec::new();
    for array in wishes.chunk_by(|one, other| one.attribute == other.attribute) {
        let Some(attribute) = kind.attribute(array[0].attribute).filter(|it| !it.property) else { continue };
        let is_wanted = array.iter().any(is_own);
        // The settings of a service and the content of a record steer nothing.
        if kind.class != Class::Device && !is_wanted {
            continue;
        }
        let in_force = match array {
            [limit, wanted, ..] if limit.priority == Priority::Limit && limit.value == wanted.value => wanted,
            _ => &array[0],
        };
        let source = if is_own(in_force) { Source::Own } else { Source::of(in_force) };
        holdings.push(Holding { attribute, value: in_force.value.clone(), source, is_wanted });
    }
    holdings
}

fn joined(parts: Vec<Title>) -> Title {
    let mut sentences = Title::new();
    for (language, sentence) in parts.into_iter().flatten() {
        sentences.entry(language).and_modify(|before| *before = format!("{before} {sentence}")).or_insert(sentence);
    }
    sentences
}

/// Whether the twin has a reason, and its district has no running service of that kind that advises or steers. That is
/// also so for the reasons of the city's services.
pub(crate) fn lacks_service(twin: TwinRef<'_>, state: &ShardState, catalog: &Catalog, now_us: i64) -> bool {
    let attribute = catalog.kind(twin.kind()).and_then(|kind| kind.attribute_named(REASON));
    let stored = attribute.and_then(|attribute| twin.reported_attribute(attribute.number)?.value.text());
    let Some(kind) = stored.and_then(|stored| catalog.kind(stored.split_once('.')?.0)) else { return false };
    let is_active = |name: &str| {
        let Some((record, service)) = state.service(name).zip(state.device_named(name)) else { return false };
        let is_running = record.stepped_us.max(record.steered_us) > now_us.saturating_sub(SERVICE_GONE_US);
        is_running && service.kind() == kind.name && setting::mode(kind, Some(service)) != Mode::Off
    };
    if is_active(&format!("{}/{}", district_of_short(twin.name()), kind.name.replace('_', "-"))) {
        return false;
    }
    catalog.runs_inside(&kind.name) || !state.services().any(|service| is_active(&service.name))
}
