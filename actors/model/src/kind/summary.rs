//! How the values of an attribute are summarised over time: as its kind declares, or by its type and unit.

use crate::kind::{Attribute, ValueType};

/// UN/CEFACT codes: Wh, kWh, MWh, GWh, J, kJ, MJ, GJ and kvarh.
const ENERGY_UNITS: [&str; 9] = ["WHR", "KWH", "MWH", "GWH", "JOU", "KJO", "3B", "GV", "K3"];
const DEGREES: &str = "DD";
const DECIBELS: &str = "2N";

/// A range in degrees that is at least this wide is a whole circle, as 0 to 359 is.
const CIRCLE_DEGREES_MIN: f64 = 359.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Summary {
    /// The mean over time.
    Mean,
    /// A total, such as a meter's: its increase.
    Counter,
    /// A total that may fall, such as a gain: its change.
    Balance,
    /// The result of a formula for each hour, such as use: its sum.
    Amount,
    /// Degrees on a circle.
    Direction,
    /// A sound level: the mean of its energy.
    Decibel,
    /// How long each value held.
    State,
}

impl Summary {
    const ALL: [Self; 7] =
        [Self::Mean, Self::Counter, Self::Balance, Self::Amount, Self::Direction, Self::Decibel, Self::State];

    /// As in kinds.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mean => "mean",
            Self::Counter => "counter",
            Self::Balance => "balance",
            Self::Amount => "amount",
            Self::Direction => "direction",
            Self::Decibel => "decibel",
            Self::State => "state",
        }
    }

    /// Returns a period's mean, minimum and maximum, without those that have no meaning for such an attribute.
    pub fn statistics(self, [mean, minimum, maximum]: [f64; 3]) -> [Option<f64>; 3] {
        match self {
            Self::Mean | Self::Decibel => [mean, minimum, maximum].map(Some),
            Self::Direction => [Some(mean), None, None],
            Self::Counter | Self::Balance | Self::Amount | Self::State => [None; 3],
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|summary| summary.name() == name)
    }
}

impl Attribute {
    /// The declared summary, or the default.
    pub fn summary(&self) -> Summary {
        Summary::named(&self.summary).unwrap_or_else(|| self.default_summary())
    }

    fn default_summary(&self) -> Summary {
        let is_circle = self.minimum.zip(self.maximum).is_none_or(|(low, high)| high - low >= CIRCLE_DEGREES_MIN);
        let is_unsigned_measurement = !self.writable && self.minimum.is_none_or(|minimum| minimum >= 0.0);
        match self.unit.as_str() {
            _ if !self.is_numeric() || self.time => Summary::State,
            DEGREES if is_circle => Summary::Direction,
            DECIBELS if is_unsigned_measurement => Summary::Decibel,
            // Energy with a maximum is the content of a store.
            unit if ENERGY_UNITS.contains(&unit) && is_unsigned_measurement && self.maximum.is_none() => {
                Summary::Counter
            }
            _ => Summary::Mean,
        }
    }

    pub(super) fn summary_fault(&self) -> Option<&'static str> {
        let declared =
            Summary::named(&self.summary).filter(|summary| *summary != Summary::Amount || self.is_computed());
        if !self.summary.is_empty() && declared.is_none() {
            Some("summary must be mean, counter, balance, direction, decibel or state")
        } else if !self.is_numeric() && self.summary() != Summary::State {
            Some("only numbers and integers can have a summary other than state")
        } else {
            None
        }
    }

    pub(super) fn is_numeric(&self) -> bool {
        matches!(self.value_type, ValueType::Number | ValueType::Integer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Catalog, Class, Kind};

    fn summary(fields: &str) -> Result<Summary, String> {
        let yaml = format!("{{name: k, description: d, source: s, attributes: [{{number: 1, name: a, {fields}}}]}}");
        Kind::from_yaml(&yaml).map(|kind| kind.attributes[0].summary()).map_err(|error| error.to_string())
    }

    #[test]
    fn type_and_unit_decide_unless_a_summary_is_declared() {
        for (fields, expected) in [
            ("type: boolean", Summary::State),
            ("type: number, unit: °C", Summary::Mean),
            ("type: number, unit: kWh, minimum: 0", Summary::Counter),
            ("type: number, unit: kWh, minimum: 0, maximum: 80", Summary::Mean),
            ("type: number, unit: kWh, summary: mean", Summary::Mean),
            ("type: integer, unit: °, minimum: 0, maximum: 359", Summary::Direction),
            ("type: number, unit: °, minimum: 0, maximum: 90", Summary::Mean),
            ("type: number, unit: dB", Summary::Decibel),
            ("type: integer, summary: state", Summary::State),
        ] {
            assert_eq!(summary(fields), Ok(expected), "{fields}");
        }
        assert!(summary("type: number, summary: sum").unwrap_err().contains("must be mean, counter"));
        assert!(summary("type: text, summary: counter").unwrap_err().contains("only numbers"));
    }

    #[test]
    fn built_in_totals_are_counters_and_times_are_states() {
        for kind in Catalog::built_in().kinds().filter(|kind| kind.class != Class::Record) {
            for attribute in &kind.attributes {
                let description = attribute.description.to_lowercase();
                let place = format!("{}.{}", kind.name, attribute.name);
                if attribute.time {
                    assert_eq!(attribute.summary(), Summary::State, "{place}");
                } else if description.contains("since the service began") || description.contains("was fitted") {
                    assert!(matches!(attribute.summary(), Summary::Counter | Summary::Balance), "{place}");
                }
            }
        }
    }
}
