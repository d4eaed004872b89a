//! Combines what the instances of a service report into one value, with how complete its data are.

use kvarter_control::{COMPLETENESS, Kind, Mode, Twin, mean};

#[derive(Clone, Copy, Default)]
pub(super) struct Indicator {
    pub(super) value: Option<f64>,
    /// Percent; 0 without a value.
    pub(super) completeness: f64,
}

impl Indicator {
    pub(super) fn per(self, divisor: f64) -> Self {
        Self { value: self.value.map(|value| value / divisor), ..self }
    }

    pub(super) fn plus(self, more: Option<f64>) -> Self {
        Self { value: self.value.map(|value| value + more.unwrap_or(0.0)), ..self }
    }

    pub(super) fn percent_of(self, whole: Option<f64>) -> Self {
        whole.filter(|whole| *whole > 0.0).map(|whole| self.per(whole / 100.0)).unwrap_or_default()
    }

    /// What one instance contributes. The metrics of a service that is off are those of its last run.
    pub(super) fn part<K: Kind>(service: Twin<'_, K>, value: Option<f64>, completeness: f64) -> Self {
        let is_current = value.is_some() && service.mode() != Mode::Off;
        Self { value, completeness: if is_current { completeness } else { 0.0 } }
    }
}

pub(super) struct Parts(pub(super) Vec<Indicator>);

impl Parts {
    /// A service without sensors counts records, which are complete.
    pub(super) fn of<'a, K: Kind>(services: Vec<Twin<'a, K>>, value: impl Fn(Twin<'a, K>) -> Option<f64>) -> Self {
        let part = |service: Twin<'a, K>| {
            Indicator::part(service, value(service), service.metric(COMPLETENESS).unwrap_or(100.0))
        };
        Self(services.into_iter().map(part).collect())
    }

    /// Of the parts that have data now.
    pub(super) fn sum(&self) -> Indicator {
        self.with(self.current().reduce(|sum, more| sum + more))
    }

    /// Of the parts that have data now.
    pub(super) fn mean(&self) -> Indicator {
        self.with(mean(self.current()))
    }

    /// The sum of counters. A part without data keeps what it has counted.
    pub(super) fn total(&self) -> Indicator {
        let counted = self.0.iter().filter(|part| part.completeness > 0.0 || part.value != Some(0.0));
        self.with(counted.filter_map(|part| part.value).reduce(|sum, more| sum + more))
    }

    fn current(&self) -> impl Iterator<Item = f64> {
        self.0.iter().filter(|part| part.completeness > 0.0).filter_map(|part| part.value)
    }

    fn with(&self, value: Option<f64>) -> Indicator {
        Indicator { value, completeness: mean(self.0.iter().map(|part| part.completeness)).unwrap_or(0.0) }
    }
}
