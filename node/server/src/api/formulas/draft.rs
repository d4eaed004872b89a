//! Turns the formula of a request into one that fits the catalog: finds the devices that it names, and checks it.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvarter_actors::formula::{Formula, FormulaError, Term, Total};
use kvarter_actors::message::DeviceLife;
use kvarter_actors::{Catalog, FormulaDocument, Kind, NamedDevice, check_labels};
use kvarter_api::v1::{self, BatchRegisterDevicesRequest, Device, FormulaMistake};
use kvarter_conventions::{DeviceName, district_of_short};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::twins::{batch, register};
use crate::api::{name, status};
use crate::formulas::named_device;

/// The kind of the twins that are registered for results which belong to no device. The first such formula stores it.
const TOTAL: &str = "total";
const TOTAL_KIND: &str = "
name: total
title: {en: Total, da: Total}
description: A figure that belongs to no device, such as the water balance of a zone. Formulas give it its attributes.
source: Kvarter
about: things
attributes: []";
/// Stands for the id of such a twin until it is registered.
pub(super) const NEW_TWIN_ID: u64 = u64::MAX;

pub(super) struct Draft {
    pub(super) formula: Arc<Formula>,
    /// The catalog as it would be with the formula.
    pub(super) catalog: Arc<Catalog>,
}

impl Draft {
    /// The inner error is a mistake in the formula.
    pub(super) async fn new(
        caller: &Caller,
        asked: &v1::Formula,
        catalog: &Catalog,
    ) -> Result<Result<Self, FormulaError>, Status> {
        let mut document = selection(caller, asked).await?;
        let owners = match document.written_owners() {
            Ok(owners) => owners,
            Err(mistake) => return Ok(Err(mistake)),
        };
        let kind = catalog.stored_kind(&document.kind).map_or_else(total_kind, |kind| Kind::clone(kind));
        let stored = catalog.formulas().get(&document.name).map(|stored| &stored.document);
        let home =
            document.device.as_ref().map_or(&*document.district, |device| district_of_short(&device.name)).to_owned();
        for written in
            owners.into_iter().filter(|written| kind.attribute_named(written).is_none_or(|it| !it.is_reference()))
        {
            let short = if written.contains('/') { written.clone() } else { format!("{home}/{written}") };
            let found = match DeviceName::from_short(&short.to_ascii_lowercase()) {
                Ok(device) => find(caller, &device).await?,
                Err(_) => None,
            };
            // A device that has been retired since keeps its past.
            let retired = || stored.and_then(|stored| stored.named.get(&written)).cloned();
            document.named.extend(found.or_else(retired).map(|device| (written.clone(), device)));
        }
        document.revision = catalog.documents_version() + 1;
        let number = stored.filter(|stored| stored.kind == document.kind).map(|stored| stored.number);
        let number = number.or_else(|| catalog.formulas().free_number(&kind, document.revision, &[]));
        document.number = number.ok_or_else(|| no_room(&kind.name))?;
        document.first_revision = stored.map_or(document.revision, |stored| stored.first_revision);
        document.text_revision = stored.map_or(0, |stored| stored.text_revision);
        document.delay_s = stored.map_or(0, |stored| stored.delay_s);
        document.users = stored.map(|stored| stored.users.clone()).unwrap_or_default();
        let catalog = match catalog.with_formula(&document, document.device.is_some().then(total_kind)) {
            Ok(catalog) => Arc::new(catalog),
            Err(mistake) => return Ok(Err(mistake)),
        };
        let formula = Arc::clone(catalog.formulas().named(&document.name).expect("it fits"));
        for term in &formula.program.terms {
            if let Term::Total(Total { members, .. }) = term
                && !members.district.is_empty()
            {
                caller.shard_of(&members.district).await?;
            }
        }
        Ok(Ok(Self { formula, catalog }))
    }

    /// The document to store. If its device is a new total, that is registered first.
    pub(super) async fn with_twin(&self, caller: &Caller) -> Result<FormulaDocument, Status> {
        let mut document = self.formula.document.clone();
        let Some(own) = document.device.as_mut().filter(|own| own.id == NEW_TWIN_ID) else { return Ok(document) };
        if caller.catalog().current(TOTAL).is_none() {
            let stored = caller.formula_source().city.put_kind(total_kind(), caller.writes().clone()).await;
            stored.map_err(|failure| status::of_failure(&failure))?;
        }
        let device = name::parse_device(&DeviceName::in_full(&own.name), "formula.device")?;
        let new = Device { name: device.to_string(), kind: TOTAL.to_owned(), ..Device::default() };
        let request = BatchRegisterDevicesRequest { devices: vec![new], ..BatchRegisterDevicesRequest::default() };
        let error = register::register(caller, request).await?.pop().map(|outcome| outcome.error).unwrap_or_default();
        *own = find(caller, &device).await?.ok_or_else(|| status::invalid("formula.device", error))?;
        Ok(document)
    }
}

/// The document of `asked`, without what follows from its text and from the catalog.
async fn selection(caller: &Caller, asked: &v1::Formula) -> Result<FormulaDocument, Status> {
    let v1::Formula { name, text, mut kind, parent, labels, device, title, unit, severity, .. } = asked.clone();
    let labels = BTreeMap::from_iter(labels);
    check_labels(&labels).map_err(|problem| status::invalid("formula.labels", problem))?;
    let parent = if parent.is_empty() { None } else { name::parse_parent(&parent, "formula.parent")? };
    if let Some(district) = &parent {
        caller.shard_of(district.district()).await?;
    }
    let mut only = None;
    if !device.is_empty() {
        if !kind.is_empty() || parent.is_some() || !labels.is_empty() {
            return Err(status::invalid("formula.device", "not allowed with a kind, a district or labels"));
        }
        let device = name::parse_device(&device, "formula.device")?;
        let new = || NamedDevice {
            id: NEW_TWIN_ID,
            name: device.short(),
            kind: TOTAL.to_owned(),
            declaration: String::new(),
        };
        kind.clone_from(&only.insert(find(caller, &device).await?.unwrap_or_else(new)).kind);
    } else if kind.is_empty() {
        return Err(status::invalid("formula.kind", "name the kind of the devices that get results, or one device"));
    }
    let district = parent.map(|district| district.short()).unwrap_or_default();
    let severity = severity.to_ascii_lowercase();
    Ok(FormulaDocument {
        name,
        text,
        kind,
        district,
        labels,
        title,
        unit,
        severity,
        device: only,
        ..FormulaDocument::default()
    })
}

/// The device with this name, if the caller may read it.
pub(super) async fn find(caller: &Caller, device: &DeviceName) -> Result<Option<NamedDevice>, Status> {
    let (twins, _) = batch::read(caller, std::slice::from_ref(device), None).await?;
    Ok(twins.get(&device.short()).map(|twin| named_device(&DeviceLife::of_twin(twin))))
}

pub(super) fn no_room(kind: &str) -> Status {
    status::limit(format!("the kind `{kind}` has no room for another formula"))
}

fn total_kind() -> Kind {
    Kind::from_yaml(TOTAL_KIND).expect("it is valid")
}

pub(super) fn mistake(text: &str, error: &FormulaError) -> FormulaMistake {
    let characters = |bytes: usize| text[..bytes].chars().count().try_into().ok();
    let (begin, end) = error.span.as_ref().map_or((None, None), |span| (characters(span.start), characters(span.end)));
    FormulaMistake { problem: error.problem.clone(), begin, end }
}

pub(super) fn refusal(text: &str, error: &FormulaError) -> Status {
    match (&error.span, mistake(text, error).begin) {
        (Some(span), Some(begin)) if !span.is_empty() => {
            status::invalid("formula.text", format!("at character {}, `{}`: {error}", begin + 1, &text[span.clone()]))
        }
        (Some(_), _) => status::invalid("formula.text", &error.problem),
        (None, _) => status::invalid("formula", &error.problem),
    }
}
