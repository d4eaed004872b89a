"""The desired values of a gateway's devices, and their ends while the cluster is out of reach. No IO, no clock.

The cluster ends each value itself, and then delivers the next one or a release. Only if that does not arrive in time
does the gateway go on with the values that the cluster has sent ahead, and then release the device.
All `now_s` are of a monotonic clock.
"""

import math
from dataclasses import dataclass

from google.protobuf.timestamp_pb2 import Timestamp

from kvarter.v1 import gateway_pb2, value_pb2

GRACE_S = 3.0
"""Time after the end of a value in which the cluster says what follows."""
STABLE_AFTER_S = 30.0
"""A connection that has lasted this long ends an outage, also if nothing has arrived on it."""
OF_PERSONS = (value_pb2.PRIORITY_EMERGENCY, value_pb2.PRIORITY_OPERATOR)


@dataclass
class Hold:
    desired: gateway_pb2.DesiredAttribute
    is_new: bool = True
    """The program has not taken it yet."""


@dataclass
class Outage:
    """A node that is cut off from the others accepts connections and ends them, so a resumed stream proves little."""

    since_s: float
    resumed_s: float | None = None


class Holds:
    """The latest value or release of each attribute. `outage_max_s` is as in `Gateway`."""

    def __init__(self, outage_max_s: float | None, now_s: float, wall_clock_s: float) -> None:
        self._outage_max_s = outage_max_s
        self._holds: dict[int, dict[int, Hold]] = {}
        """By alias and number of the attribute."""
        self._offset_s = wall_clock_s - now_s
        """From the monotonic clock to the cluster's. The gateway's own wall clock may be wrong."""
        self._outage: Outage | None = None

    def update(self, state: gateway_pb2.DesiredState, now_s: float) -> None:
        """Takes a delivery. The attributes that it leaves out stay as they are."""
        self.reached()
        if state.HasField("send_time"):
            self._offset_s = _seconds(state.send_time) - now_s
        for desired in state.attributes:
            hold = Hold(desired)
            # A new leader can deliver a value before it ends it. That would take a device that is already handed back.
            self._advance(hold, now_s)
            self._holds.setdefault(state.alias, {})[desired.attribute] = hold

    def take(self, alias: int) -> list[gateway_pb2.DesiredAttribute]:
        """What the program has not taken yet of a device: one release, or else all such values."""
        holds = self._holds.get(alias, {})
        new = [hold for hold in holds.values() if hold.is_new]
        if release := next((hold.desired for hold in new if hold.desired.released), None):
            del holds[release.attribute]
            return [release]
        for hold in new:
            hold.is_new = False
        return [hold.desired for hold in new]

    def reached(self) -> None:
        """A shard has answered."""
        self._outage = None

    def disconnected(self, now_s: float) -> None:
        outage = self._outage
        if outage is None or (outage.resumed_s is not None and now_s - outage.resumed_s >= STABLE_AFTER_S):
            self._outage = Outage(since_s=now_s)
        else:
            outage.resumed_s = None

    def resumed(self, now_s: float) -> None:
        if self._outage:
            self._outage.resumed_s = now_s

    def expire(self, now_s: float) -> list[int]:
        """Ends the values that the cluster has failed to end. Returns the aliases of their devices."""
        aliases = []
        for alias, holds in self._holds.items():
            for hold in holds.values():
                was_over = self._advance(hold, now_s)
                if was_over:
                    aliases.append(alias)
        return aliases

    def can_end_in_outage(self) -> bool:
        """Whether a long outage would end a value."""
        values = (hold.desired for holds in self._holds.values() for hold in holds.values())
        in_force = (it for it in values if not it.released)
        return any(it.HasField("until_time") or self._ending_outage_s(it) < math.inf for it in in_force)

    def _advance(self, hold: Hold, now_s: float) -> bool:
        """Replaces a value that is over by its successor. Returns whether it was over."""
        if hold.desired.released or not self._is_over(hold.desired, now_s):
            return False
        hold.desired = self._successor(hold.desired, now_s)
        hold.is_new = True
        return True

    def _is_over(self, desired: gateway_pb2.DesiredAttribute, now_s: float) -> bool:
        if desired.HasField("until_time"):
            return now_s + self._offset_s >= _seconds(desired.until_time) + GRACE_S
        if self._outage is None or self._outage.resumed_s is not None:
            return False
        return now_s - self._outage.since_s >= self._ending_outage_s(desired)

    def _ending_outage_s(self, desired: gateway_pb2.DesiredAttribute) -> float:
        """The outage that ends a value without an end. A safe state and a default outlast any."""
        if desired.priority in OF_PERSONS:
            return math.inf if self._outage_max_s is None else self._outage_max_s
        return desired.outage_max.ToTimedelta().total_seconds() if desired.HasField("outage_max") else math.inf

    def _successor(self, ended: gateway_pb2.DesiredAttribute, now_s: float) -> gateway_pb2.DesiredAttribute:
        """The first of the following values that is not over, or else a release."""
        following = [it for it in ended.following if not self._is_over(it, now_s)]
        successor = gateway_pb2.DesiredAttribute()
        if following:
            successor.CopyFrom(following[0])
            successor.following.extend(following[1:])
        else:
            successor.CopyFrom(ended)
            successor.released = True
            if not ended.HasField("until_time"):
                successor.until_time.FromMicroseconds(round((now_s + self._offset_s) * 1e6))
        successor.attribute = ended.attribute
        return successor


def _seconds(time: Timestamp) -> float:
    return time.seconds + time.nanos / 1e9
