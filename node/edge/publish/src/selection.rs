//! Which devices and attributes a publisher sends.
//!
//! The options select, and the cluster decides what is about people: the marks of kinds and devices, and the roles,
//! are an admin's.
//!
//! Messages withdraw only readings, and the feed keeps other erased values for a while. So no message may have anything
//! else that can be erased: the values of records, labels, and the notes of repairs. A database takes those from twins.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{bail, ensure};
use kvarter_api::v1::{AccessScope, Attribute, FeedFilter, Kind, KindClass, RoleBinding, Twin};
use kvarter_api::{Client, DistrictName};
use kvarter_conventions::{InDistrict as _, NOT_PERSONAL_LABEL, asks_for_drills, district_of, is_about_people};
use kvarter_edge::plan::{Right, no_such_kind};
use kvarter_kit::ngsi_ld::Model;
use kvarter_kit::part::Grant;
use kvarter_kit::through_outages;
use kvarter_model::Summary;
use kvarter_records::kinds::WorkOrder;
use kvarter_records::{Kind as _, conversion, fieldbus};

use crate::feed::ends;

const DISCLOSER: &str = "discloser";
/// The value of `Kind.about` that allows publishing without an admin.
const THINGS: &str = "things";

#[derive(Clone, Debug)]
pub(crate) struct DeviceSelection {
    /// The filter for the feed, with its lists sorted.
    pub(crate) filter: FeedFilter,
    pub(crate) about_people: bool,
}

pub(crate) struct PublishedKind {
    pub(crate) name: String,
    /// A kind without a mark may be.
    pub(crate) may_be_about_people: bool,
    /// The attributes that are sent, by name, each with its `summary`.
    pub(crate) attributes: BTreeMap<String, Attribute>,
    pub(crate) model: Model,
}

/// The published kinds, by name.
pub(crate) type PublishedKinds = BTreeMap<String, Arc<PublishedKind>>;

impl PublishedKind {
    /// How history summarises the published `attribute`.
    pub(crate) fn summary(&self, attribute: &str) -> Summary {
        self.attributes.get(attribute).and_then(|it| Summary::named(&it.summary)).unwrap_or(Summary::State)
    }

    pub(crate) fn is_counter(&self, attribute: &str) -> bool {
        self.summary(attribute) == Summary::Counter
    }
}

impl DeviceSelection {
    /// The right to a device includes its alarms, but not all of its work orders.
    pub(crate) fn grants(&self, with_work_orders: bool) -> Vec<Grant> {
        let mut scope = AccessScope { kinds: self.filter.kinds.clone(), ..AccessScope::default() };
        if with_work_orders && !scope.kinds.is_empty() {
            scope.kinds.push(WorkOrder::NAME.to_owned());
        }
        let mut grants = vec![Grant { role: "reader", scope }];
        if self.about_people {
            grants.push(Grant { role: DISCLOSER, scope: self.scope(self.filter.kinds.clone()) });
        }
        grants
    }

    fn scope(&self, kinds: Vec<String>) -> AccessScope {
        AccessScope { districts: self.filter.districts.clone(), kinds, labels: self.filter.labels.clone() }
    }

    pub(crate) fn districts(&self) -> impl Iterator<Item = DistrictName> {
        self.filter.districts.iter().map(|name| name.parse().expect("the options have checked it"))
    }

    /// Whether the device with this full `name` belongs to a drill that the selection does not ask for.
    pub(crate) fn is_foreign_drill(&self, name: &str) -> bool {
        !name.counts_for_town() && !asks_for_drills(self.districts().next().as_ref(), self.filter.labels.keys())
    }

    /// Whether `twin` is in the selected districts and has the selected labels.
    pub(crate) fn covers(&self, twin: &Twin) -> bool {
        let Some(device) = &twin.device else { return false };
        let FeedFilter { districts, labels, district_times, .. } = &self.filter;
        let is_its_district = |district: &String| {
            let earlier = district_times.get(district).map(|time| twin.district_at(*time));
            district_of(district) == earlier.or(district_of(&device.name))
        };
        (districts.is_empty() || districts.iter().any(is_its_district))
            && labels.iter().all(|(key, value)| device.labels.get(key) == Some(value))
            && !self.is_foreign_drill(&device.name)
    }

    /// Asks the cluster what `client` may publish. Fails if that is less than the options name.
    pub(crate) async fn read_kinds(&self, client: &Client) -> anyhow::Result<PublishedKinds> {
        let catalog = through_outages(|| client.kinds()).await?;
        let caller = through_outages(|| client.caller()).await?;
        self.kinds(&catalog, &caller.bindings)
    }

    /// Fails if the cluster refuses the feed of a selected district, for example because there is no such district.
    pub(crate) async fn check_districts(&self, client: &Client) -> anyhow::Result<()> {
        if !self.filter.districts.is_empty() {
            Box::pin(ends(client, &self.filter)).await?;
        }
        Ok(())
    }

    pub(crate) fn kinds(&self, catalog: &[Kind], bindings: &[RoleBinding]) -> anyhow::Result<PublishedKinds> {
        let mut kinds = Vec::new();
        for name in &self.filter.kinds {
            let Some(kind) = catalog.iter().find(|kind| kind.name == *name) else {
                bail!(no_such_kind(name, catalog.iter().map(|it| it.name.as_str())));
            };
            self.check(kind, bindings)?;
            kinds.push(kind);
        }
        if kinds.is_empty() {
            kinds.extend(catalog.iter().filter(|kind| is_of_devices(kind) && self.is_open(kind)));
        }
        kinds.into_iter().map(|kind| Ok((kind.name.clone(), Arc::new(self.published(kind)?)))).collect()
    }

    /// Whether no selected device of `kind` is about people. A kind without a mark may be.
    fn is_open(&self, kind: &Kind) -> bool {
        !is_about_people(kind.about != THINGS, &self.filter.labels)
    }

    fn check(&self, kind: &Kind, bindings: &[RoleBinding]) -> anyhow::Result<()> {
        let name = &kind.name;
        ensure!(is_of_devices(kind), "`{name}` is no kind of devices, and only devices have readings");
        if !self.about_people {
            ensure!(
                self.is_open(kind),
                "the kind `{name}` may tell of people, since it lacks `about: things`. Select devices that an admin has \
                 declared not personal, with --label {NOT_PERSONAL_LABEL}=GROUP. To send others, set --about-people, and \
                 let an admin grant the role `{DISCLOSER}`"
            );
            return Ok(());
        }
        let needed = Right::new(DISCLOSER, self.scope(vec![name.clone()]));
        ensure!(
            bindings.iter().any(|binding| Right::of(binding).includes(&needed)),
            "data about people need the role `{needed}`: an admin grants it with `kvarter edge enrol` or `kvarter \
             role grant`"
        );
        Ok(())
    }

    fn published(&self, kind: &Kind) -> anyhow::Result<PublishedKind> {
        // Services derive forecasts and verdicts. The attributes of Modbus describe the network of the town's plants.
        let is_reading = |attribute: &Attribute| {
            !attribute.formula.is_empty() || !attribute.derived && !fieldbus::is_attribute(&attribute.name)
        };
        let is_allowed =
            |attribute: &Attribute| attribute.personal_days == 0 && (self.about_people || !attribute.about_people);
        let mut attributes = BTreeMap::new();
        for (attribute, meaning) in kind.attributes.iter().zip(conversion::kind::from_public(kind)?.attributes) {
            if is_reading(attribute) && is_allowed(attribute) {
                let summary = meaning.summary().name().to_owned();
                attributes.insert(attribute.name.clone(), Attribute { summary, ..attribute.clone() });
            }
        }
        let may_be_about_people = kind.about != THINGS;
        Ok(PublishedKind { name: kind.name.clone(), may_be_about_people, attributes, model: Model::of(kind) })
    }
}

fn is_of_devices(kind: &Kind) -> bool {
    matches!(kind.class(), KindClass::Device | KindClass::Unspecified)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_harness::{BIN, METER, catalog, selection};

    fn binding(role: &str, kind: &str, districts: &[&str]) -> RoleBinding {
        let districts = districts.iter().map(|name| format!("districts/{name}")).collect();
        let scope = AccessScope { districts, kinds: vec![kind.to_owned()], ..AccessScope::default() };
        RoleBinding { role: role.to_owned(), scope: Some(scope), ..RoleBinding::default() }
    }

    #[test]
    fn by_default_only_readings_of_things_are_sent() {
        let kinds = selection(&[], false).kinds(&catalog(), &[]).unwrap();
        assert_eq!(Vec::from_iter(kinds.keys()), [BIN]);
        assert_eq!(Vec::from_iter(kinds[BIN].attributes.keys()), ["fillingLevel", "temperature"]);
    }

    #[test]
    fn a_kind_about_people_needs_both_the_option_and_a_role_that_covers_the_selection() {
        let is_sent = |about_people, binding| selection(&[METER], about_people).kinds(&catalog(), &[binding]).is_ok();
        assert!(is_sent(true, binding(DISCLOSER, METER, &[])));
        assert!(!is_sent(false, binding(DISCLOSER, METER, &[])));
        assert!(!is_sent(true, binding("reader", METER, &[])));
        assert!(!is_sent(true, binding(DISCLOSER, BIN, &[])));
        assert!(!is_sent(true, binding(DISCLOSER, METER, &["quay"])));
    }

    #[test]
    fn a_group_of_meters_that_are_not_personal_needs_no_discloser() {
        let mut schools = selection(&[METER], false);
        assert!(schools.kinds(&catalog(), &[]).is_err());
        schools.filter.labels.insert(NOT_PERSONAL_LABEL.to_owned(), "schools".to_owned());
        assert!(schools.kinds(&catalog(), &[]).unwrap().contains_key(METER));
    }

    #[test]
    fn an_admin_can_allow_an_attribute_about_people_but_no_forecast() {
        let kinds = selection(&[BIN], true).kinds(&catalog(), &[binding(DISCLOSER, BIN, &[])]).unwrap();
        assert_eq!(Vec::from_iter(kinds[BIN].attributes.keys()), ["fillingLevel", "openings", "temperature"]);
    }
}
