//! FormulaService: formulas, and the values of their inputs. `draft` turns a request into a checked formula, `edits` into
//! documents, `rights` says who may change one, and `preview` computes its last week.

mod draft;
mod edits;
mod preview;
mod rights;
mod selections;

use std::sync::Arc;
use std::time::Duration;

use kvarter_access::Permission;
use kvarter_actors::formula::{Formula, StoredFormula};
use kvarter_actors::message::{self, Failure, FailureReason};
use kvarter_actors::version::FORMULAS_VERSION;
use kvarter_actors::{Catalog, FormulaDocument, ValueType, may_read_inputs, may_read_result};
use kvarter_api::v1::formula_service_server::FormulaService;
use kvarter_api::v1::{
    self, FormulaInput, FormulaInputs, FormulaPreview, ListFormulaInputsRequest, ListFormulaInputsResponse,
    ListFormulasRequest, ListFormulasResponse, PreviewFormulaRequest, PutFormulaRequest, ReleaseFormulaRequest,
    RemoveFormulaRequest, RemoveFormulaResponse,
};
use kvarter_cluster::MetaError;
use kvarter_conventions::{DeviceName, district_of_short, unit_symbol};
use kvarter_formulas::{Evaluation, ResultQuality};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use crate::api::caller::Caller;
use crate::api::conversion::{timestamp, value};
use crate::api::twins::batch;
use crate::api::{name, status};
use crate::formulas::{Progress, Subjects};
use crate::history::with_summary;

/// Attempts to store a change while other changes of the meta group's documents conflict with it.
const TRIES_MAX: usize = 5;
/// The longest wait until this node sees a change.
const SEEN_MAX: Duration = Duration::from_secs(3);
const INPUTS_LISTED: usize = 20;

pub(crate) struct TownFormulas;

#[tonic::async_trait]
impl FormulaService for TownFormulas {
    async fn put_formula(&self, request: Request<PutFormulaRequest>) -> Result<Response<v1::Formula>, Status> {
        let (caller, request) = Caller::of(request)?;
        let asked = request.formula.ok_or_else(|| status::invalid("formula", "absent"))?;
        let catalog = change(&caller, |catalog| Box::pin(edits::put(&caller, &asked, catalog))).await?;
        let stored = required(&catalog, &asked.name)?;
        let mut formula = to_public(stored, &caller.formula_source().progress());
        if let Ok(checked) = &stored.checked {
            // The formula is stored, so a shard that does not answer must not make the call fail.
            match selections::empty(&caller, checked).await {
                Ok(empty) => formula.empty_selections = empty,
                Err(error) => tracing::info!(error = error.message(), "the selections of a formula are not checked"),
            }
        }
        Ok(Response::new(formula))
    }

    async fn preview_formula(
        &self,
        request: Request<PreviewFormulaRequest>,
    ) -> Result<Response<FormulaPreview>, Status> {
        let (caller, request) = Caller::of(request)?;
        let asked = request.formula.ok_or_else(|| status::invalid("formula", "absent"))?;
        Box::pin(preview::preview(&caller, &asked)).await.map(Response::new)
    }

    async fn list_formulas(
        &self,
        request: Request<ListFormulasRequest>,
    ) -> Result<Response<ListFormulasResponse>, Status> {
        let (caller, _) = Caller::of(request)?;
        let catalog = caller.catalog();
        let visible = catalog.formulas().all().filter(|stored| rights::may_list(caller.rights(), stored));
        let progress = caller.formula_source().progress();
        Ok(Response::new(ListFormulasResponse { formulas: visible.map(|it| to_public(it, &progress)).collect() }))
    }

    async fn remove_formula(
        &self,
        request: Request<RemoveFormulaRequest>,
    ) -> Result<Response<RemoveFormulaResponse>, Status> {
        let (caller, RemoveFormulaRequest { name }) = Caller::of(request)?;
        change(&caller, |catalog| Box::pin(edits::remove(&caller, &name, catalog))).await?;
        Ok(Response::new(RemoveFormulaResponse {}))
    }

    async fn release_formula(&self, request: Request<ReleaseFormulaRequest>) -> Result<Response<v1::Formula>, Status> {
        let (caller, ReleaseFormulaRequest { name, released }) = Caller::of(request)?;
        let catalog = change(&caller, |catalog| Box::pin(edits::release(&caller, &name, released, catalog))).await?;
        Ok(Response::new(to_public(required(&catalog, &name)?, &caller.formula_source().progress())))
    }

    async fn list_formula_inputs(
        &self,
        request: Request<ListFormulaInputsRequest>,
    ) -> Result<Response<ListFormulaInputsResponse>, Status> {
        let (caller, request) = Caller::of(request)?;
        let device = name::parse_device(&request.name, "name")?;
        let shard = caller.shard_of(device.district()).await?;
        let read = caller.ask(shard, message::ReadTwin { name: device.short(), consistency: None }).await?;
        let twin = read.twin.unwrap_or_default();
        let catalog = caller.catalog();
        let mut formulas = Vec::new();
        for formula in catalog
            .formulas()
            .valid()
            .filter(|formula| formula.document.selects(twin.id, &twin.kind, &twin.name, &twin.labels))
        {
            if may_read_result(caller.rights(), &catalog, &formula.attribute, &twin.name) {
                formulas.push(Box::pin(inputs_of(&caller, formula, &catalog, &twin)).await?);
            }
        }
        Ok(Response::new(ListFormulaInputsResponse { formulas }))
    }
}

/// Stores the documents that `changed` makes from the present catalog, and returns a catalog that has them.
async fn change<F>(caller: &Caller, changed: impl Fn(Arc<Catalog>) -> F) -> Result<Arc<Catalog>, Status>
where
    F: Future<Output = Result<Vec<FormulaDocument>, Status>>,
{
    let source = caller.formula_source();
    let mut catalogs = source.city.catalog();
    let mut await_version = async move |version: u64| {
        let seen = timeout(SEEN_MAX, catalogs.wait_for(|catalog| catalog.documents_version() >= version)).await;
        seen.ok().and_then(Result::ok).map(|catalog| Arc::clone(&catalog))
    };
    for _ in 0..TRIES_MAX {
        let meta = source.city.cluster().read_meta().await.map_err(|error| status::of_meta_error(&error))?;
        let catalog = await_version(meta.documents_version).await;
        let catalog = catalog.ok_or_else(|| status::not_leader("this node's catalog is out of date"))?;
        if !catalog.knows(FORMULAS_VERSION) {
            return Err(status::limit(catalog.refusal("formulas", FORMULAS_VERSION)));
        }
        let documents = changed(Arc::clone(&catalog)).await?;
        if documents.is_empty() {
            return Ok(catalog);
        }
        match source.store(&documents, catalog.documents_version()).await {
            Ok(version) => {
                caller.writes().add();
                let unseen = || status::unknown("the formula is stored, but this node does not see it yet");
                return await_version(version).await.ok_or_else(unseen);
            }
            Err(MetaError::Conflict) => {}
            Err(error) => return Err(status::of_meta_error(&error)),
        }
    }
    Err(status::of_failure(&Failure::new(FailureReason::Conflict, "other changes kept conflicting; try again")))
}

async fn inputs_of(
    caller: &Caller,
    formula: &Arc<Formula>,
    catalog: &Arc<Catalog>,
    twin: &message::Twin,
) -> Result<FormulaInputs, Status> {
    let public = Some(to_public(required(catalog, formula.name())?, &caller.formula_source().progress()));
    let is_released = |term: &kvarter_actors::formula::Term| {
        term.input().and_then(|it| it.formula.as_ref()).is_some_and(|it| it.document.is_released)
    };
    let may_see_all = caller.rights().allows_for_all_twins(Permission::Read)
        || !formula.program.has(is_released)
            && may_read_inputs(caller.rights(), formula, district_of_short(&twin.name)).is_ok();
    if !may_see_all {
        return Ok(FormulaInputs { formula: public, ..FormulaInputs::default() });
    }
    let subjects = Subjects::WithIds([twin.id].into());
    let evaluation =
        Evaluation::new(caller.formula_source().load(Arc::clone(formula), Arc::clone(catalog), subjects).await?);
    let directory = evaluation.directory();
    let mut inputs = directory.with_id(twin.id).map(|subject| evaluation.inputs(subject)).unwrap_or_default();
    let input_count = inputs.len().try_into().unwrap_or(u32::MAX);
    if inputs.len() > INPUTS_LISTED {
        let age = |sample: kvarter_formulas::Sample| {
            (sample.quality == ResultQuality::Good, !sample.is_reading, sample.time_us)
        };
        inputs.sort_by_key(|(device, input)| directory.device(*device).value(input.attribute.number).map(age));
        inputs.truncate(INPUTS_LISTED);
    }
    // The directory knows texts only by their codes.
    let is_text = |value_type| [ValueType::Text, ValueType::Enum].contains(&value_type);
    let with_texts = inputs.iter().filter(|(_, input)| is_text(input.attribute.value_type));
    let names: std::collections::BTreeSet<_> =
        with_texts.filter_map(|(it, _)| DeviceName::from_short(directory.device(*it).name()).ok()).collect();
    let (twins, _) = batch::read(caller, &Vec::from_iter(names), None).await?;
    let to_input = |(device, input): (_, &kvarter_actors::formula::Input)| {
        let (device, attribute) = (directory.device(device), &input.attribute);
        let sample = device.value(attribute.number);
        let text = || crate::api::schedules::record::value(twins.get(device.name())?, attribute.number.to_message());
        FormulaInput {
            device: DeviceName::in_full(device.name()),
            attribute: attribute.name.clone(),
            unit: unit_symbol(&attribute.unit).to_owned(),
            value: match attribute.value_type {
                ValueType::Text | ValueType::Enum => text().map(|text| value::to_public(text.to_message())),
                ValueType::Boolean => sample.map(|sample| (sample.value != 0.0).into()),
                _ => sample.map(|sample| sample.value.into()),
            },
            observe_time: sample.filter(|sample| sample.is_reading).map(|sample| timestamp(sample.time_us)),
            uncertain: sample.is_some_and(|sample| sample.quality != ResultQuality::Good),
        }
    };
    Ok(FormulaInputs { formula: public, inputs: inputs.into_iter().map(to_input).collect(), input_count })
}

fn required<'a>(catalog: &'a Catalog, name: &str) -> Result<&'a StoredFormula, Status> {
    catalog.formulas().get(name).ok_or_else(|| not_found(name))
}

fn not_found(name: &str) -> Status {
    status::not_found(format!("there is no formula `{name}`: see `kvarter formula list`"))
}

fn parent_of(district: &str) -> String {
    if district.is_empty() { String::new() } else { format!("districts/{district}") }
}

fn to_public(StoredFormula { document, checked }: &StoredFormula, progress: &Progress) -> v1::Formula {
    let FormulaDocument { name, text, kind, district, labels, title, unit, severity, is_released, device, .. } =
        document.clone();
    v1::Formula {
        storing_past: checked.is_ok() && progress.is_storing_past(document),
        name,
        text,
        kind: if device.is_some() { String::new() } else { kind },
        parent: parent_of(&district),
        labels: labels.into_iter().collect(),
        device: device.map(|device| DeviceName::in_full(&device.name)).unwrap_or_default(),
        title,
        unit,
        severity,
        released: is_released,
        empty_selections: Vec::new(),
        problem: checked.as_ref().map_or_else(ToString::to_string, |_| progress.problem(document).to_owned()),
        attribute: checked.as_ref().ok().map(|formula| with_summary(&formula.attribute)),
    }
}
