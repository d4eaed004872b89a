//! Checks a write to the record of a schedule. The caller must be allowed to steer the schedule's devices and to read
//! its sensors.

use kvarter_access::{Permission, Rights, Scope};
use kvarter_control::kinds::schedule::{DOCUMENT, STATUS, Status};
use kvarter_control::{Value, resolve};
use kvarter_conventions::district_of_short;
use kvarter_schedule::condition::ConditionText;
use kvarter_schedule::{Document, Schedule};

use super::{RecordContext, RecordWrite};
use crate::{CITY, Catalog, ShardState, TwinRef, may_read_result};

pub(super) fn check(write: &RecordWrite<'_>, ctx: RecordContext<'_>) -> Result<(), String> {
    write.check_is_lasting("a schedule")?;
    write.check_writes_nothing_derived("a schedule")?;
    for name in [STATUS.key.name, DOCUMENT.key.name] {
        if write.resulting(name).is_none() {
            return Err(format!("a schedule needs its `{name}`: see `kvarter schedule --help`"));
        }
    }
    if write.value(DOCUMENT.key.name).is_some() {
        Schedule::read(write.name, write.text(DOCUMENT.key.name), ctx.catalog)?;
    }
    Ok(())
}

/// Checks the caller's rights for both the stored and the new definition (document) of a schedule. A document that
/// cannot be parsed is skipped, since it steers nothing and [`check`] refuses it.
pub(super) fn check_rights(
    write: &RecordWrite<'_>,
    rights: &Rights,
    state: &ShardState,
    catalog: &Catalog,
) -> Result<(), String> {
    // A schedule does not keep to the limits of the role `vendor`.
    let rights = &rights.without_vendor();
    let stored = write.stored(DOCUMENT.key.name).and_then(Value::text).and_then(|text| Document::parse(text).ok());
    let written = Document::parse(write.text(DOCUMENT.key.name)).ok();
    for document in stored.iter().chain(&written) {
        check_may_schedule(rights, district_of_short(write.name), document)?;
    }
    // Stopping a schedule needs no rights for its sensors, since it reveals nothing about them.
    let is_started = write.text(STATUS.key.name) == Status::Active.name();
    let used = if is_started { written.or(stored) } else { written };
    for text in used.iter().flat_map(|document| &document.when).filter_map(|it| ConditionText::parse(it).ok()) {
        let sensors: Vec<_> = text.sensors().iter().map(|sensor| resolve(sensor, write.name)).collect();
        sensors.iter().try_for_each(|sensor| check_may_read(rights, sensor, state))?;
        for (sensor, word) in text.attribute_words() {
            // The kind of a sensor in another shard is unknown.
            let kind = state.device_named(&sensors[sensor]).map(TwinRef::kind);
            let formulas = catalog.formulas().valid().filter(|it| kind.is_none_or(|kind| kind == it.document.kind));
            let mut results =
                formulas.flat_map(|formula| formula.attributes()).filter(|attribute| attribute.name == word);
            if !results.all(|result| may_read_result(rights, catalog, result, &sensors[sensor])) {
                return Err(format!("you may not read all inputs of the formula `{word}`"));
            }
        }
    }
    Ok(())
}

/// Checks that `rights` allow steering the devices that a schedule of `district` selects. Devices may be registered or
/// labelled later, so the rights must cover every device that could match.
pub fn check_may_schedule(rights: &Rights, district: &str, document: &Document) -> Result<(), String> {
    let districts = if district == CITY { Vec::new() } else { vec![district.to_owned()] };
    let scope = Scope { districts, kinds: vec![document.kind.clone()], labels: document.labels.clone() };
    if rights.without_vendor().allows_throughout(Permission::Steer, &scope) {
        return Ok(());
    }
    Err(format!(
        "you lack the permission `steer` for devices that this schedule can select: that needs the role operator or admin, \
         with a scope that contains `{scope}`"
    ))
}

/// Checks that `rights` allow reading `sensor`. A sensor in another shard requires rights for its whole district, since
/// this shard does not know its kind and labels.
fn check_may_read(rights: &Rights, sensor: &str, state: &ShardState) -> Result<(), String> {
    let district = Scope { districts: vec![district_of_short(sensor).to_owned()], ..Scope::default() };
    let twin = state.device_named(sensor);
    let is_allowed = twin.is_some_and(|twin| rights.allows(Permission::Read, twin.access_target()));
    if is_allowed || rights.allows_throughout(Permission::Read, &district) {
        return Ok(());
    }
    Err(format!("you lack the permission `read` for `{sensor}`: ask for the role reader with `{district}`"))
}
