"""EPANET plays against the service `water_supply`, in four networks that come with EPyT.

`richmond` has seven pumps and six tanks. `c-town` has eleven pumps, which fill five of its seven tanks. They take
turns, and at most two of a tank run together. Its file has no demands, so each junction away from the pumps gets
0.4 l/s with the pattern of Richmond's homes. `net1` and `l-town` have one pump and one tank each. Outside of Richmond,
all pumps pay the tariff of its main station.

The first day does not count. `switches` are the level switches of the network's file. `tariff` keeps the tanks at 93 to
98 % in cheap hours, and at 60 to 70 % in dear ones; a standby pump starts 15 points lower. `tariff, tuned` is the
cheapest of up to 16 such rules that keeps the reserve in this very run, with the band of dear hours above each tank's
minimum. If the service releases a tank, its first two pumps run while it is below its minimum.

`level_cost` is the cost a day for the water that was used: what the tanks gain or lose counts at the run's mean cost of
a cubic metre. `reserve` is the least that a tank was above its minimum, in points. `dear_kwh` is the energy a day in
hours above the mean price. `saved_a_day` and `saved_kwh` are the true differences from the switches in `cost_a_day` and
`dear_kwh`. `counted_a_day` and `counted_kwh` are the service's `gainMoney` and `gain`. None of these four values stored
water. The last lines say whether the counted gain is within 10 % of the true one, or within 1 % of the switches' total.

With `--noise`, the rules and the service see levels with a noise of 0.5 points, which drift by up to 2 points during
the run. Flows and powers have a noise of 2 %.

As in a town, the service begins in the mode `advise`. It watches the switches for whole days, until it no longer
reports `learning`: one to four weeks in C-Town and without flow meters. It sees the days that follow their scored ones,
so it is not scored on what it has learnt from. All controllers then start from the file's levels.
"""

import asyncio
import logging
import sys
import tempfile
import warnings
from argparse import ArgumentParser, Namespace
from collections.abc import Iterable, Iterator
from contextlib import chdir
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import product
from statistics import fmean
from typing import Any

import referee
from district import District, Values, run_kvarter
from waterworks import DAY_STEPS, NETWORKS, STEP_S, Score, Works

from kvarter import Client

LIMITS: dict[str, Any] = {"levelMin": 50.0, "pressureMin": 2.0, "pumpsMax": 100}
"""The service's required settings. A tank's own limits replace them."""

START = datetime(2025, 4, 1, tzinfo=UTC)
TOGETHER_MAX = 2
PAUSE_STEPS = 8
"""Without readings at the end of the advice, so that the service takes the next levels for no jump."""


@dataclass
class Bands:
    """A rule by tariff. Its band of cheap hours is 93 to 98 %."""

    dear_margin: int | None = None
    """Points from a tank's minimum up to the band of dear hours; without it, that band begins at 60 %."""
    dear_width: int = 10
    standby_lower: int = 15


VARIANTS = [Bands(*it) for it in product((5, 10, 15, 20), (3, 10), (5, 15))]


def switches(works: Works) -> Score:
    for step in works.steps:
        works.step(step, {})
    return works.score


def tariff(works: Works, bands: Bands, *, checks_pressure: bool = True) -> Score:
    def runs(tank: str, rank: int, level: float, prices: list[float]) -> bool:
        low = 60 if bands.dear_margin is None else works.network.levels_min[tank] + bands.dear_margin
        band = (93, 98) if prices[0] < fmean(prices) else (low, low + bands.dear_width)
        limit = band[works.running[works.network.pumps[tank][rank]]]
        if not works.network.takes_turns:
            return level < limit
        return rank < TOGETHER_MAX and level < limit - rank * bands.standby_lower

    works.restart()
    for step in works.steps:
        running: dict[str, bool] = {}
        for tank, pumps in works.network.pumps.items():
            level = works.seen_level(tank, step)
            running |= {pump: runs(tank, rank, level, works.prices(pump, step)) for rank, pump in enumerate(pumps)}
        works.step(step, running, checks_pressure=checks_pressure)
    return works.score


def tuned_tariff(works: Works) -> Score:
    """If no variant keeps the reserve, the one that comes nearest."""

    def rank(bands: Bands) -> tuple[float, float]:
        score = tariff(works, bands, checks_pressure=False)
        return max(-score.reserve, 0), score.level_cost

    variants = [it for it in VARIANTS if works.network.takes_turns or it.standby_lower == Bands.standby_lower]
    return tariff(works, min(variants, key=rank))


async def let_take_turns(works: Works, district: District) -> None:
    for tank, pumps in works.network.pumps.items():
        name = f"tank-{tank.lower()}"
        await run_kvarter("twin", "set", f"{district.name}/devices/{name}", f"pumpsMax={TOGETHER_MAX}")
        for pump in pumps:
            twin = f"{district.name}/devices/{works.pumps[pump]}"
            await run_kvarter("twin", "set", twin, f"tank={name}", "startOrder=1")


def watched(works: Works, days: int, *, has_meters: bool) -> Iterator[dict[str, Values]]:
    """The readings of each step of the last `days` under the switches. The days before them are played at once."""

    def play(step: int) -> dict[str, Values]:
        readings = works.readings(step, has_meters=has_meters)
        works.step(step, {}, checks_pressure=False)
        return readings

    first = len(works.steps) - days * DAY_STEPS
    for step in works.steps[:first]:
        works.step(step, {}, checks_pressure=False)
    return map(play, works.steps[first:-PAUSE_STEPS])


async def advise(client: Client, district: District, advice: Iterable[dict[str, Values]]) -> datetime:
    """Returns the time at which the service begins to steer."""
    service = f"{district.name}/devices/water-supply"
    await client.wish(service, mode="advise")
    days = 0
    for step, readings in enumerate(advice):
        await district.report(START + timedelta(seconds=step * STEP_S), readings)
        await district.wishes()
        if (step + 1 + PAUSE_STEPS) % DAY_STEPS == 0:
            days += 1
            learning = (await district.twin("water-supply")).get("learning")
            print(f"day {days} of advice: {learning or 'has learnt enough'}", file=sys.stderr)
            if not learning:
                break
    await client.wish(service, mode="automatic")
    return START + timedelta(days=days)


async def kvarter(
    works: Works,
    *,
    has_meters: bool,
    kills: bool,
    advice: Iterable[dict[str, Values]] | None = None,
    district_type: type[District] = District,
) -> Score:
    async def count(sign: int) -> None:
        """The service takes prices to be of a MWh, and the tariffs are of a kWh."""
        service = await district.twin("water-supply")
        works.score.counted_a_day += sign * 1000 * referee.number(service.get("gainMoney", 0)) / works.days
        works.score.counted_kwh += sign * referee.number(service.get("gain", 0)) / works.days
        if sign > 0 and service.get("fallback"):
            print(f"fallback: {service['fallback']}", file=sys.stderr)

    async def report(step: int) -> None:
        await district.report(start + timedelta(seconds=step * STEP_S), works.readings(step, has_meters=has_meters))

    labels = {name: {"tariff": f"tariff-{name}"} for name in works.pumps.values()}
    kinds = {f"tank-{tank.lower()}": "water_tank" for tank in works.network.pumps} | dict.fromkeys(labels, "water_pump")
    kinds |= {label["tariff"]: "electricity_price" for label in labels.values()}
    model = ["epanet", works.network.file]
    async with (
        Client.from_profile() as client,
        district_type(client, "water_supply", kinds, labels=labels, model=model, **LIMITS) as district,
    ):
        if works.network.takes_turns:
            await let_take_turns(works, district)
        start = START if advice is None else await advise(client, district, advice)
        for step in referee.progress(works.steps):
            await report(step)
            if step == DAY_STEPS:
                await count(-1)
            if kills and step == 2 * DAY_STEPS - 1:
                await district.kill_leader()
            wishes = await district.wishes()
            running = {}
            for tank, pumps in works.network.pumps.items():
                for rank, pump in enumerate(pumps):
                    own = rank < TOGETHER_MAX and works.level(tank) < works.network.levels_min[tank]
                    running[pump] = bool(wishes[works.pumps[pump]].get("running", own))
            works.step(step, running)
        await report(len(works.steps))
        await count(1)
    return works.score


def with_options(parser: ArgumentParser) -> ArgumentParser:
    parser.add_argument("--days", type=int, choices=range(1, 181), metavar="1..180", default=7, help="(7)")
    parser.add_argument("--network", choices=NETWORKS, default="richmond", help="(richmond)")
    parser.add_argument("--noise", action="store_true", help="sensors with noise and drift")
    parser.add_argument("--seed", type=referee.seed, default=1, help="of the noise (1)")
    parser.add_argument("--no-meters", action="store_true", help="pumps have a rated flow instead of a flow meter")
    return parser


def open_works(options: Namespace, folder: str, *, has_switches: bool = False, more_days: int = 0) -> Works:
    """EPANET makes its files in `folder`."""
    warnings.filterwarnings("ignore", "Not all curves were used")
    logging.getLogger("wntr").setLevel(logging.ERROR)
    with chdir(folder):
        noise_seed = options.seed if options.noise else None
        days = options.days + more_days
        return Works(NETWORKS[options.network], days, noise_seed=noise_seed, has_switches=has_switches)


def check_gain(unit: str, counted: float, truth: float, baseline: float) -> str:
    verdict = "holds" if abs(counted - truth) <= max(0.1 * abs(truth), 0.01 * abs(baseline)) else "is missed"
    figures = f"counted {counted:.1f}, true {truth:.1f}, baseline's total {baseline:.1f}"
    return f"Gain a day in {unit}: {figures}. The bar {verdict}."


def main() -> None:
    parser = referee.parser(__doc__, kills="at the end of the dear hours, when the tanks are lowest")
    parser.add_argument("--advice-days", type=int, choices=range(61), metavar="0..60", default=35, help="at most (35)")
    options = with_options(parser).parse_args()
    has_meters = not options.no_meters
    with tempfile.TemporaryDirectory() as folder:
        works = [open_works(options, folder, has_switches=has_switches) for has_switches in (True, False, False)]
        advice = None
        if options.advice_days:
            before = open_works(options, folder, has_switches=True, more_days=options.advice_days)
            advice = watched(before, options.advice_days, has_meters=has_meters)
        own = asyncio.run(kvarter(works[2], has_meters=has_meters, kills=options.kill, advice=advice))
        rules = {"switches": switches(works[0]), "tariff": tariff(works[1], Bands())}
        scores = rules | {"tariff, tuned": tuned_tariff(works[1]), "kvarter": own}
    for score in scores.values():
        score.saved_a_day = scores["switches"].cost_a_day - score.cost_a_day
        score.saved_kwh = scores["switches"].dear_kwh - score.dear_kwh
    referee.show({name: [score] for name, score in scores.items()}, as_json=options.json)
    money = check_gain("money", own.counted_a_day, own.saved_a_day, scores["switches"].cost_a_day)
    energy = check_gain("kWh in dear hours", own.counted_kwh, own.saved_kwh, scores["switches"].dear_kwh)
    print("", money, energy, sep="\n", file=sys.stderr if options.json else sys.stdout)


if __name__ == "__main__":
    main()
