"""A traffic signal in SUMO as a device: it reports what its radar sees, and shows the phase that is wished.

It makes its own amber and clearance, and keeps its least green. So all controllers have the same safety times.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypeAlias

import libsumo  # type: ignore[import-not-found]

AMBER_S = 4
CLEARANCE_S = 1
GREEN_MIN_S = 6
ALONE_AFTER_S = 30
"""Without a decision for so long, the signal follows its own fixed plan."""
RELEASED = 0
"""In place of a phase: the signal returns to its own fixed plan at once."""
SIGHT_M = 150
CREEPS_BELOW = 2.0
"""m/s. Slower cars count as standing."""
DRIVES_AT_LEAST = 8.0
"""m/s. A car that has just started is faster when it arrives."""
CAR_M = 7.5
"""Of a queue, for each car."""
FULL = 0.8
"""An exit with standing cars is full from this share of its room."""

Readings: TypeAlias = dict[str, int | str]


@dataclass(frozen=True)
class Car:
    """On its way to a signal."""

    movement: int
    """Where it will go: number of a link of the signal."""
    distance_m: float
    speed: float
    lane: str

    @property
    def arrival_s(self) -> int:
        return 0 if self.speed < CREEPS_BELOW else int(self.distance_m / max(self.speed, DRIVES_AT_LEAST))


@dataclass(frozen=True)
class Rule:
    """A usual controller, which shows the phase with most cars. The defaults are those of RESCO."""

    minus_exits: bool
    """Whether cars that stand behind the junction are subtracted."""
    period_s: int = 10
    sight_m: float = SIGHT_M
    lead: int = 1
    """Another phase needs more than this multiple of the current one's score."""


class Signal:
    """Phases are numbered from 1, as the device reports them."""

    def __init__(self, name: str) -> None:
        self._name = name
        program = libsumo.trafficlight.getAllProgramLogics(name)[0].getPhases()
        greens = [phase for phase in program if is_green(phase.state)]
        self._states: list[str] = [phase.state for phase in greens]
        self._durations_s: list[float] = [phase.duration for phase in greens]
        self._exits: dict[tuple[str, int], set[str]] = {}
        """Lanes that a car can take, by the lane it comes from and its movement."""
        for movement, links in enumerate(libsumo.trafficlight.getControlledLinks(name)):
            for lane, out, _ in links:
                self._exits.setdefault((lane, movement), set()).add(out)
        self.lanes = sorted({lane for lane, _ in self._exits})
        self._movements = {lane: [it for of, it in self._exits if of == lane] for lane in self.lanes}
        self._cars: dict[str, Car] = {}
        self._in_lane: dict[str, list[str]] = {lane: [] for lane in self.lanes}
        self._passed = dict.fromkeys(self.lanes, 0)
        self.phase = 1
        """That shows green, or does so next."""
        self._green_since = self._decided = 0.0
        self._changes: list[tuple[float, str]] = []
        """States to come, and when."""
        self._set(self._states[0])

    @property
    def phases(self) -> range:
        return range(1, len(self._states) + 1)

    @property
    def green_phase(self) -> int:
        """0 while it changes."""
        return 0 if self._changes else self.phase

    def green_s(self, now: float) -> float:
        return now - self._green_since

    def shares(self, lane: str) -> dict[int, float]:
        """The share of a lane's movements that have green, by phase."""
        movements = self._movements[lane]
        greens = [sum(is_green(state[it]) for it in movements) for state in self._states]
        return {phase: count / len(movements) for phase, count in zip(self.phases, greens, strict=True)}

    def see(self, cars: Mapping[str, Car]) -> None:
        """Takes the cars that are in sight in this second."""
        for lane, known in self._in_lane.items():
            self._passed[lane] += sum(car not in cars for car in known)
        self._cars, self._in_lane = dict(cars), {lane: [] for lane in self.lanes}
        far = []
        for name, car in cars.items():
            if (car.lane, car.movement) in self._exits:
                self._in_lane[car.lane].append(name)
            else:
                far.append((name, car.movement))
        for name, movement in far:
            # It is not in a lane of its movement yet, and will take the emptiest.
            lanes = [self._in_lane[lane] for lane in self.lanes if (lane, movement) in self._exits]
            if lanes:
                min(lanes, key=len).append(name)

    def readings(self) -> Readings:
        arrivals = [sorted(self._cars[car].arrival_s for car in cars) for cars in self._in_lane.values()]
        full = self._full_exits()
        return {
            "cyclePhase": self.green_phase,
            "phaseLanes": json.dumps(["".join(self._served(state, full)) for state in self._states]),
            "laneCounts": json.dumps(list(self._passed.values())),
            "laneArrivals": json.dumps([" ".join(map(str, of_lane)) for of_lane in arrivals]),
        }

    def show(self, phase: int | None, now: float) -> None:
        """Changes to `phase` if its least green allows it. `None`: nobody has decided."""
        if phase == RELEASED:
            phase, self._decided = None, now - ALONE_AFTER_S
        if phase is not None:
            self._decided = now
        elif now - self._decided >= ALONE_AFTER_S:
            is_over = now - self._green_since >= self._durations_s[self.phase - 1]
            phase = self.phase % len(self._states) + 1 if is_over else None
        if phase in (None, self.phase) or self._changes or now - self._green_since < GREEN_MIN_S:
            return
        old, new = self._states[self.phase - 1], self._states[phase - 1]
        ending = [is_green(before) and not is_green(after) for before, after in zip(old, new, strict=True)]
        staying = [before if is_green(before) else "r" for before in old]
        amber, clearance = (
            "".join(light if ends else stays for ends, stays in zip(ending, staying, strict=True)) for light in "yr"
        )
        self._set(amber)
        self._changes = [(now + AMBER_S, clearance), (now + AMBER_S + CLEARANCE_S, new)]
        self.phase = phase

    def tick(self, now: float) -> None:
        while self._changes and now >= self._changes[0][0]:
            self._set(self._changes.pop(0)[1])
            self._green_since = now

    def fullest(self, rule: Rule) -> int:
        """The phase that `rule` chooses. Cars count by where they go."""
        cars = [car for car in self._cars.values() if car.distance_m <= rule.sight_m]
        score = {}
        for phase, state in zip(self.phases, self._states, strict=True):
            score[phase] = sum(is_green(state[car.movement]) for car in cars)
            if rule.minus_exits:
                exits = set().union(*(out for (_, it), out in self._exits.items() if is_green(state[it])))
                score[phase] -= sum(map(libsumo.lane.getLastStepHaltingNumber, exits))
        if score[self.phase] > 0:
            score[self.phase] *= rule.lead
        return max(score, key=lambda phase: (score[phase], phase == self.phase, -phase))

    def _served(self, state: str, full: set[str]) -> list[str]:
        """A digit for each lane: 2 if all its movements may go, 1 if some, 0 if none."""
        free = [
            [is_green(state[it]) and not self._exits[lane, it] <= full for it in movements]
            for lane, movements in self._movements.items()
        ]
        return ["2" if all(of_lane) else "1" if any(of_lane) else "0" for of_lane in free]

    def _full_exits(self) -> set[str]:
        exits: set[str] = set().union(*self._exits.values())
        return {lane for lane in exits if is_full(lane)}

    def _set(self, state: str) -> None:
        libsumo.trafficlight.setRedYellowGreenState(self._name, state)


def is_green(state: str) -> bool:
    """Whether a phase or a light lets cars go. In SUMO `g` gives way, and amber phases also have greens that stay."""
    return "g" in state.lower() and "y" not in state.lower()


def is_full(lane: str) -> bool:
    room = max(1, int(libsumo.lane.getLength(lane) / CAR_M))
    cars: int = libsumo.lane.getLastStepVehicleNumber(lane)
    return cars >= max(1, FULL * room) and libsumo.lane.getLastStepHaltingNumber(lane) > 0
