//! Measures how many rounds per second the node's log can write. A round is one entry of 6.4 kB for each of 16 Raft
//! groups, followed by one sync. See `docs/decisions/log-store.md`.
//!
//! The variants take turns, so that other load on the machine affects all of them equally:
//!
//! - a preallocated file with one write and one sync, which is about the best that a log of our own could do
//! - `raft-engine` as the log store uses it, with new files and with reused files
//! - `raft-engine` with the entries as values under keys
#![expect(clippy::print_stdout, reason = "the figures are the result")]

#[path = "../src/log/engine.rs"]
mod engine;
#[path = "../src/log/files.rs"]
mod files;
#[path = "../src/log/record.rs"]
mod record;

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context as _;
use engine::{LogEngine, Sizes};
use files::Files;
use kvarter_cluster::{Listing, Ports, Storage, StoredFile};
use prost::bytes::Bytes;
use raft_engine::{Engine, LogBatch};
use record::{Indexed, Record};

const GROUPS: u64 = 16;
const ENTRY_BYTES: usize = 6_400;
const ROUND_BYTES: u64 = GROUPS * ENTRY_BYTES as u64;
const ROUNDS_PER_TURN: u64 = 200;
/// Number of measured turns of each variant. Warm-up turns come before them, since the engine's first file is never a
/// reused one.
const TURNS: usize = 15;
const TURNS_BEFORE: usize = 4;
const FILE_BYTES: u64 = 64 << 20;
/// Number of log files created in advance, which is enough for all rounds.
const SPARES: usize = 6;
/// Number of values that a group keeps in the key-value variant. The engine holds them in memory.
const KEYS: u64 = 64;

/// A log implementation that the benchmark measures.
trait Log {
    fn name(&self) -> &'static str;
    /// Writes one entry for each group. The entries are durable on return.
    fn write_round(&mut self, round: u64, payload: &Bytes) -> anyhow::Result<()>;
}

/// A file whose blocks are all written in advance. At its end, writing starts again at the beginning.
struct PlainFile {
    file: File,
    offset: u64,
    buffer: Vec<u8>,
}

impl PlainFile {
    fn open(directory: &Path) -> anyhow::Result<Self> {
        let file = File::create(directory.join("preallocated"))?;
        // Write one page at a time, because the kernel counts written bytes in the units in which the page cache holds
        // the file.
        let zeros = vec![0; 4 << 10];
        for offset in (0..FILE_BYTES).step_by(zeros.len()) {
            file.write_all_at(&zeros, offset)?;
        }
        file.sync_all()?;
        File::open(directory)?.sync_all()?;
        Ok(Self { file, offset: 0, buffer: Vec::new() })
    }
}

impl Log for PlainFile {
    fn name(&self) -> &'static str {
        "preallocated file"
    }

    fn write_round(&mut self, round: u64, payload: &Bytes) -> anyhow::Result<()> {
        self.buffer.clear();
        for group in 0..GROUPS {
            // The minimum that any log needs: the entry's group, its index, its length and a checksum.
            self.buffer.extend_from_slice(&group.to_le_bytes());
            self.buffer.extend_from_slice(&round.to_le_bytes());
            self.buffer.extend_from_slice(&u32::try_from(payload.len())?.to_le_bytes());
            self.buffer.extend_from_slice(&crc32fast::hash(payload).to_le_bytes());
            self.buffer.extend_from_slice(payload);
        }
        let bytes = self.buffer.len() as u64;
        if self.offset + bytes > FILE_BYTES {
            self.offset = 0;
        }
        self.file.write_all_at(&self.buffer, self.offset)?;
        self.file.sync_data()?;
        self.offset += bytes;
        Ok(())
    }
}

/// `raft-engine`, used in the same way as the log's flusher uses it.
struct Entries {
    name: &'static str,
    engine: LogEngine,
}

impl Log for Entries {
    fn name(&self) -> &'static str {
        self.name
    }

    fn write_round(&mut self, round: u64, payload: &Bytes) -> anyhow::Result<()> {
        let mut batch = LogBatch::default();
        for group in 0..GROUPS {
            batch.add_entries::<Indexed>(group, &[Record::new(round, payload)])?;
        }
        self.engine.write(&mut batch, true)?;
        Ok(())
    }
}

impl Entries {
    /// Fails unless the entry of `round` is stored.
    fn verify(&self, round: u64, payload: &Bytes) -> anyhow::Result<()> {
        for group in 0..GROUPS {
            let record = self.engine.get_entry::<Indexed>(group, round)?.context("the last entry is missing")?;
            anyhow::ensure!(record.decode::<Bytes>()? == payload, "the last entry of group {group} is another");
        }
        Ok(())
    }
}

struct Values(LogEngine);

impl Log for Values {
    fn name(&self) -> &'static str {
        "values, new files"
    }

    fn write_round(&mut self, round: u64, payload: &Bytes) -> anyhow::Result<()> {
        let mut batch = LogBatch::default();
        for group in 0..GROUPS {
            batch.put(group, (round % KEYS).to_be_bytes().to_vec(), payload.to_vec())?;
        }
        self.0.write(&mut batch, true)?;
        Ok(())
    }
}

/// Returns the bytes that this process has sent to the disk so far, if the kernel reports them. The kernel counts whole
/// units of the page cache, so it reports far too much for files that were first written in large chunks, such as the
/// engine's reused files.
fn written_bytes() -> Option<u64> {
    let io = std::fs::read_to_string("/proc/self/io").ok()?;
    io.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.parse().ok())
}

#[derive(Default)]
struct Samples {
    rounds_per_second: Vec<f64>,
    written_per_byte: Vec<f64>,
}

impl Samples {
    fn median(of: &[f64]) -> Option<f64> {
        let mut sorted = of.to_vec();
        sorted.sort_by(f64::total_cmp);
        sorted.get(sorted.len() / 2).copied()
    }
}

fn take_turn(log: &mut dyn Log, first: u64, payload: &Bytes, samples: Option<&mut Samples>) -> anyhow::Result<()> {
    let (started, before) = (Instant::now(), written_bytes());
    for round in first..first + ROUNDS_PER_TURN {
        log.write_round(round, payload)?;
    }
    let seconds = started.elapsed().as_secs_f64();
    let Some(samples) = samples else { return Ok(()) };
    samples.rounds_per_second.push(ROUNDS_PER_TURN as f64 / seconds);
    if let (Some(before), Some(after)) = (before, written_bytes()) {
        samples.written_per_byte.push((after - before) as f64 / (ROUNDS_PER_TURN * ROUND_BYTES) as f64);
    }
    Ok(())
}

/// Opens an engine that has `spares` already written files available for reuse.
fn open(directory: &Path, name: &str, spares: usize) -> anyhow::Result<LogEngine> {
    let directory = directory.join(name);
    let config = engine::config(&directory, &Sizes::of_retention(1 << 30)).context("the path is not UTF-8")?;
    std::fs::create_dir(&directory)?;
    for number in 0..spares {
        std::fs::write(directory.join(format!("{number}.spare")), vec![0; usize::try_from(FILE_BYTES)?])?;
    }
    let files = Files::open(Ports::system().storage, &directory)?;
    files.keep_spares(spares)?;
    anyhow::ensure!(files.listing() == directory, "the disk's files are elsewhere");
    let engine = Engine::open_with_file_system(config, Arc::new(files))?;
    for file in std::fs::read_dir(&directory)? {
        File::open(file?.path())?.sync_all()?;
    }
    Ok(engine)
}

fn main() -> anyhow::Result<()> {
    // Avoid the system's temporary directory, which may be in memory.
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
    let directory = directory.path();
    let mut file = PlainFile::open(directory)?;
    let mut fresh = Entries { name: "entries, new files", engine: open(directory, "fresh", 0)? };
    let mut reused = Entries { name: "entries, reused files", engine: open(directory, "reused", SPARES)? };
    let mut values = Values(open(directory, "values", 0)?);
    // Data that does not compress well, although compression is off.
    let payload: Bytes = (0..ENTRY_BYTES as u64).map(|byte| (byte * byte * 2_654_435_761).to_le_bytes()[3]).collect();

    let mut samples: [Samples; 4] = Default::default();
    for turn in 0..TURNS_BEFORE + TURNS {
        let first = turn as u64 * ROUNDS_PER_TURN + 1;
        let logs: [&mut dyn Log; 4] = [&mut file, &mut fresh, &mut reused, &mut values];
        for (log, samples) in logs.into_iter().zip(&mut samples) {
            take_turn(log, first, &payload, (turn >= TURNS_BEFORE).then_some(samples))?;
        }
    }
    let last = (TURNS_BEFORE + TURNS) as u64 * ROUNDS_PER_TURN;
    fresh.verify(last, &payload)?;
    reused.verify(last, &payload)?;

    println!("{GROUPS} groups, {ENTRY_BYTES} bytes each, {TURNS} turns of {ROUNDS_PER_TURN} rounds, medians");
    println!("{:<22}{:>10}{:>10}{:>10}{:>8}{:>14}", "", "rounds/s", "slowest", "fastest", "ratio", "bytes written");
    let plain = Samples::median(&samples[0].rounds_per_second).context("no turns")?;
    let names = [file.name(), fresh.name(), reused.name(), values.name()];
    for (name, samples) in names.iter().zip(&samples) {
        let median = Samples::median(&samples.rounds_per_second).context("no turns")?;
        let slowest = samples.rounds_per_second.iter().copied().fold(f64::INFINITY, f64::min);
        let fastest = samples.rounds_per_second.iter().copied().fold(0.0, f64::max);
        let written = Samples::median(&samples.written_per_byte).map_or("-".to_owned(), |each| format!("{each:.2}"));
        println!("{name:<22}{median:>10.0}{slowest:>10.0}{fastest:>10.0}{:>8.2}{written:>14}", median / plain);
    }
    Ok(())
}
