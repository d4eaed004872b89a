//! Commands to devices, in the form that the simulation executes. Pure.
//!
//! The player executes each command id only once, by the client crate's ledger. A device here executes every order it
//! receives.
use std::collections::BTreeMap;

use crate::signal::{Shape, Signal, SimulatedKind, Value};

/// The command of the kind `luminaire` that sets its light, and its argument in percent.
pub const SET_LEVEL: &str = "set_level";
pub const LEVEL_ARGUMENT: &str = "level";

const FEEDERS_MAX: f64 = 32.0;

#[derive(Clone, Debug, PartialEq)]
pub enum Argument {
    Number(f64),
    Boolean(bool),
    Text(String),
}

/// A command to a device of the world, as decoded by its gateway.
#[derive(Clone, Debug, PartialEq)]
pub struct Order {
    /// Name of the command in the catalog.
    pub action: String,
    pub arguments: BTreeMap<String, Argument>,
}

/// Why a device did not execute a command. The text goes into the command's receipt.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum OrderRefused {
    #[error("this device has no command {action}")]
    UnknownAction { action: String },
    #[error("argument {argument} is missing, of another type or too long")]
    ArgumentMissing { argument: &'static str },
    #[error("{argument} {number} is outside {minimum} to {maximum}")]
    OutOfRange { argument: &'static str, number: f64, minimum: f64, maximum: f64 },
    #[error("attribute {attribute} is not writable")]
    NotWritable { attribute: &'static str },
}

/// What a device should do.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Instruction {
    /// Set this signal to this value.
    Set(Signal, Value),
    /// `feeder` is below 32.
    SwitchFeeder { feeder: u32, is_closed: bool },
    /// End the charging session.
    Unlock,
}

/// The commands that set one attribute of their kind, each with its argument.
const SETTERS: [(&str, &str, Signal); 11] = [
    (SET_LEVEL, LEVEL_ARGUMENT, Signal::LuminaireDimmingLevel),
    ("set_plan", "plan", Signal::TrafficSignalCurrentTimePlan),
    ("set_emergency_route", "route", Signal::TrafficSignalEmergencyRoute),
    ("set_charging_limit", "limit", Signal::EvChargerChargingLimit),
    ("set_power", "power", Signal::BatteryPowerSetpoint),
    ("set_temperature", "setpoint", Signal::BuildingTemperatureSetpoint),
    ("set_power_limit", "limit", Signal::SolarPowerLimit),
    ("set_speed", "speed", Signal::PumpSpeed),
    ("set_disconnector", "closed", Signal::ElectricityMeterConnected),
    ("set_valve", "open", Signal::WaterMeterValveOpen),
    ("set_sign", "status", Signal::GarageStatus),
];

impl Order {
    /// The action that the order means for a device of this kind.
    pub(crate) fn understood_by(&self, kind: SimulatedKind) -> Result<Instruction, OrderRefused> {
        let argument = |name: &str| self.arguments.get(name);
        match (kind, self.action.as_str()) {
            (SimulatedKind::EvCharger, "unlock_connector") => Ok(Instruction::Unlock),
            (SimulatedKind::Cabinet, "switch_feeder") => {
                let feeder = within("feeder", argument("feeder"), (1.0, FEEDERS_MAX))?;
                let Some(Argument::Boolean(is_closed)) = argument("closed") else {
                    return Err(OrderRefused::ArgumentMissing { argument: "closed" });
                };
                #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "1 to 32")]
                let feeder = feeder as u32 - 1;
                Ok(Instruction::SwitchFeeder { feeder, is_closed: *is_closed })
            }
            (_, action) => {
                let setter = SETTERS.iter().find(|(name, _, signal)| *name == action && signal.kind() == kind);
                let unknown = || OrderRefused::UnknownAction { action: action.to_owned() };
                let (_, name, signal) = setter.ok_or_else(unknown)?;
                set(*signal, name, argument(name))
            }
        }
    }
}

/// The action that sets `signal` to `argument`.
pub(crate) fn set_desired(signal: Signal, argument: &Argument) -> Result<Instruction, OrderRefused> {
    let attribute = signal.attribute();
    if signal.is_writable() {
        set(signal, attribute, Some(argument))
    } else {
        Err(OrderRefused::NotWritable { attribute })
    }
}

/// Sets `signal` to the value of the argument `name`, if that has the right type.
fn set(signal: Signal, name: &'static str, argument: Option<&Argument>) -> Result<Instruction, OrderRefused> {
    let value = match (argument, signal.shape()) {
        (_, Shape::Number { minimum, maximum } | Shape::Integer { minimum, maximum }) => {
            Some(Value::Number(within(name, argument, (minimum, maximum))?))
        }
        (Some(Argument::Boolean(boolean)), Shape::Boolean) => Some(Value::Boolean(*boolean)),
        (Some(Argument::Text(text)), Shape::Enum(_)) => signal.choice(text),
        (Some(Argument::Text(text)), Shape::Text | Shape::List) => Some(Value::Text(text.as_str().into())),
        _ => None,
    };
    value.map(|value| Instruction::Set(signal, value)).ok_or(OrderRefused::ArgumentMissing { argument: name })
}

/// The argument `name`, if within the range.
fn within(
    name: &'static str,
    argument: Option<&Argument>,
    (minimum, maximum): (f64, f64),
) -> Result<f64, OrderRefused> {
    match argument {
        Some(Argument::Number(number)) if (minimum..=maximum).contains(number) => Ok(*number),
        Some(Argument::Number(number)) => {
            Err(OrderRefused::OutOfRange { argument: name, number: *number, minimum, maximum })
        }
        Some(Argument::Boolean(_) | Argument::Text(_)) | None => Err(OrderRefused::ArgumentMissing { argument: name }),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn order(action: &str, arguments: &[(&str, Argument)]) -> Order {
        let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
        Order { action: action.to_owned(), arguments }
    }

    #[test]
    fn kinds_understand_their_own_commands() {
        let level = order(SET_LEVEL, &[(LEVEL_ARGUMENT, Argument::Number(40.0))]);
        let set = Instruction::Set(Signal::LuminaireDimmingLevel, Value::Number(40.0));
        assert_eq!(level.understood_by(SimulatedKind::Luminaire), Ok(set));
        let unknown = OrderRefused::UnknownAction { action: SET_LEVEL.to_owned() };
        assert_eq!(level.understood_by(SimulatedKind::Bus), Err(unknown));
        let feeder = [("feeder", Argument::Number(32.0)), ("closed", Argument::Boolean(false))];
        let switched = Instruction::SwitchFeeder { feeder: 31, is_closed: false };
        assert_eq!(order("switch_feeder", &feeder).understood_by(SimulatedKind::Cabinet), Ok(switched));
        let sign = order("set_sign", &[("status", Argument::Text("closed".to_owned()))]);
        let closed = Instruction::Set(Signal::GarageStatus, Value::Choice(1));
        assert_eq!(sign.understood_by(SimulatedKind::Garage), Ok(closed));
    }

    #[test]
    fn an_order_that_makes_no_sense_is_refused() {
        let level = |arguments: &[_]| order(SET_LEVEL, arguments).understood_by(SimulatedKind::Luminaire);
        let above = level(&[(LEVEL_ARGUMENT, Argument::Number(101.0))]).unwrap_err();
        assert_eq!(above.to_string(), "level 101 is outside 0 to 100");
        let missing = Err(OrderRefused::ArgumentMissing { argument: LEVEL_ARGUMENT });
        assert_eq!(level(&[]), missing);
        assert_eq!(level(&[(LEVEL_ARGUMENT, Argument::Boolean(true))]), missing);
    }

    #[test]
    fn only_writable_attributes_accept_desired_values() {
        let number = Argument::Number(25.0);
        assert!(set_desired(Signal::WasteContainerBinFullnessThreshold, &number).is_ok());
        let refused = OrderRefused::NotWritable { attribute: "fillingLevel" };
        assert_eq!(set_desired(Signal::WasteContainerFillingLevel, &number), Err(refused));
        assert!(set_desired(Signal::WaterMeterValveOpen, &number).is_err());
    }
}
