//! Reads the history of some devices from the leaders of their shards, whatever they are called by now.

use std::collections::{BTreeMap, BTreeSet};

use kvarter_api::v1::{DeviceHistory, ErrorReason, Kind, ReadHistoryRequest, TwinHistory};
use kvarter_api::{ApiError, Client, HistoryStream};
use kvarter_kit::through_outages;

/// The most names that one call may have.
pub(crate) const NAMES_MAX: usize = 1_000;

/// Reads many devices at once by their names. Those that this misses have been renamed, moved or retired, and are read
/// one by one. Devices that may not be read are left out.
pub(crate) struct DeviceHistories<'a> {
    client: &'a Client,
    request: ReadHistoryRequest,
    /// The full names that have yet to be asked for.
    names: Vec<String>,
    /// The ids of the devices that have been neither in an answer nor asked for.
    unseen: BTreeSet<String>,
    /// The device of the last item.
    current: String,
    answer: Option<(Vec<Kind>, HistoryStream)>,
    items: std::vec::IntoIter<DeviceHistory>,
}

impl<'a> DeviceHistories<'a> {
    /// `request` names no device. `devices` has the last known full name of each id.
    pub(crate) fn new(client: &'a Client, request: ReadHistoryRequest, devices: BTreeMap<String, String>) -> Self {
        let (unseen, names): (BTreeSet<_>, BTreeSet<_>) = devices.into_iter().collect();
        let request = ReadHistoryRequest { linearizable: true, ..request };
        let (names, items) = (Vec::from_iter(names), Vec::new().into_iter());
        Self { client, request, names, unseen, current: String::new(), answer: None, items }
    }

    /// The id of a device, and the next part of its history, by attribute. The parts of a device follow each other.
    pub(crate) async fn next(&mut self) -> anyhow::Result<Option<(String, Vec<(String, TwinHistory)>)>> {
        loop {
            let Some((kinds, stream)) = &mut self.answer else {
                let Some(request) = self.next_request() else { return Ok(None) };
                let answer = Box::pin(through_outages(|| self.client.read_history(request.clone()))).await;
                self.answer = if_readable(answer)?.map(|(outline, stream)| (outline.kinds, stream));
                continue;
            };
            match self.items.next() {
                Some(item) if item.device_id == self.current || self.unseen.remove(&item.device_id) => {
                    let attributes =
                        kinds.iter().filter(|kind| kind.name == item.kind).flat_map(|kind| &kind.attributes);
                    let histories = attributes.map(|attribute| attribute.name.clone()).zip(item.attributes).collect();
                    self.current.clone_from(&item.device_id);
                    return Ok(Some((item.device_id, histories)));
                }
                Some(_other_bearer) => {}
                None => match stream.next().await? {
                    Some(message) => self.items = message.devices.into_iter(),
                    None => self.answer = None,
                },
            }
        }
    }

    fn next_request(&mut self) -> Option<ReadHistoryRequest> {
        self.current.clear();
        if !self.names.is_empty() {
            let names = self.names.drain(..self.names.len().min(NAMES_MAX)).collect();
            return Some(ReadHistoryRequest { names, ..self.request.clone() });
        }
        self.current = self.unseen.pop_first()?;
        Some(ReadHistoryRequest { device_id: self.current.clone(), ..self.request.clone() })
    }
}

/// `None` if the right to the device has been withdrawn since the feed named it.
pub(crate) fn if_readable<T>(answer: Result<T, ApiError>) -> anyhow::Result<Option<T>> {
    match answer {
        Err(error) if matches!(error.reason(), Some(ErrorReason::NotFound | ErrorReason::Forbidden)) => Ok(None),
        answer => Ok(Some(answer?)),
    }
}
