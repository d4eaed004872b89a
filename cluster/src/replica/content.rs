//! The typed state of a replica. Only this module knows the state machine's type. Raft, checkpoints and snapshots use
//! [`AnyContent`], so they are compiled only once.

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};

use crate::{DamagedBytes, LogIndex, Page, PageId, StateMachine, Timestamp, View};

/// Limits for the cache of decoded entries that serves readers of the feed: their number, and their payload bytes.
const RECENT_ENTRIES_MAX: usize = 1024;
const RECENT_BYTES_MAX: usize = 4 << 20;

/// The state of a state machine of any type. Immutable.
pub(crate) trait AnyState: Any + Send + Sync {
    fn pages(&self) -> Vec<Page>;
    /// Returns a copy of this state for a restored cluster, whose log continues after `index`.
    fn inherited(&self, index: LogIndex) -> Arc<dyn AnyState>;
}

impl<S: StateMachine> AnyState for S {
    fn pages(&self) -> Vec<Page> {
        StateMachine::pages(self)
    }

    fn inherited(&self, index: LogIndex) -> Arc<dyn AnyState> {
        let mut state = self.clone();
        state.inherit(index);
        Arc::new(state)
    }
}

pub(crate) type Pages<'a> = dyn Iterator<Item = (PageId, Bytes)> + 'a;
pub(crate) type Payloads<'a> = dyn Iterator<Item = (LogIndex, Bytes)> + 'a;

/// A [`Content`] of any type.
pub(crate) trait AnyContent: Any + Send + Sync {
    /// Applies a committed payload.
    fn apply(&self, index: LogIndex, payload: &Bytes) -> Result<(), DamagedBytes>;
    /// Advances the applied index to `index`, also for entries that do not change the state.
    fn advance(&self, index: LogIndex);
    /// The state and its index.
    fn state(&self) -> (LogIndex, Arc<dyn AnyState>);
    /// Decodes a state of the same type, and applies the payloads committed after it. Leaves `self` unchanged.
    fn restore(&self, pages: &mut Pages<'_>, behind: &mut Payloads<'_>) -> Result<Arc<dyn AnyState>, DamagedBytes>;
    /// Replaces the state with one of the same type, from [`AnyContent::restore`] or [`AnyContent::state`].
    fn replace(&self, index: LogIndex, state: Arc<dyn AnyState>);
    fn read_by_all(&self) -> Option<LogIndex>;
    fn last_time(&self) -> Option<Timestamp>;
}

/// The current view of a replica's state, and a cache of the newest decoded entries for the feed.
pub(crate) struct Content<S: StateMachine> {
    view: RwLock<Arc<View<S>>>,
    recent: Mutex<Recent<S>>,
}

struct Recent<S: StateMachine> {
    entries: VecDeque<(LogIndex, Arc<S::Entry>, usize)>,
    bytes: usize,
    /// `entries` has every applied entry after this log index, except Raft's own entries, which have no payload.
    after: LogIndex,
}

/// Cached entries with their log indexes, and the index up to which none is missing.
pub(crate) type Recents<S> = (Vec<(LogIndex, Arc<<S as StateMachine>::Entry>)>, LogIndex);

impl<S: StateMachine> Content<S> {
    pub(crate) fn new(applied: LogIndex, state: S) -> Self {
        let recent = Recent { entries: VecDeque::new(), bytes: 0, after: applied };
        Self { view: RwLock::new(Arc::new(View { applied, state })), recent: Mutex::new(recent) }
    }

    pub(crate) fn view(&self) -> Arc<View<S>> {
        Arc::clone(&self.view.read())
    }

    /// Returns the cached entries after `after` and up to `applied`, and the log index up to which the result is
    /// complete. Returns `None` if some of these entries have already left the cache.
    pub(crate) fn recent(&self, after: LogIndex, applied: LogIndex, entries_max: usize) -> Option<Recents<S>> {
        let recent = self.recent.lock();
        if after < recent.after {
            return None;
        }
        let behind = |upto: LogIndex| recent.entries.partition_point(|(index, _, _)| *index <= upto);
        let entries: Vec<_> = recent
            .entries
            .range(behind(after)..behind(applied.max(after)))
            .take(entries_max)
            .map(|(index, entry, _)| (*index, Arc::clone(entry)))
            .collect();
        let through = match entries.last() {
            Some((index, _)) if entries.len() == entries_max => *index,
            _ => applied,
        };
        Some((entries, through.max(after)))
    }
}

impl<S: StateMachine> AnyContent for Content<S> {
    fn apply(&self, index: LogIndex, payload: &Bytes) -> Result<(), DamagedBytes> {
        let entry = S::decode(payload)?;
        {
            let mut view = self.view.write();
            let view = Arc::make_mut(&mut view);
            view.state.apply(index, &entry);
            view.applied = index;
        }
        let mut recent = self.recent.lock();
        recent.bytes += payload.len();
        recent.entries.push_back((index, Arc::new(entry), payload.len()));
        while recent.entries.len() > RECENT_ENTRIES_MAX || recent.bytes > RECENT_BYTES_MAX {
            let Some((index, _, bytes)) = recent.entries.pop_front() else { break };
            recent.bytes -= bytes;
            recent.after = index;
        }
        Ok(())
    }

    fn advance(&self, index: LogIndex) {
        if self.view.read().applied != index {
            Arc::make_mut(&mut self.view.write()).applied = index;
        }
    }

    fn state(&self) -> (LogIndex, Arc<dyn AnyState>) {
        let view = self.view();
        (view.applied, Arc::new(view.state.clone()))
    }

    fn restore(&self, pages: &mut Pages<'_>, behind: &mut Payloads<'_>) -> Result<Arc<dyn AnyState>, DamagedBytes> {
        let mut state = S::restore(pages)?;
        for (index, payload) in behind {
            state.apply(index, &S::decode(&payload)?);
        }
        Ok(Arc::new(state))
    }

    fn replace(&self, index: LogIndex, state: Arc<dyn AnyState>) {
        let state: Arc<dyn Any + Send + Sync> = state;
        let state = state.downcast::<S>().expect("a replica's state has one type");
        *self.view.write() = Arc::new(View { applied: index, state: Arc::unwrap_or_clone(state) });
        *self.recent.lock() = Recent { entries: VecDeque::new(), bytes: 0, after: index };
    }

    fn read_by_all(&self) -> Option<LogIndex> {
        self.view().state.read_by_all()
    }

    fn last_time(&self) -> Option<Timestamp> {
        self.view().state.last_time()
    }
}
