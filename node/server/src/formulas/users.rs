//! Finds the schedules, services and playbooks that act on the results of formulas.
//!
//! These users are twins in any shard, and a shard that changes a member cannot ask all others. So each formula's document
//! lists its users, and the node that runs the formulas renews those lists.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kvarter_access::Permission;
use kvarter_actors::formula::Formula;
use kvarter_actors::{CITY, Catalog, FormulaDocument, FormulaUser, NeededPermission, message, parse_playbook};
use kvarter_control::{Kind as _, kinds, resolve};
use kvarter_conventions::district_of_short;
use kvarter_schedule::condition::ConditionText;
use tokio::time::sleep;
use tonic::Status;

use super::FormulaSource;
use crate::api::route;
use crate::api::schedules::record::{ScheduleRecord, read};

const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

/// The twins that may act on results.
#[derive(Default)]
pub(crate) struct Candidates {
    twins: Vec<message::Twin>,
    /// The kinds of the sensors of which a schedule reads something with the name of a result.
    sensor_kinds: BTreeMap<String, String>,
    /// Why those of some shard are missing.
    pub(crate) error: Option<Status>,
}

impl FormulaSource {
    pub(crate) async fn candidates(&self, catalog: &Catalog) -> Candidates {
        let services =
            catalog.kinds().filter(|kind| catalog.formulas().valid().any(|it| it.document.is_input_of(kind)));
        let mut kinds: Vec<&str> = services.map(|kind| kind.name.as_str()).chain([kinds::Schedule::NAME]).collect();
        kinds.extend(catalog.formulas().valid().any(|it| it.is_alarm()).then_some(kinds::Playbook::NAME));
        let mut found = Candidates::default();
        for shard in route::shards(&self.city) {
            for kind in &kinds {
                if let Err(error) = self.list(shard, kind, |twin| found.twins.push(twin)).await {
                    found.error = Some(error);
                    break;
                }
            }
        }
        let is_name_of_result = |word: &str| catalog.formulas().valid().any(|it| has_attribute(it, word));
        let readings = found.twins.iter().flat_map(readings_of).filter(|(_, word)| is_name_of_result(word));
        for (shard, names) in self.city.names_by_shard(readings.map(|(sensor, _)| sensor).collect::<BTreeSet<_>>()) {
            match self.read(shard, &names).await {
                Ok(twins) => found.sensor_kinds.extend(twins.into_iter().map(|twin| (twin.name, twin.kind))),
                Err(error) => {
                    tracing::info!(error = error.message(), "sensors that cannot be read count as having results")
                }
            }
        }
        found
    }

    /// Returns when the city has stopped. A user in a shard that does not answer stays listed.
    pub(super) async fn renew_users(&self) {
        let mut catalogs = self.city.catalog();
        while let Ok(catalog) = catalogs.wait_for(|catalog| !catalog.formulas().is_empty()).await.map(|it| it.clone()) {
            if self.is_in_charge().await {
                let candidates = self.candidates(&catalog).await;
                let renewed = |formula: &Formula| {
                    let known = formula.document.users.iter().filter(|_| candidates.error.is_some()).cloned();
                    let users = known.chain(candidates.users_of(formula.name(), &catalog));
                    let users: BTreeMap<_, _> = users.map(|user| (user.description.clone(), user)).collect();
                    let document = FormulaDocument { users: users.into_values().collect(), ..formula.document.clone() };
                    (document != formula.document).then_some(document)
                };
                let changed: Vec<_> = catalog.formulas().valid().filter_map(|formula| renewed(formula)).collect();
                if !changed.is_empty()
                    && let Err(error) = self.store(&changed, catalog.documents_version()).await
                {
                    tracing::info!(%error, "the users of formulas are stored later");
                }
            }
            sleep(RENEWAL_INTERVAL).await;
            if catalogs.has_changed().is_err() {
                return;
            }
        }
    }
}

impl Candidates {
    /// What acts on the results of the formula `name`, also through other formulas.
    pub(crate) fn users_of(&self, name: &str, catalog: &Catalog) -> Vec<FormulaUser> {
        let formulas: Vec<&Formula> =
            catalog.formulas().valid().map(AsRef::as_ref).filter(|it| it.depends_on(name)).collect();
        let user = |twin: &message::Twin| match twin.kind.as_str() {
            kinds::Schedule::NAME => self.schedule(twin, name, &formulas),
            kinds::Playbook::NAME => playbook(twin, &formulas),
            _ => service(twin, &formulas, catalog),
        };
        self.twins.iter().filter_map(user).collect()
    }

    fn schedule(&self, twin: &message::Twin, name: &str, formulas: &[&Formula]) -> Option<FormulaUser> {
        let ScheduleRecord { name: schedule, document, .. } = ScheduleRecord::of(twin)?;
        let (mut sensors, mut is_indirect) = (Vec::new(), false);
        for (sensor, word) in readings_of(twin) {
            let may_have = |it: &&&Formula| self.sensor_kinds.get(&sensor).is_none_or(|kind| *kind == it.document.kind);
            match formulas.iter().filter(may_have).find(|formula| has_attribute(formula, &word)) {
                Some(formula) if formula.name() == name => sensors.push(sensor),
                Some(_) => is_indirect = true,
                None => {}
            }
        }
        let district = district_of_short(&twin.name);
        let steering = needed(Permission::Steer, if district == CITY { "" } else { district }, &document.kind);
        (is_indirect || !sensors.is_empty()).then(|| FormulaUser {
            description: format!("the schedule `{schedule}`"),
            permissions: vec![
                NeededPermission { labels: document.labels, ..steering },
                needed(Permission::EditRecords, district, kinds::Schedule::NAME),
            ],
            sensors,
            has_only_sensors: !is_indirect,
        })
    }
}

/// If `twin` is a schedule: each word of its conditions that can be an attribute, after the full name of its sensor.
fn readings_of(twin: &message::Twin) -> Vec<(String, String)> {
    let record = Some(twin).filter(|twin| twin.kind == kinds::Schedule::NAME).and_then(ScheduleRecord::of);
    let mut readings = Vec::new();
    for text in record.iter().flat_map(|it| &it.document.when).filter_map(|text| ConditionText::parse(text).ok()) {
        let reading = |(sensor, word): (usize, &str)| (resolve(&text.sensors()[sensor], &twin.name), word.to_owned());
        readings.extend(text.attribute_words().map(reading));
    }
    readings
}

/// A playbook that collects any alarm does not count.
fn playbook(twin: &message::Twin, formulas: &[&Formula]) -> Option<FormulaUser> {
    let is_removed = read(twin, kinds::playbook::STATUS)? == kinds::playbook::Status::Removed;
    let playbook = parse_playbook(read(twin, kinds::playbook::DOCUMENT)?).ok()?;
    let is_sign = |formula: &&Formula| {
        let mut signs =
            playbook.signs.iter().filter(|it| it.kind.as_ref().is_none_or(|it| *it == formula.document.kind));
        signs.any(|sign| sign.alarm.is_some() && sign.alarm == formula.document.alarm_rule())
    };
    let steering =
        playbook.steps.iter().filter_map(|step| Some(needed(Permission::Steer, "", &step.set.as_ref()?.kind)));
    (!is_removed && formulas.iter().any(is_sign)).then(|| FormulaUser {
        description: format!("the playbook `{}`", playbook.name),
        permissions: steering.chain([needed(Permission::EditRecords, "", "")]).collect(),
        ..FormulaUser::default()
    })
}

fn service(twin: &message::Twin, formulas: &[&Formula], catalog: &Catalog) -> Option<FormulaUser> {
    let kind = catalog.kind(&twin.kind)?;
    formulas.iter().any(|formula| formula.document.is_input_of(kind)).then(|| FormulaUser {
        description: format!("the service `{}`", twin.name),
        permissions: vec![needed(Permission::Configure, district_of_short(&twin.name), &twin.kind)],
        ..FormulaUser::default()
    })
}

fn has_attribute(formula: &Formula, name: &str) -> bool {
    formula.attributes().any(|attribute| attribute.name == name)
}

fn needed(permission: Permission, district: &str, kind: &str) -> NeededPermission {
    let [name, district, kind] = [permission.name(), district, kind].map(str::to_owned);
    NeededPermission { name, district, kind, labels: BTreeMap::new() }
}
