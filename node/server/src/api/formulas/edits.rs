//! Works out the documents that putting, releasing or removing a formula has to store. None means that nothing changes.

use std::sync::Arc;

use kvarter_actors::formula::{Formula, InputSource, Term, TotalFunction};
use kvarter_actors::{Attribute, Catalog, FormulaDocument};
use kvarter_api::v1;
use kvarter_conventions::DeviceName;
use tonic::Status;

use super::draft::{self, Draft};
use super::{not_found, required, rights};
use crate::api::caller::Caller;
use crate::api::status;

type Documents = Result<Vec<FormulaDocument>, Status>;

pub(super) async fn put(caller: &Caller, asked: &v1::Formula, catalog: Arc<Catalog>) -> Documents {
    let draft = Draft::new(caller, asked, &catalog).await?.map_err(|error| draft::refusal(&asked.text, &error))?;
    rights::check_change(caller.rights(), &draft.formula.document, Some(&draft.formula))?;
    let Some(stored) = catalog.formulas().get(&asked.name) else {
        // A playbook may name its alarm already.
        rights::check_users(caller, &draft.catalog, &asked.name).await?;
        return Ok(vec![draft.with_twin(caller).await?]);
    };
    let before = &stored.document;
    rights::check_change(caller.rights(), before, stored.checked.as_deref().ok())?;
    check_same_devices(before, &draft.formula.document).map_err(|problem| status::invalid("name", problem))?;
    let retitled = FormulaDocument { title: asked.title.clone(), ..before.clone() };
    let FormulaDocument { revision, is_released, is_edited, .. } = *before;
    if retitled == (FormulaDocument { revision, is_released, is_edited, ..draft.formula.document.clone() }) {
        return Ok(Vec::from_iter((retitled != *before).then_some(retitled)));
    }
    for version in [&catalog, &draft.catalog] {
        rights::check_users(caller, version, &asked.name).await?;
    }
    let edit = |document: &mut FormulaDocument| {
        document.is_released = false;
        document.text_revision = draft.formula.document.revision;
    };
    revised(draft.with_twin(caller).await?, &catalog, &draft.catalog, edit)
}

/// Refuses to replace a formula with one for quite other devices, since that was probably meant to be a second one.
fn check_same_devices(before: &FormulaDocument, after: &FormulaDocument) -> Result<(), String> {
    let [was, is] = [before, after].map(FormulaDocument::selection);
    let devices = match (&before.device, &after.device) {
        // A twin with the same name has replaced a retired one.
        (Some(one), Some(other)) if one.id != other.id && one.name != other.name => one.name.clone(),
        _ if was.kind != is.kind => format!("the kind {}", was.kind),
        _ if was.district != is.district && !was.district.is_empty() && !is.district.is_empty() => {
            format!("the district {}", was.district)
        }
        _ => return Ok(()),
    };
    Err(format!("`{}` is a formula for {devices}: choose another name, or remove that formula first", before.name))
}

pub(super) async fn release(caller: &Caller, name: &str, is_released: bool, catalog: Arc<Catalog>) -> Documents {
    let stored = required(&catalog, name)?;
    if stored.document.is_released == is_released {
        return Ok(Vec::new());
    }
    let mut document = FormulaDocument { is_released, ..stored.document.clone() };
    if is_released && let Ok(formula) = &stored.checked {
        // The formula's task may not have seen a declaration yet that was made just before.
        for device in stored.document.named.values().filter_map(|it| DeviceName::from_short(&it.name).ok()) {
            if let Some(present) = draft::find(caller, &device).await? {
                document.follow(&present);
            }
        }
        check_releasable(formula, &document, &catalog).map_err(|problem| status::invalid("name", problem))?;
    }
    revised(document, &catalog, &catalog, |_| {})
}

/// Refuses a release that would tell of one household, or only take the values from all results.
fn check_releasable(formula: &Formula, document: &FormulaDocument, catalog: &Catalog) -> Result<(), String> {
    if formula.sources.is_empty() {
        return Err(format!(
            "`{}` uses no other device, so everybody who may read a device sees its results",
            formula.name()
        ));
    }
    let is_household = |kind: &str| catalog.kind(kind).is_some_and(|kind| kind.is_about_people());
    let is_extreme = |term: &Term| {
        matches!(term, Term::Total(total) if [TotalFunction::Minimum, TotalFunction::Maximum].contains(&total.function)
            && catalog.kind(&total.members.kind).is_some_and(|it| it.as_published(&total.members.labels).is_about_people()))
    };
    if formula.program.has(is_extreme) {
        return Err(
            "the minimum or maximum of households is the value of one of them, so it cannot be released".to_owned()
        );
    }
    let inputs = formula.program.terms.iter().filter_map(|term| term.input());
    let measured = inputs.filter(|input| input.formula.is_none() && !input.attribute.property);
    let named = |source: &InputSource| document.named.values().find(|it| *source == InputSource::Named(it.id));
    match measured
        .filter_map(|input| named(&input.source))
        .find(|it| it.declaration.is_empty() && is_household(&it.kind))
    {
        Some(device) => Err(format!(
            "`{}` counts as one household, so the released formula would have no values: if it is none, declare that with \
             `kvarter twin declare not-personal`",
            device.name
        )),
        None => Ok(()),
    }
}

pub(super) async fn remove(caller: &Caller, name: &str, catalog: Arc<Catalog>) -> Documents {
    let stored = required(&catalog, name).ok().filter(|stored| rights::may_list(caller.rights(), stored));
    let stored = stored.ok_or_else(|| not_found(name))?;
    rights::check_change(caller.rights(), &stored.document, stored.checked.as_deref().ok())?;
    let user = match catalog.formulas().valid().find(|it| it.name() != name && it.depends_on(name)) {
        Some(formula) => Some(format!("the formula `{}`", formula.name())),
        None => rights::check_users(caller, &catalog, name).await?.pop().map(|user| user.description),
    };
    let service = catalog.kinds().find(|kind| !kind.is_retired && stored.document.is_input_of(kind));
    match user.or(service.map(|kind| format!("the kind `{}`", kind.name))) {
        Some(user) => Err(status::invalid("name", format!("{user} uses `{name}`: change or remove that first"))),
        None => Ok(vec![FormulaDocument { is_removed: true, ..stored.document.clone() }]),
    }
}

/// `document` and those of the formulas that use it, each after `change` and with a new revision. `kinds` has the kind
/// of `document`.
///
/// A formula whose results need other rights than before, or that selects other devices, gets another attribute number. The
/// old number is removed, so neither twins nor the log show an earlier result under the new rights.
fn revised(
    document: FormulaDocument,
    before: &Catalog,
    kinds: &Catalog,
    change: impl Fn(&mut FormulaDocument),
) -> Documents {
    let revision = before.documents_version() + 1;
    let is_only_released = document.is_released;
    let users = before.formulas().valid().filter(|it| it.name() != document.name && it.depends_on(&document.name));
    let mut documents: Vec<_> = users.map(|formula| formula.document.clone()).collect();
    documents.insert(0, document);
    documents.iter_mut().for_each(change);
    let mut after = kinds.clone();
    for document in &documents {
        after = after.with_formula(document, None).map_err(|error| draft::refusal(&document.text, &error))?;
    }
    let mut stored = Vec::new();
    for document in documents {
        let mut document = FormulaDocument { revision, is_edited: true, ..document };
        let readers = |catalog: &Catalog| {
            let formula = catalog.formulas().named(&document.name)?;
            Some((formula.document.selection(), formula.sources.clone(), formula.document.is_released))
        };
        let [was, is] = [before, &after].map(|catalog| catalog.formulas().named(&document.name));
        let quantity = |formula: &Arc<Formula>| {
            let Attribute { unit, value_type, summary, .. } = formula.attribute.clone();
            (unit, value_type, summary, formula.program.is_hourly)
        };
        if was.map(quantity) != is.map(quantity) {
            document.first_revision = revision;
        }
        if readers(before) != readers(&after) {
            let old = required(before, &document.name)?.document.clone();
            // Erasures would no longer reach the published results of inputs that the formula has lost.
            let has_its_sources = was.zip(is).is_some_and(|(was, is)| was.sources.is_subset(&is.sources));
            let is_continued = old.is_released || has_its_sources || is_only_released;
            stored.push(FormulaDocument { is_removed: true, is_continued, ..old });
            let number = after
                .stored_kind(&document.kind)
                .and_then(|kind| before.formulas().free_number(kind, revision, &stored));
            document.number = number.ok_or_else(|| draft::no_room(&document.kind))?;
        }
        stored.push(document);
    }
    Ok(stored)
}
