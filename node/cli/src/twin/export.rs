//! `kvarter twin list --csv` and `--geojson`: twins for spreadsheets and maps, in forms that `twin import` reads back.

use std::io;
use std::io::BufWriter;

use anyhow::{Context as _, ensure};
use kvarter_api::{Client, TwinSelection};
use kvarter_import::sheet::Dialect;
use kvarter_kit::output::Output;

#[derive(Debug, clap::Args)]
pub(crate) struct ExportArguments {
    /// Print CSV for spreadsheets, which `twin import` reads back; records and services only if --kind names them
    #[arg(long)]
    csv: bool,
    /// Print GeoJSON for maps, with the same content as --csv
    #[arg(long, conflicts_with_all = ["csv", "decimal_comma"])]
    geojson: bool,
    #[command(flatten)]
    dialect: Dialect,
}

impl ExportArguments {
    pub(super) fn is_wanted(&self) -> bool {
        self.csv || self.geojson
    }

    pub(super) async fn run(
        self,
        selection: TwinSelection,
        limit: usize,
        client: &Client,
        output: Output,
    ) -> anyhow::Result<()> {
        ensure!(!output.is_json(), "--json cannot be combined with --csv or --geojson: choose one");
        let spool =
            tempfile::tempfile().context("a temporary file cannot be created: set TMPDIR to a writable folder")?;
        let mut export = kvarter_export::twins::begin(spool, client).await?;
        kvarter_export::twins::read(selection, limit, &mut export, client).await?;
        let stdout = BufWriter::new(io::stdout().lock());
        if self.csv { export.write_csv(stdout, self.dialect) } else { export.write_geojson(stdout) }
    }
}
