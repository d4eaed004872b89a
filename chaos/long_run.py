#!/usr/bin/env python3
"""Lets a small town live through 405 days, and fails if its nodes need more and more.

    chaos/long_run.py target/release    the directory with `kvarter`

The clocks of all processes advance together, 15 days at a time. Needs Linux and libfaketime.
chaos/docs/long-run.md describes the town, its faults and the checks. A run that fails keeps its directory.
"""

import contextlib
import csv
import json
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import tomllib
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

STEP_DAYS = 15
# Of two steps each, after a first step.
MONTHS = 13
# The default of `history.days`. A file ends with its step, and expires when a later one is written.
HISTORY_DAYS = 90
HISTORY_DAYS_MAX = HISTORY_DAYS + 3 * STEP_DAYS
WAIT_MAX_S = 120
# Longer than an election.
PAUSE_S = 6

NODES = (1, 2, 3)
# The first is never restarted, since that would hide a leak.
MEASURED, RESTARTED, FAULTY = NODES
WITHOUT_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))
HOME = Path(".kvarter/dev")
DISTRICTS = ("centre", "harbour", "west")
LAMPS = [f"{district}/lamp-{number}" for district in DISTRICTS for number in range(10)]
BINS = [f"{district}/bin-{number}" for district in DISTRICTS for number in range(10)]
PLACE = "56.15,10.21"
READING_INTERVAL = timedelta(hours=12)


@dataclass(frozen=True)
class Metric:
    title: str
    # The factor by which the last months may exceed the earlier ones.
    margin: float
    # The manual says that it grows in proportion to the town's age.
    grows: bool = False

    def excess(self, by_month: list[float]) -> str | None:
        """Compares the last three months with months 5 to 7, when history and records have begun to expire."""
        earlier = statistics.median(by_month[4:7])
        last = statistics.median(by_month[-3:])
        growth = 2 * (by_month[6] - by_month[3]) if self.grows else 0
        limit = (earlier + max(growth, 0)) * self.margin
        return f"{self.title}: {last:g} in the last months, expected at most {limit:g}" if last > limit else None


MEMORY = Metric("memory, MiB", 1.15)
OPEN_FILES = Metric("open files", 1.15)
# Its size depends on the time since the last scrub.
STORES = Metric("log and state, KiB", 1.5)
HISTORY = Metric("history, KiB", 1.25)
SUMS = Metric("sums, KiB", 1.25, grows=True)
AUDIT = Metric("audit log, KiB", 1.25, grows=True)
BACKUPS = Metric("backups, KiB", 1.25, grows=True)
RECORDS = Metric("reports and alarms", 1.25)
# Other work on the machine changes it.
START = Metric("start, s", 3)
START_CPU = Metric("start, CPU s", 1.5)
METRICS = (MEMORY, OPEN_FILES, STORES, HISTORY, SUMS, AUDIT, BACKUPS, RECORDS, START, START_CPU)


def wait_until(what: str, holds: Callable[[], bool], pause_s: float = 0.2) -> None:
    give_up = time.monotonic() + WAIT_MAX_S
    while not holds():
        if time.monotonic() > give_up:
            sys.exit(f"expected within {WAIT_MAX_S} s: {what}")
        time.sleep(pause_s)


def call(address: str, path: str, body: bytes | None = None) -> None:
    WITHOUT_PROXY.open(f"http://{address}/{path}", body, WAIT_MAX_S).close()


def succeeds(action: Callable[[], object]) -> bool:
    try:
        action()
    except (OSError, subprocess.CalledProcessError):
        return False
    return True


def kib(files: Iterable[Path]) -> int:
    size = 0
    for file in files:
        # The node deletes files meanwhile.
        with contextlib.suppress(FileNotFoundError):
            size += file.stat().st_size if file.is_file() else 0
    return size // 1024


def address(node: int, port: str) -> str:
    return str(tomllib.loads((HOME / f"node{node}.toml").read_text())[port]["listen"])


def is_ready(node: int) -> bool:
    return succeeds(lambda: call(address(node, "admin"), "readyz"))


class Cluster:
    """The processes and their common clock."""

    def __init__(self, library: Path, processes: contextlib.ExitStack) -> None:
        self.day = 0
        self.processes = processes
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.environment = os.environ | {
            "LD_PRELOAD": str(library),
            "FAKETIME_TIMESTAMP_FILE": str(Path("clock").resolve()),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
            # glibc otherwise keeps large freed buffers in each of its arenas, which would hide a leak.
            "MALLOC_MMAP_THRESHOLD_": "131072",
            # As for jemalloc in the packages, since an arena cannot reuse the free memory of another.
            "MALLOC_ARENA_MAX": "2",
            "KVARTER_BACKUP_KEY": os.urandom(32).hex(),
            "KVARTER_NODE__DISK__BALLAST_BYTES": "0",
            # Idle nodes then use less CPU time, and a busy machine causes no elections.
            "KVARTER_NODE__CLUSTER__HEARTBEAT_MS": "500",
            "KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MIN_MS": "1500",
            "KVARTER_NODE__CLUSTER__ELECTION_TIMEOUT_MAX_MS": "2500",
        }
        Path("clock").write_text("+0d\n")
        # It writes settings, and certificates that do not expire.
        with self.spawn("dev", "dev", "--idle") as dev:
            try:
                self.wait_until_serving()
            finally:
                dev.terminate()
        for node in NODES:
            self.start(node)
        self.wait_until_ready(*NODES)

    def now(self) -> datetime:
        return datetime.now(UTC) + timedelta(days=self.day)

    def run(self, *words: str) -> str:
        command = ["kvarter", *words]
        return subprocess.check_output(
            command, env=self.environment, stderr=subprocess.PIPE, text=True, timeout=WAIT_MAX_S
        )

    def spawn(self, name: str, *words: str, **variables: str) -> subprocess.Popen[bytes]:
        with Path(f"{name}.log").open("a") as log:
            process = subprocess.Popen(["kvarter", *words], env=self.environment | variables, stdout=log, stderr=log)
        self.processes.enter_context(process)
        self.processes.callback(process.kill)
        return process

    def start(self, node: int, **variables: str) -> None:
        self.nodes[node] = self.spawn(f"node{node}", "node", "--config", f"{HOME}/node{node}.toml", **variables)

    def kill(self, node: int) -> None:
        process = self.nodes.pop(node)
        if process.poll() is not None:
            sys.exit(f"node {node} has ended by itself")
        process.kill()
        process.wait()

    def wait_until_ready(self, *nodes: int) -> None:
        wait_until(f"nodes {nodes} are ready", lambda: all(map(is_ready, nodes)), 0.05)

    def wait_until_serving(self) -> None:
        wait_until("all shards serve", lambda: succeeds(lambda: self.run("twin", "list", "--kind", "luminaire")), 1)

    def advance(self) -> None:
        self.day += STEP_DAYS
        Path("clock.new").write_text(f"+{self.day}d\n")
        Path("clock.new").replace("clock")
        wait_until("the nodes follow their clocks", lambda: all(map(self.has_the_date, self.nodes)), 2)
        self.run("cluster", "time", "confirm", "--yes")

    def has_the_date(self, node: int) -> bool:
        shown = json.loads(self.run("cluster", "time", "--json", "--endpoint", address(node, "api")))
        return abs(datetime.fromisoformat(shown["time"]) - self.now()) < timedelta(hours=1)


class Town:
    """Devices and people."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        # The times of all readings of each device.
        self.times: list[datetime] = []
        lamps = [f"{lamp},luminaire,{PLACE},60\n" for lamp in LAMPS]
        bins = [f"{name},waste_container,{PLACE},\n" for name in BINS]
        Path("devices.csv").write_text("".join(["device,kind,latitude,longitude,powerRating\n", *lamps, *bins]))
        cluster.wait_until_serving()
        cluster.run("twin", "import", "devices.csv")
        # Summaries keep some old readings, which would hide whether the history of the checked bins expires.
        cluster.run("summaries", "remove", *(f"{district}/bin-0" for district in DISTRICTS), "--yes")
        at_night = ["--hours", "sunset..sunrise", "--set", "dimmingLevel=80", "--else", "dimmingLevel=0"]
        cluster.run("schedule", "put", "west/night", "--kind", "luminaire", *at_night)

    @contextlib.contextmanager
    def connector(self) -> Iterator[str]:
        """Yields its address. Each step needs a new one, since a gateway's stream expires within a step."""
        with socket.create_server(("127.0.0.1", 0)) as free:
            endpoint = free.getsockname()
        listen = f"127.0.0.1:{endpoint[1]}"
        topics = ["--topic", "{district}/{device}", "--district", DISTRICTS[0], "--no-register"]
        process = self.cluster.spawn("connector", "connect", "http", "--listen", listen, *topics)
        wait_until("the connector listens", lambda: succeeds(lambda: socket.create_connection(endpoint).close()))
        yield listen
        process.terminate()
        process.wait(WAIT_MAX_S)

    def live_one_step(self) -> None:
        cluster = self.cluster
        cluster.advance()
        step = cluster.day // STEP_DAYS
        now = cluster.now().replace(microsecond=0)
        count = timedelta(days=STEP_DAYS) // READING_INTERVAL
        times = [now - age * READING_INTERVAL for age in reversed(range(count))]
        with self.connector() as connector, ThreadPoolExecutor(20) as senders:
            list(senders.map(lambda device: call(connector, device, self.readings(device, times, step)), LAMPS + BINS))
        self.times += times
        for district in DISTRICTS:
            report = ["--kind", "report", "--at", PLACE, "status=done", "description=The lamp at my door is dark."]
            cluster.run("twin", "register", f"{district}/report-{step}", *report)
        cluster.run("twin", "set", LAMPS[step % len(LAMPS)], "dimmingLevel=100", "--for", "2h")
        cluster.run("backup", "backups", "--regular")

    @staticmethod
    def readings(device: str, times: list[datetime], step: int) -> bytes:
        def reading(number: int) -> dict[str, object]:
            if device in BINS:
                return {"fillingLevel": number / len(times)}
            is_defective = device == LAMPS[step % len(LAMPS)]
            return {"dimmingLevel": number % 2 * 80, "status": "defectiveLamp" if is_defective else "ok"}

        messages = [{"time": at.isoformat(), **reading(number)} for number, at in enumerate(times)]
        return json.dumps(messages).encode()

    def has_its_history(self, node: int, device: str) -> bool:
        """Whether the node has each reading of the last 90 days once, and none that is much older."""
        options = ["--since", "500d", "--csv", "--time-zone", "UTC", "--endpoint", address(node, "api")]
        rows = csv.DictReader(self.cluster.run("twin", "history", device, "fillingLevel", *options).splitlines())
        kept = [datetime.fromisoformat(row["time"]).replace(tzinfo=UTC) for row in rows]
        days = (len(kept) * READING_INTERVAL).days
        return min(self.cluster.day, HISTORY_DAYS) <= days <= HISTORY_DAYS_MAX and kept == self.times[-len(kept) :]

    def check_history(self, district: str) -> None:
        device = f"{district}/bin-0"
        what = f"on day {self.cluster.day}, each node has {HISTORY_DAYS} days of {device}"
        wait_until(what, lambda: all(self.has_its_history(node, device) for node in NODES), 2)


def pause(town: Town) -> None:
    process = town.cluster.nodes[FAULTY]
    process.send_signal(signal.SIGSTOP)
    time.sleep(PAUSE_S)
    process.send_signal(signal.SIGCONT)
    town.live_one_step()


def outage(town: Town) -> None:
    town.cluster.kill(FAULTY)
    town.live_one_step()
    town.cluster.start(FAULTY)
    town.cluster.wait_until_ready(FAULTY)


def wrong_clock(town: Town) -> None:
    cluster = town.cluster
    cluster.kill(FAULTY)
    cluster.start(FAULTY, FAKETIME=f"+{cluster.day + 365}d")
    cluster.wait_until_ready(FAULTY)
    town.live_one_step()
    cluster.kill(FAULTY)
    cluster.start(FAULTY)
    cluster.wait_until_ready(FAULTY)


# Each lives through one step.
FAULTS = (pause, outage, wrong_clock)


def measure(cluster: Cluster) -> dict[Metric, float]:
    process = Path(f"/proc/{cluster.nodes[MEASURED].pid}")
    data = HOME / f"node{MEASURED}"
    history = set(data.glob("history/*/*"))
    sums = {file for file in history if b"kvarter.sums" in file.read_bytes()}
    audit = set(data.glob("audit/**/*"))
    records = [cluster.run("twin", "list", "--kind", kind, "--json") for kind in ("report", "alarm")]
    return {
        MEMORY: round(int((process / "status").read_text().split("RssAnon:")[1].split()[0]) / 1024, 1),
        OPEN_FILES: len(list((process / "fd").iterdir())),
        STORES: kib(set(data.rglob("*")) - history - audit),
        HISTORY: kib(history - sums),
        SUMS: kib(sums),
        AUDIT: kib(audit),
        BACKUPS: kib(Path("backups").rglob("*")),
        RECORDS: sum(len(lines.splitlines()) for lines in records),
    }


def measure_start(cluster: Cluster) -> dict[Metric, float]:
    cluster.kill(RESTARTED)
    began = time.monotonic()
    cluster.start(RESTARTED)
    cluster.wait_until_ready(RESTARTED)
    elapsed_s = time.monotonic() - began
    user, system = Path(f"/proc/{cluster.nodes[RESTARTED].pid}/stat").read_text().split()[13:15]
    cluster.wait_until_serving()
    return {START: round(elapsed_s, 1), START_CPU: (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")}


def print_row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def live(cluster: Cluster) -> None:
    town = Town(cluster)
    town.live_one_step()
    print_row("day", *(metric.title for metric in METRICS))
    print_row("---", *("---" for _ in METRICS))
    months = []
    for month in range(MONTHS):
        FAULTS[month % len(FAULTS)](town)
        town.live_one_step()
        town.check_history(DISTRICTS[month % len(DISTRICTS)])
        months.append(measure(cluster) | measure_start(cluster))
        print_row(cluster.day, *(months[-1][metric] for metric in METRICS))
    cluster.run("check-backup", "backups")
    excesses = [metric.excess([month[metric] for month in months]) for metric in METRICS]
    if any(excesses):
        sys.exit("\n".join(filter(None, excesses)))


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1], "kvarter").is_file():
        sys.exit(__doc__)
    libraries = [file for at in ("lib*", "lib/*") for file in Path("/usr").glob(f"{at}/faketime/libfaketimeMT.so.1")]
    if not libraries:
        sys.exit("libfaketime is missing: apt-get install libfaketime")
    variables = {name: value for name, value in os.environ.items() if not name.startswith("KVARTER_")}
    os.environ.clear()
    os.environ.update(variables, PATH=f"{Path(sys.argv[1]).resolve()}:{variables['PATH']}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = tempfile.mkdtemp(prefix="kvarter-long-run-")
    print(f"data and logs are in {folder}", flush=True)
    with contextlib.chdir(folder), contextlib.ExitStack() as processes:
        try:
            live(Cluster(libraries[0], processes))
        except subprocess.CalledProcessError as failure:
            sys.exit(f"`{' '.join(failure.cmd)}` failed: {failure.stdout}{failure.stderr}")
    shutil.rmtree(folder)
    print("everything levels off, or grows as the manual says")


if __name__ == "__main__":
    main()
