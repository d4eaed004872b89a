//! The devices of a stream, and the attachments that wait for a response. Pure.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use tokio::sync::oneshot;

use super::redirects::Redirects;
use crate::v1::{AttachedDevice, Attachment, DevicesAttached};

/// Devices in one request.
pub(crate) const ATTACH_DEVICES_MAX: usize = 10_000;

/// Receives the response to an attachment.
pub(crate) type AttachReply = oneshot::Sender<Vec<AttachedDevice>>;

/// The devices attached to the stream.
#[derive(Debug, Default)]
pub(crate) struct Attachments {
    /// Names of all devices that were ever attached, by alias. After a resume, refused ones are attached again too:
    /// only the shard knows which of their readings it accepted before.
    devices: BTreeMap<u32, String>,
    refused: BTreeSet<u32>,
    /// Requests on this connection without a response, oldest first.
    waiting: VecDeque<Waiting>,
    /// Responses that wait for the new names of moved devices.
    answered: Vec<(Vec<AttachedDevice>, AttachReply)>,
}

#[derive(Debug)]
struct Waiting {
    devices: Vec<Attachment>,
    /// `None`: attached again after a lost connection or a move.
    reply: Option<AttachReply>,
}

/// A device that could not be attached again.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Detached {
    pub(crate) alias: u32,
    pub(crate) error: String,
}

/// A response without a request, or with another number of devices.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("an answer for {answered} devices to a request for {asked}")]
pub(crate) struct UnexpectedAnswer {
    asked: usize,
    answered: usize,
}

impl Attachments {
    /// Adds devices that are attached on this connection.
    pub(crate) fn request(&mut self, devices: Vec<Attachment>, reply: Option<AttachReply>) {
        for Attachment { alias, device, .. } in &devices {
            self.devices.insert(*alias, device.clone());
            self.refused.remove(alias);
        }
        self.waiting.push_back(Waiting { devices, reply });
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Takes the response to the oldest request; returns the devices that could not be attached again.
    pub(super) fn answer(
        &mut self,
        answer: DevicesAttached,
        redirects: &mut Redirects,
    ) -> Result<Vec<Detached>, UnexpectedAnswer> {
        let waiting = self.waiting.pop_front();
        let asked = waiting.as_ref().map_or(0, |waiting| waiting.devices.len());
        let answered = answer.devices.len();
        let waiting = waiting.filter(|_| asked == answered).ok_or(UnexpectedAnswer { asked, answered })?;
        answer.devices.iter().for_each(|device| redirects.answered(device));
        let mut detached = Vec::new();
        for refused in answer.devices.iter().filter(|device| !device.error.is_empty()) {
            if self.refused.insert(refused.alias)
                && waiting.reply.is_none()
                && let Some(alias) = redirects.own_if_current(refused.alias)
            {
                detached.push(Detached { alias, error: refused.error.clone() });
            }
        }
        self.answered.extend(waiting.reply.map(|reply| (answer.devices, reply)));
        for (devices, reply) in std::mem::take(&mut self.answered) {
            let outcomes: Option<Vec<_>> = devices.iter().map(|device| redirects.outcome(device)).collect();
            match outcomes {
                // The caller may be gone; the devices stay attached.
                Some(outcomes) => drop(reply.send(outcomes)),
                None => self.answered.push((devices, reply)),
            }
        }
        Ok(detached)
    }

    /// After a lost connection: the requests with which the next one begins, in order. Devices without a first response
    /// are in the same requests as before. `first` is never set, because the outcome of the earlier requests is not
    /// known.
    pub(crate) fn resume(&mut self) -> Vec<Vec<Attachment>> {
        let open: Vec<_> = self.waiting.drain(..).filter(|waiting| waiting.reply.is_some()).collect();
        let mut devices = self.devices.clone();
        for attachment in open.iter().flat_map(|waiting| &waiting.devices) {
            devices.remove(&attachment.alias);
        }
        let devices: Vec<_> =
            devices.into_iter().map(|(alias, device)| Attachment { alias, device, first: false }).collect();
        for chunk in devices.chunks(ATTACH_DEVICES_MAX) {
            self.waiting.push_back(Waiting { devices: chunk.to_vec(), reply: None });
        }
        self.waiting.extend(open);
        self.waiting.iter().map(|waiting| waiting.devices.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attachment(alias: u32) -> Attachment {
        Attachment { alias, device: format!("districts/d/devices/x{alias}"), first: false }
    }

    fn answer(devices: &[(u32, u32, &str)]) -> DevicesAttached {
        let device =
            |&(alias, shard, error): &(u32, u32, &str)| AttachedDevice { alias, shard, error: error.to_owned() };
        DevicesAttached { devices: devices.iter().map(device).collect(), ..Default::default() }
    }

    #[test]
    fn after_a_loss_all_devices_are_attached_again_and_open_requests_still_answered() {
        let mut attachments = Attachments::default();
        let (first_tx, mut first) = oneshot::channel();
        let (second_tx, mut second) = oneshot::channel();
        attachments.request((0..4).map(attachment).collect(), Some(first_tx));
        attachments.request(vec![attachment(4)], Some(second_tx));
        let response = answer(&[(0, 1, ""), (1, 0, "no such district"), (2, 1, ""), (3, 1, "not registered")]);
        assert_eq!(attachments.answer(response, &mut Redirects::default()), Ok(Vec::new()));
        assert_eq!(first.try_recv().expect("answered").len(), 4);

        let devices: Vec<_> = (0..4).map(attachment).collect();
        assert_eq!(attachments.resume(), [devices, vec![attachment(4)]]);
        let lost = Detached { alias: 2, error: "retired".to_owned() };
        let response =
            || answer(&[(0, 1, ""), (1, 0, "no such district"), (2, 1, "retired"), (3, 1, "not registered")]);
        assert_eq!(
            attachments.answer(response(), &mut Redirects::default()),
            Ok(vec![lost]),
            "what was refused before is no news"
        );
        assert_eq!(attachments.answer(answer(&[(4, 2, "")]), &mut Redirects::default()), Ok(Vec::new()));
        assert_eq!(second.try_recv().expect("answered").len(), 1);
        let devices: Vec<_> = (0..5).map(attachment).collect();
        assert_eq!(attachments.resume(), [devices]);
    }

    #[test]
    fn an_answer_without_a_request_is_refused() {
        let mut attachments = Attachments::default();
        assert_eq!(
            attachments.answer(answer(&[(0, 1, "")]), &mut Redirects::default()),
            Err(UnexpectedAnswer { asked: 0, answered: 1 })
        );
    }
}
