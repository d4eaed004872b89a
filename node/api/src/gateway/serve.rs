//! The loop of one connection: sends requests and frames and reads responses, each only while there is capacity for the
//! results.

use std::pin::pin;
use std::time::Duration;

use tokio::sync::mpsc::{Permit, Sender};
use tokio::time::{Instant, sleep_until};

use super::attachments::{ATTACH_DEVICES_MAX, AttachReply, UnexpectedAnswer};
use super::connection::Connection;
use super::driver::{Driver, End, Request};
use super::event::GatewayEvent;
use super::frame::Frame;
use super::lock;
use super::window::InvalidAcknowledgement;
use crate::error::ApiError;
use crate::v1::connect_response::Message;
use crate::v1::{Attachment, ConnectResponse, ReadingsAcknowledged};

/// Time for open acknowledgements when the stream moves or is closed.
const LEAVE_DEADLINE: Duration = Duration::from_secs(5);

/// While this many urgent frames wait, no further request is taken. After a loss there may be more: one for each 10,000
/// devices.
const URGENT_MAX: usize = 64;

/// How a connection that accepts no more requests will end, and until when it stays open.
type Leaving = Option<(End, Instant)>;

fn leave(end: End) -> Leaving {
    Some((end, Instant::now() + LEAVE_DEADLINE))
}

/// A response that the protocol does not allow: the counters are no longer reliable.
#[derive(Debug, thiserror::Error)]
enum BrokenContract {
    #[error(transparent)]
    Acknowledgement(#[from] InvalidAcknowledgement),
    #[error(transparent)]
    Attachment(#[from] UnexpectedAnswer),
    #[error("a stream is opened once")]
    OpenedTwice,
}

impl Driver {
    /// Runs `connection` to its end.
    pub(super) async fn serve(&mut self, connection: &mut Connection) -> End {
        let mut leaving: Leaving = None;
        let mut is_writable = true;
        self.progress_at = Instant::now();
        let client = self.client.clone();
        let mut gate_closed = pin!(client.gate_closed());
        // Set again only when it has passed, since each acknowledgement postpones the time.
        let mut silence = pin!(sleep_until(self.progress_at + self.ack_timeout));
        loop {
            // `select!` may prefer a frame to the gate.
            if let Err(error) = client.check_gate() {
                return End::Lost(error);
            }
            let is_closing = matches!(leaving, Some((End::Closed, _)));
            let is_moving = leaving.is_some() && !is_closing;
            let has_frame = !is_moving && (!self.urgent.is_empty() || self.window.has_unsent());
            let is_waiting = self.window.has_waiting();
            if !is_waiting {
                self.progress_at = Instant::now();
            }
            if is_moving && !is_waiting {
                return end_of_responses(leaving);
            }
            if is_closing && !has_frame {
                connection.to_node = None;
            }
            // Cheaper than a further round of `select!`.
            if has_frame && let Some(Ok(place)) = connection.to_node.as_ref().map(Sender::try_reserve) {
                self.send_next(place);
                continue;
            }
            let silent_at = self.progress_at + self.ack_timeout;
            if silent_at < silence.deadline() {
                silence.as_mut().reset(silent_at);
            }
            let leave_at = leaving.as_ref().map_or(silent_at, |(_, deadline)| *deadline);
            tokio::select! {
                error = &mut gate_closed => return End::Lost(error),
                writable = writable(connection.to_node.as_ref()), if has_frame && is_writable => match writable {
                    Some(place) => self.send_next(place),
                    // The node's last response has the reason.
                    None => is_writable = false,
                },
                () = self.outbox.flush(), if !self.outbox.is_empty() => {}
                response = connection.from_node.message(), if self.outbox.has_capacity() => match response {
                    Ok(Some(response)) => match self.respond(response) {
                        Ok(None) => {}
                        Ok(Some(End::Nearer(leader))) if leaving.is_some() || leader == connection.id => {}
                        Ok(Some(end)) => {
                            self.outbox.push(GatewayEvent::Moving);
                            leaving = leave(end);
                        }
                        Err(broken) => {
                            let address = self.client.endpoints().address(connection.id);
                            return End::Broken(ApiError::broken_contract(&address, &broken.to_string()));
                        }
                    },
                    Ok(None) => return end_of_responses(leaving),
                    Err(status) => return End::Lost(status.into()),
                },
                request = self.requests.recv(), if leaving.is_none() && self.urgent.len() < URGENT_MAX => {
                    if self.take(request) {
                        leaving = leave(End::Closed);
                    }
                }
                () = &mut silence, if is_waiting => {
                    if silence.deadline() < silent_at {
                        silence.as_mut().reset(silent_at);
                        continue;
                    }
                    let silent = self.client.silent(connection.id, self.ack_timeout);
                    self.ack_timeout = (self.ack_timeout * 2).min(self.client.config().resume_deadline);
                    return End::Lost(silent);
                }
                () = sleep_until(leave_at), if leaving.is_some() => return end_of_responses(leaving),
            }
        }
    }

    fn send_next(&mut self, place: Permit<'_, Frame>) {
        if let Some(frame) = self.next_frame() {
            place.send(frame);
        }
    }

    /// Handles a request of the client; true if it closes the stream.
    fn take(&mut self, request: Option<Request>) -> bool {
        match request {
            Some(Request::Send { sequence, frame, readings, called_at }) => {
                self.window.push(sequence, frame, readings, called_at);
                self.totals.send_replace(self.window.totals());
            }
            Some(Request::Attach { devices, reply }) => self.attach(devices, Some(reply)),
            Some(Request::Acknowledge(mut acknowledgement)) => {
                acknowledgement.alias = lock(&self.redirects).current(acknowledgement.alias);
                self.recent.push(Instant::now(), acknowledgement.clone());
                self.urgent.push_back(Frame::acknowledgements(vec![acknowledgement]));
            }
            Some(Request::Confirm(mut releases)) => {
                for release in &mut releases {
                    release.alias = lock(&self.redirects).current(release.alias);
                }
                self.urgent.push_back(Frame::confirmations(releases));
            }
            Some(Request::Close) | None => return true,
        }
        false
    }

    fn attach(&mut self, devices: Vec<Attachment>, reply: Option<AttachReply>) {
        let asked = devices.iter().map(|device| Attachment { first: true, ..device.clone() });
        self.urgent.push_back(Frame::attach(asked.collect()));
        self.attachments.request(devices, reply);
    }

    /// Attaches the new names of moved devices. It must precede the answers that refuse their old ones.
    fn follow_moves(&mut self) {
        let devices: Vec<_> = self.moves.drain(..).filter_map(|moved| lock(&self.redirects).follow(moved)).collect();
        for devices in devices.chunks(ATTACH_DEVICES_MAX) {
            self.attach(devices.to_vec(), None);
        }
    }

    /// Handles a response of the node. Returns how the connection should end, if it should.
    fn respond(&mut self, response: ConnectResponse) -> Result<Option<End>, BrokenContract> {
        match response.message {
            Some(Message::Acknowledged(acknowledged)) => self.acknowledge(&acknowledged)?,
            Some(Message::Attached(answer)) => {
                // Readings wait behind all attachments, which would begin again on another node. A refusal is no
                // progress, since it may not have reached a shard.
                if answer.devices.iter().any(|device| device.error.is_empty()) {
                    self.progress_at = Instant::now();
                }
                self.follow_moves();
                let detached = self.attachments.answer(answer, &mut lock(&self.redirects))?;
                for device in detached {
                    self.outbox.push(GatewayEvent::Detached { alias: device.alias, error: device.error });
                }
            }
            // A late delivery to a former name would undo a newer one.
            Some(Message::Command(mut command)) => {
                let Some(alias) = lock(&self.redirects).own_if_current(command.alias) else { return Ok(None) };
                command.alias = alias;
                self.outbox.push(GatewayEvent::Command(command));
            }
            Some(Message::Desired(mut desired)) => {
                let Some(alias) = lock(&self.redirects).own_if_current(desired.alias) else { return Ok(None) };
                desired.alias = alias;
                self.outbox.push(GatewayEvent::Desired(desired));
            }
            Some(Message::Moved(moved)) => {
                self.moves.push(moved);
                if self.attachments.is_idle() {
                    self.follow_moves();
                }
            }
            Some(Message::Moving(_)) => return Ok(Some(End::Drained)),
            Some(Message::LeaderElsewhere(hint)) => return Ok(self.client.fit_leader(&hint.endpoint).map(End::Nearer)),
            Some(Message::Opened(_)) => return Err(BrokenContract::OpenedTwice),
            // A message of a newer node, which this client did not request.
            None => {}
        }
        Ok(None)
    }

    fn acknowledge(&mut self, acknowledged: &ReadingsAcknowledged) -> Result<(), InvalidAcknowledgement> {
        self.follow_moves();
        let acknowledgement = self.window.acknowledge(acknowledged, Instant::now())?;
        self.totals.send_replace(self.window.totals());
        self.resume.succeed();
        (self.progress_at, self.ack_timeout) = (Instant::now(), self.client.config().silence_max);
        if !acknowledgement.readings.is_empty() {
            self.permits.add_permits(acknowledgement.readings.len());
            self.outbox.push(GatewayEvent::Acknowledged(acknowledgement));
        }
        Ok(())
    }
}

/// Waits for capacity for one frame; `None` if the transport accepts no more.
async fn writable(to_node: Option<&Sender<Frame>>) -> Option<Permit<'_, Frame>> {
    to_node?.reserve().await.ok()
}

/// Why the connection ended, given that the node sends no more.
fn end_of_responses(leaving: Leaving) -> End {
    let lost = || End::Lost(ApiError::Unknown { reason: None, message: "the node ended the connection".to_owned() });
    leaving.map_or_else(lost, |(end, _)| end)
}
