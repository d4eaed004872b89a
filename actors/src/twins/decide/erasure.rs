//! Erases a person's data from the records of a shard, and repeats erasures after a restore.
//!
//! A *clue* is a value that contains the person's name or e-mail address. If an address is found, the reports and ideas
//! that its owner wrote are erased too. A name within a longer text has that effect only if the request asks for it,
//! because somebody else may have written the text.
//!
//! A dry run of the same search answers what is stored about a person, so that answer and an erasure cannot differ.

mod declarations;
mod descriptions;
mod duties;
mod labels;
mod mentions;
mod repairs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kvarter_control::AttributeKey;
use kvarter_control::kinds::{charging_token, receiver};
use kvarter_conventions::AUTHOR_LABEL;
use kvarter_conventions::citizens::FORM_GROUP;
use ring::digest::{SHA256, digest};

use super::personal::personal_values;
use super::receivers::is_of_notifier;
use crate::message::{self, ErasedValue, PastErasure, fact::Fact, shard_reply::Reply};
use crate::twins::decide::Decider;
use crate::twins::state::desired_values::{DesiredValue, Place};
use crate::{Catalog, DeviceNumber, Kind, ShardState, TwinRef};

/// Maximum number of values that one request erases, which keeps its log entry and its response small.
const ERASED_MAX: usize = 1_000;
/// Maximum size of the texts in one list of a response.
const LISTED_BYTES_MAX: usize = 1 << 20;
/// A person who began to follow a citizen's report within this time after its creation counts as its author. Earlier
/// releases did not mark the author, but the portal adds the author as a follower right after creating the report.
const AUTHOR_DELAY_MAX_US: i64 = 5_000_000;
/// Minimum length of a citizen's text for it to count as copied into a work order. A shorter one may appear there by
/// chance.
const COPY_BYTES_MIN: usize = 20;

const REPORT: &str = "report";
const COMMENT: &str = "report_comment";
const FOLLOWER: &str = "report_follower";
const IDEA: &str = "idea";
const WORK_ORDER: &str = "work_order";
const DESCRIPTION: &str = "description";
/// The statuses of an idea that is or was on a ballot. Its public title is not erased automatically, because voters and
/// results need it.
const ON_BALLOT: [&str; 4] = ["voting", "funded", "unfunded", "done"];

/// Whether the attribute contains something that a citizen has submitted.
fn is_written(kind: &Kind, attribute: &str) -> bool {
    let is_on_form = || kind.attribute_named(attribute).is_some_and(|it| it.group == FORM_GROUP);
    match kind.name.as_str() {
        REPORT => [DESCRIPTION, "address", "photos", "photoLinks"].contains(&attribute) || is_on_form(),
        COMMENT => attribute == DESCRIPTION,
        FOLLOWER => attribute == "email",
        IDEA => ["proposedTitle", "proposal", "contact"].contains(&attribute),
        _ => false,
    }
}

/// The attributes of `kind` into which staff may have copied a citizen's text.
fn copied(kind: &str) -> &'static [&'static str] {
    match kind {
        IDEA => &["title", DESCRIPTION],
        WORK_ORDER => &[DESCRIPTION],
        _ => &[],
    }
}

/// Returns which of the attributes that a write has `cleared` count as erased, so that a restore must not bring them
/// back: those with a citizen's input, and staff's copies of it. Clearing only a copy erases nothing.
pub(super) fn erased_by(kind: &Kind, cleared: &[String]) -> Vec<String> {
    if !cleared.iter().any(|name| is_written(kind, name)) {
        return Vec::new();
    }
    cleared
        .iter()
        .filter(|name| is_written(kind, name) || copied(&kind.name).contains(&name.as_str()))
        .cloned()
        .collect()
}

impl PastErasure {
    pub fn of_text(text: &str, salt: u128, time_us: i64) -> Self {
        let salt = salt.to_be_bytes();
        Self { time_us, digest: salted(&salt, text).into(), salt: salt.to_vec().into(), ..Self::default() }
    }

    pub fn has_erased(&self, text: &str) -> bool {
        !self.digest.is_empty() && salted(&self.salt, text) == self.digest
    }
}

fn salted(salt: &[u8], text: &str) -> Vec<u8> {
    digest(&SHA256, &[salt, folded(text).as_bytes()].concat()).as_ref().to_vec()
}

fn folded(text: &str) -> String {
    text.trim().to_lowercase()
}

/// Splits `text` into lower-case words. An e-mail address or a hyphenated name is one word.
fn words(text: &str) -> Vec<String> {
    let parts = text.split(|sign: char| !sign.is_alphanumeric() && !"@.-_+".contains(sign));
    let words = parts.map(|part| part.trim_matches(|sign: char| !sign.is_alphanumeric()));
    words.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

/// Whether `text` has the `wanted` words in a row.
fn contains_words(text: &str, wanted: &[String]) -> bool {
    // Most of a shard's texts fail the first test, which is much cheaper than the second.
    let has_first = wanted.first().is_some_and(|first| text.to_lowercase().contains(first.as_str()));
    has_first && words(text).windows(wanted.len()).any(|window| window == wanted)
}

impl Decider<'_> {
    pub(super) fn erase_values(&mut self, request: &message::EraseValues) -> Reply {
        let mut search = Search::new(&self.scratch, self.catalog);
        if request.past.is_empty() {
            search.find_text(&request.text, request.with_mentions);
        }
        request.past.iter().for_each(|past| search.find_again(past));
        let receivers = search.find_duties();
        let (mut found, mut mentions) = search.finish(&request.text);
        found.extend(labels::find(&self.scratch, request));
        found.extend(declarations::find(&self.scratch, self.catalog, &request.past));
        let descriptions::Matches { removable: mut notes, needed } =
            descriptions::find(&self.scratch, self.catalog, request);
        mentions.extend(needed);
        notes.extend(repairs::find(&self.scratch, request));
        if request.with_mentions || !request.past.is_empty() {
            found.extend(notes);
        } else {
            mentions.extend(notes.into_iter().map(|note| note.value));
        }
        let values = listed(found.iter().map(|finding| &finding.value), request.with_texts);
        let remaining = found.split_off(values.len());
        if !request.dry_run {
            for finding in found {
                self.carry_out(finding.removal);
            }
        }
        Reply::ValuesErased(message::ValuesErased {
            values,
            remaining: remaining.len() as u64,
            mentions: listed(mentions.iter(), request.with_texts),
            mention_count: mentions.len() as u64,
            receivers,
            has_searched_all_texts: true,
        })
    }

    fn carry_out(&mut self, removal: Removal) {
        match removal {
            Removal::Value(device, place) => {
                self.change_desired(device, &[], &[place]);
            }
            Removal::Addresses(device, desired) => self.remove_addresses(device, &desired),
            Removal::Label(label) => {
                self.push(Fact::LabelErased(label));
            }
            Removal::Description { device, has_title, keys } => self.remove_from_description(device, has_title, &keys),
            Removal::ListField(field) => {
                let rebased = message::ListReverted { page: field.page, rebased: vec![field], ..Default::default() };
                self.push(Fact::ListReverted(rebased));
            }
            Removal::RepairNote(device) => self.change_availability(device, |availability| {
                if let Some(repair) = &mut availability.out_of_service {
                    repairs::ERASED_NOTE.clone_into(&mut repair.note);
                }
            }),
        }
    }

    fn remove_from_description(&mut self, device: DeviceNumber, has_title: bool, keys: &[String]) {
        let Some(twin) = self.scratch.device(device) else { return };
        let mut description = twin.description();
        Arc::make_mut(&mut description.labels).retain(|key, _| !keys.contains(key));
        if has_title {
            description.title = None;
        }
        if description == twin.description()
            && twin.twin.identity.earlier_labels().iter().all(|it| it.only_references().as_ref() == Some(it))
        {
            return;
        }
        let described = message::DeviceRegistered {
            device: device.0,
            name: twin.name().to_owned(),
            kind: twin.kind().to_owned(),
            class: twin.twin.identity.class.to_message(),
            // Not even the hash of an erased label may remain.
            keeps_labels_since_us: self.catalog.knows(crate::version::STATED_USE_VERSION).then_some(i64::MAX),
            ..description.into()
        };
        self.push(Fact::DeviceRegistered(described));
        self.detach_from_foreign_streams(device);
    }
}

/// Something that an erasure removes.
struct Finding {
    value: ErasedValue,
    removal: Removal,
}

enum Removal {
    Value(DeviceNumber, Place),
    /// The rest of a notifier's text stays, since it names the receiver or the cause of a failure.
    Addresses(DeviceNumber, DesiredValue),
    Label(message::LabelErased),
    /// The title of a registered twin, and its labels with these keys.
    Description {
        device: DeviceNumber,
        has_title: bool,
        keys: Vec<String>,
    },
    /// What a list remembers of a field for its undo, without the erased texts.
    ListField(message::RebasedField),
    RepairNote(DeviceNumber),
}

/// Describes a text of `twin` for the response.
fn named(twin: TwinRef<'_>, attribute: &str, text: &str) -> ErasedValue {
    ErasedValue {
        name: twin.name().to_owned(),
        attribute: attribute.to_owned(),
        is_followed: true,
        text: text.to_owned(),
        kind: twin.kind().to_owned(),
        registered_us: twin.registered_us(),
        ..ErasedValue::default()
    }
}

/// The first of `values`, as many as a response may have.
fn listed<'v>(values: impl Iterator<Item = &'v ErasedValue>, with_texts: bool) -> Vec<ErasedValue> {
    let mut first = Vec::new();
    let mut bytes = 0;
    for value in values.take(ERASED_MAX) {
        let mut value = value.clone();
        if !with_texts {
            value.text.clear();
        }
        bytes += value.text.len();
        if bytes > LISTED_BYTES_MAX {
            break;
        }
        first.push(value);
    }
    first
}

/// The value of a twin's attribute at one priority.
#[derive(Clone, Copy)]
struct Stored<'a> {
    twin: TwinRef<'a>,
    kind: &'a Kind,
    desired: &'a DesiredValue,
}

impl<'a> Stored<'a> {
    fn key(&self) -> (DeviceNumber, u32, u32) {
        (self.twin.number(), self.desired.attribute.to_message(), self.desired.priority.to_message())
    }

    fn attribute(&self) -> &'a str {
        self.kind.attribute(self.desired.attribute).map_or("", |attribute| &attribute.name)
    }

    fn text(&self) -> &'a str {
        self.desired.value.text().unwrap_or_default()
    }

    fn is(&self, key: AttributeKey) -> bool {
        self.kind.name == key.kind && self.attribute() == key.name
    }

    fn is_written(&self) -> bool {
        is_written(self.kind, self.attribute())
    }

    /// Describes the value for the response to a search for `whole`, which is in lower case.
    fn named(&self, whole: &str) -> ErasedValue {
        let is_personal = self.kind.is_personal(self.desired.attribute.to_message());
        ErasedValue {
            is_followed: !is_personal || folded(self.text()) != whole,
            is_in_history: !is_personal,
            until_us: self.desired.until_us.unwrap_or_default(),
            ..named(self.twin, self.attribute(), self.text())
        }
    }

    fn removal(&self) -> Removal {
        if is_of_notifier(self.twin, self.kind, self.desired) {
            return Removal::Addresses(self.twin.number(), self.desired.clone());
        }
        Removal::Value(self.twin.number(), self.desired.place())
    }

    /// Whether the value may already have existed at `time_us`. Personal data expires a fixed time after it is set, so
    /// its expiry shows its age. For other values, only the age of the record is known.
    fn existed_at(&self, time_us: i64) -> bool {
        // A receiver's record has one address for life, however often that is renewed.
        if self.is(receiver::ADDRESS.key) {
            return self.twin.registered_us() <= time_us;
        }
        let ends = self.desired.until_us.zip(self.kind.personal_until_us(self.desired.attribute, time_us));
        self.twin.registered_us() <= time_us && ends.is_none_or(|(until_us, latest_us)| until_us <= latest_us)
    }
}

struct Search<'a> {
    state: &'a ShardState,
    catalog: &'a Catalog,
    /// The follower and comment records of each citizen's report, by the report's name.
    additions: BTreeMap<String, Vec<TwinRef<'a>>>,
    clues: Vec<Stored<'a>>,
    followed: Vec<Stored<'a>>,
    /// Values that may or may not be by or about the person. They are reported, but not erased.
    doubtful: Vec<Stored<'a>>,
    /// Matches that are not desired values, such as names. They are also reported, but not erased.
    others: Vec<ErasedValue>,
}

impl<'a> Search<'a> {
    fn new(state: &'a ShardState, catalog: &'a Catalog) -> Self {
        let additions = BTreeMap::new();
        let mut search = Self {
            state,
            catalog,
            additions,
            clues: Vec::new(),
            followed: Vec::new(),
            doubtful: Vec::new(),
            others: Vec::new(),
        };
        for addition in state.records_of_kind(FOLLOWER).chain(state.records_of_kind(COMMENT)) {
            if let Some(report) = search.linked(addition, REPORT) {
                search.additions.entry(report.name().to_owned()).or_default().push(addition);
            }
        }
        search
    }

    fn find_text(&mut self, text: &str, with_mentions: bool) {
        let (whole, wanted) = (folded(text), words(text));
        let is_address = matches!(&wanted[..], [word] if word.contains('@'));
        let equal: Vec<_> = self.personal().filter(|value| folded(value.text()) == whole).collect();
        for clue in equal {
            self.add_clue(clue, is_address);
        }
        let of_notifiers = self.texts_of_notifiers(|address| folded(address) == whole);
        self.clues.extend(of_notifiers);
        if wanted.is_empty() {
            return;
        }
        let state = self.state;
        for record in [REPORT, COMMENT, IDEA, WORK_ORDER].into_iter().flat_map(|kind| state.records_of_kind(kind)) {
            let mut texts = [self.written(record), self.values(record, copied(record.kind()))].concat();
            texts.retain(|value| contains_words(value.text(), &wanted));
            for mention in texts {
                if with_mentions || is_address && mention.is_written() {
                    self.add_clue(mention, true);
                } else {
                    self.doubtful.push(mention);
                }
            }
        }
        self.find_mentions(&wanted, with_mentions);
    }

    fn find_again(&mut self, past: &PastErasure) {
        let known = self.followed.len();
        if let Some(record) = self.state.device_named(&past.record) {
            let attributes: Vec<_> = past.attributes.iter().map(String::as_str).collect();
            self.followed.extend(self.values(record, &attributes));
        } else if !past.digest.is_empty() {
            let is_clue = |value: &Stored<'_>| value.existed_at(past.time_us) && past.has_erased(value.text());
            let clues: Vec<_> = self.personal().filter(is_clue).collect();
            for clue in clues {
                self.add_clue(clue, clue.text().contains('@'));
            }
            let of_notifiers = self.texts_of_notifiers(|address| past.has_erased(address));
            self.followed.extend(of_notifiers);
        }
        let found = self.followed.split_off(known);
        self.followed.extend(found.into_iter().filter(|value| value.existed_at(past.time_us)));
    }

    fn add_clue(&mut self, clue: Stored<'a>, names_author: bool) {
        self.clues.push(clue);
        // The number of the person's card leads to its charging sessions, in a search of its own.
        if clue.is(charging_token::ISSUED_TO.key) {
            let numbers = self.values(clue.twin, &[charging_token::TOKEN.key.name]);
            self.doubtful.extend(numbers);
        }
        if !names_author || !clue.is_written() {
            return;
        }
        if clue.kind.name != FOLLOWER {
            self.add_record(clue.twin);
        } else if let Some(report) = self.linked(clue.twin, REPORT)
            && is_of_author(clue.twin, report) == Some(true)
        {
            self.add_record(report);
        }
    }

    /// Marks for erasure what the author of the report or idea `record` has written, including the copies in other
    /// attributes and in its work order.
    fn add_record(&mut self, record: TwinRef<'a>) {
        self.followed.extend(self.written(record));
        let copies = self.values(record, copied(record.kind()));
        if self.values(record, &["status"]).iter().any(|status| ON_BALLOT.contains(&status.text())) {
            self.doubtful.extend(copies);
        } else {
            self.followed.extend(copies);
        }
        for addition in self.additions.get(record.name()).cloned().unwrap_or_default() {
            let values = self.written(addition);
            match is_of_author(addition, record) {
                Some(true) => self.followed.extend(values),
                Some(false) => {}
                None => self.doubtful.extend(values),
            }
        }
        if let Some(order) = self.linked(record, "workOrder") {
            let mut originals = self.values(record, &[DESCRIPTION]);
            originals.retain(|original| original.text().len() >= COPY_BYTES_MIN);
            let mut tasks = self.values(order, &[DESCRIPTION]);
            tasks.retain(|task| originals.iter().any(|original| task.text().contains(original.text())));
            self.followed.extend(tasks);
        }
    }

    /// Returns the values to erase, and those that may belong to somebody else. In the first list, values with the
    /// person's name or address come last. If this request reaches its limit, they remain, and the next request can use
    /// them to find the rest.
    fn finish(mut self, text: &str) -> (Vec<Finding>, Vec<ErasedValue>) {
        let mut seen = BTreeSet::new();
        for values in [&mut self.clues, &mut self.followed, &mut self.doubtful] {
            values.retain(|value| seen.insert(value.key()));
        }
        let whole = folded(text);
        let finding = |value: &Stored<'a>| Finding { value: value.named(&whole), removal: value.removal() };
        let found = self.followed.iter().chain(&self.clues).map(finding).collect();
        let doubtful = self.doubtful.iter().map(|value| value.named(&whole));
        (found, doubtful.chain(self.others).collect())
    }

    fn personal(&self) -> impl Iterator<Item = Stored<'a>> + use<'a> {
        personal_values(self.state, self.catalog).map(|(twin, kind, desired)| Stored { twin, kind, desired })
    }

    fn values(&self, twin: TwinRef<'a>, attributes: &[&str]) -> Vec<Stored<'a>> {
        self.values_where(twin, |value| attributes.contains(&value.attribute()))
    }

    fn written(&self, record: TwinRef<'a>) -> Vec<Stored<'a>> {
        self.values_where(record, Stored::is_written)
    }

    fn values_where(&self, twin: TwinRef<'a>, is_wanted: impl Fn(&Stored<'a>) -> bool) -> Vec<Stored<'a>> {
        let Some(kind) = self.catalog.kind(twin.kind()) else { return Vec::new() };
        twin.desired_values().iter().map(|desired| Stored { twin, kind, desired }).filter(is_wanted).collect()
    }

    fn linked(&self, twin: TwinRef<'a>, reference: &str) -> Option<TwinRef<'a>> {
        self.state.device_named(&twin.target(self.catalog.kind(twin.kind())?, reference)?)
    }
}

/// Whether `addition`, a comment on a citizen's `report` or a subscription to it, is from the report's author. Returns
/// `None` for a comment from an earlier release, which did not record this.
fn is_of_author(addition: TwinRef<'_>, report: TwinRef<'_>) -> Option<bool> {
    match addition.labels().get(AUTHOR_LABEL) {
        Some(label) => Some(label == "true"),
        None if addition.kind() == FOLLOWER => {
            Some(addition.registered_us() - report.registered_us() <= AUTHOR_DELAY_MAX_US)
        }
        None => None,
    }
}
