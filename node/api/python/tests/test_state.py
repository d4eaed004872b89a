"""Measured, desired and uncertain values are told apart."""

import unittest

from kvarter import AttributeState, to_value, twin_attributes
from kvarter.v1 import kind_pb2, twin_pb2, value_pb2


class States(unittest.TestCase):
    def test_only_a_good_reading_counts_as_measured(self) -> None:
        names = ["level", "flow", "pressure", "speed", "capacity", "voltage"]
        kind = kind_pb2.Kind(attributes=[kind_pb2.Attribute(name=name) for name in names])
        twin = twin_pb2.Twin()
        twin.reported.add(attribute="level", value=to_value(1.5), quality=value_pb2.QUALITY_GOOD)
        twin.reported.add(attribute="flow", value=to_value(0), quality=value_pb2.QUALITY_UNCERTAIN)
        twin.reported.add(attribute="pressure", value=to_value(3), quality=value_pb2.QUALITY_STALE)
        twin.desired.add(attribute="speed", value=to_value(80))
        twin.device.properties["capacity"].CopyFrom(to_value(660))

        states = twin_attributes(twin, kind)
        self.assertEqual([states[name].measured for name in names], [1.5, None, None, None, None, None])
        self.assertEqual((states["flow"].reported, states["flow"].quality), (0, "uncertain"))
        self.assertEqual(states["pressure"].quality, "stale")
        self.assertEqual(states["speed"], AttributeState(desired=80))
        self.assertEqual(states["capacity"], AttributeState(setting=660))
        self.assertEqual(states["voltage"], AttributeState())

    def test_an_uncertain_result_of_a_service_has_its_reason(self) -> None:
        kind = kind_pb2.Kind(attributes=[kind_pb2.Attribute(name=name) for name in ["volume", "minutesLeft"]])
        twin = twin_pb2.Twin()
        twin.reported.add(attribute="volume", value=to_value(300), quality=value_pb2.QUALITY_STALE)
        result = twin.reported.add(attribute="minutesLeft", value=to_value(45), quality=value_pb2.QUALITY_UNCERTAIN)
        result.doubt = twin_pb2.DOUBT_INPUT_STALE
        result.doubted_input = "volume"

        states = twin_attributes(twin, kind)
        self.assertEqual((states["minutesLeft"].doubt, states["minutesLeft"].doubted_input), ("input_stale", "volume"))
        self.assertIsNone(states["volume"].doubt)


if __name__ == "__main__":
    unittest.main()
