//! Why a service decided as it did: a code with its numbers, which the service's kind turns into a sentence.
//!
//! A twin stores it in its attribute `reason` as `lighting.traffic level=60 percent=48`. The template `traffic` of the
//! kind `lighting` has the placeholders `{level}` and `{percent}`. A placeholder may have a format: `{flow:1}` has one
//! decimal, `{full:time}` is a time, and `{garage:name}` is a text without spaces.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::marker::PhantomData;

use jiff::Timestamp;

use crate::template::{Slot, split};
use crate::{Kind, Time, Value};

/// The derived attribute that has a twin's reason.
pub const REASON: &str = "reason";

/// The derived list in which a service publishes its plan for a device. The names of other plans begin with it.
pub const PLAN: &str = "plan";

/// The code for a device that the framework has released. No kind needs a template for it.
const RELEASED: &str = "released";

/// The reasons, as service and code, which say that a device's own control rightly holds back the desired value.
const HELD_BACK: [(&str, &str); 1] = [("lighting", "photocell")];

/// The last word of the reasons of a service that only advises.
const ADVICE: &str = "advice";

/// Services count in this currency. In a template it follows the placeholder of each amount of money.
const EURO: &str = " EUR";

/// The currency in which sentences give amounts of money.
#[derive(Clone, Debug, PartialEq)]
pub struct Currency {
    /// After ISO 4217.
    pub code: String,
    pub per_euro: f64,
}

impl Default for Currency {
    fn default() -> Self {
        Self { code: "EUR".to_owned(), per_euro: 1.0 }
    }
}

/// A kind with the attribute `reason`.
pub trait Explained: Kind {}

/// A reason of the service with the kind `K`. The functions in the module `reason` of that kind create them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason<K> {
    text: String,
    kind: PhantomData<K>,
}

impl<K: Kind> Reason<K> {
    pub(crate) fn new(code: &str) -> Self {
        Self { text: format!("{}.{code}", K::NAME), kind: PhantomData }
    }

    pub(crate) fn released() -> Self {
        Self::new(RELEASED)
    }
}

impl<K> Reason<K> {
    /// Rounded here, so that a reason is stored again only if its sentence changes.
    pub(crate) fn with_number(self, name: &str, number: f64, decimals: u8) -> Self {
        let scale = 10f64.powi(decimals.into());
        // Adding zero turns −0 into 0.
        self.with(name, (number * scale).round() / scale + 0.0)
    }

    pub(crate) fn with_time(self, name: &str, time: Time) -> Self {
        self.with(name, (time.seconds() / 60.0).round() * 60.0)
    }

    pub(crate) fn with_name(self, name: &str, text: &str) -> Self {
        self.with(name, text.replace(char::is_whitespace, "_"))
    }

    fn with(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        write!(self.text, " {name}={value}").expect("a string grows");
        self
    }

    /// As a twin stores it.
    pub(crate) fn stored(self, is_advice: bool) -> String {
        if is_advice { format!("{} {ADVICE}", self.text) } else { self.text }
    }
}

/// The stored form of a reason that an external service gives, with the `arguments` that `template` has places for.
pub fn stored_reason(
    service: &str,
    code: &str,
    template: &str,
    arguments: &BTreeMap<String, Value>,
) -> Result<String, String> {
    let mut reason = Reason::<()> { text: format!("{service}.{code}"), kind: PhantomData };
    let (_, slots) = split(template);
    for Slot { name, format, .. } in slots {
        let value = arguments.get(name).ok_or_else(|| format!("the reason `{code}` needs `{name}`"))?;
        let number = value.as_ref().number().filter(|number| number.is_finite());
        reason = match (format, number, value.text()) {
            ("name", _, Some(text)) => reason.with_name(name, text),
            ("name", _, None) => return Err(format!("`{name}` of the reason `{code}` must be a text")),
            ("time", Some(seconds), _) => reason.with_time(name, Time::from_seconds(seconds)),
            (decimals, Some(number), _) => reason.with_number(name, number, decimals.parse().unwrap_or(0)),
            (_, None, _) => return Err(format!("`{name}` of the reason `{code}` must be a finite number")),
        };
    }
    Ok(reason.stored(false))
}

/// A stored reason, marked as that of a service that only advises. Any other text stays as it is.
pub fn reason_as_advice(stored: &str) -> String {
    let lacks_mark = StoredReason::parse(stored).is_some_and(|reason| !reason.is_advice);
    if lacks_mark { format!("{stored} {ADVICE}") } else { stored.to_owned() }
}

/// The parts of a stored reason.
#[derive(Debug, PartialEq, Eq)]
pub struct StoredReason<'a> {
    /// The name of the service's kind.
    pub service: &'a str,
    pub code: &'a str,
    pub arguments: BTreeMap<&'a str, &'a str>,
    /// The service only advised, so the decision had no effect.
    pub is_advice: bool,
}

impl<'a> StoredReason<'a> {
    /// `None`: the text does not begin with `service.code`.
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut words = text.split(' ');
        let (service, code) = words.next()?.split_once('.').filter(|(_, code)| !code.is_empty())?;
        let arguments = words.filter_map(|word| word.split_once('=')).collect();
        Some(Self { service, code, arguments, is_advice: text.rsplit(' ').next() == Some(ADVICE) })
    }

    /// Whether the framework has released the device.
    pub fn is_release(&self) -> bool {
        self.code == RELEASED
    }

    /// Whether the service expects the device to differ from its desired value, as a lamp does while its photocell keeps
    /// it off. Such a device is not released for that, and does not meet an alarm rule with `ignored`.
    pub fn is_held_back(&self) -> bool {
        !self.is_advice && HELD_BACK.contains(&(self.service, self.code))
    }

    /// A template of its code with its arguments, in the notation of the template's language. An argument that it lacks,
    /// as the reason of an older program may, is a question mark.
    pub fn fill(
        &self,
        template: &str,
        decimal_separator: &str,
        currency: &Currency,
        write_time: &dyn Fn(Timestamp) -> String,
    ) -> String {
        let (before, slots) = split(template);
        let mut sentence = before.to_owned();
        for slot in &slots {
            if let Some((after, money)) = slot.after.strip_prefix(EURO).zip(self.money(slot, currency)) {
                sentence += &money.replace('.', decimal_separator);
                sentence += after;
            } else {
                sentence += self.argument(slot, decimal_separator, write_time).as_deref().unwrap_or("?");
                sentence += slot.after;
            }
        }
        sentence
    }

    /// An argument in euros as an amount in `currency`, with the decimals of its placeholder or of its value.
    fn money(&self, slot: &Slot<'_>, currency: &Currency) -> Option<String> {
        let euros = self.arguments.get(slot.name)?;
        let given = euros.split_once('.').map_or(0, |(_, decimals)| decimals.len());
        let decimals = if slot.format.is_empty() { given } else { given.max(slot.format.parse().ok()?) };
        let amount = euros.parse::<f64>().ok()? * currency.per_euro;
        Some(format!("{amount:.decimals$} {}", currency.code))
    }

    fn argument(&self, slot: &Slot<'_>, separator: &str, write_time: &dyn Fn(Timestamp) -> String) -> Option<String> {
        let value = self.arguments.get(slot.name)?;
        Some(match slot.format {
            "time" => write_time(Timestamp::from_second(value.parse().ok()?).ok()?),
            "name" => (*value).to_owned(),
            _ => value.replace('.', separator),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kinds::Waste;
    use crate::test_harness::START;

    fn sentence(stored: &str) -> String {
        let template = "{truck:name}: {rate:1} % a day, full at {full:time}.";
        StoredReason::parse(stored).unwrap().fill(template, ",", &Currency::default(), &|time| time.to_string())
    }

    #[test]
    fn a_reason_fills_its_template_with_rounded_arguments() {
        let reason = Reason::<Waste>::new("overflows").with_name("truck", "a/truck-1.b").with_number("rate", 19.26, 1);
        let stored = reason.with_time("full", START.plus_seconds(17.0 * 3_600.0 + 10.0)).stored(false);
        assert_eq!(stored, "waste.overflows truck=a/truck-1.b rate=19.3 full=1767628800");
        assert_eq!(sentence(&stored), "a/truck-1.b: 19,3 % a day, full at 2026-01-05T16:00:00Z.");
    }

    #[test]
    fn an_external_reason_is_rounded_like_a_built_in_one_and_needs_each_argument() {
        let template = "{truck:name}: {rate:1} % a day, full at {full:time}.";
        let mut arguments =
            BTreeMap::from([("truck".to_owned(), "big one".into()), ("rate".to_owned(), Value::Number(19.26))]);
        let stored = |arguments: &_| stored_reason("tours", "overflows", template, arguments);
        assert_eq!(stored(&arguments).unwrap_err(), "the reason `overflows` needs `full`");
        arguments.insert("full".to_owned(), Value::Integer(610));
        let advice = reason_as_advice(&stored(&arguments).unwrap());
        assert_eq!(advice, "tours.overflows truck=big_one rate=19.3 full=600 advice");
        assert_eq!([reason_as_advice(&advice), reason_as_advice("It is full.")], [&advice, "It is full."]);
    }

    #[test]
    fn a_missing_or_damaged_argument_is_a_question_mark() {
        assert_eq!(sentence("waste.overflows full=99999999999999999"), "?: ? % a day, full at ?.");
        assert_eq!(StoredReason::parse("It is full."), None);
    }
}
