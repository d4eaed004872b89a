//! Reads the `[connect.NAME]` tables of `edge.toml`. Their keys are the options of `kvarter connect`, plus `source`.

use kvarter_kit::part::{Fault, Part, Settings, Sort, did_you_mean, parse_options};
use toml::{Table, Value};

use crate::arguments::CommonArguments;
use crate::bacnet::BacnetArguments;
use crate::connector::Connector;
use crate::files::FilesArguments;
use crate::gtfs_realtime::GtfsRealtimeArguments;
use crate::header_file::{self, HeaderFile};
use crate::http::HttpArguments;
use crate::key_error::TableKeys;
use crate::modbus::ModbusArguments;
use crate::mqtt::MqttArguments;
use crate::ocpp::OcppArguments;
use crate::opcua::OpcUaArguments;
use crate::part::ConnectorPart;
use crate::poll::PollArguments;
use crate::provider::{PricesArguments, WeatherArguments};

const SOURCES: [&str; 11] =
    ["mqtt", "http", "ocpp", "modbus", "opcua", "bacnet", "prices", "weather", "gtfs-realtime", "files", "poll"];

type Read = Result<Box<dyn Part>, Vec<Fault>>;

#[derive(clap::Args)]
struct TableOptions<A: clap::Args> {
    #[command(flatten)]
    common: CommonArguments,
    #[command(flatten)]
    source: A,
}

/// Returns the description of the `[connect.NAME]` tables for `kvarter edge`. The process must install its TLS
/// cryptography provider before a table is read.
pub fn sort() -> Sort {
    Sort { table: "connect", is_named: true, inherited: &[], read: Box::new(read) }
}

fn read(settings: Settings) -> Read {
    let Settings { name, table, state_dir, server } = settings;
    let mut table: Table = table.into_iter().map(|(key, value)| (key.replace('-', "_"), value)).collect();
    let source = table.remove("source");
    let source = source.as_ref().and_then(Value::as_str).unwrap_or_default();
    if table.contains_key("reset_session") {
        let cause = "`reset_session` would discard the waiting messages at each start: set another `client_id` instead";
        return Err(vec![Fault::new("reset_session", cause)]);
    }
    table.entry("name").or_insert(Value::String(name));
    if matches!(source, "prices" | "weather") {
        table.entry("cache").or_insert(Value::String(state_dir.display().to_string()));
    }
    match source {
        "mqtt" => part(&table, server, |mqtt: MqttArguments, _| mqtt.connector(false)),
        "http" => part(&table, server, |http: HttpArguments, _| http.connector()),
        "ocpp" => part(&table, server, |ocpp: OcppArguments, _| ocpp.connector()),
        "modbus" => part(&table, server, |modbus: ModbusArguments, common| modbus.connector(common)),
        "opcua" => part(&table, server, |opcua: OpcUaArguments, common| opcua.connector(common)),
        "bacnet" => part(&table, server, |bacnet: BacnetArguments, common| bacnet.connector(common)),
        "prices" => part(&table, server, |prices: PricesArguments, _| prices.connector(false)),
        "weather" => part(&table, server, |weather: WeatherArguments, common| weather.connector(common.at, false)),
        "gtfs-realtime" => part(&table, server, |feed: GtfsRealtimeArguments, _| feed.connector(false)),
        "files" => part(&table, server, |files: FilesArguments, common| files.connector(common)),
        "poll" => part(&table, server, |poll: PollArguments, _| poll.connector(false)),
        "" => Err(vec![Fault::new("source", format!("`source` must be one of {}", SOURCES.join(", ")))]),
        other => {
            let hint = did_you_mean(other, SOURCES);
            Err(vec![Fault::new("source", format!("there is no source `{other}`; {hint}"))])
        }
    }
}

fn part<A: clap::Args, C: Connector + 'static>(
    table: &Table,
    server: Option<String>,
    connector: impl FnOnce(A, &CommonArguments) -> anyhow::Result<C>,
) -> Read {
    let TableOptions { common, source } = parse_options::<TableOptions<A>>(table)?;
    let keys = TableKeys { all: table.keys().cloned().collect(), files: files::<A>(table) };
    let connector = connector(source, &common).map_err(|error| vec![keys.fault(&error, &[])])?;
    let part = ConnectorPart::new(connector, common, server, keys);
    part.twin().map_err(|error| vec![part.keys.fault(&error, &[])])?;
    Ok(Box::new(part))
}

/// Returns a pair of key and path for each file that the table's `FILE` options refer to.
fn files<A: clap::Args>(table: &Table) -> Vec<(String, String)> {
    let command = A::augment_args(clap::Command::new("connect"));
    let takes_file = |option: &&clap::Arg| {
        option.get_value_names().and_then(|names| names.first()).is_some_and(|name| name.as_str() == "FILE")
    };
    let mut files = Vec::new();
    for long in command.get_arguments().filter(takes_file).filter_map(clap::Arg::get_long) {
        let key = long.replace('-', "_");
        let Some(value) = table.get(&key) else { continue };
        let paths = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        for text in paths.iter().filter_map(Value::as_str) {
            let path = if key == header_file::KEY { HeaderFile::new(text).path } else { text.into() };
            files.push((key.clone(), path.display().to_string()));
        }
    }
    files
}

#[cfg(test)]
mod tests;
