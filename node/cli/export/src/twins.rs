//! Reads the twins of an export. [`Export`] writes them, in forms that `kvarter twin import` reads back.

mod table;

use std::io::{Read, Seek, Write};

use kvarter_api::v1::{KindClass, Twin};
use kvarter_api::{Client, TwinPages, TwinSelection};
use kvarter_import::devices::Export;
use kvarter_kit::time;

pub use self::table::write_parquet;
use crate::drills::is_exported;
use crate::query::matches::has_connector;

/// The twins of a selection. It has records and services only if it names their kind.
struct ExportedTwins {
    pages: TwinPages,
    selection: TwinSelection,
    /// How many more twins are wanted.
    limit: usize,
}

impl ExportedTwins {
    fn new(mut selection: TwinSelection, limit: usize, client: &Client) -> Self {
        if selection.kind.is_none() {
            selection.class = KindClass::Device;
        }
        Self { pages: client.twins(selection.clone()), selection, limit }
    }

    async fn next(&mut self) -> anyhow::Result<Option<Vec<Twin>>> {
        if self.limit == 0 {
            return Ok(None);
        }
        let Some(mut twins) = self.pages.next().await? else { return Ok(None) };
        twins.retain(|twin| is_exported(twin, &self.selection) && has_connector(twin, &self.selection));
        twins.truncate(self.limit);
        self.limit -= twins.len();
        Ok(Some(twins))
    }
}

/// An export without twins. `spool` keeps them until they are written.
pub async fn begin<S: Read + Write + Seek>(spool: S, client: &Client) -> anyhow::Result<Export<S>> {
    Ok(Export::new(client.kinds().await?, time::city_zone(client).await?, spool))
}

/// Adds at most `limit` twins.
pub async fn read<S: Read + Write + Seek>(
    selection: TwinSelection,
    limit: usize,
    export: &mut Export<S>,
    client: &Client,
) -> anyhow::Result<()> {
    let mut pages = ExportedTwins::new(selection, limit, client);
    while let Some(twins) = pages.next().await? {
        twins.iter().try_for_each(|twin| export.add(twin))?;
    }
    Ok(())
}
