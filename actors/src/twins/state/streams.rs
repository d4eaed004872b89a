//! Streams of gateways: their client, their node and their accepted readings. Distributed over pages by a hash of their
//! id.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kvarter_access::Rights;
use kvarter_cluster::{DamagedBytes, NodeId, PageContent};
use xxhash_rust::xxh3::xxh3_64;

use crate::twins::state::page;
use crate::{ConnectionNumber, DeviceNumber, StreamId, message};

const PAGES: u64 = 64;

/// The number of the page of the shard's state in which a gateway stream is stored.
pub(crate) fn page_of(stream: StreamId) -> u32 {
    (xxh3_64(&stream.0.to_be_bytes()) % PAGES) as u32
}

/// A shard's record of a stream.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Stream {
    /// The subject of the client that opened the stream. Only this client may resume it.
    pub client: Arc<str>,
    /// The client's permissions at its last connection, which decide for which devices it may report. `None` allows
    /// all.
    pub(crate) rights: Option<Arc<Rights>>,
    /// Whether the gateway can hand devices back to their local control, as it stated at its last connection.
    pub(crate) hand_back: message::HandBack,
    /// The name that the gateway goes by: see `OpenStream.gateway`. Releases before 0.3.0 stored none.
    pub(crate) gateway: Arc<str>,
    /// Whether the gateway is a connector that follows changes of its bindings.
    pub(crate) is_connector: bool,
    /// The node with the stream's connection, or with the last one.
    pub node: NodeId,
    /// The connection that last opened or closed the stream.
    pub connection: ConnectionNumber,
    /// When the stream's id was issued, microseconds since 1970.
    pub issued_us: i64,
    /// Whether the stream has a connection.
    pub is_open: bool,
    /// When the stream was last opened, moved or closed.
    pub state_us: i64,
    /// When the stream was opened or last sent readings.
    pub used_us: i64,
    pub totals: message::StreamTotals,
    /// Devices that are attached to this stream, and possibly to others. Derived from the twins.
    pub devices: Arc<BTreeSet<DeviceNumber>>,
    /// Names of devices that were retired while they were attached to this stream. The next devices with these names
    /// are attached too.
    pub(crate) retired: Arc<BTreeSet<String>>,
}

impl Stream {
    pub(crate) fn rights(&self) -> &Rights {
        Rights::or_unrestricted(self.rights.as_deref())
    }
}

#[derive(Clone, Default)]
pub(crate) struct StreamsPage {
    pub(crate) streams: BTreeMap<StreamId, Stream>,
}

impl StreamsPage {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DamagedBytes> {
        let decoded = page::decode(bytes, |page: &message::StreamsPage| page.format)?;
        let streams = decoded.streams.into_iter().map(from_record).collect::<Result<_, _>>()?;
        Ok(Self { streams })
    }
}

impl PageContent for StreamsPage {
    fn encode(&self, buffer: &mut Vec<u8>) {
        let streams = self.streams.iter().map(|(id, stream)| to_record(*id, stream)).collect();
        page::append(&message::StreamsPage { format: page::FORMAT, streams }, buffer);
    }
}

fn to_record(id: StreamId, stream: &Stream) -> message::StreamRecord {
    message::StreamRecord {
        stream: id.to_message(),
        client: stream.client.to_string(),
        rights: stream.rights.as_deref().cloned(),
        hand_back: stream.hand_back.into(),
        gateway: stream.gateway.to_string(),
        is_connector: stream.is_connector,
        node: stream.node.0,
        issued_us: stream.issued_us,
        open: stream.is_open,
        state_us: stream.state_us,
        used_us: stream.used_us,
        sequence: stream.totals.sequence,
        stored: stream.totals.stored,
        late: stream.totals.late,
        duplicate: stream.totals.duplicate,
        rejected: stream.totals.rejected,
        connection: stream.connection.0,
        retired: stream.retired.iter().cloned().collect(),
    }
}

fn from_record(record: message::StreamRecord) -> Result<(StreamId, Stream), DamagedBytes> {
    let id = StreamId::from_message(&record.stream).ok_or_else(|| page::damaged("stream id without 16 bytes"))?;
    let stream = Stream {
        hand_back: record.hand_back(),
        client: record.client.into(),
        gateway: record.gateway.into(),
        is_connector: record.is_connector,
        rights: record.rights.map(Arc::new),
        node: NodeId(record.node),
        connection: ConnectionNumber(record.connection),
        issued_us: record.issued_us,
        is_open: record.open,
        state_us: record.state_us,
        used_us: record.used_us,
        totals: message::StreamTotals {
            sequence: record.sequence,
            stored: record.stored,
            late: record.late,
            duplicate: record.duplicate,
            rejected: record.rejected,
        },
        devices: Arc::default(),
        retired: Arc::new(record.retired.into_iter().collect()),
    };
    Ok((id, stream))
}
