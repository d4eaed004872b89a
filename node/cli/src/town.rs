//! The town's name, language and currency, as the defaults of the documents that commands write.

use std::time::Duration;

use kvarter_api::{ApiError, Client, DeviceName};
use kvarter_documents::report::Currency;
use kvarter_languages::{Language, Languages};
use kvarter_records::Record;
use kvarter_records::kinds::{self, district, forecast};

/// From the records `city/district` and `city/forecast`.
#[derive(Default)]
pub(crate) struct Defaults {
    pub(crate) title: Option<String>,
    language: Option<String>,
    pub(crate) currency: Option<String>,
    /// The value of one euro in `currency`.
    pub(crate) exchange_rate: Option<f64>,
}

impl Defaults {
    /// A town that names no language has none, so scripts from before that attribute still get English and euros.
    pub(crate) async fn read(client: &Client) -> anyhow::Result<Self> {
        let names = [DeviceName::from_short("city/district")?, DeviceName::from_short("city/forecast")?];
        let twins = match client.twins_named(&names, Duration::ZERO).await {
            // The caller may not read them.
            Err(ApiError::Rejected { .. }) => Vec::new(),
            twins => twins?,
        };
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let town = twins.iter().map(Record::<kinds::District>::of).find(Record::has_its_kind);
        let Some(town) = town.filter(|town| !town.text(district::LANGUAGE).is_empty()) else {
            return Ok(Self::default());
        };
        let terms = twins.iter().map(Record::<kinds::Forecast>::of).find(Record::has_its_kind);
        Ok(Self {
            title: given(town.title()),
            language: given(town.text(district::LANGUAGE)),
            currency: terms.as_ref().and_then(|terms| given(&terms.text(forecast::CURRENCY).to_ascii_uppercase())),
            exchange_rate: terms.and_then(|terms| terms.get(forecast::EXCHANGE_RATE)).filter(|rate| *rate > 0.0),
        })
    }

    /// The `chosen` one, or else the town's, or else the euro. `rate` is the value of one euro in it.
    pub(crate) fn currency(&self, chosen: Option<&str>, rate: Option<f64>) -> anyhow::Result<Currency> {
        let code = chosen.or(self.currency.as_deref()).unwrap_or("EUR");
        let has_rate_of_town = code != "EUR" && self.currency.as_deref() == Some(code);
        let rate_of_town = if has_rate_of_town { self.exchange_rate } else { None };
        Currency::new(code, rate.or(rate_of_town))
    }

    /// The `chosen` one, or else the town's, or else English.
    pub(crate) fn language(&self, languages: Languages, chosen: Option<&str>) -> anyhow::Result<Language> {
        Ok(languages.find(chosen.or(self.language.as_deref()).unwrap_or("en"))?)
    }
}
