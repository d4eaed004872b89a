//! Decides which devices a subscriber gets facts about, by its requested filter and by its rights.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_access::{Permission, Rights, Target};
use kvarter_actors::message::FormerName;
use kvarter_actors::{
    Catalog, check_labels, district_at, label_digest, label_digests, may_read_device, may_read_result,
};
use kvarter_api::v1::FeedFilter;
use kvarter_conventions::{NOT_PERSONAL_LABEL, district_of_short};
use tonic::Status;

use crate::api::conversion::microseconds;
use crate::api::{name, status};

/// A subscriber's filter on the districts, kinds and labels of devices. An empty set of districts, kinds or labels
/// matches every device.
#[derive(Debug)]
pub(crate) struct Filter {
    /// Each district, with the time since which merges of districts do not count, if there is one.
    districts: BTreeMap<String, Option<i64>>,
    kinds: BTreeSet<String>,
    labels: BTreeMap<String, String>,
    label_digests: Vec<u32>,
    rights: Rights,
    /// Whether the subscriber gets the attributes in which services explain their decisions. Clients must ask for
    /// these, because older clients would mistake them for readings of the device.
    pub(crate) passes_reasons: bool,
    /// Whether facts name their device's kind, and say whether a reading was imported.
    pub(crate) has_details: bool,
}

impl Filter {
    pub(crate) fn from_public(filter: Option<FeedFilter>, rights: &Rights) -> Result<Self, Status> {
        let FeedFilter { districts, kinds, labels, district_times } = filter.unwrap_or_default();
        check_labels(&labels).map_err(|problem| status::invalid("filter.labels", problem))?;
        if district_times.keys().any(|district| !districts.contains(district)) {
            return Err(status::invalid("filter.district_times", "has a district that is not in `districts`"));
        }
        let district = |(place, public): (usize, &String)| {
            let district = name::parse_district(public, &format!("filter.districts[{place}]"))?;
            Ok((district.short(), district_times.get(public).copied().map(microseconds)))
        };
        let districts = districts.iter().enumerate().map(district).collect::<Result<_, Status>>()?;
        Ok(Self {
            districts,
            kinds: kinds.into_iter().collect(),
            label_digests: label_digests(&labels),
            labels,
            rights: rights.clone(),
            passes_reasons: false,
            has_details: false,
        })
    }

    /// Returns the districts that the filter selects. If there are none, all districts pass.
    pub(crate) fn districts(&self) -> impl Iterator<Item = &str> {
        self.districts.keys().map(String::as_str)
    }

    /// Whether devices outside of [`Self::districts`] may pass, since a merge has moved them.
    pub(crate) fn follows_merges(&self) -> bool {
        self.districts.values().any(Option::is_some)
    }

    /// Whether the subscriber's rights are limited to a scope, so that the labels of a device or alarm can decide what
    /// it may read.
    pub(crate) fn is_scoped(&self) -> bool {
        !self.rights.allows_for_all_twins(Permission::Read)
    }

    /// Whether the labels of a device can change what the subscriber gets of it.
    pub(crate) fn depends_on_labels(&self) -> bool {
        let permissions = [Permission::Read, Permission::ReadPersonal];
        !self.labels.is_empty() || permissions.into_iter().any(|permission| self.rights.depends_on_labels(permission))
    }

    pub(crate) fn shows_personal(&self, device: Target<'_>) -> bool {
        self.rights.allows(Permission::ReadPersonal, device)
    }

    /// The numbers of the attributes of the twin `name` that formulas compute from inputs which the subscriber may not read.
    pub(crate) fn hidden_results(&self, catalog: &Catalog, kind: &str, name: &str) -> Box<[u32]> {
        let attributes = catalog.kind(kind).into_iter().flat_map(|kind| &kind.attributes);
        let hidden = attributes.filter(|attribute| !may_read_result(&self.rights, catalog, attribute, name));
        hidden.map(|attribute| attribute.number.to_message()).collect()
    }

    pub(crate) fn may_read<'a>(&self, device: Target<'a>, former_names: &'a [FormerName]) -> bool {
        may_read_device(&self.rights, device, former_names)
    }

    /// As [`Self::may_read`], if the device had the labels with these `digests`. It tries only the labels of the
    /// subscriber's roles, since a subscriber could choose others so that their digests match.
    pub(crate) fn may_read_digests(&self, device: Target<'_>, former_names: &[FormerName], digests: &[u32]) -> bool {
        let has_all = |labels| label_digests(labels).iter().all(|digest| digests.contains(digest));
        let was_declared = digests.contains(&label_digest(NOT_PERSONAL_LABEL, ""));
        let of_roles = self.rights.scopes(Permission::Read).map(|scope| &scope.labels);
        of_roles.filter(|labels| has_all(labels)).any(|labels| {
            let mut labels = labels.clone();
            if was_declared {
                labels.entry(NOT_PERSONAL_LABEL.to_owned()).or_default();
            }
            self.may_read(Target { labels: &labels, ..device }, former_names)
        })
    }

    /// Whether the device `name` (`{district}/{device}`) is in a selected district, and has a selected kind.
    pub(crate) fn selects_device(&self, name: &str, former_names: &[FormerName], kind: &str) -> bool {
        let is_in = |(district, time_us): (&String, &Option<i64>)| {
            district == time_us.map_or(district_of_short(name), |time_us| district_at(name, former_names, time_us))
        };
        (self.districts.is_empty() || self.districts.iter().any(is_in))
            && (self.kinds.is_empty() || self.kinds.contains(kind))
    }

    pub(crate) fn selects_labels(&self, labels: &BTreeMap<String, String>) -> bool {
        self.labels.iter().all(|(key, value)| labels.get(key) == Some(value))
    }

    /// As [`Self::selects_labels`], for the labels that a device had earlier.
    pub(crate) fn selects_digests(&self, digests: &[u32]) -> bool {
        self.label_digests.iter().all(|digest| digests.contains(digest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(districts: &[&str], kinds: &[&str]) -> Filter {
        let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
        let filter = FeedFilter { districts: texts(districts), kinds: texts(kinds), ..FeedFilter::default() };
        Filter::from_public(Some(filter), Rights::unrestricted()).expect("a filter")
    }

    fn labels(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_fact_must_match_every_condition_that_is_set() {
        assert!(filter(&[], &[]).selects_device("c/lamp", &[], "luminaire"));
        assert!(filter(&["districts/c"], &["luminaire"]).selects_device("c/lamp", &[], "luminaire"));
        assert!(!filter(&["districts/c"], &["luminaire"]).selects_device("c/lamp", &[], "bus"));
        assert!(!filter(&["districts/c"], &[]).selects_device("d/lamp", &[], "luminaire"));
    }

    #[test]
    fn a_device_must_have_all_requested_labels() {
        let wanted = FeedFilter { labels: labels(&[("street", "Algade"), ("side", "north")]), ..FeedFilter::default() };
        let filter = Filter::from_public(Some(wanted), Rights::unrestricted()).expect("a filter");
        let passes = |pairs| {
            let is_selected = filter.selects_labels(&labels(pairs));
            assert_eq!(filter.selects_digests(&label_digests(&labels(pairs))), is_selected);
            is_selected
        };
        assert!(passes(&[("street", "Algade"), ("side", "north"), ("owner", "city")]));
        assert!(!passes(&[("street", "Algade")]) && !passes(&[("street", "Nygade"), ("side", "north")]));
        let malformed = FeedFilter { labels: labels(&[("Street", "Algade")]), ..FeedFilter::default() };
        assert!(Filter::from_public(Some(malformed), Rights::unrestricted()).is_err());
    }

    #[test]
    fn a_malformed_district_is_refused() {
        let filter = FeedFilter { districts: vec!["c".to_owned()], ..FeedFilter::default() };
        assert!(Filter::from_public(Some(filter), Rights::unrestricted()).is_err());
    }
}
