//! Finds out until when a subscriber got the facts of a device, from the device's earlier names and labels.
//!
//! A subscriber may still have readings of a device that it no longer gets, so it must learn when these are withdrawn.

use kvarter_access::Target;
use kvarter_actors::{label_digests, message};

use super::filter::Filter;

pub(crate) struct PastSelection {
    /// The device's name when it was last selected. The subscriber must not learn its later names.
    pub(crate) name: String,
    pub(crate) until_us: i64,
}

impl PastSelection {
    /// The last period that has ended in which the filter selected `twin`. The subscriber's present rights must cover
    /// the device as it was then, or as it is now.
    pub(crate) fn of(twin: &message::Twin, filter: &Filter) -> Option<Self> {
        let message::Twin { kind, labels, former_names, label_history, .. } = twin;
        let is_readable = filter.may_read(Target { name: &twin.name, kind, labels }, former_names);
        let ends_us = former_names.iter().map(|it| it.until_us).chain(label_history.iter().map(|it| it.time_us));
        let selected = ends_us.filter_map(|until_us| {
            let (before, later) = former_names.split_at(former_names.partition_point(|it| it.until_us < until_us));
            let name = later.first().map_or(&twin.name, |it| &it.name);
            let earlier = label_history.iter().find(|it| it.time_us >= until_us);
            let digests = earlier.map_or_else(|| label_digests(labels), |it| it.digests.clone());
            let device = Target { name, kind, labels };
            let was_readable = filter.may_read_digests(device, before, &digests);
            let was_selected = filter.selects_device(name, before, kind) && filter.selects_digests(&digests);
            (was_selected && (is_readable || was_readable)).then_some((until_us, name))
        });
        selected.max().map(|(until_us, name)| Self { name: name.clone(), until_us })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kvarter_access::{Binding, Rights, Scope};
    use kvarter_api::v1::FeedFilter;

    use super::*;

    fn labels(contractor: &str) -> BTreeMap<String, String> {
        [("contractor".to_owned(), contractor.to_owned())].into()
    }

    /// Returns the past selection of a meter that left `north` at the time 10, and the contractors `a` and `b` at 20
    /// and 30.
    fn past(district: &str, contractor: &str, rights: &Rights) -> Option<(String, i64)> {
        let had = |contractor, time_us| {
            let digests = label_digests(&labels(contractor));
            message::EarlierLabels { index: 0, time_us, digests, ..Default::default() }
        };
        let twin = message::Twin {
            name: "quay/meter".into(),
            labels: labels("c"),
            former_names: vec![message::FormerName { name: "north/meter".into(), until_us: 10, ..Default::default() }],
            label_history: vec![had("a", 20), had("b", 30)],
            ..Default::default()
        };
        let districts = vec![format!("districts/{district}")];
        let filter = FeedFilter { districts, labels: labels(contractor), ..FeedFilter::default() };
        PastSelection::of(&twin, &Filter::from_public(Some(filter), rights).unwrap()).map(|it| (it.name, it.until_us))
    }

    #[test]
    fn the_district_and_the_labels_must_have_matched_at_the_same_time() {
        let all = Rights::unrestricted();
        assert_eq!(past("north", "a", all), Some(("north/meter".into(), 10)));
        assert_eq!(past("quay", "a", all), Some(("quay/meter".into(), 20)));
        assert_eq!(past("north", "b", all), None);
        assert_eq!(past("north", "c", all), None);
    }

    #[test]
    fn the_rights_must_cover_the_device_as_it_was() {
        let scope = Some(Scope { labels: labels("a"), ..Scope::default() });
        let rights = Rights::of([&Binding { role: "discloser".into(), scope, ..Binding::default() }]);
        assert_eq!(past("quay", "a", &rights), Some(("quay/meter".into(), 20)));
        assert_eq!(past("quay", "b", &rights), None);
        // The device has had that district and that label, but never both.
        let scope = Some(Scope { districts: vec!["north".into()], labels: labels("c"), ..Scope::default() });
        let rights = Rights::of([&Binding { role: "reader".into(), scope, ..Binding::default() }]);
        assert_eq!(past("north", "a", &rights), None);
    }

    #[test]
    fn a_reader_has_had_a_meter_only_while_it_was_declared_not_personal() {
        let mut rights = Rights::of([&Binding { role: "reader".into(), ..Binding::default() }]);
        rights.grants.iter_mut().for_each(|grant| grant.personal_kinds = vec!["heat_meter".into()]);
        let filter = Filter::from_public(None, &rights).unwrap();
        for (key, until_us) in [("not_personal", Some(20)), ("street", None)] {
            let digests = label_digests(&[(key.to_owned(), "schools".to_owned())].into());
            let label_history = vec![message::EarlierLabels { index: 0, time_us: 20, digests, ..Default::default() }];
            let meter = message::Twin {
                name: "quay/meter".into(),
                kind: "heat_meter".into(),
                label_history,
                ..Default::default()
            };
            assert_eq!(PastSelection::of(&meter, &filter).map(|past| past.until_us), until_us);
        }
    }
}
