//! `kvarter-sim streets`: draws simulated towns, and compares their streets with those of a real one.
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use clap::Args;
use kvarter_simulator::{CityOptions, LoadedStreets, Preset, StreetMap};

use crate::towns::{page, table, town};

/// Draw the streets of simulated towns, beside those of a real one
#[derive(Debug, Args)]
pub(super) struct StreetsArgs {
    /// Seeds of the towns to draw
    #[arg(long, value_name = "SEEDS", value_delimiter = ',', default_value = "1,2,3")]
    seeds: Vec<u64>,
    /// City whose mix of devices the towns have: village, odense, aarhus or copenhagen
    #[arg(long, default_value = "village")]
    preset: Preset,
    /// Streets of a real town: GeoJSON, e.g. from OpenStreetMap; the simulated towns then have the same size
    #[arg(long, value_name = "FILE")]
    streets: Option<PathBuf>,
    /// HTML file to write
    #[arg(long, value_name = "FILE", default_value = "streets.html")]
    out: PathBuf,
}

/// Reads the file of `--streets`, and reports what is left out.
pub(super) fn load(file: &Path) -> anyhow::Result<StreetMap> {
    let loaded = LoadedStreets::load(file)?;
    for note in &loaded.notes {
        writeln!(std::io::stderr(), "{note}")?;
    }
    Ok(loaded.map)
}

impl StreetsArgs {
    pub(super) fn run(&self) -> anyhow::Result<ExitCode> {
        let file = self.streets.as_deref().map(load).transpose()?;
        let mut towns = Vec::new();
        for seed in &self.seeds {
            let options = CityOptions { seed: *seed, preset: self.preset, ..CityOptions::default() };
            let options = if let Some(file) = &file { options.as_large_as(file) } else { options };
            towns.push(town(format!("seed {seed}"), &options));
        }
        if let (Some(file), Some(path)) = (file, &self.streets) {
            let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            let options = CityOptions { preset: self.preset, streets: Some(file), ..CityOptions::default() };
            towns.push(town(name, &options));
        }
        std::fs::write(&self.out, page(&towns)).with_context(|| format!("cannot write {}", self.out.display()))?;
        let mut out = std::io::stdout().lock();
        for row in table(&towns) {
            let (first, rest) = row.split_first().map_or(("", &[][..]), |(first, rest)| (first.as_str(), rest));
            writeln!(out, "{first:<28}{}", rest.iter().map(|cell| format!("{cell:>16}")).collect::<String>())?;
        }
        writeln!(out, "{}", self.out.display())?;
        Ok(ExitCode::SUCCESS)
    }
}
