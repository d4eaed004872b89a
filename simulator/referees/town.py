"""A town of RESCO in SUMO for one run: `town.py MAP SEED WAY DETECTORS`. Its signals are devices (`signal_device.py`).

With the way `wishes`, it writes a line of JSON with the properties of each signal. Then it writes one every 2 s with
the time and what each signal reports, and goes on when it has read a line with the phases that are wished. All other
ways need nobody. The last line is the score.

SUMO holds one simulation in a process, so each run has its own.
"""

import json
import sys
import tempfile
from dataclasses import asdict, dataclass
from importlib.util import find_spec
from pathlib import Path
from xml.etree import ElementTree as ET

import libsumo  # type: ignore[import-not-found]
from induction_loops import Lane, LoopJunction, break_side_roads, lay_loops
from loop_rules import LOOP_RULES, PERIOD_S, Controller
from signal_device import AMBER_S, CLEARANCE_S, GREEN_MIN_S, SIGHT_M, Car, Readings, Rule, Signal, is_green

WISHES = "wishes"
DETECTORS = {"radar": None, "loops": None, "dead-loops": "dead", "stuck-loops": "stuck"}
"""With the fault that some loops get."""
FAULT_AFTER_S = 600
GREEN_MAX_S = 50
"""Of SUMO's own adaptive programs."""

PROGRAMS = {"fixed plan": "static", "actuated": "actuated", "delay-based": "delay_based"}
"""Ways that SUMO plays itself."""
RULES = {
    "greedy": Rule(minus_exits=False),
    "max pressure": Rule(minus_exits=True),
    "greedy, tuned": Rule(minus_exits=False, period_s=2, sight_m=50, lead=2),
    "max pressure, tuned": Rule(minus_exits=True, period_s=2, sight_m=50, lead=2),
}


@dataclass(frozen=True)
class Score:
    delay_s: float
    """Mean of all trips as in RESCO: time lost on the way and before a car could enter, also of unfinished trips."""
    standing_s: float
    arrived_pct: float
    """Far below 100 in a gridlock."""
    standing_h: float
    """Of all trips together."""
    red_max_s: float
    """Longest time without green of any movement."""


class Reds:
    """Measures the longest red of a signal's movements."""

    def __init__(self, name: str, now: float) -> None:
        self._name, self._state, self._longest_s = name, "", 0.0
        states = [phase.state for phase in libsumo.trafficlight.getAllProgramLogics(name)[0].getPhases()]
        links = libsumo.trafficlight.getControlledLinks(name)
        self._movements = [it for it, link in enumerate(links) if link and any(is_green(of[it]) for of in states)]
        self._red_since = dict.fromkeys(self._movements, now)

    def observe(self, now: float) -> None:
        state = libsumo.trafficlight.getRedYellowGreenState(self._name)
        if state != self._state:
            self._state, self._longest_s = state, self.longest_s(now)
            self._red_since = {it: self._red_since.get(it, now) for it in self._movements if not is_green(state[it])}

    def longest_s(self, now: float) -> float:
        return max(self._longest_s, now - min(self._red_since.values(), default=now))


class RadarControl:
    """Lets signals with radar see their cars, and decide when it is time."""

    def __init__(self, signals: dict[str, Signal], way: str) -> None:
        self._signals, self._rule = signals, RULES.get(way)
        if way == WISHES:
            print(json.dumps([{} for _ in signals]))

    def step(self, now: float, second: int) -> None:
        look(self._signals)
        signals = list(self._signals.values())
        if self._rule and second % self._rule.period_s == 0:
            for signal in signals:
                signal.show(signal.fullest(self._rule), now)
        elif not self._rule and second % PERIOD_S == 0:
            follow_wishes(signals, [signal.readings() for signal in signals], now)


class LoopControl:
    """The same for signals with loops."""

    def __init__(self, signals: dict[str, Signal], way: str, lanes: dict[str, Lane], fault: str | None) -> None:
        self._junctions = [LoopJunction(signal, lanes) for signal in signals.values()]
        self._loops = list(dict.fromkeys(loop for junction in self._junctions for loop in junction.loops))
        self._controllers = [Controller(junction) for junction in self._junctions]
        self._rule, self._fault = LOOP_RULES.get(way), fault
        if way == WISHES:
            print(json.dumps([junction.properties() for junction in self._junctions]))

    def step(self, now: float, second: int) -> None:
        if self._fault and second == FAULT_AFTER_S:
            break_side_roads(self._junctions, self._fault)
        for loop in self._loops:
            loop.sense()
        if self._rule and second % PERIOD_S == 0:
            for controller in self._controllers:
                controller.observe()
                controller.signal.show(self._rule(controller, now), now)
        elif second % PERIOD_S == 0:
            follow_wishes([it.signal for it in self._junctions], [it.readings() for it in self._junctions], now)


def maps() -> Path:
    spec = find_spec("sumo_rl")
    assert spec and spec.origin, "sumo-rl is not installed"
    return Path(spec.origin).parent / "nets/RESCO"


def baselines(detectors: str) -> list[str]:
    return [*PROGRAMS, *(RULES if detectors == "radar" else LOOP_RULES)]


def play(town: str, seed: int, way: str, detectors: str) -> Score:
    config = maps() / town / f"{town}.sumocfg"
    net = config.with_suffix(".net.xml")
    additional = ET.Element("additional")
    lanes = {}
    if way in PROGRAMS:
        add_programs(net, PROGRAMS[way], additional)
    elif detectors != "radar":
        lanes = lay_loops(net, seed, additional)
    with tempfile.TemporaryDirectory() as directory:
        trips, additions = Path(directory) / "trips.xml", Path(directory) / "referee.add.xml"
        ET.ElementTree(additional).write(additions)
        options = ["--seed", str(seed), "--time-to-teleport", "-1", "--no-step-log", "--no-warnings"]
        options += ["--tripinfo-output", str(trips), "--additional-files", str(additions)]
        options += ["--tripinfo-output.write-unfinished", "--tripinfo-output.write-undeparted"]
        libsumo.start(["sumo", "--configuration-file", str(config), *options])
        red_max_s = simulate(way, lanes, DETECTORS[detectors])
        libsumo.close()
        return score(trips, red_max_s)


def simulate(way: str, lanes: dict[str, Lane], fault: str | None) -> float:
    """Without `lanes` that have loops, the signals have radar. Returns the longest red."""
    begin, end = int(libsumo.simulation.getTime()), int(libsumo.simulation.getEndTime())
    names = libsumo.trafficlight.getIDList()
    reds = [Reds(name, begin) for name in names]
    signals = {} if way in PROGRAMS else {name: Signal(name) for name in names}
    control = LoopControl(signals, way, lanes, fault) if lanes else RadarControl(signals, way)
    for second, now in enumerate(range(begin, end)):
        if signals:
            control.step(now, second)
        for signal in signals.values():
            signal.tick(now)
        libsumo.simulationStep()
        for red in reds:
            red.observe(now)
    return max(red.longest_s(end) for red in reds)


def follow_wishes(signals: list[Signal], readings: list[Readings], now: float) -> None:
    print(json.dumps({"now": now, "signals": readings}), flush=True)
    for signal, phase in zip(signals, json.loads(sys.stdin.readline()), strict=True):
        signal.show(phase, now)


def look(signals: dict[str, Signal]) -> None:
    cars: dict[str, dict[str, Car]] = {name: {} for name in signals}
    for car in libsumo.vehicle.getIDList():
        for signal, movement, distance_m, _ in libsumo.vehicle.getNextTLS(car)[:1]:
            if distance_m <= SIGHT_M and signal in cars:
                speed, lane = libsumo.vehicle.getSpeed(car), libsumo.vehicle.getLaneID(car)
                cars[signal][car] = Car(movement, distance_m, speed, lane)
    for name, signal in signals.items():
        signal.see(cars[name])


def add_programs(net: Path, kind: str, plans: ET.Element) -> None:
    """Gives the net's fixed plans the safety times that all have; SUMO then also makes adaptive ones of them."""
    for known in ET.parse(net).iter("tlLogic"):  # noqa: S314 - of the package
        offset = known.attrib["offset"] if kind == "static" else "0"
        plan = ET.SubElement(plans, "tlLogic", id=known.attrib["id"], type=kind, programID="referee", offset=offset)
        for phase in known.iter("phase"):
            state, duration = phase.attrib["state"], phase.attrib["duration"]
            if "y" in state:
                ET.SubElement(plan, "phase", state=state, duration=str(AMBER_S))
                ET.SubElement(plan, "phase", state=state.replace("y", "r"), duration=str(CLEARANCE_S))
            elif kind != "static" and is_green(state):
                minimum, maximum = str(GREEN_MIN_S), str(GREEN_MAX_S)
                ET.SubElement(plan, "phase", state=state, duration=duration, minDur=minimum, maxDur=maximum)
            else:
                ET.SubElement(plan, "phase", state=state, duration=duration)


def score(trips: Path, red_max_s: float) -> Score:
    rows = [trip.attrib for trip in ET.parse(trips).iter("tripinfo")]  # noqa: S314 - written by SUMO
    return Score(
        delay_s=sum(float(trip["timeLoss"]) + float(trip["departDelay"]) for trip in rows) / len(rows),
        standing_s=sum(float(trip["waitingTime"]) for trip in rows) / len(rows),
        arrived_pct=100 * sum(float(trip["arrival"]) >= 0 for trip in rows) / len(rows),
        standing_h=sum(float(trip["waitingTime"]) for trip in rows) / 3600,
        red_max_s=red_max_s,
    )


if __name__ == "__main__":
    print(json.dumps(asdict(play(sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4]))))
