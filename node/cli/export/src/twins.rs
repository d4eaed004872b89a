//! Reads the twins of an export. [`Export`] writes them, in forms that `kvarter twin import` reads back.

use std::io::{Read, Seek, Write};

use kvarter_api::v1::KindClass;
use kvarter_api::{Client, TwinSelection};
use kvarter_import::devices::Export;
use kvarter_kit::time;

use crate::drills::is_exported;
use crate::query::matches::has_connector;

/// An export without twins. `spool` keeps them until they are written.
pub async fn begin<S: Read + Write + Seek>(spool: S, client: &Client) -> anyhow::Result<Export<S>> {
    Ok(Export::new(client.kinds().await?, time::city_zone(client).await?, spool))
}

/// Adds at most `limit` twins; records and services only if the selection names their kind.
pub async fn read<S: Read + Write + Seek>(
    mut selection: TwinSelection,
    limit: usize,
    export: &mut Export<S>,
    client: &Client,
) -> anyhow::Result<()> {
    if selection.kind.is_none() {
        selection.class = KindClass::Device;
    }
    let mut pages = client.twins(selection.clone());
    while export.count < limit
        && let Some(twins) = pages.next().await?
    {
        let exported = twins.iter().filter(|twin| is_exported(twin, &selection) && has_connector(twin, &selection));
        exported.take(limit - export.count).try_for_each(|twin| export.add(twin))?;
    }
    Ok(())
}
