//! `kvarter connect bacnet browse`: lists the objects of one controller, as the basis of a mapping. It never writes.

use std::time::Duration;

use anyhow::{anyhow, bail};
use kvarter_bacnet::{
    Address, Content, Controller, ObjectId, ObjectType, PriorityArray, Property, Reference, Refusal, RequestError,
    StatusFlags, Value, unit_symbol,
};
use kvarter_kit::output::Output;
use serde_json::json;

use super::controllers::explain;
use super::{SocketArguments, sample};
use crate::plant::report::{joined, objects, table};

/// Longer than that of a poll, since a small controller needs seconds to gather names.
const TIMEOUT: Duration = Duration::from_secs(6);
/// The column headings, which are also the field names of the rows in JSON.
const COLUMNS: [&str; 6] = ["object", "name", "value", "unit", "priorities", "remark"];
const OF_DEVICE: [Property; 4] =
    [Property::OBJECT_NAME, Property::VENDOR_NAME, Property::MODEL_NAME, Property::OBJECT_LIST];
const OF_OBJECT: [Property; 6] = [
    Property::OBJECT_NAME,
    Property::PRESENT_VALUE,
    Property::STATUS_FLAGS,
    Property::UNITS,
    Property::PRIORITY_ARRAY,
    Property::STATE_TEXT,
];

const EXAMPLES: &str = "\
Examples:
  kvarter connect bacnet browse 10.20.3.5
  kvarter connect bacnet browse 10.20.3.1/2001:12 --json";

/// List the objects of a controller with their names, values, units and priorities. Writes nothing, and needs no cluster
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BrowseArguments {
    /// IP[:PORT] of the controller, or ROUTER[:PORT]/NETWORK:MAC behind a router; the default port is 47808
    address: Address,
    /// The controller's device instance. Needed only if it does not state that when asked
    #[arg(long, value_name = "N", value_parser = device)]
    instance: Option<ObjectId>,
    #[command(flatten)]
    socket: SocketArguments,
    /// Print JSON for programs
    #[arg(long)]
    json: bool,
}

fn device(instance: &str) -> Result<ObjectId, &'static str> {
    format!("device:{instance}").parse().ok().ok_or("write a number from 0 to 4194302")
}

impl BrowseArguments {
    pub(super) async fn run(self) -> anyhow::Result<()> {
        let controller = self.socket.open_for_command().await?.controller(&self.address, TIMEOUT);
        let device = match self.instance {
            Some(device) => device,
            None => identify(&controller).await?,
        };
        let about = read(&controller, &OF_DEVICE.map(|property| property.of(device))).await?;
        let [name, vendor, model, list] = about.first_chunk().expect("each reference has a content");
        let list = list.as_ref().map_err(|refusal| anyhow!("the objects of {device} cannot be listed: {refusal}"))?;
        let listed: Vec<_> = list.iter().filter_map(other_than_device).collect();
        let references = listed.iter().flat_map(|object| OF_OBJECT.map(|property| property.of(*object)));
        let contents = read(&controller, &Vec::from_iter(references)).await?;
        let rows: Vec<_> = listed.iter().zip(contents.as_chunks().0).map(|(object, it)| row(*object, it)).collect();

        let [name, vendor, model] = [name, vendor, model].map(text);
        let heading = [device.to_string(), name.clone(), format!("{vendor} {model}").trim().to_owned()].join("  ");
        let json = json!({
            "instance": device.instance(),
            "name": name,
            "vendor": vendor,
            "model": model,
            "objects": objects(COLUMNS, &rows),
        });
        Ok(Output::new(self.json).print(&json, joined(&[vec![heading], table(COLUMNS, &rows)]))?)
    }
}

async fn identify(controller: &Controller) -> anyhow::Result<ObjectId> {
    let address = controller.address();
    match controller.identify().await {
        Ok(device) => Ok(device),
        Err(RequestError::Refused(Refusal::Error { .. })) => {
            bail!("{address} answers, but does not state its device instance: give it with --instance")
        }
        Err(error) => bail!(explain(address, error)),
    }
}

async fn read(controller: &Controller, references: &[Reference]) -> anyhow::Result<Vec<Content>> {
    controller.read(references).await.map_err(|error| anyhow!(explain(controller.address(), error)))
}

fn other_than_device(value: &Value) -> Option<ObjectId> {
    match value {
        Value::Object(object) if object.object_type() != ObjectType::DEVICE => Some(*object),
        _ => None,
    }
}

/// Empty if the object lacks the property.
fn text(content: &Content) -> String {
    Vec::from_iter(content.iter().flatten().map(Value::to_string)).join(" ")
}

fn row(object: ObjectId, [name, value, flags, units, slots, states]: &[Content; 6]) -> [String; 6] {
    let unit = match units.as_deref() {
        Ok([Value::Enumerated(number)]) => unit_symbol(*number).map_or_else(|| format!("unit {number}"), str::to_owned),
        _ => String::new(),
    };
    let priorities = match slots {
        Ok(values) => filled_slots(values),
        Err(refusal) if refusal.is_unknown_property() => "no".to_owned(),
        Err(_) => "unknown".to_owned(),
    };
    let mut remarks: Vec<_> =
        (1..).zip(states.iter().flatten()).map(|(state, name)| format!("{state}: {name}")).collect();
    remarks.extend(flags.as_deref().ok().and_then(StatusFlags::new).and_then(sample::doubt).map(str::to_owned));
    remarks.extend(value.as_ref().err().filter(|refusal| !refusal.is_unknown_property()).map(Refusal::to_string));
    [object.to_string(), text(name), text(value), unit, priorities, remarks.join(", ")]
}

fn filled_slots(values: &[Value]) -> String {
    let array = PriorityArray::new(values.to_vec());
    let filled = array.iter().flat_map(PriorityArray::filled).map(|(slot, value)| format!(", {slot} holds {value}"));
    format!("yes{}", String::from_iter(filled))
}
