//! The controllers of a connector, as a [`PointProtocol`]. A binding names a controller, and never has its address, so no
//! twin can make the connector call another host.

use std::str::FromStr;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use kvarter_bacnet::{
    Address, Client, Identity, ObjectId, Priority, Property, RequestError as ClientError, WriteError,
};
use kvarter_kit::part::did_you_mean;
use kvarter_records::fieldbus;
use serde_json::Value as Json;

use super::{facts, sample};
use crate::named_points::{Dialect, Equipment, Part, PointFacts, PointProtocol, Sample, Site};
use crate::observation::{Refusal, quoted};
use crate::plant::line::{Failure, RequestError};
use crate::plant::protocol::Terms;
use crate::points::host;

pub(super) const DIALECT: Dialect = Dialect {
    terms: Terms {
        title: "BACnet",
        name: "bacnet",
        read_span: "bacnet read",
        write_span: "bacnet write",
        address: "binding",
        attributes: fieldbus::PLANT,
    },
    has_slots: true,
    check_point: |text| Controllers::parse_point(text).map(drop),
};

/// Written as `NAME=ADDRESS`.
#[derive(Clone, Debug)]
pub(super) struct NamedController {
    pub(super) name: String,
    pub(super) address: Address,
}

pub(crate) struct Controllers {
    client: Client,
    named: Vec<NamedController>,
    priority: Priority,
}

impl FromStr for NamedController {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, address) =
            text.split_once('=').ok_or("write a name and an address, as in north-school=10.20.3.5")?;
        let name = name.trim();
        if name.is_empty() || !name.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it)) {
            return Err("the name of a controller consists of letters, digits, `-`, `_` and `.`".to_owned());
        }
        Ok(Self { name: name.to_owned(), address: Address::from_str(address).map_err(|error| error.to_string())? })
    }
}

impl Controllers {
    pub(super) fn new(client: Client, named: Vec<NamedController>, priority: Priority) -> Self {
        Self { client, named, priority }
    }
}

impl PointProtocol for Controllers {
    const DIALECT: Dialect = DIALECT;
    const TAKES_TURNS: bool = true;

    type Point = ObjectId;
    type Server = Address;

    fn parse_point(text: &str) -> Result<ObjectId, Refusal> {
        text.parse().map_err(|error| format!("{}: {error}", quoted(text)))
    }

    fn site(&self, binding: &str) -> Result<Site<Address>, Refusal> {
        let (name, tag) = binding.split_once('/').unwrap_or((binding, ""));
        if name.is_empty() {
            return Err("its binding names no controller: see `kvarter twin bind --address CONTROLLER/TAG`".to_owned());
        }
        let Some(NamedController { address, .. }) = self.named.iter().find(|it| it.name == name) else {
            let hint = did_you_mean(name, self.named.iter().map(|it| it.name.as_str()));
            return Err(format!("the connector has no controller {}; {hint}", quoted(name)));
        };
        let ip = address.socket().ip().to_string();
        let url = format!("bacnet://{}", address.to_string().replacen(&ip, &host(&ip), 1));
        Ok(Site { server: address.clone(), url, tag: tag.to_owned() })
    }

    async fn read(
        &self,
        address: &Address,
        points: &[(&ObjectId, Part)],
        timeout: Duration,
    ) -> Result<Vec<Sample>, RequestError> {
        let references_of = |(object, part): &(&ObjectId, Part)| {
            let property = if *part == Part::Slot { Property::PRIORITY_ARRAY } else { Property::PRESENT_VALUE };
            [property.of(**object), Property::STATUS_FLAGS.of(**object)]
        };
        let references: Vec<_> = points.iter().flat_map(references_of).collect();
        let contents = self.client.controller(address, timeout).read(&references).await;
        let contents = contents.map_err(|error| request_error(address, error))?;
        let samples =
            points.iter().zip(contents.as_chunks::<2>().0).map(|((object, part), [content, flags])| match part {
                Part::Slot => sample::of_slot(**object, content, flags, self.priority),
                Part::Value | Part::Signal | Part::FormerSlot(_) => sample::of_value(content, flags),
            });
        Ok(samples.collect())
    }

    async fn write(
        &self,
        address: &Address,
        (object, part): (&ObjectId, Part),
        value: &Json,
        timeout: Duration,
    ) -> Result<(), RequestError> {
        let controller = self.client.controller(address, timeout);
        let refused = |cause: String| RequestError::new(Failure::Refused, cause);
        let written = match (part, value.as_f64().or_else(|| value.as_bool().map(f64::from))) {
            (Part::Slot, None) if value.is_null() => controller.release(*object, self.priority).await,
            (Part::FormerSlot(slot), None) if value.is_null() => {
                let priority = Priority::new(slot).map_err(|error| refused(error.to_string()))?;
                match controller.release(*object, priority).await {
                    Err(WriteError::NoPriorities) => Ok(()),
                    released => released,
                }
            }
            (Part::FormerSlot(slot), _) => return Err(refused(format!("the former slot {slot} can only be emptied"))),
            (Part::Slot, Some(number)) => controller.command(*object, number, self.priority).await,
            (Part::Value, Some(number)) => controller.write(*object, number).await,
            (Part::Signal, Some(number)) => controller.signal(*object, number, self.priority).await,
            (_, None) => return Err(refused(format!("{value} is not a number: give the mapping `values`"))),
        };
        written.map_err(|error| match error {
            WriteError::NoPriorities => refused(format!("{error}: give its `down` a `release` value")),
            WriteError::HasPriorities => refused(format!("{error}: remove `release` from its `down`")),
            WriteError::Unfit(_) | WriteError::Refused(_) => refused(error.to_string()),
            WriteError::NotSent(cause) | WriteError::Unconfirmed(cause @ ClientError::NoAnswer) => {
                request_error(address, cause)
            }
            WriteError::Unconfirmed(_) => RequestError::new(Failure::WrongReply, error.to_string()),
        })
    }

    async fn equipment(&self, address: &Address, timeout: Duration) -> Result<Equipment, RequestError> {
        let identity = self.client.controller(address, timeout).identity().await;
        let Identity { device, restart } = identity.map_err(|error| request_error(address, error))?;
        Ok(Equipment {
            identity: device.map(|device| format!("device {}", device.instance())),
            started: restart.map(|stamp| BASE64_STANDARD.encode(stamp)),
        })
    }

    async fn describe(
        &self,
        address: &Address,
        objects: &[&ObjectId],
        timeout: Duration,
    ) -> Result<Vec<PointFacts>, RequestError> {
        let references_of = |object: &&ObjectId| {
            let object = **object;
            facts::properties(object).iter().map(move |property| property.of(object))
        };
        let references: Vec<_> = objects.iter().flat_map(references_of).collect();
        let contents = self.client.controller(address, timeout).read(&references).await;
        let mut contents = contents.map_err(|error| request_error(address, error))?.into_iter();
        let described = objects.iter().map(|object| {
            let own: Vec<_> = contents.by_ref().take(facts::properties(**object).len()).collect();
            facts::of_object(**object, &own)
        });
        Ok(described.collect())
    }

    fn priority(&self) -> Option<u8> {
        Some(self.priority.number())
    }
}

fn request_error(address: &Address, error: ClientError) -> RequestError {
    let failure = match error {
        ClientError::NotSent(_) => Failure::NoConnection,
        ClientError::NoAnswer => Failure::Timeout,
        ClientError::Malformed(_) | ClientError::OtherAnswer | ClientError::OtherPort(_) => Failure::WrongReply,
        ClientError::Refused(kvarter_bacnet::Refusal::Router { .. }) => Failure::NoUnit,
        ClientError::Refused(_) => Failure::Refused,
    };
    RequestError::new(failure, explain(address, error))
}

/// Words an error with the address, and with the next step if the cause does not imply it.
pub(super) fn explain(address: &Address, error: ClientError) -> String {
    match error {
        ClientError::NoAnswer => format!(
            "no answer from {address}: check the address and the firewall; a controller behind a router needs its network \
             number, and one that answers only to port 47808 needs `listen`"
        ),
        _ => format!("{address}: {error}"),
    }
}
