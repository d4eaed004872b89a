//! Finds text from lists that more people can read than somebody has chosen: labels that may be about people,
//! and titles in the data sets of earlier releases.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{Device, KindClass};
use kvarter_api::{Client, TwinSelection};
use kvarter_conventions::is_about_people;
use kvarter_kit::counted;
use kvarter_model::labels::{is_technical, suggests_person};
use kvarter_records::kinds::data_set::{self, Content, Status};
use kvarter_records::{Kind as _, Record, kinds};

use super::Level::{Healthy, Warning};
use super::checks::Checked;
use super::facts::Facts;
use crate::tour::twins_of;

/// Parts of keys that mean a person only on a device about people.
const HOUSEHOLD_WORDS: [&str; 6] = ["name", "navn", "address", "adresse", "owner", "ejer"];

#[derive(Default)]
pub(super) struct ListTexts {
    /// The names of the kinds about people.
    pub(super) about_people: BTreeSet<String>,
    /// By kind, how many devices have each label that may be about a person.
    labels: BTreeMap<String, BTreeMap<String, usize>>,
    /// The ids of the data sets that publish titles although nobody has chosen that.
    pub(super) sets_with_titles: Vec<String>,
}

impl ListTexts {
    pub(super) async fn read(client: &Client) -> anyhow::Result<Self> {
        let mut texts = Self::default();
        let kinds = client.kinds().await?.into_iter();
        texts.about_people.extend(kinds.filter(|kind| kind.is_about_people()).map(|kind| kind.name));
        let mut pages = client.twins(TwinSelection { class: KindClass::Device, ..TwinSelection::default() });
        while let Some(twins) = pages.next().await? {
            twins.into_iter().filter_map(|twin| twin.device).for_each(|device| texts.add(device));
        }
        for twin in twins_of(client, kinds::DataSet::NAME).await? {
            let set = Record::<kinds::DataSet>::owning(twin);
            let has_values = set.is(data_set::STATUS, Status::Published) && set.is(data_set::CONTENT, Content::Values);
            if has_values && !set.has(data_set::WITH_TITLES) {
                texts.sets_with_titles.extend(set.local_name().strip_prefix("data-").map(str::to_owned));
            }
        }
        Ok(texts)
    }

    pub(super) fn add(&mut self, device: Device) {
        let is_personal = is_about_people(self.about_people.contains(&device.kind), &device.labels);
        let is_listed = |key: &String| !is_technical(key) && (is_personal || suggests_person(key));
        for key in device.labels.into_keys().filter(is_listed) {
            *self.labels.entry(device.kind.clone()).or_default().entry(key).or_default() += 1;
        }
    }
}

pub(super) fn check(facts: &Facts) -> Checked<'_> {
    let texts = facts.list_texts.as_ref()?;
    let mut findings = Vec::new();
    for (kind, labels) in &texts.labels {
        let listed: Vec<_> =
            labels.iter().map(|(key, count)| format!("{key} ({})", counted(*count, "device"))).collect();
        let text = format!("devices of the kind {kind} have the labels {}", listed.join(", "));
        let is_personal = |key: &&str| suggests_person(key) || HOUSEHOLD_WORDS.iter().any(|word| key.contains(word));
        let personal: Vec<_> = labels.keys().map(String::as_str).filter(is_personal).collect();
        findings.push(if personal.is_empty() {
            Healthy.of(text)
        } else {
            Warning.of(format!(
                "{text}\n  their readers see these; to remove those that seem to identify people, run: kvarter twin \
                 unlabel {} --kind {kind}\n  add --titles if the titles are people's names too",
                personal.join(" ")
            ))
        });
    }
    for id in &texts.sets_with_titles {
        findings.push(Warning.of(format!(
            "the data set {id} publishes the titles of its devices, which nobody has chosen\n  run `kvarter data publish \
             {id} --without-titles`, or confirm them with --with-titles"
        )));
    }
    Ok(findings)
}
