#!/usr/bin/env python3
"""Measures what formulas cost: the nodes' CPU time, the delay of live results, and the export of a year.

    simulator/bench/formulas.py target/dist                 both parts; the directory has kvarter
    simulator/bench/formulas.py target/dist --parts year    only the export

In `live`, heat meters in ten zones report a counter and two temperatures once in each round. The rounds run without
formulas, with a formula for each meter and a sum of a temperature for each zone, with sums of use instead, and without
formulas again. Needs Linux and the Python client.
"""

import argparse
import asyncio
import json
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

from local_processes import Launcher, processor_s, resident_mb

from kvarter import Client, Gateway

PARTS = ["live", "year"]
ZONES = 10
COOLING = "forwardTemperature - returnTemperature"
BATCH_INTERVAL_S = 0.02
DELAY_SAMPLES = 30
EXPORTED_METERS = 100
EXPORT_RUNS = 5


def meter(number: int) -> str:
    return f"z-{number % ZONES}/m-{number}"


@contextmanager
def town(programs: Path, nodes: int, meters: int) -> Iterator[Launcher]:
    with tempfile.TemporaryDirectory() as directory:
        launcher = Launcher(str(programs.resolve() / "kvarter"), Path(directory))
        with launcher.cluster(nodes):
            file = launcher.directory / "meters.csv"
            file.write_text("id,kind\n" + "".join(f"{meter(number)},heat_meter\n" for number in range(meters)))
            launcher.ask("twin", "import", str(file))
            yield launcher


class Load:
    """Meters that report in turn."""

    def __init__(self, gateway: Gateway, meters: int, round_s: float) -> None:
        self.gateway = gateway
        self.meters = meters
        self.round_s = round_s
        self.rounds = 0

    async def report(self, number: int, forward: float) -> None:
        values = {"energy": self.rounds / 100, "forwardTemperature": forward, "returnTemperature": 40.0 + number % 3}
        await self.gateway.report(meter(number), observed=None, **values)

    async def run_round(self) -> None:
        self.rounds += 1
        began, sent = time.monotonic(), 0
        async with asyncio.TaskGroup() as reports:
            while sent < self.meters:
                due = min(self.meters, int((time.monotonic() - began) / self.round_s * self.meters))
                for number in range(sent, due):
                    reports.create_task(self.report(number, 70.0 + self.rounds % 5))
                sent = due
                await asyncio.sleep(BATCH_INTERVAL_S)

    async def delay_s(self, client: Client, sample: int, device: str, attribute: str) -> float:
        """The time from a further report of the first meter until `device` has a result that is at least as new."""
        began = time.time()
        await self.report(0, 80.0 + sample / 10)
        while True:
            results = [it for it in (await client.twin(device)).reported if it.attribute == attribute]
            if results and results[0].observe_time.ToMicroseconds() >= began * 1e6:
                return time.time() - began
            await asyncio.sleep(0.02)


async def measure_round(launcher: Launcher, load: Load, title: str) -> None:
    pids = [node["pid"] for node in json.loads((launcher.directory / "cluster/fleet.json").read_text())]
    await asyncio.sleep(10)
    before = sum(map(processor_s, pids))
    await load.run_round()
    used = sum(map(processor_s, pids)) - before
    print(f"{title}: {used:.2f} s of CPU time, {sum(map(resident_mb, pids)):,.0f} MB", flush=True)


async def measure_delays(client: Client, load: Load) -> None:
    running = asyncio.create_task(load.run_round())
    for device, attribute in [(meter(0), "cooling"), ("z-0/zone", "sum0")]:
        delays = []
        for sample in range(DELAY_SAMPLES):
            delays.append(await load.delay_s(client, sample, device, attribute))
            # The reports must not keep step with the turns of the formula.
            await asyncio.sleep(sample / DELAY_SAMPLES)
        print(
            f"delay of {attribute}: median {statistics.median(delays):.2f} s, at most {max(delays):.2f} s", flush=True
        )
    await running


def put_sums(launcher: Launcher, each: str) -> None:
    for zone in range(ZONES):
        text = f"sum({each} of heat_meter in z-{zone})"
        launcher.ask("formula", "put", f"sum{zone}", "--device", f"z-{zone}/zone", text)


async def live(launcher: Launcher, meters: int, round_s: float) -> None:
    async with (
        Client.from_profile(launcher.environment["KVARTER_PROFILE"]) as client,
        Gateway(client, map(meter, range(meters))) as gateway,
    ):
        load = Load(gateway, meters, round_s)
        await load.run_round()
        await measure_round(launcher, load, "without formulas")
        await asyncio.to_thread(launcher.ask, "formula", "put", "cooling", "--kind", "heat_meter", COOLING)
        await asyncio.to_thread(put_sums, launcher, "forwardTemperature")
        await measure_round(launcher, load, "with sums of a temperature")
        await measure_delays(client, load)
        await asyncio.to_thread(put_sums, launcher, "use(energy)")
        await measure_round(launcher, load, "with sums of use")
        for name in ["cooling", *(f"sum{zone}" for zone in range(ZONES))]:
            await asyncio.to_thread(launcher.ask, "formula", "remove", name)
        await measure_round(launcher, load, "without formulas")


def year(launcher: Launcher) -> None:
    now = datetime.now(UTC).replace(minute=0, second=0, microsecond=0)
    rows = ["device,time,forwardTemperature,returnTemperature"]
    for hour in range(365 * 24, 0, -1):
        moment = (now - timedelta(hours=hour)).isoformat()
        rows += [
            f"{meter(it)},{moment},{70 + hour % 97 / 10},{40 + it * hour % 89 / 10}" for it in range(EXPORTED_METERS)
        ]
    file = launcher.directory / "readings.csv"
    file.write_text("\n".join(rows))
    launcher.ask("import", "readings", str(file))
    launcher.ask("formula", "put", "cooling", "--kind", "heat_meter", COOLING)
    for title, selection in [
        ("one meter", [meter(0)]),
        (f"{EXPORTED_METERS} meters", ["--kind", "heat_meter"]),
        (f"{EXPORTED_METERS} meters by day", ["--by", "day", "--kind", "heat_meter"]),
    ]:
        seconds = []
        for attribute in ["forwardTemperature", "cooling"]:
            command = [launcher.program, "twin", "history", *selection, attribute, "--csv", "--since", "366d"]
            seconds.append(statistics.median(timed(launcher, command) for _ in range(EXPORT_RUNS)))
        print(f"a year of {title}: {seconds[0]:.3f} s for an input, {seconds[1]:.3f} s for the formula", flush=True)


def timed(launcher: Launcher, command: list[str]) -> float:
    began = time.monotonic()
    subprocess.run(command, env=launcher.environment, capture_output=True, check=True)
    return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, help="the directory with kvarter")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS, help="default: both")
    parser.add_argument("--meters", type=int, default=100_000)
    parser.add_argument("--round", type=float, default=60, help="seconds between two reports of a meter")
    parser.add_argument("--nodes", type=int, default=3)
    arguments = parser.parse_args()
    if "live" in arguments.parts:
        with town(arguments.programs, arguments.nodes, arguments.meters) as launcher:
            asyncio.run(live(launcher, arguments.meters, arguments.round))
    if "year" in arguments.parts:
        with town(arguments.programs, arguments.nodes, EXPORTED_METERS) as launcher:
            year(launcher)


if __name__ == "__main__":
    main()
