"""A gateway ends the values that the cluster fails to end, and only those."""

import unittest

from google.protobuf.duration_pb2 import Duration
from google.protobuf.timestamp_pb2 import Timestamp

from kvarter import to_value
from kvarter.holds import Holds
from kvarter.v1.gateway_pb2 import DesiredAttribute, DesiredState
from kvarter.v1.value_pb2 import PRIORITY_DEFAULT, PRIORITY_EMERGENCY, PRIORITY_OPERATOR, PRIORITY_SERVICE

START_S = 1_800_000_000
"""The cluster's time at the start of a test."""
RELEASE = None


def value(number, priority, until_s=None, **others):
    until = None if until_s is None else Timestamp(seconds=START_S + until_s)
    return DesiredAttribute(value=to_value(float(number)), priority=priority, until_time=until, **others)


class Ends(unittest.TestCase):
    def begin(self, desired, outage_max_s=None):
        """The gateway's clock is decades behind. It has got `desired` and taken it."""
        self.holds = Holds(outage_max_s, now_s=0.0, wall_clock_s=0.0)
        self.deliver(desired, at_s=0)
        self.assertEqual(self.gets(0), [desired.value.number])

    def deliver(self, *desired, at_s):
        self.holds.update(DesiredState(attributes=desired, send_time=Timestamp(seconds=START_S + at_s)), at_s)

    def gets(self, at_s):
        self.holds.expire(at_s)
        return self.takes()

    def takes(self):
        return [RELEASE if it.released else it.value.number for it in self.holds.take(0)]

    def test_a_value_is_released_once_shortly_after_its_end_unless_it_was_renewed(self):
        self.begin(value(80, PRIORITY_SERVICE, 10))
        self.assertEqual(self.gets(12), [])
        self.deliver(value(80, PRIORITY_SERVICE, 20), at_s=12)
        self.assertEqual([self.gets(22), self.gets(23), self.gets(100)], [[80], [RELEASE], []])

    def test_a_value_that_a_new_leader_delivers_after_its_end_does_not_take_the_device_again(self):
        for below, expected in [([], RELEASE), ([value(50, PRIORITY_SERVICE, 60)], 50)]:
            held = value(80, PRIORITY_OPERATOR, 10, following=below)
            self.begin(held)
            self.assertEqual(self.gets(13), [expected])
            self.deliver(held, at_s=20)
            self.assertEqual(self.takes(), [expected])

    def test_the_values_below_take_over_in_turn_and_an_operators_endless_one_stays(self):
        below = [value(30, PRIORITY_OPERATOR, 20), value(0, PRIORITY_OPERATOR), value(50, PRIORITY_SERVICE, 40)]
        self.begin(value(80, PRIORITY_EMERGENCY, 10, following=below))
        self.holds.disconnected(1)
        self.assertEqual([self.gets(13), self.gets(23), self.gets(1_000_000)], [[30], [0], []])

    def test_an_outage_ends_an_operators_endless_value_only_on_request_and_never_a_safe_state(self):
        below = [value(50, PRIORITY_SERVICE, 20), value(100, PRIORITY_DEFAULT)]
        self.begin(value(0, PRIORITY_OPERATOR, following=below), outage_max_s=60)
        self.assertEqual(self.gets(1_000), [])
        self.holds.disconnected(1_000)
        self.assertEqual([self.gets(1_059), self.gets(1_060), self.gets(1_000_000)], [[], [100], []])

    def test_connections_that_do_not_last_do_not_end_an_outage(self):
        for connected_s, expected in [(5, [RELEASE]), (30, [])]:
            self.begin(value(40, PRIORITY_SERVICE, outage_max=Duration(seconds=100)))
            self.holds.disconnected(0)
            self.holds.resumed(50)
            self.holds.disconnected(50 + connected_s)
            self.assertEqual(self.gets(100), expected)

    def test_a_slow_program_gets_the_latest_state_with_each_release_apart(self):
        self.begin(value(10, PRIORITY_OPERATOR))
        self.deliver(value(20, PRIORITY_OPERATOR), at_s=1)
        self.deliver(value(30, PRIORITY_OPERATOR), value(5, 0, 2, attribute=1, released=True), at_s=2)
        self.assertEqual([self.gets(2), self.gets(2), self.gets(2)], [[RELEASE], [30], []])


if __name__ == "__main__":
    unittest.main()
