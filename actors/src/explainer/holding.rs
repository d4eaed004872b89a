//! A desired value in force, and the sentence that says where it comes from.

use kvarter_control::{Value, ValueRef};
use kvarter_conventions::{last_part, unit_symbol};

use crate::kind::{Attribute, Title};
use crate::state::wishes::{SAFE_STATE, Wish};
use crate::{Catalog, Priority};

/// A longer text, such as a list of stops, is not repeated in a sentence.
const SHOWN_BYTES_MAX: usize = 40;

pub(super) struct Holding<'a> {
    pub(super) attribute: &'a Attribute,
    pub(super) value: Value,
    pub(super) source: Source,
    /// The service of the reason has a value for this attribute, in force or not.
    pub(super) is_wanted: bool,
}

#[derive(PartialEq)]
pub(super) enum Source {
    /// The service of the reason.
    Own,
    /// Another service, by its kind.
    Service(String),
    Interlock,
    /// The kind limits how fast or how often the value changes.
    Pace,
    Bound,
    Emergency,
    Operator,
    Schedule,
    Client,
    /// Its holder has let go, and the safe state is yet to apply.
    Leftover,
    SafeState,
}

impl Source {
    /// For a value that is not the service's own.
    pub(super) fn of(wish: &Wish) -> Self {
        let holder = &*wish.holder;
        match wish.priority {
            Priority::Limit if holder == "interlock" => Self::Interlock,
            Priority::Limit if holder == "limit" => Self::Pace,
            Priority::Limit => Self::Bound,
            Priority::Emergency => Self::Emergency,
            Priority::Operator => Self::Operator,
            Priority::Schedule => Self::Schedule,
            Priority::Service if holder.contains('/') && !holder.contains([':', ' ']) => {
                Self::Service(last_part(holder).replace('-', "_"))
            }
            Priority::Default if holder == SAFE_STATE => Self::SafeState,
            Priority::Default if holder.is_empty() && wish.until_us.is_some() => Self::Leftover,
            Priority::Service | Priority::Default => Self::Client,
        }
    }

    /// The rest of a sentence about a value, in English and Danish.
    fn predicate(&self) -> [&'static str; 2] {
        match self {
            Self::Own => ["is the last value that its service has set", "er den seneste værdi, som tjenesten har sat"],
            Self::Service(_) => ["is set by the service", "er sat af tjenesten"],
            Self::Interlock => ["is enforced by a safety interlock", "er gennemtvunget af en sikkerhedsspærring"],
            Self::Pace => [
                "applies for now, since the value must not change faster",
                "gælder indtil videre, da værdien ikke må ændres hurtigere",
            ],
            Self::Bound => ["is a limit that has been set for it", "er en grænse, der er sat for den"],
            Self::Emergency => ["is set by an emergency order", "er sat af en nødordre"],
            Self::Operator => ["is set by an operator", "er sat af en operatør"],
            Self::Schedule => ["is set by a schedule", "er sat af en tidsplan"],
            Self::Client => ["is set by a client of the API", "er sat af en klient via API'et"],
            Self::Leftover => {
                ["stays until its safe state applies", "bliver stående, indtil den sikre tilstand gælder"]
            }
            Self::SafeState => ["is its safe state", "er dens sikre tilstand"],
        }
    }
}

impl Holding<'_> {
    pub(super) fn sentences(&self, catalog: &Catalog) -> Title {
        let sentence = |(language, predicate): (&str, &str)| {
            let mut words = vec![in_language(&self.attribute.title, language, &self.attribute.name)];
            words.extend(self.shown_value(language));
            words.push(predicate.to_owned());
            if let Source::Service(kind) = &self.source {
                words.push(service_title(kind, language, catalog));
            }
            (language.to_owned(), format!("{}.", words.join(" ")))
        };
        ["en", "da"].into_iter().zip(self.source.predicate()).map(sentence).collect()
    }

    fn shown_value(&self, language: &str) -> Option<String> {
        let is_danish = language == "da";
        match self.value.as_ref() {
            ValueRef::Boolean(true) => Some(if is_danish { "(ja)" } else { "(yes)" }.to_owned()),
            ValueRef::Boolean(false) => Some(if is_danish { "(nej)" } else { "(no)" }.to_owned()),
            ValueRef::Text(text) => {
                let title = self.attribute.value_titles.get(text);
                let shown = title.map_or_else(|| text.to_owned(), |title| in_language(title, language, text));
                let is_short = (1..=SHOWN_BYTES_MAX).contains(&shown.len()) && self.attribute.columns.is_empty();
                is_short.then(|| format!("({shown})"))
            }
            value => {
                let number = ((value.number()? * 100.0).round() / 100.0 + 0.0).to_string();
                let number = if is_danish { number.replace('.', ",") } else { number };
                Some(format!("{number} {}", unit_symbol(&self.attribute.unit)).trim_end().to_owned())
            }
        }
    }
}

/// The sentences about a service of this kind that is off or gone.
pub(super) fn inactive(kind: &str, catalog: &Catalog) -> Title {
    let [english, danish] = ["en", "da"].map(|language| service_title(kind, language, catalog));
    Title::from([
        ("en".to_owned(), format!("The service {english} is off or not running, so it decides nothing.")),
        ("da".to_owned(), format!("Tjenesten {danish} er slået fra eller kører ikke, så den beslutter intet.")),
    ])
}

/// The sentences about a device whose gateway cannot tell it of a release.
pub(super) fn not_handed_back() -> Title {
    Title::from([
        (
            "en".to_owned(),
            "It keeps its last order, since its gateway cannot tell it that the order has ended.".to_owned(),
        ),
        (
            "da".to_owned(),
            "Den beholder sin sidste ordre, da gatewayen ikke kan give besked om, at ordren er ophørt.".to_owned(),
        ),
    ])
}

fn service_title(kind: &str, language: &str, catalog: &Catalog) -> String {
    catalog.kind(kind).map_or_else(|| kind.to_owned(), |known| in_language(&known.title, language, kind))
}

fn in_language(title: &Title, language: &str, name: &str) -> String {
    title.get(language).or(title.get("en")).map_or(name, String::as_str).to_owned()
}
