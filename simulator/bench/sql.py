#!/usr/bin/env python3
"""Measures the publisher to PostgreSQL beside COPY, and the guide's question in PostgreSQL and in DuckDB.

    simulator/bench/sql.py target/dist postgres://localhost/scratch load    the first load, and the queries
    simulator/bench/sql.py target/dist postgres://localhost/scratch live    how far it stays behind a large city

The directory has kvarter and kvarter-sim. The database must be empty and the user's own. The script empties it again
at the end. It needs Linux, `psql` on the PATH, and the Python package duckdb.
"""

import argparse
import contextlib
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import duckdb
from deliveries import peak_mib
from local_processes import Launcher, Process, processor_s, wait_for

GUIDE = (Path(__file__).resolve().parents[2] / "node/docs/guide/sql.md").read_text()
DEVICES_PER_DISTRICT = 10_000
METERS_PER_BUILDING = 4
RUNS = 3


def psql(database: str, statements: str) -> str:
    command = ["psql", "--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", database]
    return subprocess.run(command, input=statements, text=True, stdout=subprocess.PIPE, check=True).stdout.strip()


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def median_s(work: Callable[[], object]) -> float:
    return statistics.median(seconds_of(work) for _ in range(RUNS))


@contextlib.contextmanager
def publishing(launcher: Launcher, database: str, kind: str) -> Iterator[Process]:
    """Runs a publisher with the documented roles, and returns when the database is in step."""
    profile = launcher.directory / "sql/client.toml"
    launcher.ask("client", "add", "sql", "--out", str(profile))
    for role in (["reader"], ["discloser", "--kind", kind], ["part", "--label", "part=sql"]):
        launcher.ask("role", "grant", role[0], "client:sql", *role[1:])
    options = ["--name=sql", f"--postgres={database}", f"--kind={kind}", "--about-people", "--keep-days=400"]
    with launcher.running("publisher", [launcher.program, "publish", *options, f"--profile={profile}"]) as publisher:
        wait_for("the first load", lambda: publisher.has_logged("is in step"), wait_max_s=3_600)
        yield publisher


def import_meters(launcher: Launcher, meters: int, days: int) -> None:
    file = launcher.directory / "input.csv"
    rows = (f"town/m-{meter},heat_meter,b-{meter // METERS_PER_BUILDING}\n" for meter in range(meters))
    file.write_text("id,kind,building\n" + "".join(rows))
    launcher.ask("twin", "import", str(file))
    start = datetime.now(UTC).replace(minute=0, second=0, microsecond=0) - timedelta(days=days)
    times = [(start + timedelta(hours=hour)).isoformat() for hour in range(days * 24)]
    with file.open("w") as output:
        output.write("device,time,energy,forwardTemperature,returnTemperature\n")
        for meter in range(meters):
            for hour, when in enumerate(times):
                output.write(f"town/m-{meter},{when},{hour * (3 + meter % 7)},{70 + hour % 5},{35 + meter % 23}\n")
    launcher.ask("import", "readings", str(file))
    launcher.ask("formula", "put", "cooling", "--kind", "heat_meter", "forwardTemperature - returnTemperature")


def measure_load(launcher: Launcher, database: str, meters: int, days: int) -> None:
    import_meters(launcher, meters, days)
    began = time.monotonic()
    with publishing(launcher, database, "heat_meter") as publisher:
        load_s = time.monotonic() - began
        cost = f"{processor_s(publisher.popen.pid):.1f} s of its own CPU time, at most {peak_mib(publisher):.0f} MiB"
    tables = {name: launcher.directory / f"{name}.bin" for name in ("kvarter_store.reading", "kvarter_store.period")}
    counts = psql(database, "SELECT count(*) FROM kvarter_store.reading; SELECT count(*) FROM kvarter_store.period")
    rows = sum(int(count) for count in counts.split())
    print(f"first load: {rows:,} rows in {load_s:.1f} s, {rows / load_s:,.0f} a second; {cost}", flush=True)
    for name, file in tables.items():
        psql(database, f"\\copy (TABLE {name}) TO '{file}' BINARY\nTRUNCATE {name}")
    copies = "".join(f"\\copy {name} FROM '{file}' BINARY\n" for name, file in tables.items())
    copy_s = seconds_of(lambda: psql(database, copies))
    print(f"COPY: {copy_s:.1f} s, {rows / copy_s:,.0f} a second; the load has {copy_s / load_s:.0%} of that rate")
    psql(database, "SET client_min_messages = error; ANALYZE")
    query = "SELECT" + GUIDE.split("```sql\nSELECT")[1].split("```")[0]
    print(f"the worst cooling in PostgreSQL: {median_s(lambda: psql(database, query)):.2f} s")
    measure_parquet(launcher, days)


def measure_parquet(launcher: Launcher, days: int) -> None:
    def export(name: str, *arguments: str) -> None:
        with (launcher.directory / name).open("wb") as file:
            command = [launcher.program, "twin", *arguments, "--kind=heat_meter"]
            subprocess.run(command, env=launcher.environment, stdout=file, stderr=subprocess.DEVNULL, check=True)

    history = ["history", "cooling", f"--since={days}d", "--by=hour"]
    export("meters.parquet", "list", "--parquet")
    print(f"its export as CSV: {median_s(lambda: export('cooling.csv', *history, '--csv')):.2f} s")
    print(f"its export as Parquet: {median_s(lambda: export('cooling.parquet', *history, '--parquet')):.2f} s")
    query = GUIDE.split('```sql title="worst.sql"\n')[1].split("```")[0]
    with contextlib.chdir(launcher.directory):
        print(f"the worst cooling in DuckDB: {median_s(lambda: duckdb.execute(query).fetchall()):.2f} s")


def measure_live(launcher: Launcher, database: str, devices: int, rate: int, seconds: int) -> None:
    load = [f"{launcher.program}-sim", "load", f"--rate={rate}", f"--devices={devices}"]
    load.append(f"--districts={devices // DEVICES_PER_DISTRICT + 1}")
    subprocess.run([*load, "--for=1s"], env=launcher.environment, stdout=subprocess.DEVNULL, check=True)
    began = time.monotonic()
    with publishing(launcher, database, "probe") as publisher:
        print(f"first load of {devices:,} devices: {time.monotonic() - began:.0f} s", flush=True)
        query = "SELECT extract(epoch FROM now() - readings_until), extract(epoch FROM now() - complete_until)"
        delays: list[list[float]] = []
        with launcher.running("load", [*load, f"--for={seconds}s"]) as running:
            while running.popen.poll() is None:
                delays.append([float(delay) for delay in psql(database, f"{query} FROM kvarter.status").split("|")])
                time.sleep(1)
        for name, own in zip(("readings", "hourly figures"), zip(*delays, strict=True), strict=True):
            print(f"{name} are behind by {statistics.median(own):.1f} s in the median, and at most {max(own):.1f} s")
        rows = int(psql(database, "SELECT count(*) FROM kvarter_store.reading"))
        print(f"{rows:,} readings; the publisher took at most {peak_mib(publisher):.0f} MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with kvarter and kvarter-sim")
    parser.add_argument("database", help="the address of an empty database")
    parser.add_argument("part", choices=["load", "live"])
    parser.add_argument("--meters", type=int, default=500, help="in `load`")
    parser.add_argument("--days", type=int, default=90, help="of hourly readings in `load`")
    parser.add_argument("--devices", type=int, default=1_000_000, help="in `live`")
    parser.add_argument("--rate", type=int, default=4_300, help="readings a second in `live`")
    parser.add_argument("--seconds", type=int, default=120, help="how long `live` takes")
    arguments = parser.parse_args()
    if psql(arguments.database, "SELECT to_regnamespace('kvarter')"):
        raise SystemExit("the database has the data of a publisher: name an empty one")
    with tempfile.TemporaryDirectory() as directory:
        launcher = Launcher(str(arguments.programs.resolve() / "kvarter"), Path(directory))
        try:
            with launcher.cluster(nodes=1):
                if arguments.part == "load":
                    measure_load(launcher, arguments.database, arguments.meters, arguments.days)
                else:
                    measure_live(launcher, arguments.database, arguments.devices, arguments.rate, arguments.seconds)
        finally:
            schemas = "kvarter, kvarter_kinds, kvarter_store"
            psql(arguments.database, f"SET client_min_messages = error; DROP SCHEMA IF EXISTS {schemas} CASCADE")


if __name__ == "__main__":
    main()
