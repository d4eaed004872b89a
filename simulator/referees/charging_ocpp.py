"""The site of charging.py twice: with a gateway's gRPC, and with OCPP stations behind `kvarter connect ocpp`.

With OCPP 2.0.1, cars state their needs and departures, and the stations take watts. OCPP 1.6 has no message for needs,
so neither run has them, and the stations take amperes.
"""

import asyncio
import copy
import math
import subprocess
from collections.abc import Iterator
from contextlib import AsyncExitStack, contextmanager
from datetime import datetime

import charging
import referee
from charging import CHARGERS, STEP, TRANSFORMER_KW, Score, Site
from district import LOOK_PAUSE_S, MINUTE, STEP_MAX_S, District, program
from ev2gym.models.ev import EV
from ocpp_station import VERSIONS, WATTS_PER_AMPERE, Station

from kvarter import Client

TOLERANCE_W = 10
"""Of `chargingLimit`: a smaller change is not delivered."""


class Charger:
    """Says by OCPP what happens at one charger of EV2Gym."""

    def __init__(self, number: int, version: str) -> None:
        self.station = Station(f"charger-{number}", version, has_watts=version != "1.6")
        self._car: EV | None = None
        self._meter_wh = 0.0

    async def report(self, site: Site, car: EV | None, at: datetime) -> None:
        if self._car is not None:
            self._meter_wh += float(self._car.current_energy) * 1_000
            if car is not self._car:
                await self.station.stop(at, round(self._meter_wh))
        if car is None:
            await self.station.notify(at, "Available")
        else:
            if car is not self._car:
                await self.station.start(at, "CARD", round(self._meter_wh))
            seen = charging.seen(site, car, 0)
            await self.station.measure(at, str(seen["chargingState"]), referee.number(seen["powerActiveImport"]))
            if site.has_departures:
                await self.station.state_needs(math.ceil(charging.needed_kwh(car) * 1_000), site.now + site.stay(car))
        self._car = car


@contextmanager
def connector(district: str) -> Iterator[str]:
    """Its URL."""
    options = ["--district", district.split("/")[1], "--listen", "127.0.0.1:0", "--any-token", "--simulated-time"]
    with subprocess.Popen([program(), "connect", "ocpp", *options], stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr
        try:
            line = next(line for line in process.stderr if line.startswith("listening on "))
            process.stderr.close()
            yield line.split()[-1]
        finally:
            process.terminate()


async def confirmed(client: Client, charger: str, station: Station) -> None:
    """Lets a station answer again, and waits until it has accepted the limit that is desired of it."""
    rounding_w = 1 if station.unit == "W" else WATTS_PER_AMPERE / 10
    station.answering.set()
    async with asyncio.timeout(STEP_MAX_S):
        while True:
            twin = await client.twin(charger)
            [desired_w] = [it.value.number for it in twin.desired if it.attribute == "chargingLimit"]
            reported = [it.value.number for it in twin.reported if it.attribute == "chargingLimit"]
            is_in_force = abs((station.limit_w() or 0) - desired_w) <= TOLERANCE_W + rounding_w
            if is_in_force and reported and abs(reported[0] - desired_w) <= TOLERANCE_W:
                return
            await asyncio.sleep(10 * LOOK_PAUSE_S)


async def through_ocpp(site: Site, client: Client, version: str) -> Score:
    district = District(client, "charging", {"market": "electricity_price"}, connectionLimit=float(TRANSFORMER_KW))
    chargers = {number: Charger(number, version) for number in range(CHARGERS)}
    twins = [f"{district.name}/devices/charger-{number}-1" for number in chargers]
    rated: set[int] = set()
    async with AsyncExitStack() as stack:
        url = stack.enter_context(connector(district.name))
        for charger in chargers.values():
            await stack.enter_async_context(charger.station.connected(url))
            await charger.station.boot(site.now - charging.BEFORE - STEP)
        await stack.enter_async_context(district)
        await charging.recall_prices(site, district)
        while True:
            cars = site.cars()
            # The gateway reports a charger's rating with its first car, and plans depend on those of free chargers.
            for number in cars.keys() - rated:
                await client.wish(twins[number], powerRating=site.rating_kw * 1_000)
                rated.add(number)
            # The first reading makes the service decide, but EV2Gym's cars follow a limit only from the next step on.
            # A station that accepted it now would report the old limit's power under the new one, as if it disobeyed.
            for charger in chargers.values():
                charger.station.answering.clear()
            at = site.now - MINUTE / 2
            await asyncio.gather(*(it.report(site, cars.get(number), at) for number, it in chargers.items()))
            await district.report(site.now, {"market": {"price": site.price(site.now) or 0.0}})
            await district.wishes()
            await asyncio.gather(*(confirmed(client, twins[number], it.station) for number, it in chargers.items()))
            if not site.step({number: charging.kw(it.station.limit_w()) for number, it in chargers.items()}):
                return site.score()


async def play(seeds: int, version: str) -> dict[str, list[Score]]:
    sites = [Site(seed, has_departures=version != "1.6") for seed in range(1, seeds + 1)]
    async with Client.from_profile() as client:
        return {
            "gRPC": await asyncio.gather(*(charging.kvarter(copy.deepcopy(site), client) for site in sites)),
            f"OCPP {version}": await asyncio.gather(*(through_ocpp(site, client, version) for site in sites)),
        }


def main() -> None:
    parser = referee.parser(__doc__, seeds=3)
    parser.add_argument("--version", choices=VERSIONS, default="2.0.1", help="of OCPP (2.0.1)")
    options = parser.parse_args()
    referee.show(asyncio.run(play(options.seeds, options.version)), as_json=options.json)


if __name__ == "__main__":
    main()
