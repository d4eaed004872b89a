//! Notices that a device's sensor was exchanged, before the command that entered the exchange returns.
//!
//! From then on, the old sensor must get no orders, and its counts must not get the new meter's offset. The listing of
//! bindings shows an exchange too, but that takes seconds for a large connector, and has no unbound devices.

use std::time::Duration;

use kvarter_api::v1::{KindClass, Twin, TwinFilter};
use kvarter_api::{ApiError, Client, TwinSelection};
use kvarter_conventions::SENSOR_CHECK_PERIOD;
use tokio::time::{Instant, timeout};

use super::Directory;
use crate::bindings::spelt_for_topics;
use crate::naming::Naming;

/// During an outage, messages wait this long for a check, and then go on without one for [`FAILURE_PAUSE`].
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);
const FAILURE_PAUSE: Duration = Duration::from_secs(15);
/// How far each check overlaps the previous one. An exchange is dated before it is committed, so a check could
/// otherwise miss it.
const CHECK_OVERLAP: Duration = Duration::from_secs(15);

pub(crate) struct ExchangeWatch {
    /// The time up to which the connector knows of all exchanges.
    checked_at: Instant,
    next_check: Instant,
}

impl ExchangeWatch {
    pub(crate) fn new() -> Self {
        Self { checked_at: Instant::now(), next_check: Instant::now() }
    }

    /// Gives the devices whose sensors were exchanged their new addresses, if a check is due.
    pub(crate) async fn check(&mut self, directory: &Directory<'_>, naming: &mut Naming) -> Result<(), ApiError> {
        let began = Instant::now();
        if !naming.source.has_sensor_ids || began < self.next_check {
            return Ok(());
        }
        let listing = recently_exchanged(directory.client, self.checked_at.elapsed() + CHECK_OVERLAP);
        let Ok(Ok(twins)) = timeout(CHECK_TIMEOUT, listing).await else {
            self.next_check = Instant::now() + FAILURE_PAUSE;
            return Ok(());
        };
        *self = Self { checked_at: began, next_check: began + SENSOR_CHECK_PERIOD };
        let mut outdated = Vec::new();
        for twin in twins {
            let Some(id) = naming.exchanged_id(&twin) else { continue };
            naming.answers.clear();
            directory.health.retain_senders(|other| naming.key(other) != naming.key(&id));
            let Some(name) = directory.member_name(&Vec::from_iter(twin.names())) else { continue };
            let mut entries = directory.entries();
            let member = entries.members.get_mut(&name);
            let Some(member) = member.filter(|member| naming.key(&member.address.id) != naming.key(&id)) else {
                continue;
            };
            if naming.bindings.contains(&name) {
                outdated.push(name);
            } else {
                member.address.id = spelt_for_topics(&id);
                member.is_by_name = false;
            }
        }
        directory.reread(&outdated, naming).await.map(drop)
    }
}

async fn recently_exchanged(client: &Client, within: Duration) -> Result<Vec<Twin>, ApiError> {
    let sensor_id_within_s = u32::try_from(within.as_secs()).unwrap_or(u32::MAX);
    let filter = TwinFilter { sensor_id_within_s, ..TwinFilter::default() };
    let mut pages = client.twins(TwinSelection { class: KindClass::Device, filter, ..TwinSelection::default() });
    let mut twins = Vec::new();
    while let Some(page) = pages.next().await? {
        twins.extend(page.into_iter().filter(|twin| twin.sensor.is_some()));
    }
    Ok(twins)
}
