//! Modbus pumps with a watchdog, each on a port of its own.
use async_trait::async_trait;
use kvarter_simulator::{ModbusPump, PumpOrder};
use tokio::time::Instant;

use super::connector::{Fieldbus, WATCHDOG};
use super::holds::Hold;
use crate::check::PlantOrder;

#[derive(Default)]
pub(super) struct ModbusPumps(Vec<ModbusPump>);

#[async_trait(?Send)]
impl Fieldbus for ModbusPumps {
    fn name(&self) -> &'static str {
        "modbus"
    }

    fn metric_name(&self) -> &'static str {
        "with Modbus: slowest hand-back s"
    }

    fn options(&self) -> Vec<String> {
        vec!["--network=127.0.0.1".to_owned()]
    }

    fn mapping(&self) -> String {
        ModbusPump::mapping(Some(WATCHDOG))
    }

    async fn add(&mut self, hold: &mut Hold, model: &str) -> anyhow::Result<Option<String>> {
        let pump = ModbusPump::start(Some(WATCHDOG)).await?;
        hold.properties.insert("modbusAddress".to_owned(), pump.address().to_string().into());
        hold.properties.insert("modbusModel".to_owned(), model.into());
        if self.0.is_empty() {
            pump.offer(ModbusPump::SPEED, 0);
        }
        self.0.push(pump);
        Ok(None)
    }

    fn has_been_read(&self, pump: usize) -> anyhow::Result<bool> {
        Ok(self.0[pump].offer(ModbusPump::POWER, 0))
    }

    fn switch_to_local(&self, pump: usize) -> anyhow::Result<()> {
        self.0[pump].switch_to_local();
        Ok(())
    }

    fn orders(&self, pump: usize, begin: Instant) -> anyhow::Result<Vec<PlantOrder>> {
        let counted = |order: PumpOrder| PlantOrder { time: order.time - begin, value: order.speed.map(f64::from) };
        Ok(self.0[pump].orders().into_iter().map(counted).collect())
    }
}
