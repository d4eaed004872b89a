//! One gateway stream of a player. Its tasks send and receive, so that the stage never waits.
use std::sync::Arc;
use std::time::Duration;

use kvarter_api::{
    Client, CommandLedger, GatewayEvent, GatewayEvents, GatewayOptions, GatewayStream, SendError, StreamTotals,
};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::outbox::{Outbox, Parcel};
use crate::enroll::{EnrollError, open_attached};

/// Buffered parcels between stage and speaker: enough that the speaker never waits for the stage's next tick.
const PARCELS_MAX: usize = 4;
/// How far the devices' clocks may deviate from the cluster's: the limit that nodes have among themselves.
const CLOCK_BOUND: Duration = Duration::from_millis(500);

/// The tasks of all gateways of a player.
#[derive(Debug, Default)]
pub(super) struct GatewayTasks {
    /// End when their channels close.
    pub(super) speakers: JoinSet<()>,
    /// End with their streams.
    pub(super) listeners: JoinSet<()>,
}

/// A gateway whose tasks are running.
#[derive(Debug)]
pub(super) struct PlayerGateway {
    pub(super) outbox: Outbox,
    pub(super) commands: CommandLedger,
    stream: Arc<GatewayStream>,
    parcels: mpsc::Sender<Parcel>,
}

impl PlayerGateway {
    /// Opens a stream and attaches the devices `names` under their aliases. Starts the speaker and the listener, which
    /// sends events to `forward_tx` with the gateway's `number`.
    pub(super) async fn open(
        client: &Client,
        names: &[String],
        number: usize,
        forward_tx: mpsc::Sender<(usize, GatewayEvent)>,
        tasks: &mut GatewayTasks,
    ) -> Result<Self, EnrollError> {
        let (stream, events, _shards) = open_attached(client, GatewayOptions::default(), names).await?;
        let (parcels_tx, parcels) = mpsc::channel(PARCELS_MAX);
        let outbox = Outbox::new(stream.batch_readings_max() as usize);
        let stream = Arc::new(stream);
        tasks.speakers.spawn(speak(Arc::clone(&stream), parcels));
        tasks.listeners.spawn(listen(number, events, forward_tx));
        Ok(Self { outbox, commands: CommandLedger::new(CLOCK_BOUND), stream, parcels: parcels_tx })
    }

    /// Passes on as many parcels as the speaker accepts now.
    pub(super) fn flush(&mut self) {
        while let Ok(place) = self.parcels.try_reserve() {
            match self.outbox.next_parcel() {
                Some(parcel) => place.send(parcel),
                None => return,
            }
        }
    }

    pub(super) fn totals(&self) -> StreamTotals {
        self.stream.totals()
    }

    /// Whether everything that was added has been sent and has its outcome.
    pub(super) fn is_settled(&self) -> bool {
        let totals = self.totals();
        let is_idle = self.parcels.capacity() == PARCELS_MAX && totals.acknowledged == totals.sent;
        is_idle && self.outbox.is_empty() && totals.sent == self.outbox.readings_taken()
    }

    /// The stream, which can be closed once the speaker has ended.
    pub(super) fn into_stream(self) -> Arc<GatewayStream> {
        self.stream
    }
}

/// Sends parcels in order until the stage closes the channel or the stream ends, which the listener reports.
async fn speak(stream: Arc<GatewayStream>, mut parcels: mpsc::Receiver<Parcel>) {
    while let Some(parcel) = parcels.recv().await {
        let sent: Result<(), SendError> = match parcel {
            Parcel::Readings(readings) => stream.send(readings).await.map(|_sequence| ()),
            Parcel::Acknowledgement(acknowledgement) => stream.acknowledge(acknowledgement).await,
        };
        if let Err(ended) = sent {
            tracing::debug!(error = %ended, "the speaker of a gateway stream ends");
            return;
        }
    }
}

async fn listen(number: usize, mut events: GatewayEvents, forward_tx: mpsc::Sender<(usize, GatewayEvent)>) {
    while let Some(event) = events.next().await {
        if forward_tx.send((number, event)).await.is_err() {
            return;
        }
    }
}
