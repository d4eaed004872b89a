//! Alarms, citizens' reports and rain in one form, and how they match the signs of playbooks.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_control::Twin;
use kvarter_control::kinds::alarm::{self, Severity};
use kvarter_control::kinds::{Alarm, District, Report, Weather, operations};
use kvarter_control::playbook::{ANY_ALARM, Playbook, Sign};
use kvarter_conventions::alarm::is_shelved;
use kvarter_conventions::{Point, district_of_short};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::area::is_within;
use super::{City, Playbooks};

/// Faults of the cluster and of its messages. A flood of alarms never hides them.
const CLUSTER_RULES: [&str; 17] = [
    "backup_damaged",
    "backup_unverified",
    "cluster",
    "link_broken",
    "node_gone",
    "part_certificate",
    "part_down",
    "part_failing",
    "portal_store",
    "publisher_gap",
    "replica_lags",
    "service_failed",
    "service_problem",
    "service_refused",
    "shard_unchecked",
    "undelivered",
    "unserved",
];

/// These rules say that a device's readings cannot be trusted.
pub(super) const SENSOR_RULES: [&str; 3] = ["out_of_range", "silent", "uncertain"];

/// A flood takes critical alarms only when so many have the same rule. So a fire is not lost in it.
const CRITICAL_FLOOD: usize = 5;

/// What an alarm below `medium` counts towards a flood. Most receivers do not get it anyway.
const MINOR_SHARE: f64 = 0.2;

pub(super) struct Observation<'a> {
    /// Changes when an alarm is raised again.
    pub(super) id: u64,
    pub(super) fact: Fact<'a>,
    /// The device, gateway or report.
    pub(super) source: &'a str,
    pub(super) place: Option<Point>,
    pub(super) districts: BTreeSet<&'a str>,
    pub(super) age_s: f64,
    /// It comes from a sensor that is silent, frozen or implausible.
    pub(super) is_doubted: bool,
}

#[derive(Clone, Copy)]
pub(super) enum Fact<'a> {
    Alarm { record: Twin<'a, Alarm>, rule: &'a str, severity: Severity, may_join_flood: bool },
    Report { category: &'a str },
    Rain { mm: f64 },
}

/// All that matches a sign of some playbook. `doubted` are names of sensors.
pub(super) fn collect<'a>(
    city: &mut City<'a>,
    playbooks: &Playbooks<'_>,
    doubted: &BTreeSet<&str>,
) -> Vec<Observation<'a>> {
    let mut all = alarms(city, doubted);
    all.extend(rain(city, doubted));
    all.extend(reports(city));
    all.retain(|observation| playbooks.values().any(|playbook| observation.fits(playbook)));

    // Reports have only a place.
    let records =
        city.twins::<District>().into_iter().filter_map(|it| Some((district_of_short(it.full_name()), it.place()?)));
    let centres: Vec<_> = records.filter(|(district, _)| *district != "city").collect();
    for observation in all.iter_mut().filter(|it| it.districts.is_empty()) {
        let Some(place) = observation.place else { continue };
        let nearest = centres.iter().min_by(|one, other| one.1.distance_m(place).total_cmp(&other.1.distance_m(place)));
        observation.districts.extend(nearest.map(|(district, _)| *district));
    }
    all
}

fn alarms<'a>(city: &mut City<'a>, doubted: &BTreeSet<&str>) -> Vec<Observation<'a>> {
    let now_s = city.now.seconds();
    let mut records = city.twins::<Alarm>();
    if let Some(newest_s) = records.iter().filter_map(|record| record.raised_at()).reduce(f64::max) {
        city.report(operations::CHECKED_UNTIL, newest_s.min(now_s));
    }
    records.retain(|record| record.status() == Some(alarm::Status::Active));
    records.retain(|record| !is_shelved(record.shelved_until(), record.out_of_service() == Some(true), now_s));
    let mut critical: BTreeMap<_, usize> = BTreeMap::new();
    for record in records.iter().filter(|record| record.severity() == Some(Severity::Critical)) {
        *critical.entry(record.rule()).or_default() += 1;
    }
    let observe = |record: Twin<'a, Alarm>| {
        let rule = record.rule()?;
        let severity = record.severity()?;
        let source = record.alert_source()?;
        let raised_s = record.raised_at()?;
        let stands_out = severity == Severity::Critical && critical[&Some(rule)] < CRITICAL_FLOOD;
        let may_join_flood = !stands_out && !CLUSTER_RULES.contains(&rule);
        let twins =
            members(record).into_iter().chain([source]).filter(|name| name.contains('/') && !name.contains(' '));
        Some(Observation {
            id: xxh3_64_with_seed(record.full_name().as_bytes(), raised_s.to_bits()),
            fact: Fact::Alarm { record, rule, severity, may_join_flood },
            source,
            place: record.place(),
            districts: twins.map(district_of_short).collect(),
            age_s: now_s - raised_s,
            is_doubted: doubted.contains(source) && !SENSOR_RULES.contains(&rule),
        })
    };
    records.into_iter().filter_map(observe).collect()
}

/// The devices that an alarm stands for.
pub(super) fn members(record: Twin<'_, Alarm>) -> Vec<&str> {
    record.members().and_then(|list| serde_json::from_str(list).ok()).unwrap_or_default()
}

fn rain<'a>(city: &City<'a>, doubted: &BTreeSet<&str>) -> Vec<Observation<'a>> {
    let observe = |station: Twin<'a, Weather>| {
        Some(Observation {
            id: xxh3_64(station.key().as_bytes()),
            fact: Fact::Rain { mm: station.precipitation()? },
            source: station.full_name(),
            place: station.place(),
            districts: [district_of_short(station.full_name())].into(),
            age_s: 0.0,
            is_doubted: doubted.contains(station.full_name()),
        })
    };
    city.twins().into_iter().filter_map(observe).collect()
}

fn reports<'a>(city: &City<'a>) -> Vec<Observation<'a>> {
    let observe = |report: Twin<'a, Report>| {
        Some(Observation {
            id: xxh3_64(report.full_name().as_bytes()),
            fact: Fact::Report { category: report.category()? },
            source: report.full_name(),
            place: Some(report.place()?),
            districts: BTreeSet::new(),
            age_s: city.now.seconds() - report.reported_at().unwrap_or(report.registered().seconds()),
            is_doubted: false,
        })
    };
    city.twins().into_iter().filter_map(observe).collect()
}

/// 1 is enough for an incident. Each source counts once, with its strongest sign.
pub(super) fn evidence<'o, 'a: 'o>(
    playbook: &Playbook,
    observations: impl Iterator<Item = &'o Observation<'a>>,
) -> f64 {
    let mut sources: BTreeMap<&str, f64> = BTreeMap::new();
    for observation in observations {
        let weight = sources.entry(observation.source).or_default();
        *weight = weight.max(observation.weight(playbook));
    }
    // Ten tenths must make 1.
    sources.values().sum::<f64>() + 1e-9
}

impl Observation<'_> {
    pub(super) fn fits(&self, playbook: &Playbook) -> bool {
        playbook.signs.iter().any(|sign| self.matches(sign))
    }

    pub(super) fn weight(&self, playbook: &Playbook) -> f64 {
        let needed = playbook.signs.iter().filter(|sign| self.matches(sign)).filter_map(|sign| sign.needed).min();
        match needed {
            None => 0.0,
            Some(_) if self.is_doubted => 0.0,
            Some(needed) if playbook.takes_any_alarm() && self.severity() < Some(Severity::Medium) => {
                MINOR_SHARE / f64::from(needed)
            }
            Some(needed) => 1.0 / f64::from(needed),
        }
    }

    fn matches(&self, sign: &Sign) -> bool {
        match self.fact {
            Fact::Alarm { record, rule, may_join_flood, .. } => {
                sign.alarm.as_ref().is_some_and(|wanted| wanted == rule || wanted == ANY_ALARM && may_join_flood)
                    && sign.kind.as_deref().is_none_or(|kind| record.label("about_kind") == Some(kind))
                    && (sign.devices <= 1 || record.member_count() >= Some(sign.devices.into()))
            }
            Fact::Report { category } => sign.report.as_deref() == Some(category),
            Fact::Rain { mm } => sign.rain_mm.is_some_and(|least| mm >= least),
        }
    }

    pub(super) fn is_recent(&self, playbook: &Playbook) -> bool {
        self.age_s <= f64::from(playbook.within_minutes) * 60.0
    }

    /// Without places, a common district counts.
    pub(super) fn is_near(&self, place: Option<Point>, districts: &BTreeSet<&str>, distance_m: f64) -> bool {
        match self.place.zip(place) {
            Some((own, other)) => is_within(own, other, distance_m),
            None => !self.districts.is_disjoint(districts),
        }
    }

    pub(super) fn is_report(&self) -> bool {
        matches!(self.fact, Fact::Report { .. })
    }

    /// Only alarms have one.
    pub(super) fn severity(&self) -> Option<Severity> {
        if let Fact::Alarm { severity, .. } = self.fact { Some(severity) } else { None }
    }
}
