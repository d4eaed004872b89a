//! Registers devices with the cluster and attaches them to a gateway stream: all of them, or with a clear error.
use kvarter_api::{ApiError, Client, GatewayEvents, GatewayOptions, GatewayStream, RefusedDevice, SendError, v1};

/// Registrations that are in memory at the same time.
const PART_DEVICES_MAX: usize = 50_000;
/// A part of this size is one call, so a smaller one would not relieve the cluster.
const PART_DEVICES_MIN: usize = 500;
/// A part that has failed is repeated in this many smaller ones. The client sends only about a quarter of the largest
/// part at once.
const PART_DIVISOR: usize = 8;

#[derive(Debug, thiserror::Error)]
pub enum EnrollError {
    #[error("devices could not be registered")]
    NotRegistered(#[source] ApiError),
    #[error("a gateway stream could not be opened")]
    NotOpened(#[source] ApiError),
    #[error("devices could not be attached")]
    NotAttached(#[source] SendError),
    #[error("a device was refused")]
    Refused(#[from] RefusedDevice),
}

/// Registers all `devices`; those already registered or moved stay unchanged.
pub async fn register(client: &Client, devices: Vec<v1::Device>) -> Result<(), EnrollError> {
    client.register_unless_moved(devices).await.map_err(EnrollError::NotRegistered)??;
    Ok(())
}

/// Like [`register`], for devices that are generated one by one and are too many to hold in memory.
///
/// The concurrent calls of a part wait for each other, so on a slow cluster all of them miss their deadlines. The parts
/// then become smaller, down to one call.
pub async fn register_each(client: &Client, mut devices: impl Iterator<Item = v1::Device>) -> Result<(), EnrollError> {
    let mut part_devices = PART_DEVICES_MAX;
    let mut waiting: Vec<v1::Device> = Vec::new();
    loop {
        let remaining = part_devices.saturating_sub(waiting.len());
        waiting.extend(devices.by_ref().take(remaining));
        let count = waiting.len().min(part_devices);
        if count == 0 {
            return Ok(());
        }
        let part = waiting[..count].to_vec();
        match register(client, part).await {
            Ok(()) => drop(waiting.drain(..count)),
            Err(EnrollError::NotRegistered(error @ (ApiError::NotApplied { .. } | ApiError::Unknown { .. })))
                if count > PART_DEVICES_MIN =>
            {
                part_devices = (count / PART_DIVISOR).max(PART_DEVICES_MIN);
                tracing::warn!(%error, part_devices, "the registration continues with fewer devices at a time");
            }
            Err(error) => return Err(error),
        }
    }
}

/// A cluster that is being upgraded refuses properties that its kinds do not declare yet. Devices also report them.
pub(crate) fn with_known_properties(mut device: v1::Device, kinds: &[v1::Kind]) -> v1::Device {
    let attributes = kinds.iter().find(|kind| kind.name == device.kind).map_or(&[][..], |kind| &kind.attributes);
    device.properties.retain(|name, _| attributes.iter().any(|known| known.property && known.name == *name));
    device
}

/// Opens a stream and attaches `devices` (full names), with their indexes as aliases. Also returns their shards, in the
/// same order.
pub async fn open_attached(
    client: &Client,
    options: GatewayOptions,
    devices: &[String],
) -> Result<(GatewayStream, GatewayEvents, Vec<u32>), EnrollError> {
    let (stream, events) = GatewayStream::open(client, options).await.map_err(EnrollError::NotOpened)?;
    let attachments =
        (0..).zip(devices).map(|(alias, device)| v1::Attachment { alias, device: device.clone(), first: false });
    let attached = stream.attach(attachments.collect()).await.map_err(EnrollError::NotAttached)?;
    if let Some((device, refused)) = devices.iter().zip(&attached).find(|(_, attached)| !attached.error.is_empty()) {
        return Err(RefusedDevice { device: device.clone(), reason: refused.error.clone() }.into());
    }
    Ok((stream, events, attached.iter().map(|device| device.shard).collect()))
}
