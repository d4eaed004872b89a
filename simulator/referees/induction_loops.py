"""Induction loops in SUMO: one at the stop line of each lane with a signal, and one in advance.

Like real ones, they only count and say whether they are occupied, and they make mistakes.
"""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from xml.etree import ElementTree as ET

import libsumo  # type: ignore[import-not-found]
from signal_device import Readings, Signal

STOP_M = 3
ADVANCE_M = 80
"""Before the stop line."""
ADVANCE_MIN_M = 60
"""On a shorter lane, the advance loop lies on the lane that leads to it, unless a signal is in between."""
INSERTION_M = 6
"""SUMO inserts cars up to this far into a lane."""
MISSED = 0.03
DOUBLED = 0.01
"""Shares of the cars. A missed car does not occupy the loop either."""
EQUALLY_BUSY = 0.95
"""Junctions with this share of the busiest one's cars count as equal, so the same one fails for each controller."""


class Loop:
    def __init__(self, name: str, distance_m: float, random: Random) -> None:
        self.distance_m = distance_m
        self.count = 0
        self.is_occupied = False
        self.fault: str | None = None
        """`dead` or `stuck`: it counts nothing, and is never or always occupied."""
        self._name, self._random = name, random
        self._is_noticed: dict[str, bool] = {}
        """For each car on it."""

    def sense(self) -> None:
        """Call it each second."""
        if self.fault:
            self.is_occupied = self.fault == "stuck"
            return
        known, self._is_noticed, self.is_occupied = self._is_noticed, {}, False
        for car, _, _, left_at, _ in libsumo.inductionloop.getVehicleData(self._name):
            is_noticed = self._is_noticed[car] = known[car] if car in known else self._count_car()
            self.is_occupied |= is_noticed and left_at < 0

    def _count_car(self) -> bool:
        [counts] = self._random.choices([0, 1, 2], [MISSED, 1 - MISSED - DOUBLED, DOUBLED])
        self.count += counts
        return counts > 0


@dataclass(frozen=True, eq=False)
class Lane:
    """With its loops. Lanes that branch from one share its advance loop."""

    name: str
    stop: Loop
    advance: Loop

    @property
    def road(self) -> str:
        return self.name.rpartition("_")[0]


def lay_loops(net: Path, seed: int, additional: ET.Element) -> dict[str, Lane]:
    """Adds the loops to SUMO's `additional` file, and returns the lanes that have signals by their names."""
    root = ET.parse(net).getroot()  # noqa: S314 - of the package
    lengths_m = {lane.attrib["id"]: float(lane.attrib["length"]) for lane in root.iter("lane")}
    connections = [connection.attrib for connection in root.iter("connection")]
    feeders = find_feeders(connections)
    random = Random(seed)
    loops: dict[str, Loop] = {}

    def lay(name: str, lane: str, position_m: float, distance_m: float) -> Loop:
        if name not in loops:
            loops[name] = Loop(name, distance_m, random)
            place = {"id": name, "lane": lane, "pos": str(position_m), "friendlyPos": "true"}
            ET.SubElement(additional, "inductionLoop", place, period="30", file="NUL")
        return loops[name]

    def equip(lane: str) -> Lane:
        stop = lay(f"stop.{lane}", lane, max(0, lengths_m[lane] - STOP_M), STOP_M)
        upstream, reach_m = lane, lengths_m[lane]
        while reach_m < ADVANCE_MIN_M and upstream in feeders:
            upstream = feeders[upstream]
            reach_m += lengths_m[upstream]
        position_m = max(reach_m - ADVANCE_M, min(INSERTION_M, lengths_m[upstream] / 2))
        return Lane(lane, stop, lay(f"advance.{upstream}", upstream, position_m, reach_m - position_m))

    return {lane: equip(lane) for lane in sorted({origin(it) for it in connections if "tl" in it})}


def origin(connection: dict[str, str]) -> str:
    return f"{connection['from']}_{connection['fromLane']}"


def find_feeders(connections: list[dict[str, str]]) -> dict[str, str]:
    """The lane that leads to each lane, straight on if possible. U-turns and junctions with signals do not count."""
    signalled = {it["via"].rsplit("_", 2)[0] for it in connections if "tl" in it and "via" in it}
    straight: dict[str, str] = {}
    turning: dict[str, str] = {}
    for connection in connections:
        is_signalled = "tl" in connection or connection["from"].rpartition("_")[0] in signalled
        if not is_signalled and connection["dir"] != "t":
            lane = connection.get("via") or f"{connection['to']}_{connection['toLane']}"
            (straight if connection["dir"] == "s" else turning)[lane] = origin(connection)
    return turning | straight


class LoopJunction:
    """A signal with the loops of its lanes."""

    def __init__(self, signal: Signal, lanes: dict[str, Lane]) -> None:
        self.signal = signal
        self.lanes = [lanes[name] for name in signal.lanes]
        self.loops = list(dict.fromkeys(loop for lane in self.lanes for loop in (lane.stop, lane.advance)))

    def properties(self) -> Readings:
        """What an engineer enters from the junction's drawing."""
        roads = list(dict.fromkeys(lane.road for lane in self.lanes))
        cells: list[float | str] = []
        for lane in self.lanes:
            shares = self.signal.shares(lane.name)
            full = " ".join(str(phase) for phase, share in shares.items() if share == 1)
            partial = " ".join(str(phase) for phase, share in shares.items() if 0 < share < 1)
            cells += [roads.index(lane.road) + 1, full, partial]
            cells += [self.loops.index(lane.stop) + 1, self.loops.index(lane.advance) + 1]
            cells += [round(lane.advance.distance_m), round(3.6 * libsumo.lane.getMaxSpeed(lane.name))]
        return {"laneLayout": json.dumps(cells, separators=(",", ":"))}

    def readings(self) -> Readings:
        cells = [cell for loop in self.loops for cell in (loop.count, loop.is_occupied)]
        return {"cyclePhase": self.signal.green_phase, "loopStates": json.dumps(cells, separators=(",", ":"))}


def traffic(lanes: Iterable[Lane]) -> int:
    return sum(lane.stop.count for lane in lanes)


def break_side_roads(junctions: list[LoopJunction], fault: str) -> None:
    """Breaks the loops of the busiest junction's roads that have red in its busiest phase, or of its quietest road."""
    most = max(traffic(it.lanes) for it in junctions)
    junction = next(it for it in junctions if traffic(it.lanes) >= EQUALLY_BUSY * most)
    shares = {lane: junction.signal.shares(lane.name) for lane in junction.lanes}
    busiest = max(junction.signal.phases, key=lambda phase: traffic(it for it in shares if shares[it][phase] == 1))
    roads: dict[str, list[Lane]] = {}
    for lane in junction.lanes:
        roads.setdefault(lane.road, []).append(lane)
    side_roads = [road for road in roads.values() if not any(shares[lane][busiest] for lane in road)]
    for road in side_roads or [min(roads.values(), key=traffic)]:
        for lane in road:
            lane.stop.fault = lane.advance.fault = fault
