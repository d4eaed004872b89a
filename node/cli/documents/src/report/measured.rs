//! The trials of a period: which they are, and their section of the page. Their gains are never added to estimates.

use kvarter_api::Client;
use kvarter_api::v1::{Trial, TrialState};
use kvarter_kit::time;
use kvarter_languages::text;
use maud::{Html, html};

use super::period::Period;
use super::words::Words;
use crate::trial::{self, Finding};

/// With their blocks.
pub(super) async fn read(client: &Client, period: &Period) -> anyhow::Result<Vec<Trial>> {
    let mut trials = Vec::new();
    for one in client.trials(None).await? {
        if reaches(&one, period) {
            trials.push(client.trial(&one.name).await?);
        }
    }
    // Only its blocks say when a stopped one has ended.
    trials.retain(|one| reaches(one, period) && (one.state() != TrialState::Stopped || !one.blocks.is_empty()));
    Ok(trials)
}

fn reaches(one: &Trial, period: &Period) -> bool {
    let Some((begin, end)) = one.begin_time.zip(trial::end_of(one)) else { return false };
    let borders = period.borders();
    time::from_message(begin) < borders[borders.len() - 1] && end > borders[0]
}

impl<'a> Words<'a> {
    /// One for each trial whose kind of service is known.
    pub fn findings(self) -> Vec<Finding<'a>> {
        let Words { report, language } = self;
        let finding = |trial: &'a Trial| {
            let plan = trial.plan.as_ref()?;
            let service = report.services.iter().find(|service| service.kind.name == plan.kind)?;
            Some(Finding {
                trial,
                plan,
                kind: &service.kind,
                language,
                currency: &report.currency,
                district_titles: &report.district_titles,
            })
        };
        report.trials.iter().filter_map(finding).collect()
    }
}

pub(super) fn section(words: Words<'_>) -> Html {
    let findings = words.findings();
    html! {
        @if !findings.is_empty() {
            section.measured {
                h2 { (text!(words.language, "report-measured")) }
                p.lead { (text!(words.language, "report-measured-lead")) }
                @for finding in &findings { (trial::article(*finding)) }
            }
        }
    }
}
