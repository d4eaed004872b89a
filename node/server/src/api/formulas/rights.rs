//! Who may see and change a formula.

use kvarter_access::{Permission, Rights};
use kvarter_actors::formula::{Formula, StoredFormula};
use kvarter_actors::{Catalog, FormulaDocument, FormulaUser, check_may_change_user, may_read_inputs, scope_of};
use tonic::Status;

use crate::api::caller::Caller;
use crate::api::status;

/// Whether the caller may read results of the formula on some device.
pub(super) fn may_list(rights: &Rights, stored: &StoredFormula) -> bool {
    let selection = stored.document.selection();
    let may_read_in = |district: &str| {
        let formula = stored.checked.as_deref().ok().filter(|formula| !formula.document.is_released);
        (selection.district.is_empty() || district.is_empty() || selection.district == district)
            && formula.is_none_or(|it| {
                may_read_inputs(rights, it, if district.is_empty() { &selection.district } else { district }).is_ok()
            })
    };
    let mut scopes =
        rights.scopes(Permission::Read).filter(|it| it.kinds.is_empty() || it.kinds.contains(&selection.kind));
    scopes
        .any(|scope| scope.districts.is_empty() && may_read_in("") || scope.districts.iter().any(|it| may_read_in(it)))
}

pub(super) fn check_reading(rights: &Rights, formula: &Formula) -> Result<(), Status> {
    may_read_inputs(rights, formula, &formula.document.selection().district).map_err(|scope| {
        status::forbidden(format!(
            "the formula `{}` can depend on devices that you may not read: narrow its selections, or ask for the role \
             reader with `{scope}`, including devices about people",
            formula.name()
        ))
    })
}

/// Checks the rights to write or remove `document`, whose `formula` is absent if it no longer fits the catalog.
pub(super) fn check_change(
    rights: &Rights,
    document: &FormulaDocument,
    formula: Option<&Formula>,
) -> Result<(), Status> {
    let scope = scope_of(&document.selection());
    if !rights.allows_throughout(Permission::Configure, &scope) {
        return Err(status::forbidden(format!(
            "the formula `{}` needs the role engineer or admin for all devices that it can select: `{scope}`, including \
             devices about people",
            document.name
        )));
    }
    formula.map_or(Ok(()), |formula| check_reading(rights, formula))
}

/// Checks the rights to change all that acts on the results of the formula `name` in `catalog`, and returns it.
pub(super) async fn check_users(caller: &Caller, catalog: &Catalog, name: &str) -> Result<Vec<FormulaUser>, Status> {
    let mut candidates = caller.formula_source().candidates(catalog).await;
    candidates.error.take().map_or(Ok(()), Err)?;
    let users = candidates.users_of(name, catalog);
    for user in &users {
        let refusal = |problem| format!("{} acts on the results of `{name}`, and {problem}", user.description);
        check_may_change_user(caller.rights(), user).map_err(|problem| status::forbidden(refusal(problem)))?;
    }
    Ok(users)
}
