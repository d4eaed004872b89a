//! Records that the town's people and agencies keep in the cluster: timetables, zones, jobs and titles.
use kvarter_api::v1::{self, value::Kind};

use crate::device::Place;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Record {
    /// `districts/{district}/devices/{record}`
    pub(crate) name: String,
    pub(crate) kind: &'static str,
    pub(crate) title: Option<String>,
    pub(crate) place: Option<Place>,
    /// By attribute; lists are JSON.
    pub(crate) content: Vec<(&'static str, Kind)>,
}

impl Record {
    pub(crate) fn registration(&self) -> v1::Device {
        let (name, kind) = (self.name.clone(), self.kind.to_owned());
        v1::Device { name, kind, title: self.title.clone(), location: self.place.map(Into::into), ..Default::default() }
    }

    pub(crate) fn patch(&self) -> v1::PatchDesiredRequest {
        let set = self.content.iter().map(|(attribute, kind)| v1::DesiredValue {
            attribute: (*attribute).to_owned(),
            value: Some(v1::Value { kind: Some(kind.clone()) }),
            ..Default::default()
        });
        v1::PatchDesiredRequest { name: self.name.clone(), set: set.collect(), ..Default::default() }
    }
}

pub(crate) fn text(text: impl Into<String>) -> Kind {
    Kind::Text(text.into())
}

pub(crate) fn integer(integer: impl Into<i64>) -> Kind {
    Kind::Integer(integer.into())
}
