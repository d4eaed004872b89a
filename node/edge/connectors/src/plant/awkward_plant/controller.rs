//! The awkward plant: a pump's controller behind a SCADA system, which passes writes on at once and reads by scans.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value as Json;
use tokio::time::Instant;

use crate::named_points::{Dialect, Equipment, Part, PointProtocol, Sample, Site, test_harness};
use crate::observation::Refusal;
use crate::plant::line::{Failure, RequestError};

pub(super) const WATCHDOG: Duration = Duration::from_secs(60);
pub(super) const SHARED_POINTS: &str = "down: {control: {point: Remote}, watchdog: {point: Beat, timeout_s: 60}}\n";
/// The controller keeps a speed in steps of this size.
const STEP: f64 = 2.5;

#[derive(Clone, Copy, Debug)]
pub(super) struct Habits {
    /// How often the SCADA system renews the image from which it answers reads.
    pub(super) scan: Duration,
    /// Whether the pump takes a speed, or only on and off.
    pub(super) has_speed: bool,
    /// The reply to one in this many writes is lost. 0: none is.
    pub(super) lost_reply_every: u32,
}

pub(super) struct Controller {
    pub(super) habits: Habits,
    state: RefCell<State>,
}

pub(super) struct State {
    pub(super) is_cut_off: bool,
    /// Whether another controller answers at the address.
    pub(super) is_swapped: bool,
    pub(super) may_lose_replies: bool,
    pub(super) lost_reply_at: Option<Instant>,
    /// Whether a restart or the watchdog has ever ended remote control.
    pub(super) has_lost_order: bool,
    points: BTreeMap<String, f64>,
    image: BTreeMap<String, f64>,
    scan: Duration,
    scanned_at: Instant,
    fed_at: Instant,
    now: Instant,
    restarts: u32,
    writes: u32,
}

impl Controller {
    pub(super) fn new(habits: Habits, now: Instant) -> Self {
        let state = State {
            is_cut_off: false,
            is_swapped: false,
            may_lose_replies: habits.lost_reply_every > 0,
            lost_reply_at: None,
            has_lost_order: false,
            points: BTreeMap::new(),
            image: BTreeMap::new(),
            scan: habits.scan,
            scanned_at: now,
            fed_at: now,
            now,
            restarts: 0,
            writes: 0,
        };
        Self { habits, state: RefCell::new(state) }
    }

    pub(super) fn state(&self) -> RefMut<'_, State> {
        self.state.borrow_mut()
    }

    fn reach(&self) -> Result<RefMut<'_, State>, RequestError> {
        Some(self.state()).filter(|state| !state.is_cut_off).ok_or_else(no_answer)
    }
}

fn no_answer() -> RequestError {
    RequestError::new(Failure::Timeout, "no answer")
}

impl State {
    fn is_on(&self, point: &str) -> bool {
        self.points.get(point).is_some_and(|value| *value != 0.0)
    }

    pub(super) fn is_remote(&self) -> bool {
        self.is_on("Remote")
    }

    pub(super) fn runs(&self) -> bool {
        self.is_remote() && self.is_on("Order")
    }

    pub(super) fn is_dark(&self) -> bool {
        !self.is_on("Lamp0") && !self.is_on("Lamp1")
    }

    pub(super) fn switch_to_local(&mut self) {
        self.points.remove("Remote");
    }

    pub(super) fn clear_order(&mut self) {
        self.points.remove("Order");
    }

    pub(super) fn restart(&mut self) {
        self.has_lost_order = true;
        self.points.clear();
        self.image.clear();
        self.restarts += 1;
    }

    pub(super) fn advance(&mut self, now: Instant) {
        self.now = now;
        if now >= self.fed_at + WATCHDOG {
            self.has_lost_order |= self.is_remote();
            self.points.remove("Remote");
        }
        if now >= self.scanned_at + self.scan {
            self.scanned_at = now;
            self.image.clone_from(&self.points);
        }
    }
}

impl PointProtocol for Controller {
    const DIALECT: Dialect = test_harness::DIALECT;
    const TAKES_TURNS: bool = false;

    type Point = String;
    type Server = ();

    fn parse_point(text: &str) -> Result<String, Refusal> {
        Ok(text.to_owned())
    }

    fn site(&self, address: &str) -> Result<Site<()>, Refusal> {
        Ok(Site { server: (), url: "test://plant".to_owned(), tag: address.to_owned() })
    }

    async fn read(&self, (): &(), points: &[(&String, Part)], _: Duration) -> Result<Vec<Sample>, RequestError> {
        let state = self.reach()?;
        let shown = |point: &String| state.image.get(point).filter(|_| !state.is_swapped).copied().unwrap_or(0.0);
        Ok(points.iter().map(|(point, _)| Sample::Good(shown(point).into())).collect())
    }

    async fn write(&self, (): &(), (point, _): (&String, Part), value: &Json, _: Duration) -> Result<(), RequestError> {
        let mut state = self.reach()?;
        assert!(!state.is_swapped, "other equipment is written");
        let mut number = value.as_f64().or_else(|| value.as_bool().map(f64::from)).unwrap();
        if point == "Order" && self.habits.has_speed {
            number = (number / STEP).round() * STEP;
        }
        let before = state.points.insert(point.clone(), number);
        if point == "Beat" && before != Some(number) {
            state.fed_at = state.now;
        }
        state.writes += 1;
        if state.may_lose_replies && state.writes.is_multiple_of(self.habits.lost_reply_every) {
            state.lost_reply_at = Some(state.now);
            return Err(no_answer());
        }
        Ok(())
    }

    async fn equipment(&self, (): &(), _: Duration) -> Result<Equipment, RequestError> {
        let state = self.reach()?;
        let identity = if state.is_swapped { "device 2" } else { "device 1" };
        Ok(Equipment { identity: Some(identity.to_owned()), started: Some(state.restarts.to_string()) })
    }
}
