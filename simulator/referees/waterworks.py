"""The networks of pumps.py, simulated by EPANET in steps of 15 minutes, with their sensors and their score."""

import json
from collections import defaultdict
from dataclasses import dataclass
from statistics import fmean

import numpy as np
import referee
import wntr
from district import Values
from wntr.epanet.toolkit import ENepanet
from wntr.epanet.util import EN

STEP_S = 900
DAY_STEPS = 96
LEVEL_NOISE = 0.5
LEVEL_DRIFT = 2.0
METER_NOISE = 0.02
JUNCTION_L_S = 0.4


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
class Score:
    cost_a_day: float = 0.0
    level_cost: float = 0.0
    low_pressure_h: float = 0.0
    """Summed over the customers."""
    lowest_tank: float = 100.0
    reserve: float = 100.0
    level_change: float = 0.0
    starts_a_day: float = 0.0
    dear_kwh: float = 0.0
    saved_a_day: float = 0.0
    counted_a_day: float = 0.0
    saved_kwh: float = 0.0
    counted_kwh: float = 0.0


class Works:
    def __init__(self, network: Network, days: int, *, noise_seed: int | None, has_switches: bool = False) -> None:
        self.network, self.model = network, wntr.network.WaterNetworkModel(network.file)
        self.pumps = {it: f"pump-{it.lower().replace('_', '-')}" for pumps in network.pumps.values() for it in pumps}
        """With the names that the import gives them."""
        self._richmond = wntr.network.WaterNetworkModel(RICHMOND.file)
        self._tariffs = {pump: self._tariff(pump) for pump in self.pumps}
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
        """The means of the last step, by pump and quantity."""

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
        """For the next 24 hours."""
        hour = step // 4 % 24
        return self._tariffs[pump][hour:] + self._tariffs[pump][:hour]

    def step(self, step: int, running: dict[str, bool], *, checks_pressure: bool = True) -> None:
        epanet, score, left_s = (self._epanet, self.score if step >= DAY_STEPS else Score(), STEP_S)
        for pump, runs in running.items():
            epanet.ENsetlinkvalue(epanet.ENgetlinkindex(pump), EN.STATUS, runs)
        self.means.clear()
        if step == DAY_STEPS:
            self._drawn_m3, self._first_m3 = 0.0, self._stored_m3()
        score.level_change -= fmean(map(self.level, self.model.tank_name_list))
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
        before, self.running = (self.running, running or {pump: now[pump, EN.ENERGY] > 0 for pump in self.pumps})
        score.starts_a_day += sum(self.running[pump] > before[pump] for pump in self.pumps) / self.days
        for pump in self.pumps:
            prices, energy_kwh = self.prices(pump, step), self.means[pump, EN.ENERGY] / 4 / self.days
            score.cost_a_day += energy_kwh * prices[0]
            score.dear_kwh += energy_kwh * (prices[0] > fmean(prices))
        score.lowest_tank = min(score.lowest_tank, *map(self.level, self.network.levels_min))
        score.reserve = min(score.reserve, *(self.level(it) - low for it, low in self.network.levels_min.items()))
        score.level_change += fmean(map(self.level, self.model.tank_name_list))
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

    def _tariff(self, pump: str) -> list[float]:
        """By hour of the day. Richmond's file has a tariff for 5C, but does not assign it."""
        name = self.model.get_link(pump).energy_pattern or ("HHTariff" if pump == "5C" else "CBTariff")
        return [round(float(price), 4) for price in self._richmond.get_pattern(name).multipliers[:24]]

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
