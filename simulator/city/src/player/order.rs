//! Converts commands and desired values into the simulation's orders. Pure.
use kvarter_api::v1;

use crate::order::{Argument, Order};
use crate::signal::{Signal, SignalCatalog, SimulatedKind};

/// The order in a command. Arguments of other types are omitted, so the device refuses the order if it needs them.
pub(super) fn from_command(delivery: &v1::CommandDelivery) -> Order {
    let argument = |argument: &v1::Argument| Some((argument.name.clone(), argument_of(argument.value.as_ref()?)?));
    Order { action: delivery.action.clone(), arguments: delivery.arguments.iter().filter_map(argument).collect() }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Desired {
    pub(super) signal: Signal,
    /// `None`: it is released. Like a real one, a device keeps its value until then.
    pub(super) value: Option<Argument>,
}

/// The desired values for a device of this kind, without unknown attributes and types.
pub(super) fn from_desired(desired: &v1::DesiredState, kind: SimulatedKind, catalog: &SignalCatalog) -> Vec<Desired> {
    let to_desired = |attribute: &v1::DesiredAttribute| {
        let signal = catalog.signal(kind, attribute.attribute)?;
        let value = argument_of(attribute.value.as_ref()?)?;
        Some(Desired { signal, value: (!attribute.released).then_some(value) })
    };
    desired.attributes.iter().filter_map(to_desired).collect()
}

fn argument_of(value: &v1::Value) -> Option<Argument> {
    match value.kind.as_ref()? {
        v1::value::Kind::Number(number) => Some(Argument::Number(*number)),
        v1::value::Kind::Integer(integer) => Some(Argument::Number(*integer as f64)),
        v1::value::Kind::Boolean(boolean) => Some(Argument::Boolean(*boolean)),
        v1::value::Kind::Text(text) => Some(Argument::Text(text.clone())),
        v1::value::Kind::Point(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::order::SET_LEVEL;
    use crate::signal::tests::kinds;

    fn number(number: f64) -> Option<v1::Value> {
        Some(v1::Value::from(number))
    }

    #[test]
    fn a_command_keeps_its_arguments() {
        let text = Some(v1::Value::from("now".to_owned()));
        let argument = |name: &str, value| v1::Argument { name: name.to_owned(), value };
        let delivery = v1::CommandDelivery {
            action: SET_LEVEL.to_owned(),
            arguments: vec![argument("level", number(40.0)), argument("when", text), argument("none", None)],
            ..Default::default()
        };
        let order = from_command(&delivery);
        let arguments = BTreeMap::from([
            ("level".to_owned(), Argument::Number(40.0)),
            ("when".to_owned(), Argument::Text("now".to_owned())),
        ]);
        assert_eq!((order.action.as_str(), order.arguments), (SET_LEVEL, arguments));
    }

    #[test]
    fn a_desired_value_is_for_an_attribute_of_the_device_s_kind() {
        let catalog = SignalCatalog::resolve(&kinds()).unwrap();
        let desired_state = |attribute| v1::DesiredState {
            attributes: vec![v1::DesiredAttribute { attribute, value: number(25.0), ..Default::default() }],
            ..Default::default()
        };
        let level = desired_state(catalog.number(Signal::LuminaireDimmingLevel));
        let lamp = from_desired(&level, SimulatedKind::Luminaire, &catalog);
        let (signal, value) = (Signal::LuminaireDimmingLevel, Argument::Number(25.0));
        assert_eq!(lamp, [Desired { signal, value: Some(value) }]);
        assert_eq!(from_desired(&desired_state(4_000), SimulatedKind::Luminaire, &catalog), []);
    }
}
