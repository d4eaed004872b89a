//! A released warning as its record has it, and as a message of the Common Alerting Protocol 1.2.
//!
//! Not here: the rules of CAP for the content. A shard checks them when the record is registered.

use std::collections::BTreeSet;

use kvarter_conventions::last_part;

use crate::v1::{Point, Twin, Value, value};

/// One message to the public. The codes are those of CAP, and times are seconds since 1970.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Warning {
    /// The last part of its record's name.
    pub name: String,
    /// `Alert`, `Update` or `Cancel`.
    pub message_type: String,
    /// The [`Self::reference`] of each earlier message, with spaces between them.
    pub references: String,
    pub sender: String,
    pub is_exercise: bool,
    pub sent_s: i64,
    pub expires_s: i64,
    pub category: String,
    pub urgency: String,
    pub severity: String,
    pub certainty: String,
    pub english: WarningText,
    /// In the town's local language, which is Danish by default.
    pub danish: WarningText,
    /// In words.
    pub area: String,
    pub districts: Vec<String>,
    /// The centre, and the radius in metres.
    pub circle: Option<(Point, f64)>,
}

/// What a warning says in one language.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct WarningText {
    pub event: String,
    pub headline: String,
    pub instruction: String,
}

impl Warning {
    /// `None` if the twin is no warning.
    pub fn of(twin: &Twin) -> Option<Self> {
        let text = |name: &str| twin.value(name).and_then(Value::text).unwrap_or_default().to_owned();
        let number = |name| twin.value(name).and_then(Value::number);
        #[expect(clippy::cast_possible_truncation, reason = "CAP has whole seconds")]
        let seconds = |name| number(name).map(|seconds| seconds as i64);
        let wording = |suffix| WarningText {
            event: text(&format!("event{suffix}")),
            headline: text(&format!("headline{suffix}")),
            instruction: text(&format!("instruction{suffix}")),
        };
        let centre = match twin.value("centre").and_then(|centre| centre.kind.as_ref()) {
            Some(value::Kind::Point(centre)) => Some(*centre),
            _ => None,
        };
        Some(Self {
            name: last_part(&twin.device.as_ref()?.name).to_owned(),
            message_type: twin.value("messageType")?.text()?.to_owned(),
            references: text("references"),
            sender: text("sender"),
            is_exercise: twin.value("exercise") == Some(&true.into()),
            sent_s: seconds("sentAt")?,
            expires_s: seconds("expiresAt")?,
            category: text("category"),
            urgency: text("urgency"),
            severity: text("severity"),
            certainty: text("certainty"),
            english: wording(""),
            danish: wording("Da"),
            area: text("area"),
            districts: serde_json::from_str(&text("districts")).unwrap_or_default(),
            circle: centre.zip(number("radius")),
        })
    }

    /// Those of `all` that have not expired, and that no later message has updated or cancelled.
    pub fn in_force(all: &[Self], now_s: i64) -> Vec<&Self> {
        let replaced: BTreeSet<&str> = all.iter().flat_map(|warning| warning.references.split(' ')).collect();
        let valid = all.iter().filter(|warning| !warning.is_cancellation() && warning.expires_s > now_s);
        valid.filter(|warning| !replaced.contains(&*warning.reference())).collect()
    }

    pub fn is_cancellation(&self) -> bool {
        self.message_type == "Cancel"
    }

    /// Whether it is for this district or this place. One without districts and circle is for the whole town.
    pub fn covers(&self, district: &str, place: Option<Point>) -> bool {
        let exact = |point: Point| kvarter_conventions::Point::from_degrees(point.latitude, point.longitude);
        let is_inside = |(centre, radius_m)| Some(exact(centre)?.distance_m(exact(place?)?) <= radius_m);
        let is_everywhere = self.districts.is_empty() && self.circle.is_none();
        is_everywhere
            || self.districts.iter().any(|own| own == district)
            || self.circle.and_then(is_inside) == Some(true)
    }

    /// Unique also if a restored or a new cluster uses the name again.
    pub fn identifier(&self) -> String {
        format!("{}.{}", self.name, self.sent_s)
    }

    /// How later messages name it.
    pub fn reference(&self) -> String {
        format!("{},{},{}", self.sender, self.identifier(), time(self.sent_s))
    }

    /// [`Self::to_cap_in`] for a Danish town.
    pub fn to_cap(&self) -> String {
        self.to_cap_in("da")
    }

    /// The XML document, with one `info` for each language. [`crate::Client::local_language`] gives `local_tag`.
    pub fn to_cap_in(&self, local_tag: &str) -> String {
        let head = [
            ("identifier", &*self.identifier()),
            ("sender", &self.sender),
            ("sent", &time(self.sent_s)),
            ("status", if self.is_exercise { "Exercise" } else { "Actual" }),
            ("msgType", &self.message_type),
            ("scope", "Public"),
            ("note", if self.is_exercise { &self.name } else { "" }),
            ("references", &self.references),
        ]
        .map(|(name, text)| element(1, name, text));
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<alert xmlns=\"urn:oasis:names:tc:emergency:cap:1.2\">\n{}{}{}</alert>\n",
            head.concat(),
            self.info(if local_tag == "da" { "da-DK" } else { local_tag }, &self.danish),
            self.info("en-GB", &self.english)
        )
    }

    fn info(&self, language: &str, wording: &WarningText) -> String {
        let fields = [
            ("language", language),
            ("category", &self.category),
            ("event", &wording.event),
            ("responseType", if self.is_cancellation() { "AllClear" } else { "" }),
            ("urgency", &self.urgency),
            ("severity", &self.severity),
            ("certainty", &self.certainty),
            ("expires", &time(self.expires_s)),
            ("headline", &wording.headline),
            ("instruction", &wording.instruction),
        ]
        .map(|(name, text)| element(2, name, text));
        let circle =
            self.circle.map(|(at, radius_m)| format!("{:.5},{:.5} {:.3}", at.latitude, at.longitude, radius_m / 1e3));
        let area = element(3, "areaDesc", &self.area) + &element(3, "circle", &circle.unwrap_or_default());
        format!("  <info>\n{}    <area>\n{area}    </area>\n  </info>\n", fields.concat())
    }
}

/// CAP forbids `Z`, and writes UTC as `-00:00`.
fn time(seconds: i64) -> String {
    prost_types::Timestamp { seconds, nanos: 0 }.to_string().replace('Z', "-00:00")
}

/// Nothing for an empty text. Characters that XML cannot hold become spaces.
fn element(depth: usize, name: &str, text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    let is_illegal = |sign: char| sign.is_control() && sign != '\n' || matches!(sign, '\u{fffe}' | '\u{ffff}');
    let text = text.replace(is_illegal, " ").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    format!("{}<{name}>{text}</{name}>\n", "  ".repeat(depth))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(name: &str, message_type: &str, earlier: Option<&Warning>) -> Warning {
        Warning {
            name: name.to_owned(),
            message_type: message_type.to_owned(),
            references: earlier.map(Warning::reference).unwrap_or_default(),
            sender: "town.example".to_owned(),
            expires_s: 100,
            ..Warning::default()
        }
    }

    #[test]
    fn only_the_latest_message_is_in_force_until_it_expires_or_is_cancelled() {
        let first = message("a", "Alert", None);
        let update = message("b", "Update", Some(&first));
        let cancel = message("c", "Cancel", Some(&update));
        let all = [first, update, cancel];
        assert_eq!(Warning::in_force(&all[..2], 99), [&all[1]]);
        assert!(Warning::in_force(&all[..2], 100).is_empty() && Warning::in_force(&all, 0).is_empty());
    }

    #[test]
    fn the_local_text_has_the_tag_of_the_towns_language() {
        let danish = WarningText { event: "Cheia".to_owned(), ..WarningText::default() };
        let warning = Warning { danish, ..message("a", "Alert", None) };
        assert!(warning.to_cap_in("pt").contains("<language>pt</language>\n    <event>Cheia</event>"));
        assert!(warning.to_cap().contains("<language>da-DK</language>\n    <event>Cheia</event>"));
    }

    #[test]
    fn cap_text_is_escaped_and_times_have_an_offset() {
        let first = message("a", "Alert", None);
        let cap = Warning { area: "<b> &\u{1b}".to_owned(), ..message("b", "Update", Some(&first)) }.to_cap();
        assert!(cap.contains("<areaDesc>&lt;b&gt; &amp; </areaDesc>"), "{cap}");
        assert!(cap.contains("<references>town.example,a.0,1970-01-01T00:00:00-00:00</references>"), "{cap}");
    }
}
