"""SWMM plays against the service `flood`, in three networks of pystorms and in generated ones.

`gamma` has eleven basins whose outflows are limited; its volumes are cubic feet. `zeta` is the combined sewer of
Astlingen, with six tanks and four gates. `theta` has two basins, which each get half of their stream's limit. With
`generated`, each seed gives another network and storm (basins.py). The volumes of these three are m³.

`over_limit` is a sum over all gates, so it can count the same water several times. `penalty` is the score of pystorms,
which generated networks do not have. `counted` is the service's own estimate of how much less exceeds the limits than
with open gates, and `avoided` is the truth. With `own limit`, each gate holds its outflow just below the limit, also
when its basin overflows. `keeps limit` is the service with `whenFull=overflow`.

Basins report each minute while one of them rises, and otherwise every five minutes. With `--noise`, they report a level
instead of a volume. It has a noise of 5 mm, and has drifted by up to 2 cm. Outflows have a noise of 2 %.
"""

import asyncio
import os
import re
import tempfile
from argparse import Namespace
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from importlib import import_module
from math import inf
from pathlib import Path
from unittest.mock import patch

import basins
import numpy as np
import referee
from district import District
from pyswmm import Links, Nodes, Simulation

from kvarter import Client

START = datetime(2025, 4, 1, tzinfo=UTC)
CUBIC_FOOT_M3 = 0.3048**3
LIMITS = {"gamma": 4.0, "theta": 0.25}
"""Of each basin's outflow, in the network's volume a second."""
LEVEL_NOISE_M = 0.005
LEVEL_DRIFT_M = 0.02
FLOW_NOISE = 0.02
WHEN_FULL = {"kvarter": "release", "keeps limit": "overflow"}
"""The service's setting `whenFull`, by the name of its row."""


@dataclass
class Score:
    over_limit: float = 0.0
    flooded: float = 0.0
    """At the places that the scenario watches."""
    lost_elsewhere: float = 0.0
    penalty: float = 0.0
    counted: float = 0.0
    avoided: float = 0.0


class Pystorms:
    """A scenario of pystorms."""

    def __init__(self, name: str, file: Path, rain: float) -> None:
        text = referee.packaged("pystorms", f"networks/{name}.inp").read_text(errors="replace")
        write_network(file, dict(re.findall(r"^\[(\w+)\](.*?)(?=^\[|\Z)", re.sub(r";.*", "", text), re.M | re.S)), rain)
        module = import_module(f"pystorms.scenarios.{name}")
        with patch.object(module, "load_network", return_value=str(file)):
            self._scenario = getattr(module, name)()
        self.simulation = self._scenario.env.sim
        self.gates = [Links(self.simulation)[gate] for gate in self._scenario.config["action_space"]]
        self.watched = list(self._scenario.data_log["flooding"])
        self.limits = {node.nodeid: LIMITS[name] for node in Nodes(self.simulation) if name in LIMITS}

    def step(self, openings: list[float]) -> float:
        """Returns the penalty."""
        self._scenario.step(openings)
        return float(self._scenario.data_log["performance_measure"][-1])


class Generated:
    def __init__(self, seed: int, file: Path, rain: float) -> None:
        network = basins.generate(seed)
        write_network(file, network.sections, rain)
        self.simulation = Simulation(str(file))
        self.simulation.start()
        self.gates = list(Links(self.simulation))
        self.watched = list(network.limits_m3_s)
        self.limits = network.limits_m3_s

    def step(self, openings: list[float]) -> float:
        """There is no penalty."""
        for gate, opening in zip(self.gates, openings, strict=True):
            gate.target_setting = opening
        next(self.simulation)
        return 0.0


def write_network(file: Path, sections: dict[str, str], rain: float) -> None:
    rows = [line.split() for line in sections["TIMESERIES"].splitlines() if line.strip()]
    scaled = {"TIMESERIES": "\n".join(" ".join([*row[:-1], str(rain * float(row[-1]))]) for row in rows)}
    file.write_text("".join(f"[{name}]\n{body}\n" for name, body in (sections | scaled).items()))


class Sewers:
    def __init__(self, options: Namespace, seed: int, folder: str) -> None:
        self.file = Path(folder, "network.inp")
        self._network: Generated | Pystorms
        if options.network == "generated":
            self._network = Generated(seed, self.file, options.rain)
        else:
            self._network = Pystorms(options.network, self.file, options.rain)
        simulation = self._network.simulation
        self._nodes = {node.nodeid: node for node in Nodes(simulation)}
        self._outlets = {link.inlet_node: link for link in Links(simulation)}
        self.unit_m3 = CUBIC_FOOT_M3 if options.network == "gamma" else 1.0
        self.basins = {node.nodeid: f"basin-{node.nodeid.lower()}" for node in Nodes(simulation) if node.is_storage()}
        """With the names that the import gives them."""
        self.openings = {gate.inlet_node: 100.0 for gate in self._network.gates}
        self.minutes = range(int((simulation.end_time - simulation.start_time).total_seconds()) // 60)
        self.score, self.now_s = Score(), 0.0
        self._random = np.random.default_rng(seed)
        drifting = self.basins if options.noise else {}
        self._drifts_m = {it: self._random.uniform(-LEVEL_DRIFT_M, LEVEL_DRIFT_M) for it in drifting}

    def volumes_m3(self) -> list[float]:
        return [self._nodes[basin].volume * self.unit_m3 for basin in self.basins]

    def run(self, minute: int) -> Score:
        """Up to the first of SWMM's own steps that ends in this minute."""
        network, simulation = self._network, self._network.simulation
        while self.now_s < 60 * minute:
            self.score.penalty += network.step([opening / 100 for opening in self.openings.values()])
            before_s, self.now_s = self.now_s, (simulation.current_time - simulation.start_time).total_seconds()
            lasted_s = self.now_s - before_s
            flooding = {name: node.flooding for name, node in self._nodes.items()}
            self.score.flooded += lasted_s * sum(flooding.pop(name) for name in network.watched)
            self.score.lost_elsewhere += lasted_s * sum(flooding.values())
            for gate in network.gates:
                self.score.over_limit += lasted_s * max(gate.flow - network.limits.get(gate.inlet_node, inf), 0)
        return self.score

    def readings(self, basin: str) -> dict[str, float]:
        seen = {"outflow": 3600 * abs(self._outlets[basin].flow) * self.unit_m3}
        if self._drifts_m:
            level_m = self._nodes[basin].depth * self.unit_m3 ** (1 / 3) + self._drifts_m[basin]
            seen["level"] = max(round(self._random.normal(level_m, LEVEL_NOISE_M), 3), 0.0)
            seen["outflow"] *= self._random.normal(1, FLOW_NOISE)
        else:
            seen["volume"] = self._nodes[basin].volume * self.unit_m3
        if basin in self._network.limits:
            seen["outflowMax"] = 3600 * self._network.limits[basin] * self.unit_m3
        return seen | ({"opening": self.openings[basin]} if basin in self.openings else {})


def own_limit(sewers: Sewers) -> Score:
    for minute in sewers.minutes:
        sewers.run(minute)
        for basin, opening in sewers.openings.items():
            seen = sewers.readings(basin)
            factor = 0.975 * seen["outflowMax"] / max(seen["outflow"], 1e-3)
            # Small corrections are damped, since they may be noise.
            damped = factor ** (1 / 3) if abs(factor - 1) < 3 * FLOW_NOISE else min(factor, 2)
            sewers.openings[basin] = min(max(opening * damped, 0.2), 100)
    return sewers.score


async def kvarter(sewers: Sewers, when_full: str, *, kills: bool) -> Score:
    kinds = dict.fromkeys(sewers.basins.values(), "basin") | {"sky": "weather"}
    model = ["swmm", str(sewers.file)]
    async with (
        Client.from_profile() as client,
        District(client, "flood", kinds, model=model, whenFull=when_full, unlimitedOutflow=True) as district,
    ):
        capacities_m3 = [await district.number(name, "capacity") for name in sewers.basins.values()]
        for minute in referee.progress(sewers.minutes):
            before = np.divide(sewers.volumes_m3(), capacities_m3)
            sewers.run(minute)
            fillings = np.divide(sewers.volumes_m3(), capacities_m3)
            if minute % 5 and max(fillings - before) < 0.001:
                continue
            seen = {name: sewers.readings(basin) for basin, name in sewers.basins.items()}
            await district.tell(START + timedelta(seconds=sewers.now_s - 60), seen)
            await district.report(START + timedelta(minutes=minute), {"sky": {"snowHeight": 0}})
            if kills and max(fillings) > 0.9:
                kills = False
                await district.kill_leader()
            wishes = await district.wishes()
            sewers.openings = {it: referee.number(wishes[sewers.basins[it]]["opening"]) for it in sewers.openings}
        sewers.score.counted = referee.number((await district.twin("flood")).get("gain", 0)) / sewers.unit_m3
    return sewers.score


def play(way: str, options: Namespace, seed: int) -> Score:
    """SWMM runs once in a process, and writes to its standard output."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    with tempfile.TemporaryDirectory() as folder:
        sewers = Sewers(options, seed, folder)
        if way in WHEN_FULL:
            return asyncio.run(kvarter(sewers, WHEN_FULL[way], kills=options.kill))
        return own_limit(sewers) if way == "own limit" else sewers.run(sewers.minutes[-1])


def main() -> None:
    parser = referee.parser(__doc__, seeds=1, kills="when the first basin is about to overflow")
    parser.add_argument("--network", choices=("gamma", "zeta", "theta", "generated"), default="gamma", help="(gamma)")
    parser.add_argument("--rain", type=float, default=1.0, help="so many times the scenario's rain (1)")
    parser.add_argument("--noise", action="store_true", help="levels instead of volumes, with noise and drift")
    options = parser.parse_args()
    ways = ["open gates", "kvarter"] if options.network == "zeta" else ["open gates", "own limit", *WHEN_FULL]
    # A killed node would disturb another play.
    with ProcessPoolExecutor(1 if options.kill else 2, max_tasks_per_child=1) as pool:
        runs = {way: [pool.submit(play, way, options, seed + 1) for seed in range(options.seeds)] for way in ways}
        scores = {way: [run.result() for run in of_way] for way, of_way in runs.items()}
    for of_way in scores.values():
        for score, with_open_gates in zip(of_way, scores["open gates"], strict=True):
            score.avoided = with_open_gates.over_limit - score.over_limit
    referee.show(scores, as_json=options.json)


if __name__ == "__main__":
    main()
