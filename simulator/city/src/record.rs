//! Records that the town's people and agencies keep in the cluster: timetables, zones, jobs and titles.
use kvarter_api::v1;

use crate::device::Place;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    /// `districts/{district}/devices/{record}`
    pub(crate) name: String,
    pub(crate) kind: &'static str,
    pub(crate) title: Option<String>,
    pub(crate) place: Option<Place>,
    /// By attribute; lists are JSON.
    pub(crate) content: Vec<(&'static str, v1::Value)>,
}

impl Record {
    pub(crate) fn registration(&self) -> v1::Device {
        let (name, kind) = (self.name.clone(), self.kind.to_owned());
        v1::Device { name, kind, title: self.title.clone(), location: self.place.map(Into::into), ..Default::default() }
    }
}

/// A request that sets these desired values of `twin`, by attribute.
pub fn setting<'a>(twin: &str, values: impl IntoIterator<Item = (&'a str, v1::Value)>) -> v1::PatchDesiredRequest {
    let set = values.into_iter().map(|(attribute, value)| v1::DesiredValue {
        attribute: attribute.to_owned(),
        value: Some(value),
        ..Default::default()
    });
    v1::PatchDesiredRequest { name: twin.to_owned(), set: set.collect(), ..Default::default() }
}
