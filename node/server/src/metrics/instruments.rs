//! OpenTelemetry instruments that compute their values from the city whenever metrics are collected.

use kvarter_actors::City;
use opentelemetry::KeyValue;
use opentelemetry::metrics::Meter;

/// A value with its labels.
pub(super) type Sample<N> = (Vec<KeyValue>, N);

pub(super) struct Instruments<'a> {
    pub(super) meter: &'a Meter,
    pub(super) city: &'a City,
}

macro_rules! instruments {
    ($($kind:ident: $instrument:ident<$number:ty> in $unit:literal;)*) => {
        impl Instruments<'_> {$(
            pub(super) fn $kind(
                &self,
                name: &'static str,
                description: &'static str,
                sample: impl Fn(&City) -> Vec<Sample<$number>> + Send + Sync + 'static,
            ) {
                let city = self.city.clone();
                let instrument = self.meter.$instrument(name).with_unit($unit).with_description(description);
                let instrument = instrument.with_callback(move |instrument| {
                    sample(&city).iter().for_each(|(labels, value)| instrument.observe(*value, labels));
                });
                instrument.build();
            }
        )*}
    };
}

instruments! {
    gauge: u64_observable_gauge<u64> in "";
    bytes: u64_observable_gauge<u64> in "By";
    seconds: f64_observable_gauge<f64> in "s";
    counter: u64_observable_counter<u64> in "";
    total_seconds: f64_observable_counter<f64> in "s";
}
