"""Which values are taken, and what becomes of others."""

import asyncio
import json
import unittest
from decimal import Decimal
from fractions import Fraction

from cluster import OnCluster
from kvarter import Client, Gateway, Step, from_value, to_value
from kvarter.blocking import wait, within

AIR = "yard/air"
ROAD = "yard/road"


class Scalar:
    """Like a scalar of numpy, whose booleans are of no class that Python knows."""

    ndim = 0

    def __init__(self, plain: bool | float) -> None:
        self.plain = plain

    def item(self) -> bool | float:
        return self.plain

    def __float__(self) -> float:
        return float(self.plain)


class Values(OnCluster):
    def test_a_bad_value_does_not_lose_its_neighbours(self) -> None:
        self.assertIsNotNone(self.ask("twin", "register", AIR, "--kind", "air_quality"))
        client = Client.from_profile(self.profile)
        with within(Gateway(client, [AIR])) as gateway:
            said = wait(gateway.report(AIR, no2=Decimal("12.5"), co=None, o3=object(), pm10=Scalar(1.5)))  # type: ignore[arg-type]
            self.assertEqual(said, {"no2": "STORED", "o3": "WRONG_TYPE", "pm10": "STORED"})
            self.assertEqual(wait(gateway.report(AIR, o3=2**70)), {"o3": "WRONG_TYPE"})
            self.assertEqual(wait(gateway.report("districts/yard/devices/air", o3=None)), {})
        reported = {it.attribute: from_value(it.value) for it in wait(client.twin(AIR)).reported}
        # The service hot_spots adds derived values.
        self.assertEqual([reported.get(name) for name in ("no2", "co", "o3", "pm10")], [12.5, None, None, 1.5])
        wait(client.close())

    def test_a_long_value_does_not_depend_on_its_neighbours(self) -> None:
        self.assertIsNotNone(self.ask("twin", "register", ROAD, "--kind", "road_segment"))
        asyncio.run(self.report_long_values())

    async def report_long_values(self) -> None:
        line = json.dumps({"type": "LineString", "coordinates": [[10 + step / 1024, 56] for step in range(70)]})
        async with Client.from_profile(self.profile) as client, Gateway(client, [ROAD]) as gateway:
            short = [gateway.report(ROAD, length=0.4) for _ in range(5_000)]
            outcomes = await asyncio.gather(gateway.report(ROAD, location=line), *short)
            self.assertEqual(outcomes[0], {"location": "STORED"})
            # Together they are larger than a request may be.
            outcomes = await asyncio.gather(*(gateway.report(ROAD, location=line) for _ in range(4_000)))
            self.assertLessEqual({outcome["location"] for outcome in outcomes}, {"STORED", "DUPLICATE"})
            for size in (20_000, 5_000_000):
                self.assertEqual(await gateway.report(ROAD, location="x" * size), {"location": "UNKNOWN_VALUE"})


class Conversions(unittest.TestCase):
    def test_real_numbers_and_scalars_are_taken(self) -> None:
        for given, plain in [
            (Scalar(True), True),
            (Scalar(25), 25),
            (Fraction(5, 2), 2.5),
            ((Decimal(56), 10), (56.0, 10.0)),
        ]:
            value = from_value(to_value(given))  # type: ignore[arg-type]
            self.assertEqual((type(value), value), (type(plain), plain))

    def test_the_parameter_has_the_names_of_all_releases(self) -> None:
        self.assertEqual([from_value(it) for it in (to_value(False), to_value(given=0))], [False, 0])

    def test_an_unknown_type_is_told_with_its_attribute(self) -> None:
        step = Step("districts/yard")
        for say in (step.wish, step.derive):
            for value in (None, b"on"):
                with self.assertRaisesRegex(TypeError, "^powerState="):
                    say("lamp-1", powerState=value)  # type: ignore[arg-type]
        with self.assertRaisesRegex(TypeError, "^figure="):
            step.report(figure=[1.0])  # type: ignore[arg-type]


if __name__ == "__main__":
    unittest.main()
