#!/usr/bin/env python3
"""Measures time, size and peak memory of two backups and a restore, with much history.

    chaos/backup_cost.py target/dist 1 10      the directory with the programs, and GiB of history for each run

Readings would take hours to fill that much. So a load fills one file, and the history of a stopped node gets hard
links to it, under consecutive ranges of the log. Backups and restores copy each link as a file of its own, but the
node reads them from the page cache.
Needs GNU time, and twice the largest size in the temporary directory.
"""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

GIB = 1 << 30
START_MAX_S = 120
LOAD_MAX_S = 600
# A little more than the rows of one file.
LOAD = ["--rate", "20000", "--devices", "20000", "--for", "27s"]


def run(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def cluster(data: str) -> Iterator[None]:
    """One node with one shard, which the commands within call."""
    os.environ["KVARTER_PROFILE"] = f"{data}/client.toml"
    command = ["kvarter", "dev", "--idle", "--nodes", "1", "--shards", "1", "--data", data]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as dev:
        try:
            give_up = time.monotonic() + START_MAX_S
            while subprocess.run(
                ["kvarter", "twin", "list", "--limit", "1"], capture_output=True, check=False
            ).returncode:
                if dev.poll() is not None or time.monotonic() > give_up:
                    sys.exit(f"the cluster in {data} does not start: {Path(data, 'node1.log').read_text()}")
                time.sleep(0.5)
            yield
        finally:
            dev.terminate()


def history(data: str) -> list[Path]:
    return sorted(Path(data).glob("node1/history/*/*.parquet"))


def multiply(sample: Path, size: int) -> int:
    """Replaces the node's history by links to `sample`, and returns their number."""
    files = history("town")
    last = int(files[-1].stem.split("-")[1])
    for file in files:
        file.unlink()
    count = -(-size // sample.stat().st_size)
    for number in range(count):
        first, end = last * number // count + 1, last * (number + 1) // count
        files[-1].with_name(f"{first:020}-{end:020}.parquet").hardlink_to(sample)
    return count


def bytes_in(directory: str) -> int:
    return sum(file.stat().st_size for file in Path(directory).rglob("*") if file.is_file())


def node_peak_mib() -> float:
    [node] = json.loads(Path("town/fleet.json").read_text())
    status = Path(f"/proc/{node['pid']}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) / 1024


def measure(title: str, directory: str, *arguments: str) -> None:
    before = bytes_in(directory)
    run("/usr/bin/time", "--verbose", "--output", "usage", "kvarter", *arguments)
    usage = dict(line.strip().rsplit(": ", 1) for line in Path("usage").read_text().splitlines())
    elapsed = usage["Elapsed (wall clock) time (h:mm:ss or m:ss)"]
    processor_s = float(usage["User time (seconds)"]) + float(usage["System time (seconds)"])
    peak_mib = int(usage["Maximum resident set size (kbytes)"]) / 1024
    written_mib = (bytes_in(directory) - before) / (1 << 20)
    times = f"{elapsed} elapsed, {processor_s:.1f} processor s"
    print(f"  {title}: {times}, {written_mib:.1f} MiB written, peak {peak_mib:.0f} MiB", flush=True)


def measure_first_backup() -> None:
    """A backup lacks the history until the node has opened all of its files."""
    give_up = time.monotonic() + START_MAX_S
    while True:
        try:
            return measure("first backup", "backups", "backup", "backups")
        except subprocess.CalledProcessError as failure:
            if time.monotonic() > give_up:
                sys.exit(failure.stdout)
            print(
                "the backup is repeated:",
                *(line for line in failure.stdout.splitlines() if line.startswith("history")),
                flush=True,
            )
            shutil.rmtree("backups")
            time.sleep(2)


def main(sizes_gib: list[float]) -> None:
    give_up = time.monotonic() + LOAD_MAX_S
    with cluster("first"):
        # A busy machine may not reach the rate, so a failure does not count.
        while not history("first"):
            if time.monotonic() > give_up:
                sys.exit("the load fills no file of history")
            subprocess.run(["kvarter-sim", "load", *LOAD], stdout=subprocess.DEVNULL, check=False)
        run("kvarter", "backup", "first-backup")
    sample = max(history("first"), key=lambda file: file.stat().st_size)
    # The log must have passed the ranges of all files. That of a restored cluster begins 2^32 entries later.
    run("kvarter", "restore", "first-backup", "--data", "town", "--nodes", "1")
    with cluster("town"):
        run("kvarter", "restore", "confirm")
    for size_gib in sizes_gib:
        count = multiply(sample, int(size_gib * GIB))
        print(f"{size_gib:g} GiB of history, in {count} files of {sample.stat().st_size} bytes", flush=True)
        with cluster("town"):
            measure_first_backup()
            run("kvarter-sim", "load", "--rate", "1000", "--devices", "1000", "--for", "2s")
            measure("second backup", "backups", "backup", "backups")
            print(f"  node since its start: peak {node_peak_mib():.0f} MiB", flush=True)
        measure("restore", "restored", "restore", "backups", "--data", "restored", "--nodes", "1")
        with cluster("restored"):
            if len(history("restored")) < count:
                sys.exit("the restored node lacks files of its history")
        shutil.rmtree("backups")
        shutil.rmtree("restored")


if len(sys.argv) < 3 or not Path(sys.argv[1], "kvarter").is_file():
    sys.exit(__doc__)
variables = {name: value for name, value in os.environ.items() if not name.startswith("KVARTER_")}
os.environ.clear()
os.environ.update(variables, PATH=f"{Path(sys.argv[1]).resolve()}:{variables['PATH']}")
os.environ.update(KVARTER_BACKUP_KEY=os.urandom(32).hex(), KVARTER_NODE__HISTORY__BYTES=str(1024 * GIB))
with tempfile.TemporaryDirectory(prefix="kvarter-backup-cost-") as folder, contextlib.chdir(folder):
    main([float(size) for size in sys.argv[2:]])
