//! `kvarter twin exchange`.

use std::time::Duration;

use jiff::tz::TimeZone;
use kvarter_api::v1::{ExchangeSensorRequest, Sensor};
use kvarter_api::{Client, DeviceName};
use kvarter_kit::output::Output;
use kvarter_kit::time;

use crate::json;

#[derive(Debug, clap::Args)]
pub(crate) struct Exchange {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = DeviceName::from_typed)]
    device: DeviceName,
    /// The id in the new sensor's MQTT or HTTP messages, such as its DevEUI. Default: the id stays
    #[arg(long, value_name = "ID")]
    sensor: Option<String>,
    /// What the old meter showed at the end; repeat it for each counter. Default: its last reading
    #[arg(long, value_name = "ATTRIBUTE=COUNT", value_parser = count)]
    old: Vec<(String, f64)>,
    /// What the new meter showed at the start. Default: its first reading
    #[arg(long, value_name = "ATTRIBUTE=COUNT", value_parser = count)]
    new: Vec<(String, f64)>,
}

fn count(text: &str) -> Result<(String, f64), &'static str> {
    let parsed = text.split_once('=').and_then(|(name, count)| Some((name.to_owned(), count.parse().ok()?)));
    parsed.ok_or("write ATTRIBUTE=COUNT, e.g. waterConsumption=1204.6")
}

impl Exchange {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let request = ExchangeSensorRequest {
            name: self.device.to_string(),
            sensor_id: self.sensor.unwrap_or_default(),
            old_counts: self.old.into_iter().collect(),
            new_counts: self.new.into_iter().collect(),
            dry_run: false,
        };
        client.exchange_sensor(request).await?;
        let twin = client.twin(&self.device, Duration::ZERO).await?.twin.unwrap_or_default();
        let zone = time::shown_zone(client, output).await;
        let outcome =
            twin.sensor.as_ref().map_or_else(|| "it has this sensor already".to_owned(), |it| remark(it, &zone));
        Ok(output.print(&json::twin(&twin), format!("{}: {outcome}", self.device.short()))?)
    }
}

pub(super) fn remark(sensor: &Sensor, zone: &TimeZone) -> String {
    let since = time::show_message(sensor.exchange_time.unwrap_or_default(), zone);
    let mut parts = vec![match sensor.former_ids.last() {
        Some(former) => format!("sensor {} instead of {former}, exchanged {since}", sensor.id),
        None => format!("meter exchanged {since}"),
    }];
    parts.extend(sensor.offsets.iter().map(|(name, offset)| format!("{name} is the meter's count {offset:+.3}")));
    parts.join("; ")
}
