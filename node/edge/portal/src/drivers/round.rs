//! What tours and work orders have in common: a list of tasks, and the taps that change their states.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use jiff::Timestamp;
use kvarter_control::{Attribute, Kind, Text};
use kvarter_conventions::Point;
use kvarter_conventions::time::{DAY_S, HOUR_S};
use kvarter_records::Record;
use kvarter_records::sentences::Sentences;
use kvarter_routing::StopId;
use maud::Html;

use crate::{Form, Language, text};

/// Its texts are in the visitor's language.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) title: String,
    /// A tour has an order and a route; work orders have neither.
    pub(super) is_tour: bool,
    pub(super) end: Option<Timestamp>,
    /// Where the vehicle was last seen.
    pub(super) position: Option<Point>,
    /// Stops of today that have left the tour when it was planned again.
    pub(super) earlier: usize,
    pub(super) tasks: Vec<Task>,
    pub(super) next: Option<NextTour>,
}

/// A tour that is planned, but is not the present one.
#[derive(Debug)]
pub(super) struct NextTour {
    pub(super) begin: Timestamp,
    pub(super) bins: usize,
    pub(super) length_km: f64,
    /// Otherwise the truck gets its stops through a gateway when its shift begins.
    pub(super) is_binding: bool,
    /// They cannot be marked yet. Empty while the tour is being replaced.
    pub(super) tasks: Vec<Task>,
}

#[derive(Debug, Default)]
pub(super) struct Task {
    /// Never an index, so a late tap cannot reach another task.
    pub(super) id: StopId,
    /// The bin or job; empty if there is none.
    pub(super) subject: String,
    pub(super) title: String,
    pub(super) detail: String,
    /// On the button for [`State::Done`].
    pub(super) verb: String,
    pub(super) place: Option<Point>,
    pub(super) time: Option<Timestamp>,
    pub(super) level_percent: Option<f64>,
    pub(super) state: State,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Open,
    Done,
    Inaccessible,
}

/// Asks for a state. An undo asks for [`State::Open`].
#[derive(Clone, Copy)]
pub(super) struct Tap {
    pub(super) task: StopId,
    pub(super) state: State,
    /// By the phone's clock, and the same when the tap is sent again.
    pub(super) at: Timestamp,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    NotYours,
    Final,
    LogbookFull,
}

/// Of a job or a work order.
#[derive(Default)]
pub(super) struct Description {
    text: String,
    is_by_service: bool,
}

impl Description {
    pub(super) fn of<K: Kind>(record: &Record<'_, K>, attribute: Attribute<K, Text>) -> Self {
        Self { text: record.text(attribute).to_owned(), is_by_service: record.is_by_service(attribute) }
    }

    /// What people have written stays as it is.
    pub(super) fn shown(&self, sentences: Sentences<'_>) -> String {
        if self.is_by_service { sentences.translate(&self.text) } else { self.text.clone() }
    }
}

impl Round {
    /// Changes with anything that the page shows.
    pub(super) fn version(&self, notices: &Html) -> String {
        let mut hasher = DefaultHasher::new();
        format!("{self:?}").hash(&mut hasher);
        notices.clone().into_string().hash(&mut hasher);
        format!("{:x}", hasher.finish())
    }
}

impl State {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Done => "done",
            Self::Inaccessible => "inaccessible",
        }
    }
}

impl Tap {
    pub(super) fn read(form: &Form, now: Timestamp) -> Option<Self> {
        let state =
            [State::Open, State::Done, State::Inaccessible].into_iter().find(|it| it.name() == form.text("state"))?;
        let at = Timestamp::from_millisecond(form.text("at").parse().ok()?).ok()?;
        // A clock that is days off would hide the task.
        let is_plausible = (-HOUR_S..7 * DAY_S).contains(&now.duration_since(at).as_secs());
        Some(Self { task: StopId(form.text("task").parse().ok()?), state, at: if is_plausible { at } else { now } })
    }
}

impl Refusal {
    pub(super) fn text(&self, language: Language) -> String {
        match self {
            Self::NotYours => text!(language, "portal-drivers-refused-not-yours"),
            Self::Final => text!(language, "portal-drivers-refused-final"),
            Self::LogbookFull => text!(language, "portal-drivers-refused-logbook-full"),
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;
    use kvarter_languages::test_harness::language;
    use kvarter_records::catalog::Kinds;
    use kvarter_records::translation::test_harness::kind;

    use super::*;

    #[test]
    fn only_the_descriptions_of_services_are_translated() {
        let kinds = Kinds::new([kind("sharing")]);
        let shown = |is_by_service| {
            let description = Description { text: "Move 3 bicycles.".to_owned(), is_by_service };
            description.shown(Sentences::without_twins(language("da"), &kinds, &TimeZone::UTC))
        };
        assert_eq!([true, false].map(shown), ["Flyt 3 cykler.", "Move 3 bicycles."]);
    }
}
