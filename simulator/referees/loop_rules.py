"""The usual controllers for junctions with induction loops. They decide every 2 s.

Unlike Kvarter, they are told at once which loops have failed, as by the self-test of a detector card.
"""

from collections import deque
from collections.abc import Callable

from induction_loops import Lane, LoopJunction, traffic

PERIOD_S = 2
"""Between two readings of the loops. One car leaves a queue in this time."""
SPEED = 11.8
"""m/s, between the loops."""
CAR_M = 7
EMPTY_AFTER_S = 4
"""Of green with a free stop line."""
GREEN_MAX_S = 25
"""Of the actuated controller."""
LEAD = 3
"""The greedy controller changes to a phase with more than this multiple of the current one's cars."""
WAIT_MAX_S = 120
"""After this, it serves a lane with any cars."""


class Queue:
    """The cars between the loops of a lane: those counted in, minus those counted out."""

    def __init__(self, lane: Lane, shares: dict[int, float]) -> None:
        self.lane, self.shares = lane, shares
        self.has_counted = False
        """In the last period."""
        self.due = 0.0
        """Cars that should be at the stop line."""
        self.waited_s = 0
        self._driving = deque([0.0] * round(lane.advance.distance_m / SPEED / PERIOD_S))
        self._counts = (0, 0)
        self._free_s = self._covered_s = self._sound_s = 0

    @property
    def cars(self) -> float:
        is_at_line = self.lane.stop.is_occupied and not self.lane.stop.fault
        return self.due + sum(self._driving) + is_at_line

    def observe(self, split: float, phase: int) -> float:
        """`split` is its share of the advance loop's cars. Returns the cars that left without being due."""
        stop, advance = self.lane.stop, self.lane.advance
        is_green = self.shares.get(phase) == max(self.shares.values())
        self.waited_s = 0 if is_green or self.cars < 1 else self.waited_s + PERIOD_S
        if stop.fault:
            self.due = max(0, self.due + stop.count * PERIOD_S / self._sound_s - is_green)
            self._driving.clear()
            return 0
        self._sound_s += PERIOD_S
        entered, left = advance.count - self._counts[0], stop.count - self._counts[1]
        self._counts = (advance.count, stop.count)
        self.has_counted = entered + left > 0
        self._driving.append(entered * split)
        self.due += self._driving.popleft()
        unexpected = self.remove(left)
        self._free_s = self._free_s + PERIOD_S if is_green and not left and not stop.is_occupied else 0
        self._covered_s = self._covered_s + PERIOD_S if advance.is_occupied and not entered else 0
        if self._free_s >= EMPTY_AFTER_S:
            self.due = 0
        elif self._covered_s >= EMPTY_AFTER_S and stop.is_occupied:
            self.due = max(self.due, advance.distance_m / CAR_M)
        return unexpected

    def remove(self, cars: float) -> float:
        """Returns how many were lacking."""
        removed = min(cars, self.due)
        self.due -= removed
        return cars - removed


class Controller:
    def __init__(self, junction: LoopJunction) -> None:
        self.signal = junction.signal
        self._queues = [Queue(lane, self.signal.shares(lane.name)) for lane in junction.lanes]

    def observe(self) -> None:
        for queue in self._queues:
            sharing = [other.lane for other in self._queues if other.lane.advance is queue.lane.advance]
            split = (queue.lane.stop.count + 1) / (traffic(sharing) + len(sharing))
            changed_lanes = queue.observe(split, self.signal.green_phase)
            for other in self._queues:
                if changed_lanes and other.lane.road == queue.lane.road:
                    changed_lanes = other.remove(changed_lanes)

    def actuated(self, now: float) -> int:
        """Extends a green while its loops count, then serves the next phase with a call. Failed loops always call."""
        current = self.signal.phase
        served = [queue for queue in self._queues if queue.shares[current] == 1]
        is_extended = any(queue.has_counted or queue.lane.stop.fault for queue in served)
        if is_extended and self.signal.green_s(now) < GREEN_MAX_S:
            return current
        calls = [it for it in self._queues if it not in served and (it.cars > 0.5 or it.lane.stop.fault)]
        phases = list(self.signal.phases)
        following = phases[current:] + phases[: current - 1]
        called = (phase for phase in following for it in calls if it.shares[phase] == max(it.shares.values()))
        return next(called, current)

    def greedy(self, _now: float) -> int:
        """The phase with most cars. A lane with failed loops counts with its mean flow."""
        longest = max(self._queues, key=lambda queue: queue.waited_s)
        if longest.waited_s >= WAIT_MAX_S:
            return max(longest.shares, key=lambda phase: longest.shares[phase])
        cars = {phase: sum(it.cars * it.shares[phase] for it in self._queues) for phase in self.signal.phases}
        fullest = max(cars, key=lambda phase: cars[phase])
        return fullest if cars[fullest] > LEAD * cars[self.signal.phase] else self.signal.phase


LOOP_RULES: dict[str, Callable[[Controller, float], int]] = {
    "actuated, tuned": Controller.actuated,
    "greedy, tuned": Controller.greedy,
}
