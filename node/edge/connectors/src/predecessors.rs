//! Checks at a connector's start that it does not take the place of another one by mistake.

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use kvarter_api::v1::{AttributeCondition, Comparison, Twin, TwinFilter, Value};
use kvarter_api::{ApiError, Client, DeviceName, TwinSelection};
use kvarter_kit::{or_empty, through_outages};
use kvarter_records::kinds::connector;
use kvarter_records::lookup::moves::known_as;
use kvarter_records::lookup::{CONNECTOR_LABEL, names_connector};

use crate::connector::CITY;
use crate::health;
use crate::listing::list;
use crate::naming::Naming;

/// A device that has moved into the connector's district, but that connectors still serve under its name in the
/// district `home`.
struct Arrival {
    home: String,
    /// Whether the device is disconnected, and belongs to a connector with the same name as this one.
    awaits_namesake: bool,
}

impl Naming {
    /// Fails if this connector's devices were moved to another district, and someone seems to have changed its
    /// `--district` to follow them. If devices in the new district already have the same ids, they would then get the
    /// readings of the moved devices.
    pub(crate) async fn check_district(
        &self,
        client: &Client,
        own_twin: &DeviceName,
        source: &str,
    ) -> anyhow::Result<()> {
        let Some(district) = self.only_district() else { return Ok(()) };
        let own = through_outages(|| client.twins_following(std::slice::from_ref(own_twin))).await?;
        let own = own.get(own_twin).filter(|twin| originates_in(twin, district));
        if own.is_some_and(|twin| has_source(twin, source)) {
            return Ok(());
        }
        let arrivals = list(client, Some(district), TwinFilter::default(), |twin| self.arrival(twin, district)).await?;
        let homes: BTreeSet<_> = arrivals.iter().map(|(_, arrival)| arrival.home.as_str()).collect();
        for &home in &homes {
            if let Some(old) = self.predecessor(client, home, source).await? {
                bail!(
                    "devices have moved from {home} to {district}, and this connector has the source of \
                     theirs, {}. If it has the same senders, keep `--district {home}`: a connector follows moved \
                     devices. If its senders have the ids of {district}, it needs a --name of its own, and the old \
                     connector must be running or retired",
                    old.short()
                );
            }
        }
        ensure!(
            homes.is_empty() || !own.is_some_and(Twin::is_connected),
            "{} runs with another source. If this source has the devices that moved to {district}, keep their old \
             --district, or they get the orders of other devices. A further connector needs a --name of its own",
            own_twin.short()
        );
        // Also check the devices themselves, because the old connector's twin may have been retired.
        if let Some((device, Arrival { home, .. })) = arrivals.iter().find(|(_, arrival)| arrival.awaits_namesake) {
            bail!(
                "{} has moved from {home}, and waits for a connector with this name. If this source has that device, \
                 keep `--district {home}`. Otherwise first start its connector with the source that it had, or \
                 retire the device",
                device.short()
            );
        }
        Ok(())
    }

    fn arrival(&self, twin: &Twin, district: &str) -> Option<Arrival> {
        let home = known_as(twin)?.district().to_owned();
        let has_arrived = home != district && twin.names().last()?.district() == district;
        let awaits_namesake = !twin.is_connected() && names_connector(&self.source, twin.device.as_ref()?);
        has_arrived.then_some(Arrival { home, awaits_namesake })
    }

    /// Returns the current twin name of a connector that this one seems to replace: one that was created in the
    /// district `home` and reads from the same `source`.
    async fn predecessor(&self, client: &Client, home: &str, source: &str) -> Result<Option<DeviceName>, ApiError> {
        let replaced = |twin: &Twin| {
            let device = twin.device.as_ref().filter(|device| device.kind == health::KIND)?;
            // A running connector with our name also counts, because a rolling update starts the successor first.
            let is_replaced = !twin.is_connected() || names_connector(&self.source, device);
            if is_replaced && originates_in(twin, home) { twin.names().last() } else { None }
        };
        let mut connectors = list(client, Some(home), with_source(source), replaced).await?;
        Ok(connectors.pop().map(|(_, name)| name))
    }

    /// Returns the running connectors in other districts that have the same name. A connector that serves all districts
    /// cannot distinguish their devices from its own.
    pub(crate) async fn running_namesakes(&self, client: &Client) -> Result<Vec<DeviceName>, ApiError> {
        if self.only_district().is_some() {
            return Ok(Vec::new());
        }
        let home = self.district.as_deref().unwrap_or(CITY);
        let selection = TwinSelection { kind: Some(health::KIND.to_owned()), ..TwinSelection::default() };
        let mut twins = or_empty(through_outages(|| client.twins(selection.clone()).collect()).await)?;
        twins.retain(|twin| {
            twin.is_connected() && twin.device.as_ref().is_some_and(|device| names_connector(&self.source, device))
        });
        Ok(twins.iter().filter_map(|twin| twin.names().next()).filter(|name| name.district() != home).collect())
    }

    /// Returns the names of other connectors for the same source that are not running. This connector may be meant to
    /// replace them.
    pub(crate) async fn stopped_connectors(&self, client: &Client, source: &str) -> Result<Vec<String>, ApiError> {
        let stopped = |twin: &Twin| {
            let name =
                twin.device.as_ref().filter(|device| device.kind == health::KIND)?.labels.get(CONNECTOR_LABEL)?;
            let is_local = self.only_district().is_none_or(|district| originates_in(twin, district));
            (is_local && !twin.is_connected() && name != self.connector()).then(|| name.clone())
        };
        let filter = with_source(source);
        Ok(list(client, self.only_district(), filter, stopped).await?.into_iter().map(|(_, name)| name).collect())
    }
}

fn has_source(twin: &Twin, source: &str) -> bool {
    twin.value(connector::SOURCE.key.name).and_then(Value::text) == Some(source)
}

fn originates_in(twin: &Twin, district: &str) -> bool {
    twin.names().next().is_some_and(|name| name.district() == district)
}

fn with_source(source: &str) -> TwinFilter {
    let source = AttributeCondition {
        attribute: connector::SOURCE.key.name.to_owned(),
        comparison: Comparison::Equal.into(),
        value: Some(source.into()),
    };
    TwinFilter { r#where: vec![source], ..TwinFilter::default() }
}
