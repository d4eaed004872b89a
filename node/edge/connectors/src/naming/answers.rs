//! Keeps what the cluster has said about senders, so that a stray one does not cause a call for each message.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use jiff::Timestamp;
use kvarter_api::v1::{AddressHistory, AddressPeriod, AddressSource, SourceAddress, Twin};
use kvarter_api::{ApiError, Client};
use kvarter_kit::through_outages;
use kvarter_records::lookup;
use tokio::time::{Instant, timeout};

/// An older answer is renewed at the sender's next message.
const ANSWER_AGE_MAX: Duration = Duration::from_secs(5);
/// How long messages wait for the renewal of their answers. During an outage, they then go on with the old ones.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(crate) struct Answers(HashMap<SourceAddress, Answer>);

struct Answer {
    history: AddressHistory,
    asked_at: Instant,
}

impl Answers {
    /// Gets the missing and the outdated answers for `addresses`. Returns the present devices of the new answers.
    pub(super) async fn renew(
        &mut self,
        client: &Client,
        source: &AddressSource,
        addresses: Vec<SourceAddress>,
    ) -> Result<Vec<Twin>, ApiError> {
        let wanted: HashSet<_> = addresses.into_iter().collect();
        let is_fresh = |answer: &Answer| answer.asked_at.elapsed() < ANSWER_AGE_MAX;
        let due = Vec::from_iter(wanted.iter().filter(|address| !self.0.get(address).is_some_and(is_fresh)).cloned());
        if due.is_empty() {
            return Ok(Vec::new());
        }
        let histories = if due.iter().all(|address| self.0.contains_key(address)) {
            match timeout(RENEWAL_TIMEOUT, client.find_devices(source, &due)).await {
                Ok(Ok(histories)) => histories,
                _ => due.iter().map(|address| self.0[address].history.clone()).collect(),
            }
        } else {
            through_outages(|| client.find_devices(source, &due)).await?
        };
        // Answers with a device stay, since they may be needed during an outage. Their number is that of the devices.
        let has_device = |answer: &Answer| answer.history.periods.iter().any(|period| period.twin.is_some());
        self.0.retain(|address, answer| is_fresh(answer) || has_device(answer) || wanted.contains(address));
        let twins = histories.iter().filter_map(|history| history.periods.last()?.twin.clone()).collect();
        let asked_at = Instant::now();
        self.0.extend(due.into_iter().zip(histories.into_iter().map(|history| Answer { history, asked_at })));
        Ok(twins)
    }

    /// `None` for a `time` means the present.
    pub(super) fn period(&self, address: &SourceAddress, time: Option<Timestamp>) -> Option<&AddressPeriod> {
        lookup::period_at(&self.0.get(address)?.history, time.map(Timestamp::as_microsecond))
    }

    /// Drops the answer for a sender that has got a device since.
    pub(crate) fn forget(&mut self, address: &SourceAddress) {
        self.0.remove(address);
    }

    /// Drops all answers, because a binding or a sensor has changed.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}
