"""EPANET plays against the service `leaks`, in three networks that come with EPyT.

`l-town` is the network of BattLeDIM, with 905 pipes and 33 pressure gauges. `kl` has 1,274 pipes and one reservoir,
and `rural` 476 pipes and two. Their files have neither gauges nor patterns, so they get 20 gauges, evenly spread over
the list of nodes, and the pattern of L-Town's homes.

After six sound weeks, every second one has a leak of 1 to 8 l/s at a random node. Use varies by 10 % for each customer
and week, and by 3 % for all in each quarter of an hour; gauges by 5 cm. A leak is placed if the work order is within
300 m along the pipes a day after the alarm. `night flow` is an alarm at three standard deviations of the inflow from 2
to 4 o'clock. `hours_to_find` is the median over the leaks found. Small leaks take longer, so compare `hours_if_both`,
the median over the leaks that both find.

With `--drift`, each pressure gauge drifts at its own rate, with a standard deviation of 5 mm a week, and also
wanders by 2.5 mm in a week.
"""

import asyncio
import re
import tempfile
from copy import deepcopy
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from math import ceil
from statistics import median

import networkx as nx
import numpy as np
import referee
import wntr
from district import District

from kvarter import Client

L_TOWN = referee.packaged("epyt", "networks/L-TOWN.inp")
FILES = {
    "l-town": L_TOWN,
    "kl": referee.packaged("epyt", "networks/asce-tf-wdst/KL.inp"),
    "rural": referee.packaged("epyt", "networks/asce-tf-wdst/RuralNetwork.inp"),
}
GAUGES = 20
PUMP = "pump-pump-1"
TANK = "tank-t1"
START = datetime(2025, 3, 30, 22, tzinfo=UTC)
"""Midnight in Denmark, where summer time then lasts for 30 weeks."""
HOUR = timedelta(hours=1)
HOURS = 168
SOUND_WEEKS = 6
LEAKS = 12
LOOK_H = 12
BAR_M = 10.197
DRIFT_M = 0.005
WANDER_M = 0.0025
"""Both in a week."""

Alarms = dict[int, str]
"""The node of each, by the hours since the start."""


@dataclass
class Score:
    found: int
    placed: int
    false_alarms: int
    hours_to_find: float
    hours_if_both: float


class Network:
    def __init__(self, name: str) -> None:
        self.file, self.is_l_town = str(FILES[name]), name == "l-town"
        self.model = wntr.network.WaterNetworkModel(self.file)
        if self.is_l_town:
            self.gauges = re.findall(r"^\s*(\S+).*PRESSURE SENSOR", L_TOWN.read_text(errors="replace"), re.M)
            self.meters = "town=n54,hill=n1"
            return
        self.gauges = self.model.junction_name_list[:: ceil(self.model.num_junctions / GAUGES)]
        self.meters = f"town={self.gauges[0]}"
        homes = wntr.network.WaterNetworkModel(str(L_TOWN)).get_pattern("P-Residential").multipliers
        self.model.add_pattern("homes", homes / homes.mean())
        for _, node in self.model.junctions():
            node.demand_timeseries_list[0].pattern_name = "homes"


class Week:
    def __init__(self, network: Network, seed: int, number: int) -> None:
        random, model = np.random.default_rng([seed, number]), deepcopy(network.model)
        times = model.options.time
        times.duration, times.hydraulic_timestep, times.report_timestep, times.pattern_timestep = (
            HOURS * 3600,
            900,
            900,
            900,
        )
        for _, pattern in model.patterns():
            quarters = np.resize(pattern.multipliers, (4 * HOURS, 3)).mean(axis=1)
            pattern.multipliers = random.normal(quarters, 0.03 * abs(quarters))
        for (_, node), factor in zip(model.junctions(), random.normal(1, 0.1, model.num_junctions), strict=True):
            for demand in node.demand_timeseries_list:
                demand.base_value *= factor
        self.leak, self.leak_h = "", HOURS
        if number >= SOUND_WEEKS and number % 2:
            self.leak, self.leak_h = str(random.choice(model.junction_name_list)), int(random.integers(12, 72))
            model.add_pattern("leak", [float(quarter >= 4 * self.leak_h) for quarter in range(4 * HOURS)])
            model.get_node(self.leak).add_demand(2 ** int(random.integers(4)) / 1e3, "leak")
        with tempfile.TemporaryDirectory() as folder:
            results = wntr.sim.EpanetSimulator(model).run_sim(file_prefix=f"{folder}/week")
        flows, heads = 3600 * results.link["flowrate"][:-1], results.node["pressure"][:-1]
        quarters = {
            (f"gauge-{it.lower()}", "pressure"): random.normal(heads[it], 0.05) / BAR_M for it in network.gauges
        }
        if network.is_l_town:
            quarters |= {
                ("town", "inflow"): random.normal(flows["PRV-1"] + flows["PRV-2"] - flows["PUMP_1"], 0.5),
                ("hill", "inflow"): random.normal(flows["PUMP_1"] - 3600 * results.node["demand"]["T1"][:-1], 2.5),
                (PUMP, "flow"): abs(flows["PUMP_1"]),
                (TANK, "level"): 25 * heads["T1"],
            }
        else:
            drawn = results.node["demand"][model.reservoir_name_list].sum(axis=1)[:-1]
            quarters["town", "inflow"] = random.normal(-3600 * drawn, 2.5)
        self.hours = {key: np.reshape(np.array(values), (HOURS, 4)).mean(axis=1) for key, values in quarters.items()}


def add_drift(weeks: list[Week], seed: int) -> None:
    random = np.random.default_rng(seed)
    for key in (key for key in weeks[0].hours if key[1] == "pressure"):
        steps_m = random.normal(random.normal(0, DRIFT_M) / HOURS, WANDER_M / HOURS**0.5, len(weeks) * HOURS)
        for week, offsets_m in zip(weeks, np.split(steps_m.cumsum(), len(weeks)), strict=True):
            week.hours[key] += offsets_m / BAR_M


def finds(weeks: list[Week], alarms: Alarms) -> dict[Week, tuple[int, str]]:
    """The delay in hours and the node of the first alarm of each leak."""
    found: dict[Week, tuple[int, str]] = {}
    for hours, node in sorted(alarms.items()):
        week, hour = weeks[(hours - 1) // HOURS], (hours - 1) % HOURS
        if hour >= week.leak_h:
            found.setdefault(week, (hour + 1 - week.leak_h, node))
    return found


def score(network: Network, weeks: list[Week], alarms: Alarms, *, rival: Alarms) -> Score:
    def is_placed(week: Week, node: str) -> bool:
        return bool(node and nx.shortest_path_length(pipes, node, week.leak, weight="m") <= 300)

    links = network.model.links()
    pipes = nx.Graph((it.start_node_name, it.end_node_name, {"m": getattr(it, "length", 1)}) for _, it in links)
    found = finds(weeks, alarms)
    delays_h = {week: delay_h for week, (delay_h, _) in found.items()}
    return Score(
        found=len(found),
        placed=sum(is_placed(week, node) for week, (_, node) in found.items()),
        false_alarms=sum((hours - 1) % HOURS < weeks[(hours - 1) // HOURS].leak_h for hours in alarms),
        hours_to_find=median(delays_h.values() or [HOURS]),
        hours_if_both=median([delays_h[week] for week in finds(weeks, rival) if week in found] or [HOURS]),
    )


def night_flow(weeks: list[Week]) -> Alarms:
    inflows = np.array([sum(values for key, values in week.hours.items() if key[1] == "inflow") for week in weeks])
    nights = inflows.reshape(-1, 7, 24)[:, :, 2:4].mean(axis=2)
    limits = nights[:SOUND_WEEKS].mean(axis=0) + 3 * nights[:SOUND_WEEKS].var(axis=0, ddof=1).mean() ** 0.5
    return {24 * int(day) + 4: "" for day in np.flatnonzero(nights > limits)}


async def kvarter(network: Network, weeks: list[Week], *, kills: bool) -> Alarms:
    kinds = {device: "water_tank" if device == TANK else "water_gauge" for device, _ in weeks[0].hours}
    kinds[PUMP] = "water_pump"
    model = ["epanet", network.file, "--gauges", ",".join(network.gauges), "--meters", network.meters]
    alarms = {}
    async with Client.from_profile() as client, District(client, "leaks", kinds, model=model) as district:
        for first in referee.progress(range(0, len(weeks) * HOURS, LOOK_H)):
            number, hours = first // HOURS, range(first, first + LOOK_H)
            seen = [
                {device: {name: values[hour % HOURS]} for (device, name), values in weeks[number].hours.items()}
                for hour in hours
            ]
            await asyncio.gather(*(district.tell(START + HOUR * it, seen[it - first]) for it in hours))
            # A reading that the service does not use moves its clock.
            await district.report(START + HOUR * hours.stop, {PUMP: {"activePower": 0}})
            if kills and (SOUND_WEEKS + 1) * HOURS + weeks[SOUND_WEEKS + 1].leak_h in hours:
                await district.kill_leader()
            service = await district.twin("leaks")
            if service["leaks"]:
                # The service corrects the place for one day.
                node = re.search(r"node (\w+)", str((await district.twin(str(service["workOrder"])))["description"]))
                alarms[hours.stop - round(referee.number(service["hoursKnown"]))] = node[1] if node else ""
    return alarms


def main() -> None:
    parser = referee.parser(__doc__, seeds=1, kills="when the first leak has begun")
    parser.add_argument("--network", choices=FILES, default="l-town", help="(l-town)")
    parser.add_argument("--drift", action="store_true", help="pressure gauges drift")
    parser.add_argument("--first-seed", type=referee.seed, default=1, help="leave out the seeds before this one (1)")
    parser.add_argument("--leaks", type=int, choices=range(1, LEAKS + 1), default=LEAKS, metavar="1..12", help="(12)")
    options = parser.parse_args()
    if options.first_seed > options.seeds:
        parser.error("--seeds names the last seed, so it must be at least --first-seed")
    network = Network(options.network)
    scores: dict[str, list[Score]] = {"night flow": [], "kvarter": []}
    for seed in range(options.first_seed, options.seeds + 1):
        weeks = [Week(network, seed, number) for number in referee.progress(range(SOUND_WEEKS + 2 * options.leaks))]
        if options.drift:
            add_drift(weeks, seed)
        usual, own = night_flow(weeks), asyncio.run(kvarter(network, weeks, kills=options.kill))
        scores["night flow"].append(score(network, weeks, usual, rival=own))
        scores["kvarter"].append(score(network, weeks, own, rival=usual))
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
