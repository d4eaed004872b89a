//! `--try`: shows what recorded messages would become. Reads kinds and twins, and changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, ensure};
use kvarter_api::v1::Twin;
use kvarter_api::{Client, DeviceName};
use kvarter_conventions::unit_symbol;
use kvarter_kit::{printable, value_to_json as to_json};

use crate::connector::{Connector, kind_named};
use crate::naming::Naming;
use crate::observation::{FittedValue, Message, Observation, Refusal, listed};
use crate::values::out_of_range;

const RECORDING_BYTES_MAX: usize = 16 << 20;

/// The output lines and refusals that are printed for one observation.
struct Preview {
    lines: Vec<String>,
    refusals: Vec<Refusal>,
}

pub(crate) fn recorded(file: &Path, connector: &impl Connector) -> anyhow::Result<Vec<Message>> {
    let recording = read(file).with_context(|| format!("{} cannot be read", file.display()))?;
    let messages = connector.recorded(&recording).with_context(|| file.display().to_string())?;
    ensure!(!messages.is_empty(), "{} has no messages", file.display());
    Ok(messages)
}

/// Prints the readings that each message would produce. Fails if any part of a message would be refused.
pub(crate) async fn run(messages: Vec<Message>, mut naming: Naming, client: &Client) -> anyhow::Result<()> {
    let observations = || messages.iter().flat_map(|message| &message.observations).flatten();
    naming.look_up(client, observations(), &as_member).await?;
    let named = observations().filter_map(|observation| naming.name(&mut observation.clone(), &as_member).ok());
    let names: BTreeSet<_> = named.collect();
    // All twins are read at once, because a node delays each call that names a district which does not exist yet.
    let twins = client.twins_following(&Vec::from_iter(names)).await?;
    let count = messages.len();
    let mut refused = 0;
    for message in messages {
        let mut is_refused = false;
        let mut lines = vec![message.origin];
        if message.observations.is_empty() {
            lines.push("  ignored".to_owned());
        }
        for observation in message.observations {
            let preview = match observation {
                Ok(observation) => preview(observation, &naming, &twins),
                Err(refusal) => Preview::refused(refusal),
            };
            is_refused |= !preview.refusals.is_empty();
            lines.extend(preview.lines);
            lines.extend(preview.refusals.iter().map(|refusal| format!("  refused: {refusal}")));
        }
        refused += usize::from(is_refused);
        for line in lines {
            writeln!(std::io::stdout(), "{}", printable(&line, usize::MAX))?;
        }
    }
    ensure!(refused == 0, "{refused} of {count} messages would be refused, at least in part");
    Ok(())
}

impl Preview {
    fn refused(refusal: Refusal) -> Self {
        Self { lines: Vec::new(), refusals: vec![refusal] }
    }
}

/// A dry run attaches nothing, so each device counts as attached under its present name.
fn as_member(names: &[DeviceName]) -> Option<DeviceName> {
    names.last().cloned()
}

/// A device of another connector is no reason to refuse, since a dry run is often made without `--name`.
fn preview(mut observation: Observation, naming: &Naming, twins: &BTreeMap<DeviceName, Twin>) -> Preview {
    let name = match naming.name(&mut observation, &as_member) {
        Ok(name) => name,
        Err(refusal) => return Preview::refused(refusal),
    };
    let twin = twins.get(&name);
    let found = match twin.and_then(|twin| twin.device.clone()) {
        Some(device) => kind_named(naming.kinds(), &device.kind).map(|kind| (device, kind, "registered")),
        None => naming.registration(&name, &observation).map(|(device, kind)| (device, kind, "new")),
    };
    let (device, kind, state) = match found {
        Ok(found) => found,
        Err(refusal) => return Preview::refused(refusal),
    };
    let place = device.location.map(|place| format!("at {},{}", place.latitude, place.longitude));
    let place = place.as_deref().unwrap_or("without a place");
    let time = observation.time.map_or_else(|| "the time of arrival".to_owned(), |time| time.to_string());
    let mut lines = vec![format!("  {}, a {state} {} {place}, with {time}", name.short(), kind.name)];
    let fitted = observation.fit(kind);
    for FittedValue { attribute, value, time } in &fitted.values {
        let shown = value.text().map_or_else(|| to_json(value).to_string(), str::to_owned);
        let mut line =
            format!("    {} = {shown} {}", attribute.name, unit_symbol(&attribute.unit)).trim_end().to_owned();
        line.extend(time.filter(|_| *time != observation.time).map(|time| format!(", with {time}")));
        lines.push(line);
        lines.extend(out_of_range(value, attribute).map(|warning| format!("    warning: {warning}")));
    }
    if observation.empty_fields(kind).next().is_some() {
        lines.push(format!("    no value found for: {}", listed(observation.empty_fields(kind))));
    }
    if observation.unused_fields(kind).next().is_some() && !fitted.values.is_empty() {
        lines.push(format!("    not attributes: {}", listed(observation.unused_fields(kind))));
    }
    Preview { lines, refusals: fitted.refusals }
}

fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    let source: Box<dyn std::io::Read> =
        if file == Path::new("-") { Box::new(std::io::stdin()) } else { Box::new(std::fs::File::open(file)?) };
    let mut bytes = Vec::new();
    source.take(RECORDING_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(bytes.len() <= RECORDING_BYTES_MAX, "it has more than {RECORDING_BYTES_MAX} bytes");
    Ok(bytes)
}
