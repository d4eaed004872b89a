//! `kvarter twin exchange`.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use anyhow::{anyhow, ensure};
use jiff::tz::TimeZone;
use kvarter_api::v1::{ErrorCause, ExchangeSensorRequest, Import, Sensor};
use kvarter_api::{Client, DeviceName};
use kvarter_import::readings::outdated_imports;
use kvarter_kit::output::{self, Output};
use kvarter_kit::time;
use kvarter_records::kinds::ev_charger;

use crate::json;

#[derive(Debug, clap::Args)]
pub(crate) struct Exchange {
    /// DISTRICT/DEVICE, or districts/DISTRICT/devices/DEVICE
    #[arg(value_parser = crate::device_name::parse)]
    device: DeviceName,
    /// The id in the new sensor's MQTT or HTTP messages or nightly files, such as its DevEUI. Default: the id stays
    #[arg(long, value_name = "ID")]
    sensor: Option<String>,
    /// What the old meter showed at the end; repeat it for each counter. Default: its last reading
    #[arg(long, value_name = "ATTRIBUTE=COUNT", value_parser = count)]
    old: Vec<(String, f64)>,
    /// What the new meter showed at the start. Default: its first reading
    #[arg(long, value_name = "ATTRIBUTE=COUNT", value_parser = count)]
    new: Vec<(String, f64)>,
    /// When the work was done, such as "2026-12-01 09:30" in the town's time zone. Default: now
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// Correct the id, the counts or the time of the last exchange, instead of entering another one
    #[arg(long)]
    correct: bool,
    /// Accept a count that is far from the meter's last reading, without asking
    #[arg(long)]
    yes: bool,
}

fn count(text: &str) -> Result<(String, f64), &'static str> {
    let parsed = text.split_once('=').and_then(|(name, count)| Some((name.to_owned(), count.parse().ok()?)));
    parsed.ok_or("write ATTRIBUTE=COUNT with a decimal point and no commas, e.g. waterConsumption=1204.6")
}

impl Exchange {
    pub(super) async fn run(self, client: &Client, output: Output) -> anyhow::Result<()> {
        let exchange_time = match &self.at {
            Some(at) => Some(time::parse(at, &time::city_zone(client).await?).map_err(|it| anyhow!("--at: {it}"))?),
            None => None,
        };
        let request = ExchangeSensorRequest {
            exchange_time: exchange_time.map(time::to_message),
            name: self.device.to_string(),
            sensor_id: self.sensor.unwrap_or_default(),
            old_counts: self.old.into_iter().collect(),
            new_counts: self.new.into_iter().collect(),
            dry_run: false,
            correct: self.correct,
            confirmed: self.yes,
        };
        let states_counts = !request.old_counts.is_empty() || !request.new_counts.is_empty();
        let before = client.twin(&self.device, Duration::ZERO).await?.twin.unwrap_or_default();
        match client.exchange_sensor(request.clone()).await {
            Err(doubt) if doubt.error_cause() == Some(ErrorCause::UnconfirmedCount) && io::stdin().is_terminal() => {
                let question = format!("{doubt}\nEnter these counts anyway?");
                ensure!(output::is_confirmed(question, &doubt)?, "nothing was changed");
                client.exchange_sensor(ExchangeSensorRequest { confirmed: true, ..request }).await?
            }
            answer => answer?,
        };
        let twin = client.twin(&self.device, Duration::ZERO).await?.twin.unwrap_or_default();
        if states_counts && twin.value(ev_charger::METER_OFFSETS.key.name).is_some() {
            output
                .note("warning: the counts are not used, since the OCPP connector continues this counter by itself")?;
        }
        if let (Some(before), Some(after)) = (&before.sensor, &twin.sensor) {
            match outdated_imports(client, &self.device, before, after).await {
                Ok(imports) if imports.is_empty() => {}
                Ok(imports) => output.note(advice_to_repeat(&imports))?,
                Err(error) => output.note(format_args!(
                    "warning: undo and repeat any import of this meter's readings since the exchange; they cannot be \
                     listed: {error}"
                ))?,
            }
        }
        let zone = time::shown_zone(client, output).await;
        let outcome =
            twin.sensor.as_ref().map_or_else(|| "it has this sensor already".to_owned(), |it| remark(it, &zone));
        Ok(output.print(&json::twin(&twin), format!("{}: {outcome}", self.device.short()))?)
    }
}

fn advice_to_repeat(imports: &[Import]) -> String {
    let again = if imports.iter().any(|import| !import.connector.is_empty()) {
        "import their files again, or move delivered ones from done/ back into their folder with `again-` before their names"
    } else {
        "import their files again"
    };
    let warning = format!(
        "warning: these imports may have the wrong offset, unless they state use. Undo all of them, and then {again}:"
    );
    let commands = imports.iter().map(|import| format!("\n  kvarter import undo {}    # {}", import.id, import.title));
    format!("{warning}{}", commands.collect::<String>())
}

pub(super) fn remark(sensor: &Sensor, zone: &TimeZone) -> String {
    let since = time::show_message(sensor.exchange_time.unwrap_or_default(), zone);
    let mut parts = vec![match sensor.former_ids.last() {
        Some(former) => format!("sensor {} instead of {former}, exchanged {since}", sensor.id),
        None if sensor.id.is_empty() => format!("meter exchanged {since}"),
        // The device is named after its sensor, whose id was stated without replacing another one.
        None if sensor.offsets.is_empty() => format!("sensor {}, entered {since}", sensor.id),
        None => format!("sensor {}, meter exchanged {since}", sensor.id),
    }];
    parts.extend(sensor.offsets.iter().map(|(name, offset)| format!("{name} is the meter's count {offset:+.3}")));
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stating_the_first_id_of_a_sensor_is_not_called_an_exchange() {
        let shown = |id: &str| remark(&Sensor { id: id.to_owned(), ..Sensor::default() }, &TimeZone::UTC);
        assert!(shown("24e124713d320002").starts_with("sensor 24e124713d320002, entered "));
        assert!(shown("").starts_with("meter exchanged "));
    }
}
