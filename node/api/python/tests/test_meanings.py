"""Titles, properties, references, times and rows."""

import asyncio
import json
import unittest
from datetime import UTC, datetime, timedelta, timezone

from cluster import WAIT_MAX_S, OnCluster
from kvarter import Client, Gateway, KvarterError, Service, Step, decode, encode, from_value, to_value
from kvarter.v1 import kind_pb2

NOON = datetime(2030, 7, 1, 12, tzinfo=timezone(timedelta(hours=2)))
NOON_S = 1_909_130_400
STOP = {
    "id": 417,
    "action": "empty",
    "subject": "north/bin",
    "latitude": 56.15,
    "longitude": 10.2,
    "notBefore": NOON,
    "quantity": 1,
}
ARRIVAL = {"line": "2A", "destination": "Åby", "trip": "17", "arrival": NOON}
DEPARTURES = kind_pb2.Attribute(
    name="departures",
    type=kind_pb2.VALUE_TYPE_LIST,
    shared_columns=1,
    columns=[
        kind_pb2.Attribute(name="trip", type=kind_pb2.VALUE_TYPE_TEXT),
        kind_pb2.Attribute(name="departure", type=kind_pb2.VALUE_TYPE_NUMBER, time=True),
    ],
)
SIGNS = """
name: signs
class: service
description: Shows one arrival.
source: this test
attributes:
  - {number: 10, name: shownAt, type: number, unit: SEC, time: true}
  - {number: 11, name: shown, type: list, columns: [{name: line, type: text}]}
"""


class Signs(Service):
    kind = "signs"
    period_s = 0.2

    def step(self, step: Step) -> None:
        step.wish("stop", arrivals=[ARRIVAL])
        step.wish("ghost", arrivals=[ARRIVAL])
        step.record("tour", "tour", status="cancelled", stops=[STOP], expectedBy=NOON)
        step.report(shownAt=NOON, shown=[{"line": "2A"}])


class Meanings(OnCluster):
    def test_the_client_gateways_and_services_use_them(self) -> None:
        (self.data / "signs.yaml").write_text(SIGNS)
        self.put_kind("signs", self.data / "signs.yaml")
        for check in (self.check_properties, self.check_references, self.check_gateway, self.check_service):
            with self.subTest(check.__name__):
                asyncio.run(self.with_client(check))

    async def with_client(self, check) -> None:
        async with asyncio.timeout(WAIT_MAX_S), Client.from_profile(self.profile) as client:
            await check(client)

    async def check_properties(self, client: Client) -> None:
        name, kind = "north/bin", "waste_container"
        given = {"location": (56.15, 10.2), "labels": {"round": "a"}, "properties": {"binCapacity": 660}}
        self.assertTrue(await client.register(name, kind, **given))
        self.assertFalse(await client.register(name, kind, **given))
        self.assertTrue(await client.register(name, kind, title="Bøgevej 3"))
        [found] = [twin.device async for twin in client.twins(search="BØGEVEJ")]
        self.assertEqual(
            (found.title, found.location.latitude, dict(found.labels)), ("Bøgevej 3", 56.15, {"round": "a"})
        )

        async with Gateway(client, [name]) as gateway:
            await gateway.report(name, binCapacity=240)
        await client.set_properties(name, storedWasteKind="glass")
        self.assertEqual(await client.values(name), {"binCapacity": 660, "storedWasteKind": "glass"})
        await client.set_properties(name, binCapacity=None)
        await client.register(name, kind, properties={"storedWasteKind": None})
        self.assertEqual(await client.values(name), {"binCapacity": 240})

        with self.assertRaisesRegex(KeyError, "`fillingLevel` is not a property"):
            await client.set_properties(name, fillingLevel=0.5)
        with self.assertRaisesRegex(KvarterError, "north/bin: .*binCapacity"):
            await client.register(name, kind, properties={"binCapacity": -1})

    async def check_references(self, client: Client) -> None:
        await client.register("north/tower", "water_tank")
        await client.register("north/pump-1", "water_pump", properties={"tank": "tower"})
        await client.register("north/pump-2", "water_pump")
        referrers = [twin.device.name async for twin in client.twins(refers_to="north/tower")]
        self.assertEqual(referrers, ["districts/north/devices/pump-1"])

    async def check_gateway(self, client: Client) -> None:
        truck = "north/truck"
        await client.register(truck, "fleet_vehicle")
        await client.wish(truck, stops=[STOP])
        async with Gateway(client, [truck]) as gateway:
            order = await anext(gateway.orders())
            self.assertEqual(json.loads(order.values["stops"]), [417, "empty", "north/bin", 56.15, 10.2, NOON_S, 1])
            self.assertEqual(gateway.decoded(order), {"stops": [STOP]})
            outcomes = await gateway.report(truck, servedStops=[417, 952], nextShift=NOON, **gateway.decoded(order))
            self.assertEqual(set(outcomes.values()), {"STORED"})
            outcomes = await gateway.report(truck, stops=[{"id": 1}], cargoVolume=NOON)
            self.assertEqual(outcomes, {"stops": "WRONG_TYPE", "cargoVolume": "WRONG_TYPE"})
        expected = {"nextShift": NOON, "stops": [STOP], "servedStops": [{"id": 417}, {"id": 952}]}
        self.assertEqual(await client.values(truck), expected)

    async def check_service(self, client: Client) -> None:
        await client.register("north/stop", "bus_stop")
        with self.assertLogs("kvarter.service", "WARNING") as logs:
            running = asyncio.create_task(Signs(client, "north").run())
            await asyncio.to_thread(self.eventually, lambda: self.ask("twin", "set", "north/signs", "mode=automatic"))
            await asyncio.to_thread(self.eventually, lambda: running.done() or self.ask("twin", "get", "north/tour"))
            running.cancel()
        self.assertIn("`north/ghost` is not registered", "".join(logs.output))
        # The service public_transport may have added a reason.
        self.assertEqual((await client.values("north/stop"))["arrivals"], [ARRIVAL])
        self.assertEqual(
            await client.values("north/tour"), {"status": "cancelled", "expectedBy": NOON, "stops": [STOP]}
        )
        figures = await client.values("north/signs")
        self.assertEqual((figures["shownAt"], figures["shown"]), (NOON, [{"line": "2A"}]))


class Rows(unittest.TestCase):
    def test_shared_columns_are_stored_once(self) -> None:
        rows = [{"trip": "17", "departure": NOON}, {"trip": "17", "departure": None}]
        value = encode(DEPARTURES, rows)
        self.assertEqual(json.loads(value.text), ["17", NOON_S, 0])
        self.assertEqual(decode(DEPARTURES, value), rows)
        self.assertEqual(decode(DEPARTURES, value)[0]["departure"].tzinfo, UTC)
        self.assertEqual(decode(DEPARTURES, encode(DEPARTURES, [])), [])

    def test_a_wrong_row_is_named(self) -> None:
        first = {"trip": "17", "departure": NOON}
        for row, cause in [
            ({"trip": "18", "departure": NOON}, "`trip` has to be the same"),
            ({"trip": "17"}, "keys trip, departure"),
            ({"trip": 17, "departure": NOON}, "trip=17: wrong type"),
            ({"trip": "17", "departure": float("nan")}, "wrong type"),
            ({"trip": "17", "departure": NOON.replace(tzinfo=None)}, "needs a time zone"),
        ]:
            with self.assertRaisesRegex(TypeError, f"^departures: row 2: .*{cause}"):
                encode(DEPARTURES, [first, row])

    def test_a_list_that_does_not_fill_its_rows_is_an_error(self) -> None:
        pairs = kind_pb2.Attribute(name="pairs", type=kind_pb2.VALUE_TYPE_LIST, columns=DEPARTURES.columns)
        with self.assertRaisesRegex(ValueError, "pairs: 3 items do not fill rows of trip, departure"):
            decode(pairs, to_value('["17", 0, "18"]'))

    def test_stored_forms_are_still_taken_and_given(self) -> None:
        self.assertEqual(from_value(encode(DEPARTURES, '["17", 5]')), '["17", 5]')
        self.assertEqual(from_value(to_value(NOON)), NOON_S)


if __name__ == "__main__":
    unittest.main()
