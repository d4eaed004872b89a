//! The Modbus connector: polls and controls the registered devices that have a Modbus address.
//!
//! `crate::plant` polls and steers them, and `protocol.rs` connects it to the line and the registers of Modbus. A
//! mapping file (`mapping.rs`) or the device itself (`sunspec.rs`) gives the registers their meaning. `commissioning.rs`
//! reads a device once, to try out a mapping.

mod commissioning;
mod endpoint;
mod line;
pub(crate) mod mapping;
mod memory;
pub(crate) mod protocol;
mod register;
mod sunspec;
#[cfg(test)]
pub(crate) mod test_harness;

use std::net::IpAddr;
use std::path::PathBuf;

use ipnet::IpNet;

use self::commissioning::ReadArguments;
use self::endpoint::Networks;
use self::mapping::Mapping;
use self::protocol::Modbus;
use crate::arguments::CommonArguments;
use crate::key_error::require;
use crate::open_files;
use crate::plant::{PlantSource, Plants};

/// Maximum number of Modbus addresses that one connector calls.
const MODBUS_ADDRESSES_MAX: u32 = 20_000;

const EXAMPLES: &str = "\
Examples:
  kvarter connect modbus read 10.20.0.11 --mapping pump.yaml
  kvarter connect modbus --mapping pump.yaml --mapping gauge.yaml --network 10.20.0.0/24 --district storm
  kvarter connect modbus --format sunspec --network 10.20.1.0/24

It serves the registered devices that have the kind of a mapping and the property `modbusAddress`. Without --district, \
it serves those of the whole town. It writes only if a mapping has `down`.";

/// Poll pumps, meters, inverters and other plants by Modbus, and write their desired values
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ModbusCommand {
    #[command(subcommand)]
    pub(crate) action: Option<ModbusAction>,
    #[command(flatten)]
    pub(crate) arguments: ModbusArguments,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ModbusAction {
    Read(ReadArguments),
}

#[derive(Debug, clap::Args)]
pub(crate) struct ModbusArguments {
    /// YAML that says what the registers of one model mean; repeat it for more
    #[arg(long = "mapping", value_name = "FILE")]
    mappings: Vec<PathBuf>,
    /// Read inverters, batteries and meters that describe their own registers
    #[arg(long, value_parser = ["sunspec"], ignore_case = true)]
    format: Option<String>,
    /// A network or an address that the connector may call, e.g. 10.20.0.0/24. Required; repeat it for more
    #[arg(long = "network", value_name = "CIDR", value_parser = network, value_delimiter = ',')]
    networks: Vec<IpNet>,
}

fn network(text: &str) -> Result<IpNet, &'static str> {
    let network = text.trim().parse().ok().or_else(|| text.trim().parse::<IpAddr>().ok().map(IpNet::from));
    network.ok_or("write a network such as 10.20.0.0/24, or one address")
}

impl ModbusArguments {
    pub(crate) fn connector(self, common: &CommonArguments) -> anyhow::Result<Plants<Networks>> {
        let mut mappings = self.mappings.iter().map(|file| Mapping::read(file)).collect::<anyhow::Result<Vec<_>>>()?;
        mappings.extend(self.format.map(|_sunspec| Mapping::sunspec()));
        require(!mappings.is_empty(), "mapping", "say what the registers mean: --mapping FILE or --format sunspec")?;
        let no_network = "say which addresses the connector may call, e.g. --network 10.20.0.0/24";
        require(!self.networks.is_empty(), "network", no_network)?;
        let by_address = "a Modbus device is found by its property `modbusAddress`: remove --id-label";
        require(common.id_label.is_none(), "id_label", by_address)?;
        Plants::new(Networks(self.networks), mappings, common)
    }
}

impl PlantSource for Networks {
    type Protocol = Modbus;

    fn place(&self) -> String {
        let networks: Vec<_> = self.0.iter().map(IpNet::to_string).collect();
        format!("in {}", networks.join(", "))
    }

    async fn open(self) -> anyhow::Result<Modbus> {
        Ok(Modbus { networks: self, addresses_max: open_files::raise_limit_for(MODBUS_ADDRESSES_MAX) })
    }
}
