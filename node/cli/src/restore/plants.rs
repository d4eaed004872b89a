//! Lists the plants that the confirmation of a restore can start: those with desired values, and those that an automatic
//! service may steer.

use std::time::Duration;

use kvarter_api::v1::{Bound, Kind, Twin};
use kvarter_api::{ApiError, Client, TwinSelection};
use kvarter_control::Mode;
use kvarter_conventions::{district_of_short, last_part, short};
use kvarter_import::value;
use kvarter_model::CITY;
use kvarter_records::catalog::{Kinds, steered};

use crate::json;
use crate::service::instance::Instance;
use crate::table::Table;

/// Further devices of a kind are only counted, so that thousands of lamps do not hide the pumps.
const LISTED_PER_KIND: usize = 30;

/// Returns a table of the plants, or `None` if there are none.
pub(super) async fn describe(client: &Client) -> Result<Option<String>, ApiError> {
    let kinds = Kinds::new(client.kinds().await?);
    let services = client.services(None, Duration::ZERO).await?;
    let mut table = Table::new(&["DEVICE", "AFTER THE CONFIRMATION"]);
    for kind in kinds.iter().filter(|kind| steered(kind).next().is_some()) {
        let steering = steering(kind, &services, &kinds);
        let mut pages = client.twins(TwinSelection { kind: Some(kind.name.clone()), ..TwinSelection::default() });
        let mut count = 0;
        while let Some(twins) = pages.next().await? {
            for twin in &twins {
                let effects = effects(twin, kind, &steering);
                count += usize::from(!effects.is_empty());
                if !effects.is_empty() && count <= LISTED_PER_KIND {
                    table.row([&name(twin), &effects.join("; ")]);
                }
            }
        }
        if count > LISTED_PER_KIND {
            let more = format!("{} more", count - LISTED_PER_KIND);
            table.row([&more, &format!("see `kvarter twin holds --all --kind {}`", kind.name)]);
        }
    }
    Ok((!table.is_empty()).then(|| table.to_string()))
}

/// The names of the automatic services that use devices of `kind`.
fn steering(kind: &Kind, services: &[Twin], kinds: &Kinds) -> Vec<String> {
    let uses_kind = |service: &&Twin| {
        let own = service.device.as_ref().and_then(|device| kinds.named(&device.kind));
        own.is_some_and(|own| own.inputs.iter().any(|input| input.kind == kind.name))
    };
    let automatic = services.iter().filter(|service| Instance(service).mode() == Mode::Automatic.name());
    automatic.filter(uses_kind).map(name).collect()
}

/// What the confirmation does to a device of `kind`, which the `services` use.
fn effects(twin: &Twin, kind: &Kind, services: &[String]) -> Vec<String> {
    if crate::twin::plant::record(twin).is_some_and(|record| !record.overridden.is_empty()) {
        return vec!["stays overridden on site".to_owned()];
    }
    let mut effects = Vec::new();
    for desired in twin.desired.iter().filter(|desired| desired.bound() == Bound::Unspecified) {
        if steered(kind).any(|attribute| attribute.name == desired.attribute) {
            let priority = json::priority(desired.priority()).to_lowercase();
            effects.push(format!("gets {}={} ({priority})", desired.attribute, value::display(desired.value.as_ref())));
        }
    }
    let device = name(twin);
    for service in services {
        let is_near = [CITY, district_of_short(&device)].contains(&district_of_short(service));
        let is_exempt = twin.exempt_from.iter().any(|exempt| *exempt == last_part(service).replace('_', "-"));
        if is_near && !is_exempt && twin.out_of_service.is_none() {
            effects.push(format!("{service} may steer it"));
        }
    }
    effects
}

fn name(twin: &Twin) -> String {
    twin.device.as_ref().map(|device| short(&device.name)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use kvarter_api::DeviceName;
    use kvarter_api::v1::{DesiredValue, Device, Priority, Value};
    use kvarter_records::catalog::built_in;

    use super::*;

    fn twin(name: &str, kind: &str, attribute: &str, value: Value) -> Twin {
        let name = DeviceName::from_typed(name).unwrap().to_string();
        let priority = Priority::Operator.into();
        Twin {
            device: Some(Device { name, kind: kind.to_owned(), ..Device::default() }),
            desired: vec![DesiredValue {
                attribute: attribute.into(),
                value: Some(value),
                priority,
                ..DesiredValue::default()
            }],
            ..Twin::default()
        }
    }

    #[test]
    fn a_pump_is_listed_with_its_value_and_the_automatic_services_of_its_district() {
        let kinds = Kinds::new(built_in());
        let kind = kinds.named("pump").unwrap();
        let modes = [("storm/flood", "automatic"), ("quay/flood", "advise"), ("hill/flood", "automatic")];
        let services = modes.map(|(name, mode)| twin(name, "flood", Mode::ATTRIBUTE, mode.into()));
        let steering = steering(kind, &services, &kinds);
        let held = twin("storm/p1", "pump", "speed", 80.0.into());
        assert_eq!(effects(&held, kind, &steering), ["gets speed=80 (operator)", "storm/flood may steer it"]);
        assert!(effects(&twin("quay/p2", "pump", "modbusUnit", 2.0.into()), kind, &steering).is_empty());
    }
}
