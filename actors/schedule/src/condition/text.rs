//! The text of a condition, in which the names of sensors can be found and replaced without knowing their kinds.

use std::fmt;

use kvarter_conventions::DeviceName;
use kvarter_model::formula::{condition_sensor, owner_spans};
use kvarter_model::kind::RULE_OPTIONS;

use super::{CONDITION_BYTES_MAX, FORM};

const SIGNS: [char; 3] = ['>', '<', '='];

/// A condition is displayed with single spaces, and with its sensors in lower case.
#[derive(Clone, Debug)]
pub struct ConditionText {
    /// Each as `DEVICE` or `DISTRICT/DEVICE`.
    sensors: Vec<String>,
    /// The text before the first name of a sensor.
    head: String,
    /// For each name in the text: its index in `sensors`, and the text between its dot and the next name.
    rest: Vec<(usize, String)>,
    is_plain: bool,
}

impl ConditionText {
    pub fn parse(condition: &str) -> Result<Self, String> {
        if condition.len() > CONDITION_BYTES_MAX {
            return Err(format!("a condition has at most {CONDITION_BYTES_MAX} bytes"));
        }
        if condition.contains(|sign: char| sign.is_control() || ['"', '\\'].contains(&sign)) {
            return Err(FORM.to_owned());
        }
        let text = Self::plain(condition).map_or_else(|| Self::formula(condition), Ok)?;
        for sensor in &text.sensors {
            let full_name = kvarter_control::resolve(sensor, "any/twin");
            DeviceName::from_short(&full_name).map_err(|error| format!("`{sensor}` is no device: {error}"))?;
        }
        Ok(text)
    }

    /// One comparison about one sensor. Its value may be any word, which the language of formulas would not accept.
    fn plain(condition: &str) -> Option<Self> {
        let (reading, comparison) = condition.split_at(condition.find(SIGNS)?);
        let (sign, limit) = comparison.split_at(1);
        let (sensor, attribute) = reading.trim().rsplit_once('.')?;
        let words: Vec<&str> = limit.split_whitespace().collect();
        let [limit] = without_options(&words) else { return None };
        let is_of_name = |sign: char| sign.is_ascii_alphanumeric() || "_-/".contains(sign);
        let names_other = sign != "=" && owner_spans(limit).is_ok_and(|owners| !owners.is_empty());
        let attribute = attribute.trim_start();
        let is_plain =
            !limit.contains(SIGNS) && !names_other && sensor.chars().chain(attribute.chars()).all(is_of_name);
        is_plain.then(|| Self {
            sensors: vec![sensor.to_ascii_lowercase()],
            head: String::new(),
            rest: vec![(0, format!("{attribute} {sign} {}", words.join(" ")))],
            is_plain,
        })
    }

    fn formula(condition: &str) -> Result<Self, String> {
        let words: Vec<&str> = condition.split_whitespace().collect();
        let text = words.join(" ");
        let owners = owner_spans(&without_options(&words).join(" ")).map_err(|error| error.problem)?;
        let head = text[..owners.first().ok_or(FORM)?.start].to_owned();
        let ends = owners.iter().skip(1).map(|next| next.start).chain([text.len()]);
        let mut parsed = Self { sensors: Vec::new(), head, rest: Vec::new(), is_plain: false };
        for (owner, end) in owners.iter().zip(ends) {
            let sensor = text[owner.clone()].to_ascii_lowercase();
            let known = parsed.sensors.iter().position(|known| *known == sensor);
            parsed.rest.push((known.unwrap_or(parsed.sensors.len()), text[owner.end + 1..end].to_owned()));
            parsed.sensors.extend(known.is_none().then_some(sensor));
        }
        Ok(parsed)
    }

    /// In the order in which the text first names them. There is at least one.
    pub fn sensors(&self) -> &[String] {
        &self.sensors
    }

    /// Each word that can be an attribute, with the index of its sensor. A name without a sensor belongs to the first.
    pub fn attribute_words(&self) -> impl Iterator<Item = (usize, &str)> {
        let parts = self.rest.iter().map(|(sensor, text)| (*sensor, text)).chain([(0, &self.head)]);
        parts.flat_map(|(sensor, text)| {
            let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '_');
            std::iter::once(sensor).chain(std::iter::repeat(0)).zip(words)
        })
    }

    /// Whether it has one comparison about one sensor, which is all that release 0.3.0 can read.
    pub fn is_plain(&self) -> bool {
        self.is_plain
    }

    /// Replaces each sensor for which `renamed` gives a name.
    pub fn rename(&mut self, mut renamed: impl FnMut(&str) -> Option<String>) {
        for sensor in &mut self.sensors {
            if let Some(name) = renamed(sensor) {
                *sensor = name;
            }
        }
    }

    /// The text as a rule of the first sensor's kind. A space sets the other sensors apart from a `-` before them.
    /// Conditions that differ only in their sensors have the same rule.
    pub fn rule(&self) -> String {
        let owner = |sensor: usize| {
            sensor.checked_sub(1).map(|other| format!(" {}.", condition_sensor(other))).unwrap_or_default()
        };
        self.rest.iter().fold(self.head.clone(), |rule, (sensor, text)| rule + &owner(*sensor) + text)
    }
}

impl fmt::Display for ConditionText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.head)?;
        self.rest.iter().try_for_each(|(sensor, text)| write!(f, "{}.{text}", self.sensors[*sensor]))
    }
}

fn without_options<'a>(mut words: &'a [&'a str]) -> &'a [&'a str] {
    while let [before @ .., option, _] = words
        && RULE_OPTIONS.contains(option)
    {
        words = before;
    }
    words
}
