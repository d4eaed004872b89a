//! Reads the copy of one file, binds its devices to the connector, and stores its values.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use jiff::ZonedDateTime;
use kvarter_api::{Client, DeviceName};
use kvarter_import::readings::{DeliveredFile, DeliveryOrigin, Devices, FileDeliveryReport, ReadingsOptions};
use kvarter_import::remark::with_encoding_setting;
use kvarter_import::sheet::is_out_of_space;
use kvarter_kit::{through_outages, time};
use tokio::task::spawn_blocking;

use super::copy::LocalCopy;
use crate::directory::Directory;

/// Completes "3 devices are left out, since …".
const NOT_OWN: &str = "another connector has them, or this connector's role does not cover them";
const HIDDEN_DEVICES: &str = "it has rows of devices that the connector cannot see, which may be personal meters: grant \
                              its role `gateway` with --about-people, and put the file back";
/// Twins that are read at once. Whole twins are large, so those of a large file are not all held in memory.
const TWINS_PER_READ: usize = 1_000;

/// The steps from a copy to the cluster.
pub(super) struct Courier<'a> {
    directory: &'a Directory<'a>,
    options: &'a ReadingsOptions,
}

impl<'a> Courier<'a> {
    pub(super) fn new(directory: &'a Directory<'a>, options: &'a ReadingsOptions) -> Self {
        Self { directory, options }
    }

    /// Returns what was stored, or the reason why the file is refused. After an error, call it again later.
    /// The file replaces no value of the deliveries `newer_ids`.
    pub(super) async fn deliver(
        &self,
        copy: LocalCopy,
        id: &str,
        title: &str,
        newer_ids: BTreeSet<String>,
    ) -> anyhow::Result<Result<FileDeliveryReport, String>> {
        let client = self.directory.client;
        let path = copy.path().display().to_string();
        let (mut file, devices) = match Box::pin(self.read(copy)).await? {
            Ok(read) => read,
            Err(error) if is_out_of_space(&error) => return Err(error.context("the temporary directory is full")),
            Err(error) => return Ok(Err(without_path(&with_encoding_setting(&error, &encoding_key), &path))),
        };

        if file.may_have_hidden_devices(&devices) && !covers_people(client).await? {
            return Ok(Err(HIDDEN_DEVICES.to_owned()));
        }
        file.yield_to(newer_ids);

        let mut own = file.devices();
        let refusals = Box::pin(self.directory.claim_named(&own)).await?;
        let foreign: BTreeSet<DeviceName> = refusals.keys().cloned().collect();
        Box::pin(check_names(client, &foreign)).await?;
        own.retain(|name| !foreign.contains(name));
        if let Some(example) = refusals.values().next() {
            if own.is_empty() {
                return Ok(Err(format!("all of its devices are left out, since {NOT_OWN}\n{example}")));
            }
            file.leave_out(&foreign, NOT_OWN);
        }

        let connector = self.directory.owner.connector.short();
        let delivery = DeliveryOrigin { connector: &connector, id, title };
        let mut report = Box::pin(file.store(client, &devices, &delivery)).await?;
        // Attaching needs memory, so it waits until the file's values have been dropped.
        self.directory.attach_claimed(&own);
        report.remarks = report.remarks.iter().map(|remark| without_path(remark, &path)).collect();
        Ok(report.refusal().map_or(Ok(report), Err))
    }

    /// Reads the copy, and looks up its devices. The inner error is the reason to refuse the file.
    async fn read(&self, copy: LocalCopy) -> anyhow::Result<anyhow::Result<(DeliveredFile, Devices)>> {
        let Directory { client, owner, .. } = self.directory;
        let mut devices = Devices::new(client, self.options.district.as_ref(), Some(&owner.connector)).await?;
        let shared = Arc::new((copy, self.options.clone(), time::city_now(client).await?));
        loop {
            let shared = Arc::clone(&shared);
            let read_copy = move || {
                let (copy, options, now) = &*shared;
                let file = read(copy, options, &devices, now);
                (devices.check_count().map(|()| file), devices)
            };
            // A panic of the reader refuses the file too. Otherwise that file would end the connector at each start.
            devices = match spawn_blocking(read_copy).await {
                Ok((Ok(_), devices)) if devices.has_missed() => devices,
                Ok((file, devices)) => return Ok(file.flatten().map(|file| (file, devices))),
                Err(panic) => return Ok(Err(panic.into())),
            };
            Box::pin(devices.look_up_missed(client)).await?;
        }
    }
}

/// Reads a copy, which blocks. An error is the reason to refuse the file.
pub(super) fn read(
    copy: &LocalCopy,
    options: &ReadingsOptions,
    devices: &Devices,
    now: &ZonedDateTime,
) -> anyhow::Result<DeliveredFile> {
    let read_copy = |copy: &LocalCopy| DeliveredFile::read(&copy.path(), options, devices, now);
    let finished_lines = copy.finished_lines().context("the temporary directory cannot take a copy")?;
    // The finished lines cannot be read if they are only a header. Their values are dropped before the file is read.
    let spans = finished_lines.map(|lines| read_copy(&lines).map(|file| file.spans()).unwrap_or_default());
    let mut file = read_copy(copy)?;
    if let Some(spans) = spans {
        file.doubt_last_line(spans);
    }
    Ok(file)
}

async fn covers_people(client: &Client) -> anyhow::Result<bool> {
    let bindings = through_outages(|| client.caller()).await?.bindings;
    Ok(bindings.iter().any(|binding| binding.about_people && ["gateway", "admin"].contains(&binding.role.as_str())))
}

/// Fails if one of the devices has a new name, so that the file is read again instead of losing that device's values.
async fn check_names(client: &Client, names: &BTreeSet<DeviceName>) -> anyhow::Result<()> {
    let names = Vec::from_iter(names.iter().cloned());
    for names in names.chunks(TWINS_PER_READ) {
        for (name, twin) in through_outages(|| client.twins_following_all(names)).await? {
            ensure!(twin.names().last().as_ref() == Some(&name), "{} was moved while the file was read", name.short());
        }
    }
    Ok(())
}

/// The reader's messages name the path of the copy, which means nothing to people.
fn without_path(message: &str, path: &str) -> String {
    let message = [": ", ", "].iter().find_map(|end| message.strip_prefix(&format!("{path}{end}"))).unwrap_or(message);
    message.replace(path, "the file")
}

/// How `edge.toml` names an encoding, since a connector is usually set up there.
pub(super) fn encoding_key(label: &str) -> String {
    format!("encoding = \"{label}\" in the connector's settings")
}
