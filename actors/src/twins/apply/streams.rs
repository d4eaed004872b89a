//! Applies the facts about gateway streams and their sessions to a shard's state.

use std::sync::Arc;

use kvarter_cluster::{LogIndex, NodeId};

use crate::twins::state::commands::Moment;
use crate::twins::state::{Stream, page, streams, twins};
use crate::{ConnectionNumber, DeviceNumber, ShardState, StreamId, message};

/// Maximum number of streams that a device stays attached to, in addition to its latest stream.
const EARLIER_SESSIONS_MAX: usize = 7;

/// Maximum number of retired devices whose names a stream remembers.
const RETIRED_MAX: usize = 1_000;

impl ShardState {
    pub(super) fn apply_stream_opened(&mut self, moment: Moment, fact: &message::StreamOpened) {
        let Some(id) = StreamId::from_message(&fact.stream) else { return };
        let page = self.streams.page_mut(streams::page_of(id), moment.index);
        let stream = page.streams.entry(id).or_insert_with(|| Stream {
            client: fact.client.as_str().into(),
            issued_us: fact.issued_us,
            ..Stream::default()
        });
        if !stream.is_open || stream.node != NodeId(fact.node) {
            stream.state_us = moment.time_us;
        }
        stream.is_open = true;
        stream.rights = fact.rights.clone().map(Arc::new);
        stream.hand_back = fact.hand_back();
        stream.gateway = fact.gateway.as_str().into();
        stream.is_connector = fact.is_connector;
        stream.node = NodeId(fact.node);
        stream.connection = ConnectionNumber(fact.connection);
        stream.used_us = moment.time_us;
    }

    pub(super) fn apply_sessions_opened(&mut self, moment: Moment, fact: &message::SessionsOpened) {
        let Some(id) = StreamId::from_message(&fact.stream).filter(|id| self.stream(*id).is_some()) else { return };
        for number in fact.device.iter().copied().map(DeviceNumber) {
            let Some(twin) = self.twin(number).filter(|twin| !twin.identity.is_retired) else { continue };
            let name = twin.identity.name.clone();
            let others: Vec<_> = twin.sessions().filter(|other| *other != id).collect();
            // The device can be detached from closed streams, since a stream attaches its devices again when it is
            // resumed.
            let is_kept = |other: &StreamId| fact.keeps_earlier && self.stream(*other).is_some_and(|it| it.is_open);
            let mut earlier: Vec<_> = others.iter().copied().filter(is_kept).collect();
            earlier.drain(..earlier.len().saturating_sub(EARLIER_SESSIONS_MAX));
            for other in others.into_iter().filter(|other| !earlier.contains(other)) {
                self.set_attached(other, number, false, moment.index);
            }
            self.set_attached(id, number, true, moment.index);
            self.set_retired(id, &name, false, moment.index);
            earlier.push(id);
            self.set_sessions(number, earlier, moment.time_us, moment.index);
            self.raise_version(number, moment.index);
        }
    }

    pub(super) fn apply_stream_closed(&mut self, moment: Moment, fact: &message::StreamClosed) {
        let id = StreamId::from_message(&fact.stream);
        let Some(stream) = id.and_then(|id| self.stream_mut(id, moment.index)) else { return };
        let connection = ConnectionNumber(fact.connection);
        let is_counted = connection != ConnectionNumber::UNCOUNTED;
        if stream.is_open && (is_counted || stream.node == NodeId(fact.node)) {
            stream.is_open = false;
            stream.state_us = moment.time_us;
        }
        if is_counted {
            stream.connection = connection;
        }
    }

    pub(super) fn apply_stream_expired(&mut self, moment: Moment, fact: &message::StreamExpired) {
        let Some(id) = StreamId::from_message(&fact.stream).filter(|id| self.stream(*id).is_some()) else { return };
        let Some(stream) = self.streams.page_mut(streams::page_of(id), moment.index).streams.remove(&id) else {
            return;
        };
        let header = self.header_mut(moment.index);
        header.streams_expired_us = header.streams_expired_us.max(stream.issued_us);
        let lost_us = if stream.is_open { moment.time_us } else { stream.state_us };
        for number in stream.devices.iter() {
            self.end_session(id, *number, lost_us, moment.index);
        }
    }

    pub(super) fn apply_sessions_closed(&mut self, moment: Moment, fact: &message::SessionsClosed) {
        let Some(id) = StreamId::from_message(&fact.stream) else { return };
        for number in fact.device.iter().copied().map(DeviceNumber) {
            self.set_attached(id, number, false, moment.index);
            self.end_session(id, number, moment.time_us, moment.index);
        }
    }

    fn end_session(&mut self, stream: StreamId, device: DeviceNumber, lost_us: i64, index: LogIndex) {
        let Some(twin) = self.twin(device) else { return };
        let others = twin.sessions().filter(|other| *other != stream).collect();
        let was_last = twin.last_session() == Some(stream);
        let session_us = if was_last { twin.session_us.max(lost_us) } else { twin.session_us };
        self.set_sessions(device, others, session_us, index);
    }

    fn set_sessions(&mut self, device: DeviceNumber, streams: Vec<StreamId>, session_us: i64, index: LogIndex) {
        let (number, slot) = page::place(device.0, twins::PER_PAGE);
        self.twins.page_mut(number, index).set_sessions(slot, streams, session_us);
    }

    /// Adds `device` to, or removes it from, the set of devices attached to `stream`. That set is derived from the
    /// twins.
    pub(crate) fn set_attached(&mut self, stream: StreamId, device: DeviceNumber, is_attached: bool, index: LogIndex) {
        if self.stream(stream).is_some_and(|stream| stream.devices.contains(&device) != is_attached)
            && let Some(stream) = self.stream_mut(stream, index)
        {
            let devices = Arc::make_mut(&mut stream.devices);
            _ = if is_attached { devices.insert(device) } else { devices.remove(&device) };
        }
    }

    /// Records whether the device with this name was retired while it was attached to `stream`.
    pub(super) fn set_retired(&mut self, stream: StreamId, name: &str, is_retired: bool, index: LogIndex) {
        let may_change =
            |it: &Stream| if is_retired { it.retired.len() < RETIRED_MAX } else { it.retired.contains(name) };
        if self.stream(stream).is_some_and(may_change)
            && let Some(stream) = self.stream_mut(stream, index)
        {
            let retired = Arc::make_mut(&mut stream.retired);
            _ = if is_retired { retired.insert(name.to_owned()) } else { retired.remove(name) };
        }
    }

    /// Returns the stream for modification. Checks first that it exists, so that an unknown id does not create a page.
    pub(super) fn stream_mut(&mut self, id: StreamId, index: LogIndex) -> Option<&mut Stream> {
        self.stream(id)?;
        self.streams.page_mut(streams::page_of(id), index).streams.get_mut(&id)
    }
}
