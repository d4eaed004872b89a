//! The errors that a station reports for an outlet, and for itself. Pure.

use kvarter_kit::printable;
use serde_json::Value as Json;

use crate::values;

pub(super) const FAULTED: &str = "Faulted";
/// Maximum length of one error code, chosen so that two of them fit into the attribute `errorCode`.
const CODE_BYTES: usize = 180;
const SEPARATOR: &str = "; ";
/// The separator between the errors of several components.
const AND: &str = " + ";
/// Suffixes that mark an error code as belonging to the whole station instead of the outlet.
const OF_STATION: &str = " (station)";
const OF_FAULTED_STATION: &str = " (whole station)";
/// The variables of OCPP 2.0.1 that are true while their component has an error.
const ERROR_VARIABLES: [&str; 3] = ["Problem", "Tripped", "Overload"];

#[derive(Clone, Debug, PartialEq)]
pub(super) enum ErrorChange {
    /// A new error code. An empty code means that there is no error.
    Code(String),
    /// The error whose code starts with this text has ended.
    Cleared(String),
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ErrorState {
    pub(super) is_faulted: bool,
    /// The error code. Empty if there is no error, or the station gives no code.
    code: String,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct OutletErrors {
    pub(super) own: ErrorState,
    pub(super) station: ErrorState,
}

impl ErrorChange {
    /// Extracts the error from a status notification. Returns `None` for OCPP 2.0.1, whose status has no error code.
    pub(super) fn of_status(payload: &Json, status: &str) -> Option<Self> {
        let code = values::text(&payload["errorCode"])?;
        let is_named = !code.is_empty() && !code.eq_ignore_ascii_case("NoError");
        if !is_named && status != FAULTED {
            return Some(Self::Code(String::new()));
        }
        Some(Self::Code(with_details(is_named.then_some(code), [&payload["vendorErrorCode"], &payload["info"]])))
    }

    /// Extracts the error from an OCPP 2.0.1 event. Returns `None` if the event is not about an error.
    pub(super) fn of_event(event: &Json) -> Option<Self> {
        let variable = event["variable"]["name"].as_str()?;
        let name = format!("{} {variable}", event["component"]["name"].as_str()?);
        let is_error_variable = ERROR_VARIABLES.iter().any(|known| known.eq_ignore_ascii_case(variable));
        if event["cleared"] == true || (is_error_variable && values::boolean(&event["actualValue"]) == Some(false)) {
            return Some(Self::Cleared(name));
        }
        let is_error = is_error_variable || (event["trigger"] == "Alerting" && !event["techCode"].is_null());
        is_error.then(|| Self::Code(with_details(Some(name), [&event["techCode"], &event["techInfo"]])))
    }

    pub(super) fn is_error(&self) -> bool {
        matches!(self, Self::Code(code) if !code.is_empty())
    }
}

fn with_details(code: Option<String>, details: [&Json; 2]) -> String {
    let mut parts: Vec<_> = code.into_iter().chain(details.into_iter().filter_map(values::text)).collect();
    parts.retain(|part| !part.trim().is_empty());
    printable(&parts.join(", ").replace(';', ","), CODE_BYTES)
}

impl ErrorState {
    pub(super) fn follow(&mut self, status: Option<&str>, change: Option<&ErrorChange>) {
        if let Some(status) = status {
            if self.is_faulted && status != FAULTED {
                self.code.clear();
            }
            self.is_faulted = status == FAULTED;
        }
        match change {
            // A status notification replaces all errors, while an event changes only the error of one component.
            Some(ErrorChange::Code(code)) if status.is_some() || code.is_empty() => self.code.clone_from(code),
            Some(ErrorChange::Code(code)) => self.replace(code.split(',').next().unwrap_or(code), Some(code.as_str())),
            Some(ErrorChange::Cleared(name)) => self.replace(name, None),
            None => {}
        }
    }

    /// Replaces the error whose code begins with `name`, and keeps the others.
    fn replace(&mut self, name: &str, code: Option<&str>) {
        let others = self.code.split(AND).filter(|other| !other.is_empty() && !other.starts_with(name));
        self.code = printable(&others.chain(code).collect::<Vec<_>>().join(AND), CODE_BYTES);
    }
}

impl OutletErrors {
    /// Restores the errors from the twin's `errorCode` and `connectorStatus`.
    pub(super) fn restored(code: &str, is_faulted: bool) -> Self {
        let mut errors = Self::default();
        for part in code.split(SEPARATOR) {
            if let Some(code) = part.strip_suffix(OF_FAULTED_STATION) {
                errors.station = ErrorState { is_faulted: true, code: code.to_owned() };
            } else if let Some(code) = part.strip_suffix(OF_STATION) {
                code.clone_into(&mut errors.station.code);
            } else {
                part.clone_into(&mut errors.own.code);
            }
        }
        errors.own.is_faulted = is_faulted && !errors.station.is_faulted;
        errors
    }

    /// Returns the value for the attribute `errorCode`.
    pub(super) fn code(&self) -> String {
        let of_station = match (self.station.code.as_str(), self.station.is_faulted) {
            ("", false) => String::new(),
            ("", true) => format!("{FAULTED}{OF_FAULTED_STATION}"),
            (code, false) => format!("{code}{OF_STATION}"),
            (code, true) => format!("{code}{OF_FAULTED_STATION}"),
        };
        let codes = [self.own.code.as_str(), &of_station];
        codes.into_iter().filter(|code| !code.is_empty()).collect::<Vec<_>>().join(SEPARATOR)
    }

    pub(super) fn is_warning(&self) -> bool {
        let has_code = !self.own.code.is_empty() || !self.station.code.is_empty();
        has_code && !self.own.is_faulted && !self.station.is_faulted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clearing_the_error_of_one_component_keeps_the_errors_of_others() {
        let mut state = ErrorState::default();
        state.follow(None, Some(&ErrorChange::Code("RCD Tripped, E1".to_owned())));
        state.follow(None, Some(&ErrorChange::Code("TemperatureSensor Problem".to_owned())));
        assert_eq!(state.code, "RCD Tripped, E1 + TemperatureSensor Problem");
        state.follow(None, Some(&ErrorChange::Cleared("TemperatureSensor Problem".to_owned())));
        assert_eq!(state.code, "RCD Tripped, E1");
    }
}
