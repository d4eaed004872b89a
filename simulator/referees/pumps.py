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
a cubic metre. `reserve` is the least that a tank was above its minimum, in points. `saved_a_day` is the true difference
in cost from the switches, and `counted_a_day` the service's estimate of it.

With `--noise`, the rules and the service see levels with a noise of 0.5 points, which drift by up to 2 points during
the run. Flows and powers have a noise of 2 %.

With `--advice-days`, the service first watches the switches in the mode `advise`. It sees the days that follow their
scored ones, so it is not scored on what it has learnt from. All controllers then start from the file's levels.
"""

import asyncio
import json
import logging
import tempfile
import warnings
from argparse import ArgumentParser, Namespace
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import chdir
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import product
from statistics import mean

import numpy as np
import referee
import wntr
from district import District, Values, run_kvarter
from wntr.epanet.toolkit import ENepanet
from wntr.epanet.util import EN

from kvarter import Client

START = datetime(2025, 4, 1, tzinfo=UTC)
STEP_S = 900
DAY_STEPS = 96
LEVEL_NOISE = 0.5
LEVEL_DRIFT = 2.0
METER_NOISE = 0.02
TOGETHER_MAX = 2
JUNCTION_L_S = 0.4
PAUSE_STEPS = 8
"""Without readings at the end of the advice, so that the service takes the next levels for no jump."""


@dataclass
class Network:
    file: str
    pumps: dict[str, list[str]]
    """By tank."""
    levels_min: dict[str, int]
    """Percent, of the tanks that count for `lowest_tank`."""
    booster: str = ""
    takes_turns: bool = False


RICHMOND = Network(
    str(referee.packaged("epyt", "networks/exeter-benchmarks/Richmond_skeleton.inp")),
    {"A": ["2A", "3A", "1A"], "B": ["4B"], "C": ["5C"], "D": ["6D"], "F": ["7F"]},
    # The highest customers of D need more than the others.
    {"A": 50, "B": 46, "C": 46, "D": 60, "E": 50, "F": 48},
    booster="3A",
)
C_TOWN = Network(
    str(referee.packaged("epyt", "networks/asce-tf-wdst/Battle of the Calibration Networks System.inp")),
    {
        "T1": ["PU1", "PU2", "PU3"],
        "T3": ["PU4", "PU5"],
        "T4": ["PU7", "PU6"],
        "T5": ["PU8", "PU9"],
        "T7": ["PU10", "PU11"],
    },
    dict.fromkeys(("T1", "T3", "T4", "T5", "T7"), 50),
    takes_turns=True,
)
NET_1 = Network(str(referee.packaged("epyt", "networks/asce-tf-wdst/Net1.inp")), {"2": ["9"]}, {"2": 70})
L_TOWN = Network(str(referee.packaged("epyt", "networks/L-TOWN.inp")), {"T1": ["PUMP_1"]}, {"T1": 50})
NETWORKS = {"richmond": RICHMOND, "c-town": C_TOWN, "net1": NET_1, "l-town": L_TOWN}


@dataclass
class Bands:
    """A rule by tariff. Its band of cheap hours is 93 to 98 %."""

    dear_margin: int | None = None
    """Points from a tank's minimum up to the band of dear hours; without it, that band begins at 60 %."""
    dear_width: int = 10
    standby_lower: int = 15


VARIANTS = [Bands(*it) for it in product((5, 10, 15, 20), (3, 10), (5, 15))]


@dataclass
class Score:
    cost_a_day: float = 0.0
    level_cost: float = 0.0
    low_pressure_h: float = 0.0
    """Summed over the customers."""
    lowest_tank: float = 100.0
    reserve: float = 100.0
    level_change: float = 0.0
    starts_a_day: float = 0.0
    saved_a_day: float = 0.0
    counted_a_day: float = 0.0


class Works:
    def __init__(self, network: Network, days: int, *, noise_seed: int | None, has_switches: bool = False) -> None:
        self.network, self.model = network, wntr.network.WaterNetworkModel(network.file)
        self.pumps = {it: f"pump-{it.lower().replace('_', '-')}" for pumps in network.pumps.values() for it in pumps}
        """With the names that the import gives them."""
        self._richmond = wntr.network.WaterNetworkModel(RICHMOND.file)
        self._noise, self._seed = float(noise_seed is not None), noise_seed or 1
        self._epanet = epanet = ENepanet()
        epanet.ENopen(self._in_litres(), "report", "")
        self.steps, self.days = range((days + 1) * DAY_STEPS), days
        for parameter, seconds in (
            (EN.DURATION, len(self.steps) * STEP_S),
            (EN.HYDSTEP, STEP_S),
            (EN.REPORTSTEP, STEP_S),
        ):
            epanet.ENsettimeparam(parameter, seconds)
        links = [epanet.ENgetlinkindex(pump) for pump in self.pumps]
        for link in links:
            epanet.ENsetlinkvalue(link, EN.INITSTATUS, 0)
        for control in range(0 if has_switches else epanet.ENgetcount(EN.CONTROLCOUNT), 0, -1):
            if epanet.ENgetcontrol(control)["linkindex"] in links:
                epanet.ENdeletecontrol(control)
        epanet.ENopenH()
        self._customers = [epanet.ENgetnodeindex(name) for name, node in self.model.junctions() if node.base_demand]
        inflows = [name for name, node in self.model.junctions() if node.base_demand < 0]
        self._sources = self.model.reservoir_name_list + inflows
        self.restart()

    def restart(self) -> None:
        self._epanet.ENinitH(10)
        self._random = np.random.default_rng(self._seed)
        self._drifts = {tank: self._random.uniform(-LEVEL_DRIFT, LEVEL_DRIFT) for tank in self.network.pumps}
        self.score, self._drawn_m3, self._first_m3 = Score(), 0.0, 0.0
        self.running = dict.fromkeys(self.pumps, False)
        self.means: dict[tuple[str, int], float] = defaultdict(float)
        """Of the last step, by pump and quantity."""

    def level(self, tank: str) -> float:
        return min(max(100 * self._value(tank, EN.PRESSURE) / float(self.model.get_node(tank).max_level), 0), 100)

    def seen_level(self, tank: str, step: int) -> float:
        error = self._random.normal(self._drifts[tank] * step / len(self.steps), LEVEL_NOISE)
        return min(max(self.level(tank) + self._noise * error, 0), 100)

    def rated_flow(self, pump: str) -> float:
        """The middle point of its curve, m³/h."""
        points = self.model.get_link(pump).get_pump_curve().points
        return 0.0 if pump == self.network.booster else 3600 * float(points[len(points) // 2][0])

    def prices(self, pump: str, step: int) -> list[float]:
        """Of the next 24 hours. Richmond's file has a tariff for 5C, but does not assign it."""
        name = self.model.get_link(pump).energy_pattern or ("HHTariff" if pump == "5C" else "CBTariff")
        day = self._richmond.get_pattern(name).multipliers
        return [round(float(day[(step // 4 + ahead) % 24]), 4) for ahead in range(24)]

    def step(self, step: int, running: dict[str, bool], *, checks_pressure: bool = True) -> None:
        epanet, score, left_s = (self._epanet, self.score if step >= DAY_STEPS else Score(), STEP_S)
        for pump, runs in running.items():
            epanet.ENsetlinkvalue(epanet.ENgetlinkindex(pump), EN.STATUS, runs)
        self.means.clear()
        if step == DAY_STEPS:
            self._drawn_m3, self._first_m3 = 0.0, self._stored_m3()
        score.level_change -= mean(map(self.level, self.model.tank_name_list))
        while left_s > 0:
            epanet.ENrunH()
            now = {
                (pump, it): epanet.ENgetlinkvalue(epanet.ENgetlinkindex(pump), it)
                for pump in self.pumps
                for it in (EN.FLOW, EN.ENERGY)
            }
            low = sum(epanet.ENgetnodevalue(it, EN.PRESSURE) < 0 for it in self._customers) if checks_pressure else 0
            drawn_l_s = -sum(self._value(it, EN.DEMAND) for it in self._sources)
            lasted_s = epanet.ENnextH()
            left_s -= lasted_s or STEP_S
            self._drawn_m3 += drawn_l_s * lasted_s / 1000
            score.low_pressure_h += low * lasted_s / 3600
            for key, value in now.items():
                self.means[key] += max(value, 0) * lasted_s / STEP_S
        before, self.running = (self.running, running or {pump: self.means[pump, EN.ENERGY] > 0 for pump in self.pumps})
        score.starts_a_day += sum(self.running[pump] > before[pump] for pump in self.pumps) / self.days
        score.cost_a_day += (
            sum(self.means[it, EN.ENERGY] * self.prices(it, step)[0] for it in self.pumps) / 4 / self.days
        )
        score.lowest_tank = min(score.lowest_tank, *map(self.level, self.network.levels_min))
        score.reserve = min(score.reserve, *(self.level(it) - low for it, low in self.network.levels_min.items()))
        score.level_change += mean(map(self.level, self.model.tank_name_list))
        if step == self.steps[-1]:
            score.level_cost = score.cost_a_day * (1 - (self._stored_m3() - self._first_m3) / self._drawn_m3)

    def readings(self, step: int, *, has_meters: bool) -> dict[str, Values]:
        seen: dict[str, Values] = {}
        for pump, name in self.pumps.items():
            flow, power = (
                self.means[pump, it] * self._random.normal(1, self._noise * METER_NOISE) for it in (EN.FLOW, EN.ENERGY)
            )
            lift = {"flow": 0 if pump == self.network.booster else 3.6 * flow}
            seen[name] = {
                "running": self.running[pump],
                "activePower": power,
                **(lift if has_meters else {"ratedFlow": self.rated_flow(pump)}),
            }
            # The readings are of the step before.
            seen[f"tariff-{name}"] = {
                "price": self.prices(pump, step)[0],
                "comingPrices": json.dumps(self.prices(pump, step - 1)[1:]),
            }
        for tank in self.network.pumps:
            level_min = self.network.levels_min[tank]
            seen[f"tank-{tank.lower()}"] = {"level": self.seen_level(tank, step), "levelMin": level_min}
        return seen

    def _in_litres(self) -> str:
        """The file to simulate, with flows in l/s."""
        if self.network is RICHMOND:
            return self.network.file
        if self.network is C_TOWN:
            self._add_demands()
        wntr.network.write_inpfile(self.model, "litres.inp", units="LPS")
        return "litres.inp"

    def _add_demands(self) -> None:
        homes = self._richmond.get_pattern("domestic").multipliers
        self.model.add_pattern("homes", homes / homes.mean())
        stations = {node for _, pump in self.model.pumps() for node in (pump.start_node, pump.end_node)}
        for node in (node for _, node in self.model.junctions() if node not in stations):
            node.demand_timeseries_list.clear()
            node.add_demand(JUNCTION_L_S / 1000, "homes")

    def _stored_m3(self) -> float:
        return sum(float(tank.get_volume(self._value(name, EN.PRESSURE))) for name, tank in self.model.tanks())

    def _value(self, node: str, quantity: int) -> float:
        return float(self._epanet.ENgetnodevalue(self._epanet.ENgetnodeindex(node), quantity))


def switches(works: Works) -> Score:
    for step in works.steps:
        works.step(step, {})
    return works.score


def tariff(works: Works, bands: Bands, *, checks_pressure: bool = True) -> Score:
    def runs(tank: str, rank: int, level: float, prices: list[float]) -> bool:
        low = 60 if bands.dear_margin is None else works.network.levels_min[tank] + bands.dear_margin
        band = (93, 98) if prices[0] < mean(prices) else (low, low + bands.dear_width)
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
    """The readings of each step of the last `days` under the switches."""
    for step in works.steps[:-PAUSE_STEPS]:
        if step >= len(works.steps) - days * DAY_STEPS:
            yield works.readings(step, has_meters=has_meters)
        works.step(step, {}, checks_pressure=False)


async def advise(client: Client, district: District, advice: Sequence[dict[str, Values]]) -> datetime:
    """Returns the time at which the service begins to steer."""
    if not advice:
        return START
    service = f"{district.name}/devices/water-supply"
    await client.wish(service, mode="advise")
    for step in referee.progress(range(len(advice))):
        await district.report(START + timedelta(seconds=step * STEP_S), advice[step])
        await district.wishes()
    await client.wish(service, mode="automatic")
    return START + timedelta(seconds=(len(advice) + PAUSE_STEPS) * STEP_S)


async def kvarter(
    works: Works,
    *,
    has_meters: bool,
    kills: bool,
    advice: Sequence[dict[str, Values]] = (),
    district_type: type[District] = District,
) -> Score:
    async def counted() -> float:
        """The service takes prices to be of a MWh, and the tariffs are of a kWh."""
        return 1000 * referee.number((await district.twin("water-supply")).get("gainMoney", 0)) / works.days

    labels = {name: {"tariff": f"tariff-{name}"} for name in works.pumps.values()}
    kinds = {f"tank-{tank.lower()}": "water_tank" for tank in works.network.pumps} | dict.fromkeys(labels, "water_pump")
    kinds |= {label["tariff"]: "electricity_price" for label in labels.values()}
    async with (
        Client.from_profile() as client,
        district_type(client, "water_supply", kinds, labels=labels, model=["epanet", works.network.file]) as district,
    ):
        if works.network.takes_turns:
            await let_take_turns(works, district)
        start = await advise(client, district, advice)
        for step in referee.progress(works.steps):
            await district.report(start + timedelta(seconds=step * STEP_S), works.readings(step, has_meters=has_meters))
            if step == DAY_STEPS:
                works.score.counted_a_day -= await counted()
            if kills and step == 2 * DAY_STEPS - 1:
                await district.kill_leader()
            wishes = await district.wishes()
            running = {}
            for tank, pumps in works.network.pumps.items():
                for rank, pump in enumerate(pumps):
                    own = rank < TOGETHER_MAX and works.level(tank) < works.network.levels_min[tank]
                    running[pump] = bool(wishes[works.pumps[pump]].get("running", own))
            works.step(step, running)
        works.score.counted_a_day += await counted()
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


def main() -> None:
    parser = referee.parser(__doc__, kills="at the end of the dear hours, when the tanks are lowest")
    parser.add_argument("--advice-days", type=int, choices=range(61), metavar="0..60", default=0, help="(0)")
    options = with_options(parser).parse_args()
    has_meters = not options.no_meters
    with tempfile.TemporaryDirectory() as folder:
        works = [open_works(options, folder, has_switches=has_switches) for has_switches in (True, False, False)]
        advice: list[dict[str, Values]] = []
        if options.advice_days:
            before = open_works(options, folder, has_switches=True, more_days=options.advice_days)
            advice = list(watched(before, options.advice_days, has_meters=has_meters))
        own = asyncio.run(kvarter(works[2], has_meters=has_meters, kills=options.kill, advice=advice))
        rules = {"switches": switches(works[0]), "tariff": tariff(works[1], Bands())}
        scores = rules | {"tariff, tuned": tuned_tariff(works[1]), "kvarter": own}
    for score in scores.values():
        score.saved_a_day = scores["switches"].cost_a_day - score.cost_a_day
    referee.show({name: [score] for name, score in scores.items()}, as_json=options.json)


if __name__ == "__main__":
    main()
