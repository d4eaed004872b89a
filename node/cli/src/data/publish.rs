//! `kvarter data publish`: writes the record of a data set.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{Attribute, Device, Kind, KindClass, TwinFilter, ValueType};
use kvarter_api::{Client, DeviceName, PUBLISHED_SERIES_MAX, TwinSelection};
use kvarter_conventions::{DistrictName, NOT_PERSONAL_LABEL, is_about_people};
use kvarter_model::kind::READINGS_HEARD;
use kvarter_records::kinds::data_set::{self, Content, Status};
use kvarter_records::{kinds, new_record, set};

use super::{DataSet, KIND, id_of};
use crate::duration;

pub(super) const CC0: &str = "http://publications.europa.eu/resource/authority/licence/CC0";
const CC_BY: &str = "http://publications.europa.eu/resource/authority/licence/CC_BY_4_0";
const HOURLY_COUNTS: &str = "only hourly counts of devices in use by district";
const NO_HISTORY: &str =
    "; it is too large for files of history, so publish fewer attributes, or each --district apart";

#[derive(Debug, Default, clap::Args)]
#[command(after_help = "\
Example:
  kvarter data publish bins --kind waste_container --attribute fillingLevel --title 'Levels of bins' \\
    --licence CC-BY-4.0 --contact data@example.org --interval 1h --publisher 'Example Municipality'

Things go out with their names, places and the chosen attributes, including their past values. Kinds about \
people go out only as counts by district. A new data set needs --kind, --title, --licence, --contact and --interval. \
The town's first one also needs --publisher. When you publish an id again, the options that you leave out keep \
their values.")]
pub(crate) struct PublishArguments {
    /// Its name in addresses, such as `bins` for /data/bins
    pub(super) id: String,
    /// The kind whose twins it has
    #[arg(long)]
    pub(super) kind: Option<String>,
    /// The attributes to publish, which replace an earlier list. Default: all that the kind measures today, without texts, properties, computed values and sums over households
    #[arg(long = "attribute", value_name = "NAME", value_delimiter = ',')]
    pub(super) attributes: Vec<String>,
    /// Also publish the titles of the twins, including those that you register later
    #[arg(long)]
    pub(super) with_titles: bool,
    /// Stop publishing the titles of the twins
    #[arg(long, conflicts_with = "with_titles")]
    pub(super) without_titles: bool,
    /// Only the twins of this district; '' for all
    #[arg(long)]
    pub(super) district: Option<String>,
    /// For a kind about people: publish the values of the devices that `kvarter twin declare` has put in this group. Only an admin can
    #[arg(long, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(super) not_personal: Option<String>,
    /// What readers see in lists and catalogues
    #[arg(long)]
    pub(super) title: Option<String>,
    /// The title in the town's local language, by default Danish, if it differs
    #[arg(long, value_name = "TITLE")]
    pub(super) title_local: Option<String>,
    /// What the data are, and how they are collected
    #[arg(long, value_name = "TEXT")]
    pub(super) description: Option<String>,
    /// The description in the local language, if it differs
    #[arg(long, value_name = "TEXT")]
    pub(super) description_local: Option<String>,
    /// CC-BY-4.0, CC0-1.0, or the URL of another licence
    #[arg(long, alias = "license", value_parser = parse_licence)]
    pub(super) licence: Option<String>,
    /// The public mail address for questions
    #[arg(long, value_name = "MAIL")]
    pub(super) contact: Option<String>,
    /// How often you promise new data, from 1m to 366d; after twice this time without any, there is an alarm
    #[arg(long, value_name = "TIME", value_parser = duration::parse)]
    pub(super) interval: Option<Duration>,
    /// The organisation that publishes it; by default that of the previous data set
    #[arg(long, value_name = "NAME")]
    pub(super) publisher: Option<String>,
    /// A data theme of the EU, such as ENER, ENVI, GOVE, SOCI or TRAN; by default REGI, regions and cities
    #[arg(long)]
    pub(super) theme: Option<String>,
}

impl PublishArguments {
    /// Returns what goes out, in words. `sets` are those that exist.
    pub(super) async fn publish(&self, client: &Client, sets: &[DataSet]) -> anyhow::Result<String> {
        let name = DeviceName::new("city", &format!("data-{}", self.id)).ok();
        let name = name.context("an id has up to 58 small letters, digits and hyphens, such as `street-lights`")?;
        let known = sets.iter().find(|set| id_of(set) == self.id);
        let missing = self.missing_options().join(", ");
        ensure!(known.is_some() || missing.is_empty(), "`{}` is a new data set, so it needs {missing}", self.id);
        let stored = |attribute| known.map_or("", |set| set.text(attribute));
        let stored_title = known.and_then(|set| set.device.as_ref()).map_or("", Device::title);
        let title = self.title.as_deref().unwrap_or(stored_title).trim();
        ensure!(!title.is_empty(), "--title is empty");
        let record_kind = client.kind(KIND).await?;
        let has_attribute = |name: &str| record_kind.attributes.iter().any(|it| it.name == name);
        let is_built_in = has_attribute(data_set::PUBLISHED_KIND.key.name);
        ensure!(is_built_in, "this cluster has its own kind `{KIND}`, so it cannot publish open data");
        let mut kind = client.kind(self.kind.as_deref().unwrap_or(stored(data_set::PUBLISHED_KIND))).await?;
        let labels = self.group_label(known);
        if kind.is_about_people() && !is_about_people(true, &labels) {
            "things".clone_into(&mut kind.about);
        }
        let attributes = self.chosen_attributes(&kind, known);
        let choice = self.chosen_titles(known);
        let with_titles = choice.unwrap_or(true);
        let (content, mut what) = self.content(&kind, &attributes, with_titles);
        let stores_choice = has_attribute(data_set::WITH_TITLES.key.name);
        ensure!(
            stores_choice || with_titles || content != Content::Values,
            "this cluster publishes titles with every data set: complete its upgrade first, or add --with-titles"
        );
        let district = self.district.as_deref().unwrap_or(stored(data_set::PUBLISHED_DISTRICT));
        if content == Content::Values
            && !Box::pin(has_history_files(client, &kind, district, &labels, &attributes)).await?
        {
            what += NO_HISTORY;
        }
        let publisher = self.publisher.as_deref().or(known.or(sets.last()).map(|set| set.text(data_set::PUBLISHER)));
        let publisher = publisher.context("name the organisation, such as --publisher 'Example Municipality'")?;
        let theme = self.theme.as_deref().or(known.map(|set| set.variant(data_set::THEME))).unwrap_or("REGI");
        let contact = self.contact.as_deref().unwrap_or(stored(data_set::CONTACT));
        let mut values = vec![
            set(data_set::STATUS, Status::Published),
            set(data_set::CONTENT, content),
            set(data_set::PUBLISHED_KIND, kind.name.as_str()),
            set(data_set::PUBLISHED_ATTRIBUTES, &attributes.join(",")),
            set(data_set::LICENCE, self.licence.as_deref().unwrap_or(stored(data_set::LICENCE))),
            set(data_set::CONTACT, contact.trim().trim_start_matches("mailto:")),
            set(data_set::PUBLISHER, publisher),
            // The cluster checks it, since operators may add themes.
            (data_set::THEME.key.name, theme.to_uppercase().into()),
        ];
        if stores_choice && choice.is_some() {
            values.push(set(data_set::WITH_TITLES, with_titles));
        }
        if let Some(interval) = self.interval {
            values.push(set(data_set::INTERVAL, i64::try_from(interval.as_secs())?));
        }
        let optional = [
            (data_set::PUBLISHED_DISTRICT, &self.district),
            (data_set::TITLE_DA, &self.title_local),
            (data_set::DESCRIPTION, &self.description),
            (data_set::DESCRIPTION_DA, &self.description_local),
        ];
        values.extend(optional.into_iter().filter_map(|(attribute, text)| Some(set(attribute, text.as_deref()?))));
        let record =
            Device { title: Some(title.to_owned()), labels, ..new_record::<kinds::DataSet>(name.as_str(), values) };
        client.register_all(vec![record]).await??;
        Ok(what)
    }

    /// Whether titles are published. `None`: a data set of an earlier release goes on publishing them without a choice.
    fn chosen_titles(&self, known: Option<&DataSet>) -> Option<bool> {
        match known {
            _ if self.with_titles || self.without_titles => Some(self.with_titles),
            Some(set) if set.has(data_set::WITH_TITLES) => Some(set.is(data_set::WITH_TITLES, true)),
            Some(set) if set.is(data_set::STATUS, Status::Published) => None,
            _ => Some(false),
        }
    }

    /// Also returns what goes out, in words.
    fn content(&self, kind: &Kind, attributes: &[&str], with_titles: bool) -> (Content, String) {
        match (kind.about.as_str(), kind.class()) {
            ("people", KindClass::Record) => {
                (Content::DailyCounts, "only daily counts of new records by district".to_owned())
            }
            ("people", _) if !self.attributes.is_empty() => (
                Content::HourlyCounts,
                format!("no values of {}, since the kind is about people; {HOURLY_COUNTS}", attributes.join(", ")),
            ),
            ("people", _) => (Content::HourlyCounts, HOURLY_COUNTS.to_owned()),
            _ => {
                let fields: &[&str] = if with_titles { &["names", "titles", "places"] } else { &["names", "places"] };
                (Content::Values, [fields, attributes].concat().join(", "))
            }
        }
    }

    /// The label that limits the data set to a group of devices that are not personal, if it has one.
    fn group_label(&self, known: Option<&DataSet>) -> BTreeMap<String, String> {
        let stored = known.and_then(|set| set.device.as_ref()?.labels.get(NOT_PERSONAL_LABEL));
        let group = self.not_personal.as_ref().or(stored);
        group.map(|group| (NOT_PERSONAL_LABEL.to_owned(), group.clone())).into_iter().collect()
    }

    fn missing_options(&self) -> Vec<&'static str> {
        let options = [
            ("--kind", self.kind.is_none()),
            ("--title", self.title.is_none()),
            ("--licence", self.licence.is_none()),
            ("--contact", self.contact.is_none()),
            ("--interval", self.interval.is_none()),
        ];
        options.into_iter().filter_map(|(option, is_missing)| is_missing.then_some(option)).collect()
    }

    fn chosen_attributes<'a>(&'a self, kind: &'a Kind, known: Option<&'a DataSet>) -> Vec<&'a str> {
        let mut names: Vec<&str> = match known {
            _ if !self.attributes.is_empty() => self.attributes.iter().map(|name| name.trim()).collect(),
            _ if kind.is_about_people() => vec![&kind.counted],
            Some(set) => set.text(data_set::PUBLISHED_ATTRIBUTES).split(',').collect(),
            None => kind.attributes.iter().filter(|it| is_measurement(it, kind)).map(|it| it.name.as_str()).collect(),
        };
        let mut seen = BTreeSet::new();
        names.retain(|name| !name.is_empty() && seen.insert(*name));
        names
    }
}

/// Whether the twins are few enough for files of history. Fails if `district` is neither empty nor exists.
async fn has_history_files(
    client: &Client,
    kind: &Kind,
    district: &str,
    labels: &BTreeMap<String, String>,
    attributes: &[&str],
) -> anyhow::Result<bool> {
    let district = if district.is_empty() { None } else { Some(DistrictName::new(district)?) };
    let per_twin = kind.attributes.iter().filter(|it| !it.property && attributes.contains(&it.name.as_str())).count();
    let filter = TwinFilter { labels: labels.clone(), ..TwinFilter::default() };
    let mut pages =
        client.twins(TwinSelection { district, kind: Some(kind.name.clone()), filter, ..Default::default() });
    let mut series = 0;
    while let Some(twins) = pages.next().await? {
        series += twins.len() * per_twin;
        if series > PUBLISHED_SERIES_MAX || per_twin == 0 {
            break;
        }
    }
    Ok(series <= PUBLISHED_SERIES_MAX)
}

fn is_measurement(attribute: &Attribute, kind: &Kind) -> bool {
    let is_text = matches!(attribute.r#type(), ValueType::Text | ValueType::List);
    let is_internal = kind.class() == KindClass::Service && (attribute.writable || attribute.name == READINGS_HEARD);
    !(is_text || is_internal || attribute.about_people || attribute.property || attribute.derived)
}

fn parse_licence(text: &str) -> Result<String, &'static str> {
    match text.to_uppercase().replace([' ', '_'], "-").as_str() {
        "CC0" | "CC0-1.0" => Ok(CC0.to_owned()),
        "CC-BY" | "CC-BY-4.0" => Ok(CC_BY.to_owned()),
        _ => reqwest::Url::parse(text).map(String::from).or(Err("write CC-BY-4.0, CC0-1.0, or the URL of a licence")),
    }
}
