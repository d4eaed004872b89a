//! Turns a twin's reason, which says why it has its current values, into sentences in each language of this node, with
//! the town's time zone and currency. This module does no I/O.
//!
//! The [`Explainer`] decides what the sentences must cover. The templates for reasons are in the kinds, and the other
//! sentences are in `reasons.ftl`.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use kvarter_actors::message::Doubt;
use kvarter_actors::{
    Attribute, Catalog, Explained, Explainer, Holding, INACTIVE, Kind, Origin, REPLACED, Standing, Title, ValueRef,
    message,
};
use kvarter_control::{Derivation, Exclusion, StoredReason};
use kvarter_conventions::unit_symbol;
use kvarter_languages::{Language, Languages, text};
use kvarter_records::translation::{ENGLISH, STORED, context, translated_title};

/// Maximum length of a text value that is quoted in a sentence. A longer one, such as a list of stops, is left out.
const SHOWN_BYTES_MAX: usize = 40;

pub(crate) struct Wording {
    pub(crate) explainer: Arc<Explainer>,
    pub(crate) languages: Languages,
}

/// The explanation of why a twin has its current values, as the API returns it, with sentences in each language.
#[derive(Debug, Default)]
pub(crate) struct Worded {
    /// A code that replaces the reason which the service stored for its decision, if that decision no longer applies.
    pub(crate) reason: Option<String>,
    pub(crate) sentences: Title,
    /// The sentences for the service's own decision, if another value currently overrides it.
    pub(crate) replaced_sentences: Title,
}

impl Wording {
    /// Explains why a twin has the values that are in force now. Returns `None` if no service has stored a reason for a
    /// decision about the twin.
    pub(crate) fn explain(&self, twin: &message::Twin, catalog: &Catalog) -> Option<Worded> {
        let Explained { kind, reason, observed_us, standing, holdings } = self.explainer.explain(twin, catalog)?;
        let decided = self.sentences(&reason, observed_us, catalog);
        let mut parts: Vec<Title> = holdings.iter().map(|holding| self.holding(holding, kind, catalog)).collect();
        let mut replaced_sentences = Title::new();
        let code = match standing {
            Standing::Current => {
                parts.push(decided);
                None
            }
            Standing::Replaced => {
                replaced_sentences = decided;
                Some(REPLACED)
            }
            Standing::Inactive => {
                let service = |language| self.service_title(reason.service, language, catalog);
                parts.push(self.in_all(|language| text!(language, "reason-inactive", service = service(language))));
                Some(INACTIVE)
            }
            Standing::Excluded(Exclusion::OutOfService) => {
                parts.push(self.in_all(|language| text!(language, "reason-out-of-service")));
                Some(INACTIVE)
            }
            Standing::Excluded(Exclusion::Exempt) => {
                let service = |language| self.service_title(reason.service, language, catalog);
                parts.push(self.in_all(|language| text!(language, "reason-exempt", service = service(language))));
                Some(INACTIVE)
            }
            Standing::Excluded(Exclusion::Overridden) => {
                parts.push(self.in_all(|language| text!(language, "reason-overridden-on-site")));
                Some(INACTIVE)
            }
            Standing::NotHandedBack => {
                parts.push(self.in_all(|language| text!(language, "reason-not-handed-back")));
                Some(REPLACED)
            }
        };
        let reason = code.map(|code| format!("{}.{code}", reason.service));
        Some(Worded { reason, sentences: joined(&parts), replaced_sentences })
    }

    /// Why a value that a service has computed for a twin of `kind` is uncertain. The twin's shard has found that out,
    /// except when a city-wide service does not run.
    pub(crate) fn doubt(&self, kind: &str, attribute: Option<&Attribute>, of_shard: Doubt) -> Doubt {
        let derived = attribute.filter(|attribute| attribute.derived);
        let derivation = derived.and_then(|attribute| Derivation::of(kind, &attribute.name));
        let is_inactive = derivation.is_some_and(|it| self.explainer.is_inactive.get(it.service) == Some(&true));
        if is_inactive { Doubt::ServiceInactive } else { of_shard }
    }

    /// Says in each language why a value is uncertain. `input` is the name of the attribute that has failed.
    pub(crate) fn doubt_sentences(&self, doubt: Doubt, input: &str) -> Title {
        match doubt {
            Doubt::Unspecified => Title::new(),
            Doubt::InputStale => self.in_all(|language| text!(language, "reason-doubt-stale", input = input)),
            Doubt::InputUncertain => self.in_all(|language| text!(language, "reason-doubt-uncertain", input = input)),
            Doubt::InputOutOfRange => self.in_all(|language| text!(language, "reason-doubt-range", input = input)),
            Doubt::NotComputed => self.in_all(|language| text!(language, "reason-doubt-not-computed")),
            Doubt::NoData => self.in_all(|language| text!(language, "reason-doubt-no-data")),
            Doubt::OutOfService => self.in_all(|language| text!(language, "reason-doubt-out-of-service")),
            Doubt::Exempt => self.in_all(|language| text!(language, "reason-doubt-exempt")),
            Doubt::ServiceInactive => self.in_all(|language| text!(language, "reason-doubt-inactive")),
        }
    }

    /// Returns sentences, by language, that name the schedules whose values are in force on `twin`. Empty if there are
    /// none.
    pub(crate) fn schedules(&self, twin: &message::Twin, kind: &Kind, catalog: &Catalog) -> Title {
        let holdings = Explainer::scheduled(twin, kind, catalog);
        joined(&holdings.iter().map(|holding| self.holding(holding, kind, catalog)).collect::<Vec<_>>())
    }

    /// Returns the sentence that explains a service's decision, in each language. Empty if the service's kind defines
    /// no text for the code of `reason`.
    pub(crate) fn sentences(&self, reason: &StoredReason<'_>, observed_us: i64, catalog: &Catalog) -> Title {
        let Some(service) = catalog.kind(reason.service) else { return Title::new() };
        if reason.is_release() {
            return self.in_all(|language| text!(language, "reason-released"));
        }
        let Some(templates) = service.reasons.get(reason.code) else { return Title::new() };
        let mut sentences = translated_title(templates, &service.name, self.languages);
        sentences.remove(STORED);
        // Give each regional variant of a language its own sentence, even if it uses its parent language's template, so
        // that numbers and times get the region's format.
        for language in self.languages.iter() {
            let template = language.own_text(&sentences).map(str::to_owned);
            sentences.extend(template.map(|template| (language.code().to_owned(), template)));
        }
        for (code, sentence) in &mut sentences {
            // A kind that an operator has added may use a language that this node lacks, so fall back to English
            // formatting.
            let known = self.languages.iter().find(|language| language.code() == code.as_str());
            let language = known.unwrap_or(self.languages.english());
            let write_time = |time| self.time(time, observed_us, language);
            *sentence = reason.fill(sentence, &language.decimal_separator(), &self.explainer.currency, &write_time);
            if reason.is_advice {
                *sentence = text!(language, "reason-advice", sentence = sentence.as_str());
            }
        }
        sentences
    }

    /// Describes a service's baseline, the control method against which its savings are measured, as a noun phrase in
    /// each language. `stored` holds a code for the baseline. If it is empty or no text is defined for it, the kind's
    /// default baseline is described.
    pub(crate) fn baseline(&self, stored: &str, kind: &Kind, catalog: &Catalog) -> Title {
        // A baseline applies for many days, so any time in its text needs a date. Passing 0 as the observation time
        // ensures that, because dates are left out only on the day of observation.
        let named = StoredReason::parse(stored).map(|reason| self.sentences(&reason, 0, catalog));
        named.filter(|sentences| !sentences.is_empty()).unwrap_or_else(|| {
            let mut sentences = translated_title(&kind.baseline, &kind.name, self.languages);
            sentences.remove(STORED);
            sentences
        })
    }

    /// Formats `time` for a sentence. The date is left out if `time` is on the same local day as `observed_us`.
    fn time(&self, time: Timestamp, observed_us: i64, language: Language) -> String {
        let zone = &self.explainer.time_zone;
        let local = zone.to_datetime(time);
        let time = language.time(local.time());
        if Timestamp::from_microsecond(observed_us)
            .is_ok_and(|observed| zone.to_datetime(observed).date() == local.date())
        {
            return time;
        }
        text!(language, "reason-time-on-day", time = time, day = local.day(), month = local.month())
    }

    fn holding(&self, holding: &Holding<'_>, kind: &Kind, catalog: &Catalog) -> Title {
        let (id, service) = match &holding.origin {
            Origin::Own => ("reason-from-own-service", ""),
            Origin::Service(kind) => ("reason-from-service", kind.as_str()),
            Origin::Interlock => ("reason-from-interlock", ""),
            Origin::Pace => ("reason-from-pace", ""),
            Origin::Bound => ("reason-from-bound", ""),
            Origin::Emergency => ("reason-from-emergency", ""),
            Origin::Operator => ("reason-from-operator", ""),
            Origin::NamedSchedule(name) => {
                return self.in_all(|language| {
                    let setting = self.setting(holding, kind, language);
                    text!(language, "reason-from-named-schedule", setting = setting, schedule = name.as_str())
                });
            }
            Origin::Schedule => ("reason-from-schedule", ""),
            Origin::Client => ("reason-from-client", ""),
            Origin::Leftover => ("reason-from-leftover", ""),
            Origin::SafeState => ("reason-from-safe-state", ""),
        };
        self.in_all(|language| {
            let setting = self.setting(holding, kind, language);
            text!(language, id, setting = setting, service = self.service_title(service, language, catalog))
        })
    }

    /// Describes a value in force by its attribute's title, followed by the value itself if that is short.
    fn setting(&self, Holding { attribute, value, .. }: &Holding<'_>, kind: &Kind, language: Language) -> String {
        let context = context(&kind.name, kind.class, attribute);
        let title = self.title(&attribute.title, context, language).unwrap_or_else(|| attribute.name.clone());
        match value.as_ref() {
            ValueRef::Boolean(true) => text!(language, "reason-setting-true", attribute = title),
            ValueRef::Boolean(false) => text!(language, "reason-setting-false", attribute = title),
            ValueRef::Text(text) => {
                let titled = attribute.value_titles.get(text).and_then(|title| self.title(title, context, language));
                let choice = titled.as_deref().unwrap_or(text);
                if !(1..=SHOWN_BYTES_MAX).contains(&choice.len()) || !attribute.columns.is_empty() {
                    return title;
                }
                text!(language, "reason-setting-choice", attribute = title, choice = choice)
            }
            value => {
                let Some(number) = value.number() else { return title };
                let rounded = (number * 100.0).round() / 100.0 + 0.0;
                let number = rounded.to_string().replace('.', &language.decimal_separator());
                let amount = format!("{number} {}", unit_symbol(&attribute.unit));
                text!(language, "reason-setting-amount", attribute = title, amount = amount.trim_end())
            }
        }
    }

    fn service_title(&self, kind: &str, language: Language, catalog: &Catalog) -> String {
        let title = catalog.kind(kind).and_then(|known| self.title(&known.title, kind, language));
        title.unwrap_or_else(|| kind.to_owned())
    }

    fn title(&self, title: &Title, context: &str, language: Language) -> Option<String> {
        language.translated(&translated_title(title, context, self.languages)).map(str::to_owned)
    }

    fn in_all(&self, sentence: impl Fn(Language) -> String) -> Title {
        self.languages.iter().map(|language| (language.code().to_owned(), sentence(language))).collect()
    }
}

/// Joins the sentences of `parts` for each language. A part that lacks a language is included in English.
fn joined(parts: &[Title]) -> Title {
    let codes: BTreeSet<&String> = parts.iter().flat_map(Title::keys).collect();
    let in_language = |code: &String| {
        let sentences = parts.iter().filter_map(|part| part.get(code).or(part.get(ENGLISH)));
        (code.clone(), sentences.map(String::as_str).collect::<Vec<_>>().join(" "))
    };
    codes.into_iter().map(in_language).collect()
}
