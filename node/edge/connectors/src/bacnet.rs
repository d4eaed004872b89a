//! The BACnet/IP connector: polls and steers the devices that are bound to it, in the controllers that it is given.
//!
//! `crate::named_points` has the mappings and the steering, and `kvarter_bacnet` has the protocol. `controllers.rs` joins
//! the two, `sample.rs` and `facts.rs` interpret what was read, and `browse.rs` lists the objects of a controller.

mod browse;
mod controllers;
mod facts;
mod sample;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::rc::Rc;

use anyhow::Context as _;
use futures::future::join_all;
use kvarter_bacnet::{Address, Client, Priority, Refusal, RequestError};
use kvarter_kit::output::Output;
use kvarter_kit::{ConnectionArguments, log};

use self::browse::BrowseArguments;
use self::controllers::{Controllers, DIALECT, NamedController, explain};
use crate::arguments::CommonArguments;
use crate::key_error::{at_key, require};
use crate::named_points::{self, NamedPoints, PointMapping, survey};
use crate::plant::mapping::TIMEOUT_DEFAULT;
use crate::plant::{PlantSource, Plants};

const ANY_PORT: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);
/// The description of the source names so many controllers.
const NAMED_MAX: usize = 3;

const EXAMPLES: &str = "\
Examples:
  kvarter connect bacnet browse 10.20.3.5
  kvarter connect bacnet read 10.20.3.5 --mapping school.yaml --tag 1
  kvarter connect bacnet --mapping school.yaml --controller north-school=10.20.3.5 --district north --name bms
  kvarter connect bacnet --mapping school.yaml --controller gym=10.20.3.1/2001:12 --priority 11

It serves the devices that are bound to it with the address CONTROLLER or CONTROLLER/TAG: see `kvarter twin bind`. It \
writes only if a mapping has `down`.";

const READ_EXAMPLES: &str = "\
Examples:
  kvarter connect bacnet read 10.20.3.5 --mapping school.yaml
  kvarter connect bacnet read 10.20.3.1/2001:12 --mapping room.yaml --tag 1";

/// Poll building controllers by BACnet/IP, and write their desired values
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BacnetCommand {
    #[command(subcommand)]
    pub(crate) action: Option<BacnetAction>,
    #[command(flatten)]
    pub(crate) arguments: BacnetArguments,
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum BacnetAction {
    Browse(BrowseArguments),
    Read(ReadArguments),
}

#[derive(Debug, clap::Args)]
pub(crate) struct BacnetArguments {
    /// A name and its IP[:PORT], or ROUTER[:PORT]/NETWORK:MAC behind a router. Required; repeat it for more
    #[arg(long = "controller", value_name = "NAME=ADDRESS")]
    controllers: Vec<NamedController>,
    /// YAML that says what the objects of one model mean; repeat it for more
    #[arg(long = "mapping", value_name = "FILE")]
    mappings: Vec<PathBuf>,
    #[command(flatten)]
    slot: SlotArguments,
    #[command(flatten)]
    socket: SocketArguments,
}

#[derive(Debug, clap::Args)]
struct SlotArguments {
    /// The priority slot for desired values: 3, 4, or 7 to 16. A lower number wins
    #[arg(long, value_name = "N", value_parser = priority, default_value_t = Priority::DEFAULT)]
    priority: Priority,
}

#[derive(Debug, clap::Args)]
struct SocketArguments {
    /// The local UDP address, such as 0.0.0.0:47808 for controllers that answer only to that port. Default: any free port
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddrV4>,
}

/// Read a device once, and show each object beside its value. Writes nothing, and needs no cluster
#[derive(Debug, clap::Args)]
#[command(after_help = READ_EXAMPLES)]
pub(crate) struct ReadArguments {
    /// IP[:PORT] of the controller, or ROUTER[:PORT]/NETWORK:MAC behind a router; the default port is 47808
    address: Address,
    /// YAML that says what the objects mean
    #[arg(long, value_name = "FILE")]
    mapping: PathBuf,
    /// What replaces {tag} in the mapping
    #[arg(long)]
    tag: Option<String>,
    #[command(flatten)]
    slot: SlotArguments,
    #[command(flatten)]
    socket: SocketArguments,
    /// Print JSON for programs
    #[arg(long)]
    json: bool,
}

pub(crate) struct Bacnet {
    controllers: Vec<NamedController>,
    priority: Priority,
    socket: SocketArguments,
}

fn priority(text: &str) -> anyhow::Result<Priority> {
    Ok(Priority::new(text.parse().context("a priority is a number from 1 to 16")?)?)
}

impl SocketArguments {
    async fn open(&self) -> anyhow::Result<Client> {
        let local = self.listen.unwrap_or(ANY_PORT);
        Client::bind(local).await.with_context(|| format!("cannot listen on UDP {local}"))
    }

    /// Opens the socket, on any free port if a running connector may have the fixed one. Returns the address that was in
    /// use in that case.
    async fn open_beside_connector(&self) -> io::Result<(Client, Option<SocketAddrV4>)> {
        let local = self.listen.unwrap_or(ANY_PORT);
        match Client::bind(local).await {
            Err(error) if error.kind() == ErrorKind::AddrInUse => {
                Ok((Client::bind(SocketAddrV4::new(*local.ip(), 0)).await?, Some(local)))
            }
            bound => Ok((bound?, None)),
        }
    }

    async fn open_for_command(&self) -> anyhow::Result<Client> {
        let opened = self.open_beside_connector().await;
        let (client, in_use) =
            opened.with_context(|| format!("cannot listen on UDP {}", self.listen.unwrap_or(ANY_PORT)))?;
        if let Some(fixed) = in_use {
            log(format_args!(
                "warning: UDP {fixed} is in use, so this command asks from another port. If the controller answers only \
                 to the fixed port, stop the connector first"
            ));
        }
        Ok(client)
    }
}

impl BacnetAction {
    pub(crate) async fn run(self, connection: &ConnectionArguments) -> anyhow::Result<()> {
        match self {
            Self::Browse(browse) => Box::pin(browse.run()).await,
            Self::Read(read) => Box::pin(read.run(connection)).await,
        }
    }
}

impl ReadArguments {
    async fn run(self, connection: &ConnectionArguments) -> anyhow::Result<()> {
        let controller = NamedController { name: "controller".to_owned(), address: self.address };
        let binding = format!("{}/{}", controller.name, self.tag.unwrap_or_default());
        let controllers = Controllers::new(self.socket.open_for_command().await?, vec![controller], self.slot.priority);
        let mapping = PointMapping::read(&self.mapping, DIALECT)?;
        survey::run(&controllers, &binding, mapping, connection, Output::new(self.json)).await
    }
}

impl BacnetArguments {
    pub(crate) fn connector(self, common: &CommonArguments) -> anyhow::Result<Plants<Bacnet>> {
        let Self { controllers, mappings, slot, socket } = self;
        let no_controller = "say which controllers the connector may call, e.g. --controller north-school=10.20.3.5";
        require(!controllers.is_empty(), "controller", no_controller)?;
        for (index, controller) in controllers.iter().enumerate() {
            let is_first = controllers[..index].iter().all(|earlier| earlier.name != controller.name);
            require(is_first, "controller", &format!("two controllers have the name `{}`", controller.name))?;
        }
        let mappings = named_points::mappings(DIALECT, &mappings, common)?;
        Plants::new(Bacnet { controllers, priority: slot.priority, socket }, mappings, common)
    }
}

impl Bacnet {
    /// Asks each controller for its identifier. Returns what could not be tested because the fixed port is in use.
    async fn ask_controllers(&self) -> anyhow::Result<Option<String>> {
        let opened = self.socket.open_beside_connector().await;
        let (client, in_use) =
            opened.map_err(|error| at_key("listen")(format!("cannot listen on this address: {error}")))?;
        let ask = async |it: &NamedController| client.controller(&it.address, TIMEOUT_DEFAULT).identify().await;
        let answers = join_all(self.controllers.iter().map(ask)).await;
        let mut faults = Vec::new();
        let mut silent = Vec::new();
        for (NamedController { name, address }, answer) in self.controllers.iter().zip(answers) {
            match answer {
                // A controller that does not know the wildcard instance has answered all the same.
                Ok(_) | Err(RequestError::Refused(Refusal::Error { .. })) => {}
                Err(RequestError::NoAnswer) if in_use.is_some() => silent.push(format!("{name} ({address})")),
                Err(error) => faults.push(format!("{name}: {}", explain(address, error))),
            }
        }
        require(faults.is_empty(), "controller", &faults.join("; "))?;
        let Some(fixed) = in_use else { return Ok(None) };
        let untested = if silent.is_empty() {
            "All have answered, but the fixed port itself is not tested".to_owned()
        } else {
            format!(
                "Not tested, since no answer came: {}. Either the address is wrong, or the controller answers only to the \
                 fixed port. To find out, stop the connector and check again",
                silent.join(", ")
            )
        };
        Ok(Some(format!("UDP {fixed} is in use, so the BACnet controllers were asked from another port. {untested}")))
    }
}

impl PlantSource for Bacnet {
    type Protocol = NamedPoints<Controllers>;

    fn place(&self) -> String {
        match self.controllers.len() {
            ..=NAMED_MAX => {
                format!("in {}", Vec::from_iter(self.controllers.iter().map(|it| it.name.as_str())).join(", "))
            }
            count => format!("in {count} controllers"),
        }
    }

    async fn probe(&self) -> anyhow::Result<()> {
        if let Some(untested) = self.ask_controllers().await? {
            log(format_args!("warning: {untested}"));
        }
        Ok(())
    }

    async fn open(self) -> anyhow::Result<Self::Protocol> {
        let controllers = Controllers::new(self.socket.open().await?, self.controllers, self.priority);
        Ok(NamedPoints(Rc::new(controllers)))
    }

    async fn open_beside_connector(self) -> anyhow::Result<Self::Protocol> {
        let (client, _in_use) = self.socket.open_beside_connector().await?;
        Ok(NamedPoints(Rc::new(Controllers::new(client, self.controllers, self.priority))))
    }
}
