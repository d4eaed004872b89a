//! Which baselines were in force in a period, where and when. Pure.

use std::collections::BTreeSet;

use jiff::civil::Date;
use kvarter_api::v1::GainBaseline;
use kvarter_languages::text;

use super::gains::{Account, District, Service};
use super::words::Words;

/// More districts with the same baseline are only counted.
const DISTRICTS_NAMED_MAX: usize = 6;

pub struct Baseline {
    /// A noun phrase with its settings.
    pub sentence: String,
    pub districts: BTreeSet<String>,
    /// Each of these districts had it from the first day to the last.
    pub first: Date,
    pub last: Date,
}

/// What a service was compared with, in words.
pub struct Comparison {
    pub sentence: String,
    /// Empty if there was only one baseline, which `sentence` then names.
    pub rows: Vec<ComparisonRow>,
}

pub struct ComparisonRow {
    pub districts: String,
    pub days: String,
    pub baseline: String,
}

impl Words<'_> {
    /// Those of the days with a gain in `account`, or else of all days with data, in the order of their first days.
    /// Districts share an entry only if they had its baseline on the same days.
    pub fn baselines(self, service: &Service, account: Option<Account>) -> Vec<Baseline> {
        let mut baselines: Vec<Baseline> = Vec::new();
        for span in service.districts.iter().flat_map(|district| self.spans(service, district, account)) {
            let same = baselines
                .iter_mut()
                .find(|known| known.sentence == span.sentence && known.first == span.first && known.last == span.last);
            match same {
                Some(known) => known.districts.extend(span.districts),
                None => baselines.push(span),
            }
        }
        baselines.sort_by_key(|baseline| (baseline.first, baseline.last));
        baselines
    }

    /// Of one district. A baseline that returns after another one has a new span.
    fn spans(self, service: &Service, district: &District, account: Option<Account>) -> Vec<Baseline> {
        let mut spans: Vec<Baseline> = Vec::new();
        let mut previous = self.report.period.first;
        for (index, date) in self.report.period.days().enumerate() {
            let day = &district.days[index];
            if !account.map_or(day.has_data, |account| account.gain(day).is_some()) {
                continue;
            }
            for sentence in self.baselines_on(service, district, index) {
                if let Some(open) = spans.iter_mut().find(|span| span.sentence == sentence && span.last >= previous) {
                    open.last = date;
                } else {
                    let districts = BTreeSet::from([district.name.clone()]);
                    spans.push(Baseline { sentence, districts, first: date, last: date });
                }
            }
            previous = date;
        }
        spans
    }

    /// That of the kind, unless the service has named any on that day.
    pub(super) fn baselines_on(self, service: &Service, district: &District, day: usize) -> Vec<String> {
        let is_in_force = |baseline: &&GainBaseline| baseline.periods.iter().any(|period| *period as usize == day);
        let named = district.baselines.iter().filter(is_in_force);
        let named = named.filter_map(|baseline| self.language.translated(&baseline.sentences));
        let named: Vec<String> = named.map(str::to_owned).collect();
        if named.is_empty() { vec![self.baseline(service).to_owned()] } else { named }
    }

    pub fn comparison(self, service: &Service, account: Account) -> Comparison {
        let language = self.language;
        let baselines = self.baselines(service, Some(account));
        if let [only, others @ ..] = baselines.as_slice()
            && others.iter().all(|other| other.sentence == only.sentence)
        {
            let sentence = text!(language, "report-compared-with", baseline = &only.sentence);
            return Comparison { sentence, rows: Vec::new() };
        }
        let row = |baseline: Baseline| {
            let names: Vec<String> = baseline.districts.iter().map(|name| self.district(name)).collect();
            let districts = if names.len() > DISTRICTS_NAMED_MAX {
                text!(language, "report-district-count", count = names.len())
            } else {
                names.join(", ")
            };
            let last = language.date(baseline.last);
            let days = if baseline.first == baseline.last {
                last
            } else {
                text!(language, "report-from-to", first = language.date(baseline.first), last = last)
            };
            ComparisonRow { districts, days, baseline: baseline.sentence }
        };
        let sentence = text!(language, "report-compared-with-several");
        Comparison { sentence, rows: baselines.into_iter().map(row).collect() }
    }
}
