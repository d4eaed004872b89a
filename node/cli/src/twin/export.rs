//! `kvarter twin list --csv`, `--geojson` and `--parquet`: twins for spreadsheets, maps and queries.

use std::io;
use std::io::{BufWriter, IsTerminal as _, Write as _};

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
    /// Write Parquet for DuckDB or pandas. With --kind, each property has a column of its type
    #[arg(long, conflicts_with_all = ["csv", "geojson", "decimal_comma"])]
    parquet: bool,
    #[command(flatten)]
    dialect: Dialect,
}

impl ExportArguments {
    pub(super) fn is_wanted(&self) -> bool {
        self.csv || self.geojson || self.parquet
    }

    pub(super) async fn run(
        self,
        selection: TwinSelection,
        limit: usize,
        client: &Client,
        output: Output,
    ) -> anyhow::Result<()> {
        ensure!(!output.is_json(), "--json cannot be combined with --csv, --geojson or --parquet: choose one");
        if self.parquet {
            return Box::pin(kvarter_export::twins::write_parquet(selection, limit, client, binary_output()?)).await;
        }
        let spool =
            tempfile::tempfile().context("a temporary file cannot be created: set TMPDIR to a writable folder")?;
        let mut export = kvarter_export::twins::begin(spool, client).await?;
        kvarter_export::twins::read(selection, limit, &mut export, client).await?;
        let stdout = BufWriter::new(io::stdout().lock());
        if self.csv { export.write_csv(stdout, self.dialect) } else { export.write_geojson(stdout) }
    }
}

/// Writes the parts of a file to standard output, unless that is a terminal.
pub(super) fn binary_output() -> anyhow::Result<impl AsyncFnMut(Vec<u8>) -> anyhow::Result<()>> {
    ensure!(!io::stdout().is_terminal(), "Parquet is no text: send it to a file, as with `> export.parquet`");
    Ok(async |part: Vec<u8>| {
        io::stdout().write_all(&part)?;
        Ok(io::stdout().flush()?)
    })
}
