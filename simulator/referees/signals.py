"""SUMO plays against the service `signals`: an hour of traffic in a town whose signals are devices of a cluster.

The maps are those of RESCO (Ault and Sharon, NeurIPS 2021): parts of Cologne and Ingolstadt, and artificial towns. All
ways have the same amber, clearance and least green:
  fixed plan    the signals' own
  actuated      SUMO's: a green stays while cars follow each other closely
  delay-based   SUMO's: a green stays while cars that lost time are in sight
  kvarter       what the service wishes, every 2 s
With radar, which sees each car within 150 m and where it will go:
  greedy        every 10 s the phase with most cars
  max pressure  the same, less the cars that stand behind the junction
  …, tuned      every 2 s, by the cars within 50 m; another phase needs more than twice the score
With induction loops at the stop line and up to 80 m before it, which miss 3 % of the cars and count 1 % twice:
  actuated, tuned  a green stays for up to 25 s while its loops count; phases without a call are skipped
  greedy, tuned    every 2 s, by the cars between the loops; another phase needs more than three times as many
With dead or stuck loops, those of the busiest junction's side roads fail after ten minutes. SUMO's own ways have
detectors of their own, without errors.
"""

import asyncio
import json
import os
import sys
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import referee
from district import District, Values
from loop_rules import PERIOD_S
from signal_device import RELEASED
from town import DETECTORS, WISHES, Score, baselines, maps

from kvarter import Client
from kvarter.value import Plain

MIDNIGHT = datetime(2025, 1, 6, tzinfo=UTC)
"""When the towns' clocks began. Any day will do that is over."""
CLOCK = "clock"
"""A device that sees no traffic. It says the time when all signals have reported."""
PERIOD = timedelta(seconds=PERIOD_S)
SILENCE_MAX = 2 * PERIOD
"""Signals whose last stored report is older know that the cluster does not hear them."""
REPORTS_MAX = 100
"""Of those that wait for a cluster that does not answer; later ones are dropped."""
LINE_BYTES_MAX = 1_000_000
KVARTER = "kvarter"


@dataclass(frozen=True)
class Case:
    map: str
    detectors: str
    seeds: range


class Towns:
    """A town for each seed. They wait for wishes every 2 s, see `town.py`.

    They share a district and its steps, which saves time. The service steers each signal by itself.
    """

    def __init__(self, processes: Mapping[int, asyncio.subprocess.Process]) -> None:
        self._processes = processes
        self._names: dict[int, list[str]] = {}
        """Of the signals, by seed."""
        self.now = MIDNIGHT
        self.signals: dict[str, Values] = {}
        """What they report now."""
        self.scores: list[Score] = []
        """When the hour is over."""

    async def read_properties(self) -> dict[str, Values]:
        """Of each signal. Call it first."""
        properties: dict[str, Values] = {}
        for seed, process in self._processes.items():
            signals = await read_line(process)
            self._names[seed] = [f"seed-{seed}-signal-{number}" for number in range(len(signals))]
            properties |= zip(self._names[seed], signals, strict=True)
        return properties

    async def look(self) -> None:
        self.signals = {}
        for seed, process in self._processes.items():
            line = await read_line(process)
            if "now" in line:
                self.now = MIDNIGHT + timedelta(seconds=line["now"])
                self.signals |= zip(self._names[seed], line["signals"], strict=True)
            else:
                self.scores.append(Score(**line))

    async def show(self, phases: Mapping[str, Plain | None]) -> None:
        """Goes on until the next decision. Signals without a phase know that nobody has decided."""
        for seed, process in self._processes.items():
            assert process.stdin
            process.stdin.write(json.dumps([phases.get(signal) for signal in self._names[seed]]).encode() + b"\n")
        await self.look()


async def read_line(process: asyncio.subprocess.Process) -> Any:  # noqa: ANN401 - JSON
    assert process.stdout
    return json.loads(await process.stdout.readline())


@asynccontextmanager
async def start_town(case: Case, seed: int, way: str) -> AsyncIterator[asyncio.subprocess.Process]:
    program = Path(__file__).with_name("town.py")
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(
        sys.executable, program, case.map, str(seed), way, case.detectors, stdin=pipe, stdout=pipe, limit=LINE_BYTES_MAX
    )
    try:
        yield process
    finally:
        if process.returncode is None:
            process.kill()
        await process.wait()


async def kvarter(case: Case, speed: float | None) -> list[Score]:
    """Plays in lock-step with the service, or freely with so many simulated seconds in one."""
    async with Client.from_profile() as client, AsyncExitStack() as stack:
        towns = Towns({seed: await stack.enter_async_context(start_town(case, seed, WISHES)) for seed in case.seeds})
        properties = await towns.read_properties()
        await towns.look()
        kinds = dict.fromkeys([*towns.signals, CLOCK], "traffic_signal")
        async with District(client, "signals", kinds, period=PERIOD) as district:
            for signal, values in properties.items():
                if values:
                    await client.set_properties(f"{district.name}/devices/{signal}", **values)
            await (play_freely(towns, district, speed) if speed else play_in_lock_step(towns, district))
            gain = (await district.twin("signals")).get("gain")
        if isinstance(gain, float):
            print(f"The service estimates a gain of {gain / len(case.seeds):.1f} h for each seed.", file=sys.stderr)
        return towns.scores


async def play_in_lock_step(towns: Towns, district: District) -> None:
    while not towns.scores:
        await district.report(towns.now, towns.signals | {CLOCK: {"controlMode": "control"}})
        wishes = await district.wishes()
        await towns.show({signal: wishes[signal].get("cyclePhase", RELEASED) for signal in towns.signals})


async def play_freely(towns: Towns, district: District, speed: float) -> None:
    """The towns never wait for the cluster: signals keep a phase until its release, and know when nobody listens."""
    phases: dict[str, Plain | None] = {}
    stored, first = MIDNIGHT, towns.now
    clock = asyncio.get_running_loop().time
    begin = clock()

    async def listen() -> None:
        async for signal, order in district.orders():
            if "cyclePhase" in order.values:
                phases[signal] = RELEASED if order.is_released else order.values["cyclePhase"]

    async def report(now: datetime, signals: dict[str, Values]) -> None:
        nonlocal stored
        await district.tell(now, signals)
        stored = max(stored, now)

    async with asyncio.TaskGroup() as tasks:
        listening, reports = tasks.create_task(listen()), set[asyncio.Task[None]]()
        while not towns.scores:
            if len(reports) < REPORTS_MAX:
                reports.add(task := tasks.create_task(report(towns.now, towns.signals)))
                task.add_done_callback(reports.discard)
            await asyncio.sleep(begin + (towns.now - first).total_seconds() / speed - clock())
            await towns.show(phases if towns.now - stored <= SILENCE_MAX else {})
        for task in (listening, *reports):
            task.cancel()


async def play(case: Case, ways: Sequence[str], speed: float | None) -> dict[str, list[Score]]:
    """The scores of each way, by seed."""
    processors = asyncio.Semaphore(os.cpu_count() or 1)

    async def alone(seed: int, way: str) -> Score:
        async with processors, start_town(case, seed, way) as process:
            return Score(**await read_line(process))

    async def of_way(way: str) -> list[Score]:
        if way == KVARTER:
            return await kvarter(case, speed)
        return await asyncio.gather(*(alone(seed, way) for seed in case.seeds))

    return {way: await of_way(way) for way in ways}


def main() -> None:
    parser = referee.parser(__doc__, seeds=3)
    towns = sorted(path.name for path in maps().iterdir())
    parser.add_argument(
        "--map", default="cologne8", choices=towns, help="the town; a last number is that of its signals (cologne8)"
    )
    parser.add_argument("--detectors", default="radar", choices=DETECTORS, help="what the signals have (radar)")
    parser.add_argument("--only", action="append", metavar="WAY", help="play only this way; may be repeated")
    parser.add_argument(
        "--free",
        type=float,
        metavar="SPEED",
        help="never wait for the cluster: so many simulated seconds pass in one (1 to 60). Kill a node meanwhile, and "
        "compare",
    )
    options = parser.parse_args()
    if options.free is not None and not 1 <= options.free <= 60:
        parser.error("--free: from 1 to 60")
    ways = [*baselines(options.detectors), KVARTER]
    if not set(options.only or ways) <= set(ways):
        parser.error(f"--only: with {options.detectors}, one of: {'; '.join(ways)}")
    case = Case(options.map, options.detectors, range(1, options.seeds + 1))
    scores = asyncio.run(play(case, options.only or ways, options.free))
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
