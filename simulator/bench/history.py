#!/usr/bin/env python3
"""Measures exports of history beside DuckDB on the same files, their effect on readings, and the monthly report.

    simulator/bench/history.py target/dist            all parts; the directory has kvarter and kvarter-sim
    simulator/bench/history.py target/dist month      only these parts: month, scale, year, report

Each part has a new cluster of one node and one shard. Meters report hourly. An import is sorted by time, so a limit of
rows gives about one file for each hour, which the node then merges as it does in a running town. Times are those of
whole commands, and medians of five. Each result is compared with DuckDB's. Needs Linux, the program `duckdb`, and for
the report the Python client.
"""

import argparse
import asyncio
import csv
import json
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

from local_processes import Launcher, resident_mb, wait_for

ATTRIBUTE = "totalActiveEnergyImport"
COPIES = "copies/*/*"
RUNS = 5
# The node looks for files to merge every 30 s.
QUIET_S = 50
TODAY = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)

# Each meter uses between 0 and 1 kWh an hour. The last reading ends the last day.
READINGS = """SET TimeZone = 'UTC'; COPY (
  SELECT 'm-' || meter AS device, strftime(TIMESTAMP '{first}' + to_hours(hour), '%Y-%m-%dT%H:%M:%SZ') AS time,
    round(1000 + meter + hour / 2 + hash(meter, hour) % 499 / 1000, 3) AS {attribute}
  FROM range({begin}, {end}) hours(hour), range({meters}) meters(meter) ORDER BY hour, meter) TO '{file}'"""
DAILY_USE = """SET TimeZone = 'UTC'; COPY (
  SELECT device, DATE '1970-01-01' + day::INTEGER AS time,
    lead(first) OVER (PARTITION BY device ORDER BY day) - first AS use
  FROM (SELECT device, epoch_us(time) // 86400000000 AS day, min(number) AS first FROM '{files}'
    WHERE attribute = '{attribute}' AND {devices} GROUP BY ALL)
  QUALIFY use IS NOT NULL ORDER BY device, day) TO '{file}'"""
SERVICE_KIND = """name: saver_{number}
class: service
description: Saves money.
source: a benchmark
baseline: {{en: a timer}}
attributes: [{{number: 10, name: gain, type: number, unit: EUR, description: Money saved.}}]
"""


class Town:
    """A cluster with meters, whose history ends with the last midnight."""

    def __init__(self, launcher: Launcher, meters: int, days: int) -> None:
        self.launcher = launcher
        self.directory = launcher.directory
        self.meters = meters
        self.days = days
        self.first = TODAY - timedelta(days=days)
        self.history = self.directory / "cluster/node1/history/shard-00001"

    def fill(self) -> None:
        file = self.directory / "import.csv"
        file.write_text("id,kind\n" + "".join(f"m-{meter},electricity_meter\n" for meter in range(self.meters)))
        self.launcher.ask("twin", "import", str(file), "--district", "q")
        if self.days > 90:
            self.launcher.ask("summaries", "add", "--kind", "electricity_meter")
        hours = 24 * self.days + 1
        file_hours = 2_000_000 // self.meters
        for begin in range(0, hours, file_hours):
            span = {"first": f"{self.first:%F}", "begin": begin, "end": min(begin + file_hours, hours)}
            duckdb(READINGS.format(attribute=ATTRIBUTE, meters=self.meters, file=file, **span))
            self.launcher.ask("import", "readings", str(file), "--district", "q")
            if self.days > 90:
                self.wait_for_copies(min(begin + file_hours, hours))
        self.wait_until_merged()

    def wait_for_copies(self, hours: int) -> None:
        """Otherwise the next import could push files out of the room before they are copied."""
        wait_for("the copies", lambda: len(list(self.directory.glob(f"{COPIES}/*.parquet"))) >= hours - 2, pause_s=0.5)

    def wait_until_merged(self) -> None:
        """Meanwhile, another device fills the last file, so that DuckDB finds all readings."""
        self.launcher.ask("twin", "register", "other/filler", "--kind", "probe")
        lines = "".join(f"value={number}\n" for number in range(2 * self.meters))
        command = [self.launcher.program, "device", "other/filler"]
        subprocess.run(command, env=self.launcher.environment, input=lines, text=True, capture_output=True, check=True)
        wait_for("a merge", lambda: len(list(self.history.iterdir())) < 12 * self.days, pause_s=1)
        wait_for("the last merge", lambda: time.time() - self.history.stat().st_mtime > QUIET_S, pause_s=1)

    def export(self, *devices: str) -> list[str]:
        span = ["--from", f"{self.first:%F}", "--to", f"{TODAY:%F}", "--time-zone", "UTC"]
        return [self.launcher.program, "twin", "history", *devices, ATTRIBUTE, *span, "--by", "day", "--csv"]

    def compare(self, export: list[str], files: Path, devices: str = "true") -> None:
        """Prints the time of `export`. DuckDB reads `files`, and selects by the condition `devices`."""
        ours, theirs = self.directory / "kvarter.csv", self.directory / "duckdb.csv"
        query = DAILY_USE.format(files=files / "*.parquet", attribute=ATTRIBUTE, devices=devices, file=theirs)
        runs = [(self.seconds(export, ours), duckdb(query)) for _ in range(RUNS)]
        own_s, duckdb_s = (statistics.median(times) for times in zip(*runs, strict=True))
        found, expected = daily_use(ours), daily_use(theirs)
        if (
            not expected
            or found.keys() != expected.keys()
            or any(abs(found[key] - expected[key]) > 1e-5 for key in found)
        ):
            raise SystemExit(f"the results differ: {len(found)} rows, and {len(expected)} of DuckDB")
        print(
            f"{self.meters} meters, {self.days} days, {len(list(self.history.iterdir()))} files: {len(found)} rows in "
            f"{own_s:.3f} s; DuckDB {duckdb_s:.3f} s; ratio {own_s / duckdb_s:.2f}",
            flush=True,
        )

    def seconds(self, command: list[str], output: Path) -> float:
        began = time.monotonic()
        with output.open("w") as file:
            subprocess.run(command, env=self.launcher.environment, stdout=file, stderr=subprocess.DEVNULL, check=True)
        return time.monotonic() - began

    def peak_mb(self, export: list[str]) -> float:
        """The most memory that the node and the command have together, while it runs."""
        [node] = json.loads((self.directory / "cluster/fleet.json").read_text())
        peak_mb = 0.0
        with self.launcher.running("export", export) as command:
            while command.popen.poll() is None:
                peak_mb = max(peak_mb, resident_mb(node["pid"]) + resident_mb(command.popen.pid))
                time.sleep(0.002)
        return peak_mb

    def p99_ms(self, export: list[str] | None) -> float:
        """Of 1,000 readings a second, while `export` runs again and again."""
        result = self.directory / "load.json"
        load = [f"{self.launcher.program}-sim", "load", "--rate=1000", "--devices=1000", "--for=20s", "--warm-up=2s"]
        with self.launcher.running("load", [*load, "--json", str(result)]) as running:
            while export and running.popen.poll() is None:
                self.seconds(export, self.directory / "kvarter.csv")
            running.popen.wait()
        return float(json.loads(result.read_text())["phases"][0]["report"]["p99_ms"])


def duckdb(query: str) -> float:
    began = time.monotonic()
    subprocess.run(["duckdb", "-c", query], check=True)
    return time.monotonic() - began


def daily_use(file: Path) -> dict[tuple[str, str], float]:
    with file.open(encoding="utf-8-sig") as lines:
        return {(row[0], row[1]): float(row[2]) for row in list(csv.reader(lines))[1:]}


@contextmanager
def new_launcher(programs: Path, **history: str) -> Iterator[Launcher]:
    with tempfile.TemporaryDirectory() as directory:
        launcher = Launcher(str(programs / "kvarter"), Path(directory))
        for key, value in history.items():
            launcher.environment[f"KVARTER_NODE__HISTORY__{key.upper()}"] = value.format(directory)
        yield launcher


@contextmanager
def filled_town(programs: Path, meters: int, days: int, **history: str) -> Iterator[Town]:
    """Files are merged when the log has lost their entries. So the log is short until the node restarts."""
    with new_launcher(programs, file_rows=str(meters), **history) as launcher:
        town = Town(launcher, meters, days)
        launcher.environment["KVARTER_NODE__RETENTION__SECONDS"] = "10"
        with launcher.cluster(nodes=1, shards=1):
            town.fill()
        del launcher.environment["KVARTER_NODE__RETENTION__SECONDS"]
        with launcher.cluster(nodes=1, shards=1):
            yield town


def month(programs: Path, meters: int = 2_000, with_load: bool = False) -> None:
    with filled_town(programs, meters, days=30) as town:
        export = town.export("--kind", "electricity_meter")
        print(f"{meters} meters: at most {town.peak_mb(export):.0f} MB in the node and the command")
        town.compare(export, town.history)
        if with_load:
            print(f"p99 of readings: {town.p99_ms(None):.1f} ms alone, {town.p99_ms(export):.1f} ms beside that export")


def scale(programs: Path) -> None:
    month(programs, meters=20_000, with_load=True)


def year(programs: Path) -> None:
    """The room is for about half of the readings, so the others are summaries. DuckDB reads the hourly copies."""
    with filled_town(programs, 2_000, days=365, bytes="60MB", copy_to="{}/copies") as town:
        town.compare(town.export("q/m-7"), town.directory / COPIES, "device = 'q/m-7'")


async def add_services(profile: str, kinds: int, districts: int) -> None:
    # The other parts run without the client.
    from kvarter import Client, to_value
    from kvarter.v1 import service_pb2, service_pb2_grpc

    async def add(client: Client, kind: int, district: int) -> None:
        name = f"districts/d-{district}/devices/saver-{kind}"
        asked = service_pb2.GetServiceStateRequest(name=name)
        state: service_pb2.ServiceState = await client.call(
            lambda node: service_pb2_grpc.ServiceStepsStub(node).GetServiceState, asked
        )
        for gain in (0.0, 1.0, 2.0):
            step = service_pb2.StepServiceRequest(name=name, kind=f"saver_{kind}", figures={"gain": to_value(gain)})
            step.cursor.CopyFrom(state.cursor)
            step.expected.CopyFrom(state.cursor)
            step.observe_time.GetCurrentTime()
            await client.call(lambda node: service_pb2_grpc.ServiceStepsStub(node).StepService, step)

    async with Client.from_profile(profile) as client:
        for district in range(districts):
            await client.register(f"d-{district}/probe", "probe")
            await asyncio.gather(*(add(client, kind, district) for kind in range(kinds)))


def report(programs: Path) -> None:
    """Readings of a probe make as many files as a month has hours. It also runs with a release's programs."""
    kinds, districts = 10, 200
    with new_launcher(programs, file_rows="2000") as launcher, launcher.cluster(nodes=1, shards=1):
        file = launcher.directory / "kind.yaml"
        for number in range(kinds):
            file.write_text(SERVICE_KIND.format(number=number))
            launcher.ask("kind", "put", str(file))
        asyncio.run(add_services(launcher.environment["KVARTER_PROFILE"], kinds, districts))
        file = launcher.directory / "readings.csv"
        begin = datetime.now(UTC) - timedelta(minutes=2)
        times = (begin + timedelta(microseconds=50 * number) for number in range(720 * 2_000))
        file.write_text("device,time,value\n" + "".join(f"d-0/probe,{it.isoformat()},1\n" for it in times))
        launcher.ask("import", "readings", str(file))
        command = [
            launcher.program,
            "report",
            "--month",
            f"{TODAY:%Y-%m}",
            "--out",
            f"{launcher.directory}/report.html",
        ]
        town = Town(launcher, meters=0, days=0)
        seconds = statistics.median(town.seconds(command, launcher.directory / "report.txt") for _ in range(RUNS))
        print(f"the report of {kinds * districts} services, {len(list(town.history.iterdir()))} files: {seconds:.2f} s")


if __name__ == "__main__":
    parts = {part.__name__: part for part in (month, scale, year, report)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with the programs")
    parser.add_argument("parts", nargs="*", default=list(parts), help=", ".join(parts))
    arguments = parser.parse_args()
    for name in arguments.parts:
        if name not in parts:
            parser.error(f"there is no part `{name}`")
        parts[name](arguments.programs.resolve())
