//! Lets the connectors of several servers share their stations. A station may connect to any of them.
//!
//! Commands go to the gateway that attached a twin last, and a gateway that resumes its stream attaches all its twins
//! again. So the connector that a station is connected to claims the station's twins back whenever their connectivity
//! changes.

use std::time::SystemTime;

use jiff::Timestamp;
use kvarter_api::v1::Twin;
use kvarter_api::{ApiError, DeviceName};
use kvarter_kit::through_outages;
use kvarter_kit::time::system_time;
use tokio::sync::{mpsc, oneshot};

use super::link::StationLink;
use super::presence::OFFLINE;
use super::request::OUTLETS_MAX;
use super::station;
use crate::directory::Directory;

/// Maximum number of requests to attach a twin to this connector (claims) that wait and are then sent in one call.
pub(super) const CLAIMS_QUEUED: usize = 1_000;

/// A request to attach a twin to this connector. The sender is dropped once that is done.
pub(super) type Claim = (DeviceName, oneshot::Sender<!>);

pub(super) async fn claim_all(mut claims: mpsc::Receiver<Claim>, directory: &Directory<'_>) -> Result<!, ApiError> {
    let mut round: Vec<Claim> = Vec::new();
    loop {
        claims.recv_many(&mut round, CLAIMS_QUEUED).await;
        let mut names: Vec<DeviceName> = round.iter().map(|(name, _)| name.clone()).collect();
        // Skip the twins that are not attached to this connector, for example because attaching them was refused.
        names.retain(|name| directory.is_member(name));
        through_outages(|| directory.gateway.reclaim(&names)).await?;
        round.clear();
    }
}

impl StationLink {
    /// Finds the station's twins that other servers have registered. A station that merely reconnects does not list its
    /// outlets.
    pub(super) async fn find_outlets(&self) -> anyhow::Result<()> {
        for number in 1..=OUTLETS_MAX {
            let twin = self.central.records.charger(&station::address(&self.id, number).id).await?;
            let Some(device) = twin.and_then(|twin| twin.device) else { break };
            let name: DeviceName = device.name.parse()?;
            self.station.state().outlet(number).twin.get_or_insert(name);
        }
        Ok(())
    }

    pub(super) fn must_claim(&self, outlet: u32, twin: &Twin) -> bool {
        let state = self.station.state();
        let has_changed = twin.connectivity.as_ref() != state.claimed.get(&outlet);
        has_changed && state.last_seen_at.is_some_and(|last_seen_at| is_unchanged_since(twin, last_seen_at))
    }

    /// When another server's connector has attached the outlet's twin, pings the station once to see whether it is
    /// still connected here. If it answers, this connector attaches the twin again, so that it gets the station's
    /// commands.
    pub(super) async fn ask_if_here(&self, outlet: u32, twin: &Twin) -> anyhow::Result<()> {
        let Some(connectivity) = twin.connectivity else { return Ok(()) };
        let is_due = self.station.state().note_attachment(outlet, connectivity);
        if is_due { self.ping().await } else { Ok(()) }
    }

    pub(super) async fn claim(&self, outlet: u32) -> anyhow::Result<()> {
        let Some(name) = self.station.twins().remove(&outlet) else { return Ok(()) };
        let (attached, attached_rx) = oneshot::channel();
        self.central.claims.send((name, attached)).await?;
        drop(attached_rx.await);
        if let Some(connectivity) = self.twin(outlet).await?.connectivity {
            self.station.state().claimed.insert(outlet, connectivity);
        }
        Ok(())
    }
}

/// Returns whether no gateway has attached the twin after `time`. A connection that a station has abandoned may stay
/// open for minutes, and must not take the twin from the station's new connection.
fn is_unchanged_since(twin: &Twin, time: Timestamp) -> bool {
    twin.connectivity.is_some_and(|connectivity| {
        let changed = connectivity.change_time.and_then(|changed| SystemTime::try_from(changed).ok());
        changed.is_none_or(|changed| changed <= system_time(time))
    })
}

/// Returns whether any connector has reported the twin's station as online after `time`.
pub(super) fn has_returned_since(twin: &Twin, time: Timestamp) -> bool {
    let Some(reported) = twin.reported.iter().find(|reported| reported.attribute == OFFLINE) else { return false };
    let observed = reported.observe_time.and_then(|observed| SystemTime::try_from(observed).ok());
    reported.value == Some(false.into()) && observed.is_some_and(|observed| observed > system_time(time))
}

#[cfg(test)]
mod tests {
    use kvarter_api::v1::{Connectivity, ReportedAttribute};

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    #[test]
    fn only_a_connection_that_was_active_after_the_last_attachment_claims_the_twin() {
        let change_time = Some(system_time(at(10)).into());
        let twin =
            Twin { connectivity: Some(Connectivity { change_time, ..Connectivity::default() }), ..Twin::default() };
        assert_eq!([9, 11].map(|second| is_unchanged_since(&twin, at(second))), [false, true]);
        assert!(!is_unchanged_since(&Twin::default(), at(11)), "it was retired");
    }

    #[test]
    fn a_station_is_pinged_once_for_each_attachment_by_another_gateway() {
        let attached =
            |second| Connectivity { change_time: Some(system_time(at(second)).into()), ..Connectivity::default() };
        let mut state = station::StationState::default();
        state.claimed.insert(1, attached(10));
        let asked = [10, 20, 20, 30].map(|second| state.note_attachment(1, attached(second)));
        assert_eq!(asked, [false, true, false, true]);
    }

    #[test]
    fn a_station_is_on_another_server_if_it_came_online_after_it_was_last_seen_here() {
        let twin = |is_offline: bool| {
            let reported = ReportedAttribute {
                attribute: OFFLINE.to_owned(),
                value: Some(is_offline.into()),
                observe_time: Some(system_time(at(10)).into()),
                ..ReportedAttribute::default()
            };
            Twin { reported: vec![reported], ..Twin::default() }
        };
        assert_eq!([9, 11].map(|second| has_returned_since(&twin(false), at(second))), [true, false]);
        assert!(!has_returned_since(&twin(true), at(9)));
    }
}
