//! Summarises any request for the audit log, using protobuf reflection. The result is the objects that the request
//! affects and a short text. This module does no I/O.
//!
//! String fields are left out unless they are listed here, and bytes fields are always left out. So a new field cannot
//! leak secrets or personal data into the log.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Policy, Role, Subject};
use kvarter_actors::{Catalog, Kind, is_impersonal};
use kvarter_api::v1::{self, value};
use kvarter_conventions::addresses::addresses_in;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_conventions::{CommandName, DeviceName, DistrictName};
use prost::Message as _;
use prost_reflect::{DynamicMessage, FieldDescriptor, MessageDescriptor, ReflectMessage as _, Value};

/// Maximum number of characters in a summary. A longer one is truncated.
const SUMMARY_CHARS_MAX: usize = 500;
/// Maximum number of characters of one string in a summary, and of a kind's name.
const TEXT_CHARS: usize = 64;
/// Maximum number of list elements that are described. Handlers refuse longer lists, except lists of readings.
const ELEMENTS_MAX: usize = 1_000;
/// Maximum number of values per request that are looked up in the catalog, because the lookup is slow.
const VALUES_MAX: usize = 64;
/// Placeholder for content that is left out of the log.
const HIDDEN: &str = "…";

/// Fields that contain the name of a twin, a district or a command.
const NAMES: [&str; 7] = ["name", "names", "device", "parent", "add", "remove", "connector"];
const SUBJECTS: [&str; 3] = ["subject", "person", "client"];
/// String fields that are safe to show in the log, because engineers choose their contents.
const SHOWN: [&str; 8] = ["action", "attribute", "clear", "districts", "kind", "kinds", "labels", "systems"];
/// String fields of a schedule, an on-call rota or the calendar that are safe to show in the audit log. A rota's
/// receivers are left out, since they may be people's names.
const SHOWN_TIMES: [&str; 10] =
    ["add_days", "country", "days", "except", "first_day", "handover", "hours", "remove_days", "weekdays", "when"];
/// Fields that are skipped because they do not describe the change.
const IGNORED: [&str; 8] =
    ["consistency", "if_version", "import_title", "page_size", "page_token", "request_id", "timeout", "wave_size"];

/// Messages that describe the change of one device, of which a request may have a list.
const OF_ONE_DEVICE: [&str; 2] = ["Device", "DeviceMove"];

#[derive(Clone)]
pub(super) struct Summary<'a> {
    catalog: &'a Catalog,
    policies: [&'a Policy; 2],
    /// The kind of the device that is being described, if the request states it.
    kind: Option<&'a Kind>,
    objects: BTreeSet<String>,
    words: Vec<String>,
    /// Whether the summary has reached its maximum length, so that further words are dropped.
    is_full: bool,
    value_count: usize,
}

impl<'a> Summary<'a> {
    /// Returns the objects that `request` affects, such as twins, and a text that summarises it for the audit log. A
    /// person appears in the text under a pseudonym, which is looked up in the two access `policies`.
    pub(super) fn of(
        request: &DynamicMessage,
        catalog: &'a Catalog,
        policies: [&'a Policy; 2],
    ) -> (Vec<String>, String) {
        Self::new(catalog, policies).with(request).finish()
    }

    /// Returns a text for each twin, if `request` changes several twins in different ways.
    pub(super) fn by_twin(
        request: &DynamicMessage,
        catalog: &'a Catalog,
        policies: [&'a Policy; 2],
    ) -> BTreeMap<String, String> {
        let mut texts = BTreeMap::new();
        for (field, value) in request.fields() {
            let is_of_devices = field.kind().as_message().is_some_and(|it| OF_ONE_DEVICE.contains(&it.name()));
            let Some(devices) = value.as_list().filter(|devices| is_of_devices && devices.len() > 1) else { continue };
            let mut rest = request.clone();
            rest.clear_field(&field);
            let shared = Self { objects: BTreeSet::new(), ..Self::new(catalog, policies).with(&rest) };
            for device in devices.iter().take(ELEMENTS_MAX).filter_map(Value::as_message) {
                let (twins, text) = shared.clone().with(device).finish();
                texts.extend(twins.into_iter().map(|twin| (twin, text.clone())));
            }
        }
        texts
    }

    fn new(catalog: &'a Catalog, policies: [&'a Policy; 2]) -> Self {
        Self {
            catalog,
            policies,
            kind: None,
            objects: BTreeSet::new(),
            words: Vec::new(),
            is_full: false,
            value_count: 0,
        }
    }

    fn with(mut self, message: &DynamicMessage) -> Self {
        self.message(message);
        self
    }

    fn finish(self) -> (Vec<String>, String) {
        (self.objects.into_iter().collect(), cut(&self.words.join(" "), SUMMARY_CHARS_MAX))
    }

    fn message(&mut self, message: &DynamicMessage) {
        let text = |field: &str| Some(message.get_field_by_name(field)?.as_str()?.to_owned());
        let descriptor = message.descriptor();
        if matches!(descriptor.name(), "Kind" | "GetKindRequest" | "DeleteKindRequest") {
            self.objects.extend(text("name").map(|name| format!("kinds/{}", cut(&name, TEXT_CHARS))));
            return;
        }
        if descriptor.name().contains("Schedule")
            && let Some(record) = text("name").and_then(|name| kvarter_schedule::record_of(&name).ok())
        {
            return self.schedule(message, &record);
        }
        if matches!(descriptor.name(), "Rota" | "RemoveRotaRequest") {
            let record = format!("{}{}", kvarter_schedule::rota::RECORD_PREFIX, text("name").unwrap_or_default());
            self.objects.extend(DeviceName::from_short(&record).ok().map(String::from));
        }
        if descriptor.name() == "DeviceMove" {
            let names = ["name", "new_name"].map(|field| text(field)?.parse::<DeviceName>().ok());
            let [Some(from), Some(to)] = names else { return };
            self.objects.extend([from.to_string(), to.to_string()]);
            return self.push_word(format!("{}>{}", from.short(), to.short()));
        }
        if descriptor.name().ends_with("TrialRequest") {
            return self.trial(message);
        }
        if descriptor.name() == "HoldChoice" {
            let Some(device) = text("device").and_then(|name| name.parse::<DeviceName>().ok()) else { return };
            let choice = if message.has_field_by_name("keep") { "keep" } else { "hand_back" };
            let attribute = cut(&text("attribute").unwrap_or_default(), TEXT_CHARS);
            self.objects.insert(device.to_string());
            return self.push_word(format!("{choice}={}:{attribute}", device.short()));
        }
        if descriptor.name() == "Device" {
            self.kind = text("kind").and_then(|name| self.catalog.kind(&name)).map(|kind| &**kind);
        }
        // A message with a `value` field is a desired value, an argument or a condition. Show the value under its name.
        let value_name = descriptor.get_field_by_name("value").and_then(|_| text("attribute").or_else(|| text("name")));
        for (field, value) in message.fields() {
            match (field.name(), &value_name, value) {
                ("attribute" | "name", Some(_), _) => {}
                ("value", Some(name), _) => self.field(&field, name, value),
                (name @ ("readings" | "shared_readings"), _, Value::List(readings)) => {
                    let devices = readings.iter().filter_map(|it| it.as_message()?.get_field_by_name("device"));
                    let devices: BTreeSet<_> = devices.filter_map(|device| Some(device.as_str()?.to_owned())).collect();
                    let parent = text("parent").unwrap_or_default();
                    self.objects
                        .extend(devices.iter().filter_map(|device| object(&format!("{parent}/devices/{device}"))));
                    // The calls of one import get the same text, so that a reader can show them as one.
                    if descriptor.name() != "ExtendImportRequest" {
                        self.push_word(format!("{name}={}", readings.len()));
                    }
                }
                ("labels", _, Value::Map(labels)) if descriptor.name() == "Device" => {
                    let labels = labels.iter().filter_map(|(key, value)| Some((key.as_str()?, value.as_str()?)));
                    self.labels(labels.collect());
                }
                (name @ ("old_counts" | "new_counts"), _, _) => {
                    self.push_word(name.to_owned());
                    self.field(&field, name, value);
                }
                ("import_id", _, Value::String(id)) => self.words.insert(0, format!("import={}", cut(id, TEXT_CHARS))),
                ("id", _, Value::String(id)) if descriptor.name().ends_with("ImportRequest") => {
                    self.push_word(format!("id={}", cut(id, TEXT_CHARS)));
                }
                ("service", _, Value::String(service)) if descriptor.name() == "SetExemptionRequest" => {
                    self.push_word(format!("service={}", cut(service, TEXT_CHARS)));
                }
                (name, _, _) if IGNORED.contains(&name) => {}
                (name, _, _) => self.field(&field, name, value),
            }
        }
    }

    /// Adds the labels of a device. They may come from a list of customers, and no erasure reaches the log. So a value
    /// is shown only if Kvarter reads that label, or if it decides who may reach the device.
    fn labels(&mut self, labels: BTreeMap<&str, &str>) {
        let is_about_people = self.kind.is_none_or(Kind::is_about_people);
        for (key, value) in labels {
            let mut scopes = self.policies[1].bindings.iter().filter_map(|binding| binding.scope.as_ref());
            let is_shown = is_impersonal(key, is_about_people) || scopes.any(|scope| scope.labels.contains_key(key));
            let shown = if is_shown { quoted(value) } else { HIDDEN.to_owned() };
            self.push_word(format!("{}={shown}", quoted(key)));
        }
    }

    /// Adds a schedule, or a request about one, to the audit entry. The schedule's `record` and the devices that the
    /// schedule names are listed as affected objects.
    fn schedule(&mut self, message: &DynamicMessage, record: &DeviceName) {
        self.objects.insert(record.to_string());
        if message.descriptor().name() == "PauseScheduleRequest"
            && let Ok(v1::PauseScheduleRequest { paused, .. }) = message.transcode_to()
        {
            return self.push_word(format!("paused={paused}"));
        }
        let mut own_devices = Vec::new();
        for (field, value) in message.fields() {
            match (field.name(), value) {
                ("devices", Value::List(devices)) => {
                    let devices = devices.iter().take(ELEMENTS_MAX).filter_map(Value::as_str);
                    own_devices.extend(devices.clone().filter(|device| !device.contains('/')).map(str::to_owned));
                    let names = devices.map(|device| kvarter_control::resolve(device, record.district()));
                    self.objects.extend(names.filter_map(|name| DeviceName::from_short(&name).ok()).map(String::from));
                }
                ("otherwise", _) => {
                    // Collect the words for the schedule's `else` values separately. The summary drops duplicate words,
                    // so a value that also occurs under `set` would otherwise be missing.
                    let mut words = std::mem::take(&mut self.words);
                    self.push_word("else".to_owned());
                    self.field(&field, field.name(), value);
                    words.append(&mut self.words);
                    self.words = words;
                }
                (name, _) => self.field(&field, name, value),
            }
        }
        // The devices are already among the audit entry's affected objects, but a search of the audit log returns only
        // the objects that were searched for. So name them in the summary text too. They come last, since they may use
        // up the text's maximum length.
        own_devices.retain(|device| DeviceName::from_short(&format!("{}/{device}", record.district())).is_ok());
        if !own_devices.is_empty() {
            self.push_word(format!("devices={}", own_devices.join(",")));
        }
    }

    /// Adds a request about a trial (an experiment that measures how much a service saves) to the audit entry. The
    /// service or trial that the request names is listed as the affected object.
    fn trial(&mut self, message: &DynamicMessage) {
        for (field, value) in message.fields() {
            match (field.name(), value) {
                ("service" | "name", Value::String(name)) => {
                    self.objects.extend(DeviceName::from_short(name).ok().map(String::from));
                }
                ("meters", Value::List(meters)) => self.push_word(format!("meters={}", meters.len())),
                (name, _) => self.field(&field, name, value),
            }
        }
    }

    /// Describes one field of a request. `key` is the name under which `value` is shown.
    fn field(&mut self, field: &FieldDescriptor, key: &str, value: &Value) {
        let shown = match value {
            Value::List(values) => {
                return values.iter().take(ELEMENTS_MAX).for_each(|value| self.field(field, key, value));
            }
            Value::Map(values) => {
                let mut values: Vec<_> = values.iter().collect();
                values.sort_by_key(|(key, _)| *key);
                for (key, value) in values {
                    self.field(field, key.as_str().unwrap_or(HIDDEN), value);
                }
                return;
            }
            Value::String(name) if NAMES.contains(&field.name()) => return self.objects.extend(object(name)),
            Value::String(typed) if SUBJECTS.contains(&field.name()) => {
                let subject = Subject::parse(typed).ok();
                let known = subject.and_then(|it| self.policies.iter().find_map(|policy| policy.resolve(&it)));
                self.objects.insert(known.unwrap_or_else(|| "unknown subject".to_owned()));
                return;
            }
            Value::Message(message) => match message.descriptor().full_name() {
                "kvarter.v1.Value" if self.is_full || self.value_count == VALUES_MAX => {
                    return self.push_word(HIDDEN.to_owned());
                }
                "kvarter.v1.Value" => {
                    self.value_count += 1;
                    message.transcode_to().ok().and_then(|value| self.value(key, value))
                }
                "kvarter.v1.Point" => None,
                "google.protobuf.Duration" => message.transcode_to().ok().map(duration),
                "google.protobuf.Timestamp" => {
                    message.transcode_to().ok().map(|time| super::timestamp(super::microseconds(time)).to_string())
                }
                _ => return self.message(message),
            },
            Value::String(text) => is_shown(field.name(), text).then(|| quoted(text)),
            Value::EnumNumber(number) => enum_word(field, *number),
            Value::Bytes(_) => None,
            Value::Bool(value) => Some(value.to_string()),
            Value::I32(value) => Some(value.to_string()),
            Value::I64(value) => Some(value.to_string()),
            Value::U32(value) => Some(value.to_string()),
            Value::U64(value) => Some(value.to_string()),
            Value::F32(value) => Some(value.to_string()),
            Value::F64(value) => Some(value.to_string()),
        };
        let shown = cut(shown.as_deref().unwrap_or(HIDDEN), TEXT_CHARS + 1);
        self.push_word(match field.name() {
            "action" => shown,
            "hold_time" if shown == "0s" => "for the kind's default time".to_owned(),
            "hold_time" => format!("for {shown}"),
            _ => format!("{}={shown}", quoted(key)),
        });
    }

    /// Formats the value of the attribute or command argument `name` for the audit log. Returns `None` for a location,
    /// and for free text, which may be personal data. If the request does not state the twin's kind, a text is shown
    /// if it is an enum value in any kind.
    fn value(&self, name: &str, value: v1::Value) -> Option<String> {
        let attributes =
            self.catalog.kinds().filter(|kind| self.kind.is_none_or(|own| own.name == kind.name)).flat_map(|kind| {
                kind.attributes.iter().chain(kind.commands.iter().flat_map(|command| &command.arguments))
            });
        let named: Vec<_> = attributes.filter(|attribute| attribute.name == name).collect();
        if named.is_empty() {
            return None;
        }
        match value.kind? {
            value::Kind::Number(number) => Some(number.to_string()),
            value::Kind::Integer(integer) => Some(integer.to_string()),
            value::Kind::Boolean(boolean) => Some(boolean.to_string()),
            value::Kind::Text(text) => named.iter().any(|attribute| attribute.values.contains(&text)).then_some(text),
            value::Kind::Point(_) => None,
        }
    }

    fn push_word(&mut self, word: String) {
        if !self.is_full && !self.words.contains(&word) {
            self.words.push(word);
            self.is_full = self.words.iter().map(|word| word.chars().count()).sum::<usize>() > SUMMARY_CHARS_MAX;
        }
    }
}

/// Decodes a request. Reflection takes a third of the time that a node needs to store a reading, and the summary of an
/// import names only its devices. So an import keeps one of each device's consecutive readings.
pub(super) fn decode_for_summary(descriptor: MessageDescriptor, bytes: &[u8]) -> Option<DynamicMessage> {
    if descriptor.name() != "ExtendImportRequest" {
        return DynamicMessage::decode(descriptor, bytes).ok();
    }
    let mut request = v1::ExtendImportRequest::decode(bytes).ok()?;
    for readings in [&mut request.readings, &mut request.shared_readings] {
        readings.dedup_by(|next, kept| next.device == kept.device);
    }
    DynamicMessage::decode(descriptor, request.encode_to_vec().as_slice()).ok()
}

/// Whether `text` is safe to show. Ids and roles are checked first, because a user may have typed a token instead of
/// its id, or a person's name instead of a role.
fn is_shown(field: &str, text: &str) -> bool {
    match field {
        "id" => text.bytes().all(|byte| byte.is_ascii_hexdigit()),
        "sensor_id" => true,
        "role" => Role::named(text).is_some(),
        _ => SHOWN.contains(&field) || SHOWN_TIMES.contains(&field),
    }
}

/// Returns the twin or district that `name` refers to, or `None` if the name is malformed.
fn object(name: &str) -> Option<String> {
    let of_command = || Some(name.parse::<CommandName>().ok()?.parts().0);
    let twin = name.parse::<DeviceName>().ok().or_else(of_command);
    twin.map(String::from).or_else(|| name.parse::<DistrictName>().ok().map(String::from))
}

/// Returns the short form of an enum value, such as `operator` for `PRIORITY_OPERATOR`.
fn enum_word(field: &FieldDescriptor, number: i32) -> Option<String> {
    let kind = field.kind();
    let values = kind.as_enum()?;
    let unspecified = values.default_value();
    let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");
    Some(values.get_value(number)?.name().trim_start_matches(prefix).to_lowercase())
}

fn duration(duration: prost_types::Duration) -> String {
    let units = [(DAY_S, "d"), (HOUR_S, "h"), (60, "m")];
    match units.into_iter().find(|(unit_s, _)| duration.seconds > 0 && duration.seconds % unit_s == 0) {
        Some((unit_s, unit)) => format!("{}{unit}", duration.seconds / unit_s),
        None => format!("{}s", duration.seconds),
    }
}

/// Returns what the log shows of a text that a user has chosen, such as a label. A text with a mail address is left out
/// as a whole, since an erasure cannot reach the log, and the rest of the text may be that person's name.
fn quoted(text: &str) -> String {
    if addresses_in(text).next().is_some() { HIDDEN.to_owned() } else { cut(text, TEXT_CHARS) }
}

fn cut(text: &str, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}{HIDDEN}", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests;
