//! The search for the layout of a device that describes itself, as SunSpec devices do. Pure.

use std::sync::Arc;

use tokio::time::Instant;

use super::image::Image;
use super::line::RequestError;
use super::model::Model;
use crate::observation::Refusal;

pub(crate) trait Search<I: Image> {
    /// Returns what the running search reads next, or `None` if no search is running or it has read everything.
    fn next_block(&self) -> Option<I::Block>;

    fn start_if_due(&mut self, now: Instant);

    fn restart(&mut self);

    /// Handles the result of reading the next block. `silences` is the number of unanswered requests before this one.
    fn take(&mut self, result: Result<I::Reply, RequestError>, silences: u32) -> Result<(), Setback>;

    /// Returns whether the search that has just ended has seen the end of the device's description.
    fn is_complete(&self) -> bool;

    /// Evaluates a search that has ended. `is_in_doubt` means that no layout is known, or that polls no longer find it.
    fn finish(&mut self, is_in_doubt: bool, now: Instant) -> Result<Finding<I>, Refusal>;

    /// Returns the identity that the last search has found, if the device has one.
    fn identity(&self) -> Option<String>;

    /// Returns a warning about the last result, for the device's twin.
    fn remark(&self) -> Option<&'static str>;
}

/// Why a search cannot go on at once.
pub(crate) enum Setback {
    /// The device has answered that it is busy.
    Busy(Refusal),
    Unanswered(RequestError),
}

pub(crate) enum Finding<I: Image> {
    /// Polling continues with the known layout.
    Unchanged,
    /// The result is incomplete, and is accepted only if the next search has the same.
    Unconfirmed,
    Found(Arc<dyn Model<I>>),
}
