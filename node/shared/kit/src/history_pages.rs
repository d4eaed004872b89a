//! Reads the history of one attribute of one device, however long, with as many calls as it needs.

use jiff::Timestamp;
use kvarter_api::v1::{GetTwinHistoryRequest, TwinHistory};
use kvarter_api::{Client, DeviceName};

use crate::time;

/// Searches that a command runs at once. A node runs four at a time, and other clients may need one.
pub const HISTORY_SEARCHES_MAX: usize = 3;
/// Periods in one request.
const PERIODS_MAX: usize = 10_000;

pub struct HistoryPages<'a> {
    client: &'a Client,
    request: GetTwinHistoryRequest,
    /// Of the periods that are not read yet.
    borders: &'a [Timestamp],
}

impl<'a> HistoryPages<'a> {
    /// Each value of a span; `until` is not included.
    pub fn raw(client: &'a Client, device: &DeviceName, attribute: &str, from: Timestamp, until: Timestamp) -> Self {
        let mut pages = Self::periods(client, device, attribute, &[]);
        pages.request.raw = true;
        pages.request.begin_time = Some(time::to_message(from));
        pages.request.end_time = Some(time::to_message(until));
        pages
    }

    /// A summary of each period between two `borders`.
    pub fn periods(client: &'a Client, device: &DeviceName, attribute: &str, borders: &'a [Timestamp]) -> Self {
        let request =
            GetTwinHistoryRequest { name: device.to_string(), attribute: attribute.to_owned(), ..Default::default() };
        Self { client, request, borders }
    }

    /// Reads only the device with this id, instead of all that have had the name. An empty id changes nothing.
    pub fn of_bearer(mut self, device_id: &str) -> Self {
        device_id.clone_into(&mut self.request.device_id);
        self
    }

    /// `None` after the last page. A page may have no points.
    pub async fn next(&mut self) -> anyhow::Result<Option<TwinHistory>> {
        if self.request.begin_time.is_none() && self.borders.len() < 2 {
            return Ok(None);
        }
        let borders = &self.borders[..self.borders.len().min(PERIODS_MAX + 1)];
        self.request.border_times = borders.iter().copied().map(time::to_message).collect();
        let page = self.client.twin_history(self.request.clone()).await?;
        self.request.begin_time = page.next_time;
        self.borders = &self.borders[borders.len().saturating_sub(1)..];
        Ok(Some(page))
    }
}
