//! A person on site, who switches a held Modbus pump to local control before the round's disturbance.
//!
//! The connector must leave the pump alone through the disturbance, an alarm must say so, and the pump must get its speed
//! again once an operator has confirmed it.
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::{BindingState, Twin, Value};
use kvarter_api::{Client, DeviceName, TwinSelection};
use tokio::time::sleep;

use super::WAIT_MAX;
use super::connector::ConnectorPlants;
use super::holds::{Hold, SPEED};
use crate::check::{SiteVisit, Violations, check_site_visit};
use crate::drill::RECOVERY_MAX;
use crate::drill::health::until;

/// The load's districts raise no alarms, so the pump has a district and a connector of its own.
const DISTRICT: &str = "site-visit";
const HELD_SPEED: f64 = 60.0;
/// Two polls, in which the connector reads back all that it has written.
const READ_BACK: Duration = Duration::from_secs(2);
const ALARM_RULE: &str = "modbus_overridden";
/// The rule's 30 s, which can start again after the disturbance, and a run of the service for alarms.
const ALARM_MAX: Duration = Duration::from_secs(90);

pub(super) struct PersonOnSite<'a> {
    client: &'a Client,
    /// An operator's hold without an end.
    pub(super) hold: Hold,
}

impl<'a> PersonOnSite<'a> {
    pub(super) fn new(client: &'a Client, run: &str) -> anyhow::Result<Self> {
        let pump = DeviceName::new(DISTRICT, &format!("pump-{run}"))?;
        let service = pump.clone();
        let properties = BTreeMap::new();
        let hold = Hold { pump, properties, service, speed: Some(HELD_SPEED), ending: None, delay: Duration::ZERO };
        Ok(Self { client, hold })
    }

    /// Switches the pump off once it runs, and waits until the cluster has stored the override, or gives up.
    pub(super) async fn intervene(&self, plants: &ConnectorPlants) -> anyhow::Result<()> {
        let runs = async || {
            let twin = self.twin().await?;
            let speed =
                twin.reported.iter().find(|it| it.attribute == SPEED).and_then(|it| it.value.as_ref()?.number());
            ensure!(speed == Some(HELD_SPEED), "{} does not report its held speed", self.hold.pump);
            Ok(())
        };
        until(WAIT_MAX, runs).await?;
        sleep(READ_BACK).await;
        plants.switch_to_local(&self.hold.pump)?;
        let is_stored = async || {
            let record = self.twin().await?.binding.and_then(|binding| binding.plant);
            ensure!(record.is_some_and(|record| !record.overridden.is_empty()), "the override is not stored");
            Ok(())
        };
        // The checker names the consequences of a missing override.
        drop(until(WAIT_MAX, is_stored).await);
        Ok(())
    }

    /// Waits for the alarm, confirms the pump as an operator, and checks what the pump has got.
    pub(super) async fn leave(&self, plants: &ConnectorPlants) -> anyhow::Result<Violations> {
        let pump = &self.hold.pump;
        let speeds = || {
            let orders = plants.orders(pump).context("the connector lacks the pump")??;
            anyhow::Ok(Vec::from_iter(orders.into_iter().map(|order| order.value)))
        };
        let has_alarm = until(ALARM_MAX, async || self.check_alarm().await).await.is_ok();
        let before_confirmation = speeds()?;
        let confirm = async || {
            let outcomes = self.client.confirm_plants(std::slice::from_ref(pump), false).await?;
            ensure!(outcomes.iter().all(|it| it.state() == BindingState::Done), "it is not confirmed: {outcomes:?}");
            Ok(())
        };
        until(RECOVERY_MAX, confirm).await?;
        let runs_again = async || {
            ensure!(speeds()?.last() == Some(&Some(HELD_SPEED)), "the pump lacks its speed");
            Ok(())
        };
        let is_resumed = until(WAIT_MAX, runs_again).await.is_ok();
        Ok(check_site_visit(&SiteVisit { device: pump.short(), before_confirmation, has_alarm, is_resumed }))
    }

    async fn check_alarm(&self) -> anyhow::Result<()> {
        let selection = TwinSelection { kind: Some("alarm".to_owned()), ..TwinSelection::default() };
        let source = self.hold.pump.short();
        let is_meant = |alarm: &Twin| {
            let text = |attribute| alarm.value(attribute).and_then(Value::text);
            text("rule") == Some(ALARM_RULE)
                && text("alertSource") == Some(&source)
                && text("status") != Some("cleared")
        };
        ensure!(self.client.twins(selection).collect().await?.iter().any(is_meant), "the alarm is missing");
        Ok(())
    }

    async fn twin(&self) -> anyhow::Result<Twin> {
        self.client.twin(&self.hold.pump, Duration::ZERO).await?.twin.context("the answer has no twin")
    }
}
