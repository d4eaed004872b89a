//! `kvarter publish --dry-run`: shows what would be sent first. It only reads the cluster, and never calls the target.

use std::io::Write as _;

use kvarter_kit::{ConnectionArguments, counted};

use crate::destination::Destination;
use crate::message::OutgoingMessage;
use crate::part::PublisherPart;
use crate::twins::{SelectedTwins, current_values};

/// Enough values to show the form of the messages.
const SHOWN_VALUES: usize = 10;

pub(crate) async fn run(part: &PublisherPart, connection: &ConnectionArguments) -> anyhow::Result<()> {
    let client = Box::pin(connection.connect()).await?;
    let kinds = part.selection.read_kinds(&client).await?;
    part.selection.check_districts(&client).await?;
    let mut twins = SelectedTwins::new(&part.selection, &kinds);
    let mut shown: Vec<OutgoingMessage> = Vec::new();
    let mut count = 0;
    let mut device_count = 0;
    while let Some(page) = twins.next(&client).await? {
        let values = current_values(&page, &part.selection, &kinds);
        count += values.len();
        device_count += page.iter().filter(|twin| part.selection.covers(twin)).count();
        let room = SHOWN_VALUES - shown.len();
        shown.extend(values.into_iter().take(room).map(OutgoingMessage::Reading));
    }
    let mut output = std::io::stdout().lock();
    let Destination::Messages(target) = &part.target else {
        let devices = counted(device_count, "device");
        return Ok(writeln!(output, "would load the history of {devices} into {}; nothing was sent", part.target)?);
    };
    for message in target.shown(&Vec::from_iter(&shown)) {
        writeln!(output, "{message}")?;
    }
    let values = counted(count, "current value");
    Ok(writeln!(output, "would send {values} to {}, and then each reading; nothing was sent", part.target)?)
}
