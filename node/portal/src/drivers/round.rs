//! What tours and work orders have in common: a list of tasks, and the taps that change their states.

use std::hash::{DefaultHasher, Hash, Hasher as _};

use jiff::Timestamp;
use kvarter_conventions::Point;
use kvarter_routing::StopId;
use maud::Markup;

use crate::{Form, Language};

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
#[derive(Debug, PartialEq)]
pub(super) struct NextTour {
    pub(super) begin: Timestamp,
    pub(super) bins: usize,
    pub(super) length_km: f64,
    /// Otherwise the truck gets its stops through a gateway when its shift begins.
    pub(super) is_binding: bool,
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
    pub(super) verb: &'static str,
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

impl Round {
    /// Changes with anything that the page shows.
    pub(super) fn version(&self, notices: &Markup) -> String {
        let mut hasher = DefaultHasher::new();
        format!("{self:?}").hash(&mut hasher);
        notices.0.hash(&mut hasher);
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
        let is_plausible = (-3_600..7 * 86_400).contains(&now.duration_since(at).as_secs());
        Some(Self { task: StopId(form.text("task").parse().ok()?), state, at: if is_plausible { at } else { now } })
    }
}

impl Refusal {
    pub(super) fn text(&self, language: Language) -> &'static str {
        match self {
            Self::NotYours => language.pick(
                "Not saved, since it is no longer on your list. Please tell the office.",
                "Ikke gemt, da opgaven ikke længere er på din liste. Giv kontoret besked.",
            ),
            Self::Final => language.pick(
                "It is too late to change this here. Please tell the office.",
                "Det er for sent at ændre det her. Giv kontoret besked.",
            ),
            Self::LogbookFull => language.pick(
                "Not saved, since today's logbook is full. Please tell the office.",
                "Ikke gemt, da dagens kørebog er fuld. Giv kontoret besked.",
            ),
        }
    }
}

/// The parts that are not empty, with dots between them.
pub(super) fn dotted(parts: &[&str]) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · ")
}
