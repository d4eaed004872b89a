//! `kvarter service check`: finds the services that are meant, and has the cluster check their inputs.
//!
//! `evaluation` writes the result as JSON, and `explanation` for people.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{CheckInputsRequest, CheckedService, KindClass, Twin};
use kvarter_api::{ApiError, Client, DeviceName, DistrictName, SERVICES_MAX, TwinSelection, without_drills};
use kvarter_control::{Mode, Reach};
use kvarter_conventions::{district_of_short, last_part};
use kvarter_import::value::kind_name;
use kvarter_kit::output::Output;
use kvarter_kit::time;
use kvarter_model::CITY;
use kvarter_records::catalog::Kinds;
use kvarter_records::input_check::{Service, is_needed};

use super::evaluation::{Evaluation, absent_json};
use super::explanation::{Detail, Explanation, hand_back_warning};
use super::instance::{Instance, service_name};
use super::{NONE_VISIBLE, ONLY_VISIBLE};
use crate::call::succeed_if;
use crate::query::matches;
use crate::subjects;

/// What a check reads first.
struct Overview {
    kinds: Kinds,
    /// The twins of all services, ordered by kind.
    twins: Vec<Twin>,
    /// Whether the caller's roles hide some twins.
    has_scope: bool,
}

/// A service, and the instances to check, as `{district}/{service}`.
type Selection = (Service, Vec<String>);

pub(super) async fn run(name: Option<&str>, client: &Client, output: Output) -> anyhow::Result<()> {
    let overview = Overview::read(client).await?;
    let selections = match name {
        Some(name) => vec![overview.select(name, client).await?],
        None => overview.select_all(),
    };
    let evaluations = overview.evaluate(&selections, client, output).await?;
    let detail = if name.is_some() { Detail::All } else { Detail::Required };
    let zone = time::shown_zone(client, output).await;
    let Overview { kinds, has_scope, .. } = &overview;
    let mut is_ready = true;
    for ((service, _), evaluations) in selections.iter().zip(&evaluations) {
        is_ready &= !evaluations.is_empty() && evaluations.iter().all(Evaluation::is_ready);
        if !output.is_json() {
            output.line(Explanation { service, evaluations, kinds, detail, zone: &zone, has_scope: *has_scope })?;
        } else if evaluations.is_empty() {
            output.json(&absent_json(service))?;
        } else {
            evaluations.iter().try_for_each(|evaluation| output.json(&evaluation.json(&overview.kinds)))?;
        }
    }
    if *has_scope {
        output.note(if selections.is_empty() { NONE_VISIBLE } else { ONLY_VISIBLE })?;
    } else if name.is_none() && !output.is_json() {
        output.line(overview.footer())?;
    }
    succeed_if(is_ready)
}

/// What the service lacks, if that includes a required input or a way to hand its devices back.
pub(super) async fn warning(name: &str, client: &Client, output: Output) -> anyhow::Result<Option<String>> {
    let overview = Overview::read(client).await?;
    let selections = [overview.select(name, client).await?];
    let [(service, _)] = &selections;
    if !service.inputs.iter().any(|input| is_needed(input) || input.follows_within_s > 0) {
        return Ok(None);
    }
    let evaluations = overview.evaluate(&selections, client, output).await?.remove(0);
    if evaluations.iter().all(Evaluation::is_ready) {
        return Ok(hand_back_warning(&evaluations));
    }
    let zone = &time::shown_zone(client, output).await;
    let Overview { ref kinds, has_scope, .. } = overview;
    let lacks = Explanation { service, evaluations: &evaluations, kinds, detail: Detail::Required, zone, has_scope };
    Ok(Some(if has_scope { format!("{lacks}\n{ONLY_VISIBLE}") } else { lacks.to_string() }))
}

/// The devices that automatic services steer, and cannot return to their local control. `None`: there is none.
pub(crate) async fn without_hand_back(client: &Client) -> anyhow::Result<Option<String>> {
    let mut overview = Overview::read(client).await?;
    overview.twins.retain(|twin| Instance(twin).mode() == Mode::Automatic.name());
    let selections = overview.select_all();
    // As beside JSON, notes go to standard error.
    let evaluations = overview.evaluate(&selections, client, Output::new(true)).await?;
    Ok(hand_back_warning(&evaluations.into_iter().flatten().collect::<Vec<_>>()))
}

/// Whether `typed` names a built-in service, and there is a device that starts it.
pub(super) async fn has_devices(typed: &str, client: &Client) -> anyhow::Result<bool> {
    let kind = kind_name(last_part(typed));
    let Some(service) = kvarter_services::all().into_iter().find(|it| it.kind == kind) else { return Ok(false) };
    let name = typed.contains('/').then(|| DeviceName::from_typed(typed)).transpose()?;
    let mut district = name.as_ref().map(DeviceName::district);
    if service.reach == Reach::City && district.take().is_some_and(|district| district != CITY) {
        return Ok(false);
    }
    let district = district.map(DistrictName::new).transpose()?;
    for kind in service.runs_with {
        let kind = Some((*kind).to_owned());
        let selection = TwinSelection { district: district.clone(), kind, ..TwinSelection::default() };
        if !matches::first(selection, client).await?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Overview {
    async fn read(client: &Client) -> Result<Self, ApiError> {
        let kinds = Kinds::new(client.kinds().await?);
        let twins = client.services(None, Duration::ZERO).await?;
        Ok(Self { kinds, twins, has_scope: subjects::has_scope(client).await? })
    }

    fn instances(&self) -> impl Iterator<Item = Instance<'_>> {
        self.twins.iter().map(Instance)
    }

    fn town_instances(&self) -> impl Iterator<Item = Instance<'_>> {
        without_drills(&self.twins).map(Instance)
    }

    fn service(&self, kind: &str) -> Option<Service> {
        let kind = self.kinds.named(kind).filter(|kind| kind.class() == KindClass::Service)?;
        Some(Service::of(kind, &kvarter_services::all()))
    }

    fn names_of(&self, kind: &str) -> Vec<String> {
        self.town_instances().filter(|instance| instance.kind() == kind).map(Instance::name).collect()
    }

    fn select_all(&self) -> Vec<Selection> {
        let kinds: BTreeSet<&str> = self.town_instances().map(Instance::kind).collect();
        kinds.into_iter().filter_map(|kind| Some((self.service(kind)?, self.names_of(kind)))).collect()
    }

    /// `typed` is `{district}/{service}`, or a service in all districts.
    async fn select(&self, typed: &str, client: &Client) -> anyhow::Result<Selection> {
        let unknown = || format!("there is no service `{typed}`: `kvarter service check` names all");
        if typed.contains('/') {
            let name = DeviceName::from_typed(typed)?.short();
            if let Some(instance) = self.instances().find(|instance| instance.name() == name) {
                return Ok((self.service(instance.kind()).with_context(unknown)?, vec![name]));
            }
            let service = self.service(&kind_name(last_part(&name))).with_context(unknown)?;
            let name = twin_name(&service, &name);
            return Ok((service, vec![name]));
        }
        let service = self.service(&kind_name(typed)).with_context(unknown)?;
        let mut names: BTreeSet<String> = self.names_of(&service.kind).into_iter().collect();
        if names.is_empty() {
            // Its twin appears a moment after its first device.
            for kind in service.runs_with.iter().filter(|kind| self.kinds.named(kind).is_some()) {
                let selection = TwinSelection { kind: Some((*kind).to_owned()), ..TwinSelection::default() };
                let devices = client.twins(selection).collect().await?;
                names.extend(without_drills(&devices).map(|device| twin_name(&service, &Instance(device).name())));
            }
        }
        Ok((service, names.into_iter().collect()))
    }

    /// For each selection, the evaluations of its instances.
    async fn evaluate<'a>(
        &'a self,
        selections: &'a [Selection],
        client: &Client,
        output: Output,
    ) -> anyhow::Result<Vec<Vec<Evaluation<'a>>>> {
        let mut asked: Vec<(usize, &str)> = Vec::new();
        for (index, (_, names)) in selections.iter().enumerate() {
            asked.extend(names.iter().map(|name| (index, name.as_str())));
        }
        // The node reads the twins of a district once for all neighbours in the request.
        asked.sort_by_key(|(_, name)| district_of_short(name));
        let checked = |(index, name): &(usize, &str)| CheckedService {
            name: DeviceName::in_full(name),
            kind: selections[*index].0.kind.clone(),
        };
        let mut checks = Vec::new();
        while checks.len() < asked.len() {
            let services = asked[checks.len()..].iter().take(SERVICES_MAX).map(checked).collect();
            checks.extend(client.check_inputs(CheckInputsRequest { services, names_max: 0 }).await?);
        }
        let instances: BTreeMap<_, _> = self.instances().map(|instance| (instance.name(), instance)).collect();
        let mut evaluations: Vec<Vec<Evaluation<'a>>> = selections.iter().map(|_| Vec::new()).collect();
        for ((index, name), check) in asked.into_iter().zip(checks) {
            let service = &selections[index].0;
            ensure!(
                check.inputs.len() == service.inputs.len(),
                "the kind `{}` has just changed: try again",
                service.kind
            );
            if check.partial {
                output.note(format!("note: {name} has too many devices, and only the first ones were checked"))?;
            }
            evaluations[index].push(Evaluation { service, name, instance: instances.get(name).copied(), check });
        }
        Ok(evaluations)
    }

    fn footer(&self) -> String {
        let built_in = kvarter_services::all();
        let absent = built_in.iter().filter(|definition| self.names_of(definition.kind).is_empty());
        let mut absent: Vec<String> = absent.map(|definition| service_name(definition.kind)).collect();
        absent.sort();
        let hint = "`kvarter service check SERVICE` shows all that one service needs.";
        if absent.is_empty() {
            return hint.to_owned();
        }
        format!("without devices, and so not running: {}\n{hint}", absent.join(", "))
    }
}

/// The name that the service's twin has for the twin `beside`.
fn twin_name(service: &Service, beside: &str) -> String {
    let district = if service.is_city_wide { CITY } else { district_of_short(beside) };
    format!("{district}/{}", service_name(&service.kind))
}
