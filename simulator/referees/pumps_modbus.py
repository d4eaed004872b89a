"""The waterworks of pumps.py twice: with a gateway's gRPC, and with Modbus units behind `kvarter connect modbus`.

Each pump and each tank is a unit of one pymodbus server, with floats of 32 bits. EPANET's pumps do what is in their
registers. Tariffs come through gRPC in both runs.

A Modbus reading has the time of the connector's clock. So libfaketime sets that process's wall clock to EPANET's time,
and leaves its timers alone. Install it with `apt install libfaketime`.
"""

import asyncio
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import AsyncExitStack, contextmanager
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Self

import pumps
import referee
from district import LOOK_PAUSE_S, MINUTE, STEP_MAX_S, District, Values, program
from modbus_station import Station, Unit, float_words
from pumps import START

from kvarter.value import Plain

LIBFAKETIME = "faketime/libfaketimeMT.so.1"
REMOTE, ORDER, RUNNING, POWER, FLOW = 0, 1, 2, 3, 5
"""Registers of a pump. They are adjacent, so each poll is one request."""
LEVEL = 0
"""Of a tank."""
FLOATS = {"activePower": POWER, "flow": FLOW, "level": LEVEL}
MISSING = 0xFFFF
"""Two of them are no number."""

COMMON = f"address_base: 0\nword_order: high_first\npoll_s: 0.2\nmissing: {{u16: {MISSING}}}\n"
MAPPINGS = {
    "water_pump": f"""
attributes:
  running: {{holding: {RUNNING}, down: {{holding: {ORDER}}}}}
  activePower: {{holding: {POWER}, type: f32}}
  flow: {{holding: {FLOW}, type: f32}}
down:
  control: {{holding: {REMOTE}}}
  accept_no_heartbeat: true
""",
    "water_tank": f"attributes:\n  level: {{holding: {LEVEL}, type: f32}}\n",
}
REGISTERS = {"water_pump": [0, 0, *[MISSING] * 5], "water_tank": [MISSING] * 2}
"""Before the first step."""


def set_clock(folder: Path, time: datetime) -> None:
    """The connector's clock stands at this time, so further polls only repeat a reading."""
    (folder / "next").write_text(f"{time:%Y-%m-%d %H:%M:%S}\n")
    (folder / "next").replace(folder / "clock")


@contextmanager
def connector(district: str, folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    libraries = [*Path("/usr").glob(f"lib/*/{LIBFAKETIME}"), *Path("/usr").glob(f"lib*/{LIBFAKETIME}")]
    if not libraries:
        sys.exit("libfaketime is missing: apt install libfaketime")
    set_clock(folder, START - 2 * MINUTE)
    clock = {"FAKETIME_TIMESTAMP_FILE": str(folder / "clock"), "FAKETIME_NO_CACHE": "1", "TZ": "UTC"}
    environment = os.environ | clock | {"LD_PRELOAD": str(libraries[0]), "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    options = ["--district", district.split("/")[1], "--network", "127.0.0.1", "--own-clock"]
    for kind, rules in MAPPINGS.items():
        (folder / f"{kind}.yaml").write_text(f"kind: {kind}\n{COMMON}{rules}")
        options += ["--mapping", str(folder / f"{kind}.yaml")]
    with subprocess.Popen([program(), "connect", "modbus", *options], env=environment) as process:
        try:
            yield process
        finally:
            process.kill()


class ModbusDistrict(District):
    """Its pumps and tanks report and obey through the connector."""

    async def __aenter__(self) -> Self:
        plants = {name: kind for name, kind in self._kinds.items() if kind in MAPPINGS}
        self._units = {name: Unit({0: REGISTERS[kind]}) for name, kind in plants.items()}
        self._properties: dict[tuple[str, str], Plain] = {}
        self._station = Station(dict(enumerate(self._units.values(), 1)))
        async with AsyncExitStack() as stack:
            await super().__aenter__()
            stack.push_async_exit(self._stack)
            await stack.enter_async_context(self._station.serving())
            for number, name in enumerate(self._units, 1):
                await self._client.wish(self._full(name), modbusAddress=self._station.address, modbusUnit=number)
            self._folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            self._connector = stack.enter_context(connector(self.name, self._folder))
            self._stack = stack.pop_all()
        return self

    def _of_gateway(self) -> list[str]:
        return [name for name in self._kinds if name not in self._units]

    async def report(self, now: datetime, readings: Mapping[str, Values]) -> None:
        observed = now - self._period / 2
        for name in self._units:
            await self._set_properties(name, readings[name])
        self._station.at_next_request = partial(self._show, observed, readings)
        for name in self._units:
            await self._until_read(name, observed)
        await super().report(now, {name: readings[name] for name in self._of_gateway()})

    async def wishes(self) -> dict[str, dict[str, Plain | None]]:
        """What the pumps' registers say, once the connector has written all that is wished."""
        wishes = await super().wishes()
        steered = [name for name in self._units if self._kinds[name] == "water_pump"]
        await self._until(lambda: all(self._order(it).get("running") == wishes[it].get("running") for it in steered))
        return {name: self._order(name) for name in steered}

    async def _set_properties(self, name: str, values: Values) -> None:
        """What is in no register is entered by a person."""
        for attribute in values.keys() - {"running", *FLOATS}:
            if self._properties.get((name, attribute)) != values[attribute]:
                self._properties[name, attribute] = values[attribute]
                await self._client.wish(self._full(name), **{attribute: values[attribute]})

    def _show(self, observed: datetime, readings: Mapping[str, Values]) -> None:
        """The connector waits for a reply now, so no poll can get the values of one step and the time of another."""
        set_clock(self._folder, observed)
        for name, unit in self._units.items():
            for attribute, value in readings[name].items():
                if attribute == "running":
                    unit.put(RUNNING, [int(bool(value))])
                elif attribute in FLOATS:
                    unit.put(FLOATS[attribute], float_words(referee.number(value)))

    def _order(self, pump: str) -> dict[str, Plain | None]:
        registers = self._units[pump].registers
        return {"running": bool(registers[ORDER])} if registers[REMOTE] else {}

    async def _until_read(self, name: str, observed: datetime) -> None:
        async with asyncio.timeout(STEP_MAX_S):
            while True:
                twin = await self._client.twin(self._full(name))
                times = [it.observe_time.ToSeconds() for it in twin.reported if it.attribute in FLOATS]
                if observed.timestamp() in times:
                    return
                await self._pause()

    async def _until(self, is_reached: Callable[[], bool]) -> None:
        async with asyncio.timeout(STEP_MAX_S):
            while not is_reached():
                await self._pause()

    async def _pause(self) -> None:
        if self._connector.poll() is not None:
            raise ChildProcessError("the connector has ended")
        await asyncio.sleep(5 * LOOK_PAUSE_S)


def main() -> None:
    options = pumps.with_options(referee.parser(__doc__)).parse_args()
    ways = {"gRPC": District, "Modbus": ModbusDistrict}
    scores = {}
    for way, district in ways.items():
        with tempfile.TemporaryDirectory() as folder:
            works = pumps.open_works(options, folder)
            run = pumps.kvarter(works, has_meters=not options.no_meters, kills=False, district_type=district)
            scores[way] = [asyncio.run(run)]
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
