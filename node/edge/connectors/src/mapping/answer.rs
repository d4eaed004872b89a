//! Converts the answer of a web API, which has no topic, to observations.

use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value as Json;

use super::Mapping;
use super::up::{Context, Element};
use crate::observation::{Observation, Refusal, listed};
use crate::values::number;

/// Which rows are refused if the mapping's own `time` finds no value in them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Untimed {
    /// None: the details of devices need no time.
    Accepted,
    /// Those in which the time is `null`. The time of the poll would make a dead device look alive.
    RefusedIfNull,
    /// All: the rows of a window are from the past, so the time of the poll would be wrong for them.
    Refused,
}

impl Mapping {
    /// Counts the rows of `answer`. Returns `None` if it has `null` in place of their list.
    pub(crate) fn rows_in(&self, answer: &Json) -> Result<Option<usize>, Refusal> {
        if answer.pointer(self.list_pointer()) == Some(&Json::Null) {
            return Ok(None);
        }
        self.elements(answer).map(|rows| Some(rows.len()))
    }

    /// Whether the whole `answer` would be read as one row, and that names no device.
    pub(crate) fn is_row_without_device(&self, answer: &Json) -> bool {
        let ctx = Context { parts: Vec::new(), now: Timestamp::UNIX_EPOCH, wrong_time: None };
        self.file.each.is_none() && self.device(Element { own: answer, outer: None }, &ctx).is_err()
    }

    /// Converts the `count` rows of `answer`, and takes them out of it, so that both forms are not in memory at once.
    /// The first row stays, since the others may refer to it.
    pub(crate) fn observe_rows(
        &self,
        answer: &mut Json,
        count: usize,
        untimed: Untimed,
        now: Timestamp,
    ) -> Vec<Result<Observation, Refusal>> {
        let mut ctx = Context { parts: Vec::new(), now, wrong_time: None };
        let mut rows = Vec::with_capacity(count);
        for index in 0..count {
            let Some(own) = self.elements(answer).ok().and_then(|rows| rows.get(index)) else { break };
            let element = Element { own, outer: self.file.each.is_some().then_some(&*answer) };
            let row = self.observe(element, &mut ctx).transpose();
            rows.extend(row.map(|row| self.check_time(row?, element, untimed)));
            if let Some(row) = answer.pointer_mut(self.list_pointer()).and_then(|list| list.get_mut(index))
                && index > 0
            {
                *row = Json::Null;
            }
        }
        rows
    }

    /// How long `answer` stays valid, if it says so.
    pub(crate) fn ttl_of(&self, answer: &Json) -> Option<Duration> {
        Duration::try_from_secs_f64(number(answer.pointer(&self.file.ttl.as_ref()?.0)?)?).ok()
    }

    fn list_pointer(&self) -> &str {
        self.file.each.as_ref().map_or("", |each| each.0.as_str())
    }

    fn check_time(&self, mut row: Observation, element: Element<'_>, untimed: Untimed) -> Result<Observation, Refusal> {
        row.fields.shrink_to_fit();
        if row.time.is_some() || row.is_offline().is_some() || !self.changes("time") {
            return Ok(row);
        }
        let pointers = || self.file.time.iter().flat_map(|key| &key.0).map(|pointer| pointer.0.as_str());
        let is_null =
            |pointer| is_null_at(element.own, pointer) || element.outer.is_some_and(|it| is_null_at(it, pointer));
        match untimed {
            Untimed::Accepted => Ok(row),
            _ if pointers().any(is_null) => Err(format!("the time of `{}` is null", row.address.id)),
            Untimed::RefusedIfNull => Ok(row),
            Untimed::Refused => Err(format!("it has no time at `{}`: check `time` in the mapping", listed(pointers()))),
        }
    }
}

/// Whether the value at `pointer`, or an object that would contain it, is `null`.
fn is_null_at(json: &Json, pointer: &str) -> bool {
    let mut enclosing = std::iter::successors(Some(pointer), |pointer| Some(pointer.rsplit_once('/')?.0));
    enclosing.find_map(|pointer| json.pointer(pointer)).is_some_and(Json::is_null)
}
