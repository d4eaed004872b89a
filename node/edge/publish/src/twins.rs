//! Lists the twins that a publisher selects.

use std::collections::VecDeque;

use kvarter_api::v1::{ListTwinsRequest, Twin, TwinFilter};
use kvarter_api::{ApiError, Client};
use kvarter_kit::{or_empty, through_outages};

use crate::reading::OutgoingReading;
use crate::selection::{DeviceSelection, PublishedKinds};

pub(crate) const ALL_DISTRICTS: &str = "districts/-";
/// The largest page that a node gives.
const PAGE_TWINS: u32 = 1_000;

/// The requests for the next page of each list. The default has no twins.
#[derive(Default)]
pub(crate) struct SelectedTwins(VecDeque<ListTwinsRequest>);

impl SelectedTwins {
    pub(crate) fn new(selection: &DeviceSelection, kinds: &PublishedKinds) -> Self {
        let mut parents = selection.filter.districts.clone();
        if parents.is_empty() {
            parents.push(ALL_DISTRICTS.to_owned());
        }
        let request = |kind: &String, parent: &String| {
            let labels = selection.filter.labels.clone();
            let district_time = selection.filter.district_times.get(parent).copied();
            ListTwinsRequest {
                parent: parent.clone(),
                kind: kind.clone(),
                filter: Some(TwinFilter { labels, district_time, ..TwinFilter::default() }),
                page_size: PAGE_TWINS,
                ..ListTwinsRequest::default()
            }
        };
        Self(kinds.keys().flat_map(|kind| parents.iter().map(move |parent| request(kind, parent))).collect())
    }

    /// Also lists the retired devices, which have no values.
    pub(crate) fn with_retired(mut self) -> Self {
        self.0.extend(self.0.clone().into_iter().map(|request| ListTwinsRequest { retired: true, ..request }));
        self
    }

    /// Returns the next page, or `None` after the last one. Waits for a cluster that is unavailable.
    pub(crate) async fn next(&mut self, client: &Client) -> Result<Option<Vec<Twin>>, ApiError> {
        let Some(request) = self.0.pop_front() else { return Ok(None) };
        let page = or_empty(Box::pin(through_outages(|| client.twin_page(request.clone()))).await)?;
        if !page.next_page_token.is_empty() {
            self.0.push_front(ListTwinsRequest { page_token: page.next_page_token, ..request });
        }
        Ok(Some(page.twins))
    }
}

/// The values of `twins` that are published.
pub(crate) fn current_values(
    twins: &[Twin],
    selection: &DeviceSelection,
    kinds: &PublishedKinds,
) -> Vec<OutgoingReading> {
    let selected = twins.iter().filter(|twin| selection.covers(twin));
    selected.flat_map(|twin| OutgoingReading::of_twin(twin, kinds)).collect()
}
